import { runsWatchdog } from '../../dependencies/queries.ts'
import { formatCount, formatGuestName, formatList } from '../../format.ts'
import { findMeasuredBootMs } from '../../queries/boot-time.ts'
import { isMerelyLeased } from '../../queries/plan-impact.ts'
import { hostsShutDownByPlan } from '../../queries/plan-progress.ts'
import { activePowerOutage, getMainsConfirmation, getPowerSource, hasFreshStatus } from '../../queries/supply.ts'
import type { OutageHostStep, PowerOutage, StoredUpsState } from '../../state/features/ups.ts'
import { listRequests } from '../../state/rows.ts'
import type { StagePolicy } from '../../state/ups-policy.ts'
import { elapsedMs, MINUTE_MS } from '../../time.ts'
import { mayStart } from '../../ups/hosts/start.ts'
import { findRemaining, listStagedHosts } from '../../ups/remaining.ts'
import { findComingSilence } from '../../ups/silence.ts'
import { findNextStage } from '../../ups/timing/countdown.ts'
import { upcomingStages } from '../../ups/timing/due.ts'
import { findStableWaitMs } from '../../ups/timing/stable-mains.ts'
import { hasHungWithOwnHub } from '../down/hosts.ts'
import { describeHeldShutdown, formatUtcTime } from '../dry-run.ts'
import { formatNameList, formatNamesWithState, formatRoundedDuration } from '../format.ts'
import type { Consequence } from '../types.ts'
import { adviseOnReturn, describeSilence, isRouterStaged, nameSpell } from './last-message.ts'
import type { Cause, ProblemContext } from './types.ts'

type Progress = Pick<Cause, 'doing' | 'due' | 'action'>

/**
 * Returns the `Cause` that describes the current power failure, if there is one. It is an unplanned failure while the
 * site runs on battery. Once mains power is back, restarting the hosts is treated as planned work.
 */
export function findPowerFailureCause(site: ProblemContext): Cause | undefined {
  const { state, now } = site
  const units = (state.policy.ups?.units ?? []).filter((unit) => getPowerSource(state, unit, now) === 'battery')
  const batteries = units.flatMap(({ name }) => state.upsUnits[name] ?? [])
  const outage = activePowerOutage(state)
  const since = outage?.startedAt ?? batteries[0]?.since
  if (since === undefined) return undefined
  const common = {
    ...({ id: 'power', kind: 'power', sinceMs: since.wallMs } as const),
    title: 'Power failure: running on battery',
    // The alert about a low battery gives its readings.
    detail:
      batteries
        .filter(({ low }) => !low)
        .map((battery) => describeBattery(site, battery))
        .join(' ') || undefined,
  }
  if (outage === undefined) return { ...common, planned: false, severity: 'warning' }
  const leasedHosts = listRequests(state.requests).flatMap(({ purpose, target }) =>
    purpose === 'ups' && !isMerelyLeased(state, target) ? [target] : [],
  )
  const affectedHosts = listHostsInSteps(outage, 'stopping-guests', 'shutting-down', 'off', 'not-off', 'starting', 'on')
  // While the plan waits in vain for one host, which can last a day, it explains nothing that happens on the others.
  const recoveredHosts = listHostsInSteps(outage, 'on').filter(
    (host) => outage.notBackReported !== true && state.liveHosts[host]?.verdict === 'up',
  )
  const silence = findComingSilence(state, now)
  const spell = nameSpell(outage)
  const impact = {
    spell,
    silence: describeSilence(site, outage, silence),
    hosts: [...new Set([...leasedHosts, ...(hostsShutDownByPlan(state) ?? []), ...recoveredHosts])],
    clusters: [...new Set(affectedHosts.flatMap((host) => outage.hosts[host]?.cluster ?? []))],
    effects: describeOutageEffects(site, outage, leasedHosts),
    downMs: hasStoppedAnything(outage) ? now.wallMs : undefined,
    milestones: [
      ...(affectedHosts.length > 0 ? ['shutdown'] : []),
      ...(describeDryRunStages(site, outage) === undefined ? [] : ['would-shut-down']),
      ...(outage.urgent === undefined ? [] : ['urgent']),
      ...(silence === undefined ? [] : [`last-message-${spell}`]),
      ...(outage.relapses > 0 ? [`relapse-${outage.relapses}`] : []),
      ...state.policy.hosts.filter((host) => hasHungWithOwnHub(site, host)).map(({ name }) => `hung-${name}`),
    ],
  }
  if (batteries.length === 0 && outage.mainsBackAt !== undefined) {
    const isPresumed = state.policy.ups && getMainsConfirmation(state, state.policy.ups, outage, site.now) !== 'said'
    return {
      ...common,
      ...impact,
      planned: true,
      severity: 'info',
      title: isPresumed ? 'Mains power is assumed to be back' : 'Mains power is back',
      lateTitle: describeLateReturn(site, outage),
      detail: impact.silence ?? describeRecharge(site, outage),
      ...(silence?.ownStop && adviseOnReturn(site, outage, { silence })),
      improvedMs: outage.mainsBackAt.wallMs,
      ...describeRestartProgress(site, outage),
    }
  }
  // `batteries` may be empty here: after a forced shutdown, the power failure plan runs even if the UPS is on mains
  // power.
  const isStopping = listHostsInSteps(outage, 'stopping-guests', 'shutting-down').length > 0
  const batteryTitle = isStopping ? 'Power failure: hosts are being shut down' : common.title
  const title = batteries.length === 0 ? 'The power failure plan is running' : batteryTitle
  return {
    ...common,
    ...impact,
    planned: false,
    severity: 'critical',
    title,
    detail: [common.detail, impact.silence].filter(Boolean).join(' ') || undefined,
    isHandled: listStagedHosts(state).length > 0,
    mayFallSilent: isRouterStaged(state) || outage.urgent !== undefined || silence !== undefined,
    ...adviseOnReturn(site, outage, { silence, affectedHosts, isStageNear: isStageNear(site, outage) }),
    ...describeShutdownProgress(site, outage),
  }
}

function hasStoppedAnything(outage: PowerOutage): boolean {
  return (
    listHostsInSteps(outage, 'stopping-guests', 'shutting-down', 'off', 'not-off', 'starting').length > 0 ||
    Object.values(outage.guests).some(({ step }) => step !== 'running')
  )
}

/** A router can stop within seconds, so a message must leave this long before a stage begins. */
const LAST_CALL_MS = MINUTE_MS

function isStageNear({ state, now }: ProblemContext, outage: PowerOutage): boolean {
  return hasStoppedAnything(outage) || upcomingStages(state, outage, now).some(({ dueInMs }) => dueInMs < LAST_CALL_MS)
}

function describeBattery({ state, now }: ProblemContext, stored: StoredUpsState): string {
  const { chargePercent, runtimeMs } = state.liveUps[stored.unit]?.heard ?? stored
  const { units = [] } = state.policy.ups ?? {}
  const isFresh = units.some((unit) => unit.name === stored.unit && hasFreshStatus(state, unit, now))
  const [charged, lasts, when] = isFresh ? ['is', 'will last', ''] : ['was', 'was good for', ' at the last reading']
  const facts = [
    ...(chargePercent === undefined ? [] : [`${charged} at ${Math.round(chargePercent)} %`]),
    ...(runtimeMs === undefined ? [] : [`${lasts} about ${formatRoundedDuration(runtimeMs)}`]),
  ]
  if (facts.length === 0) return `UPS ${stored.unit} is on battery.`
  return `The battery${units.length === 1 ? '' : ` of UPS ${stored.unit}`} ${formatList(facts)}${when}.`
}

function describeLateReturn(site: ProblemContext, outage: PowerOutage): string | undefined {
  const names = formatNameList(listHostsInSteps(outage, 'off', 'starting')) || 'Some guests'
  if (describeRecharge(site, outage) !== undefined) return `The battery is still too low to start ${names}`
  // The plan starts nothing until the power is stable.
  return outage.phase === 'returning' ? `${names} did not come back after the power failure` : undefined
}

/** Names the charge if a host is waiting for its battery. */
function describeRecharge({ state, now }: ProblemContext, outage: PowerOutage): string | undefined {
  const policy = state.policy.ups
  if (policy === undefined) return undefined
  const charges = listHostsInSteps(outage, 'off')
    .filter((host) => state.liveHosts[host]?.verdict !== 'up')
    .flatMap((host) => outage.hosts[host]?.hostPlan ?? [])
    .filter((hostPlan) => !mayStart({ state, policy, now }, hostPlan))
    .flatMap(({ units }) => units.flatMap((unit) => state.liveUps[unit]?.heard?.chargePercent ?? []))
  if (charges.length === 0) return undefined
  return `The battery is at ${Math.floor(Math.min(...charges))} %, and hosts are started at ${policy.returnChargePercent} %.`
}

function listHostsInSteps({ hosts }: PowerOutage, ...steps: readonly OutageHostStep[]): readonly string[] {
  return Object.values(hosts).flatMap(({ host, step, leftAlone }) => (steps.includes(step) && !leftAlone ? [host] : []))
}

/** Says what the stages that were due in dry-run mode would have shut down. The sentence has no period. */
export function describeDryRunStages(site: ProblemContext, { dryRun, stages }: PowerOutage): string | undefined {
  const times = stages.flatMap(({ begunAt }) => begunAt?.wallMs ?? [])
  if (!dryRun || times.length === 0) return undefined
  const targets = [...new Set(stages.flatMap(({ spared = [] }) => spared))]
  return describeHeldShutdown(targets, Math.min(...times), site.formatTime ?? formatUtcTime)
}

function describeShutdownProgress(site: ProblemContext, outage: PowerOutage): Progress {
  const { state, now } = site
  if (outage.dryRun)
    return {
      doing: describeDryRunStages(site, outage) ?? 'In act mode, the watchdog would not have shut anything down yet',
      action: 'Shut the hosts down before the battery runs out. The watchdog will not, because it is in dry-run mode.',
    }
  const stopping = listHostsInSteps(outage, 'preparing', 'stopping-guests', 'shutting-down')
  const stayingHosts = outage.urgent === undefined ? findRemaining(state)?.hosts : undefined
  const nameTarget = (host: string) =>
    stayingHosts?.has(host) && !outage.hosts[host]?.staysUp && outage.hosts[host]?.step !== 'shutting-down'
      ? `the guests on ${host}`
      : host
  if (stopping.length > 0 && stopping.every((host) => isWaitingForHa(outage, host)))
    return { doing: `Keeping ${formatNameList(stopping)} up for quorum until HA releases the node watchdogs` }
  if (stopping.length > 0) return { doing: `Shutting down ${formatNameList(stopping.map(nameTarget))}` }
  const next = findNextStage(state, outage, now)
  if (next === undefined) return { doing: 'Waiting for mains power to return' }
  const due = next.inMs === undefined ? undefined : ({ what: 'starting', atMs: now.wallMs + next.inMs } as const)
  return { doing: `The next stage will shut down ${formatStageTargets(next.stage.plan, nameTarget)}`, due }
}

function isWaitingForHa({ hosts, stages, clusters, urgent }: PowerOutage, name: string): boolean {
  const host = hosts[name]
  if (host === undefined || urgent !== undefined || clusters[host.cluster]?.ha !== 'quieting') return false
  return host.ready === true || (host.step === 'preparing' && stages[host.stage]?.deferred !== undefined)
}

function formatStageTargets({ shedTags, hosts }: StagePolicy, nameTarget: (host: string) => string): string {
  const guests = shedTags.length === 0 ? [] : [`the guests tagged ${shedTags.join(' or ')}`]
  return formatNameList([...guests, ...hosts.map(nameTarget)]) || 'nothing'
}

function describeRestartProgress({ state, now }: ProblemContext, outage: PowerOutage): Progress {
  const { ups } = state.policy
  const { bootPatienceMs = 0 } = ups ?? {}
  if (outage.phase === 'on-battery') {
    const stableMs = ups === undefined ? 0 : findStableWaitMs(state, ups, outage, now)
    const atMs = now.wallMs + stableMs - elapsedMs(outage.mainsBackAt ?? now, now)
    const what = hasStoppedAnything(outage) ? 'restart' : 'done'
    return { doing: 'Waiting to confirm that power is stable', due: { what, atMs } }
  }
  const starting = listHostsInSteps(outage, 'starting')
  if (starting.length === 0) {
    const offHosts = listHostsInSteps(outage, 'off', 'not-off')
    if (offHosts.length > 0) return { doing: `Waiting to start ${formatNameList(offHosts)}` }
    const restoresHa = Object.values(outage.clusters).some(({ haMethod }) => haMethod !== undefined)
    return { doing: restoresHa ? 'Restoring HA and the guests' : 'Restoring the guests' }
  }
  const remainingTimesMs = starting.map((host) => {
    const bootMs = findMeasuredBootMs(state, host) ?? bootPatienceMs
    return bootMs - elapsedMs(outage.hosts[host]?.startBegunAt ?? now, now)
  })
  const atMs = now.wallMs + remainingTimesMs.reduce((a, b) => Math.max(a, b))
  return { doing: `Starting ${formatNameList(starting)}`, due: { what: 'back', atMs } }
}

function describeOutageEffects(
  { state, clusters }: ProblemContext,
  outage: PowerOutage,
  leasedHosts: readonly string[],
): readonly Consequence[] {
  // The firmware or the owner may start hosts and guests before the plan looks at them again.
  const silentHosts = listHostsInSteps(outage, 'off').filter(
    (host) => runsWatchdog(state, host) !== 'yes' && (state.liveHosts[host]?.failures ?? 0) > 0,
  )
  // A host that went off without a shutdown may just as well have hung.
  const offHosts = silentHosts.filter(
    (host) => (outage.hosts[host]?.shutdownAt ?? state.hosts[host]?.stop) !== undefined,
  )
  const runningGuests = new Set(
    clusters.flatMap(({ cluster, guests }) => guests.flatMap(({ id, running }) => (running ? `${cluster}/${id}` : []))),
  )
  const downHosts = [
    ...listHostsInSteps(outage, 'running').filter(
      (host) => leasedHosts.includes(host) && state.liveHosts[host]?.verdict === 'down',
    ),
    ...silentHosts.filter((host) => !offHosts.includes(host)),
  ]
  const stoppedCount = Object.values(outage.guests).filter(
    ({ step, cluster, guest }) =>
      (step === 'stopped' || step === 'to-start') && !runningGuests.has(`${cluster}/${guest}`),
  ).length
  const blockedGuests = Object.values(outage.guests).filter(
    ({ heldUp, step }) => heldUp === 'start' && step !== 'running',
  )
  const names = blockedGuests.map(formatGuestName)
  const effects: readonly (readonly [number, Consequence])[] = [
    [downHosts.length, { severity: 'critical', sentence: formatNamesWithState(downHosts, 'not responding') }],
    [blockedGuests.length, { severity: 'warning', sentence: `${formatNameList(names)} cannot be started yet` }],
    [offHosts.length, { severity: 'info', sentence: formatNamesWithState(offHosts, 'shut down') }],
    [stoppedCount, { severity: 'info', sentence: `${formatCount(stoppedCount, 'guest is', 'guests are')} shut down` }],
  ]
  return effects.filter(([amount]) => amount > 0).map(([, effect]) => effect)
}
