import type { PeersView } from '../../core/state/types.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { ClusterMonitorParts } from './parts.ts'

/** How often unchanged cluster data is sent to the core again, because the safety guards reject stale data. */
const RENEW_MS = 10_000

/** Sends each cluster's view of its nodes to the core when it changes, and periodically to keep it fresh. */
export class PeersFeed {
  readonly #parts: Pick<ClusterMonitorParts, 'feeds' | 'feed'>
  #fed: string | undefined
  #fedAt: Readonly<Record<string, At>> = {}

  constructor(parts: Pick<ClusterMonitorParts, 'feeds' | 'feed'>) {
    this.#parts = parts
  }

  /** `asked` maps each monitored cluster to its number of endpoints. */
  put(asked: Readonly<Record<string, number>>, peers: Readonly<Record<string, PeersView>>): void {
    const content = JSON.stringify([asked, Object.entries(peers).map(([cluster, view]) => [cluster, undated(view)])])
    const readAt = Object.fromEntries(Object.entries(peers).flatMap(([cluster, view]) => datesOf(cluster, view)))
    if (content === this.#fed && !this.#isRenewed(readAt)) return
    this.#fed = content
    this.#fedAt = readAt
    const feeds = { ...this.#parts.feeds(), peers, peersConfigured: Object.keys(asked), peersAsked: asked }
    this.#parts.feed({ kind: 'fed', feeds })
  }

  #isRenewed(readAt: Readonly<Record<string, At>>): boolean {
    return Object.entries(readAt).some(([view, at]) => {
      const fedAt = this.#fedAt[view]
      return fedAt === undefined || elapsedMs(fedAt, at) >= RENEW_MS
    })
  }
}

/** Returns the content of a view without its timestamps. */
function undated({ at: _at, boots: _boots, words = {}, ...view }: PeersView): object {
  const said = Object.entries(words).map(([host, { at, ...word }]) => [host, at !== undefined, word])
  return { ...view, words: said }
}

function datesOf(cluster: string, { at, words = {}, boots = {} }: PeersView): [string, At][] {
  const ofHosts = Object.entries(words).flatMap(([host, word]): [string, At][] =>
    word.at === undefined ? [] : [[`${cluster}/${host}`, word.at]],
  )
  const ofBoots = Object.entries(boots).map(([host, { readAt }]): [string, At] => [`boot ${cluster}/${host}`, readAt])
  return [[cluster, at], ...ofHosts, ...ofBoots]
}
