import type { DownRecord } from '../down/types.ts'
import { isOngoing } from './members.ts'
import type { ProblemRecord } from './record.ts'
import type { Cause, Downtime, ProblemMember } from './types.ts'

/** A problem as one reader sees it. This is all that the later stages get from grouping. */
export type Situation = {
  readonly cause: Cause
  readonly downtime?: Downtime
  /** The problem's alerts. For a message, these are only those that are routed to its reader and are not silenced. */
  readonly members: readonly ProblemMember[]
  /** The things that the problem has taken down, and that are not back. */
  readonly down: readonly DownRecord[]
  /** The fingerprints of the silenced alerts, in an outage of several hosts. */
  readonly silenced?: readonly string[]
  readonly nowMs: number
}

type Known = Pick<ProblemRecord, 'cause' | 'downtime' | 'goneMs'>

/** A guest or an application belongs where its alerts do, so that their routes and silences apply to it. */
export function toSituation(
  problem: Known,
  members: readonly ProblemMember[],
  allDown: readonly DownRecord[],
  nowMs: number,
): Situation {
  const { cause, downtime } = problem
  const firing = new Set(members.filter(isOngoing).map(({ alert }) => alert.fingerprint))
  const hosts = new Set(cause.kind === 'work' || cause.kind === 'unknown' ? [] : cause.hosts)
  const isMember = (record: DownRecord) => {
    const { kind, alerts, by, host = '' } = record
    if (alerts.some((fingerprint) => firing.has(fingerprint))) return true
    if (kind !== 'host' && alerts.length > 0) return false
    return (hosts.has(host) || (by === 'plan' && cause.kind === 'power')) && overlaps(record, problem)
  }
  return { cause, downtime, members, down: allDown.filter(isMember), nowMs }
}

/** A host or guest that was overdue before a problem began, or has gone down since its cause cleared, has another cause. */
function overlaps({ sinceMs, deadlineMs }: DownRecord, { cause, goneMs = Number.POSITIVE_INFINITY }: Known): boolean {
  return deadlineMs > cause.sinceMs && sinceMs <= goneMs
}
