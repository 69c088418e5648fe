import { memoizeByIdentity } from '../state/memoize.ts'
import type { GuestModel } from './model-types.ts'
import { isRunning, isTaskSuccessful } from './tasks.ts'
import type { Task } from './types.ts'

/** A task that has started a guest, or that somebody began in order to have it stopped. */
export type PowerTask = Pick<Task, 'user' | 'startS' | 'endS'> & {
  /** `node-stop` is a stop within a `stopall`, as a node runs it when it shuts down. */
  readonly kind: 'start' | 'stop' | 'node-stop'
}

const START_TASKS = new Set(['qmstart', 'vzstart'])
/** A rollback and a restore leave the guest stopped, unless a start task follows. */
const STOP_TASKS = new Set(
  ['stop', 'shutdown', 'suspend', 'rollback', 'restore', 'destroy'].flatMap((verb) => [`qm${verb}`, `vz${verb}`]),
)

const groupById = memoizeByIdentity((tasks: readonly Task[]) =>
  Map.groupBy(
    tasks.toSorted((a, b) => b.startS - a.startS),
    ({ id }) => id,
  ),
)

/** Returns a guest's latest successful start or attempted stop. */
export function findPowerTask(tasks: readonly Task[], vmid: number): PowerTask | undefined {
  const task = groupById(tasks)
    .get(String(vmid))
    ?.find((each) => STOP_TASKS.has(each.type) || (START_TASKS.has(each.type) && isTaskSuccessful(each)))
  if (task === undefined) return undefined
  const { user, startS, endS } = task
  if (START_TASKS.has(task.type)) return { kind: 'start', user, startS, endS }
  const isWithNode = listBulkStops(tasks, task.node).some(
    (bulk) => bulk.user === 'root@pam' && bulk.startS <= startS && startS <= (bulk.endS ?? startS),
  )
  return { kind: isWithNode ? 'node-stop' : 'stop', user, startS, endS }
}

/** Reports whether a stop task was that of a running backup in stop mode, which will start the guest again. */
export function isStopForBackup({ lock, node }: GuestModel, task: PowerTask, tasks: readonly Task[]): boolean {
  if (lock !== 'backup' || task.kind !== 'stop' || task.user !== 'root@pam') return false
  return tasks.some(
    (each) => each.type === 'vzdump' && each.node === node && isRunning(each) && each.startS <= task.startS,
  )
}

export function listBulkStops(tasks: readonly Task[], node: string): readonly Task[] {
  return (groupById(tasks).get('') ?? []).filter((task) => task.type === 'stopall' && task.node === node)
}

/** Returns a guest's latest finished start, if that has failed. HA's starts are among these tasks. */
export function findFailedStart(tasks: readonly Task[], vmid: number): Task | undefined {
  const task = groupById(tasks)
    .get(String(vmid))
    ?.find((each) => START_TASKS.has(each.type) && !isRunning(each))
  return task === undefined || isTaskSuccessful(task) ? undefined : task
}
