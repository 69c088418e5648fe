import { memoizeByIdentity } from '../state/memoize.ts'
import { elapsedMs, type Instant } from '../time.ts'
import { areReadingsConcurrent, memberFactKey } from './change-times.ts'
import { DEFAULT_POLL_MS, isFresh } from './freshness.ts'
import type { ClusterStatus, ClusterViews, NodeView } from './types.ts'
import { type ComparableView, findViewDifferences, type ViewDifference } from './view-differences.ts'

/**
 * How far a node's view of the cluster can be trusted.
 * - `fresh`: it was read recently, and the node has quorum.
 * - `no-quorum`: it was read recently, but its data about other nodes may be outdated.
 * - `stale`: it was not read recently.
 * - `silent`: it was never read.
 */
export type ViewQuality = 'fresh' | 'no-quorum' | 'stale' | 'silent'

export type RatedView = {
  readonly node: string
  readonly viewQuality: ViewQuality
  readonly at?: Instant
  readonly ageMs?: number
  /** Whether the node reported quorum when it was read. */
  readonly quorate?: boolean
  /** The nodes that this node reported as members. */
  readonly visibleNodes: readonly string[]
}

/** The result of comparing the views of all nodes. */
export type ViewComparison = {
  readonly views: Readonly<Record<string, RatedView>>
  /** The most recently polled node that has quorum. The watchdog trusts the cluster state that this node reports. */
  readonly trustedNode?: string
  readonly differences: readonly ViewDifference[]
  /**
   * A description of the split brain, if two nodes report quorum but cannot see each other. The watchdog must not cut
   * power during a split brain.
   */
  readonly splitBrainMessage?: string
  /**
   * Explains why the cluster state from `trustedNode` may be wrong. It is set in two cases:
   *
   * - Two nodes with quorum list different members.
   * - A node without quorum sees a member that a node with quorum does not see.
   *
   * Data from a node without quorum can block a watchdog action, but it can never allow one.
   */
  readonly uncertaintyReason?: string
}

/** Compares the views of all nodes. The result does not depend on their order. */
export function compareViews(views: ClusterViews, now: Instant, pollMs = DEFAULT_POLL_MS): ViewComparison {
  const ratedViews = Object.values(views.views).map((view) => rateView(view, now, pollMs))
  ratedViews.sort((a, b) => (a.node < b.node ? -1 : 1))
  const comparables = ratedViews.flatMap((rated) => toComparableView(views.views[rated.node], rated))
  const { differences, uncertaintyReason } = findViewDifferences(comparables)
  const splitBrainMessage = detectSplitBrain(comparables)
  return {
    views: Object.fromEntries(ratedViews.map((view) => [view.node, view])),
    trustedNode: freshestQuorateNode(ratedViews),
    differences,
    splitBrainMessage,
    uncertaintyReason: splitBrainMessage ?? uncertaintyReason,
  }
}

/** Reports whether the node of `view` has reported `node` as a member. */
export function seesNode(view: RatedView, node: string): boolean {
  return toSet(view.visibleNodes).has(node)
}

function rateView({ node, status }: NodeView, now: Instant, pollMs: number): RatedView {
  if (status === undefined) return { node, viewQuality: 'silent', visibleNodes: [] }
  const { quorate } = status.value
  return {
    node,
    viewQuality: !isFresh('status', status, now, pollMs) ? 'stale' : quorate ? 'fresh' : 'no-quorum',
    at: status.at,
    ageMs: elapsedMs(status.at, now),
    quorate,
    visibleNodes: listOnlineMembers(status.value),
  }
}

const listOnlineMembers = memoizeByIdentity(({ members }: ClusterStatus): readonly string[] =>
  members.filter(({ online }) => online).map(({ name }) => name),
)
const toSet = memoizeByIdentity((names: readonly string[]): ReadonlySet<string> => new Set(names))

function freshestQuorateNode(ratedViews: readonly RatedView[]): string | undefined {
  let best: RatedView | undefined
  for (const view of ratedViews) {
    if (view.viewQuality === 'fresh' && (best === undefined || (view.ageMs ?? 0) < (best.ageMs ?? 0))) best = view
  }
  return best?.node
}

/**
 * Prepares one node's view of the cluster for comparison with the other views. Returns an empty array if the node was
 * not polled recently.
 */
function toComparableView(
  view: NodeView | undefined,
  { node, viewQuality, visibleNodes }: RatedView,
): ComparableView[] {
  const read = view?.status
  if (read === undefined || (viewQuality !== 'fresh' && viewQuality !== 'no-quorum')) return []
  return [{ node, status: read.value, quorate: read.value.quorate, visibleNodes: toSet(visibleNodes), read }]
}

function detectSplitBrain(comparables: readonly ComparableView[]): string | undefined {
  const quorate = comparables.filter((comparable) => comparable.quorate)
  const pairLabels = quorate.flatMap((a, index) =>
    quorate
      .slice(index + 1)
      .filter((b) => areDisconnected(a, b))
      .map((b) => `${a.node} and ${b.node}`),
  )
  if (pairLabels.length === 0) return undefined
  return `Split brain: nodes report quorum but cannot see each other (${pairLabels.join('; ')}).`
}

function areDisconnected(a: ComparableView, b: ComparableView): boolean {
  if (a.visibleNodes.has(b.node) || b.visibleNodes.has(a.node)) return false
  return areReadingsConcurrent(a.read, b.read, memberFactKey(b.node))
}

/**
 * Reports whether the nodes agree on the state of the cluster. Returns undefined if there are fewer than two nodes to
 * compare.
 */
export function viewsAgree(agreement: ViewComparison): boolean | undefined {
  const recentViews = Object.values(agreement.views).filter(
    ({ viewQuality }) => viewQuality === 'fresh' || viewQuality === 'no-quorum',
  )
  return recentViews.length < 2
    ? undefined
    : agreement.differences.length === 0 && agreement.splitBrainMessage === undefined
}

export const listViewsNewestFirst = memoizeByIdentity(({ views }: ViewComparison): readonly RatedView[] =>
  Object.values(views).sort((a, b) => (a.ageMs ?? 0) - (b.ageMs ?? 0)),
)
