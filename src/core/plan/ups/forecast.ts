import { durationText, list } from '../../phrase.ts'
import { isIdle, isShutdownOver } from '../../queries/plan-progress.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import type { PowerOutage } from '../../state/features/ups.ts'
import type { PowerPlanCluster } from '../../state/features/ups-site.ts'
import { metaOf, modeOf } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import type { UpsPolicy } from '../../state/ups-policy.ts'
import type { At } from '../../time.ts'
import { runningGuestsOfHost } from '../../ups/guests/progress.ts'
import { votesWithout } from '../../ups/ha/quorum.ts'
import { shutdownEstimateOf } from '../../ups/timing/budget.ts'
import { bootDurationKey, guestDurationKey, measuredMs } from '../../ups/timing/learned.ts'
import { ASSUMED_CHARGING_MS } from './battery-model.ts'
import { ForecastRun } from './forecast-run.ts'
import { ASSUMED_BOOT_MS } from './site-model.ts'
import type {
  Forecast,
  ForecastAssumptions,
  ForecastCluster,
  ForecastHost,
  ForecastTimelineEntry,
  UpsForecast,
} from './types.ts'

const HORIZON_MS = 24 * 3_600_000
/** By default, mains is assumed to return this long after the plan's last action. */
const MAINS_RETURN_DELAY_MS = 5 * 60_000
const TIMELINE_EVENT_PATTERN = /^(?:power-|ups-low|cycle-failed|switched-on|cycle-done)/

/**
 * Simulates a power failure that begins now, or the rest of the current one. It uses the real decision code, but
 * changes and sends nothing. Returns undefined if no UPS is configured.
 */
export function forecastOutage(state: State, at: At, supposed: ForecastAssumptions = {}): Forecast | undefined {
  const { ups } = state.policy
  if (ups === undefined) return undefined
  const live = activePowerOutage(state)
  const run = new ForecastRun(inActMode(state), ups, at, supposed)
  const backs = simulateOutage(run, live, supposed)
  return {
    isLive: live !== undefined,
    mode: modeOf(state),
    units: run.batteries.map((battery) => forecastUnitOf(state, battery, backs)),
    hosts: ups.hosts.map(({ host }) => forecastHostOf(state, ups, run, host)),
    clusters: forecastClustersOf(state, ups),
    timeline: timelineOf(run, backs),
    mainsBackAfterMs: backs.backAtMs,
    ends: backs.isOver ? 'over' : 'horizon',
    supposed: describeAssumptions(state, ups, run, supposed),
  }
}

/**
 * Returns the state in mode `act`, because dry-run would not show the results of the actions. Alerts are cleared, since
 * a simulation notifies no one.
 */
function inActMode(state: State): State {
  const meta = { ...metaOf(state) }
  delete (meta as { forcedDryRun?: string }).forcedDryRun
  const outages = Object.entries(state.powerOutages).map(([id, outage]) => [id, { ...outage, dryRun: false }] as const)
  return {
    ...state,
    policy: { ...state.policy, mode: 'act' },
    meta: { meta },
    alerts: {},
    powerOutages: Object.fromEntries(outages),
  }
}

type SimulationResult = {
  readonly isOver: boolean
  readonly backAtMs?: number
  /** The charge of each UPS when mains returns. */
  readonly left: Readonly<Record<string, number | undefined>>
  readonly empty: Readonly<Record<string, number>>
}

/** Simulates the failure, the shutdown, the return of mains and the restart. */
function simulateOutage(
  run: ForecastRun,
  live: PowerOutage | undefined,
  supposed: ForecastAssumptions,
): SimulationResult {
  const empty: Record<string, number> = {}
  let left: Record<string, number | undefined> = {}
  let backAtMs: number | undefined
  let quietSinceMs: number | undefined
  if (live?.phase !== 'returning') run.failMains(supposed.units)
  while (run.nowMs < HORIZON_MS) {
    run.step()
    for (const { unit, isEmpty } of run.batteries) if (isEmpty) empty[unit] ??= run.nowMs
    const outage = activePowerOutage(run.state)
    if (backAtMs !== undefined) {
      if (outage === undefined) return { isOver: true, backAtMs, left, empty }
      continue
    }
    quietSinceMs = isShutdownComplete(run, outage) ? (quietSinceMs ?? run.nowMs) : undefined
    const dueMs = supposed.mainsBackAfterMs ?? (quietSinceMs ?? Number.POSITIVE_INFINITY) + MAINS_RETURN_DELAY_MS
    if (run.nowMs < dueMs) continue
    backAtMs = run.nowMs
    left = Object.fromEntries(run.batteries.map(({ unit, chargePercent }) => [unit, chargePercent]))
    run.restoreMains()
  }
  return { isOver: false, left, empty, backAtMs }
}

function isShutdownComplete(run: ForecastRun, outage: PowerOutage | undefined): boolean {
  if (run.isWatchdogDown) return true
  if (outage === undefined) return false
  const going = Object.values(outage.hosts).filter(({ stage }) => stage >= 0)
  if (going.length === 0) return outage.stages.every(({ begunAt }) => begunAt !== undefined)
  return going.every((host) => isShutdownOver(host) || !isOnFailedUps(run, host.hostPlan.units)) && !going.every(isIdle)
}

/** Reports whether any of the UPSes is on battery. Hosts on other UPSes stay up. */
function isOnFailedUps(run: ForecastRun, units: readonly string[]): boolean {
  return run.batteries.some(({ unit, onBattery }) => onBattery && units.includes(unit))
}

function forecastUnitOf(
  state: State,
  battery: ForecastRun['batteries'][number],
  course: SimulationResult,
): UpsForecast {
  const { unit, loads } = battery
  const { chargePercent, runtimeMs } = state.upsNow[unit]?.heard ?? {}
  const leftPercent = course.left[unit]
  const emptyAfterMs = course.empty[unit]
  return {
    unit,
    chargePercent,
    runtimeMs,
    watts: loads.watts,
    loads: loads.hosts,
    restRatio: loads.restRatio,
    leftPercent,
    emptyAfterMs,
  }
}

function forecastHostOf(state: State, policy: UpsPolicy, run: ForecastRun, host: string): ForecastHost {
  const fed = policy.hosts.find((each) => each.host === host)
  const stage = policy.stages.find(({ hosts }) => hosts.includes(host))?.name
  const when = (code: string) => run.events.find((event) => event.code === code && event.host === host)?.afterMs
  const offAfterMs = when('power-node-off')
  const backAfterMs = when('power-node-back')
  return {
    ...shutdownEstimateOf(state, policy, fed as NonNullable<typeof fed>),
    stage,
    offAfterMs,
    lostPowerAfterMs: run.site.powerLostAtMs(host),
    backAfterMs,
  }
}

function timelineOf(run: ForecastRun, { backAtMs, empty }: SimulationResult): readonly ForecastTimelineEntry[] {
  const reported = run.events
    .filter(({ code }) => TIMELINE_EVENT_PATTERN.test(code))
    .map(({ afterMs, code, sentence, host }): ForecastTimelineEntry => {
      return { afterMs, code, sentence, host }
    })
  const lost = run.site.lost.map(({ host, atMs }): ForecastTimelineEntry => {
    return { afterMs: atMs, code: 'supposed', sentence: `The battery is empty and ${host} loses power.`, host }
  })
  const emptied = Object.entries(empty).map(([unit, afterMs]): ForecastTimelineEntry => {
    return { afterMs, code: 'supposed', sentence: `The battery of UPS ${unit} is empty.` }
  })
  const back: ForecastTimelineEntry[] =
    backAtMs === undefined ? [] : [{ afterMs: backAtMs, code: 'supposed', sentence: 'Mains power returns (assumed).' }]
  // At equal times, an assumed event is listed before the plan's reaction to it.
  return [...emptied, ...lost, ...back, ...reported].sort((a, b) => a.afterMs - b.afterMs)
}

function describeAssumptions(
  state: State,
  policy: UpsPolicy,
  run: ForecastRun,
  supposed: ForecastAssumptions,
): readonly string[] {
  const withoutRuntime = run.batteries.filter(({ chargePercent, unit }) => {
    return chargePercent === undefined && state.upsNow[unit]?.heard?.runtimeMs === undefined
  })
  const unmeasured = policy.hosts
    .filter((fed) => !shutdownEstimateOf(state, policy, fed).learned)
    .map(({ host }) => host)
  const unbooted = policy.hosts.filter(({ host }) => measuredMs(state, bootDurationKey(host)) === undefined)
  const guests = policy.hosts
    .flatMap(({ host }) => runningGuestsOfHost(state, host))
    .filter(({ cluster, guest }) => measuredMs(state, guestDurationKey(cluster, guest.guest)) === undefined)
  return [
    supposed.mainsBackAfterMs === undefined
      ? `mains power returns ${durationText(MAINS_RETURN_DELAY_MS)} after the last shutdown`
      : `mains power returns ${durationText(supposed.mainsBackAfterMs)} after it failed`,
    ...(supposed.runtimeMs === undefined
      ? withoutRuntime.map(({ unit }) => `UPS ${unit} never runs out of battery (it reports no runtime)`)
      : [
          `each battery lasts ${durationText(supposed.runtimeMs)} at the current load, regardless of what its UPS reports`,
        ]),
    `an empty battery recharges in ${durationText(ASSUMED_CHARGING_MS)}`,
    ...(unmeasured.length === 0
      ? []
      : [
          `shutdowns that have not been measured yet take the full time allowed: ${list([...unmeasured, ...(guests.length === 0 ? [] : [guests.length === 1 ? '1 guest' : `${guests.length} guests`])])}`,
        ]),
    ...(unbooted.length === 0
      ? []
      : [`booting takes ${durationText(ASSUMED_BOOT_MS)} for ${list(unbooted.map(({ host }) => host))}`]),
    ...(run.own === undefined
      ? []
      : [`${run.own}, which runs the watchdog, starts automatically when mains power returns`]),
    'Wake-on-LAN and outlets work, and a host that lost power boots when power returns',
  ]
}

/** Returns, for each cluster, the votes left after each stage and the way in which HA can release its watchdogs. */
function forecastClustersOf(state: State, policy: UpsPolicy): readonly ForecastCluster[] {
  return Object.values(state.powerSites).map((site) => {
    const { ha } = site
    return {
      cluster: site.cluster,
      ha: ha.quiet ? 'nothing-managed' : ha.way,
      ...(ha.quiet || ha.why === undefined ? {} : { why: ha.why }),
      stages: forecastStagesOf(site, policy),
    }
  })
}

function forecastStagesOf(site: PowerPlanCluster, policy: UpsPolicy): ForecastCluster['stages'] {
  const gone: string[] = []
  return policy.stages.flatMap(({ name, hosts }) => {
    const own = site.nodes.filter(({ host }) => host !== undefined && hosts.includes(host))
    gone.push(...own.map(({ node }) => node))
    const votes = votesWithout(site, gone)
    if (own.length === 0 || votes === undefined) return []
    return [
      {
        stage: name,
        hosts: own.flatMap(({ host }) => (host === undefined ? [] : [host])),
        leftVotes: votes.left,
        neededVotes: votes.needed,
      },
    ]
  })
}
