import { isInFlight, mayRetry, NO_ATTEMPT, sendPlanAction } from '../../actions/attempt.ts'
import { asClause, durationText } from '../../phrase.ts'
import { endRequest, makeRequest } from '../../power/requests.ts'
import { isShutdownOver } from '../../queries/plan-progress.ts'
import { hasFreshStatus, powerSourceOf, upsPolicyOf } from '../../queries/supply.ts'
import type { PowerRequest } from '../../state/features/power.ts'
import type { HostProgress } from '../../state/features/ups.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import type { UpsHostPolicy } from '../../state/ups-policy.ts'
import { type At, elapsedMs, later } from '../../time.ts'
import type { OutageEditor } from '../outage-edit.ts'
import { bootDurationKey, measuredMs, recordDuration } from '../timing/learned.ts'
import { drawsOnlyStandby, hasRepliedSince, isVerifiedOff, probeHostNow } from './signs-of-life.ts'
import {
  hadUninterruptedPower,
  lastPowerOnSentAt,
  msUntilOutletMayCycle,
  msUntilUpsesHaveCapacity,
  powerCycleOfHost,
} from './switching-on.ts'

const WAKE_LIMIT_MS = 20_000
/** The interval at which a Wake-on-LAN packet is resent. */
const WAKE_RETRY_MS = 60_000
const WAKE_TRIES = 5

/** If a host still draws only standby power after this time, it has not received the Wake-on-LAN packets. */
const WAKE_TIMEOUT_MS = 2 * 60_000
const RECHECK_MS = 5_000
const WRITE_INTERVAL_MS = 15_000
const CYCLE_RETRY_MS = 30_000
const MAX_PAUSE_MS = 30 * 60_000
/** A reply this long after a host went off cannot be a delayed packet from its shutdown. */
const LATE_REPLY_MARGIN_MS = 5_000

/**
 * Starts the hosts in reverse order of their stages. Each stage waits for the previous one, up to a deadline. Hosts of
 * one stage boot in parallel if their UPS can carry the load.
 */
export function restartHosts(edit: OutageEditor): void {
  const ranks = [...new Set(edit.hosts().map(({ stage }) => stage))].sort((a, b) => b - a)
  for (const rank of ranks) {
    const own = edit.hosts().filter(({ stage }) => stage === rank)
    // Hosts with fewer start attempts go first, because a host that was already tried may just be booting slowly.
    own.sort((a, b) => a.attempt.attempts - b.attempt.attempts)
    for (const { host } of own) stepHost(edit, host)
    const waited = edit
      .hosts()
      .filter((host) => host.stage === rank && (host.step === 'starting' || isShutdownOver(host)))
    if (waited.some((host) => !hasStartTimedOut(edit, host))) return
  }
}

/**
 * Reports whether to stop waiting for a host, because every start method has timed out or it has delayed the others for
 * too long.
 */
export function hasStartTimedOut(
  edit: OutageEditor,
  { startBegunAt, host, hostPlan, startMethodIndex, rounds }: HostProgress,
): boolean {
  if (startBegunAt !== undefined && ((rounds ?? 0) > 0 || hostPlan.startBy[startMethodIndex ?? 0] === undefined))
    return true
  const from = startBegunAt ?? edit.outage.returningAt ?? edit.now
  const leftMs = edit.policy.firmwareWaitMs + 2 * bootTimeoutMs(edit, host) - elapsedMs(from, edit.now)
  if (leftMs > 0) edit.draft.wakeIn(leftMs)
  return leftMs <= 0
}

/** Returns how long a host may take to boot before the next start method is tried. */
function bootTimeoutMs(edit: OutageEditor, host: string): number {
  return Math.max(edit.policy.bootPatienceMs, 2 * (measuredMs(edit.state, bootDurationKey(host)) ?? 0))
}

function stepHost(edit: OutageEditor, name: string): void {
  const host = edit.outage.hosts[name]
  if (host === undefined) return
  if (isShutdownOver(host)) return beginHostStart(edit, host)
  if (host.step === 'starting') return continueHostStart(edit, host)
  if (host.step === 'on' && edit.state.hostsNow[name]?.verdict === 'down') beginHostStart(edit, host)
}

function beginHostStart(edit: OutageEditor, host: HostProgress): void {
  // The firmware or a person has already started the host.
  if (host.step !== 'on' && isAlive(edit, host)) return recordHostBackOnline(edit, host)
  if (!mayStart(edit, host.hostPlan)) return
  edit.setHost(host.host, {
    step: 'starting',
    since: edit.now,
    startBegunAt: host.startBegunAt ?? edit.now,
    startMethodIndex: 0,
    startMethodSince: edit.now,
    rounds: 0,
    attempt: NO_ATTEMPT,
  })
  edit.report('power-node-starting', `Starting ${host.host}.`, { host: host.host, severity: 'info' })
  const begun = edit.outage.hosts[host.host]
  if (begun !== undefined) continueHostStart(edit, begun)
}

/**
 * Reports whether a host's UPSes are ready for it to start, so that a second power failure would not take it down at
 * once.
 */
export function mayStart({ state, policy, now }: OutageEditor, { units, onBatteryWhen }: UpsHostPolicy): boolean {
  const isGood = (name: string): boolean => {
    const unit = upsPolicyOf(policy, name)
    if (unit === undefined) return true
    // The charge of an unreachable UPS is not checked, because its upsd may run on the host that has to be started.
    const charge = hasFreshStatus(state, unit, now) ? state.upsNow[name]?.heard?.chargePercent : undefined
    return (
      powerSourceOf(state, unit, now) !== 'battery' && (charge === undefined || charge >= policy.returnChargePercent)
    )
  }
  return units.length === 0 || (onBatteryWhen === 'all' ? units.some(isGood) : units.every(isGood))
}

function continueHostStart(edit: OutageEditor, host: HostProgress): void {
  if (isAlive(edit, host)) return recordHostBackOnline(edit, host)
  probeHostNow(edit, host.host)
  const current = edit.outage.hosts[host.host] ?? host
  const ways = current.hostPlan.startBy
  const way = ways[current.startMethodIndex ?? 0]
  if (way === undefined) return backOffAfterFailedStart(edit, current)
  const startMethodSince = current.startMethodSince ?? edit.now
  const limitMs = startMethodTimeoutMs(edit, current, way)
  const leftMs = limitMs - elapsedMs(startMethodSince, edit.now)
  if (leftMs <= 0) {
    // A Wake-on-LAN action that is in flight finishes first.
    if (!isInFlight(edit.draft, current.attempt)) tryNextStartMethod(edit, current)
    return
  }
  edit.draft.wakeIn(leftMs)
  if (way === 'wake') wakeHost(edit, current)
  else if (way === 'outlet') powerCycleToStart(edit, current, startMethodSince)
}

function startMethodTimeoutMs(
  edit: OutageEditor,
  current: HostProgress,
  way: UpsHostPolicy['startBy'][number],
): number {
  const { host } = current
  if (way === 'firmware') return firmwareStartTimeoutMs(edit, current)
  if (way === 'wake' && drawsOnlyStandby(edit.state, host, edit.now)) return WAKE_TIMEOUT_MS
  return bootTimeoutMs(edit, host)
}

/**
 * Returns how long to wait for the firmware to start a host. The wait is 0 if the host never lost power. It is a full
 * boot time if the next start method would cut power and no meter can show whether the host is booting.
 */
function firmwareStartTimeoutMs(edit: OutageEditor, host: HostProgress): number {
  if (hadUninterruptedPower(edit, host)) return 0
  const { firmwareWaitMs, bootPatienceMs } = edit.policy
  const next = host.hostPlan.startBy[(host.startMethodIndex ?? 0) + 1]
  const isSeenOff = next !== 'outlet' || host.offAt === undefined || drawsOnlyStandby(edit.state, host.host, edit.now)
  if (next !== undefined && isSeenOff) return firmwareWaitMs
  const learned = measuredMs(edit.state, bootDurationKey(host.host))
  return Math.max(firmwareWaitMs, learned === undefined ? bootPatienceMs : 2 * learned)
}

/**
 * Reports whether a host is up again. A host that was never confirmed off may just be shutting down slowly, so only a
 * reply after its shutdown deadline counts.
 */
function isAlive(edit: OutageEditor, host: HostProgress): boolean {
  const verdict = edit.state.hostsNow[host.host]?.verdict
  const from =
    host.offAt ?? (host.shutdownAt === undefined ? undefined : later(host.shutdownAt, edit.policy.nodeDeadlineMs))
  if (from === undefined) return verdict === 'up'
  return verdict === 'up' && hasRepliedSince(edit.state, host.host, later(from, LATE_REPLY_MARGIN_MS))
}

function recordHostBackOnline(edit: OutageEditor, host: HostProgress): void {
  endPlanCycleRequests(edit, host.host)
  const way = host.hostPlan.startBy[host.startMethodIndex ?? 0]
  if (host.startMethodSince !== undefined && (way === 'wake' || way === 'outlet')) {
    recordDuration(edit.draft, bootDurationKey(host.host), elapsedMs(host.startMethodSince, edit.now))
  }
  edit.setHost(host.host, { step: 'on', since: edit.now, onAt: edit.now, attempt: NO_ATTEMPT })
  edit.report('power-node-back', `${host.host} is back online.`, { host: host.host })
}

function tryNextStartMethod(edit: OutageEditor, host: HostProgress): void {
  endPlanCycleRequests(edit, host.host)
  edit.setHost(host.host, {
    startMethodIndex: (host.startMethodIndex ?? 0) + 1,
    startMethodSince: edit.now,
    attempt: NO_ATTEMPT,
  })
  edit.draft.wakeIn(0)
}

/** Reports that all start methods have failed, and retries them after a backoff, indefinitely. */
function backOffAfterFailedStart(edit: OutageEditor, host: HostProgress): void {
  const rounds = host.rounds ?? 0
  if (host.lateReported !== true) {
    edit.setHost(host.host, { lateReported: true })
    const took = host.startBegunAt === undefined ? '' : ` after ${durationText(elapsedMs(host.startBegunAt, edit.now))}`
    const ways =
      host.hostPlan.startBy.length === 0 ? 'no start method is configured' : 'all start methods have been tried'
    const why = host.attempt.lastError === undefined ? '' : ` (${asClause(host.attempt.lastError)})`
    edit.report('power-node-not-back', `${host.host} has not come back${took}: ${ways}${why}. Start it manually.`, {
      host: host.host,
    })
  }
  const waitMs = Math.min(MAX_PAUSE_MS, 60_000 * 2 ** Math.min(rounds, 5))
  const leftMs = waitMs - elapsedMs(host.startMethodSince ?? edit.now, edit.now)
  if (leftMs > 0 || host.hostPlan.startBy.length === 0) return edit.draft.wakeIn(Math.max(60_000, leftMs))
  edit.setHost(host.host, { startMethodIndex: 0, startMethodSince: edit.now, rounds: rounds + 1, attempt: NO_ATTEMPT })
  edit.draft.wakeIn(0)
}

function wakeHost(edit: OutageEditor, host: HostProgress): void {
  if (host.attempt.attempts >= WAKE_TRIES || !mayRetry(edit.draft, host.attempt)) return
  const waitMs = msUntilHostMayStart(edit, host)
  if (waitMs > 0) return mayHaveBeenWoken(edit, host) ? edit.draft.wakeIn(waitMs) : waitForTurn(edit, host, waitMs)
  const { cluster, node, hostPlan } = host
  const work = {
    do: 'wake',
    cluster,
    node,
    host: host.host,
    mac: hostPlan.mac,
  } as const
  const ask = sendPlanAction(edit.draft, host.attempt, work, WAKE_LIMIT_MS)
  edit.draft.wakeIn(WAKE_RETRY_MS)
  edit.setHost(host.host, { attempt: ask, ...(mayHaveBeenWoken(edit, host) ? {} : { startMethodSince: edit.now }) })
}

/**
 * Reports whether a Wake-on-LAN packet may have started the host. If there is no further start method, a host that is
 * still in standby gets a second packet.
 */
function mayHaveBeenWoken(
  { state, now }: OutageEditor,
  { host, attempt, hostPlan, startMethodIndex }: HostProgress,
): boolean {
  if (attempt.attempts === 0) return false
  return (
    attempt.attempts > 1 ||
    hostPlan.startBy[(startMethodIndex ?? 0) + 1] !== undefined ||
    !drawsOnlyStandby(state, host, now)
  )
}

/**
 * Power-cycles a host to start it, but only if the host is certainly not running, so that a slow boot is not
 * interrupted. This happens once per attempt and one host at a time. A cycle that was cancelled before cutting power is
 * requested again.
 */
function powerCycleToStart(edit: OutageEditor, host: HostProgress, startMethodSince: At): void {
  const { state, now, policy } = edit
  recordPowerOnTime(edit, host)
  const own = hostPolicy(state, host.host)
  const cycled = state.hosts[host.host]?.bootGraceUntil
  const wasCycled = cycled !== undefined && elapsedMs(startMethodSince, cycled) > (own?.bootGraceMs ?? 0)
  if (wasCycled || planCycleRequests(edit, host.host).length > 0 || !mayRetry(edit.draft, host.attempt)) return
  const waitMs = Math.max(msUntilOutletMayCycle(edit, host, own), msUntilHostMayStart(edit, host))
  if (waitMs > 0) return waitForTurn(edit, host, waitMs)
  // A host that is down but was never verified off is hung, so its power draw does not matter.
  const isDead = host.offAt === undefined && state.hostsNow[host.host]?.verdict === 'down'
  if (!isDead && !isVerifiedOff(state, host.host, now)) return
  makeRequest(edit.draft, {
    target: host.host,
    purpose: 'ups',
    by: 'ups',
    reason: 'starting it after a power failure',
    goal: 'cycle',
    blocks: [],
    until: { at: later(now, bootTimeoutMs(edit, host.host)) },
    holdMs: policy.outletHoldMs,
  })
  edit.setHost(host.host, {
    attempt: { attempts: host.attempt.attempts + 1, nextAt: later(now, CYCLE_RETRY_MS) },
    startMethodSince: now,
    switchedOnAt: now,
  })
}

/** Records when the cycle turned the outlet on, so that other starts are staggered even after the cycle ends. */
function recordPowerOnTime(edit: OutageEditor, { host, switchedOnAt }: HostProgress): void {
  const cycle = powerCycleOfHost(edit.state, host)
  const at = cycle === undefined ? undefined : lastPowerOnSentAt(cycle)
  if (at !== undefined && at !== switchedOnAt) edit.setHost(host, { switchedOnAt: at })
}

/** Returns the time until the host may be switched on. The UPS is rechecked, because mains may have failed again. */
function msUntilHostMayStart(edit: OutageEditor, host: HostProgress): number {
  return mayStart(edit, host.hostPlan) ? msUntilUpsesHaveCapacity(edit, host) : RECHECK_MS
}

/**
 * Restarts a host's boot timeout while it waits for its turn. The write is rate-limited, because many hosts may be
 * waiting.
 */
function waitForTurn(edit: OutageEditor, { host, startMethodSince }: HostProgress, waitMs: number): void {
  const isNoted = startMethodSince !== undefined && elapsedMs(startMethodSince, edit.now) < WRITE_INTERVAL_MS
  if (!isNoted) edit.setHost(host, { startMethodSince: edit.now })
  edit.draft.wakeIn(waitMs)
}

function hostPolicy(state: State, host: string): HostPolicy | undefined {
  return state.policy.hosts.find(({ name }) => name === host)
}

function planCycleRequests({ state }: OutageEditor, host: string): readonly PowerRequest[] {
  return Object.values(state.requests).filter(
    ({ target, purpose, goal }) => target === host && purpose === 'ups' && goal === 'cycle',
  )
}

export function endPlanCycleRequests(edit: OutageEditor, host: string): void {
  for (const { id } of planCycleRequests(edit, host)) endRequest(edit.draft, id)
}
