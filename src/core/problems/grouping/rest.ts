import { isOverdue, PATIENCE_MS } from '../down/records.ts'
import type { DownRecord } from '../down/types.ts'
import type { ProblemRecord } from './record.ts'
import type { Cause, ProblemMember } from './types.ts'

/** Only alerts make up these problems. The others follow hosts, which change without an alert. */
const ALERT_CAUSES: readonly Cause['kind'][] = ['storage', 'unknown', 'pause', 'alert', 'group']

/**
 * Reports whether no post about a problem is waiting for a time, as for a warning that has been open for days. Its
 * reminders have their own schedule. `down` is everything that is down.
 */
export function isAtRest(
  { cause, goneMs, ending }: ProblemRecord,
  members: readonly ProblemMember[],
  down: readonly DownRecord[],
  nowMs: number,
): boolean {
  if (!ALERT_CAUSES.includes(cause.kind) || (goneMs !== undefined && ending === undefined)) return false
  const isOld = (atMs: number | undefined) => atMs === undefined || nowMs - atMs >= PATIENCE_MS
  const hasRunOut = (record: DownRecord) => isOverdue(record, nowMs) && isOld(record.retry?.deadlineMs)
  return (
    isOld(ending?.atMs) &&
    down.every(hasRunOut) &&
    members.every(({ alert }) => isOld(alert.startsMs) && isOld(alert.endsMs))
  )
}
