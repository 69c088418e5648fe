import { formatDurationText, formatList } from '../../format.ts'
import { findMeasuredBootMs } from '../../queries/boot-time.ts'
import { isIdle, isShutdownOver } from '../../queries/plan-progress.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import type { HostProgress, PowerOutage } from '../../state/features/ups.ts'
import type { PowerPlanCluster } from '../../state/features/ups-observation.ts'
import { getEffectiveMode, getMeta } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import type { UpsPolicy } from '../../state/ups-policy.ts'
import { DAY_MS, type Instant } from '../../time.ts'
import { runningGuestsOfHost } from '../../ups/guests/progress.ts'
import { countRemainingVotes } from '../../ups/ha/quorum.ts'
import { listHostsNeedingUpsOn } from '../../ups/hosts/stay-up.ts'
import { explainOrder, withOrderedStages } from '../../ups/order.ts'
import { findRemaining, findStagedUpsdHost } from '../../ups/remaining.ts'
import { summarizeReturn } from '../../ups/return-risks.ts'
import { estimateHostShutdown, estimateUpsmonWaitMs } from '../../ups/timing/budget.ts'
import {
  guestDurationKey,
  longestRecentDurationMs,
  UNMEASURED_CONTAINER_MS,
  UNMEASURED_VM_MS,
} from '../../ups/timing/measured-durations.ts'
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

export const HORIZON_MS = DAY_MS
/** By default, mains power is assumed to return this long after the simulated shutdown has finished. */
const MAINS_RETURN_DELAY_MS = 5 * 60_000
const TIMELINE_EVENT_PATTERN = /^(?:power-|ups-low|cycle-failed|switched-on|cycle-done)/

/**
 * Simulates a power failure that begins now. If one is already in progress, the simulation continues it. The real
 * decision code runs without side effects. Returns undefined if no UPS is configured.
 */
export function forecastOutage(state: State, at: Instant, assumptions: ForecastAssumptions = {}): Forecast | undefined {
  if (state.policy.ups === undefined) return undefined
  const ups = withOrderedStages(state, state.policy.ups)
  const activeOutage = activePowerOutage(state)
  const run = new ForecastRun(withDryRunDisabled(state), ups, at, assumptions)
  const simulation = simulateOutage(run, activeOutage, assumptions)
  return {
    isLive: activeOutage !== undefined,
    mode: getEffectiveMode(state),
    units: run.batteries.map((battery) => buildUpsForecast(state, battery, simulation)),
    hosts: ups.hosts.map(({ host }) => buildHostForecast(state, ups, run, host)),
    clusters: buildClusterForecasts(state, ups),
    order: [...explainOrder(state, ups), ...explainSlowReturn(state, ups), ...explainUpsmonWait(state)],
    comesBack: summarizeReturn(state),
    timeline: buildForecastTimeline(run, simulation),
    mainsBackAfterMs: simulation.mainsRestoredAtMs,
    ends: simulation.hasEnded ? 'over' : 'horizon',
    supposed: describeAssumptions(state, ups, run, assumptions),
  }
}

/** The timeline cannot show this wait, because the UPSes of the model never stop responding. */
function explainSlowReturn(state: State, policy: UpsPolicy): readonly string[] {
  const hosts = findRemaining(state) === undefined ? [] : listHostsNeedingUpsOn(state, policy)
  if (hosts.length === 0) return []
  const names = formatList(hosts)
  return [
    `${findStagedUpsdHost(state)} shuts down just before the battery is low, so that the UPS stays on and Wake-on-LAN can still start ${names}. Without upsd, the watchdog cannot see mains power return, and waits 35 minutes or more before it starts anything.`,
    `To end that wait, set the firmware of ${names} to "Power On" after AC loss, and replace \`mac\` with \`startBy: [firmware, outlet]\` under \`ups.hosts\`. That needs a switched outlet.`,
  ]
}

function explainUpsmonWait(state: State): readonly string[] {
  const waitMs = estimateUpsmonWaitMs(state)
  if (waitMs === undefined) return []
  return [
    `At a low battery, NUT’s primary may have to wait ${formatDurationText(waitMs)} for the shutdown, so its upsmon.conf needs HOSTSYNC ${Math.ceil(waitMs / 1_000)}. Much more than that could outlast the battery.`,
  ]
}

/**
 * Returns a copy of the state in `act` mode, because a dry run would not show the results of the actions. Alerts are
 * cleared, since a simulation sends no notifications.
 */
export function withDryRunDisabled(state: State): State {
  const meta = { ...getMeta(state) }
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
  readonly hasEnded: boolean
  readonly mainsRestoredAtMs?: number
  /** The charge of each UPS when mains returns. */
  readonly remainingChargeByUps: Readonly<Record<string, number | undefined>>
  readonly emptyAtMsByUps: Readonly<Record<string, number>>
}

/** Simulates the power failure, the shutdown of the hosts, the return of mains power and the restart of the hosts. */
function simulateOutage(
  run: ForecastRun,
  activeOutage: PowerOutage | undefined,
  assumptions: ForecastAssumptions,
): SimulationResult {
  const emptyAtMsByUps: Record<string, number> = {}
  let remainingChargeByUps: Record<string, number | undefined> = {}
  let mainsRestoredAtMs: number | undefined
  let completeSinceMs: number | undefined
  if (activeOutage?.phase !== 'returning') run.simulateMainsFailure(assumptions.units)
  while (run.nowMs < HORIZON_MS) {
    run.step()
    for (const { unit, isEmpty } of run.batteries) if (isEmpty) emptyAtMsByUps[unit] ??= run.nowMs
    const outage = activePowerOutage(run.state)
    if (mainsRestoredAtMs !== undefined) {
      if (outage === undefined) return { hasEnded: true, mainsRestoredAtMs, remainingChargeByUps, emptyAtMsByUps }
      continue
    }
    completeSinceMs = isShutdownComplete(run, outage) ? (completeSinceMs ?? run.nowMs) : undefined
    const dueMs = assumptions.mainsBackAfterMs ?? (completeSinceMs ?? Number.POSITIVE_INFINITY) + MAINS_RETURN_DELAY_MS
    if (run.nowMs < dueMs) continue
    mainsRestoredAtMs = run.nowMs
    remainingChargeByUps = Object.fromEntries(run.batteries.map(({ unit, chargePercent }) => [unit, chargePercent]))
    run.restoreMains()
  }
  return { hasEnded: false, remainingChargeByUps, emptyAtMsByUps, mainsRestoredAtMs }
}

function isShutdownComplete(run: ForecastRun, outage: PowerOutage | undefined): boolean {
  if (run.isWatchdogDown) return true
  if (outage === undefined) return false
  const stagedHosts = Object.values(outage.hosts).filter(({ stage }) => stage >= 0)
  if (stagedHosts.length === 0) return outage.stages.every(({ begunAt }) => begunAt !== undefined)
  const isStayingUp = (host: HostProgress) => host.staysUp === true && isIdle(host)
  return (
    stagedHosts.every(
      (host) => isShutdownOver(host) || isStayingUp(host) || !isOnFailedUps(run, host.hostPlan.units),
    ) && stagedHosts.some((host) => !isIdle(host) || isStayingUp(host))
  )
}

/** Reports whether any of the UPSes in `units` is on battery in the simulation. */
function isOnFailedUps(run: ForecastRun, units: readonly string[]): boolean {
  return run.batteries.some(({ unit, onBattery }) => onBattery && units.includes(unit))
}

function buildUpsForecast(
  state: State,
  battery: ForecastRun['batteries'][number],
  simulation: SimulationResult,
): UpsForecast {
  const { unit, loadShares } = battery
  const { chargePercent, runtimeMs } = state.liveUps[unit]?.heard ?? {}
  const leftPercent = simulation.remainingChargeByUps[unit]
  const emptyAfterMs = simulation.emptyAtMsByUps[unit]
  return {
    unit,
    chargePercent,
    runtimeMs,
    watts: loadShares.watts,
    loads: loadShares.hosts,
    restRatio: loadShares.restRatio,
    leftPercent,
    emptyAfterMs,
  }
}

function buildHostForecast(state: State, policy: UpsPolicy, run: ForecastRun, host: string): ForecastHost {
  const hostPolicy = policy.hosts.find((candidate) => candidate.host === host)
  const stage = policy.stages.find(({ hosts }) => hosts.includes(host))?.name
  const findEventTime = (code: string) =>
    run.events.find((event) => event.code === code && event.host === host)?.afterMs
  const offAfterMs = findEventTime('power-node-off') ?? run.site.offAtMs.get(host)
  const backAfterMs = findEventTime('power-node-back')
  return {
    ...estimateHostShutdown(state, policy, hostPolicy as NonNullable<typeof hostPolicy>),
    stage,
    staysUp: findRemaining(state)?.hosts.has(host) || undefined,
    offAfterMs,
    lostPowerAfterMs: run.site.powerLostAtMs(host),
    backAfterMs,
  }
}

function buildForecastTimeline(
  run: ForecastRun,
  { mainsRestoredAtMs, emptyAtMsByUps }: SimulationResult,
): readonly ForecastTimelineEntry[] {
  const planEntries = run.events
    .filter(({ code }) => TIMELINE_EVENT_PATTERN.test(code))
    .map(({ afterMs, code, sentence, host }): ForecastTimelineEntry => {
      return { afterMs, code, sentence, host }
    })
  const powerLossEntries = run.site.powerLosses.map(({ host, atMs }): ForecastTimelineEntry => {
    return { afterMs: atMs, code: 'supposed', sentence: `The battery is empty and ${host} loses power.`, host }
  })
  const emptyBatteryEntries = Object.entries(emptyAtMsByUps).map(([unit, afterMs]): ForecastTimelineEntry => {
    return { afterMs, code: 'supposed', sentence: `The battery of UPS ${unit} is empty.` }
  })
  const mainsReturnEntries: ForecastTimelineEntry[] =
    mainsRestoredAtMs === undefined
      ? []
      : [{ afterMs: mainsRestoredAtMs, code: 'supposed', sentence: 'Mains power returns (assumed).' }]
  // The sort is stable, so the array order breaks ties. For example, an empty battery is listed before the watchdog's
  // reaction to it.
  return [...emptyBatteryEntries, ...powerLossEntries, ...mainsReturnEntries, ...planEntries].sort(
    (a, b) => a.afterMs - b.afterMs,
  )
}

function describeAssumptions(
  state: State,
  policy: UpsPolicy,
  run: ForecastRun,
  assumptions: ForecastAssumptions,
): readonly string[] {
  const withoutRuntime = run.batteries.filter(({ chargePercent, unit }) => {
    return chargePercent === undefined && state.liveUps[unit]?.heard?.runtimeMs === undefined
  })
  const unmeasuredShutdowns = policy.hosts
    .filter((hostPolicy) => !estimateHostShutdown(state, policy, hostPolicy).learned)
    .map(({ host }) => host)
  const unmeasuredBoots = policy.hosts.filter(({ host }) => findMeasuredBootMs(state, host) === undefined)
  const guests = policy.hosts
    .flatMap(({ host }) => runningGuestsOfHost(state, host))
    .filter(
      ({ cluster, guest }) => longestRecentDurationMs(state, guestDurationKey(cluster, guest.guest)) === undefined,
    )
  const usualTimes = formatList([
    `${formatDurationText(policy.nodeDownMs)} for a host`,
    `${formatDurationText(UNMEASURED_VM_MS)} for a VM`,
    `${formatDurationText(UNMEASURED_CONTAINER_MS)} for a container`,
  ])
  return [
    assumptions.mainsBackAfterMs === undefined
      ? `mains power returns ${formatDurationText(MAINS_RETURN_DELAY_MS)} after the last shutdown`
      : `mains power returns ${formatDurationText(assumptions.mainsBackAfterMs)} after it failed`,
    ...(assumptions.runtimeMs === undefined
      ? withoutRuntime.map(({ unit }) => `UPS ${unit} never runs out of battery (it reports no runtime)`)
      : [
          `each battery lasts ${formatDurationText(assumptions.runtimeMs)} at the current load, regardless of what its UPS reports`,
        ]),
    `an empty battery recharges in ${formatDurationText(ASSUMED_CHARGING_MS)}`,
    ...(unmeasuredShutdowns.length === 0
      ? []
      : [
          `shutdowns that have not been measured yet take ${usualTimes}: ${formatList([...unmeasuredShutdowns, ...(guests.length === 0 ? [] : [guests.length === 1 ? '1 guest' : `${guests.length} guests`])])}`,
        ]),
    ...(unmeasuredBoots.length === 0
      ? []
      : [
          `booting takes ${formatDurationText(ASSUMED_BOOT_MS)} for ${formatList(unmeasuredBoots.map(({ host }) => host))}`,
        ]),
    ...(run.watchdogHost === undefined || !run.hasWatchdogStopped
      ? []
      : [
          `${run.watchdogHost}, which runs the watchdog, starts automatically when mains power returns${run.isWatchdogInGuest ? ', and so do the other nodes' : ''}`,
        ]),
    ...Object.values(state.powerSites)
      .filter(({ ha }) => ha.moving === true)
      .map(
        ({ cluster }) => `HA in cluster ${cluster} does not finish moving its guests, so the plan has to wait for it`,
      ),
    'Wake-on-LAN and outlets work, and a host that lost power boots when power returns',
  ]
}

/**
 * Returns a forecast for each cluster. A forecast lists the quorum votes left after each shutdown stage, and how HA
 * would be disarmed.
 */
function buildClusterForecasts(state: State, policy: UpsPolicy): readonly ForecastCluster[] {
  return Object.values(state.powerSites).map((site) => {
    const { ha } = site
    return {
      cluster: site.cluster,
      ha: ha.quiet ? 'nothing-managed' : ha.way,
      ...(ha.quiet || ha.why === undefined ? {} : { why: ha.why }),
      stages: buildStageForecasts(site, policy),
    }
  })
}

function buildStageForecasts(site: PowerPlanCluster, policy: UpsPolicy): ForecastCluster['stages'] {
  const stoppedNodes: string[] = []
  return policy.stages.flatMap(({ name, hosts }) => {
    const stageNodes = site.nodes.filter(({ host }) => host !== undefined && hosts.includes(host))
    stoppedNodes.push(...stageNodes.map(({ node }) => node))
    const votes = countRemainingVotes(site, stoppedNodes)
    if (stageNodes.length === 0 || votes === undefined) return []
    return [
      {
        stage: name,
        hosts: stageNodes.flatMap(({ host }) => (host === undefined ? [] : [host])),
        leftVotes: votes.remaining,
        neededVotes: votes.required,
      },
    ]
  })
}
