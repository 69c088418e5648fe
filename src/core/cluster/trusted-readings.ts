import { elapsedMs, type Instant } from '../time.ts'
import type { ViewComparison } from './agreement.ts'
import { DEFAULT_POLL_MS, isFresh } from './freshness.ts'
import type { ClusterViews, NodeView, RelayedReadings, Section, TimedReading } from './types.ts'

/** A polled value, together with its age and the node that reported it. */
export type TrustedReading<T> = {
  readonly node: string
  readonly at: Instant
  readonly ageMs: number
  /** True if the reading is current. Otherwise it is only the last known value. */
  readonly fresh: boolean
  readonly value: T
  readonly since?: TimedReading<T>['since']
}

/** The fields of a node's view that hold polled data. The data of the `node` section is stored in the field `own`. */
export type ViewField = Exclude<Section, 'node'> | 'own'
export type ViewFieldValue<F extends ViewField> = NonNullable<NodeView[F]>['value']

export type TrustedViewContext = {
  readonly views: ClusterViews
  readonly viewComparison: ViewComparison
  readonly now: Instant
  readonly pollMs?: number
}

/**
 * Returns the newest reading of a cluster-wide field. Nodes without quorum are ignored, because their data about other
 * nodes may be outdated. The last reading from an unresponsive node is used until that reading becomes stale.
 */
export function newestTrustedReading<F extends ViewField>(
  context: TrustedViewContext,
  field: F,
): TrustedReading<ViewFieldValue<F>> | undefined {
  let best: { readonly view: NodeView; readonly ageMs: number } | undefined
  for (const view of Object.values(context.views.views)) {
    const at = view[field]?.at
    if (at === undefined || context.viewComparison.views[view.node]?.quorate !== true) continue
    const ageMs = elapsedMs(at, context.now)
    if (best === undefined || ageMs < best.ageMs) best = { view, ageMs }
  }
  return best && getNodeReading(context, best.view, field)
}

/** Returns the latest value that one particular node reported for a field. */
export function getNodeReading<F extends ViewField>(
  context: TrustedViewContext,
  view: Pick<NodeView, 'node' | ViewField>,
  field: F,
): TrustedReading<ViewFieldValue<F>> | undefined {
  const timedReading = view[field] as TimedReading<ViewFieldValue<F>> | undefined
  if (timedReading === undefined) return undefined
  const { now, pollMs = DEFAULT_POLL_MS } = context
  const fresh = isFresh(field === 'own' ? 'node' : field, timedReading, now, pollMs)
  const { at, value, since } = timedReading
  return { node: view.node, at, value, since, ageMs: elapsedMs(at, now), fresh }
}

/** Returns the latest value of a field from each node that has reported one, directly or through another node. */
export function listNodeReadings<F extends keyof RelayedReadings>(
  context: TrustedViewContext,
  field: F,
): readonly TrustedReading<ViewFieldValue<F>>[] {
  const { views, relayed = {} } = context.views
  const relayedViews = Object.entries(relayed).map(([node, readings]) => ({ node, ...readings }))
  return [...Object.values(views), ...relayedViews].flatMap((view) => getNodeReading(context, view, field) ?? [])
}
