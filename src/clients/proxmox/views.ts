import type { ClusterViews, NodeView, ReadError } from '../../core/cluster/types.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { EndpointState } from '../../ports/cluster.ts'
import type { EndpointPoller } from './polling/endpoint-poller.ts'
import { findForeignEndpoints } from './same-cluster.ts'

export type EndpointRoles = {
  /** The endpoints that belong to a different cluster, each with the reason. */
  readonly foreign: ReadonlyMap<EndpointPoller, ReadError>
  /** The active endpoint of each node. Other endpoints of the same node are used only if it fails. */
  readonly activeByNode: ReadonlyMap<string, EndpointPoller>
}

export function assignRoles(pollers: readonly EndpointPoller[]): EndpointRoles {
  const reported = pollers.flatMap((poller) => {
    const status = poller.reads.status?.value
    if (status === undefined) return []
    const { configuredNode } = poller
    return [{ endpoint: poller.endpoint.name, status, configuredNode }]
  })
  const sentences = findForeignEndpoints(reported)
  const foreign = new Map<EndpointPoller, ReadError>()
  const activeByNode = new Map<string, EndpointPoller>()
  for (const poller of pollers) {
    const sentence = sentences.get(poller.endpoint.name)
    const status = poller.reads.status
    if (sentence !== undefined && status !== undefined) {
      foreign.set(poller, { at: status.at, code: 'wrong-cluster', sentence })
      continue
    }
    const { node } = poller
    if (node === undefined || (status === undefined && !poller.up)) continue
    const other = activeByNode.get(node)
    if (other === undefined || (poller.up && !other.up)) activeByNode.set(node, poller)
  }
  return { foreign, activeByNode }
}

/** A node's quorum status is considered stale once it is older than this many poll intervals. */
const MAX_STATUS_AGE_POLLS = 2.5

/**
 * Chooses the endpoint that polls cluster-wide data. It keeps the current endpoint as long as that node has quorum, and
 * otherwise picks the first one with quorum. If none has quorum, any responding endpoint is used.
 */
export function chooseClusterWidePoller(
  { activeByNode }: EndpointRoles,
  before: EndpointPoller | undefined,
  now: At,
  pollMs: number,
): EndpointPoller | undefined {
  const there = [...activeByNode.values()].filter(({ up }) => up)
  const good = there.filter(({ reads: { status } }) => {
    return status?.value.quorate === true && elapsedMs(status.at, now) <= MAX_STATUS_AGE_POLLS * pollMs
  })
  const among = good.length > 0 ? good : there
  return before !== undefined && among.includes(before) ? before : among[0]
}

export function viewsOf(cluster: string, pollers: readonly EndpointPoller[], standing: EndpointRoles): ClusterViews {
  const views: Record<string, NodeView> = {}
  let ownName: string | undefined
  for (const [node, poller] of standing.activeByNode) {
    views[node] = viewOf(node, poller)
    ownName ??= poller.reads.status?.value.name
  }
  const unreached: Record<string, ReadError> = {}
  for (const poller of pollers) {
    const why = standing.foreign.get(poller) ?? (poller.reads.status === undefined ? poller.errors.status : undefined)
    if (why !== undefined) unreached[poller.endpoint.name] = why
  }
  return { cluster, views, unreached, ownName }
}

function viewOf(node: string, poller: EndpointPoller): NodeView {
  const { node: own, ...reads } = poller.reads
  return {
    node,
    endpoint: poller.endpoint.name,
    ...reads,
    own,
    errors: poller.errors,
  }
}

/** Returns the state of each endpoint, followed by the cluster members that have no endpoint. */
export function endpointsOf(pollers: readonly EndpointPoller[], standing: EndpointRoles): readonly EndpointState[] {
  const states = pollers.map((poller): EndpointState => {
    const error = standing.foreign.get(poller) ?? poller.errors.status
    return {
      endpoint: poller.endpoint.name,
      ok: poller.up && error === undefined,
      node: poller.node,
      ...(error === undefined ? {} : { lastError: { code: error.code, sentence: error.sentence } }),
    }
  })
  return [...states, ...membersWithoutEndpoint(pollers, standing)]
}

/**
 * Lists the members without an endpoint. The list is empty until every endpoint is identified, because an unidentified
 * one could belong to any member.
 */
function membersWithoutEndpoint(pollers: readonly EndpointPoller[], standing: EndpointRoles): EndpointState[] {
  if (pollers.some(({ node }) => node === undefined)) return []
  const members = new Map<string, string | undefined>()
  for (const poller of standing.activeByNode.values()) {
    for (const { name, ip } of poller.reads.status?.value.members ?? []) members.set(name, ip)
  }
  const own = new Set(pollers.map(({ node }) => node))
  return [...members]
    .filter(([node]) => !own.has(node))
    .map(([node, ip]) => ({
      endpoint: '',
      node,
      ok: false,
      lastError: {
        code: 'not-found',
        sentence:
          `${node}${ip === undefined ? '' : ` (${ip})`} is a member of the cluster but has no endpoint in the ` +
          'configuration, so it is not polled directly.',
      },
    }))
}
