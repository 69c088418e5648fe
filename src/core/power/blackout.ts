import { getDependencies, listServices, runsWatchdog } from '../dependencies/queries.ts'
import type { RebootWindow } from '../reboots/event-evidence.ts'
import type { RebootCause } from '../reboots/types.ts'
import { getClusterFeeds, getHostRecord, getMeta } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs, type Instant, isReached, MINUTE_MS } from '../time.ts'
import { findTargetOperation } from './arbiter.ts'

// This file defines a blackout. One node's boot alone is no sign of one, because a crash or a reset looks the same.

/** The signs of a blackout, with a sentence for people. */
const BLACKOUT_SIGNS = {
  ups: 'A UPS reported a power failure.',
  outlet: 'Its outlet had been without power.',
  nodes: 'Two nodes booted at the same time.',
  'own-machine': 'The watchdog’s machine booted at the same time.',
} as const
export type BlackoutSign = keyof typeof BLACKOUT_SIGNS

export type Period = { readonly from: Instant; readonly until: Instant }

/** The latest boot of a node. */
export type NodeBoot = {
  readonly cluster: string
  /** It is undefined if the node is not a configured host. */
  readonly host: string | undefined
  readonly at: Instant
  /** The latest boots of the cluster's other nodes. */
  readonly otherBoots: readonly Instant[]
  readonly cause?: RebootCause
  /** When the node last ran before the boot. By default, it is the time of its last reply to a probe. */
  readonly lastLifeAt?: Instant
}

/** Machines that get power together boot within this time of each other. */
const COMMON_BOOT_MS = 3 * MINUTE_MS
/** A sign counts since the node's last life if that is this recent. Otherwise it must be close to the boot. */
const MAX_DOWNTIME_MS = 15 * MINUTE_MS
const USUAL_FIRMWARE_MS = 5 * MINUTE_MS
/** A power cycle ends within this time of turning its outlet on. */
const CYCLE_END_MS = 2 * MINUTE_MS

/** Returns a sign that a blackout hit a host in a period. `boots` has the boot times of different nodes. */
export function findBlackoutSign(
  state: State,
  host: HostPolicy | undefined,
  period: Period,
  boots: readonly Instant[],
): BlackoutSign | undefined {
  const supplySign = findSupplySign(state, host, period)
  if (supplySign !== undefined || (host && findPoweredSince(state, host))) return supplySign
  const recent = boots.filter((at) => isWithin(period, at))
  if (recent.some((at, index) => recent.slice(index + 1).some((other) => areTogether(at, other)))) return 'nodes'
  return isWithin(period, getMeta(state).rebootedAt) && runsOutsideNodes(state) ? 'own-machine' : undefined
}

/**
 * Returns only the signs that come from the power supply. Unlike boots, they also count after a clean shutdown. An outlet
 * that counts its time on settles the question either way.
 */
export function findSupplySign(state: State, host: HostPolicy | undefined, period: Period): BlackoutSign | undefined {
  if (host && findPoweredSince(state, host)) return hasOutletLostPower(state, host, period) ? 'outlet' : undefined
  return hasMainsFailed(state, period) ? 'ups' : undefined
}

/** Reports whether a UPS went on battery in a period, or came back from it. */
export function hasMainsFailed({ upsUnits }: State, period: Period): boolean {
  return Object.values(upsUnits).some(({ supply, since, restoredAt }) =>
    isWithin(period, supply === 'battery' ? since : restoredAt),
  )
}

/** Reports whether a host's outlets began to count their time on again in a period, other than by a power cycle. */
export function hasOutletLostPower(state: State, host: HostPolicy, period: Period): boolean {
  const at = findPoweredSince(state, host)
  if (at === undefined || !isWithin(period, at) || findTargetOperation(state, host.name) !== undefined) return false
  const cycleEnd = { from: addMs(at, -MINUTE_MS), until: addMs(at, CYCLE_END_MS) }
  return !isWithin(cycleEnd, getMeta(state).lastCycleEndedAt)
}

/** Returns the time since which one of the host's outlets has had power, if a device that responds counts that. */
export function findPoweredSince({ liveDevices }: State, { levels: [primary = []] }: HostPolicy): Instant | undefined {
  const times = primary.flatMap(({ device, outlet }) => {
    const reading = liveDevices[device]?.reachable ? liveDevices[device].readings[outlet] : undefined
    return reading?.onForMs === undefined ? [] : [addMs(reading.at, -reading.onForMs)]
  })
  return times.toSorted((a, b) => elapsedMs(b, a))[0]
}

/** Reports whether a blackout explains a node's boot. A sign may appear some minutes after the boot. */
export function wasBootAfterBlackout(state: State, boot: NodeBoot, now: Instant): boolean {
  if (boot.cause === 'own-cycle' || boot.cause === 'panic') return false
  // A node that has run since an earlier blackout has failed for another reason.
  const { at, host = '', lastLifeAt = state.liveHosts[host]?.silentAfter } = boot
  const isRecent = lastLifeAt !== undefined && isWithin({ from: addMs(at, -MAX_DOWNTIME_MS), until: at }, lastLifeAt)
  const from = isRecent ? lastLifeAt : addMs(at, -USUAL_FIRMWARE_MS)
  return boot.cause === 'power-loss' || findSignAtBoot(state, boot, from, now) !== undefined
}

/** Describes the sign of a blackout that explains why a host was down in `window`, if there is one. */
export function describeBlackout(
  state: State,
  host: string,
  window: RebootWindow & { readonly peerBootsMs: readonly number[] },
  now: Instant,
): string | undefined {
  const policy = getPolicyIndex(state.policy).host(host)
  const toInstant = (wallMs: number) => addMs(now, wallMs - now.wallMs)
  const at = toInstant(window.untilMs)
  // A host whose firmware stays off may be started hours after its outlet got power.
  const downtime = { from: toInstant(window.fromMs), until: at }
  if (policy && hasOutletLostPower(state, policy, downtime)) return BLACKOUT_SIGNS.outlet
  const boot = { cluster: policy?.cluster ?? '', host, at, otherBoots: window.peerBootsMs.map(toInstant) }
  const sign = findSignAtBoot(state, boot, toInstant(Math.max(window.fromMs, window.untilMs - MAX_DOWNTIME_MS)), now)
  return sign && BLACKOUT_SIGNS[sign]
}

function findSignAtBoot(state: State, boot: NodeBoot, from: Instant, now: Instant): BlackoutSign | undefined {
  const { cluster, at, otherBoots } = boot
  const host = boot.host === undefined ? undefined : getPolicyIndex(state.policy).host(boot.host)
  const latest = addMs(at, COMMON_BOOT_MS)
  const period = { from, until: isReached(latest, now) ? latest : now }
  if (host !== undefined && isWithin(period, getHostRecord(state, host.name).outage?.onAt)) return undefined
  const otherClusters = Object.keys(getClusterFeeds(state).peers).filter((name) => name !== cluster)
  return findBlackoutSign(state, host, period, [at, ...otherBoots, ...listNodeBoots(state, otherClusters)])
}

/** Returns the latest boot of each node that has reported its uptime. By default, it covers all clusters. */
export function listNodeBoots(state: State, clusters = Object.keys(getClusterFeeds(state).peers)): Instant[] {
  const { peers } = getClusterFeeds(state)
  return clusters.flatMap((cluster) => Object.values(peers[cluster]?.boots ?? {}).map(({ at }) => at))
}

/** Reports whether a blackout that leaves a host off would show a sign, if this many other nodes boot by themselves. */
export function wouldBlackoutShow(state: State, host: HostPolicy, bootingNodeCount: number): boolean {
  const isCounted = host.levels[0]?.some(
    ({ device, outlet }) => state.liveDevices[device]?.readings[outlet]?.onForMs !== undefined,
  )
  return isCounted || Object.keys(state.upsUnits).length > 0 || bootingNodeCount >= 2 || runsOutsideNodes(state)
}

/** A watchdog that does not know where it runs can rule out the hosts that are down. */
function runsOutsideNodes(state: State): boolean {
  const places = listServices(getDependencies(state), 'watchdog')[0]?.providers ?? []
  if (places.some(({ node }) => node !== undefined)) return false
  return state.policy.hosts.every(({ name, cluster }) => {
    if (getMeta(state).clusterNodes?.[cluster]?.includes(name) === false) return true
    const runsThere = runsWatchdog(state, name)
    return runsThere === 'no' || (runsThere === 'unknown' && state.liveHosts[name]?.verdict === 'down')
  })
}

function areTogether(boot: Instant, other: Instant): boolean {
  return isWithin({ from: addMs(boot, -COMMON_BOOT_MS), until: addMs(boot, COMMON_BOOT_MS) }, other)
}

function isWithin({ from, until }: Period, at: Instant | undefined): boolean {
  return at !== undefined && !isReached(at, from) && isReached(at, until)
}
