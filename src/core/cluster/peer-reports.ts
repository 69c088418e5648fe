import type { PeerReports, UnreachableVotes } from '../state/types.ts'
import { elapsedMs } from '../time.ts'
import { listViewsNewestFirst, type RatedView, seesNode } from './agreement.ts'
import { FIRST_READ_KEY, memberFactKey } from './change-times.ts'
import type { ClusterModel } from './model-types.ts'
import { computeExpectedVotes } from './quorum-margin.ts'
import type { ClusterViews, NodeView } from './types.ts'

/**
 * Without quorum, an unreachable node may be either off or on the other side of a network partition. The node is
 * assumed to be off if it went offline at least this long before quorum was lost.
 */
const ASSUME_OFFLINE_AFTER_MS = 600_000

/**
 * Summarizes what the other nodes report about `node`. `getHost` maps a node to its configured host, and
 * `isCleanlyStopped` reports whether a node was shut down cleanly.
 */
export function summarizePeerReports(
  node: string,
  model: ClusterModel,
  views: ClusterViews,
  getHost: (node: string) => string | undefined,
  isCleanlyStopped: (node: string) => boolean,
): PeerReports {
  const peerViews = Object.values(model.viewComparison.views).filter((view) => view.node !== node)
  const quorateViews = peerViews.filter(({ viewQuality }) => viewQuality === 'fresh')
  const respondingViews =
    quorateViews.length > 0 ? quorateViews : peerViews.filter(({ viewQuality }) => viewQuality === 'no-quorum')
  const newest = listViewsNewestFirst(model.viewComparison).find((view) => respondingViews.includes(view))
  const isQuorumLost = quorateViews.length === 0 && respondingViews.length > 0
  const unreachableVotes = isQuorumLost
    ? countUnreachableVotes(node, respondingViews, model, views, getHost, isCleanlyStopped)
    : undefined
  return {
    at: newest?.at,
    quorate: quorateViews.length > 0,
    seenBy: respondingViews.filter((view) => seesNode(view, node)).map((view) => view.node),
    elsewhere: unreachableVotes,
  }
}

/**
 * Counts the votes of the unreachable nodes when none of the responding nodes has quorum. With enough votes, the
 * unreachable nodes may have quorum on the other side of a network partition. With too few, no part of the cluster has
 * quorum.
 */
function countUnreachableVotes(
  node: string,
  respondingViews: readonly RatedView[],
  { nodes }: ClusterModel,
  { views }: ClusterViews,
  getHost: (node: string) => string | undefined,
  isCleanlyStopped: (node: string) => boolean,
): UnreachableVotes | undefined {
  const nodeViews = Object.values(views)
  const respondingNodeViews = respondingViews.flatMap((view) => views[view.node] ?? [])
  // The votes cannot be counted until the vote configuration and the QDevice status have been read.
  if (
    !nodeViews.some((view) => isSectionRead(view, 'votes')) ||
    !respondingNodeViews.every((view) => isSectionRead(view, 'qdevice'))
  )
    return undefined
  // The votes of the nodes and of the QDevice come from corosync.conf, so they are valid even without quorum.
  const votes = nodeViews.flatMap((view) => view.votes ?? []).toSorted((a, b) => elapsedMs(a.at, b.at))[0]?.value ?? []
  const device = nodeViews.flatMap(({ qdevice }) => qdevice?.value ?? []).find(({ state }) => state !== 'none')
  const names = new Set([...nodes.map(({ name }) => name), ...votes.map((entry) => entry.node)])
  const { neededVotes, votesOf, qdeviceVotes } = computeExpectedVotes([...names], votes, device)
  // A node is treated as present only if all responding nodes list it as a member. Otherwise it may be on the other
  // side of a network partition.
  const isPresent = (name: string) => respondingViews.every((view) => view.node === name || seesNode(view, name))
  const isOff = (name: string) =>
    isCleanlyStopped(name) || respondingNodeViews.some((view) => wasOfflineBeforeQuorumLoss(view, name))
  const missingNodes = [...names].filter((name) => name === node || !isPresent(name))
  const hosts: Record<string, number> = {}
  const others: Record<string, number> = {}
  const awayBefore: string[] = []
  for (const name of missingNodes) {
    const host = getHost(name)
    const wasOff = name !== node && isOff(name)
    if (host !== undefined) hosts[host] = votesOf(name)
    else if (!wasOff) others[name] = votesOf(name)
    if (host !== undefined && wasOff) awayBefore.push(host)
  }
  // Count the QDevice's votes only if a running node could still be connected to the QDevice. An unreachable node is
  // assumed to have the QDevice state that it last reported.
  const possiblyRunningNodes = missingNodes.filter((name) => name === node || !isOff(name))
  const isQdeviceLost = [...respondingNodeViews, ...possiblyRunningNodes.map((name) => views[name])].every(hasNoQdevice)
  if (device !== undefined && !isQdeviceLost) others['the QDevice'] = qdeviceVotes
  return { neededVotes, hosts, awayBefore, others }
}

/**
 * Reports whether the vote configuration or QDevice status (selected by `section`) has been read from a node. Also
 * returns true if the node's Proxmox version does not provide that data.
 */
function isSectionRead(view: NodeView, section: 'votes' | 'qdevice'): boolean {
  return view[section] !== undefined || view.errors[section]?.code === 'not-supported'
}

function hasNoQdevice(view: NodeView | undefined): boolean {
  return view?.qdevice !== undefined && ['none', 'failed'].includes(view.qdevice.value.state)
}

/**
 * Reports whether node `name` went offline at least `ASSUME_OFFLINE_AFTER_MS` before quorum was lost, according to the
 * given view.
 */
function wasOfflineBeforeQuorumLoss({ status }: NodeView, name: string): boolean {
  const quorumLostAt = status?.since?.quorum
  const offlineAt = status?.since?.[memberFactKey(name)] ?? status?.since?.[FIRST_READ_KEY]
  if (status?.value.quorate !== false || quorumLostAt === undefined || offlineAt === undefined) return false
  return elapsedMs(offlineAt, quorumLostAt) >= ASSUME_OFFLINE_AFTER_MS
}
