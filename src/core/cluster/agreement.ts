import { type At, elapsedMs } from '../time.ts'
import { type Difference, differencesOf, type Sight } from './differences.ts'
import { isFresh, USUAL_POLL_MS } from './freshness.ts'
import { memberPoint, saidAtOnce } from './since.ts'
import type { ClusterViews, NodeView } from './types.ts'

/**
 * How far a node's view of the cluster can be trusted.
 * - `fresh`: it was read recently, and the node has quorum.
 * - `no-quorum`: it was read recently, but its data about other nodes may be outdated.
 * - `stale`: it was not read recently.
 * - `silent`: it was never read.
 */
export type Standing = 'fresh' | 'no-quorum' | 'stale' | 'silent'

export type JudgedView = {
  readonly node: string
  readonly standing: Standing
  readonly at?: At
  readonly ageMs?: number
  /** Whether the node reported quorum when it was read. */
  readonly quorate?: boolean
  /** The nodes that this node reported as members. */
  readonly sees: readonly string[]
}

/** The result of comparing the views of all nodes. */
export type Agreement = {
  readonly views: Readonly<Record<string, JudgedView>>
  /** The node whose view is trusted, which is the most recently read node with quorum. */
  readonly believed?: string
  readonly differences: readonly Difference[]
  /** Describes a split brain, in which two quorate views exclude each other. No power may be cut while it lasts. */
  readonly splitBrain?: string
  /**
   * The reason to doubt the trusted view: another quorate view lists different members, or a view without quorum sees a
   * node that the quorate ones do not. A view without quorum can block an action but never permit one.
   */
  readonly doubt?: string
}

/** Compares the views of all nodes. The result does not depend on their order. */
export function agree(views: ClusterViews, now: At, pollMs = USUAL_POLL_MS): Agreement {
  const judged = Object.values(views.views).map((view) => judgeView(view, now, pollMs))
  judged.sort((a, b) => (a.node < b.node ? -1 : 1))
  const sights = judged.flatMap(({ node, standing }) => sightOf(views.views[node], standing))
  const { differences, doubt } = differencesOf(sights)
  const splitBrain = splitOf(sights)
  return {
    views: Object.fromEntries(judged.map((view) => [view.node, view])),
    believed: freshest(judged),
    differences,
    splitBrain,
    doubt: splitBrain ?? doubt,
  }
}

function judgeView({ node, status }: NodeView, now: At, pollMs: number): JudgedView {
  if (status === undefined) return { node, standing: 'silent', sees: [] }
  const { quorate, members } = status.value
  return {
    node,
    standing: !isFresh('status', status, now, pollMs) ? 'stale' : quorate ? 'fresh' : 'no-quorum',
    at: status.at,
    ageMs: elapsedMs(status.at, now),
    quorate,
    sees: members.filter(({ online }) => online).map(({ name }) => name),
  }
}

function freshest(judged: readonly JudgedView[]): string | undefined {
  let best: JudgedView | undefined
  for (const view of judged) {
    if (view.standing === 'fresh' && (best === undefined || (view.ageMs ?? 0) < (best.ageMs ?? 0))) best = view
  }
  return best?.node
}

/** Prepares a view for comparison. Views that were not read recently are skipped. */
function sightOf(view: NodeView | undefined, standing: Standing): Sight[] {
  const status = view?.status?.value
  if (view?.status === undefined || status === undefined || (standing !== 'fresh' && standing !== 'no-quorum'))
    return []
  return [{ node: view.node, status, quorate: status.quorate, read: view.status }]
}

function splitOf(sights: readonly Sight[]): string | undefined {
  const quorate = sights.filter((sight) => sight.quorate)
  const pairs = quorate.flatMap((a, index) => quorate.slice(index + 1).map((b) => [a, b] as const))
  const apart = pairs.filter(
    ([a, b]) => !seesMember(a, b.node) && !seesMember(b, a.node) && saidAtOnce(a.read, b.read, memberPoint(b.node)),
  )
  if (apart.length === 0) return undefined
  const words = apart.map(([a, b]) => `${a.node} and ${b.node}`)
  return `Split brain: nodes report quorum but do not see each other (${words.join('; ')}).`
}

function seesMember({ status }: Sight, node: string): boolean {
  return status.members.some(({ name, online }) => name === node && online)
}
