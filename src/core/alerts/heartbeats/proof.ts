import { durationText, list } from '../../phrase.ts'

/** The checks that make up the watchdog's health. The configuration can exclude some of them. */
export const HEALTH_CHECK_NAMES = ['rounds', 'store', 'outbox', 'power-devices', 'drill', 'receivers'] as const
export type HealthCheckName = (typeof HEALTH_CHECK_NAMES)[number]

/**
 * The inputs of the health checks. All times are in milliseconds, on the same clock as the `nowMs` they are compared
 * with. Fields for features that are not configured are omitted.
 */
export type HealthFacts = {
  /** The time when this process started or resumed monitoring. Older observations are ignored. */
  readonly startedMs: number
  /** `lastDoneMs` is when the last probe round finished. `lost` counts consecutive rounds that could not start. */
  readonly rounds?: { readonly intervalMs: number; readonly lastDoneMs?: number; readonly lost: number }
  readonly storeWritable: boolean
  readonly outbox: {
    /** The creation time of the oldest critical message that no channel has accepted yet. */
    readonly oldestCriticalMs?: number
    /** The arrival time of the oldest item that is still in the inbox. */
    readonly oldestInboxMs?: number
  }
  readonly devices: readonly { readonly name: string; readonly unreachableSinceMs?: number }[]
  readonly drill?: {
    readonly everyMs: number
    /** The time when drills were first configured. It is used until the first drill has run. */
    readonly expectedSinceMs: number
    readonly last?: { readonly atMs: number; readonly ok: boolean; readonly failed: readonly string[] }
  }
  /** Whether any channel would receive an alert. */
  readonly hasChannels: boolean
}

/**
 * The result of the health checks. `well` means that all of them passed. `early` means that none failed, but some have
 * not run since startup. `reasons` are sentences for users and contain no secrets.
 */
export type HealthResult = { readonly well: boolean; readonly early: boolean; readonly reasons: readonly string[] }

/**
 * The maximum age of the last probe round, in probe intervals. This allows for one slow round and one skipped round.
 */
const MAX_ROUND_AGE_INTERVALS = 3
const MAX_CRITICAL_DELIVERY_DELAY_MS = 600_000
const MAX_INBOX_DELAY_MS = 120_000
const DEVICE_UNREACHABLE_MS = 600_000
/** The last delivery drill may be this many drill intervals old, so one late drill is tolerated. */
const MAX_DRILL_AGE_INTERVALS = 2

/** Decides whether the watchdog may report itself as healthy. `counts` lists the checks to run. */
export function evaluateHealth(
  facts: HealthFacts,
  nowMs: number,
  counts: readonly HealthCheckName[] = HEALTH_CHECK_NAMES,
): HealthResult {
  const reasons = counts.flatMap((part) => CHECKS[part](facts, nowMs))
  if (reasons.length > 0) return { well: false, early: false, reasons }
  const early = counts.includes('rounds') && facts.rounds !== undefined && lastRoundMs(facts) === undefined
  return early
    ? { well: false, early, reasons: ['The first probe round since startup has not finished yet.'] }
    : { well: true, early, reasons }
}

function lastRoundMs({ rounds, startedMs }: HealthFacts): number | undefined {
  const lastMs = rounds?.lastDoneMs
  return lastMs === undefined || lastMs < startedMs ? undefined : lastMs
}

const CHECKS: Readonly<Record<HealthCheckName, (facts: HealthFacts, nowMs: number) => readonly string[]>> = {
  rounds: (facts, nowMs) => {
    const { rounds, startedMs } = facts
    if (rounds === undefined) return []
    const lastMs = lastRoundMs(facts)
    const ageMs = nowMs - (lastMs ?? startedMs)
    if (ageMs > MAX_ROUND_AGE_INTERVALS * rounds.intervalMs) {
      const since = lastMs === undefined ? 'since startup' : `for ${durationText(ageMs)}`
      return [`No probe round has finished ${since}; one is due every ${durationText(rounds.intervalMs)}.`]
    }
    // One skipped probe round is harmless, but two in a row mean that a probe is stuck.
    return rounds.lost > 1 ? [`${rounds.lost} consecutive probe rounds were skipped because a probe is stuck.`] : []
  },
  store: ({ storeWritable }) =>
    storeWritable
      ? []
      : ['The state database is not writable: alerts cannot be stored, and no power cycles will be started.'],
  outbox: ({ outbox }, nowMs) => {
    const { oldestCriticalMs, oldestInboxMs } = outbox
    const reasons: string[] = []
    if (oldestCriticalMs !== undefined && nowMs - oldestCriticalMs > MAX_CRITICAL_DELIVERY_DELAY_MS) {
      reasons.push(`A critical alert has remained undelivered for ${durationText(nowMs - oldestCriticalMs)}.`)
    }
    if (oldestInboxMs !== undefined && nowMs - oldestInboxMs > MAX_INBOX_DELAY_MS) {
      reasons.push(`Incoming alerts have waited ${durationText(nowMs - oldestInboxMs)} to be processed.`)
    }
    return reasons
  },
  'power-devices': ({ devices }, nowMs) => {
    const unreachable = devices.filter(
      ({ unreachableSinceMs }) =>
        unreachableSinceMs !== undefined && nowMs - unreachableSinceMs > DEVICE_UNREACHABLE_MS,
    )
    if (unreachable.length === 0) return []
    const names = list(unreachable.map(({ name }) => name))
    const since = Math.min(...unreachable.map(({ unreachableSinceMs = nowMs }) => unreachableSinceMs))
    const are = unreachable.length === 1 ? 'The power device' : 'The power devices'
    const have = unreachable.length === 1 ? 'has' : 'have'
    return [`${are} ${names} ${have} not responded for ${durationText(nowMs - since)}.`]
  },
  drill: ({ drill }, nowMs) => {
    if (drill === undefined) return []
    const { last, everyMs, expectedSinceMs } = drill
    if (last?.ok === false) {
      const by = last.failed.length === 0 ? '' : ` on ${list(last.failed)}`
      return [`The last alert delivery drill, ${durationText(nowMs - last.atMs)} ago, failed${by}.`]
    }
    const ageMs = nowMs - (last?.atMs ?? expectedSinceMs)
    if (ageMs <= MAX_DRILL_AGE_INTERVALS * everyMs) return []
    return [
      `No alert delivery drill has succeeded for ${durationText(ageMs)}; one is due every ${durationText(everyMs)}.`,
    ]
  },
  receivers: ({ hasChannels }) =>
    hasChannels ? [] : ['Alerts cannot be sent: no notification channel is configured.'],
}
