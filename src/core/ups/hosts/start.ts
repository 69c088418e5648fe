import { INITIAL_ATTEMPT, isInFlight, mayRetry, sendPowerPlanAction } from '../../actions/attempt.ts'
import { listActiveHolds } from '../../actions/holds.ts'
import { formatDurationText } from '../../format.ts'
import { findHostPolicy } from '../../power/arbiter.ts'
import { findPresence, hasRepliedSince, METER_SETTLE_MS } from '../../power/presence/presence.ts'
import { createRequest, endRequest } from '../../power/requests.ts'
import { isHeldByPlan, isIdle, isLeftToRecovery, isShutdownOver } from '../../queries/plan-progress.ts'
import { findUpsUnitPolicy, getPowerSource, hasFreshStatus } from '../../queries/supply.ts'
import {
  buildWakeAction,
  canTryWaking,
  canWakeDirectly,
  mayBeWokenByPeer,
  recordWaking,
  WAKE_ACTION_TIMEOUT_MS,
  withLearnedMethods,
} from '../../start/start.ts'
import { DEFAULT_STANDBY_WATTS, type PowerRequest } from '../../state/features/power.ts'
import type { HostProgress } from '../../state/features/ups.ts'
import type { UpsHostPolicy } from '../../state/ups-policy.ts'
import { addMs, elapsedMs, isReached } from '../../time.ts'
import type { OutageEditor } from '../outage-editor.ts'
import { bootDurationKey, longestRecentDurationMs, recordDuration } from '../timing/measured-durations.ts'
import { isOff, leaveAlone, mustLeaveAlone, probeHostNow } from './presence.ts'
import {
  findHostPowerCycle,
  hadUninterruptedPower,
  lastPowerOnSentAt,
  msUntilHubIsUsable,
  msUntilPowerCycleAllowed,
  msUntilUpsesHaveCapacity,
} from './start-pacing.ts'

/** The interval at which a Wake-on-LAN packet is resent. */
const WAKE_RETRY_MS = 60_000
const MAX_WAKE_ATTEMPTS = 5

/** If a host still draws only standby power after this time, it has not received the Wake-on-LAN packets. */
const WAKE_TIMEOUT_MS = 2 * 60_000
const UPS_RECHECK_MS = 5_000
const WRITE_INTERVAL_MS = 15_000
const STEADY_REPLIES_MS = 2 * 60_000
const MAX_POWER_CYCLES = 2
const CYCLE_RETRY_MS = 30_000
const MAX_START_BACKOFF_MS = 30 * 60_000
/** Replies are ignored for this long after a host went off, because they could be delayed packets from its shutdown. */
const LATE_REPLY_MARGIN_MS = 5_000

/**
 * Starts the hosts in reverse order of their stages. Each stage waits for the previous one, up to a deadline. Hosts of
 * one stage boot in parallel if their UPS can carry the load.
 */
export function restartHosts(editor: OutageEditor): void {
  releaseHosts(editor)
  const stageIndexes = [...new Set(editor.hosts().map(({ stage }) => stage))].sort((a, b) => b - a)
  for (const stageIndex of stageIndexes) {
    const stageHosts = editor.hosts().filter(({ stage }) => stage === stageIndex)
    // Hosts with fewer start attempts go first. A host that has had a start attempt may just be booting slowly.
    stageHosts.sort((a, b) => a.attempt.attempts - b.attempt.attempts)
    for (const { host } of stageHosts) stepHost(editor, host)
    const pendingHosts = editor.hosts().filter((host) => host.stage === stageIndex && isHeldByPlan(host))
    if (pendingHosts.some((host) => !mayBeWaitingForQuorum(editor, host) && !hasStartTimedOut(editor, host))) return
  }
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
      endUpsCycleRequests(editor, host.host)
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
  const from = startBegunAt ?? editor.outage.returningAt ?? editor.now
  const remainingMs = editor.policy.firmwareWaitMs + 2 * bootTimeoutMs(editor, host) - elapsedMs(from, editor.now)
  if (remainingMs > 0) editor.draft.scheduleWakeIn(remainingMs)
  return remainingMs <= 0
}

/** Reports whether the plan has yet to try a host's outlet, and may use it. */
export function isCycleAhead(editor: OutageEditor, host: HostProgress): boolean {
  const methods = host.hostPlan.startBy.slice(host.startMethodIndex ?? 0)
  return methods.includes('outlet') && !wasCycled(editor, host) && findPowerCycleHold(editor, host) === undefined
}

/** Returns how long a host may take to boot before the next start method is tried. */
function bootTimeoutMs(editor: OutageEditor, host: string): number {
  return Math.max(editor.policy.bootPatienceMs, 2 * (longestRecentDurationMs(editor.state, bootDurationKey(host)) ?? 0))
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
export function mayStart({ state, policy, now }: OutageEditor, { units, onBatteryWhen }: UpsHostPolicy): boolean {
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

function continueHostStart(editor: OutageEditor, host: HostProgress): void {
  probeHostNow(editor, host.host)
  const current = editor.outage.hosts[host.host] ?? host
  const methods = current.hostPlan.startBy
  const method = methods[current.startMethodIndex ?? 0]
  if (method === undefined) return backOffAfterFailedStart(editor, current)
  const startMethodSince = current.startMethodSince ?? editor.now
  const limitMs = startMethodTimeoutMs(editor, current, method)
  const remainingMs = limitMs - elapsedMs(startMethodSince, editor.now)
  if (remainingMs <= 0) {
    // Let a Wake-on-LAN action that is in flight finish before trying the next start method.
    if (isInFlight(editor.draft, current.attempt)) return
    if (limitMs >= bootTimeoutMs(editor, current.host) && hasHungWhileBooting(editor, current))
      return leaveToRecovery(editor, current)
    return tryNextStartMethod(editor, current)
  }
  editor.draft.scheduleWakeIn(remainingMs)
  if (method === 'wake') wakeHost(editor, current)
  else if (method === 'outlet') startHostByPowerCycle(editor, current)
}

/**
 * Reports whether a host that was off now draws power, but does not respond. Once the owner has been asked to start the
 * host, they may be at its console.
 */
function hasHungWhileBooting({ state }: OutageEditor, { host, offAt, lateReported }: HostProgress): boolean {
  if (offAt === undefined || lateReported === true) return false
  return state.liveHosts[host]?.verdict === 'down' && findPresence(state, host)?.power.shows === 'running'
}

/** The plan lacks the guards for cutting a host that draws power. It still starts the guests once the host is up. */
function leaveToRecovery(editor: OutageEditor, host: HostProgress): void {
  endUpsCycleRequests(editor, host.host)
  editor.setHost(host.host, { leftAlone: true, attempt: INITIAL_ATTEMPT })
  const sentence = `${host.host} is drawing power, but has not finished booting. The normal recovery rules now apply to it.`
  editor.report('power-node-not-back', sentence, { host: host.host, severity: 'warning' })
  editor.draft.scheduleWakeIn(0)
}

function startMethodTimeoutMs(
  editor: OutageEditor,
  current: HostProgress,
  method: UpsHostPolicy['startBy'][number],
): number {
  const { host } = current
  if (method === 'firmware') return firmwareStartTimeoutMs(editor, current)
  const hasNextMethod = current.hostPlan.startBy[(current.startMethodIndex ?? 0) + 1] !== undefined
  if (method === 'wake' && hasNextMethod && current.attempt.attempts === 0 && !canBeWoken(editor, current)) return 0
  const { shows, watts = 0 } = findPresence(editor.state, host, editor.now)?.power ?? {}
  if (method !== 'wake' || shows !== 'off') return bootTimeoutMs(editor, host)
  if (watts <= DEFAULT_STANDBY_WATTS) return WAKE_TIMEOUT_MS
  // A server tests itself for minutes before its first reply, and a slow meter may show standby for as long.
  return Math.min(bootTimeoutMs(editor, host), METER_SETTLE_MS + editor.state.policy.deviceCheckMs)
}

/** Reports whether Wake-on-LAN is worth waiting for. An unproved address is, but only if the outlet cannot be used. */
function canBeWoken(editor: OutageEditor, progress: HostProgress): boolean {
  const { state } = editor
  const host = findHostPolicy(state, progress.host)
  if (host === undefined || canWakeDirectly(state, host) || mayBeWokenByPeer(state, host)) return true
  if (!canTryWaking(state, host)) return false
  return findPowerCycleHold(editor, progress) !== undefined || msUntilHubIsUsable(editor, host) === undefined
}

/** Remembers the result of Wake-on-LAN, if that is all that can have started the host. */
function recordWakeResult(editor: OutageEditor, progress: HostProgress, hasReplied: boolean): void {
  const { hostPlan, startMethodIndex = 0, startMethodSince = editor.now, attempt, cycles, lateReported } = progress
  const host = findHostPolicy(editor.state, progress.host)
  if (host === undefined || progress.step !== 'starting' || hostPlan.startBy[startMethodIndex] !== 'wake') return
  if (attempt.attempts === 0 || cycles || lateReported || !hadUninterruptedPower(editor, progress)) return
  recordWaking(editor.draft, host, hasReplied ? elapsedMs(startMethodSince, editor.now) : undefined)
}

/**
 * Returns how long to wait for the firmware to start a host, or 0 if the host never lost power. If the next start
 * method is a power cycle, the timeout is longer, to avoid interrupting a boot. The longer timeout is not needed if a
 * power meter shows that the host is still off.
 */
function firmwareStartTimeoutMs(editor: OutageEditor, host: HostProgress): number {
  if (hadUninterruptedPower(editor, host)) return 0
  const { firmwareWaitMs, bootPatienceMs } = editor.policy
  const laterMethods = host.hostPlan.startBy.slice((host.startMethodIndex ?? 0) + 1)
  const nextMethod = laterMethods.find((method) => method !== 'wake' || canBeWoken(editor, host)) ?? laterMethods[0]
  const isNextMethodSafe =
    nextMethod !== 'outlet' ||
    host.offAt === undefined ||
    findPresence(editor.state, host.host, editor.now)?.power.shows === 'off'
  if (nextMethod !== undefined && isNextMethodSafe) return firmwareWaitMs
  const measuredBootMs = longestRecentDurationMs(editor.state, bootDurationKey(host.host))
  return Math.max(firmwareWaitMs, measuredBootMs === undefined ? bootPatienceMs : 2 * measuredBootMs)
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
  recordWakeResult(editor, host, true)
  endUpsCycleRequests(editor, host.host)
  const method = host.hostPlan.startBy[host.startMethodIndex ?? 0]
  if (host.startMethodSince !== undefined && (method === 'wake' || method === 'outlet')) {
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

function tryNextStartMethod(editor: OutageEditor, host: HostProgress): void {
  recordWakeResult(editor, host, false)
  endUpsCycleRequests(editor, host.host)
  editor.setHost(host.host, {
    ...(wasCycled(editor, host) ? { cycles: (host.cycles ?? 0) + 1 } : {}),
    startMethodIndex: (host.startMethodIndex ?? 0) + 1,
    startMethodSince: editor.now,
    attempt: INITIAL_ATTEMPT,
  })
  editor.draft.scheduleWakeIn(0)
}

/** Reports that all start methods have failed, and retries them after a backoff, indefinitely. */
function backOffAfterFailedStart(editor: OutageEditor, host: HostProgress): void {
  const rounds = host.rounds ?? 0
  if (host.lateReported !== true) {
    editor.setHost(host.host, { lateReported: true })
    const durationSuffix =
      host.startBegunAt === undefined ? '' : ` after ${formatDurationText(elapsedMs(host.startBegunAt, editor.now))}`
    const reason =
      host.hostPlan.startBy.length === 0 ? 'no start method is configured' : 'all start methods have been tried'
    const hold = host.hostPlan.startBy.includes('outlet') ? findPowerCycleHold(editor, host) : undefined
    const holdText = hold === undefined ? '' : ` ${hold}`
    editor.report(
      'power-node-not-back',
      `${host.host} has not come back${durationSuffix}: ${reason}.${holdText} Press its power button, or check its console if it is on.`,
      {
        host: host.host,
      },
    )
  }
  const waitMs = Math.min(MAX_START_BACKOFF_MS, 60_000 * 2 ** Math.min(rounds, 5))
  const remainingMs = waitMs - elapsedMs(host.startMethodSince ?? editor.now, editor.now)
  if (remainingMs > 0 || host.hostPlan.startBy.length === 0)
    return editor.draft.scheduleWakeIn(Math.max(60_000, remainingMs))
  editor.setHost(host.host, {
    startMethodIndex: 0,
    startMethodSince: editor.now,
    rounds: rounds + 1,
    attempt: INITIAL_ATTEMPT,
  })
  editor.draft.scheduleWakeIn(0)
}

function wakeHost(editor: OutageEditor, host: HostProgress): void {
  if (host.attempt.attempts >= MAX_WAKE_ATTEMPTS || !mayRetry(editor.draft, host.attempt)) return
  const waitMs = msUntilHostMayStart(editor, host)
  if (waitMs > 0)
    return mayHaveBeenWoken(editor, host) ? editor.draft.scheduleWakeIn(waitMs) : waitForTurn(editor, host, waitMs)
  const { cluster, node, hostPlan } = host
  const target = { node, host: host.host, mac: hostPlan.mac }
  const action = { ...buildWakeAction(editor.state, findHostPolicy(editor.state, host.host), target), cluster }
  const attempt = sendPowerPlanAction(editor.draft, host.attempt, action, WAKE_ACTION_TIMEOUT_MS)
  editor.draft.scheduleWakeIn(WAKE_RETRY_MS)
  editor.setHost(host.host, { attempt, ...(mayHaveBeenWoken(editor, host) ? {} : { startMethodSince: editor.now }) })
}

/**
 * Reports whether a Wake-on-LAN packet may have started the host. Normally, it returns true once a packet has been
 * sent. It returns false, so that a second packet can be sent, if all of these hold:
 * - Only one packet has been sent.
 * - The host still draws only standby power.
 * - Wake-on-LAN is the host's last start method.
 */
function mayHaveBeenWoken(
  { state, now }: OutageEditor,
  { host, attempt, hostPlan, startMethodIndex }: HostProgress,
): boolean {
  if (attempt.attempts === 0) return false
  return (
    attempt.attempts > 1 ||
    hostPlan.startBy[(startMethodIndex ?? 0) + 1] !== undefined ||
    findPresence(state, host, now)?.power.shows !== 'off'
  )
}

/**
 * Starts a host by power-cycling it. To avoid interrupting a slow boot, the host must be verified off or assumed to be
 * hung.
 *
 * Hosts are cycled one at a time. Each host is cycled once per pass through its start methods. If a power cycle is
 * cancelled before it cuts power, it is requested again.
 */
function startHostByPowerCycle(editor: OutageEditor, host: HostProgress): void {
  const { state, now, policy } = editor
  recordPowerOnTime(editor, host)
  const config = findHostPolicy(state, host.host)
  if (
    wasCycled(editor, host) ||
    listUpsCycleRequests(editor, host.host).length > 0 ||
    !mayRetry(editor.draft, host.attempt)
  )
    return
  const hubWaitMs = config === undefined ? 0 : msUntilHubIsUsable(editor, config)
  if (hubWaitMs === undefined) return
  const waitMs = Math.max(hubWaitMs, msUntilPowerCycleAllowed(editor, host, config), msUntilHostMayStart(editor, host))
  if (waitMs > 0) return waitForTurn(editor, host, waitMs)
  // A host that is down but was never verified off is assumed to be hung, so it is power-cycled even if it still draws
  // power.
  const isDead = host.offAt === undefined && state.liveHosts[host.host]?.verdict === 'down'
  if (!isDead && !isOff(editor, host)) return
  if (findPowerCycleHold(editor, host) !== undefined) return tryNextStartMethod(editor, host)
  createRequest(editor.draft, {
    target: host.host,
    purpose: 'ups',
    by: 'ups',
    reason: 'starting it after a power failure',
    goal: 'cycle',
    blocks: [],
    until: { at: addMs(now, bootTimeoutMs(editor, host.host)) },
    holdMs: policy.outletHoldMs,
  })
  editor.setHost(host.host, {
    attempt: { attempts: host.attempt.attempts + 1, nextAt: addMs(now, CYCLE_RETRY_MS) },
    startMethodSince: now,
    switchedOnAt: now,
  })
}

/** Reports whether the host's outlet has been cycled since its current start method began. */
function wasCycled({ state, now }: OutageEditor, { host, startMethodSince = now }: HostProgress): boolean {
  const graceEndsAt = state.hosts[host]?.bootGraceUntil
  const graceMs = findHostPolicy(state, host)?.bootGraceMs ?? 0
  return graceEndsAt !== undefined && elapsedMs(startMethodSince, graceEndsAt) > graceMs
}

/**
 * Returns why a host's outlet must not be cycled until a person has acted. After the first cycle the owner is asked to
 * press the power button, and only a meter can show that they have not done so.
 */
function findPowerCycleHold({ state, now }: OutageEditor, { host, cycles = 0 }: HostProgress): string | undefined {
  const limit = findPresence(state, host, now)?.power.shows === 'off' ? MAX_POWER_CYCLES : 1
  if (cycles >= Math.min(limit, state.policy.maxCyclesPerOutage)) return 'Power-cycling it has not helped.'
  const [hold] = listActiveHolds(state, 'switch-ups', { host }, now, ['store', 'pause', 'dry-run'])
  return hold && `Its outlet cannot be used. ${hold.sentence}`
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
function msUntilHostMayStart(editor: OutageEditor, host: HostProgress): number {
  return mayStart(editor, host.hostPlan) ? msUntilUpsesHaveCapacity(editor, host) : UPS_RECHECK_MS
}

/**
 * Resets a host's boot timeout while the host waits for its turn to start. The stored time is updated at most once per
 * `WRITE_INTERVAL_MS`, because many hosts may be waiting.
 */
function waitForTurn(editor: OutageEditor, { host, startMethodSince }: HostProgress, waitMs: number): void {
  const wasRecentlyWritten =
    startMethodSince !== undefined && elapsedMs(startMethodSince, editor.now) < WRITE_INTERVAL_MS
  if (!wasRecentlyWritten) editor.setHost(host, { startMethodSince: editor.now })
  editor.draft.scheduleWakeIn(waitMs)
}

function listUpsCycleRequests({ state }: OutageEditor, host: string): readonly PowerRequest[] {
  return Object.values(state.requests).filter(
    ({ target, purpose, goal }) => target === host && purpose === 'ups' && goal === 'cycle',
  )
}

export function endUpsCycleRequests(editor: OutageEditor, host: string): void {
  for (const { id } of listUpsCycleRequests(editor, host)) endRequest(editor.draft, id)
}
