import { formatList } from '../format.ts'
import { getRunDisplayName } from '../queries/proofs.ts'
import type { ClusterStateForUpdate, NodeForUpdate, UpdateObservation } from '../state/features/update-observation.ts'
import { HOST_STEPS } from '../state/features/updates.ts'
import type { UpdateRunEditor } from './run-editor.ts'

/**
 * A node is treated as rebooted if its uptime drops by more than this. Smaller drops are ignored, because nodes report
 * each other's uptime with different delays.
 */
const UPTIME_TOLERANCE_S = 30

/**
 * Stops the update if a node other than the current host leaves the cluster. The update may have caused that failure,
 * so it stays stopped even if the node returns. If the current host has reached the `booting` step, it is put back into
 * service before the update stops.
 *
 * The update also stops if another node's uptime drops. That node may have fenced itself and rebooted while the cluster
 * had no quorum.
 */
export function watchOtherNodes(editor: UpdateRunEditor, observation: UpdateObservation): void {
  const { host, cluster, startedAt, step, uptimes } = editor.host
  const clusterState = observation.clusterStates[cluster]
  if (
    clusterState === undefined ||
    startedAt === undefined ||
    (step === 'booting' && areOtherNodesOffline(clusterState, host))
  )
    return
  const otherNodes = clusterState.nodes.filter((node) => node.host !== host)
  if (uptimes === undefined)
    editor.setHost({ uptimes: Object.fromEntries(otherNodes.map(({ node, uptimeS }) => [node, uptimeS])) })
  const hasRebooted = ({ node, uptimeS }: NodeForUpdate) =>
    uptimeS > 0 && uptimeS + UPTIME_TOLERANCE_S < (uptimes?.[node] ?? 0)
  // An aborted update must finish its cleanup even if another node is offline. A separate alert covers that node.
  const isAborted = editor.run.abortedBy !== undefined
  const lostNodes = otherNodes.filter((node) => hasRebooted(node) || (!node.online && !isAborted))
  if (lostNodes.length === 0) return
  const sentence = `${formatList(lostNodes.map(({ node }) => node))} left the cluster during the ${getRunDisplayName(editor.run)} of ${host}.`
  if (HOST_STEPS.indexOf(step) < HOST_STEPS.indexOf('booting')) editor.stop('node-offline', sentence)
  else editor.recordDeferredProblem('node-offline', sentence)
}

/**
 * Reports whether all nodes except `host` appear offline. This can happen just after `host` boots, because it may gain
 * quorum through the QDevice before it sees the other nodes.
 */
export function areOtherNodesOffline({ nodes }: ClusterStateForUpdate, host: string): boolean {
  return nodes.length > 1 && nodes.every((node) => node.host === host || !node.online)
}
