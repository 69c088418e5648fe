import { runsWatchdog } from '../../dependencies/queries.ts'
import { listOtherNodes } from '../../queries/other-nodes.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import type { Draft } from '../../state/draft.ts'
import { getHostRecord, getRoundState } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../time.ts'
import { findTargetOperation } from '../arbiter.ts'
import { findPoweredSince, findSupplySign } from '../blackout.ts'
import { isManagedElsewhere } from '../managed-elsewhere.ts'
import { readMeter } from './meter.ts'
import { getPresence } from './presence.ts'
import { getBootTime } from './replies.ts'

// A node that falls silent while no watchdog runs may have been shut down, unless a peer was there to see it leave.

/** A restart of the watchdog that is quicker than this cannot hide a whole shutdown. */
const QUICK_RESTART_MS = 10_000
/** After a blackout, the watchdog's machine boots within this time of an outlet getting its power back. */
const COMMON_START_MS = 10 * MINUTE_MS
/** A node that reboots is gone within this time of stopping the watchdog. It is too short for a shutdown and a boot. */
const OWN_REBOOT_MS = 2 * MINUTE_MS

export function recordUnwatchedSilence(draft: Draft, host: HostPolicy): void {
  recordStopOfWatchdog(draft, host)
  const { hosts, liveHosts } = draft.state
  const { startedAt, stopping } = getRoundState(draft.state)
  const since = hosts[host.name]?.repliesSince
  const isInherited = since !== undefined && elapsedMs(startedAt, since) <= 0
  if (isInherited && liveHosts[host.name]?.lastLifeAt === undefined) recordCrashOfWatchdog(draft, host, since)
  else if (!stopping) recordReplies(draft, host, isInherited ? undefined : since)
  else if (since !== undefined) draft.updateHostRecord(host.name, { repliesSince: undefined })
}

/** A process that crashes stores nothing, so it is stored beforehand that the node replies. */
function recordReplies(draft: Draft, host: HostPolicy, since: Instant | undefined): void {
  const { state, now } = draft
  const { lastLifeAt, failures } = state.liveHosts[host.name] ?? {}
  const others = host.levels.length > 0 ? listOtherNodes(state, host) : undefined
  // A power failure or a peer's boot that the node has outlived must not explain a later silence.
  const isCurrent =
    since !== undefined &&
    findSupplySign(state, host, { from: since, until: now }) === undefined &&
    !others?.some((other) => hasBootedSince(state, other, since))
  const repliesSince =
    others !== undefined && lastLifeAt !== undefined && failures === 0 ? (isCurrent ? since : now) : undefined
  if (repliesSince !== state.hosts[host.name]?.repliesSince) draft.updateHostRecord(host.name, { repliesSince })
}

function hasBootedSince(state: State, { name }: HostPolicy, since: Instant): boolean {
  return elapsedMs(since, getBootTime(state, name)?.at ?? since) > 0
}

/** The last process crashed while the node replied, and this one has never heard it. */
function recordCrashOfWatchdog(draft: Draft, host: HostPolicy, since: Instant): void {
  const { state } = draft
  if (state.liveHosts[host.name]?.verdict !== 'down') return
  const { stop, unwatchedSince } = getHostRecord(state, host.name)
  const others = listOtherNodes(state, host)
  const wasShutDown = (other: HostPolicy) =>
    hasBootedSince(state, other, since) && getBootTime(state, other.name)?.followsShutdown === true
  const isExplained =
    stop !== undefined ||
    isManagedElsewhere(state, host) ||
    readMeter(state, host).shows === 'running' ||
    isFailureOfClusterNode(state, host, since) ||
    (!others?.some(wasShutDown) && mayBlackoutExplainCrash(draft, host, since)) ||
    isWatchedAgain(draft, host, since)
  // Unless its journal shows a shutdown, the watchdog's own node has crashed with it.
  const mayHaveBeenShutDown = (other: HostPolicy) =>
    wasShutDown(other) || (hasBootedSince(state, other, since) && runsWatchdog(state, other.name) !== 'yes')
  const mayBeSiteShutdown = others?.every(mayHaveBeenShutDown) !== false
  if (isExplained) draft.updateHostRecord(host.name, { repliesSince: undefined, unwatchedSince: undefined })
  else if (unwatchedSince === undefined && mayBeSiteShutdown)
    draft.updateHostRecord(host.name, { unwatchedSince: since })
}

/** The watchdog's machine has gone down without warning, and the node's outlet does not rule out a common cause. */
function mayBlackoutExplainCrash({ state, now }: Draft, host: HostPolicy, since: Instant): boolean {
  const poweredAt = findPoweredSince(state, host)
  const hasKeptPower = poweredAt !== undefined && elapsedMs(poweredAt, now) > now.monoMs + COMMON_START_MS
  return since.bootId !== now.bootId && !hasKeptPower
}

/** An owner who stops the watchdog may shut the node down next, or the whole site. */
function recordStopOfWatchdog(draft: Draft, host: HostPolicy): void {
  const { state, now } = draft
  const since = state.hosts[host.name]?.unwatchedSince
  if (since !== undefined) {
    const isOver = isWatchedAgain(draft, host, since) || isFailureOfClusterNode(state, host, since)
    if (isOver) draft.updateHostRecord(host.name, { unwatchedSince: undefined })
    return
  }
  const others = getRoundState(state).stopping ? listOtherNodes(state, host) : undefined
  // The reboot of a peer, which may be what stops the watchdog, is no shutdown of the site.
  if (others === undefined || others.some(({ name }) => state.hosts[name]?.rebootingSince !== undefined)) return
  const isRunning = getPresence(state, host, now).evidence === 'replies'
  if (isRunning && !isWatchedAgain(draft, host, now)) draft.updateHostRecord(host.name, { unwatchedSince: now })
}

/** A peer that has run all along would have seen a shutdown, and a meter that shows a load rules one out. */
function isFailureOfClusterNode(state: State, host: HostPolicy, since: Instant): boolean {
  const others = listOtherNodes(state, host) ?? []
  if (others.length === 0 || getRoundState(state).stopping) return false
  const hasRunAllAlong = ({ name }: HostPolicy) => elapsedMs(getBootTime(state, name)?.at ?? since, since) > 0
  const isDown = state.liveHosts[host.name]?.verdict === 'down'
  if (others.some((other) => hasRunAllAlong(other) || hasRebootedWithWatchdog(state, other, since))) return true
  return isDown && readMeter(state, host).shows === 'running'
}

/** The reboot of the watchdog's own node is no shutdown of the site, even if it stopped the watchdog unannounced. */
function hasRebootedWithWatchdog(state: State, { name }: HostPolicy, stoppedAt: Instant): boolean {
  const beganAt = getBootTime(state, name)?.rebootBeganAt
  if (beganAt === undefined || runsWatchdog(state, name) !== 'yes') return false
  return Math.abs(elapsedMs(stoppedAt, beganAt)) < OWN_REBOOT_MS
}

/** Reports whether a node has replied again, the watchdog is starting it, or a power failure explains its silence. */
function isWatchedAgain({ state, now }: Draft, host: HostPolicy, since: Instant): boolean {
  const { name } = host
  const { outage, waking } = getHostRecord(state, name)
  if (waking ?? findTargetOperation(state, name)) return true
  const progress = activePowerOutage(state)?.hosts[name]
  if (progress !== undefined && !progress.unseen) return true
  const { stopping, startedAt } = getRoundState(state)
  if (stopping) return false
  if (since.bootId === startedAt.bootId && elapsedMs(since, startedAt) < QUICK_RESTART_MS) return true
  const { verdict, failures } = state.liveHosts[name] ?? {}
  if (failures === 0 && (verdict === 'up' || verdict === 'wedged')) return true
  // A blackout does not explain a silence that had been found before it.
  const foundAt = outage?.recoveredAt === undefined ? (outage?.relapsedAt ?? outage?.startedAt) : undefined
  return findSupplySign(state, host, { from: since, until: foundAt ?? now }) !== undefined
}
