import type { PeersView } from '../../core/state/types.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { ClusterMonitorParts } from './parts.ts'

/** How often unchanged cluster data is sent to the core again, because the safety guards reject stale data. */
const REFRESH_INTERVAL_MS = 10_000

/**
 * Sends the node states that each cluster reports to the core whenever they change, and also periodically so that they
 * do not become stale.
 */
export class PeersFeed {
  readonly #parts: Pick<ClusterMonitorParts, 'feeds' | 'feed'>
  #lastSentContent: string | undefined
  #lastSentTimestamps: Readonly<Record<string, At>> = {}

  constructor(parts: Pick<ClusterMonitorParts, 'feeds' | 'feed'>) {
    this.#parts = parts
  }

  /**
   * Sends the node states to the core if they have changed or are due for a refresh. `asked` maps each monitored
   * cluster to its number of API endpoints.
   */
  put(asked: Readonly<Record<string, number>>, peers: Readonly<Record<string, PeersView>>): void {
    const content = JSON.stringify([
      asked,
      Object.entries(peers).map(([cluster, view]) => [cluster, withoutTimestamps(view)]),
    ])
    const readAt = Object.fromEntries(Object.entries(peers).flatMap(([cluster, view]) => timestampsOf(cluster, view)))
    if (content === this.#lastSentContent && !this.#isRefreshDue(readAt)) return
    this.#lastSentContent = content
    this.#lastSentTimestamps = readAt
    const feeds = { ...this.#parts.feeds(), peers, peersConfigured: Object.keys(asked), peersAsked: asked }
    this.#parts.feed({ kind: 'fed', feeds })
  }

  #isRefreshDue(readAt: Readonly<Record<string, At>>): boolean {
    return Object.entries(readAt).some(([view, at]) => {
      const fedAt = this.#lastSentTimestamps[view]
      return fedAt === undefined || elapsedMs(fedAt, at) >= REFRESH_INTERVAL_MS
    })
  }
}

/** Returns the node states that a cluster reported, without their timestamps. */
function withoutTimestamps({ at: _at, boots: _boots, words = {}, ...view }: PeersView): object {
  const said = Object.entries(words).map(([host, { at, ...word }]) => [host, at !== undefined, word])
  return { ...view, words: said }
}

function timestampsOf(cluster: string, { at, words = {}, boots = {} }: PeersView): [string, At][] {
  const ofHosts = Object.entries(words).flatMap(([host, word]): [string, At][] =>
    word.at === undefined ? [] : [[`${cluster}/${host}`, word.at]],
  )
  const ofBoots = Object.entries(boots).map(([host, { readAt }]): [string, At] => [`boot ${cluster}/${host}`, readAt])
  return [[cluster, at], ...ofHosts, ...ofBoots]
}
