import { type At, elapsedMs } from '../time.ts'
import type { ViewComparison } from './agreement.ts'
import { DEFAULT_POLL_MS, isFresh } from './freshness.ts'
import type { ClusterViews, NodeView, Section, TimedReading } from './types.ts'

/** A reading that is trusted for the whole cluster, and the node that reported it. */
export type TrustedReading<T> = {
  readonly node: string
  readonly at: At
  readonly ageMs: number
  /** True if the reading is current. Otherwise it is only the last known value. */
  readonly fresh: boolean
  readonly value: T
  readonly since?: TimedReading<T>['since']
}

/** The fields of a node's view that hold polled data. The data of the `node` section is stored in the field `own`. */
export type ViewField = Exclude<Section, 'node'> | 'own'
export type ViewFieldValue<F extends ViewField> = NonNullable<NodeView[F]>['value']

export type ViewContext = {
  readonly views: ClusterViews
  readonly agreement: ViewComparison
  readonly now: At
  readonly pollMs?: number
}

/**
 * Returns the newest reading of a cluster-wide field. Nodes without quorum are ignored, because their data about other
 * nodes may be outdated. If a node has stopped responding, its last reading is still used until it becomes stale.
 */
export function newestTrustedReading<F extends ViewField>(
  asked: ViewContext,
  field: F,
): TrustedReading<ViewFieldValue<F>> | undefined {
  let best: TrustedReading<ViewFieldValue<F>> | undefined
  for (const view of Object.values(asked.views.views)) {
    if (asked.agreement.views[view.node]?.quorate !== true) continue
    const reading = readingOfNode(asked, view, field)
    if (reading !== undefined && (best === undefined || reading.ageMs < best.ageMs)) best = reading
  }
  return best
}

/** Returns the latest value that one particular node reported for a field. */
export function readingOfNode<F extends ViewField>(
  asked: ViewContext,
  view: NodeView,
  field: F,
): TrustedReading<ViewFieldValue<F>> | undefined {
  const read = view[field] as TimedReading<ViewFieldValue<F>> | undefined
  if (read === undefined) return undefined
  const { now, pollMs = DEFAULT_POLL_MS } = asked
  const fresh = isFresh(field === 'own' ? 'node' : field, read, now, pollMs)
  return { node: view.node, ...read, ageMs: elapsedMs(read.at, now), fresh }
}
