import type { HealthFacts } from '../../core/alerts/heartbeats/proof.ts'
import type { State } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import { type AlertingStatus, configuredChannels } from '../../ports/alerting.ts'

export type HealthSources = {
  readonly state: State
  readonly now: At
  /** The number of consecutive probe rounds that could not start. */
  readonly lostRounds: number
  readonly storeOk: boolean
  readonly status: AlertingStatus
  readonly waiting: ReturnType<AlertStore['oldestWaiting']>
  /** The interval between alert delivery drills, or 0 if drills are not configured. */
  readonly drillEveryMs: number
  /** The wall-clock time at which alert delivery drills were enabled. */
  readonly drillsSinceMs: number
}

/** Collects the facts about the watchdog's own health, with all times converted to the monotonic clock. */
export function healthFacts(sources: HealthSources): HealthFacts {
  const { state, now, lostRounds, storeOk, status, waiting, drillEveryMs, drillsSinceMs } = sources
  const mono = (wallMs: number) => now.monoMs - Math.max(0, now.wallMs - wallMs)
  const round = state.roundNow.now
  const { drill } = status
  const last = drill && {
    atMs: mono(drill.startedMs),
    ok: drill.ok,
    failed: drill.legs.filter(({ ok }) => !ok).map(({ channel }) => channel),
  }
  return {
    startedMs: round?.graceFrom.monoMs ?? now.monoMs,
    rounds: {
      intervalMs: state.policy.intervalMs,
      lost: lostRounds,
      lastDoneMs: round === undefined || round.round === 0 ? undefined : round.at.monoMs,
    },
    storeWritable: storeOk,
    outbox: {
      oldestCriticalMs: waiting.criticalMs === undefined ? undefined : mono(waiting.criticalMs),
      oldestInboxMs: waiting.inboxMs === undefined ? undefined : mono(waiting.inboxMs),
    },
    devices: Object.values(state.devicesNow).map(({ device, reachable, since }) => {
      return { name: device, ...(reachable === false ? { unreachableSinceMs: since.monoMs } : {}) }
    }),
    drill: drillEveryMs === 0 ? undefined : { everyMs: drillEveryMs, expectedSinceMs: mono(drillsSinceMs), last },
    hasChannels: configuredChannels(status).length > 0,
  }
}
