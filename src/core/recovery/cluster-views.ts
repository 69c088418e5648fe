import { isLastingCephProblem } from '../cluster/storage-problems.ts'
import type { Draft } from '../state/draft.ts'
import { getClusterFeeds, getMeta } from '../state/initial.ts'
import type { ClusterFeeds, ClusterPeerStatus } from '../state/types.ts'
import { addMs, elapsedMs, MINUTE_MS } from '../time.ts'

/** The usual time between two polls of Ceph's health. */
const CEPH_POLL_MS = MINUTE_MS

/** Stores the latest status of each cluster, and what the guards need to remember of the earlier ones. */
export function recordClusterViews(draft: Draft, feeds: ClusterFeeds): void {
  const { peers: before, loginFailures } = getClusterFeeds(draft.state)
  const peerEntries = Object.entries(feeds.peers).map(([cluster, view]) => [
    cluster,
    withStorageHistory(draft, view, before[cluster]),
  ])
  draft.put('feeds', 'feeds', { ...feeds, loginFailures, peers: Object.fromEntries(peerEntries), key: 'feeds' })
  for (const [cluster, view] of Object.entries(feeds.peers)) {
    recordNodes(draft, cluster, view)
    forgetUndoneMaintenance(draft, view)
  }
}

/**
 * Adds the time at which a storage problem began. A host still counts as a user of the storage after HA has moved its
 * guests away and its tasks are no longer listed, until it has replied to a probe without them.
 */
function withStorageHistory(
  { state, now }: Draft,
  view: ClusterPeerStatus,
  before: ClusterPeerStatus | undefined,
): ClusterPeerStatus {
  if (view.storageTrouble === undefined) return view
  const earlierUses = (before?.storageUses ?? []).filter(({ host, cause, at }) => {
    const lastLifeAt = state.liveHosts[host]?.lastLifeAt
    const hasReplied = lastLifeAt !== undefined && elapsedMs(at, lastLifeAt) > state.policy.intervalMs
    return !hasReplied && !view.storageTroubleByHost?.[host]?.includes(cause)
  })
  const uses = Object.entries(view.storageTroubleByHost ?? {}).flatMap(([host, causes]) =>
    causes.map((cause) => ({ host, cause, at: now })),
  )
  // A host that fails between two polls cannot have filled or damaged Ceph, which may have failed just after the first.
  const since = view.storageTroubleCauses?.some(isLastingCephProblem) ? addMs(now, -CEPH_POLL_MS) : now
  return { ...view, storageUses: [...earlierUses, ...uses], storageTroubleSince: before?.storageTroubleSince ?? since }
}

/** Persists the nodes of a cluster, so that a standalone or last node is recognized after a restart while it is down. */
function recordNodes(draft: Draft, cluster: string, { size, nodes }: ClusterPeerStatus): void {
  const { clusterSizes, clusterNodes } = getMeta(draft.state)
  if (size === undefined || (clusterSizes?.[cluster] === size && clusterNodes?.[cluster]?.join() === nodes.join()))
    return
  draft.updateMeta({
    clusterSizes: { ...clusterSizes, [cluster]: size },
    clusterNodes: { ...clusterNodes, [cluster]: nodes },
  })
}

/**
 * A run that was aborted with `--force` leaves its HA maintenance to the owner. Once that has been undone, any later
 * maintenance of the node is the owner's.
 */
function forgetUndoneMaintenance(draft: Draft, { quorate, haBusy, nodes, inMaintenance }: ClusterPeerStatus): void {
  // `haBusy` is also set if the HA status is missing or stale.
  if (!quorate || haBusy !== undefined) return
  for (const run of Object.values(draft.state.updateRuns)) {
    const undone = run.ended && run.hosts.find(({ maintenance }) => maintenance)
    if (undone === undefined || !nodes.includes(undone.host) || inMaintenance.includes(undone.host)) continue
    const hosts = run.hosts.map((update) => (update === undone ? { ...update, maintenance: undefined } : update))
    draft.put('updateRuns', run.id, { ...run, hosts })
  }
}
