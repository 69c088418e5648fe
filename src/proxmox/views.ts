import type { ClusterViews, NodeView, ReadError } from '../core/cluster/types.ts'
import { type At, elapsedMs } from '../core/time.ts'
import type { EndpointState } from '../ports/cluster.ts'
import type { EndpointPoller } from './polling/endpoint-poller.ts'
import { strangers } from './same-cluster.ts'

export type Standing = {
  /** Those whose answers are not of this cluster, with why. */
  readonly odd: ReadonlyMap<EndpointPoller, ReadError>
  /** Of each node the endpoint that speaks for it; others of the same node wait for it to fail. */
  readonly speakers: ReadonlyMap<string, EndpointPoller>
}

export function standingOf(pollers: readonly EndpointPoller[]): Standing {
  const reported = pollers.flatMap((poller) => {
    const status = poller.reads.status?.value
    if (status === undefined) return []
    const { configuredNode } = poller
    return [{ endpoint: poller.endpoint.name, status, configuredNode }]
  })
  const sentences = strangers(reported)
  const odd = new Map<EndpointPoller, ReadError>()
  const speakers = new Map<string, EndpointPoller>()
  for (const poller of pollers) {
    const sentence = sentences.get(poller.endpoint.name)
    const status = poller.reads.status
    if (sentence !== undefined && status !== undefined) {
      odd.set(poller, { at: status.at, code: 'wrong-cluster', sentence })
      continue
    }
    const { node } = poller
    if (node === undefined || (status === undefined && !poller.up)) continue
    const other = speakers.get(node)
    if (other === undefined || (poller.up && !other.up)) speakers.set(node, poller)
  }
  return { odd, speakers }
}

/** A view that old is no ground to prefer its node. */
const FRESH_POLLS = 2.5

/**
 * Whom to ask for what is the same everywhere: whoever was asked before as long as it has quorum, else the first that
 * has. Where none has, one that answers: better its word than none.
 */
export function askedOnce(
  { speakers }: Standing,
  before: EndpointPoller | undefined,
  now: At,
  pollMs: number,
): EndpointPoller | undefined {
  const there = [...speakers.values()].filter(({ up }) => up)
  const good = there.filter(({ reads: { status } }) => {
    return status?.value.quorate === true && elapsedMs(status.at, now) <= FRESH_POLLS * pollMs
  })
  const among = good.length > 0 ? good : there
  return before !== undefined && among.includes(before) ? before : among[0]
}

export function viewsOf(cluster: string, pollers: readonly EndpointPoller[], standing: Standing): ClusterViews {
  const views: Record<string, NodeView> = {}
  let ownName: string | undefined
  for (const [node, poller] of standing.speakers) {
    views[node] = viewOf(node, poller)
    ownName ??= poller.reads.status?.value.name
  }
  const unreached: Record<string, ReadError> = {}
  for (const poller of pollers) {
    const why = standing.odd.get(poller) ?? (poller.reads.status === undefined ? poller.errors.status : undefined)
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

/** Each endpoint, and members of the cluster that have none. */
export function endpointsOf(pollers: readonly EndpointPoller[], standing: Standing): readonly EndpointState[] {
  const states = pollers.map((poller): EndpointState => {
    const error = standing.odd.get(poller) ?? poller.errors.status
    return {
      endpoint: poller.endpoint.name,
      ok: poller.up && error === undefined,
      node: poller.node,
      ...(error === undefined ? {} : { lastError: { code: error.code, sentence: error.sentence } }),
    }
  })
  return [...states, ...withoutEndpoint(pollers, standing)]
}

/** Reported only once each endpoint has said which node it is: until then one of them may be the missing one's. */
function withoutEndpoint(pollers: readonly EndpointPoller[], standing: Standing): EndpointState[] {
  if (pollers.some(({ node }) => node === undefined)) return []
  const members = new Map<string, string | undefined>()
  for (const poller of standing.speakers.values()) {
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
          `${node}${ip === undefined ? '' : ` (${ip})`} is a member of the cluster and has no endpoint in the ` +
          'configuration: its view of the cluster is not read.',
      },
    }))
}
