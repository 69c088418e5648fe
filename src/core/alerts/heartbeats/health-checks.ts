import { formatDurationText, formatList } from '../../format.ts'

/**
 * The checks that determine whether the watchdog is healthy. Individual checks can be disabled in the configuration.
 */
export const HEALTH_CHECK_NAMES = ['rounds', 'store', 'outbox', 'power-devices', 'drill', 'receivers'] as const
export type HealthCheckName = (typeof HEALTH_CHECK_NAMES)[number]

/**
 * The inputs of the health checks. All timestamps are in milliseconds and must use the same clock as the `nowMs`
 * argument of `evaluateHealth`. Fields are omitted if their feature is not configured.
 */
export type HealthFacts = {
  /** The time when this process started or resumed monitoring. Older observations are ignored. */
  readonly startedMs: number
  /**
   * The progress of probe rounds. `lastFinishedAtMs` is when the last round finished, and `skippedRounds` is the number
   * of consecutive rounds that could not start.
   */
  readonly rounds?: { readonly intervalMs: number; readonly lastFinishedAtMs?: number; readonly skippedRounds: number }
  readonly storeWritable: boolean
  readonly outbox: {
    /** The creation time of the oldest critical message that no channel has accepted yet. */
    readonly oldestCriticalCreatedAtMs?: number
    /** The arrival time of the oldest item that is still in the inbox. */
    readonly oldestInboxReceivedAtMs?: number
  }
  readonly devices: readonly { readonly name: string; readonly unreachableSinceMs?: number }[]
  readonly drill?: {
    readonly intervalMs: number
    /**
     * The time when delivery drills were first configured. It is used in place of `last.atMs` until a drill has run.
     */
    readonly expectedSinceMs: number
    readonly last?: { readonly atMs: number; readonly ok: boolean; readonly failed: readonly string[] }
  }
  /** Whether any channel would receive an alert. */
  readonly hasChannels: boolean
}

/**
 * The result of the health checks.
 * - `isHealthy`: all checks passed.
 * - `isStartingUp`: no check failed, but the first probe round since startup has not finished yet.
 * - `reasons`: explanations for the user. They contain no secrets.
 */
export type HealthResult = {
  readonly isHealthy: boolean
  readonly isStartingUp: boolean
  readonly reasons: readonly string[]
}

/**
 * The maximum age of the last probe round, in probe intervals. This allows for one slow round and one skipped round.
 */
const MAX_ROUND_AGE_INTERVALS = 3
const MAX_CRITICAL_DELIVERY_DELAY_MS = 600_000
const MAX_INBOX_DELAY_MS = 120_000
const DEVICE_UNREACHABLE_MS = 600_000
/** The maximum age of the last delivery drill, in drill intervals. This allows for one late drill. */
const MAX_DRILL_AGE_INTERVALS = 2

/** Runs the checks in `enabledChecks` and returns whether the watchdog is healthy. */
export function evaluateHealth(
  facts: HealthFacts,
  nowMs: number,
  enabledChecks: readonly HealthCheckName[] = HEALTH_CHECK_NAMES,
): HealthResult {
  const reasons = enabledChecks.flatMap((name) => CHECKS[name](facts, nowMs))
  if (reasons.length > 0) return { isHealthy: false, isStartingUp: false, reasons }
  const isStartingUp =
    enabledChecks.includes('rounds') && facts.rounds !== undefined && lastRoundMs(facts) === undefined
  return isStartingUp
    ? { isHealthy: false, isStartingUp, reasons: ['The first host check since startup has not finished yet.'] }
    : { isHealthy: true, isStartingUp, reasons }
}

function lastRoundMs({ rounds, startedMs }: HealthFacts): number | undefined {
  const lastMs = rounds?.lastFinishedAtMs
  return lastMs === undefined || lastMs < startedMs ? undefined : lastMs
}

const CHECKS: Readonly<Record<HealthCheckName, (facts: HealthFacts, nowMs: number) => readonly string[]>> = {
  rounds: (facts, nowMs) => {
    const { rounds, startedMs } = facts
    if (rounds === undefined) return []
    const lastMs = lastRoundMs(facts)
    const ageMs = nowMs - (lastMs ?? startedMs)
    if (ageMs > MAX_ROUND_AGE_INTERVALS * rounds.intervalMs) {
      const since = lastMs === undefined ? 'since startup' : `for ${formatDurationText(ageMs)}`
      return [`No host check has finished ${since}; checks should run every ${formatDurationText(rounds.intervalMs)}.`]
    }
    // One skipped probe round is harmless, but two in a row mean that a probe is stuck.
    return rounds.skippedRounds > 1
      ? [`${rounds.skippedRounds} consecutive host checks were skipped because a probe is stuck.`]
      : []
  },
  store: ({ storeWritable }) =>
    storeWritable
      ? []
      : ['The state database is not writable: alerts cannot be stored, and no power cycles will be started.'],
  outbox: ({ outbox }, nowMs) => {
    const { oldestCriticalCreatedAtMs, oldestInboxReceivedAtMs } = outbox
    const reasons: string[] = []
    if (oldestCriticalCreatedAtMs !== undefined && nowMs - oldestCriticalCreatedAtMs > MAX_CRITICAL_DELIVERY_DELAY_MS) {
      reasons.push(
        `A critical alert has remained undelivered for ${formatDurationText(nowMs - oldestCriticalCreatedAtMs)}.`,
      )
    }
    if (oldestInboxReceivedAtMs !== undefined && nowMs - oldestInboxReceivedAtMs > MAX_INBOX_DELAY_MS) {
      reasons.push(
        `Incoming alerts have waited ${formatDurationText(nowMs - oldestInboxReceivedAtMs)} to be processed.`,
      )
    }
    return reasons
  },
  'power-devices': ({ devices }, nowMs) => {
    const unreachable = devices.filter(
      ({ unreachableSinceMs }) =>
        unreachableSinceMs !== undefined && nowMs - unreachableSinceMs > DEVICE_UNREACHABLE_MS,
    )
    if (unreachable.length === 0) return []
    const names = formatList(unreachable.map(({ name }) => name))
    const since = Math.min(...unreachable.map(({ unreachableSinceMs = nowMs }) => unreachableSinceMs))
    const subject = unreachable.length === 1 ? 'The power device' : 'The power devices'
    const verb = unreachable.length === 1 ? 'has' : 'have'
    return [`${subject} ${names} ${verb} not responded for ${formatDurationText(nowMs - since)}.`]
  },
  drill: ({ drill }, nowMs) => {
    if (drill === undefined) return []
    const { last, intervalMs, expectedSinceMs } = drill
    if (last?.ok === false) {
      const channelSuffix = last.failed.length === 0 ? '' : ` on ${formatList(last.failed)}`
      return [`The last alert delivery drill, ${formatDurationText(nowMs - last.atMs)} ago, failed${channelSuffix}.`]
    }
    const ageMs = nowMs - (last?.atMs ?? expectedSinceMs)
    if (ageMs <= MAX_DRILL_AGE_INTERVALS * intervalMs) return []
    return [
      `No alert delivery drill has succeeded for ${formatDurationText(ageMs)}; drills should run every ${formatDurationText(intervalMs)}.`,
    ]
  },
  receivers: ({ hasChannels }) =>
    hasChannels ? [] : ['Alerts cannot be sent: no notification channel is configured.'],
}
