import { findReferenceCarrier, provesOwnNetwork } from '../../dependencies/network-proof.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import type { DeviceRef } from '../../state/features/power.ts'
import { getClusterFeeds, getRoundState } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { ClusterPeerStatus, State } from '../../state/types.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { readMeter } from '../meter.ts'
import { findStop } from './stops.ts'

/**
 * How long a host must be unresponsive before it is considered off. A short gap is not enough, because the host's
 * network stack drops packets during shutdown.
 */
const MIN_UNRESPONSIVE_MS = 15_000
/** The maximum age of the probe results and cluster status that are used to verify that a host is off. */
const MAX_EVIDENCE_AGE_MS = 45_000
/** How long to wait for a fresh power reading after the host's last reply, or after the watchdog starts. */
const METER_WAIT_MS = 90_000

/** Returns the time at which the host last replied to a probe or an uptime query, as far as this process knows. */
export function lastReplyAt(state: State, host: string): Instant | undefined {
  const probeReplyAt = state.liveHosts[host]?.lastLifeAt
  const readAt = getBootTime(state, host)?.readAt
  if (probeReplyAt === undefined || readAt === undefined) return probeReplyAt ?? readAt
  return elapsedMs(probeReplyAt, readAt) > 0 ? readAt : probeReplyAt
}

/** Returns the host's boot time, as calculated from its uptime, and the time at which the uptime was read. */
export function getBootTime(state: State, host: string): NonNullable<ClusterPeerStatus['boots']>[string] | undefined {
  return findClusterPeerStatus(state, host)?.boots?.[host]
}

function findClusterPeerStatus(state: State, host: string): ClusterPeerStatus | undefined {
  const policy = state.policy.hosts.find(({ name }) => name === host)
  return policy === undefined ? undefined : getClusterFeeds(state).peers[policy.cluster]
}

/** Reports whether the host has replied after `since`. */
export function hasRepliedSince(state: State, host: string, since: Instant): boolean {
  const repliedAt = lastReplyAt(state, host)
  return repliedAt !== undefined && elapsedMs(since, repliedAt) > 0
}

/**
 * Reports whether a host is certainly off. A host is off if all its outlets are off. Otherwise, all of these must hold:
 * - The host has not replied to any probe for `MIN_UNRESPONSIVE_MS`.
 * - The watchdog's own network is healthy, or the host's meters show standby power.
 * - Neither the power meters nor the cluster show the host as running.
 *
 * Missing replies alone are not enough, because they could also mean a hang, a network problem or a reboot.
 */
export function isSeenOff(state: State, policy: HostPolicy, now: Instant): boolean {
  const host = policy.name
  const refs = policy.levels[0] ?? []
  if (refs.length > 0 && refs.every((ref) => isOutletOff(state, ref))) return true
  if (isStillClusterMember(state, host, now) || isRebooting(state, policy, now)) return false
  if (isWaitingForFirstReading(state, host, refs, now)) return false
  const probes = policy.channels.filter(({ proves }) => proves !== 'none')
  const powerDraw = classifyPowerDraw(state, policy, now)
  if (probes.length === 0) return powerDraw === 'idle'
  if (powerDraw !== 'idle' && !couldHear(state, policy, now)) return false
  return isNotResponding(state, policy, probes, now) && powerDraw !== 'draws' && powerDraw !== 'wait'
}

/**
 * Reports whether the watchdog has just started and has not read the host's outlets yet. Probes cannot distinguish a
 * hung host from one that is off, but a power reading can.
 */
function isWaitingForFirstReading(state: State, host: string, refs: readonly DeviceRef[], now: Instant): boolean {
  if (lastReplyAt(state, host) !== undefined || elapsedMs(getRoundState(state).startedAt, now) >= METER_WAIT_MS)
    return false
  return refs.some(({ device }) => state.liveDevices[device]?.reachable === undefined)
}

/**
 * Reports whether the cluster has quorum and still lists the host as a member well after the host's last reply. In that
 * case the host is still running, and only the watchdog cannot reach it.
 */
export function isStillClusterMember(state: State, host: string, now: Instant): boolean {
  const view = findClusterPeerStatus(state, host)
  if (view?.quorate !== true || !view.members.includes(host) || elapsedMs(view.at, now) > MAX_EVIDENCE_AGE_MS)
    return false
  const repliedAt = lastReplyAt(state, host)
  return repliedAt === undefined || elapsedMs(repliedAt, view.at) >= MIN_UNRESPONSIVE_MS
}

/**
 * Reports whether the host was already rebooting before the watchdog told it to shut down. Such a host will come back
 * up.
 */
function isRebooting(state: State, host: HostPolicy, now: Instant): boolean {
  const stop = findStop(state, host)
  if (stop?.kind !== 'rebooting' || elapsedMs(stop.at, now) > (state.policy.ups?.bootPatienceMs ?? 0)) return false
  const orderedAt = activePowerOutage(state)?.hosts[host.name]?.shutdownAt
  return orderedAt === undefined || elapsedMs(stop.at, orderedAt) > 0
}

/** Reports whether the host's meters show only standby power. Returns false if it has no meter. */
export function drawsOnlyStandbyPower(state: State, host: string, now: Instant): boolean {
  const policy = state.policy.hosts.find(({ name }) => name === host)
  return policy !== undefined && classifyPowerDraw(state, policy, now) === 'idle'
}

/**
 * Reports whether the watchdog would hear a host if it were running. References that run on one of the hosts are silent
 * from its shutdown until the cluster has quorum again. Meanwhile, a reply from the host's own subnet counts instead.
 */
function couldHear(state: State, host: HostPolicy, now: Instant): boolean {
  if (getRoundState(state).referencesAnswer !== false) return true
  const repliedAt = lastReplyAt(state, host.name)
  const isCurrent = (at: Instant | undefined) =>
    at !== undefined &&
    elapsedMs(at, now) <= MAX_EVIDENCE_AGE_MS &&
    (repliedAt === undefined || elapsedMs(repliedAt, at) > state.policy.intervalMs)
  return (
    findReferenceCarrier(state) !== undefined &&
    provesOwnNetwork(state, host, {
      peers: false,
      host: ({ name }) => isCurrent(state.liveHosts[name]?.lastLifeAt),
      device: ({ name }) => Object.values(state.liveDevices[name]?.readings ?? {}).some(({ at }) => isCurrent(at)),
    })
  )
}

function isNotResponding(state: State, policy: HostPolicy, probes: HostPolicy['channels'], now: Instant): boolean {
  const hostStatus = state.liveHosts[policy.name]
  if (hostStatus === undefined) return false
  const repliedAt = lastReplyAt(state, policy.name)
  return probes.every(({ name }) => {
    const latest = hostStatus.latest[name]
    if (latest === undefined || latest.says !== 'silence' || elapsedMs(latest.sentAt, now) > MAX_EVIDENCE_AGE_MS)
      return false
    return repliedAt === undefined || elapsedMs(repliedAt, latest.sentAt) >= MIN_UNRESPONSIVE_MS
  })
}

type PowerDraw = 'idle' | 'draws' | 'wait' | 'unknown'

/** Classifies the host's power draw since its last reply. Returns `wait` if a newer reading is still expected. */
function classifyPowerDraw(state: State, host: HostPolicy, now: Instant): PowerDraw {
  const { shows, watts, at, couldBeRunning } = readMeter(state, host)
  if (at === undefined) return 'unknown'
  const repliedAt = lastReplyAt(state, host.name)
  if (repliedAt !== undefined && elapsedMs(repliedAt, at) <= MIN_UNRESPONSIVE_MS)
    return elapsedMs(repliedAt, now) < METER_WAIT_MS ? 'wait' : 'unknown'
  if (shows === 'off') return 'idle'
  // If only some outlets have a meter, their draw can still show that the host runs.
  return shows === 'running' || (watts === undefined && couldBeRunning) ? 'draws' : 'unknown'
}

function isOutletOff({ liveDevices }: State, { device, outlet }: DeviceRef): boolean {
  return liveDevices[device]?.reachable === true && liveDevices[device].readings[outlet]?.state === 'off'
}
