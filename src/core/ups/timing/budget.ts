import { LRM_IDLE_MS } from '../../node-watchdog/holding.ts'
import { cachedPerCollection, memoized } from '../../state/derived.ts'
import type { PowerPlanCluster, PowerPlanNode } from '../../state/features/ups-site.ts'
import type { State } from '../../state/types.ts'
import type { StagePolicy, UpsHostPolicy, UpsPolicy } from '../../state/ups-policy.ts'
import { groupByShutdownOrder, runningGuestsOfHost } from '../guests/progress.ts'
import { votesWithout } from '../ha/quorum.ts'
import { guestDurationKey, measuredMs, nodeDurationKey } from './learned.ts'

/** The time allowed for disarming HA and setting the Ceph flag. */
export const HA_RELEASE_MS = 30_000

export type BatteryBudget = {
  /**
   * The time needed to run all stages on this UPS. If HA cannot be disarmed, it includes ten minutes for the LRMs to
   * become idle, provided that the battery allows that; otherwise the stages run together.
   */
  readonly needMs: number
  /** The runtime that the UPS estimates at its current load. */
  readonly runtimeMs?: number
  /** The runtime left after the shutdown and the reserve. A negative value means that the battery is too small. */
  readonly marginMs?: number
}

/**
 * Compares the runtime of a UPS with the time needed to shut down its hosts. Returns undefined if the plan shuts none
 * of them down.
 */
export function batteryBudgetOf(state: State, policy: UpsPolicy, unit: string): BatteryBudget | undefined {
  const fed = policy.hosts.filter(({ units }) => units.includes(unit))
  let needMs = 0
  for (const { hosts } of policy.stages) {
    needMs += stageDurationMs(
      fed.filter(({ host }) => hosts.includes(host)).map((one) => shutdownEstimateOf(state, policy, one)),
    )
  }
  if (needMs === 0) return undefined
  needMs += HA_RELEASE_MS
  const runtimeMs = state.upsNow[unit]?.heard?.runtimeMs
  const waitMs = Math.max(0, ...clustersOfHosts(state, fed).flatMap((site) => lrmWaitsByStage(site, policy)))
  if (runtimeMs === undefined || runtimeMs >= needMs + waitMs + policy.marginMs) needMs += waitMs
  return runtimeMs === undefined ? { needMs } : { needMs, runtimeMs, marginMs: runtimeMs - needMs - policy.marginMs }
}

function clustersOfHosts({ powerSites }: State, fed: readonly UpsHostPolicy[]): readonly PowerPlanCluster[] {
  return Object.values(powerSites).filter(({ nodes }) => nodes.some(({ host }) => fed.some((one) => one.host === host)))
}

function lrmWaitsByStage(site: PowerPlanCluster, { stages }: UpsPolicy): readonly number[] {
  return stages.map((_stage, index) => lrmWaitMs(site, stages, index))
}

/**
 * Returns how long a stage waits for the LRMs if HA can only ignore its services. The wait is needed only if the stage
 * leaves the remaining nodes without quorum.
 */
export function lrmWaitMs(site: PowerPlanCluster | undefined, stages: readonly StagePolicy[], upTo: number): number {
  if (site === undefined || site.ha.quiet || site.ha.way !== 'ignore') return 0
  const hosts = stages.slice(0, upTo + 1).flatMap((stage) => stage.hosts)
  const isGone = (node: PowerPlanNode) => node.host !== undefined && hosts.includes(node.host)
  const isLeft = site.nodes.some((node) => node.online && !isGone(node))
  const votes = votesWithout(
    site,
    site.nodes.filter(isGone).map(({ node }) => node),
  )
  return isLeft && (votes === undefined || votes.left < votes.needed) ? LRM_IDLE_MS : 0
}

export type ShutdownEstimate = {
  readonly host: string
  readonly guests: number
  readonly guestsMs: number
  readonly nodeMs: number
  /** Whether both times were measured. Otherwise the configured values are used. */
  readonly learned: boolean
}

/** Returns how long it takes to shut down a host's guests, group by group, and then the host itself. */
export function shutdownEstimateOf(state: State, policy: UpsPolicy, fed: UpsHostPolicy): ShutdownEstimate {
  const known = estimateCache(state.powerSites)(measuredTimesCacheKey(state.learnedTimes))(policy)
  const need = known.get(fed.host) ?? computeEstimate(state, policy, fed)
  known.set(fed.host, need)
  return need
}

/** The estimates are cached, because each host needs those of all hosts that share its UPS. */
const estimateCache = cachedPerCollection((_sites: State['powerSites']) =>
  memoized((_version: object) => memoized((_policy: UpsPolicy) => new Map<string, ShutdownEstimate>())),
)
/** Returns a cache key that changes whenever the measured times do, even within one decision. */
const measuredTimesCacheKey = cachedPerCollection((_learned: State['learnedTimes']) => ({}))

function computeEstimate(state: State, policy: UpsPolicy, fed: UpsHostPolicy): ShutdownEstimate {
  const guests = runningGuestsOfHost(state, fed.host)
  let learned = true
  let guestsMs = 0
  for (const group of groupByShutdownOrder(guests.map(({ guest }) => guest))) {
    const times = group.map(({ guest, downMs }) => {
      const cluster = guests.find((each) => each.guest.guest === guest)?.cluster ?? ''
      const took = measuredMs(state, guestDurationKey(cluster, guest))
      if (took === undefined) learned = false
      return took ?? downMs ?? policy.guestDownMs
    })
    guestsMs += Math.max(...times)
  }
  // A locked guest does not delay the others, but gets its full timeout.
  const locked = guests.filter(({ guest }) => guest.locked).map(({ guest }) => guest.downMs ?? policy.guestDownMs)
  guestsMs = Math.max(guestsMs, ...locked)
  const node = measuredMs(state, nodeDurationKey(fed.host))
  if (node === undefined) learned = false
  return {
    host: fed.host,
    guests: guests.length,
    guestsMs: Math.min(guestsMs, policy.guestDeadlineMs),
    nodeMs: node ?? policy.nodeDownMs,
    learned,
  }
}

/** Returns the duration of one stage, whose hosts shut down in parallel. */
export function stageDurationMs(needs: readonly ShutdownEstimate[]): number {
  return Math.max(0, ...needs.map(({ guestsMs, nodeMs }) => guestsMs + nodeMs))
}
