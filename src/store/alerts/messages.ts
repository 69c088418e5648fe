import type { AlertRows, PostedMessage } from '../../ports/alert-store.ts'
import type { AlertSql } from './sql.ts'

/**
 * Returns the accessors for the messages that were posted to notification channels. If several messages in a channel
 * refer to the same incident, `findPostedMessage` returns the newest.
 */
export function createMessageAccessors(
  sql: AlertSql,
): Pick<AlertRows, 'findPostedMessage' | 'putMessage' | 'removeMessage'> {
  return {
    findPostedMessage: (channel, incident) => findPostedMessage(sql, channel, incident),
    putMessage(channel, ref, incidents, nowMs) {
      sql.run(
        'insert into message (channel, ref, at_ms) values (?, ?, ?) on conflict (channel, ref) do update set at_ms = excluded.at_ms',
        channel,
        ref,
        nowMs,
      )
      const id = findMessageId(sql, channel, ref)
      if (id === undefined) return
      sql.run('delete from message_incident where message = ?', id)
      for (const [position, incident] of [...new Set(incidents)].entries()) {
        sql.run(
          'insert into message_incident (message, place, channel, incident) values (?, ?, ?, ?)',
          id,
          position,
          channel,
          incident,
        )
      }
    },
    removeMessage(channel, ref) {
      const id = findMessageId(sql, channel, ref)
      if (id === undefined) return
      sql.run('delete from message_incident where message = ?', id)
      sql.run('delete from message where id = ?', id)
    },
  }
}

function findPostedMessage(sql: AlertSql, channel: string, incident: number): PostedMessage | undefined {
  const id = sql.selectNumber(
    'select max(message) from message_incident where channel = +? and incident = +?',
    channel,
    incident,
  )
  if (id === undefined) return undefined
  const ref = sql.queryRow('select ref from message where id = ?', id)?.ref
  if (typeof ref !== 'string') return undefined
  const incidents = sql.rows('select incident from message_incident where message = +? order by place', id)
  return { ref, incidents: incidents.map((row) => row.incident as number) }
}

function findMessageId(sql: AlertSql, channel: string, ref: string): number | undefined {
  return sql.selectNumber('select id from message where channel = ? and ref = ?', channel, ref)
}
