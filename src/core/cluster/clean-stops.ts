import { elapsedMs, type Instant } from '../time.ts'
import type { ClusterModel, NodeModel } from './model-types.ts'
import { isRunning } from './tasks.ts'

export type CleanStop = {
  readonly kind: 'rebooting' | 'shut-down'
  readonly at: Instant
  /**
   * True if it is unknown whether this is a reboot or a shutdown, because corosync logs the same leave message for
   * both.
   */
  readonly isGuess?: true
}
/** The signs of an intentional shutdown or reboot, by node. They are kept until the node is back. */
export type CleanStopIndicators = Readonly<
  Record<string, CleanStop & { readonly isDown: boolean; readonly isDueToMaintenance?: true }>
>

/** A host that was shut down on purpose triggers an alert after this time, in case it was forgotten. */
export const CLEAN_SHUTDOWN_GRACE_MS = 3_600_000

/** If a node is still up this long after it appeared to shut down, a user probably just stopped all its guests. */
const UNCONFIRMED_STOP_TIMEOUT_MS = 300_000
/** A node that has been gone this long no longer counts as cleanly stopped, and the usual rules apply again. */
const CLEAN_STOP_RETENTION_MS = 24 * 3_600_000

/**
 * Updates the signs of intentional shutdowns and reboots from the cluster model. Call it on every evaluation with its
 * previous result.
 */
export function updateCleanStopIndicators(before: CleanStopIndicators, model: ClusterModel): CleanStopIndicators {
  const after: Record<string, CleanStopIndicators[string]> = {}
  for (const node of model.nodes) {
    const detectedKind = detectCleanStopKind(node, model)
    const previous = before[node.name]
    const kind = detectedKind ?? previous?.kind
    if (kind === undefined) continue
    const at = previous !== undefined && (previous.isDown || detectedKind === undefined) ? previous.at : model.at
    const isDown = node.isPresent === false || (previous?.isDown === true && node.isPresent === undefined)
    const ageMs = elapsedMs(at, model.at)
    const isBack = previous?.isDown === true && node.isPresent === true && detectedKind === undefined
    const isExpired = ageMs > (isDown ? CLEAN_STOP_RETENTION_MS : UNCONFIRMED_STOP_TIMEOUT_MS)
    // During a reboot, the node's local resource manager (LRM) stays in maintenance mode until the node goes down. If
    // the LRM becomes active again, the node was not rebooting but was only slow to leave an earlier maintenance.
    const hasLeftMaintenance = previous?.isDueToMaintenance && node.isPresent === true && node.lrm?.mode === 'active'
    if (isBack || (detectedKind === undefined && (isExpired || hasLeftMaintenance))) continue
    const isDueToMaintenance =
      detectedKind === undefined ? previous?.isDueToMaintenance : node.lrm?.mode === 'maintenance'
    after[node.name] = { kind, at, isDown, ...(isDueToMaintenance ? { isDueToMaintenance } : {}) }
  }
  return after
}

/** Returns the intentional shutdowns and reboots of those nodes that have actually gone down. */
export function completedCleanStops(indicators: CleanStopIndicators): Readonly<Record<string, CleanStop>> {
  const downNodes = Object.entries(indicators).filter(([, indicator]) => indicator.isDown)
  return Object.fromEntries(downNodes.map(([node, { kind, at }]) => [node, { kind, at }]))
}

/**
 * Merges the intentional shutdowns and reboots found in the cluster state with those found in the nodes' journals. A
 * result from a journal takes precedence unless it is only a guess.
 */
export function mergeCleanStops<S extends CleanStop = CleanStop>(
  indicators: Readonly<Record<string, S>>,
  fromJournals: Readonly<Record<string, NoInfer<S>>>,
): Readonly<Record<string, S>> {
  const journalStops = Object.entries(fromJournals).filter(
    ([node, { isGuess }]) => isGuess !== true || indicators[node] === undefined,
  )
  return { ...indicators, ...Object.fromEntries(journalStops) }
}

/**
 * Returns whether a node appears to be rebooting or shutting down. A `stopall` task may mean either or neither, so it
 * is treated as a reboot, which has the shorter grace period.
 */
function detectCleanStopKind(
  { name, isPresent, stopping }: NodeModel,
  { tasks }: ClusterModel,
): CleanStop['kind'] | undefined {
  if (stopping !== undefined || isPresent !== true) return stopping
  const isStopping = tasks.some((task) => task.type === 'stopall' && task.node === name && isRunning(task))
  return isStopping ? 'rebooting' : undefined
}
