import type { AlertEvent, Incident } from '../../../core/alert-catalog/types.ts'
import { receiversFor } from '../../../core/alerts/routing/routing.ts'
import { toProblemAlert } from '../../../core/problems/alerts.ts'
import { afterSending, nextProblemMessage, type ProblemMessage, type Sending } from '../../../core/problems/notify.ts'
import { channelRecordOf, type ProblemRecord } from '../../../core/problems/record.ts'
import type { Member } from '../../../core/problems/types.ts'
import type { AlertTransaction } from '../ledger.ts'
import { recordWithKey, saveChannel } from './records.ts'

// This file collects the information about a problem that a channel may receive, and records which messages were sent.

export type StoredMember = Member & { readonly incident: Incident; readonly left: boolean }

/** Identifies the problem of an outgoing message. */
export type SentProblem = Sending & { readonly key: number }

const MAX_TIMELINE_ENTRIES = 20

export function membersOf({ rows, setup }: AlertTransaction, { members }: ProblemRecord): readonly StoredMember[] {
  const incidents = new Map(rows.incidents(members.map(({ id }) => id)).map((incident) => [incident.id, incident]))
  const site = setup.site?.()
  return members.flatMap(({ id, role, left }) => {
    const incident = incidents.get(id)
    return incident === undefined
      ? []
      : [{ incident, alert: toProblemAlert(incident, site), role, left: left === true }]
  })
}

/**
 * Returns the next message about a problem for a channel. Routing and silences are applied to each alert before it is
 * included.
 */
export function messageFor(
  work: AlertTransaction,
  record: ProblemRecord,
  all: readonly StoredMember[],
  channel: string,
  events: readonly AlertEvent[],
): ProblemMessage | undefined {
  const { rows, setup, nowMs } = work
  const isRouted = (incident: Incident) =>
    events.some((event) => event.incident === incident.id) ||
    receiversFor(setup.routing, incident).some((name) => setup.receiver(name)?.chain.flat().includes(channel))
  const members = all.filter(({ incident }) => incident.muted?.by !== 'silence' && isRouted(incident))
  const isUnmuted = ({ incident, kind, atMs }: AlertEvent) =>
    kind === 'reminder' &&
    rows.timeline(incident, MAX_TIMELINE_ENTRIES).some((entry) => entry.kind === 'unmuted' && entry.atMs === atMs)
  const inhibited = members
    .filter(({ role }) => role === 'cause')
    .reduce((sum, { incident }) => sum + rows.countInhibitedBy(incident.id), 0)
  const listed = all.filter(({ alert }) => alert.status === 'firing' && alert.muted?.by === 'inhibition').length
  return nextProblemMessage({
    ...{ record, members, nowMs },
    events: events.map((event) => ({ ...event, isUnmuted: isUnmuted(event) })),
    sent: channelRecordOf(record, channel),
    edits: setup.edits(channel),
    inhibited: inhibited - listed,
    remindEveryMs: setup.policy.remindEveryMs,
  })
}

/**
 * Records that a channel has accepted a message about a problem. `ref` is the message reference that the channel
 * returned.
 */
export function recordProblemSent(work: AlertTransaction, channel: string, sent: SentProblem, ref?: string): void {
  const record = recordWithKey(work, sent.key)
  if (record === undefined) return
  const edits = work.setup.edits(channel)
  const kept = edits === true ? (ref ?? sent.ref) : edits === 'end' && sent.how === 'post' ? ref : undefined
  saveChannel(work, sent.key, channel, afterSending(channelRecordOf(record, channel), sent, kept, work.nowMs))
}

/** Forgets a message that the channel can no longer edit. */
export function forgetProblemMessage(work: AlertTransaction, channel: string, { key, ref }: SentProblem): void {
  const record = recordWithKey(work, key)
  const sent = record && channelRecordOf(record, channel)
  if (sent !== undefined) saveChannel(work, key, channel, { ...sent, refs: sent.refs.filter((each) => each !== ref) })
}
