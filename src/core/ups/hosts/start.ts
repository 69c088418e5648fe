import { INITIAL_ATTEMPT } from '../../actions/attempt.ts'
import { findHostSubnet, getDependencies, listServicesAt } from '../../dependencies/queries.ts'
import { ROUTED } from '../../dependencies/subnets.ts'
import { formatDurationText } from '../../format.ts'
import { findHostPolicy } from '../../power/arbiter.ts'
import { findPresence, hasRepliedSince } from '../../power/presence/presence.ts'
import { bootDurationKey, findColdBootMs } from '../../queries/boot-time.ts'
import { isHeldByPlan, isIdle, isLeftToRecovery, isShutdownOver } from '../../queries/plan-progress.ts'
import { findUpsUnitPolicy, getPowerSource, hasFreshStatus } from '../../queries/supply.ts'
import {
  advanceStart,
  cancelStart,
  findCycleHold,
  getBootTimeoutMs,
  needsPeerToWake,
  wasCycled,
  withLearnedMethods,
} from '../../start/start.ts'
import type { ServiceKind } from '../../state/features/dependencies.ts'
import type { HostProgress } from '../../state/features/ups.ts'
import type { UpsHostPolicy } from '../../state/ups-policy.ts'
import { addMs, elapsedMs, isReached } from '../../time.ts'
import type { OutageEditor } from '../outage-editor.ts'
import { recordDuration } from '../timing/measured-durations.ts'
import { leaveAlone, mustLeaveAlone, probeHostNow } from './presence.ts'
import { findHostPowerCycle, hadUninterruptedPower, lastPowerOnSentAt, msUntilTurn } from './start-pacing.ts'

const UPS_RECHECK_MS = 5_000
const STEADY_REPLIES_MS = 2 * 60_000
/** Other hosts need these services to boot, or the watchdog needs them to start those hosts. */
const NEEDED_SERVICES: readonly ServiceKind[] = ['storage', 'power-device', 'upsd']
/** Replies are ignored for this long after a host went off, because they could be delayed packets from its shutdown. */
const LATE_REPLY_MARGIN_MS = 5_000

/** Starts the hosts in reverse order of their stages. They boot in parallel if their UPS can carry the load. */
export function restartHosts(editor: OutageEditor): void {
  releaseHosts(editor)
  leaveUnreachedToRecovery(editor)
  const stageIndexes = [...new Set(editor.hosts().map(({ stage }) => stage))].sort((a, b) => b - a)
  for (const stageIndex of stageIndexes) {
    const stageHosts = editor.hosts().filter(({ stage }) => stage === stageIndex)
    // Hosts with fewer start attempts go first. A host that has had a start attempt may just be booting slowly.
    stageHosts.sort((a, b) => a.attempt.attempts - b.attempt.attempts)
    for (const { host } of stageHosts) stepHost(editor, host)
    const heldHosts = editor.hosts().filter(isHeldByPlan)
    const followers = heldHosts.filter(({ stage }) => stage < stageIndex)
    if (heldHosts.some((host) => host.stage === stageIndex && mustBootFirst(editor, host, followers))) return
  }
}

/**
 * Several hosts of a cluster that never took their shutdown command, and still draw power, may be running with a quorum
 * of their own. Only the guards of recovery can rule that out.
 */
function leaveUnreachedToRecovery(editor: OutageEditor): void {
  const isUnreached = ({ host, step, attempt }: HostProgress) =>
    step === 'not-off' && attempt.taken !== true && findPresence(editor.state, host)?.power.shows === 'running'
  const unreached = editor.hosts().filter(isUnreached)
  for (const host of unreached) {
    if (!unreached.some((other) => other !== host && other.cluster === host.cluster)) continue
    editor.setHost(host.host, { step: 'starting', since: editor.now })
    leaveToRecovery(editor, host, 'has neither shut down nor responded')
  }
}

/** Nodes of one cluster need each other for quorum, so they wait only for a node that has something else to give them. */
function mustBootFirst(editor: OutageEditor, host: HostProgress, followers: readonly HostProgress[]): boolean {
  const { state } = editor
  if (followers.length === 0 || mayBeWaitingForQuorum(editor, host) || hasStartTimedOut(editor, host)) return false
  if (host.step !== 'starting' || !isNode(editor, host)) return true
  const services = listServicesAt(getDependencies(state), { host: host.host })
  if (services.some(({ kind }) => NEEDED_SERVICES.includes(kind))) return true
  const isRouted = (other: HostProgress) => {
    const policy = findHostPolicy(state, other.host)
    return policy !== undefined && findHostSubnet(getDependencies(state), policy) === ROUTED
  }
  if (services.some(({ kind }) => kind === 'gateway') && followers.some(isRouted)) return true
  return followers.some(
    (other) => other.cluster !== host.cluster || !isNode(editor, other) || needsPeerToWake(state, other.hostPlan),
  )
}

/** The first node opens its API only after a long wait for the others, so they start as soon as its kernel replies. */
function mayBeWaitingForQuorum(editor: OutageEditor, host: HostProgress): boolean {
  const { lastLifeAt, lastUserlandLifeAt } = editor.state.liveHosts[host.host] ?? {}
  const isKernelOnly =
    lastLifeAt !== undefined && (!lastUserlandLifeAt || elapsedMs(lastUserlandLifeAt, lastLifeAt) > 0)
  return isKernelOnly && isNode(editor, host) && hasRepliedSinceOff(editor, host)
}

/**
 * Hands back the hosts that are up, in any order, because the firmware or an operator may have started them. From then
 * on, automatic recovery is responsible for them. Also releases the hosts that the plan must not start.
 */
export function releaseHosts(editor: OutageEditor): void {
  for (const host of editor.hosts()) {
    if (isIdle(host)) continue
    if (isHostBackOnline(editor, host)) recordHostBackOnline(editor, host)
    else if (hasHungSinceItsReturn(editor, host))
      recordHostBackOnline(editor, host, 'came back, but has stopped responding since')
    else if ((isHeldByPlan(host) || isLeftToRecovery(host)) && mustLeaveAlone(editor, host)) {
      cancelStart(editor.draft, host.host)
      leaveAlone(editor, host)
    }
  }
}

/**
 * Reports whether to stop waiting for a host to start. The wait ends when every start method has timed out, or when the
 * host's overall start deadline has passed.
 */
export function hasStartTimedOut(
  editor: OutageEditor,
  { startBegunAt, host, hostPlan, startMethodIndex, rounds }: HostProgress,
): boolean {
  if (startBegunAt !== undefined && ((rounds ?? 0) > 0 || hostPlan.startBy[startMethodIndex ?? 0] === undefined))
    return true
  const bootMs = getBootTimeoutMs(editor.state, findColdBootMs(editor.state, host))
  const from = startBegunAt ?? editor.outage.returningAt ?? editor.now
  const remainingMs = editor.policy.firmwareWaitMs + 2 * bootMs - elapsedMs(from, editor.now)
  if (remainingMs > 0) editor.draft.scheduleWakeIn(remainingMs)
  return remainingMs <= 0
}

/** Reports whether the plan has yet to try a host's outlet, and may use it. */
export function isCycleAhead(editor: OutageEditor, host: HostProgress): boolean {
  const methods = host.hostPlan.startBy.slice(host.startMethodIndex ?? 0)
  return methods.includes('outlet') && !wasCycled(editor.draft, host) && findCycleHold(editor.draft, host) === undefined
}

function stepHost(editor: OutageEditor, name: string): void {
  const host = editor.outage.hosts[name]
  if (host === undefined || host.leftAlone) return
  if (isShutdownOver(host) || hasShutDownLate(editor, host)) beginHostStart(editor, host)
  else if (host.step === 'starting') continueHostStart(editor, host)
}

/** Reports whether a host that seemed to ignore its shutdown command, and was handed back, has gone down after all. */
function hasShutDownLate(editor: OutageEditor, host: HostProgress): boolean {
  const { step, offAt, shutdownAt, startBegunAt } = host
  if (step !== 'on' || shutdownAt === undefined || (offAt ?? startBegunAt) !== undefined) return false
  return editor.state.liveHosts[host.host]?.verdict === 'down' && !mustLeaveAlone(editor, host)
}

function beginHostStart(editor: OutageEditor, host: HostProgress): void {
  if (!mayStart(editor, host.hostPlan)) return
  editor.setHost(host.host, {
    step: 'starting',
    hostPlan: withLearnedMethods(editor.state, host.hostPlan),
    since: editor.now,
    startBegunAt: host.startBegunAt ?? editor.now,
    startMethodIndex: 0,
    startMethodSince: editor.now,
    rounds: 0,
    attempt: INITIAL_ATTEMPT,
  })
  editor.report('power-node-starting', `Starting ${host.host}.`, { host: host.host, severity: 'info' })
  const updatedHost = editor.outage.hosts[host.host]
  if (updatedHost !== undefined) continueHostStart(editor, updatedHost)
}

/**
 * Reports whether a host's UPSes are off battery and charged enough for the host to start. Otherwise, a second power
 * failure could take the host down immediately.
 */
export function mayStart(
  { state, policy, now }: Pick<OutageEditor, 'state' | 'policy' | 'now'>,
  { units, onBatteryWhen }: UpsHostPolicy,
): boolean {
  const isUpsReady = (name: string): boolean => {
    const unit = findUpsUnitPolicy(policy, name)
    if (unit === undefined) return true
    // The charge of an unreachable UPS is not checked, because its upsd may run on the host that has to be started.
    const charge = hasFreshStatus(state, unit, now) ? state.liveUps[name]?.heard?.chargePercent : undefined
    return (
      getPowerSource(state, unit, now) !== 'battery' && (charge === undefined || charge >= policy.returnChargePercent)
    )
  }
  return units.length === 0 || (onBatteryWhen === 'all' ? units.some(isUpsReady) : units.every(isUpsReady))
}

function continueHostStart(editor: OutageEditor, progress: HostProgress): void {
  const host = findHostPolicy(editor.state, progress.host)
  if (host === undefined) return reportFailedStart(editor, progress, 'it is no longer in the configuration')
  probeHostNow(editor, host.name)
  recordPowerOnTime(editor, progress)
  const result = advanceStart(editor.draft, {
    host,
    progress,
    hasKeptPower: hadUninterruptedPower(editor, progress),
    measuredBootMs: findColdBootMs(editor.state, host.name),
    msUntilTurn: (method) => msUntilHostMayStart(editor, progress, method),
    update: (patch) => editor.setHost(host.name, patch),
  })
  if (result === 'hung') return leaveToRecovery(editor, progress, 'has not finished booting')
  const reason =
    progress.hostPlan.startBy.length === 0 ? 'no start method is configured' : 'all start methods have been tried'
  if (result === 'failed') reportFailedStart(editor, progress, reason)
}

/** The plan lacks the guards for cutting a host that draws power. It still starts the guests once the host is up. */
function leaveToRecovery(editor: OutageEditor, host: HostProgress, finding: string): void {
  cancelStart(editor.draft, host.host)
  editor.setHost(host.host, { leftAlone: true, attempt: INITIAL_ATTEMPT })
  const sentence = `${host.host} is drawing power, but ${finding}. The normal recovery rules now apply to it.`
  editor.report('power-node-not-back', sentence, { host: host.host, severity: 'warning' })
  editor.draft.scheduleWakeIn(0)
}

/**
 * Reports whether a host is up again. A node replies to a ping long before it has booted, and may still hang. Without a
 * better probe, it must therefore have joined its cluster, or have kept replying for a while.
 */
function isHostBackOnline(editor: OutageEditor, host: HostProgress): boolean {
  const { state, now } = editor
  const { verdict, healthySince } = state.liveHosts[host.host] ?? {}
  if (verdict !== 'up' || !hasRepliedSinceOff(editor, host)) return false
  const probes = findHostPolicy(state, host.host)?.channels ?? []
  if (!isNode(editor, host) || probes.some(({ proves }) => proves === 'userland')) return true
  const site = editor.getClusterState(host.cluster)
  if (site?.trusted && site.nodes.some((node) => node.host === host.host && node.online)) return true
  return healthySince !== undefined && elapsedMs(healthySince, now) >= STEADY_REPLIES_MS
}

/**
 * A host that was never confirmed off may just be shutting down slowly, so its replies are ignored until its shutdown
 * deadline has passed.
 */
function hasRepliedSinceOff({ state, policy }: OutageEditor, { host, offAt, shutdownAt }: HostProgress): boolean {
  const from = offAt ?? (shutdownAt === undefined ? undefined : addMs(shutdownAt, policy.nodeDeadlineMs))
  return from === undefined || hasRepliedSince(state, host, addMs(from, LATE_REPLY_MARGIN_MS))
}

function isNode(editor: OutageEditor, { host, cluster }: HostProgress): boolean {
  return editor.getClusterState(cluster)?.nodes.some((node) => node.host === host) === true
}

/**
 * Reports whether a host was started while the plan waited for stable mains power, and has hung since. The plan cuts
 * no host that draws power, so it must hand this one back to recovery.
 */
function hasHungSinceItsReturn({ state }: OutageEditor, { host, step, offAt }: HostProgress): boolean {
  const { verdict, returnedAt } = state.liveHosts[host] ?? {}
  const hasReturned = step === 'off' && offAt !== undefined && returnedAt !== undefined && isReached(offAt, returnedAt)
  return hasReturned && verdict !== 'up' && findPresence(state, host)?.power.shows === 'running'
}

function recordHostBackOnline(editor: OutageEditor, host: HostProgress, news = 'is back online'): void {
  cancelStart(editor.draft, host.host)
  const method = host.hostPlan.startBy[host.startMethodIndex ?? 0]
  // After a loss of power, the firmware may have begun the boot long before the first packet.
  const wasWoken = method === 'wake' && host.attempt.attempts > 0 && hadUninterruptedPower(editor, host)
  const isMeasured = wasWoken || (method === 'outlet' && host.attempt.attempts > 0)
  if (host.startMethodSince !== undefined && isMeasured) {
    recordDuration(editor.draft, bootDurationKey(host.host), elapsedMs(host.startMethodSince, editor.now))
  }
  editor.setHost(host.host, {
    step: 'on',
    since: editor.now,
    onAt: editor.now,
    leftAlone: undefined,
    attempt: INITIAL_ATTEMPT,
  })
  editor.report('power-node-back', `${host.host} ${news}.`, { host: host.host })
}

function reportFailedStart(editor: OutageEditor, progress: HostProgress, reason: string): void {
  const { host, hostPlan, startBegunAt, lateReported } = progress
  if (lateReported === true) return
  editor.setHost(host, { lateReported: true })
  const durationSuffix =
    startBegunAt === undefined ? '' : ` after ${formatDurationText(elapsedMs(startBegunAt, editor.now))}`
  const hold = hostPlan.startBy.includes('outlet') ? findCycleHold(editor.draft, progress) : undefined
  const holdText = hold === undefined ? '' : ` ${hold}`
  const sentence = `${host} has not come back${durationSuffix}: ${reason}.${holdText} Press its power button, or check its console if it is on.`
  editor.report('power-node-not-back', sentence, { host })
}

/**
 * Records when the host's power cycle turned the outlet on. The time is still needed after the power cycle has
 * finished, to delay the start of the next host.
 */
function recordPowerOnTime(editor: OutageEditor, { host, switchedOnAt }: HostProgress): void {
  const cycle = findHostPowerCycle(editor.state, host)
  const at = cycle === undefined ? undefined : lastPowerOnSentAt(cycle)
  if (at !== undefined && at !== switchedOnAt) editor.setHost(host, { switchedOnAt: at })
}

/** Returns the time until the host may be switched on. The UPS is rechecked, because mains may have failed again. */
function msUntilHostMayStart(editor: OutageEditor, host: HostProgress, method: 'wake' | 'outlet'): number {
  return mayStart(editor, host.hostPlan) ? msUntilTurn(editor, host, method) : UPS_RECHECK_MS
}
