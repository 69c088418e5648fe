import type { LastReboots } from '../reboots/types.ts'
import { NOT_A_NODE } from '../state/policy.ts'
import type { ClusterPeerStatus } from '../state/types.ts'
import { addMs, elapsedMs, type Instant } from '../time.ts'
import type { CleanStop } from './clean-stops.ts'
import { describeCriticalTasksByNode } from './critical-tasks.ts'
import { DEFAULT_POLL_MS } from './freshness.ts'
import { findLastReboot } from './guest-stops.ts'
import { detectHaTransition, isHaStuck } from './ha-transition.ts'
import { type ClusterHost, findUnmatchedHosts, matchNodesToHosts } from './host-matching.ts'
import { buildClusterModel } from './model.ts'
import type { ClusterModel, NodeModel } from './model-types.ts'
import { summarizePeerReports } from './peer-reports.ts'
import {
  findBlockingStorageProblem,
  listStorageTroubleByNode,
  listStorageTroubleCauses,
  withLastingCephProblems,
} from './storage-problems.ts'
import type { ClusterViews } from './types.ts'

/** A crash in a node's journal explains the node's silence only if the node is declared down within this time. */
const CRASH_RELEVANT_MS = 300_000

/** A node with active HA resets itself a minute after losing quorum, so an older HA status no longer predicts that. */
const SELF_FENCE_WITHIN_MS = 300_000

/**
 * Optional inputs for `buildPeerView`. `cleanStops` maps a node name to the node's intentional shutdown or reboot.
 * These are detected from the node's journal or from the cluster state.
 */
export type PeerViewOptions = { readonly cleanStops?: Readonly<Record<string, CleanStop>>; readonly pollMs?: number }
export type PeerViewInputs = PeerViewOptions & {
  readonly views: ClusterViews
  /** The hosts that are not configured in any monitored cluster. */
  readonly externalHosts?: readonly ClusterHost[]
  /** The hosts whose node has been removed from the cluster. */
  readonly formerHosts?: readonly string[]
  /** The time at which each node's journal last showed a crash. */
  readonly crashes?: Readonly<Record<string, Instant>>
  readonly reboots?: LastReboots
}

/**
 * Builds the cluster state used by the safety checks that precede a power cycle. Returns undefined if no node has
 * reported its status yet. `ownNodes` are the nodes that run the watchdog's guest.
 */
export function buildPeerView(
  views: ClusterViews,
  hosts: readonly ClusterHost[],
  ownNodes: readonly string[],
  now: Instant,
  options: PeerViewOptions = {},
): ClusterPeerStatus | undefined {
  return buildPeerViewFromModel(buildClusterModel(views, now, options.pollMs ?? DEFAULT_POLL_MS), hosts, ownNodes, {
    ...options,
    views,
  })
}

export function buildPeerViewFromModel(
  model: ClusterModel,
  hosts: readonly ClusterHost[],
  ownNodes: readonly string[],
  { cleanStops = {}, views: rawViews, externalHosts, formerHosts = [], crashes, reboots }: PeerViewInputs,
): ClusterPeerStatus | undefined {
  const { views, trustedNode, uncertaintyReason } = model.viewComparison
  const at = trustedNode === undefined ? latestPollTime(Object.values(views)) : views[trustedNode]?.at
  if (at === undefined) return undefined
  const hostByNode = matchNodesToHosts(model.nodes, hosts)
  const toHosts = (nodes: readonly string[]) => nodes.flatMap((node) => hostByNode.get(node) ?? [])
  const byHost = <T>(valuesByNode: Readonly<Record<string, T>>): Readonly<Record<string, T>> =>
    Object.fromEntries(
      Object.entries(valuesByNode).flatMap(([node, value]) => toHosts([node]).map((host) => [host, value])),
    )
  const hostsMatching = (predicate: (node: NodeModel) => boolean) =>
    toHosts(model.nodes.filter(predicate).map(({ name }) => name))
  const { busy, fencedNodes } = detectHaTransition(model)
  const stops = excludePresentNodes(cleanStops, model.nodes)
  const announcedStops = Object.entries(cleanStops).filter(([node, stop]) => stop.isFromJournal && !stops[node])
  const isStopped = (node: string) => stops[node]?.kind === 'shut-down'
  const peerReports = model.nodes.map(({ name }) => [
    name,
    summarizePeerReports(name, model, rawViews, (node) => hostByNode.get(node), isStopped),
  ])
  const hostNodePairs = [...hostByNode].filter(([node, host]) => node !== host).map(([node, host]) => [host, node])
  const formerNodes = hosts.flatMap(({ name, node }) =>
    formerHosts.includes(name) && node !== NOT_A_NODE && !hostsMatching(({ online }) => online === true).includes(name)
      ? name
      : [],
  )
  const unmatched = new Map(findUnmatchedHosts(model, hosts, externalHosts, hostByNode))
  for (const host of formerNodes)
    unmatched.set(
      host,
      `${host} has left cluster ${model.cluster}. Remove it from the configuration, or set hosts[].node to none.`,
    )
  const storageModel = withLastingCephProblems(model, rawViews)
  const storageTroubleByNode = listStorageTroubleByNode(storageModel)
  const isHaRecent = model.ha !== undefined && model.ha.ageMs <= SELF_FENCE_WITHIN_MS
  const selfFencing = hostsMatching(
    ({ viewQuality, lrm }) => isHaRecent && viewQuality === 'no-quorum' && lrm?.watchdog === 'active',
  )
  const isHaUnused = model.ha?.value.services.length === 0 && model.nodes.every(({ lrm }) => lrm?.watchdog !== 'active')
  return {
    at,
    ...(hostNodePairs.length > 0 && { nodeNames: Object.fromEntries(hostNodePairs) }),
    ...(unmatched.size > 0 && {
      unmatched: Object.fromEntries(unmatched),
      ownNodeWithoutHost: ownNodes.find((node) => !hostByNode.has(node)),
    }),
    ...(formerNodes.length > 0 && { formerNodes }),
    quorate: trustedNode !== undefined,
    nodes: hostsMatching(() => true),
    members: hostsMatching(({ online }) => online === true),
    viewsDisagree: uncertaintyReason,
    haBusy: busy,
    ...(isHaStuck(model) && { isHaStuck: true }),
    fencedNodes: toHosts(fencedNodes),
    ...(selfFencing.length > 0 && { selfFencing }),
    ...(isHaUnused && { isHaUnused }),
    // The hosts whose loss would leave the cluster without quorum. Offline hosts are never listed, because they do not
    // vote.
    costsQuorum: hostsMatching(({ costsQuorum }) => costsQuorum === true),
    storageTrouble: findBlockingStorageProblem(storageModel),
    storageTroubleCauses: listStorageTroubleCauses(storageModel),
    storageTroubleByHost: storageTroubleByNode && byHost(storageTroubleByNode),
    tasks: byHost(describeCriticalTasksByNode(model)),
    cleanStops: byHost(stops),
    ...(announcedStops.length > 0 && { announcedStops: byHost(Object.fromEntries(announcedStops)) }),
    crashedHosts:
      crashes &&
      hostsMatching(
        ({ name }) => crashes[name] !== undefined && elapsedMs(crashes[name], model.at) < CRASH_RELEVANT_MS,
      ),
    inMaintenance: hostsMatching(({ inMaintenance }) => inMaintenance),
    watchdogHosts: toHosts(ownNodes),
    boots: byHost(computeBootTimes(model, reboots)),
    size: model.nodes.length,
    words: byHost(Object.fromEntries(peerReports)),
  }
}

function computeBootTimes(
  model: ClusterModel,
  reboots: LastReboots | undefined,
): NonNullable<ClusterPeerStatus['boots']> {
  const entries = model.nodes.flatMap(({ name, own }) => {
    if (own === undefined) return []
    const boot = { at: addMs(own.at, -own.value.uptimeS * 1000), readAt: own.at }
    const { cause, wasOnBattery } = findLastReboot(name, { model, reboots })?.verdict ?? {}
    const awayMs = cause === 'clean-reboot' || cause === 'update' ? reboots?.[name]?.awayMs : undefined
    const before = {
      ...(awayMs !== undefined && { rebootBeganAt: addMs(boot.at, -awayMs) }),
      ...(cause === 'clean-shutdown' && !wasOnBattery && { followsShutdown: true as const }),
    }
    return [[name, { ...boot, ...before }] as const]
  })
  return Object.fromEntries(entries)
}

/**
 * Filters `stops` (clean shutdowns and reboots) to the nodes that are not known to be online. An online node has either
 * not gone down yet or has already come back.
 */
function excludePresentNodes(stops: Readonly<Record<string, CleanStop>>, nodes: readonly NodeModel[]) {
  const presentNodes = new Set(nodes.filter(({ isPresent }) => isPresent === true).map(({ name }) => name))
  return Object.fromEntries(Object.entries(stops).filter(([node]) => !presentNodes.has(node)))
}

function latestPollTime(views: readonly { readonly at?: Instant; readonly ageMs?: number }[]): Instant | undefined {
  const polledViews = views.filter(({ at }) => at !== undefined)
  return polledViews.sort((a, b) => (a.ageMs ?? 0) - (b.ageMs ?? 0))[0]?.at
}
