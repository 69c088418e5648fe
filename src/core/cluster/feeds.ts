import type { PeersView } from '../state/types.ts'
import { type At, later } from '../time.ts'
import type { CleanStop } from './clean-stops.ts'
import { DEFAULT_POLL_MS } from './freshness.ts'
import { haTransition } from './ha-transition.ts'
import { type ClusterHost, hostsByNode, unmatchedHosts } from './matching.ts'
import { buildClusterModel } from './model.ts'
import type { ClusterModel, GuestModel, NodeModel } from './model-types.ts'
import { peerReportOn } from './peer-reports.ts'
import { blockingStorageProblem } from './storage-trouble.ts'
import type { ClusterViews } from './types.ts'
import { uninterruptibleTasks } from './uncut-tasks.ts'

/**
 * Additional inputs, including each node's intentional shutdown or reboot as detected from its journal or from the
 * cluster state.
 */
export type PeersOptions = { readonly cleanStops?: Readonly<Record<string, CleanStop>>; readonly pollMs?: number }
export type PeersSources = PeersOptions & {
  readonly views: ClusterViews
  /** The hosts that are not configured in any monitored cluster. */
  readonly outsiders?: readonly ClusterHost[]
}

/**
 * Returns the cluster state that the power cycle safety checks use, or undefined until a node has reported its status.
 */
export function peersView(
  views: ClusterViews,
  hosts: readonly ClusterHost[],
  ownAddresses: readonly string[],
  now: At,
  beside: PeersOptions = {},
): PeersView | undefined {
  return peersViewFromModel(buildClusterModel(views, now, beside.pollMs ?? DEFAULT_POLL_MS), hosts, ownAddresses, {
    ...beside,
    views,
  })
}

export function peersViewFromModel(
  model: ClusterModel,
  hosts: readonly ClusterHost[],
  ownAddresses: readonly string[],
  { cleanStops = {}, views: raw, outsiders }: PeersSources,
): PeersView | undefined {
  const { views, believed, doubt } = model.agreement
  const at = believed === undefined ? latestPollTime(Object.values(views)) : views[believed]?.at
  if (at === undefined) return undefined
  const hostOf = hostsByNode(model.nodes, hosts)
  const toHosts = (nodes: readonly string[]) => nodes.flatMap((node) => hostOf.get(node) ?? [])
  const byHost = <T>(ofNodes: Readonly<Record<string, T>>): Readonly<Record<string, T>> =>
    Object.fromEntries(Object.entries(ofNodes).flatMap(([node, value]) => toHosts([node]).map((host) => [host, value])))
  const named = (is: (node: NodeModel) => boolean) => toHosts(model.nodes.filter(is).map(({ name }) => name))
  const { busy, fenced } = haTransition(model)
  const stops = cleanStopsOfAbsentNodes(cleanStops, model.nodes)
  const isStopped = (node: string) => stops[node]?.kind === 'shut-down'
  const words = model.nodes.map(({ name }) => [
    name,
    peerReportOn(name, model, raw, (node) => hostOf.get(node), isStopped),
  ])
  const renamed = [...hostOf].filter(([node, host]) => node !== host).map(([node, host]) => [host, node])
  const unmatched = unmatchedHosts(model, hosts, outsiders)
  const ownNodes = model.guests.filter((guest) => isWatchdogGuest(guest, ownAddresses)).map(({ node }) => node)
  return {
    at,
    ...(renamed.length > 0 && { nodeNames: Object.fromEntries(renamed) }),
    ...(unmatched.size > 0 && {
      unmatched: Object.fromEntries(unmatched),
      ownNodeWithoutHost: ownNodes.find((node) => !hostOf.has(node)),
    }),
    quorate: believed !== undefined,
    nodes: named(() => true),
    members: named(({ online }) => online === true),
    viewsDisagree: doubt,
    haBusy: busy,
    fencedNodes: toHosts(fenced),
    // This lists only online nodes, because an offline node has no vote to lose.
    costsQuorum: named(({ costsQuorum }) => costsQuorum === true),
    storageTrouble: blockingStorageProblem(model),
    tasks: byHost(uninterruptibleTasks(model)),
    cleanStops: byHost(stops),
    inMaintenance: named(({ inMaintenance }) => inMaintenance),
    carriesUs: toHosts(ownNodes),
    boots: byHost(bootTimesOf(model.nodes)),
    size: model.nodes.length,
    words: byHost(Object.fromEntries(words)),
  }
}

function bootTimesOf(nodes: readonly NodeModel[]): NonNullable<PeersView['boots']> {
  const reported = nodes.flatMap(({ name, own }) => {
    if (own === undefined) return []
    return [[name, { at: later(own.at, -own.value.uptimeS * 1000), readAt: own.at }] as const]
  })
  return Object.fromEntries(reported)
}

/**
 * Removes the recorded shutdowns and reboots of nodes that are online, because those nodes have either not stopped yet
 * or are already back.
 */
function cleanStopsOfAbsentNodes(stops: Readonly<Record<string, CleanStop>>, nodes: readonly NodeModel[]) {
  const there = new Set(nodes.filter(({ isThere }) => isThere === true).map(({ name }) => name))
  return Object.fromEntries(Object.entries(stops).filter(([node]) => !there.has(node)))
}

function latestPollTime(views: readonly { readonly at?: At; readonly ageMs?: number }[]): At | undefined {
  const reported = views.filter(({ at }) => at !== undefined)
  return reported.sort((a, b) => (a.ageMs ?? 0) - (b.ageMs ?? 0))[0]?.at
}

/**
 * Reports whether a guest runs this watchdog. Stopped guests are excluded, because a clone or an old copy may have the
 * same address.
 */
export function isWatchdogGuest(
  { addresses, running, template }: GuestModel,
  ownAddresses: readonly string[],
): boolean {
  return !template && running !== false && addresses.some((address) => ownAddresses.includes(address))
}
