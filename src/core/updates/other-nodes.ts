import { list } from '../phrase.ts'
import { runNameOf } from '../queries/proofs.ts'
import type { UpdateClusterState, UpdateNode, UpdateObservation } from '../state/features/update-observation.ts'
import { HOST_STEPS } from '../state/features/updates.ts'
import type { UpdateRunEditor } from './run-edit.ts'

/** The tolerance for comparing uptimes, because nodes report each other's uptime with different delays. */
const UPTIME_SLACK_S = 30

/**
 * Stops the run when another node leaves the cluster. The update may be the cause, so the run stays stopped if the node
 * returns. A node that fenced itself while the cluster had no quorum is detected by its uptime.
 */
export function watchOtherNodes(edit: UpdateRunEditor, observation: UpdateObservation): void {
  const { host, cluster, startedAt, step, uptimes } = edit.host
  const site = observation.sites[cluster]
  if (site === undefined || startedAt === undefined || (step === 'booting' && areOtherNodesOffline(site, host))) return
  const others = site.nodes.filter((node) => node.host !== host)
  if (uptimes === undefined)
    edit.setHost({ uptimes: Object.fromEntries(others.map(({ node, uptimeS }) => [node, uptimeS])) })
  const hasRebooted = ({ node, uptimeS }: UpdateNode) =>
    uptimeS > 0 && uptimeS + UPTIME_SLACK_S < (uptimes?.[node] ?? 0)
  // An aborted update must finish its cleanup even if another node is offline. That node raises a separate alert.
  const isAborted = edit.run.abortedBy !== undefined
  const gone = others.filter((node) => hasRebooted(node) || (!node.online && !isAborted))
  if (gone.length === 0) return
  const sentence = `${list(gone.map(({ node }) => node))} left the cluster during the ${runNameOf(edit.run)} of ${host}.`
  if (HOST_STEPS.indexOf(step) < HOST_STEPS.indexOf('booting')) edit.stop('node-offline', sentence)
  else edit.recordDeferredProblem('node-offline', sentence)
}

/**
 * Reports whether all other nodes appear offline. A node that has just booted may gain quorum through the QDevice
 * before it sees the other nodes.
 */
export function areOtherNodesOffline({ nodes }: UpdateClusterState, host: string): boolean {
  return nodes.length > 1 && nodes.every((node) => node.host === host || !node.online)
}
