import type { AlertUpdate } from '../../alert-catalog/types.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { buildMissingHeartbeatAlert, buildUnhealthySenderAlert, fingerprintReasons, toResolvedAlert } from './alerts.ts'
import { appendInterval, BURST_WINDOW_MS, estimatePeriodMs, recordIntervalAfterOutage } from './period.ts'
import type { ExpectedSender, ReceivedHeartbeat, SenderRecord } from './types.ts'

/** The timeout that applies until the sender's interval is known. */
export const UNKNOWN_PERIOD_TIMEOUT_MS = 900_000
/** How long to wait for a sender's first heartbeat. A sender that takes longer was probably never set up. */
export const FIRST_HEARTBEAT_TIMEOUT_MS = 1_800_000
const DEFAULT_GRACE_PERIODS = 2
const MIN_DEFAULT_GRACE_MS = 90_000
const MIN_STARTUP_GRACE_MS = 120_000
const STARTUP_GRACE_MARGIN_MS = 30_000
const MAX_PENDING_UPDATES = 32

export function newSenderRecord(name: string, now: Instant): SenderRecord {
  return { name, since: now, intervalsMs: [], owed: [] }
}

/** Returns the configured or learned interval in milliseconds, or undefined while it is still being learned. */
export function getSenderPeriodMs({ intervalMs }: ExpectedSender, { intervalsMs }: SenderRecord): number | undefined {
  return intervalMs ?? estimatePeriodMs(intervalsMs)
}

/**
 * Returns how long a sender may go without a heartbeat before it is considered missing. Until the first heartbeat
 * arrives, the timeout is measured from `record.since`.
 */
export function heartbeatTimeoutMs(expectation: ExpectedSender, record: SenderRecord): number {
  const period = getSenderPeriodMs(expectation, record)
  const { graceMs } = expectation
  const timeoutMs =
    period === undefined
      ? Math.max(UNKNOWN_PERIOD_TIMEOUT_MS, graceMs ?? 0)
      : period + (graceMs ?? Math.max(DEFAULT_GRACE_PERIODS * period, MIN_DEFAULT_GRACE_MS))
  return record.last === undefined ? Math.max(FIRST_HEARTBEAT_TIMEOUT_MS, timeoutMs) : timeoutMs
}

/**
 * Returns the milliseconds until a sender is considered missing, or 0 or less if it is already overdue.
 *
 * `listeningSince` is when the watchdog started or resumed listening. Earlier heartbeats may have been lost, so each
 * sender gets a grace period from that time. The grace period lasts at least one interval and at least two minutes.
 */
export function msUntilHeartbeatTimeout(
  expectation: ExpectedSender,
  record: SenderRecord,
  listeningSince: Instant,
  now: Instant,
): number {
  const period = getSenderPeriodMs(expectation, record)
  const grace =
    period === undefined ? UNKNOWN_PERIOD_TIMEOUT_MS : Math.max(MIN_STARTUP_GRACE_MS, period + STARTUP_GRACE_MARGIN_MS)
  const silenceMs = elapsedMs(record.last ?? record.since, now)
  return Math.max(heartbeatTimeoutMs(expectation, record) - silenceMs, grace - elapsedMs(listeningSince, now))
}

/** Marks a sender as missing if its heartbeat timeout has expired. Returns the same object if nothing changes. */
export function markMissingIfOverdue(
  expectation: ExpectedSender,
  record: SenderRecord,
  listeningSince: Instant,
  now: Instant,
): SenderRecord {
  if (record.missing !== undefined || msUntilHeartbeatTimeout(expectation, record, listeningSince, now) > 0)
    return record
  const silenceMs = elapsedMs(record.last ?? record.since, now)
  const missing = buildMissingHeartbeatAlert(
    expectation,
    record,
    getSenderPeriodMs(expectation, record),
    silenceMs,
    now.wallMs,
  )
  return withPendingUpdate({ ...record, missing }, missing)
}

/** Records a heartbeat. If heartbeats arrive out of order, `record.last` keeps the most recent time. */
export function recordHeartbeat(
  expectation: ExpectedSender,
  record: SenderRecord,
  heartbeat: ReceivedHeartbeat,
  at: Instant,
): SenderRecord {
  const last = record.last !== undefined && elapsedMs(record.last, at) < 0 ? record.last : at
  const { sender = record.sender } = heartbeat
  let next: SenderRecord = { ...record, last, ...updateIntervals(record, at), sender }
  if (next.missing !== undefined) next = resolveSenderAlert(next, 'missing', at.wallMs)
  if (heartbeat.isHealthy) return next.ill === undefined ? next : resolveSenderAlert(next, 'ill', at.wallMs)
  const ill = buildUnhealthySenderAlert(expectation, next, heartbeat.reasons, next.ill?.startsMs ?? at.wallMs)
  const reasonsFingerprint = fingerprintReasons(heartbeat.reasons)
  if (next.ill?.severity === ill.severity && next.reasonsFingerprint === reasonsFingerprint) return next
  return withPendingUpdate({ ...next, ill, reasonsFingerprint }, ill)
}

function updateIntervals(record: SenderRecord, at: Instant): Pick<SenderRecord, 'burst' | 'intervalsMs'> {
  const { burst, intervalsMs, missing } = record
  if (burst === undefined) return { burst: at, intervalsMs }
  const ms = elapsedMs(burst, at)
  if (ms < BURST_WINDOW_MS) return { burst, intervalsMs }
  return {
    burst: at,
    intervalsMs: missing === undefined ? appendInterval(intervalsMs, ms) : recordIntervalAfterOutage(intervalsMs, ms),
  }
}

/**
 * Adjusts a sender's record after the watchdog starts or resumes. It converts the timestamps to the current boot's
 * monotonic clock, so that wall-clock changes do not affect them. It also clears `burst`, so that the watchdog's
 * downtime is not recorded as a heartbeat interval.
 */
export function adjustRecordAfterResume(record: SenderRecord, now: Instant): SenderRecord {
  const { burst: _, last, ...rest } = record
  const toCurrentBoot = (at: Instant): Instant => ({
    wallMs: at.wallMs,
    bootId: now.bootId,
    monoMs: now.monoMs - Math.max(0, elapsedMs(at, now)),
  })
  return { ...rest, since: toCurrentBoot(record.since), last: last && toCurrentBoot(last) }
}

/** Resolves all alerts about a heartbeat sender that was removed from the configuration. */
export function resolveSenderAlerts(record: SenderRecord, nowMs: number): SenderRecord {
  let next = record
  if (next.missing !== undefined) next = resolveSenderAlert(next, 'missing', nowMs)
  if (next.ill !== undefined) next = resolveSenderAlert(next, 'ill', nowMs)
  return next
}

/** Removes alert updates from the record's queue (`owed`). Call it after the updates have been submitted. */
export function withoutSubmittedUpdates(record: SenderRecord, updates: ReadonlySet<AlertUpdate>): SenderRecord {
  const owed = record.owed.filter((update) => !updates.has(update))
  return owed.length === record.owed.length ? record : { ...record, owed }
}

function resolveSenderAlert(record: SenderRecord, field: 'missing' | 'ill', endsMs: number): SenderRecord {
  const { [field]: alert, ...rest } = record
  return alert === undefined ? record : withPendingUpdate(rest, toResolvedAlert(alert, endsMs))
}

function withPendingUpdate(record: SenderRecord, update: AlertUpdate): SenderRecord {
  return { ...record, owed: [...record.owed, update].slice(-MAX_PENDING_UPDATES) }
}
