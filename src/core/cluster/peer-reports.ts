import type { PeerReports, UnseenVotes } from '../state/types.ts'
import { elapsedMs } from '../time.ts'
import type { RatedView } from './agreement.ts'
import { expectedVotes } from './margin.ts'
import type { ClusterModel } from './model-types.ts'
import { FIRST_READ_KEY, memberFactKey } from './since.ts'
import type { ClusterViews, NodeView } from './types.ts'

/** If a node had been offline this long when quorum was lost, it is assumed to still be offline. */
const LONG_OFFLINE_MS = 600_000

/**
 * Summarizes what the other nodes report about `node`. `hostOf` maps a node to its configured host, and `stopped`
 * reports whether a node was shut down cleanly.
 */
export function peerReportOn(
  node: string,
  model: ClusterModel,
  views: ClusterViews,
  hostOf: (node: string) => string | undefined,
  stopped: (node: string) => boolean,
): PeerReports {
  const others = Object.values(model.agreement.views).filter((view) => view.node !== node)
  const quorate = others.filter(({ standing }) => standing === 'fresh')
  const heard = quorate.length > 0 ? quorate : others.filter(({ standing }) => standing === 'no-quorum')
  const newest = heard.toSorted((a, b) => (a.ageMs ?? 0) - (b.ageMs ?? 0))[0]
  const isLost = quorate.length === 0 && heard.length > 0
  const rivals = isLost ? countUnseenVotes(node, heard, model, views, hostOf, stopped) : undefined
  return {
    at: newest?.at,
    quorate: quorate.length > 0,
    seenBy: heard.filter(({ sees }) => sees.includes(node)).map((view) => view.node),
    elsewhere: rivals,
  }
}

/**
 * Counts the votes of the unreachable nodes when no responding node has quorum. If those votes cannot form a quorum
 * either, the whole cluster has lost it until a node returns. If they can, the responding nodes may be the isolated
 * side.
 */
function countUnseenVotes(
  node: string,
  heard: readonly RatedView[],
  { nodes }: ClusterModel,
  { views }: ClusterViews,
  hostOf: (node: string) => string | undefined,
  stopped: (node: string) => boolean,
): UnseenVotes | undefined {
  const all = Object.values(views)
  const witnesses = heard.flatMap((view) => views[view.node] ?? [])
  // The votes cannot be counted until the vote configuration and the QDevice status have been read.
  if (!all.some((view) => isSectionRead(view, 'votes')) || !witnesses.every((view) => isSectionRead(view, 'qdevice')))
    return undefined
  // The votes of the nodes and of the QDevice come from corosync.conf, so they are valid even without quorum.
  const votes = all.flatMap((view) => view.votes ?? []).toSorted((a, b) => elapsedMs(a.at, b.at))[0]?.value ?? []
  const device = all.flatMap(({ qdevice }) => qdevice?.value ?? []).find(({ state }) => state !== 'none')
  const names = new Set([...nodes.map(({ name }) => name), ...votes.map((each) => each.node)])
  const { neededVotes, votesOf, qdeviceVotes } = expectedVotes([...names], votes, device)
  // A node counts as present only if all responding nodes see it. Otherwise it may be on the other side of a network
  // partition.
  const isThere = (name: string) => heard.every(({ node: own, sees }) => own === name || sees.includes(name))
  const isOff = (name: string) => stopped(name) || witnesses.some((view) => wasOfflineBeforeQuorumLoss(view, name))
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
  // The QDevice's votes are left out if every node that may still be running last reported having no connection to the
  // QDevice.
  const rest = missing.filter((name) => name === node || !isOff(name))
  const isLost = [...witnesses, ...rest.map((name) => views[name])].every(hasNoQdevice)
  if (device !== undefined && !isLost) others['the QDevice'] = qdeviceVotes
  return { neededVotes, hosts, awayBefore, others }
}

/** Reports whether a section has been read. A section that the Proxmox version does not support counts as read. */
function isSectionRead(view: NodeView, section: 'votes' | 'qdevice'): boolean {
  return view[section] !== undefined || view.errors[section]?.code === 'not-supported'
}

function hasNoQdevice(view: NodeView | undefined): boolean {
  return view?.qdevice !== undefined && ['none', 'failed'].includes(view.qdevice.value.state)
}

/** Reports whether the polled node saw the named node go offline long before it lost quorum itself. */
function wasOfflineBeforeQuorumLoss({ status }: NodeView, name: string): boolean {
  const lostAt = status?.since?.quorum
  const awayAt = status?.since?.[memberFactKey(name)] ?? status?.since?.[FIRST_READ_KEY]
  if (status?.value.quorate !== false || lostAt === undefined || awayAt === undefined) return false
  return elapsedMs(awayAt, lostAt) >= LONG_OFFLINE_MS
}
