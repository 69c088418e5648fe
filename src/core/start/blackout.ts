import { listActiveHolds } from '../actions/holds.ts'
import { findTargetOperation } from '../power/arbiter.ts'
import {
  findBlackoutSign,
  findPoweredSince,
  hasMainsFailed,
  hasOutletLostPower,
  listNodeBoots,
} from '../power/blackout.ts'
import { isManagedElsewhere } from '../power/managed-elsewhere.ts'
import { findStandingStop, getPresence } from '../power/presence/presence.ts'
import { activePowerOutage, findUpsHostPolicy } from '../queries/supply.ts'
import type { Draft } from '../state/draft.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import type { SeenRunning } from '../state/features/starts.ts'
import { getRoundState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs, HOUR_MS, type Instant, MINUTE_MS } from '../time.ts'
import { getMacAddresses, listConfiguredDestinations } from './addresses.ts'
import { canTryWaking, findBmc } from './means.ts'

// A wake-up can go against a person. It therefore needs a host that was seen running until a sign of a blackout.

/** The watchdog runs again within this time of the return of power. */
const MAX_OWN_BOOT_MS = 10 * MINUTE_MS
/** The time that a failing poll of a power device may take. */
const DEVICE_TIMEOUT_MS = 30_000
/** A host that has been out of sight with its outlet for longer than this may have been shut down meanwhile. */
const MAX_UNSEEN_MS = HOUR_MS
/** The limit is lower if the watchdog reaches nothing at all, because its own network is then the likely cause. */
const MAX_ISOLATED_MS = 10 * MINUTE_MS

/** Marks a host while it runs, and begins an attempt to start it if a blackout has taken it down. */
export function followBlackouts(draft: Draft, host: HostPolicy): void {
  const { state, now } = draft
  const { name } = host
  const { seenRunning: seen, waking } = state.hosts[name] ?? {}
  const mark = (seenRunning: SeenRunning | undefined) => {
    if (seenRunning !== seen) draft.updateHostRecord(name, { seenRunning })
  }
  if (!isStartedAfterBlackout(state, host) || isExempt(state, host)) return mark(undefined)
  const { lastLifeAt, failures, verdict } = state.liveHosts[name] ?? {}
  const isCurrent = seen?.bootId === now.bootId && seen.lost === undefined
  if (lastLifeAt !== undefined && failures === 0) return mark(isCurrent ? seen : { bootId: now.bootId })
  // The mark outlasts the attempt, because the power may fail again before the host has booted.
  if (seen === undefined || verdict !== 'down' || (isCurrent && waking?.purpose === 'blackout')) return

  if (lastLifeAt !== undefined && seen.lost === undefined) {
    // The signs are still there after an attempt has failed, and must not begin another.
    if (elapsedMs(lastLifeAt, now) > getSignWindowMs(state)) return mark(undefined)
    const lostWith = findCommonLoss(draft, host, lastLifeAt)
    return mark(lostWith === undefined ? seen : { bootId: now.bootId, lost: { with: lostWith, at: lastLifeAt } })
  }
  const sign =
    lastLifeAt === undefined && seen.bootId !== now.bootId
      ? judgeOwnBoot(draft, host, seen)
      : judgeLoss(draft, host, seen)
  if (sign === 'none') return mark(undefined)
  const isOnBattery = listActiveHolds(state, 'switch-recovery', { host: name }, now, ['battery']).length > 0
  if (sign === 'blackout' && !isOnBattery) startAfterBlackout(draft, host)
}

/** Reports whether the watchdog may start a host after a blackout, and has a means to try. */
export function isStartedAfterBlackout(state: State, host: HostPolicy): boolean {
  const { wakeAfterBlackout } = state.policy
  if (wakeAfterBlackout === undefined)
    return listConfiguredDestinations(state, host).length > 0 || getMacAddresses(state, host)?.proxmox !== undefined
  return wakeAfterBlackout && (findBmc(state, host) !== undefined || canTryWaking(state, host))
}

/** Reports whether a person or another feature decides about the host. A stopped watchdog would miss its shutdown. */
function isExempt(state: State, host: HostPolicy): boolean {
  const outage = activePowerOutage(state)
  if (outage === undefined ? getRoundState(state).stopping : outage.hosts[host.name] !== undefined) return true
  if (isManagedElsewhere(state, host) || findTargetOperation(state, host.name) !== undefined) return true
  return findStandingStop(state, host) !== undefined
}

/** Returns how long after a host's last reply it is declared down and a failure of its outlet has been noticed. */
function getSignWindowMs({ policy: { failureThreshold, intervalMs, deviceCheckMs } }: State): number {
  return Math.max(failureThreshold * intervalMs, deviceCheckMs) + intervalMs + DEVICE_TIMEOUT_MS
}

/** Returns the source of power that failed when the host fell silent, if any did. */
function findCommonLoss({ state, now }: Draft, host: HostPolicy, lastLifeAt: Instant): 'mains' | 'outlet' | undefined {
  const isJustAfter = (at: Instant | undefined) => at !== undefined && elapsedMs(lastLifeAt, at) > 0
  const period = { from: lastLifeAt, until: now }
  const hasUps = findUpsHostPolicy(state.policy.ups, host.name) !== undefined
  if (!hasUps && hasMainsFailed(state, period)) return 'mains'
  const hasDeviceFailed = listDevices(state, host).some((device) => !device?.reachable && isJustAfter(device?.since))
  return hasDeviceFailed || hasOutletLostPower(state, host, period) ? 'outlet' : undefined
}

type Sign = 'blackout' | 'undecided' | 'none'

/** A device may only have lost its network, so its outlet must also have begun to count its time on again. */
function judgeLoss({ state, now }: Draft, host: HostPolicy, { lost }: SeenRunning): Sign {
  if (lost === undefined) return 'none'
  if (listDevices(state, host).some((device) => !device?.reachable) && lost.with === 'outlet') {
    const limitMs = getRoundState(state).isolatedSince === undefined ? MAX_UNSEEN_MS : MAX_ISOLATED_MS
    return elapsedSinceMs(state, lost.at, now) > limitMs ? 'none' : 'undecided'
  }
  const isCounted = findPoweredSince(state, host) !== undefined
  const hasLostPower = isCounted
    ? hasOutletLostPower(state, host, { from: lost.at, until: now })
    : lost.with === 'mains'
  return hasLostPower ? 'blackout' : 'none'
}

/** The watchdog's machine went down without warning. A slower node, outlet or UPS may yet show that the power failed. */
function judgeOwnBoot({ state, now }: Draft, host: HostPolicy, { lost }: SeenRunning): Sign {
  // The host was out of sight before this blackout, which also explains why its outlet has lost power.
  if (lost?.with === 'outlet') return 'none'
  const { startedAt } = getRoundState(state)
  const period = { from: addMs(startedAt, -MAX_OWN_BOOT_MS), until: now }
  const isCounted = findPoweredSince(state, host) !== undefined
  const nodeBoots = isCounted ? [] : listNodeBoots(state, [host.cluster])
  const hasAnyRunThrough = [addMs(now, -now.monoMs), ...nodeBoots].some((at) => elapsedMs(at, period.from) > 0)
  if (hasAnyRunThrough) return 'none'
  if (findBlackoutSign(state, host, period, listNodeBoots(state)) !== undefined) return 'blackout'
  const mayStillShow = !isCounted && elapsedMs(startedAt, now) < MAX_OWN_BOOT_MS
  return mayStillShow ? 'undecided' : 'none'
}

function listDevices({ liveDevices }: State, { levels: [primary = []] }: HostPolicy) {
  return primary.map(({ device }) => liveDevices[device])
}

function startAfterBlackout(draft: Draft, host: HostPolicy): void {
  const { state, now } = draft
  const { state: current, power } = getPresence(state, host, now)
  // Recovery must not cut the boot that the first packet may begin.
  const needsGrace = power.shows === 'off' || (power.shows === 'unknown' && current !== 'starting')
  draft.updateHostRecord(host.name, {
    seenRunning: { bootId: now.bootId },
    waking: { since: now, purpose: 'blackout', begunBy: 'firmware' },
    ...(needsGrace && { bootGraceUntil: addMs(now, host.bootGraceMs) }),
  })
}
