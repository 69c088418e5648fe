import type { Backups, ServerStorage } from '../../../core/cluster/types.ts'
import { flag, maybeNumber, maybeText, number, optional, type Row, rows, text } from '../../../core/loose.ts'

/** Parses `GET /cluster/backup` and `GET /cluster/backup-info/not-backed-up`. */
export function readBackups(jobs: unknown, notBackedUp: unknown): Backups | undefined {
  const jobRows = rows(jobs)
  const guestRows = rows(notBackedUp)
  if (jobRows === undefined || guestRows === undefined) return undefined
  return {
    jobs: jobRows.map((row) => ({
      id: maybeText(row.id) ?? 'unnamed',
      enabled: row.enabled === undefined || flag(row.enabled),
      ...optional('schedule', jobScheduleOf(row)),
      ...optional('nextRunS', maybeNumber(row['next-run'])),
      ...optional('vmids', parseNumberList(row.vmid)),
      ...optional('exclude', parseNumberList(row.exclude)),
      ...optional('storage', maybeText(row.storage)),
      ...optional('pool', maybeText(row.pool)),
      ...optional('node', maybeText(row.node)),
    })),
    notBackedUp: guestRows
      .filter((row) => maybeNumber(row.vmid) !== undefined)
      .map((row) => {
        const vmid = number(row.vmid)
        return { id: `${row.type === 'lxc' ? 'lxc' : 'qemu'}/${vmid}`, vmid, name: maybeText(row.name) ?? String(vmid) }
      }),
  }
}

/** Parses `GET /storage?type=pbs`. */
export function readServerStorages(data: unknown): readonly ServerStorage[] | undefined {
  return rows(data)
    ?.filter((row) => row.type === 'pbs' && !flag(row.disable))
    .map((row) => ({
      storage: text(row.storage),
      server: text(row.server),
      datastore: text(row.datastore),
      namespace: text(row.namespace),
      ...optional('fingerprint', maybeText(row.fingerprint)),
    }))
}

/** Returns the schedule of a job. Jobs created before 7.1 have days and a start time instead. */
function jobScheduleOf(row: Row): string | undefined {
  const days = maybeText(row.dow)
  const time = maybeText(row.starttime)
  return maybeText(row.schedule) ?? (time === undefined ? undefined : [days, time].filter(Boolean).join(' '))
}

/** Parses a list such as `100,101`. */
function parseNumberList(value: unknown): readonly number[] | undefined {
  return maybeText(value)
    ?.split(/[,; ]+/)
    .flatMap((each) => maybeNumber(each) ?? [])
}
