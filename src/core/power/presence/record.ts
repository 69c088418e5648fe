import { formatDurationText, formatShortList } from '../../format.ts'
import { UTC } from '../../history/calendar.ts'
import { listOtherNodes } from '../../queries/other-nodes.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import type { Draft } from '../../state/draft.ts'
import { elapsedSinceMs } from '../../state/elapsed.ts'
import type { HostStop } from '../../state/features/evidence.ts'
import type { TimedOutletReading } from '../../state/features/power.ts'
import { getClusterFeeds, getHostRecord } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import type { Input, LiveHostState, State } from '../../state/types.ts'
import { addMs, elapsedMs, HOUR_MS, type Instant, isReached } from '../../time.ts'
import { findTargetOperation } from '../arbiter.ts'
import { isManagedElsewhere } from '../managed-elsewhere.ts'
import { isHubMoving } from '../moving-hub.ts'
import { followBoot } from './boots.ts'
import { learnPowerDraw } from './learn-draw.ts'
import { isClearlyAbove, readDraw, readMeter } from './meter.ts'
import { findPowerRestoration, hasSignOfStart } from './power-restorations.ts'
import { getPresence } from './presence.ts'
import { isAlive } from './replies.ts'
import { findPowerOn, MAX_SERVICE_START_MS, METER_SETTLE_MS } from './signs.ts'
import {
  findAnnouncedStop,
  findLastServiceReply,
  findStop,
  getRebootDeadline,
  isDuringPowerFailure,
  isFromEarlierProcess,
} from './stops.ts'
import { recordUnwatchedSilence } from './unwatched.ts'

// Code outside this folder feeds presence through this file, and reads it through presence.ts.

/** Signs that a host is starting delay its recovery by at most this many boot grace periods. */
const MAX_BOOT_GRACES = 2
/** The time that a failing poll of a power device may take. */
const DEVICE_TIMEOUT_MS = 30_000
/** An outlet counts its time on in whole seconds, and its reply takes time. */
const ON_TIME_TOLERANCE_MS = 5_000
/** The time of day identifies a shutdown only if it is more recent than this. */
const RECENT_STOP_MS = 12 * HOUR_MS

/**
 * Stores what the watchdog could not find out again after a restart about the hosts that are off: how they stopped,
 * and whether they have been started. `before` is the state before the current input.
 */
export function recordPresence(draft: Draft, before: State, input: Input): void {
  detectRestartsByHand(draft, before)
  recordAbsences(draft, before)
  for (const host of draft.state.policy.hosts) {
    recordSilenceOfLastNode(draft, host)
    recordUnwatchedSilence(draft, host)
    const draw = input.kind === 'round' ? readDraw(draft.state, host) : undefined
    followBoot(draft, host, before, draw)
    if (draw !== undefined) learnPowerDraw(draft, host, draw)
  }
}

/**
 * Returns the time since which a host whose kernel alone replies has been booting, or undefined if it is not booting or
 * its time is up. A node without quorum opens its web port only after 80 s, because pveproxy waits for
 * `pvecm updatecerts`. The same delay covers a host that is stopping its services.
 */
export function findBootStart({ state, now }: Draft, host: HostPolicy, before: LiveHostState): Instant | undefined {
  const { verdict, bootingSince, failures, wedgedRounds } = before
  const limitMs = verdict === 'up' ? Math.min(host.bootGraceMs, MAX_SERVICE_START_MS) : host.bootGraceMs
  if (bootingSince !== undefined) return elapsedMs(bootingSince, now) < limitMs ? bootingSince : undefined
  if (verdict === 'wedged' || wedgedRounds > 0 || limitMs === 0) return undefined
  const { stop } = getPresence(state, host, now)
  const mayBeBooting =
    failures > 0 ||
    stop !== undefined ||
    findPowerOn(state, host, now) !== undefined ||
    (verdict !== 'up' && findPowerRestoration(state, host, undefined, now) !== undefined)
  return mayBeBooting ? now : undefined
}

function recordAbsences(draft: Draft, before: State): void {
  for (const host of draft.state.policy.hosts) {
    const { name } = host
    const liveHost = draft.state.liveHosts[name]
    recordAnnouncement(draft, host)
    const stop = findStop(draft.state, host)
    const record = draft.state.hosts[name]
    if (stop !== record?.stop) draft.updateHostRecord(name, { stop })
    recordReboot(draft, host)
    // If mains returned before a plan began, nobody but the owner can start the host.
    if (stop?.by === 'plan' && !hasPlanRunSince(draft.state, stop) && !isDuringPowerFailure(draft.state, host, stop))
      draft.updateHostRecord(name, { stop: { ...stop, by: 'owner' } })
    if (isAlive(liveHost)) {
      if (record?.standbySince ?? record?.startingSince)
        draft.updateHostRecord(name, { standbySince: undefined, startingSince: undefined })
    } else if (findTargetOperation(draft.state, name) === undefined) {
      trackPowerDraw(draft, host, before)
      if (stop?.kind !== 'shut-down') detectBlackoutEnd(draft, host, before)
      const hasKernelStarted =
        liveHost?.verdict === 'down' && liveHost.bootingSince && !before.liveHosts[name]?.bootingSince
      // A host that may only have rebooted needs nobody to start it, unless it has been off.
      const mayBeReboot = stop?.isGuess && readMeter(draft.state, host).shows === 'running'
      if (hasKernelStarted && stop?.kind === 'shut-down' && !mayBeReboot && record?.startingSince === undefined)
        extendBootGrace(draft, host, 'its kernel is responding again')
      if (stop?.by !== 'owner' || stop.isReported || liveHost?.verdict !== 'down') continue
      if (isManagedElsewhere(before, host) && !isManagedElsewhere(draft.state, host))
        draft.updateHostRecord(name, { stop: { ...stop, releasedAt: draft.now } })
      else reportShutdown(draft, host, stop)
    }
  }
}

/** An announcement that an earlier process has read becomes the host's stop once the host has left. */
function recordAnnouncement(draft: Draft, host: HostPolicy): void {
  const { state } = draft
  const announcedStop = findAnnouncedStop(state, host)
  if (announcedStop !== undefined && isFromEarlierProcess(state, announcedStop) && hasLeft(state, host))
    draft.updateHostRecord(host.name, { stop: announcedStop, announcedStop: undefined })
  else if (announcedStop !== state.hosts[host.name]?.announcedStop) draft.updateHostRecord(host.name, { announcedStop })
}

/** A node stops pveproxy before it leaves its cluster, and starts it only after it has rejoined. */
function recordReboot(draft: Draft, host: HostPolicy): void {
  const { state } = draft
  const { announcedStop, stop = announcedStop, rebootingSince: known } = getHostRecord(state, host.name)
  let rebootingSince = known
  if (stop?.kind === 'rebooting' || stop?.isGuess)
    rebootingSince = findLastServiceReply(state, host) ?? known ?? stop.at
  else if (stop !== undefined || state.liveHosts[host.name]?.healthySince !== undefined) rebootingSince = undefined
  if (rebootingSince !== known) draft.updateHostRecord(host.name, { rebootingSince })
}

function hasLeft(state: State, { name, cluster }: HostPolicy): boolean {
  const view = getClusterFeeds(state).peers[cluster]
  const { verdict, failures = 0, wedgedRounds = 0 } = state.liveHosts[name] ?? {}
  if (verdict === 'down' || view?.cleanStops[name] !== undefined) return true
  return failures + wedgedRounds > 0 && view?.members.includes(name) !== true
}

/**
 * Only the watchdog can see the shutdown of a cluster's last running node. If it was not running, that node may have been
 * shut down, and a peer that is started later knows no more about it.
 */
function recordSilenceOfLastNode(draft: Draft, host: HostPolicy): void {
  const { state, now } = draft
  const live = state.liveHosts[host.name]
  if (state.hosts[host.name]?.isSilenceWatched !== undefined) {
    const hasReplied = live?.failures === 0 && (live.verdict === 'up' || live.verdict === 'wedged')
    if (hasReplied) draft.updateHostRecord(host.name, { isSilenceWatched: undefined })
    return
  }
  // Before the first round, the other nodes still have the state in which the last process left them.
  if (live?.lastLifeAt !== undefined && live.failures === 0) return
  const others = listOtherNodes(state, host) ?? []
  if (others.length === 0 || others.some((other) => couldBeWitness(state, other, now))) return
  draft.updateHostRecord(host.name, { isSilenceWatched: live?.wasSeenUp === true || wasSeenToGo(state, host) })
}

/** A node that may be booting after a blackout counts, so that a peer which hangs in that boot is still recovered. */
function couldBeWitness(state: State, node: HostPolicy, now: Instant): boolean {
  const { verdict, failures, lastLifeAt } = state.liveHosts[node.name] ?? {}
  if (lastLifeAt !== undefined && failures === 0) return true
  const { state: current, evidence } = getPresence(state, node, now)
  if (evidence === 'may-be-off') return verdict !== 'down' || hasSignOfStart(state, node, now)
  if (evidence === 'no-reply' || evidence === 'silence-unwatched') return lastLifeAt !== undefined
  return current !== 'off'
}

/** Reports whether an earlier process saw the host stop or fail, or a power failure explains its silence. */
function wasSeenToGo(state: State, { name }: HostPolicy): boolean {
  const { stop, outage } = getHostRecord(state, name)
  if (stop !== undefined || activePowerOutage(state)?.hosts[name] !== undefined) return true
  if (outage === undefined || outage.recoveredAt !== undefined) return false
  return outage.noticeMs !== undefined || (outage.cycles > 0 && outage.relapsedAt === undefined)
}

function hasPlanRunSince({ powerOutages }: State, { at }: HostStop): boolean {
  return Object.values(powerOutages).some(({ endedAt }) => endedAt === undefined || isReached(at, endedAt))
}

function trackPowerDraw(draft: Draft, host: HostPolicy, before: State): void {
  const { state, now } = draft
  const standbySince = state.hosts[host.name]?.standbySince
  const { shows, suggests, watts, isPowered } = readMeter(state, host)
  if (watts === undefined || !isPowered) return
  if (suggests === 'off' && standbySince === undefined) draft.updateHostRecord(host.name, { standbySince: now })
  if (suggests !== 'off' && standbySince !== undefined) {
    const wasOff = elapsedSinceMs(state, standbySince, now) >= METER_SETTLE_MS
    draft.updateHostRecord(host.name, { standbySince: undefined, ...(wasOff && { startingSince: undefined }) })
    return extendBootGrace(draft, host, `its power draw has risen from standby to ${watts.toFixed(0)} W`)
  }
  if (state.liveDevices === before.liveDevices) return
  // An unclear reading may have been standby power that has not been learned yet, and may be a boot that needs little.
  const earlier = readMeter(before, host)
  if (shows === 'off' || earlier.shows === 'running' || earlier.watts === undefined || !earlier.isPowered) return
  const hasRisen =
    shows === 'running' ? watts > earlier.watts : isClearlyAbove(watts, earlier.watts) && !findPowerOn(state, host, now)
  if (hasRisen) extendBootGrace(draft, host, `its power draw has risen to ${watts.toFixed(0)} W`)
}

/**
 * Detects the end of a blackout that no UPS reported: the host's power device is back, and it had stopped responding
 * together with one of its hosts. If only the network had failed, an HA node may still be booting after a self-fence.
 */
function detectBlackoutEnd(draft: Draft, host: HostPolicy, before: State): void {
  const { policy, liveDevices, liveHosts, hosts } = draft.state
  const cannotFenceItself = getClusterFeeds(draft.state).peers[host.cluster]?.isHaUnused === true
  for (const { device, outlet } of host.levels[0] ?? []) {
    const failed = before.liveDevices[device]
    if (failed?.reachable !== false || liveDevices[device]?.reachable !== true) continue
    if (cannotFenceItself && hasKeptPower(failed.readings[outlet], liveDevices[device].readings[outlet])) continue
    const failedTogether = ({ name }: HostPolicy) => {
      const { lastLifeAt, silentAfter } = liveHosts[name] ?? {}
      // A host that this process has never seen may have lost its power before the watchdog started.
      if (lastLifeAt === undefined) return name === host.name
      // The device of a hub falls silent with the hub's node, whatever has happened to that node.
      if (name === failed.hubHost && isHubMoving(before, failed, draft.now)) return false
      const gapMs = silentAfter === undefined ? -1 : elapsedMs(silentAfter, failed.since)
      return gapMs >= 0 && gapMs <= policy.intervalMs + policy.deviceCheckMs + DEVICE_TIMEOUT_MS
    }
    const isStarting = hosts[host.name]?.startingSince !== undefined
    if (isStarting || getPolicyIndex(policy).hostsOnDevice(device).some(failedTogether))
      return extendBootGrace(draft, host, `${device} is responding again after what may have been a blackout`)
  }
}

/** Reports whether an outlet went on counting its time on between two readings, so that only its network had failed. */
function hasKeptPower(earlier: TimedOutletReading | undefined, later: TimedOutletReading | undefined): boolean {
  if (earlier?.onForMs === undefined || later?.onForMs === undefined) return false
  const countedMs = later.onForMs - earlier.onForMs
  return countedMs > 0 && Math.abs(countedMs - elapsedMs(earlier.at, later.at)) <= ON_TIME_TOLERANCE_MS
}

/**
 * An owner who was asked to restart a dead host by hand usually restarts every dead node at once. Without a meter, the
 * only sign of that is the return of a node that the watchdog has not switched.
 */
function detectRestartsByHand(draft: Draft, before: State): void {
  const { policy, liveHosts, hosts } = draft.state
  const hasReturned = ({ name }: HostPolicy) => {
    const { failures = 0, lastLifeAt } = before.liveHosts[name] ?? {}
    if (failures < policy.failureThreshold || liveHosts[name]?.lastLifeAt === lastLifeAt) return false
    return hosts[name]?.bootGraceUntil === undefined
  }
  const returned = new Map(policy.hosts.filter(hasReturned).map(({ cluster, name }) => [cluster, name]))
  if (returned.size === 0) return
  for (const host of policy.hosts) {
    const other = returned.get(host.cluster)
    const { holdReported, failures = 0 } = liveHosts[host.name] ?? {}
    const { shows, isPowered } = readMeter(draft.state, host)
    const isUnseen = failures > 0 && (shows === 'unknown' || !isPowered)
    if (other !== undefined && holdReported && isUnseen && findTargetOperation(draft.state, host.name) === undefined)
      extendBootGrace(draft, host, `${other} is responding again, so somebody may have restarted both`)
  }
}

/** Gives the host time to boot. The total is limited, so that a host in a boot loop is still recovered. */
function extendBootGrace(draft: Draft, { name, bootGraceMs }: HostPolicy, reason: string): void {
  const { state, now } = draft
  const { startingSince: first, cycleTimes, bootGraceUntil } = getHostRecord(state, name)
  const cycledAt = cycleTimes.at(-1)
  const startingSince = first === undefined || (cycledAt !== undefined && isReached(first, cycledAt)) ? now : first
  const ms = Math.min(bootGraceMs, MAX_BOOT_GRACES * bootGraceMs - elapsedSinceMs(state, startingSince, now))
  const until = addMs(now, ms)
  if (ms <= 0 || (bootGraceUntil?.bootId === now.bootId && isReached(until, bootGraceUntil))) return
  draft.updateHostRecord(name, { startingSince, bootGraceUntil: until })
  const sentence = `${name} appears to be starting: ${reason}. It has ${formatDurationText(ms)} to boot.`
  draft.report('host-starting', sentence, { host: name })
}

/** Tells the owner once that a host was shut down. A host in maintenance is reported after its maintenance. */
function reportShutdown(draft: Draft, host: HostPolicy, stop: HostStop): void {
  const { state, now } = draft
  const { standbySince, outage } = getHostRecord(state, host.name)
  // If a short cut has ended a hung reboot, that cut explains the standby.
  if (stop.kind === 'rebooting' && outage?.shortCutAt !== undefined && isReached(stop.at, outage.shortCutAt)) return
  const ageMs = elapsedSinceMs(state, stop.at, now)
  // What looked like a reboot was a shutdown if the host stays in standby.
  if (stop.kind === 'rebooting' && standbySince && elapsedSinceMs(state, standbySince, now) >= METER_SETTLE_MS)
    return draft.updateHostRecord(host.name, { stop: { ...stop, kind: 'shut-down' } })
  const mayBeRebooting =
    stop.isGuess && standbySince === undefined && !isReached(getRebootDeadline(state, host, stop, now), now)
  // Owners press the power button and then end the maintenance, before a meter or a probe can show the boot.
  const noticeMs = standbySince ? 2 * state.policy.deviceCheckMs : host.bootGraceMs
  if (stop.releasedAt !== undefined && elapsedSinceMs(state, stop.releasedAt, now) < noticeMs) return
  const { state: current, excuse } = getPresence(state, host, now)
  const isSettled = current === 'off' && excuse === 'left-off' && !mayBeRebooting && !findPowerOn(state, host, now)
  if (!isSettled || host.mayBeOff || isManagedElsewhere(state, host)) return
  draft.updateHostRecord(host.name, { stop: { ...stop, isReported: true } })
  const { guests = [], utcOffsetMs } = stop
  const time =
    utcOffsetMs === undefined || ageMs > RECENT_STOP_MS ? '' : ` at ${formatTimeOfDay(stop.at.wallMs + utcOffsetMs)}`
  const guestText =
    guests.length === 0
      ? ''
      : ` ${guests.length === 1 ? 'This guest' : 'These guests'} went down with it: ${formatShortList(guests)}.`
  const doubtText =
    stop.isGuess && standbySince === undefined
      ? ' Only the other nodes saw it leave. If you meant to reboot it, check its console.'
      : ''
  draft.report('host-shut-down', `${host.name} was shut down${time} and will be left off.${doubtText}${guestText}`, {
    host: host.name,
  })
}

function formatTimeOfDay(localMs: number): string {
  const { hour, minute } = UTC.toLocalTime(localMs)
  return [hour, minute].map((part) => String(part).padStart(2, '0')).join(':')
}
