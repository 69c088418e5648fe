import { INITIAL_ATTEMPT, mayRetry } from '../actions/attempt.ts'
import { getPresence, hasRepliedSince } from '../power/presence/presence.ts'
import { wouldShowStartPromptly } from '../power/prompt-meter.ts'
import type { Draft } from '../state/draft.ts'
import type { HostProgress } from '../state/features/ups.ts'
import type { HostPolicy } from '../state/policy.ts'
import { addMs, elapsedMs } from '../time.ts'
import { listConfiguredDestinations } from './addresses.ts'
import { beginWaking, endWaking, isPacketDue, wake } from './attempt.ts'
import { canTryWaking, canWakeDirectly, doesFirmwareStayOff, mayBeWokenByPeer } from './means.ts'
import {
  endCycleRequests,
  findCycleHold,
  listCycleRequests,
  msUntilHubIsUsable,
  requestCycle,
  wasCycled,
} from './outlet.ts'
import { mayNeedStandbyPower } from './outlook.ts'
import {
  getBackoffMs,
  getBlindWaitMs,
  getBootTimeoutMs,
  getSilenceWaitMs,
  getStandbyWaitMs,
  MAX_UNPROVED_WAIT_MS,
  RETRY_INTERVAL_MS,
  START_WAIT_MS,
} from './timers.ts'

// This file follows a host's `startBy` after a power failure. `wake` and `outlet` each lead to an ordinary attempt.

/** Many hosts may be waiting for their turn, so the start of their method is rewritten only at this interval. */
const WRITE_INTERVAL_MS = 15_000

/** A host that the power failure plan wants started. Its progress is in the plan's row. */
export type PlannedStart = {
  readonly host: HostPolicy
  readonly progress: HostProgress
  /** Whether the host has had power ever since its shutdown, in which case its firmware will not start it. */
  readonly hasKeptPower: boolean
  readonly measuredBootMs: number | undefined
  readonly msUntilTurn: (method: 'wake' | 'outlet') => number
  readonly update: (patch: Partial<HostProgress>) => void
}

/** Applies the current method, or moves on. `failed` lasts from the end of the last method until the next round. */
export function advanceStart(draft: Draft, start: PlannedStart): 'trying' | 'hung' | 'failed' {
  const { hostPlan, startMethodIndex = 0, startMethodSince = draft.now, rounds = 0 } = start.progress
  const method = hostPlan.startBy[startMethodIndex]
  const limitMs = method === undefined ? getBackoffMs(rounds) : getTimeLimitMs(draft, start, method)
  if (draft.hasReached(addMs(startMethodSince, limitMs))) {
    if (method !== undefined && hasHungWhileBooting(draft, start, limitMs)) return 'hung'
    moveOn(draft, start)
  } else if (method === 'wake') applyWake(draft, start, limitMs)
  else if (method === 'outlet' && !wasCycled(draft, start.progress)) applyOutlet(draft, start, limitMs)
  else sendDuePacket(draft, start)
  return method === undefined ? 'failed' : 'trying'
}

/** Ends what is still pending for a host that the plan no longer starts. */
export function cancelStart(draft: Draft, name: string): void {
  endCycleRequests(draft, name)
  endWaking(draft, name, 'cancelled')
}

function moveOn(draft: Draft, { host, progress, update }: PlannedStart): void {
  const { hostPlan, startMethodIndex = 0, rounds = 0, cycles = 0 } = progress
  endCycleRequests(draft, host.name)
  endWaking(draft, host.name, 'failed')
  const isRoundOver = startMethodIndex >= hostPlan.startBy.length
  update({
    ...(isRoundOver ? { startMethodIndex: 0, rounds: rounds + 1 } : { startMethodIndex: startMethodIndex + 1 }),
    ...(!isRoundOver && wasCycled(draft, progress) && { cycles: cycles + 1 }),
    startMethodSince: draft.now,
    attempt: INITIAL_ATTEMPT,
  })
  draft.scheduleWakeIn(0)
}

function listLaterMethods({ hostPlan, startMethodIndex = 0 }: HostProgress) {
  return hostPlan.startBy.slice(startMethodIndex + 1)
}

function getTimeLimitMs(draft: Draft, start: PlannedStart, method: 'firmware' | 'wake' | 'outlet'): number {
  if (method === 'outlet') return getBootTimeoutMs(draft.state, start.measuredBootMs)
  return method === 'wake' ? getWakeLimitMs(draft, start) : getFirmwareLimitMs(draft, start)
}

/** The firmware gets the time for a whole boot if a cut is next, unless a meter shows that the host is still off. */
function getFirmwareLimitMs(draft: Draft, start: PlannedStart): number {
  const { state, now } = draft
  const { host, progress, hasKeptPower } = start
  if (hasKeptPower) return 0
  const waitMs = state.policy.ups?.firmwareWaitMs ?? 0
  const laterMethods = listLaterMethods(progress)
  const nextMethod = laterMethods.find((method) => method !== 'wake' || isWorthWaking(draft, start)) ?? laterMethods[0]
  const isNextMethodSafe =
    nextMethod !== 'outlet' || progress.offAt === undefined || getPresence(state, host, now).power.shows === 'off'
  if (nextMethod !== undefined && isNextMethodSafe) return waitMs
  return Math.max(waitMs, getBlindWaitMs(state, start.measuredBootMs))
}

function getWakeLimitMs(draft: Draft, start: PlannedStart): number {
  const { host, progress } = start
  if (listLaterMethods(progress).length > 0 && progress.attempt.attempts === 0 && !isWorthWaking(draft, start)) return 0
  // A slow meter may have measured just after the shutdown, so a cut needs better evidence that it is prompt.
  return getWakeWaitMs(draft, start, wasMeterSlow(draft, start) || !wouldShowStartPromptly(draft.state, host))
}

/** The plan has waited for the meter after the shutdown, which shows that it can lag at least that long. */
function wasMeterSlow({ state, now }: Draft, { host, progress }: PlannedStart): boolean {
  const lastLifeAt = state.liveHosts[host.name]?.lastLifeAt
  return lastLifeAt !== undefined && elapsedMs(lastLifeAt, progress.offAt ?? now) > START_WAIT_MS
}

/** Returns how long it takes to know that Wake-on-LAN has failed. */
function getWakeWaitMs({ state, now }: Draft, { host, measuredBootMs }: PlannedStart, mayBeSlow: boolean): number {
  const { shows, watts = 0 } = getPresence(state, host, now).power
  const isUnproved = !canWakeDirectly(state, host) && !mayBeWokenByPeer(state, host)
  const bootMs =
    isUnproved && shows !== 'running'
      ? getSilenceWaitMs(state, measuredBootMs)
      : getBootTimeoutMs(state, measuredBootMs)
  if (shows !== 'off') return bootMs
  const waitMs = getStandbyWaitMs(watts, mayBeSlow)
  return waitMs === START_WAIT_MS ? waitMs + RETRY_INTERVAL_MS : Math.min(bootMs, waitMs + state.policy.deviceCheckMs)
}

/** An unproved address is worth the wait if the outlet cannot be used, or if a cut may leave the host off for good. */
function isWorthWaking(draft: Draft, start: PlannedStart): boolean {
  const { host, progress, hasKeptPower } = start
  const { state, now } = draft
  if (listConfiguredDestinations(state, host).length > 0 || mayBeWokenByPeer(state, host)) return true
  // A learned address must not delay the outlet of a host that has hung in its shutdown.
  if (canWakeDirectly(state, host) && progress.offAt !== undefined) return true
  if (!canTryWaking(state, host)) return false
  if (findCycleHold(draft, progress) !== undefined || msUntilHubIsUsable(draft, host) === undefined) return true
  const isInStandby = hasKeptPower || getPresence(state, host, now).power.shows === 'off'
  if (!isInStandby || progress.cycles || !mayNeedStandbyPower(state, host)) return false
  const expectedWaitMs = getWakeWaitMs(draft, start, wasMeterSlow(draft, start))
  return doesFirmwareStayOff(state, host, 'shutdown') || expectedWaitMs <= MAX_UNPROVED_WAIT_MS
}

/** Once the owner has been asked to start a host, they may be at its console. */
function hasHungWhileBooting({ state }: Draft, start: PlannedStart, waitedMs: number): boolean {
  const { host, progress } = start
  if (progress.offAt === undefined || progress.lateReported || waitedMs < getBootTimeoutMs(state, start.measuredBootMs))
    return false
  return state.liveHosts[host.name]?.verdict === 'down' && getPresence(state, host).power.shows === 'running'
}

function applyWake(draft: Draft, start: PlannedStart, limitMs: number): void {
  const { state, now } = draft
  const { host, progress, hasKeptPower } = start
  const { attempt, startMethodSince = now, cycles, lateReported } = progress
  if (hasRepliedSince(state, host.name, startMethodSince)) return
  if (!canTryWaking(state, host) && !mayBeWokenByPeer(state, host)) return
  // The next method could cut a boot that a late packet has begun.
  const isLate = listLaterMethods(progress).length > 0 && elapsedMs(startMethodSince, now) > limitMs / 2
  if (attempt.attempts === 0) {
    if (!takeTurn(draft, start, start.msUntilTurn('wake'))) return
    beginWaking(draft, host, hasKeptPower && !cycles && !lateReported ? 'shutdown' : undefined)
    start.update({ startMethodSince: now })
  } else if (isLate) return
  else if (state.hosts[host.name]?.waking === undefined) beginWaking(draft, host, undefined)
  sendDuePacket(draft, start)
}

/** Every packet waits for the host's turn, because any of them may be the one that starts it. */
function sendDuePacket(draft: Draft, { host, progress, msUntilTurn, update }: PlannedStart): void {
  const { state, now } = draft
  const attempt = state.hosts[host.name]?.waking
  if (attempt?.purpose !== 'ups') return
  const { power } = getPresence(state, host, now)
  if (!isPacketDue(draft, host, attempt, power)) return
  const waitMs = msUntilTurn('wake')
  if (waitMs > 0) return draft.scheduleWakeIn(waitMs)
  const actionId = wake(draft, host, attempt, power)
  update({ attempt: { attempts: progress.attempt.attempts + 1, actionId, askedAt: now }, switchedOnAt: now })
}

/** Requests a power cycle, and does so again if it was cancelled before the cut. */
function applyOutlet(draft: Draft, start: PlannedStart, limitMs: number): void {
  const { state, now } = draft
  const { host, progress } = start
  if (listCycleRequests(state, host.name).length > 0 || !mayRetry(draft, progress.attempt)) return
  const hubWaitMs = msUntilHubIsUsable(draft, host)
  if (hubWaitMs === undefined || !takeTurn(draft, start, Math.max(hubWaitMs, start.msUntilTurn('outlet')))) return
  // A host that is down but was never seen off has hung in its shutdown, so it is cycled even if it draws power.
  const isDead = progress.offAt === undefined && state.liveHosts[host.name]?.verdict === 'down'
  if (!isDead && getPresence(state, host, now).evidence !== 'seen-off') return
  if (findCycleHold(draft, progress) !== undefined) return moveOn(draft, start)
  requestCycle(draft, host.name, limitMs)
  const attempt = { attempts: progress.attempt.attempts + 1, nextAt: addMs(now, RETRY_INTERVAL_MS) }
  start.update({ attempt, startMethodSince: now, switchedOnAt: now })
}

/** Reports whether the wait is over. The time of a method does not run while its host waits. */
function takeTurn(draft: Draft, { progress: { startMethodSince }, update }: PlannedStart, waitMs: number): boolean {
  if (waitMs <= 0) return true
  const wasRecentlyWritten =
    startMethodSince !== undefined && elapsedMs(startMethodSince, draft.now) < WRITE_INTERVAL_MS
  if (!wasRecentlyWritten) update({ startMethodSince: draft.now })
  draft.scheduleWakeIn(waitMs)
  return false
}
