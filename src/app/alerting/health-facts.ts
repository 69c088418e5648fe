import type { HealthFacts } from '../../core/alerts/heartbeats/health-checks.ts'
import { measureSinceMs } from '../../core/queries/clock-step.ts'
import type { State } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import { type AlertingStatus, configuredChannels } from '../../ports/alerting.ts'

export type HealthSources = {
  readonly state: State
  readonly now: Instant
  /** The number of consecutive probe rounds that could not start. */
  readonly missedProbeRounds: number
  readonly storeOk: boolean
  readonly status: AlertingStatus
  readonly oldestPendingTimes: ReturnType<AlertStore['oldestPendingTimes']>
  /** The interval between alert delivery drills, or 0 if drills are not configured. */
  readonly drillIntervalMs: number
  /** The wall-clock time at which alert delivery drills were enabled. */
  readonly drillsEnabledAtMs: number
}

/** Collects the data for the watchdog's own health checks. All timestamps are converted to the monotonic clock. */
export function collectHealthFacts(sources: HealthSources): HealthFacts {
  const { state, now, missedProbeRounds, storeOk, status, oldestPendingTimes, drillIntervalMs, drillsEnabledAtMs } =
    sources
  const toMonoMs = (wallMs: number) => now.monoMs - Math.max(0, measureSinceMs(sources, wallMs))
  const round = state.liveRound.now
  const { drill } = status
  const last = drill && {
    atMs: toMonoMs(drill.startedMs),
    ok: drill.ok,
    failed: drill.legs.filter(({ ok }) => !ok).map(({ channel }) => channel),
  }
  return {
    startedMs: round?.graceFrom.monoMs ?? now.monoMs,
    rounds: {
      intervalMs: state.policy.intervalMs,
      skippedRounds: missedProbeRounds,
      lastFinishedAtMs: round === undefined || round.round === 0 ? undefined : round.at.monoMs,
    },
    storeWritable: storeOk,
    outbox: {
      oldestCriticalCreatedAtMs:
        oldestPendingTimes.criticalMs === undefined ? undefined : toMonoMs(oldestPendingTimes.criticalMs),
      oldestInboxReceivedAtMs:
        oldestPendingTimes.inboxMs === undefined ? undefined : toMonoMs(oldestPendingTimes.inboxMs),
    },
    devices: Object.values(state.liveDevices).map(({ device, reachable, since }) => {
      return { name: device, ...(reachable === false ? { unreachableSinceMs: since.monoMs } : {}) }
    }),
    drill:
      drillIntervalMs === 0
        ? undefined
        : { intervalMs: drillIntervalMs, expectedSinceMs: toMonoMs(drillsEnabledAtMs), last },
    hasChannels: configuredChannels(status).length > 0,
  }
}
