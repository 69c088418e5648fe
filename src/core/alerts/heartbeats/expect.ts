import type { AlertUpdate } from '../../alert-catalog/types.ts'
import { type At, elapsedMs } from '../../time.ts'
import { missingHeartbeatAlert, resolvedAlert, sameReasons, unhealthyAlert } from './alerts.ts'
import { BURST_WINDOW_MS, estimatePeriodMs, intervalsAfterGap, withInterval } from './period.ts'
import type { ExpectedSender, ReceivedHeartbeat, SenderRecord } from './types.ts'

/** The timeout that applies until the sender's interval is known. */
export const UNKNOWN_PERIOD_TIMEOUT_MS = 900_000
/** A sender that sends no first heartbeat within this time was probably never configured. */
export const FIRST_HEARTBEAT_TIMEOUT_MS = 1_800_000
const DEFAULT_GRACE_PERIODS = 2
const MIN_DEFAULT_GRACE_MS = 90_000
const MIN_STARTUP_GRACE_MS = 120_000
const STARTUP_GRACE_MARGIN_MS = 30_000
const MAX_PENDING_UPDATES = 32

export function newSenderRecord(name: string, now: At): SenderRecord {
  return { name, since: now, intervalsMs: [], owed: [] }
}

/** Returns the configured or learned interval in milliseconds, or undefined while it is still being learned. */
export function periodMs({ everyMs }: ExpectedSender, { intervalsMs }: SenderRecord): number | undefined {
  return everyMs ?? estimatePeriodMs(intervalsMs)
}

/**
 * Returns the timeout after which a sender counts as missing. It runs from the last heartbeat or, if there was none,
 * from when the sender was first expected.
 */
export function heartbeatTimeoutMs(expectation: ExpectedSender, watched: SenderRecord): number {
  const period = periodMs(expectation, watched)
  const { graceMs } = expectation
  const allowed =
    period === undefined
      ? Math.max(UNKNOWN_PERIOD_TIMEOUT_MS, graceMs ?? 0)
      : period + (graceMs ?? Math.max(DEFAULT_GRACE_PERIODS * period, MIN_DEFAULT_GRACE_MS))
  return watched.last === undefined ? Math.max(FIRST_HEARTBEAT_TIMEOUT_MS, allowed) : allowed
}

/**
 * Returns the milliseconds until a sender counts as missing, or a value of 0 or less if it already does. `graceFrom` is
 * when the watchdog started or resumed listening. Heartbeats may have been lost before then, so every sender gets one
 * more interval from that time, and at least two minutes.
 */
export function msUntilHeartbeatTimeout(
  expectation: ExpectedSender,
  watched: SenderRecord,
  graceFrom: At,
  now: At,
): number {
  const period = periodMs(expectation, watched)
  const grace =
    period === undefined ? UNKNOWN_PERIOD_TIMEOUT_MS : Math.max(MIN_STARTUP_GRACE_MS, period + STARTUP_GRACE_MARGIN_MS)
  const quietMs = elapsedMs(watched.last ?? watched.since, now)
  return Math.max(heartbeatTimeoutMs(expectation, watched) - quietMs, grace - elapsedMs(graceFrom, now))
}

/** Marks a sender as missing if its heartbeat timeout has expired. Returns the same object if nothing changes. */
export function markMissingIfOverdue(
  expectation: ExpectedSender,
  watched: SenderRecord,
  graceFrom: At,
  now: At,
): SenderRecord {
  if (watched.missing !== undefined || msUntilHeartbeatTimeout(expectation, watched, graceFrom, now) > 0) return watched
  const quietMs = elapsedMs(watched.last ?? watched.since, now)
  const missing = missingHeartbeatAlert(expectation, watched, periodMs(expectation, watched), quietMs, now.wallMs)
  return withPendingUpdate({ ...watched, missing }, missing)
}

/** Records a heartbeat. A delayed heartbeat never moves the time of the last heartbeat backwards. */
export function recordHeartbeat(
  expectation: ExpectedSender,
  watched: SenderRecord,
  beat: ReceivedHeartbeat,
  at: At,
): SenderRecord {
  const last = watched.last !== undefined && elapsedMs(watched.last, at) < 0 ? watched.last : at
  const { sender = watched.sender } = beat
  let next: SenderRecord = { ...watched, last, ...updateIntervals(watched, at), sender }
  if (next.missing !== undefined) next = withoutAlert(next, 'missing', at.wallMs)
  if (beat.well) return next.ill === undefined ? next : withoutAlert(next, 'ill', at.wallMs)
  const ill = unhealthyAlert(expectation, next, beat.reasons, next.ill?.startsMs ?? at.wallMs)
  if (next.ill !== undefined && sameReasons(next.ill, ill)) return next
  return withPendingUpdate({ ...next, ill }, ill)
}

function updateIntervals(watched: SenderRecord, at: At): Pick<SenderRecord, 'burst' | 'intervalsMs'> {
  const { burst, intervalsMs, missing } = watched
  if (burst === undefined) return { burst: at, intervalsMs }
  const ms = elapsedMs(burst, at)
  if (ms < BURST_WINDOW_MS) return { burst, intervalsMs }
  return {
    burst: at,
    intervalsMs: missing === undefined ? withInterval(intervalsMs, ms) : intervalsAfterGap(intervalsMs, ms),
  }
}

/**
 * Adjusts a record after the watchdog starts or resumes. Its times move to the monotonic clock of this boot, because
 * the wall clock may be changed. The interval that spans the downtime is discarded, since the sender did not cause it.
 */
export function adjustRecordAfterResume(watched: SenderRecord, now: At): SenderRecord {
  const { burst: _, last, ...rest } = watched
  const here = (at: At): At => ({
    wallMs: at.wallMs,
    bootId: now.bootId,
    monoMs: now.monoMs - Math.max(0, elapsedMs(at, now)),
  })
  return { ...rest, since: here(watched.since), last: last && here(last) }
}

/** Resolves all alerts about a heartbeat sender that was removed from the configuration. */
export function resolveSenderAlerts(watched: SenderRecord, nowMs: number): SenderRecord {
  let next = watched
  if (next.missing !== undefined) next = withoutAlert(next, 'missing', nowMs)
  if (next.ill !== undefined) next = withoutAlert(next, 'ill', nowMs)
  return next
}

/** Removes the given updates from the record once they have been submitted. */
export function withoutSubmittedUpdates(watched: SenderRecord, updates: ReadonlySet<AlertUpdate>): SenderRecord {
  const owed = watched.owed.filter((update) => !updates.has(update))
  return owed.length === watched.owed.length ? watched : { ...watched, owed }
}

function withoutAlert(watched: SenderRecord, which: 'missing' | 'ill', endsMs: number): SenderRecord {
  const { [which]: alert, ...rest } = watched
  return alert === undefined ? watched : withPendingUpdate(rest, resolvedAlert(alert, endsMs))
}

function withPendingUpdate(watched: SenderRecord, update: AlertUpdate): SenderRecord {
  return { ...watched, owed: [...watched.owed, update].slice(-MAX_PENDING_UPDATES) }
}
