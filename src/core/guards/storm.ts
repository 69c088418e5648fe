import { durationText, list } from '../phrase.ts'
import { knownOffPredicate } from '../power/known-off.ts'
import { isManagedElsewhere } from '../power/managed-elsewhere.ts'
import { anyOnBattery, upsesInUnknownState } from '../queries/supply.ts'
import { memoized } from '../state/derived.ts'
import { roundOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { policyIndex } from '../state/policy-index.ts'
import type { LiveHostState, State } from '../state/types.ts'
import { elapsedMs } from '../time.ts'
import type { UnresponsiveHosts, UnresponsiveSummary } from './guard.ts'
import { type Guard, type GuardContext, RECOVERY_ONLY } from './guard.ts'

export const stormGuards: readonly Guard[] = [{ code: 'storm', purposes: RECOVERY_ONLY, check: checkMassFailure }]

/**
 * Returns the hosts of a cluster that are down, hung or in an unknown state, or that missed the last probe round. It
 * excludes hosts that are off, shut down, locked out, or controlled by another feature such as maintenance. A single
 * missed round counts, because in a mass failure the hosts rarely fail in the same round.
 */
export function unresponsiveHostNames(state: State, cluster: string): string[] {
  const names: string[] = []
  const mistyped: string[] = []
  const isKnownOff = knownOffPredicate(state)
  for (const host of policyIndex(state.policy).clusters.get(cluster) ?? []) {
    const now = state.hostsNow[host.name]
    if (isAlive(now)) continue
    const isGivenUp = state.hosts[host.name]?.lockout !== undefined
    if (isGivenUp || isKnownOff(host) || isManagedElsewhere(state, host)) continue
    if (seemsMistyped(now)) mistyped.push(host.name)
    names.push(host.name)
  }
  // A single unresolvable name is probably a typo. Several suggest a DNS outage, which counts as a mass failure.
  return mistyped.length === 1 ? names.filter((name) => name !== mistyped[0]) : names
}

export const isAlive = (now: LiveHostState | undefined) => now?.verdict === 'up' && now.failures === 0

/** Reports whether the host's name does not resolve and the host has never replied since the watchdog started. */
function seemsMistyped(now: LiveHostState | undefined): boolean {
  if (now === undefined || now.lastLifeAt !== undefined) return false
  return Object.values(now.latest).some(({ noSuchName }) => noSuchName === true)
}

export function unresponsiveHosts(state: State): UnresponsiveHosts {
  let counted: Map<string, UnresponsiveSummary> | undefined
  return (cluster) => {
    counted ??= new Map()
    const known = counted.get(cluster) ?? {
      names: unresponsiveHostNames(state, cluster),
      limit: stormLimit(state, cluster),
    }
    counted.set(cluster, known)
    return known
  }
}

/** Returns how many hosts of a cluster may be down at once without counting as a mass failure (a storm). */
export function stormLimit(state: State, cluster: string): number {
  const count = policyIndex(state.policy).clusters.get(cluster)?.length ?? 0
  return Math.max(1, Math.floor((count - 1) / 2))
}

function checkMassFailure(situation: GuardContext): string | undefined {
  const counted = situation.unresponsive(situation.host.cluster)
  return counted.names.length <= counted.limit || isCanary(situation) ? undefined : stormRefusal(counted).sentence
}

/** The message is built once and shared by all dead hosts of a cluster. */
const stormRefusal = memoized((counted: UnresponsiveSummary) => ({
  sentence: `${describeUnresponsive(counted)}. A shared cause, such as the network, is likely.`,
}))

function describeUnresponsive({ names, limit }: UnresponsiveSummary): string {
  return `${names.length} hosts are not responding (${list(names.slice(0, 6))}), which exceeds the limit of ${limit}`
}

/**
 * If many hosts stay down for a long time although the network and mains power are fine, one of them is power-cycled as
 * a test.
 */
function isCanary(situation: GuardContext): boolean {
  const round = roundOf(situation.state)
  if (round.stormCanary !== undefined) return round.stormCanary.host === situation.host.name
  return findStormCanary(situation) === situation.host.name
}

/**
 * Caches the host chosen for a test power cycle in each cluster, because the guards of every dead host need it within
 * one decision.
 */
const canaryCache = new WeakMap<UnresponsiveHosts, Map<string, string | undefined>>()

/** Returns the host to power-cycle as a test, if one is due: the first dead host that no other guard blocks. */
function findStormCanary({
  state,
  now,
  host: { cluster },
  unresponsive,
  isHeldAnyway,
}: GuardContext): string | undefined {
  const round = roundOf(state)
  const since = round.storms[cluster]
  if (since === undefined || round.referencesAnswer !== true) return undefined
  if (elapsedMs(since, now) < state.policy.stormCanaryAfterMs) return undefined
  if (anyOnBattery(state, now) || upsesInUnknownState(state, now).length > 0) return undefined
  const known = canaryCache.get(unresponsive) ?? new Map<string, string | undefined>()
  canaryCache.set(unresponsive, known)
  if (known.has(cluster)) return known.get(cluster)
  const names = new Set(unresponsive(cluster).names)
  const isDown = ({ name, levels }: HostPolicy) =>
    names.has(name) && levels.length > 0 && state.hostsNow[name]?.verdict === 'down'
  const host = state.policy.hosts.find((each) => isDown(each) && !isHeldAnyway(each))
  known.set(cluster, host?.name)
  return host?.name
}

export function describeStorm(names: readonly string[], limit: number, ms: number): string {
  return `${describeUnresponsive({ names, limit })}. Power cycles are suspended. If the reference targets stay healthy, one host will be power-cycled as a test in ${durationText(ms)}.`
}
