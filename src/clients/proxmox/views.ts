import type { ClusterViews, NodeView, ReadError } from '../../core/cluster/types.ts'
import { elapsedMs, type Instant, isReached } from '../../core/time.ts'
import type { EndpointState } from '../../ports/cluster.ts'
import { findForeignEndpoints } from './foreign-endpoints.ts'
import type { EndpointPoller } from './polling/endpoint-poller.ts'
import type { SectionReadings } from './polling/section.ts'

export type EndpointRoles = {
  /** Maps each endpoint that belongs to a different cluster to an error that describes the mismatch. */
  readonly foreignEndpoints: ReadonlyMap<EndpointPoller, ReadError>
  /**
   * The active endpoint of each node. If a node has several endpoints, the others are used only when the active one
   * fails.
   */
  readonly activePollersByNode: ReadonlyMap<string, EndpointPoller>
}

export function assignRoles(pollers: readonly EndpointPoller[]): EndpointRoles {
  const statuses = pollers.flatMap((poller) => {
    const status = poller.readings.status?.value
    if (status === undefined) return []
    const { configuredNode } = poller
    return [{ endpoint: poller.endpoint.name, status, configuredNode }]
  })
  const foreignReasons = findForeignEndpoints(statuses)
  const foreignEndpoints = new Map<EndpointPoller, ReadError>()
  const activePollersByNode = new Map<string, EndpointPoller>()
  for (const poller of pollers) {
    const sentence = foreignReasons.get(poller.endpoint.name)
    const status = poller.readings.status
    if (sentence !== undefined && status !== undefined) {
      foreignEndpoints.set(poller, { at: status.at, code: 'wrong-cluster', sentence })
      continue
    }
    const { node } = poller
    if (node === undefined || (status === undefined && !poller.up)) continue
    const activePoller = activePollersByNode.get(node)
    if (activePoller === undefined || (poller.up && !activePoller.up)) activePollersByNode.set(node, poller)
  }
  return { foreignEndpoints, activePollersByNode }
}

/**
 * Lists the cluster members that have no endpoint, or whose endpoint has never responded. The list is empty until the
 * first request to every endpoint has ended.
 */
export function listUnreachedMembers(
  pollers: readonly EndpointPoller[],
  { activePollersByNode }: EndpointRoles,
): readonly string[] {
  if (pollers.some(({ readings, errors }) => (readings.status ?? errors.status) === undefined)) return []
  const unreached = new Set<string>()
  for (const { readings } of activePollersByNode.values())
    for (const { name } of readings.status?.value.members ?? []) if (!activePollersByNode.has(name)) unreached.add(name)
  return [...unreached]
}

/** A node's quorum status is considered stale once it is older than this many poll intervals. */
const MAX_STATUS_AGE_POLLS = 2.5

/**
 * Chooses the endpoint that polls cluster-wide data. The current endpoint is kept as long as its node has quorum.
 * Otherwise, the first endpoint with quorum is chosen. If no endpoint has quorum, any responding endpoint is used.
 */
export function chooseClusterWidePoller(
  { activePollersByNode }: EndpointRoles,
  current: EndpointPoller | undefined,
  now: Instant,
  pollMs: number,
): EndpointPoller | undefined {
  const hasQuorum = ({ readings: { status } }: EndpointPoller) =>
    status?.value.quorate === true && elapsedMs(status.at, now) <= MAX_STATUS_AGE_POLLS * pollMs
  if (current?.up && hasQuorum(current) && activePollersByNode.get(current.node ?? '') === current) return current
  const reachablePollers = [...activePollersByNode.values()].filter(({ up }) => up)
  const quoratePollers = reachablePollers.filter(hasQuorum)
  const candidates = quoratePollers.length > 0 ? quoratePollers : reachablePollers
  return current !== undefined && candidates.includes(current) ? current : candidates[0]
}

/** A list of guests is shared for this part of the poll interval. By default, that is the interval of the checks. */
const SHARED_RESOURCES_POLLS = 1 / 3

/**
 * Returns a list of guests that another node has just sent and that `poller` can use instead of requesting its own.
 * Nodes with quorum send the same list. It must be newer than the last change of membership that `poller` has seen.
 */
export function findSharedResources(
  { activePollersByNode }: EndpointRoles,
  poller: EndpointPoller,
  now: Instant,
  pollMs: number,
): SectionReadings['resources'] {
  const isUsable = ({ up, readings, errors }: EndpointPoller) =>
    up && readings.status?.value.quorate === true && errors.status === undefined && errors.resources === undefined
  if (!isUsable(poller) || poller.readings.resources === undefined) return undefined
  const changeTimes = Object.values(poller.readings.status?.since ?? {})
  return [...activePollersByNode.values()]
    .flatMap((other) => (isUsable(other) ? (other.readings.resources ?? []) : []))
    .find(
      ({ at }) =>
        elapsedMs(at, now) < SHARED_RESOURCES_POLLS * pollMs &&
        changeTimes.every((changedAt) => isReached(changedAt, at)),
    )
}

export function collectClusterViews(
  cluster: string,
  pollers: readonly EndpointPoller[],
  roles: EndpointRoles,
): ClusterViews {
  const views: Record<string, NodeView> = {}
  let ownName: string | undefined
  for (const [node, poller] of roles.activePollersByNode) {
    views[node] = buildNodeView(node, poller)
    ownName ??= poller.readings.status?.value.name
  }
  const unreached: Record<string, ReadError> = {}
  for (const poller of pollers) {
    const error =
      roles.foreignEndpoints.get(poller) ?? (poller.readings.status === undefined ? poller.errors.status : undefined)
    if (error !== undefined) unreached[poller.endpoint.name] = error
  }
  return { cluster, views, unreached, ownName }
}

/** The views are collected after each response, which changes only one of them. */
const viewsByReadings = new WeakMap<SectionReadings, NodeView>()

function buildNodeView(node: string, poller: EndpointPoller): NodeView {
  const cached = viewsByReadings.get(poller.readings)
  if (cached?.errors === poller.errors && cached.node === node) return cached
  const { node: own, ...reads } = poller.readings
  const view = { node, endpoint: poller.endpoint.name, ...reads, own, errors: poller.errors }
  viewsByReadings.set(poller.readings, view)
  return view
}

/** Returns the state of each endpoint, followed by the cluster members that have no endpoint. */
export function listEndpointStates(pollers: readonly EndpointPoller[], roles: EndpointRoles): readonly EndpointState[] {
  const states = pollers.map((poller): EndpointState => {
    const error = roles.foreignEndpoints.get(poller) ?? poller.errors.status
    return {
      endpoint: poller.endpoint.name,
      ok: poller.up && error === undefined,
      node: poller.node,
      ...(error === undefined ? {} : { lastError: { code: error.code, sentence: error.sentence } }),
    }
  })
  return [...states, ...listMembersWithoutEndpoint(pollers, roles)]
}

/**
 * Lists the cluster members that have no endpoint. Returns an empty list if any endpoint's node name is still unknown,
 * because that endpoint could belong to any member.
 */
function listMembersWithoutEndpoint(pollers: readonly EndpointPoller[], roles: EndpointRoles): EndpointState[] {
  if (pollers.some(({ node }) => node === undefined)) return []
  const members = new Map<string, string | undefined>()
  for (const poller of roles.activePollersByNode.values()) {
    for (const { name, ip } of poller.readings.status?.value.members ?? []) members.set(name, ip)
  }
  const polledNodes = new Set(pollers.map(({ node }) => node))
  return [...members]
    .filter(([node]) => !polledNodes.has(node))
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
