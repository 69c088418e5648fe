import { formatDurationText, formatList } from '../format.ts'
import { isManagedElsewhere } from '../power/managed-elsewhere.ts'
import { getPresence, isAlive, isTakenDown } from '../power/presence/presence.ts'
import { isAnyUpsOnBattery, upsesInUnknownState } from '../queries/supply.ts'
import { getRoundState } from '../state/initial.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import type { HostPolicy } from '../state/policy.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { LiveHostState, State } from '../state/types.ts'
import { elapsedMs } from '../time.ts'
import type { UnresponsiveHostLookup, UnresponsiveSummary } from './guard.ts'
import { type Guard, type GuardContext, RECOVERY_ONLY } from './guard.ts'

export const stormGuards: readonly Guard[] = [{ code: 'storm', purposes: RECOVERY_ONLY, check: checkMassFailure }]

/**
 * Returns the hosts of a cluster that are down, hung or in an unknown state. A host is also included as soon as it
 * misses one probe round. In a mass failure, the hosts rarely reach the failure threshold at the same time.
 *
 * Hosts are excluded if they are off, shut down, locked out, or controlled by another feature such as maintenance.
 */
export function unresponsiveHostNames(state: State, cluster: string): string[] {
  const names: string[] = []
  const unresolvableNames: string[] = []
  for (const host of getPolicyIndex(state.policy).clusters.get(cluster) ?? []) {
    const liveState = state.liveHosts[host.name]
    if (isAlive(liveState)) continue
    const isLockedOut = state.hosts[host.name]?.lockout !== undefined
    if (isLockedOut || isAccountedFor(state, host)) continue
    if (hasUnresolvableName(liveState)) unresolvableNames.push(host.name)
    names.push(host.name)
  }
  // If exactly one host name does not resolve, it is probably a typo, so exclude that host. If several do not resolve,
  // DNS is probably down, so count those hosts toward a mass failure.
  return unresolvableNames.length === 1 ? names.filter((name) => name !== unresolvableNames[0]) : names
}

/** A host that goes off for no known reason during a mass failure is part of it. One that was off before is not. */
function isAccountedFor(state: State, host: HostPolicy): boolean {
  if (isManagedElsewhere(state, host)) return true
  const presence = getPresence(state, host)
  if (isTakenDown(presence)) return true
  const { evidence, excuse } = presence
  return excuse === 'left-off' || (evidence === 'standby' && getRoundState(state).storms[host.cluster] === undefined)
}

/** Reports whether the host's name does not resolve and the host has never replied since the watchdog started. */
function hasUnresolvableName(liveState: LiveHostState | undefined): boolean {
  if (liveState === undefined || liveState.lastLifeAt !== undefined) return false
  return Object.values(liveState.latest).some(({ noSuchName }) => noSuchName === true)
}

function summarizeUnresponsive(state: State, cluster: string): UnresponsiveSummary {
  const names = unresponsiveHostNames(state, cluster)
  // A round that was under way when a host was added has no results for it.
  const probed = names.filter((name) => {
    const { latest = {}, unknownRounds = 0 } = state.liveHosts[name] ?? {}
    return unknownRounds > 1 || Object.keys(latest).length > 0
  })
  return { names, probed, limit: stormLimit(state, cluster) }
}

export function createUnresponsiveHostLookup(state: State): UnresponsiveHostLookup {
  let cache: Map<string, UnresponsiveSummary> | undefined
  return (cluster) => {
    cache ??= new Map()
    return cache.getOrInsertComputed(cluster, () => summarizeUnresponsive(state, cluster))
  }
}

/**
 * Returns the maximum number of hosts in a cluster that may be down at once. Exceeding this limit is treated as a mass
 * failure (a storm).
 */
export function stormLimit(state: State, cluster: string): number {
  const count = getPolicyIndex(state.policy).clusters.get(cluster)?.length ?? 0
  return Math.max(1, Math.floor((count - 1) / 2))
}

function checkMassFailure(context: GuardContext): string | undefined {
  const summary = context.unresponsive(context.host.cluster)
  return summary.names.length <= summary.limit || isCanary(context) ? undefined : buildStormMessage(summary).sentence
}

/**
 * Builds the message of the mass failure guard. It is memoized, because all dead hosts of a cluster share the same
 * message.
 */
const buildStormMessage = memoizeByIdentity(({ probed, limit }: UnresponsiveSummary) => ({
  sentence:
    probed.length > limit
      ? `${describeUnresponsive(probed, limit)}. This suggests a shared cause, such as a network failure.`
      : 'Some hosts have not been probed yet, so a shared cause cannot be ruled out.',
}))

function describeUnresponsive(names: readonly string[], limit: number): string {
  return `${names.length} hosts are not responding (${formatList(names.slice(0, 6))}), which exceeds the limit of ${limit}`
}

/**
 * Reports whether this host is the canary: the one host that is power-cycled as a test during a mass failure. A canary
 * is chosen only if the mass failure persists while the network and mains power are fine.
 */
function isCanary(context: GuardContext): boolean {
  const round = getRoundState(context.state)
  if (round.stormCanary !== undefined) return round.stormCanary.host === context.host.name
  return findStormCanary(context) === context.host.name
}

/**
 * Caches the host chosen for a test power cycle in each cluster. Without the cache, the same search would be repeated
 * for every dead host during one decision.
 */
const canaryCache = new WeakMap<UnresponsiveHostLookup, Map<string, string | undefined>>()

/**
 * Returns the host to power-cycle as a test during a mass failure, or undefined if no test is due. Picks the first dead
 * host that is not blocked by another safety guard.
 */
function findStormCanary({
  state,
  now,
  host: { cluster },
  unresponsive,
  isBlockedByOtherGuard,
}: GuardContext): string | undefined {
  const round = getRoundState(state)
  const since = round.storms[cluster]
  if (since === undefined || round.referencesAnswer !== true) return undefined
  if (elapsedMs(since, now) < state.policy.stormCanaryAfterMs) return undefined
  if (isAnyUpsOnBattery(state, now) || upsesInUnknownState(state, now).length > 0) return undefined
  const canaryByCluster = canaryCache.getOrInsertComputed(unresponsive, () => new Map<string, string | undefined>())
  if (canaryByCluster.has(cluster)) return canaryByCluster.get(cluster)
  const names = new Set(unresponsive(cluster).names)
  const isDown = ({ name, levels }: HostPolicy) =>
    names.has(name) && levels.length > 0 && state.liveHosts[name]?.verdict === 'down'
  const tested = findTestedHost(state, cluster, names)
  const host = (tested === undefined ? state.policy.hosts : [tested]).find(
    (candidate) => isDown(candidate) && !isBlockedByOtherGuard(candidate),
  )
  canaryByCluster.set(cluster, host?.name)
  return host?.name
}

/**
 * Returns the canary that an earlier process chose: a host that is still down after a power cycle that began when
 * another unresponsive host had already been down for `stormCanaryAfterMs`.
 */
function findTestedHost(
  { policy, hosts }: State,
  cluster: string,
  unresponsive: ReadonlySet<string>,
): HostPolicy | undefined {
  return getPolicyIndex(policy)
    .clusters.get(cluster)
    ?.find(({ name }) => {
      const { outage, cycleTimes = [] } = hosts[name] ?? {}
      const cycledAt = outage?.cycles && outage.recoveredAt === undefined ? cycleTimes.at(-1) : undefined
      return (
        cycledAt !== undefined &&
        [...unresponsive].some((other) => {
          const { startedAt, relapsedAt = startedAt } = hosts[other]?.outage ?? {}
          return (
            other !== name &&
            relapsedAt !== undefined &&
            elapsedMs(relapsedAt, cycledAt) >= policy.stormCanaryAfterMs - policy.failureThreshold * policy.intervalMs
          )
        })
      )
    })
}

export function describeStorm(names: readonly string[], limit: number, ms: number): string {
  return `${describeUnresponsive(names, limit)}. Power cycles are suspended. If the reference targets stay healthy, one host will be power-cycled as a test in ${formatDurationText(ms)}.`
}
