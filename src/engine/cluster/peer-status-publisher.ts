import type { ClusterPeerStatus } from '../../core/state/types.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import type { ClusterMonitorDeps } from './deps.ts'

/** The interval for resending unchanged cluster data to the core. The safety guards reject stale data. */
const REFRESH_INTERVAL_MS = 10_000

/**
 * Sends each cluster's node states to the core. They are sent whenever they change, and also periodically so that the
 * core does not consider them stale.
 */
export class PeerStatusPublisher {
  readonly #deps: Pick<ClusterMonitorDeps, 'feeds' | 'dispatch'>
  #lastSentContent: string | undefined
  #lastSentTimestamps: Readonly<Record<string, Instant>> = {}

  constructor(deps: Pick<ClusterMonitorDeps, 'feeds' | 'dispatch'>) {
    this.#deps = deps
  }

  /**
   * Sends the node states to the core if they have changed or are due for a refresh. `endpointCounts` maps each
   * monitored cluster to its number of API endpoints.
   */
  put(endpointCounts: Readonly<Record<string, number>>, peers: Readonly<Record<string, ClusterPeerStatus>>): void {
    const content = JSON.stringify([
      endpointCounts,
      Object.entries(peers).map(([cluster, view]) => [cluster, withoutTimestamps(view)]),
    ])
    const readAt = Object.fromEntries(Object.entries(peers).flatMap(([cluster, view]) => listTimestamps(cluster, view)))
    if (content === this.#lastSentContent && !this.#isRefreshDue(readAt)) return
    this.#lastSentContent = content
    this.#lastSentTimestamps = readAt
    const feeds = {
      ...this.#deps.feeds(),
      peers,
      peersConfigured: Object.keys(endpointCounts),
      peersAsked: endpointCounts,
    }
    this.#deps.dispatch({ kind: 'fed', feeds })
  }

  #isRefreshDue(readAt: Readonly<Record<string, Instant>>): boolean {
    return Object.entries(readAt).some(([view, at]) => {
      const sentAt = this.#lastSentTimestamps[view]
      return sentAt === undefined || elapsedMs(sentAt, at) >= REFRESH_INTERVAL_MS
    })
  }
}

/** Returns the node states that a cluster reported, without their timestamps. */
function withoutTimestamps({ at: _at, boots: _boots, words = {}, ...view }: ClusterPeerStatus): object {
  const hostReports = Object.entries(words).map(([host, { at, ...report }]) => [host, at !== undefined, report])
  return { ...view, words: hostReports }
}

function listTimestamps(cluster: string, { at, words = {}, boots = {} }: ClusterPeerStatus): [string, Instant][] {
  const hostTimestamps = Object.entries(words).flatMap(([host, report]): [string, Instant][] =>
    report.at === undefined ? [] : [[`${cluster}/${host}`, report.at]],
  )
  const bootTimestamps = Object.entries(boots).map(([host, { readAt }]): [string, Instant] => [
    `boot ${cluster}/${host}`,
    readAt,
  ])
  return [[cluster, at], ...hostTimestamps, ...bootTimestamps]
}
