import type { Elsewhere, PeersWord } from '../state/types.ts'
import { elapsedMs } from '../time.ts'
import type { JudgedView } from './agreement.ts'
import { expectedVotes } from './margin.ts'
import type { ClusterModel } from './model-types.ts'
import { memberPoint, WATCHED } from './since.ts'
import type { ClusterViews, NodeView } from './types.ts'

/** One that was away for so long when quorum was lost is not on its way back just then. */
const LONG_AWAY_MS = 600_000

/** What the other nodes say of `node`. `hostOf` gives our name of a node, `stopped` those that were shut down cleanly. */
export function wordOn(
  node: string,
  model: ClusterModel,
  views: ClusterViews,
  hostOf: (node: string) => string | undefined,
  stopped: (node: string) => boolean,
): PeersWord {
  const others = Object.values(model.agreement.views).filter((view) => view.node !== node)
  const quorate = others.filter(({ standing }) => standing === 'fresh')
  const heard = quorate.length > 0 ? quorate : others.filter(({ standing }) => standing === 'no-quorum')
  const newest = heard.toSorted((a, b) => (a.ageMs ?? 0) - (b.ageMs ?? 0))[0]
  const isLost = quorate.length === 0 && heard.length > 0
  const rivals = isLost ? elsewhere(node, heard, model, views, hostOf, stopped) : undefined
  return {
    at: newest?.at,
    quorate: quorate.length > 0,
    seenBy: heard.filter(({ sees }) => sees.includes(node)).map((view) => view.node),
    elsewhere: rivals,
  }
}

/**
 * Those that answer have no quorum. That is honest as long as nobody else can have it: then whoever is missing has lost
 * it, too, and only somebody's return brings it back. If the rest could, these may be the ones that are cut off.
 */
function elsewhere(
  node: string,
  heard: readonly JudgedView[],
  { nodes }: ClusterModel,
  { views }: ClusterViews,
  hostOf: (node: string) => string | undefined,
  stopped: (node: string) => boolean,
): Elsewhere | undefined {
  const all = Object.values(views)
  const witnesses = heard.flatMap((view) => views[view.node] ?? [])
  // Before these are read nobody knows who votes.
  if (!all.some((view) => isRead(view, 'votes')) || !witnesses.every((view) => isRead(view, 'qdevice')))
    return undefined
  // Both stand in corosync.conf: without quorum it is as good as with it.
  const votes = all.flatMap((view) => view.votes ?? []).toSorted((a, b) => elapsedMs(a.at, b.at))[0]?.value ?? []
  const device = all.flatMap(({ qdevice }) => qdevice?.value ?? []).find(({ state }) => state !== 'none')
  const names = new Set([...nodes.map(({ name }) => name), ...votes.map((each) => each.node)])
  const { neededVotes, votesOf, qdeviceVotes } = expectedVotes([...names], votes, device)
  // Whoever does not even see a node that answers us says little of one that does not.
  const isThere = (name: string) => heard.every(({ node: own, sees }) => own === name || sees.includes(name))
  const isOff = (name: string) => stopped(name) || witnesses.some((view) => wasLongAway(view, name))
  const missing = [...names].filter((name) => name === node || !isThere(name))
  const hosts: Record<string, number> = {}
  const others: Record<string, number> = {}
  const awayBefore: string[] = []
  for (const name of missing) {
    const host = hostOf(name)
    const wasOff = name !== node && isOff(name)
    if (host !== undefined) hosts[host] = votesOf(name)
    else if (!wasOff) others[name] = votesOf(name)
    if (host !== undefined && wasOff) awayBefore.push(host)
  }
  // It votes for nobody where everybody had lost it when they last spoke.
  const rest = missing.filter((name) => name === node || !isOff(name))
  const isLost = [...witnesses, ...rest.map((name) => views[name])].every(hasNoQdevice)
  if (device !== undefined && !isLost) others['the QDevice'] = qdeviceVotes
  return { neededVotes, hosts, awayBefore, others }
}

/** A version that does not support it counts as read. */
function isRead(view: NodeView, section: 'votes' | 'qdevice'): boolean {
  return view[section] !== undefined || view.errors[section]?.code === 'not-supported'
}

function hasNoQdevice(view: NodeView | undefined): boolean {
  return view?.qdevice !== undefined && ['none', 'failed'].includes(view.qdevice.value.state)
}

/** By a witness that has watched it being away long before it lost quorum itself. */
function wasLongAway({ status }: NodeView, name: string): boolean {
  const lostAt = status?.since?.quorum
  const awayAt = status?.since?.[memberPoint(name)] ?? status?.since?.[WATCHED]
  if (status?.value.quorate !== false || lostAt === undefined || awayAt === undefined) return false
  return elapsedMs(awayAt, lostAt) >= LONG_AWAY_MS
}
