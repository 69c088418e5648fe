import { type At, elapsedMs } from '../time.ts'
import type { ClusterModel, NodeModel } from './model-types.ts'
import { isRunning } from './tasks.ts'

export type CleanStop = {
  readonly kind: 'rebooting' | 'shut-down'
  readonly at: At
  /** Its peers heard its goodbye, which is the same for a reboot and a shutdown: any other sign knows better. */
  readonly isGuess?: true
}
/** By node. Signs that a node is about to go down because somebody wants it to, remembered until it is back. */
export type StopSigns = Readonly<Record<string, CleanStop & { readonly gone: boolean; readonly byMaintenance?: true }>>

/** A host that was shut down on purpose is given so long before its absence is an alert: it may have been forgotten. */
export const SHUT_DOWN_MS = 3_600_000

/** A sign that nothing came of for so long was none: somebody only stopped all guests. */
const NOTHING_CAME_MS = 300_000
/** One that did not come back for so long is no longer rebooting; from then on others may say what is the matter. */
const FORGET_MS = 24 * 3_600_000

/** Takes in what the cluster shows now: to be called at each judgement, with what it answered before. */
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
    const isOver = ageMs > (gone ? FORGET_MS : NOTHING_CAME_MS)
    // An LRM that is in maintenance for a reboot stays so until the node is gone. This one was only slow to leave it.
    const hasLeftMaintenance = known?.byMaintenance && node.isThere === true && node.lrm?.mode === 'active'
    if (isBack || (sign === undefined && (isOver || hasLeftMaintenance))) continue
    const byMaintenance = sign === undefined ? known?.byMaintenance : node.lrm?.mode === 'maintenance'
    after[node.name] = { kind, at, gone, ...(byMaintenance ? { byMaintenance } : {}) }
  }
  return after
}

/** Those that have gone: what is still there has not stopped. */
export function goneCleanly(signs: StopSigns): Readonly<Record<string, CleanStop>> {
  const gone = Object.entries(signs).filter(([, sign]) => sign.gone)
  return Object.fromEntries(gone.map(([node, { kind, at }]) => [node, { kind, at }]))
}

/** What journals report goes before signs; a guess comes after them. */
export function allStops<S extends CleanStop = CleanStop>(
  signs: Readonly<Record<string, S>>,
  fromJournals: Readonly<Record<string, NoInfer<S>>>,
): Readonly<Record<string, S>> {
  const sure = Object.entries(fromJournals).filter(
    ([node, { isGuess }]) => isGuess !== true || signs[node] === undefined,
  )
  return { ...signs, ...Object.fromEntries(sure) }
}

/** A `stopall` of all guests may be a reboot, a shutdown or neither: it is taken for what holds for a boot's time only. */
function signOf({ name, isThere, stopping }: NodeModel, { tasks }: ClusterModel): CleanStop['kind'] | undefined {
  if (stopping !== undefined || isThere !== true) return stopping
  const isStopping = tasks.some((task) => task.type === 'stopall' && task.node === name && isRunning(task))
  return isStopping ? 'rebooting' : undefined
}
