import { hasUserlandProbe } from '../cluster/expected-services.ts'
import { describeGuestReply } from '../evidence/guest-replies.ts'
import { isLostBesideCarrier, isRouteToHostInDoubt } from '../evidence/own-network.ts'
import { formatDurationText, formatList } from '../format.ts'
import { findPowerRestoration } from '../power/presence/presence.ts'
import { findSlowBootMs, getRestartWaitMs } from '../queries/boot-time.ts'
import { getSelfResetWaitMs } from '../queries/hardware-timer.ts'
import { getRescueWaitMs } from '../queries/network-rescue.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import { AUTOMATIC_PURPOSES } from '../state/features/power.ts'
import { getRoundState } from '../state/initial.ts'
import { elapsedMs, type Instant } from '../time.ts'
import { type Guard, type GuardContext, RECOVERY_ONLY } from './guard.ts'

/** Guards based on the host's probe results and on the state of the watchdog's own network. */
export const livenessGuards: readonly Guard[] = [
  { code: 'host-alive', purposes: ['recovery', 'ups'], check: checkHostAlive },
  { code: 'host-alive', purposes: AUTOMATIC_PURPOSES, check: checkGuestsRespond },
  { code: 'evidence-missing', purposes: ['recovery', 'update'], check: checkFailureConfirmed },
  { code: 'wedged', purposes: RECOVERY_ONLY, check: checkWedgedHostPolicy },
  { code: 'self-isolated', purposes: ['recovery', 'update'], check: checkWatchdogConnectivity },
  { code: 'startup-grace', purposes: ['recovery', 'update'], check: checkStartupGrace },
  { code: 'boot-grace', purposes: RECOVERY_ONLY, check: checkBootGrace },
  { code: 'boot-grace', purposes: RECOVERY_ONLY, check: checkBootingAfterBlackout },
  { code: 'boot-grace', purposes: RECOVERY_ONLY, check: checkMeasuredBoot },
  { code: 'boot-grace', purposes: RECOVERY_ONLY, check: checkMeteredRestart },
  { code: 'network-rescue', purposes: RECOVERY_ONLY, check: checkNetworkRescueDelay },
  { code: 'self-reset', purposes: RECOVERY_ONLY, check: checkSelfResetDelay },
]

function checkHostAlive({ state, now, host, liveHostState }: GuardContext): string | undefined {
  const { guestReply, silentAfter } = liveHostState ?? {}
  const lastReplyAt = guestReply === undefined ? getLastReplyTime(state, host, liveHostState) : silentAfter
  if (lastReplyAt === undefined) return undefined
  const { intervalMs, failureThreshold } = state.policy
  const ms = elapsedMs(lastReplyAt, now)
  if (ms > (failureThreshold - 0.5) * intervalMs) return undefined
  return `${host.name} responded ${formatDurationText(ms)} ago.`
}

function checkGuestsRespond({ host, liveHostState }: GuardContext): string | undefined {
  const reply = liveHostState?.guestReply
  return reply === undefined || host.onWedged === 'cycle' ? undefined : `${host.name} ${describeGuestReply(reply)}.`
}

function getLastReplyTime(
  state: GuardContext['state'],
  host: GuardContext['host'],
  hostNow: GuardContext['liveHostState'],
): Instant | undefined {
  const lastReplyAt = host.onWedged === 'cycle' ? hostNow?.lastUserlandLifeAt : hostNow?.lastLifeAt
  return hasUserlandProbe(state, host) ? lastReplyAt : hostNow?.lastLifeAt
}

/**
 * Blocks a power cut until the host has reached the failure threshold. Also blocks if a fresh result is missing for any
 * probe that could show that the host is alive.
 */
function checkFailureConfirmed({ state, now, host, liveHostState }: GuardContext): string | undefined {
  const { intervalMs, failureThreshold } = state.policy
  for (const { name, proves } of host.channels) {
    if (proves === 'none') continue
    const latest = liveHostState?.latest[name]
    if (latest === undefined) return `The ${name} probe has not returned a result yet.`
    if (latest.says === 'probe-broken') return `The ${name} probe is not working: ${latest.detail}.`
    if (elapsedMs(latest.sentAt, now) > 2 * intervalMs) return `The last result from the ${name} probe is too old.`
  }
  const rounds = Math.max(liveHostState?.failures ?? 0, liveHostState?.wedgedRounds ?? 0)
  if (rounds >= failureThreshold) return undefined
  return `${host.name} has not failed enough consecutive checks to be considered down (${rounds} of ${failureThreshold}).`
}

function checkWedgedHostPolicy({ host, liveHostState }: GuardContext): string | undefined {
  if (liveHostState?.verdict !== 'wedged' || host.onWedged === 'cycle') return undefined
  const sign = liveHostState.guestReply === undefined ? 'its kernel still responds' : 'its guests still run'
  return `${host.name} is wedged: ${sign}. To power-cycle hosts in this state, set onWedged: cycle.`
}

function checkWatchdogConnectivity({ state, now, host }: GuardContext): string | undefined {
  const { referencesAnswer, isolatedSince, brokenProbes, failedReferenceCarrier } = getRoundState(state)
  if (failedReferenceCarrier === host.name || isLostBesideCarrier(state, host, now)) return undefined
  if (referencesAnswer === true) {
    if (!isRouteToHostInDoubt(state, host, now)) return undefined
    return `${host.name} is in another subnet, and the gateway has not been shown to work. If it does, add it to the reference targets.`
  }
  if (
    referencesAnswer === false &&
    isolatedSince === undefined &&
    failedReferenceCarrier === undefined &&
    brokenProbes.length > 0
  ) {
    return `No reference target could be probed: the ${formatList(brokenProbes)} probe is not working.`
  }
  if (referencesAnswer === false)
    return 'No reference target responded to the last check: the problem may be the watchdog’s own network.'
  return 'Without a reference target, the watchdog cannot distinguish a dead host from a problem in its own network. Configure a reference target.'
}

function checkStartupGrace({ state, now }: GuardContext): string | undefined {
  const { graceFrom, hasUnreadBreadcrumbs } = getRoundState(state)
  if (hasUnreadBreadcrumbs === true)
    return 'The watchdog is still checking which outlets it turned off before it restarted.'
  const remainingMs = state.policy.startupGraceMs - elapsedMs(graceFrom, now)
  if (remainingMs <= 0) return undefined
  return `The watchdog has only just started or resumed, and will wait another ${formatDurationText(remainingMs)} before acting.`
}

function checkBootGrace({ now, host, presence }: GuardContext): string | undefined {
  const until = presence.bootsUntil
  return (
    until &&
    `${host.name} was powered on recently and has another ${formatDurationText(elapsedMs(now, until))} to boot.`
  )
}

/**
 * Blocks recovery while a host may still be booting after a blackout. The host gets the same boot grace period as a
 * host that the watchdog turned on.
 */
function checkBootingAfterBlackout({ state, now, host, liveHostState }: GuardContext): string | undefined {
  const restoration = findPowerRestoration(state, host, getLastReplyTime(state, host, liveHostState), now)
  if (restoration === undefined) return undefined
  const agoMs = elapsedSinceMs(state, restoration.at, now)
  return `${host.name} may be booting after a blackout, because ${restoration.description} ${formatDurationText(agoMs)} ago. It has another ${formatDurationText(host.bootGraceMs - agoMs)} to boot.`
}

/**
 * A host that restarts by itself is as silent as one that hangs. The wait begins only once with each verdict, so a boot
 * loop is still recovered.
 */
function checkMeasuredBoot({ state, now, host, liveHostState, presence }: GuardContext): string | undefined {
  if (liveHostState?.verdict !== 'down') return undefined
  // An earlier process may have seen the host fail.
  const downSince = liveHostState.lastLifeAt === undefined ? presence.since : liveHostState.verdictSince
  const waitMs = getRestartWaitMs(state, host)
  const remainingMs = waitMs === 0 ? 0 : waitMs - elapsedSinceMs(state, downSince, now)
  if (remainingMs <= 0) return undefined
  return `${host.name} may be restarting by itself, and is known to boot slowly. It has another ${formatDurationText(remainingMs)} to boot.`
}

/** Gives a host one measured boot if its meter has shown that it is restarting by itself. */
function checkMeteredRestart({ state, now, host, record: { restartSeenAt } }: GuardContext): string | undefined {
  if (restartSeenAt === undefined) return undefined
  const remainingMs = (findSlowBootMs(state, host) ?? 0) - elapsedSinceMs(state, restartSeenAt, now)
  if (remainingMs <= 0) return undefined
  return `${host.name} may be restarting by itself, because its power draw has changed to that of its last boot. It has another ${formatDurationText(remainingMs)} to boot.`
}

/**
 * Delays recovery so that the node's network rescue service has time to restore a lost IP address.
 *
 * There is no delay if the host's kernel replies, because the host then still has its address. There is also no delay
 * if the power cycle has already started.
 */
function checkNetworkRescueDelay({ state, now, host, liveHostState, ownOperation }: GuardContext): string | undefined {
  const waitMs = getRescueWaitMs(state, host)
  if (waitMs === 0 || liveHostState?.verdict !== 'down' || ownOperation !== undefined) return undefined
  const remainingMs = waitMs - elapsedMs(liveHostState.verdictSince, now)
  if (remainingMs <= 0) return undefined
  return `${host.name} may only have lost its IP address. Its network rescue service has another ${formatDurationText(remainingMs)} to restore the address.`
}

/** A node that its hardware timer has reset is silent while it boots, and a power cut would interrupt that boot. */
function checkSelfResetDelay({ state, now, host, liveHostState, ownOperation }: GuardContext): string | undefined {
  const waitMs = getSelfResetWaitMs(state, host)
  if (waitMs === 0 || liveHostState?.verdict !== 'down' || ownOperation !== undefined) return undefined
  const remainingMs = waitMs - elapsedMs(liveHostState.verdictSince, now)
  if (remainingMs <= 0) return undefined
  return `${host.name} has a hardware timer, and has another ${formatDurationText(remainingMs)} to reset itself and boot.`
}
