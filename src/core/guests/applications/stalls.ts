import {
  type ApplicationRecord,
  type ApplicationReply,
  type ApplicationStall,
  type BackupObservations,
  DOWN_AFTER_MS,
  type GuestApplications,
} from '../../state/features/applications.ts'
import { elapsedMs, HOUR_MS, type Instant, MINUTE_MS } from '../../time.ts'
import { findAllowanceMs } from './allowances.ts'
import { findDown, listConfirmed } from './health.ts'

// This file follows the confirmed applications during their guest's backup. Their replies are kept apart from their
// health, so that they count towards no outage, absence or restart.

const STALLED_AFTER_MS = HOUR_MS
const LOG_INTERVAL_MS = 10 * MINUTE_MS
/** These modes take the guest away on purpose. */
const EXEMPT_MODES: readonly unknown[] = ['stop', 'suspend']

type Replies = ReadonlyMap<string, ApplicationReply>

export function recordBackupReplies(backup: BackupObservations, replies: Replies, now: Instant): BackupObservations {
  const failures = [...replies].filter(([, { outcome, isExcused }]) => outcome === 'failed' && !isExcused)
  return { ...backup, failingSince: Object.fromEntries(failures.map(([id]) => [id, backup.failingSince[id] ?? now])) }
}

/** The log is read only once a failure has lasted, so that an ordinary backup costs no request. */
export function isBackupLogDue({ failingSince, log }: BackupObservations, now: Instant): boolean {
  if (log !== undefined && elapsedMs(log.at, now) < LOG_INTERVAL_MS) return false
  return Object.values(failingSince).some((since) => elapsedMs(since, now) >= DOWN_AFTER_MS)
}

/** Brings the stalls up to date after the probes of a guest, whether or not it is being backed up. */
export function followStalls(guest: GuestApplications, replies: Replies): ApplicationRecord['stalls'] {
  const stalls = listConfirmed(guest)
    .filter(({ id }) => replies.get(id)?.outcome !== 'answered')
    .flatMap(({ id }) => followStall(guest, id) ?? [])
  return stalls.length === 0 ? undefined : stalls
}

/** As with an absence, it takes six minutes of current failures to store a stall, and also to report it. */
function followStall(guest: GuestApplications, id: string): ApplicationStall | undefined {
  const { record, observations, now } = guest
  const { backup } = observations
  const stored = record.stalls?.find((each) => each.id === id)
  if (stored?.isReported) return stored
  if (backup === undefined || EXEMPT_MODES.includes(backup.log?.mode)) return undefined
  // An application that was down before the backup has its alert already.
  if (findDown(guest, id) !== undefined) return undefined
  const current = stored?.upid === backup.upid ? stored : undefined
  const since = backup.failingSince[id]
  if (since === undefined || elapsedMs(since, now) < DOWN_AFTER_MS) return current
  const stall = current ?? { id, upid: backup.upid, since }
  const limitMs = Math.max(STALLED_AFTER_MS, findAllowanceMs(guest, id) ?? 0)
  return backup.log !== undefined && elapsedMs(stall.since, now) >= limitMs ? { ...stall, isReported: true } : stall
}

/** The time in which a guest is paused does not count, so the hour begins again. */
export function dropUnreportedStalls({ stalls }: ApplicationRecord): ApplicationRecord['stalls'] {
  return stalls?.filter(({ isReported }) => isReported)
}
