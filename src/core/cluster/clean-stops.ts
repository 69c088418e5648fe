import { type At, elapsedMs } from '../time.ts'
import type { ClusterModel, NodeModel } from './model-types.ts'
import { isRunning } from './tasks.ts'

export type CleanStop = {
  readonly kind: 'rebooting' | 'shut-down'
  readonly at: At
  /** True if the kind was guessed from a corosync leave message, which is the same for reboots and shutdowns. */
  readonly isGuess?: true
}
/** The signs of an intentional shutdown or reboot, by node. They are kept until the node is back. */
export type StopSigns = Readonly<Record<string, CleanStop & { readonly gone: boolean; readonly byMaintenance?: true }>>

/** A host that was shut down on purpose triggers an alert after this time, in case it was forgotten. */
export const SHUT_DOWN_MS = 3_600_000

/** If the node is still up this long after a sign, the sign is dropped: a user probably just stopped all guests. */
const UNCONFIRMED_STOP_MS = 300_000
/** A node that has been gone this long no longer counts as cleanly stopped, and the usual rules apply again. */
const FORGET_MS = 24 * 3_600_000

/** Updates the stop signs from the cluster model. Call it on every evaluation with its previous result. */
export function watchStops(before: StopSigns, model: ClusterModel): StopSigns {
  const after: Record<string, StopSigns[string]> = {}
  for (const node of model.nodes) {
    const sign = signOf(node, model)
    const known = before[node.name]
    const kind = sign ?? known?.kind
    if (kind === undefined) continue
    const at = known !== undefined && (known.gone || sign === undefined) ? known.at : model.at
    const gone = node.isThere === false || (known?.gone === true && node.isThere === undefined)
    const ageMs = elapsedMs(at, model.at)
    const isBack = known?.gone === true && node.isThere === true && sign === undefined
    const isOver = ageMs > (gone ? FORGET_MS : UNCONFIRMED_STOP_MS)
    // An LRM in maintenance for a reboot stays there until the node is gone. If it is active again, it was just slow to
    // leave.
    const hasLeftMaintenance = known?.byMaintenance && node.isThere === true && node.lrm?.mode === 'active'
    if (isBack || (sign === undefined && (isOver || hasLeftMaintenance))) continue
    const byMaintenance = sign === undefined ? known?.byMaintenance : node.lrm?.mode === 'maintenance'
    after[node.name] = { kind, at, gone, ...(byMaintenance ? { byMaintenance } : {}) }
  }
  return after
}

/** Returns the clean stops of the nodes that have actually gone down. */
export function goneCleanly(signs: StopSigns): Readonly<Record<string, CleanStop>> {
  const gone = Object.entries(signs).filter(([, sign]) => sign.gone)
  return Object.fromEntries(gone.map(([node, { kind, at }]) => [node, { kind, at }]))
}

/** Merges both sources of clean stops. Journal entries override cluster signs, unless they are only guesses. */
export function allStops<S extends CleanStop = CleanStop>(
  signs: Readonly<Record<string, S>>,
  fromJournals: Readonly<Record<string, NoInfer<S>>>,
): Readonly<Record<string, S>> {
  const sure = Object.entries(fromJournals).filter(
    ([node, { isGuess }]) => isGuess !== true || signs[node] === undefined,
  )
  return { ...signs, ...Object.fromEntries(sure) }
}

/**
 * Returns the kind of stop that a node shows signs of. A `stopall` task may mean a reboot, a shutdown or neither, so it
 * is treated as a reboot, which has the shorter grace period.
 */
function signOf({ name, isThere, stopping }: NodeModel, { tasks }: ClusterModel): CleanStop['kind'] | undefined {
  if (stopping !== undefined || isThere !== true) return stopping
  const isStopping = tasks.some((task) => task.type === 'stopall' && task.node === name && isRunning(task))
  return isStopping ? 'rebooting' : undefined
}
