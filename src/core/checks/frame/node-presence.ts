import { CLEAN_SHUTDOWN_GRACE_MS, type CleanStop, type CleanStopIndicators } from '../../cluster/clean-stops.ts'
import type { ExternalFacts } from '../../cluster/external-facts.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import { elapsedMs } from '../../time.ts'

/** A node that was rebooted on purpose has this long to come back before an alert fires. */
const REBOOT_GRACE_MS = 600_000

/** Whether a node is away on purpose. */
export type NodePresence = {
  /** The shutdown or reboot that the node has begun and not come back from. */
  readonly stop: CleanStop['kind'] | undefined
  /** A sentence that says why the node may be away, or undefined if it should be running. */
  readonly reason: string | undefined
  /** Only the stop explains its absence, and it should have come back by now. */
  readonly isOverdue: boolean
}

/**
 * The presence of a node's host (power/presence/) comes first. The cluster's own signs of a stop cover a node that is not
 * configured as a host, and one that is still a member while it stops its guests.
 */
export function getNodePresence(
  node: string,
  model: ClusterModel,
  cleanStops: CleanStopIndicators,
  evidence: ExternalFacts,
): NodePresence {
  const stop = cleanStops[node]
  if (evidence.nodesExpectedDown?.includes(node) === true)
    return { stop: stop?.kind, reason: `${node} is expected to be away.`, isOverdue: false }
  if (stop === undefined) return { stop: undefined, reason: undefined, isOverdue: false }
  const isReboot = stop.kind === 'rebooting'
  return {
    stop: stop.kind,
    reason: isReboot ? `${node} is being rebooted.` : `${node} was shut down cleanly.`,
    isOverdue: elapsedMs(stop.at, model.at) > (isReboot ? REBOOT_GRACE_MS : CLEAN_SHUTDOWN_GRACE_MS),
  }
}
