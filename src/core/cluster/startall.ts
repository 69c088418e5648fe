import { JOURNAL_DELAY_MS } from '../reboots/journal-line.ts'
import type { GuestRuns } from './guest-runs.ts'
import { isStartTask } from './guest-tasks.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import { getNodeTimes, STATUS_LAG_S } from './node-times.ts'
import { getTaskBootS, isRunning, isTaskSuccessful } from './tasks.ts'
import type { Task } from './types.ts'

// At each boot, pve-guests.service runs `startall` as root@pam, even on a node without guests. There is no such task while
// a boot gate or a delay holds the service back, or if the owner has masked it.

export type Startall = {
  readonly state: 'running' | 'ended' | 'stopped'
  /** A time within the boot, in seconds on the node's clock. It is that of the task, if that was found. */
  readonly atS: number
  /** The ID of the task, if its date is wrong. */
  readonly misdatedUpid?: string
}

export type StartallEvidence = {
  readonly model: ClusterModel
  readonly runs: GuestRuns
  /** The whole task log of one node, if it has just been read. */
  readonly taskLog?: { readonly node: string; readonly tasks: readonly Task[] }
  /** The IDs of the `startall` tasks that the journals show to be a person's. */
  readonly bulkStarts?: readonly string[]
  /** Why the last poll of each node's journal has failed, if it has. */
  readonly journalErrors?: Readonly<Record<string, unknown>>
}

/** The `startall` of an earlier boot, and when that boot began. */
type EarlierStartall = Startall & { readonly bootedS: number }

/** Two estimates of when the same boot began differ by less than this. */
const SAME_BOOT_S = 60
/** Unless something holds it back, the task of a boot begins within this uptime. */
const PROMPT_STARTALL_S = 120
/** A journal whose poll has failed is waited for this long. It may never be readable. */
const FAILING_JOURNAL_WAIT_MS = 60_000

/** Returns the `startall` of a node's current boot, or undefined if nothing shows that it has begun. */
export function findStartall(node: string, evidence: StartallEvidence, last?: EarlierStartall): Startall | undefined {
  const { model, taskLog, bulkStarts = [] } = evidence
  const omitBulkStarts = (tasks: readonly Task[]) => tasks.filter(({ upid }) => !bulkStarts.includes(upid))
  const ownLog = taskLog?.node === node ? omitBulkStarts(taskLog.tasks) : undefined
  const isCandidate = (task: Task) =>
    task.type === 'startall' && task.node === node && task.user === 'root@pam' && isInCurrentBoot(task, model)
  // The cluster's list comes last, because only its tasks have their logs.
  const byId = new Map(
    [ownLog ?? [], omitBulkStarts(model.tasks)].flatMap((tasks) =>
      tasks.filter(isCandidate).map((task) => [task.upid, task]),
    ),
  )
  const task = [...byId.values()].sort((a, b) => a.startS - b.startS).find((each) => !hasSkippedGuest(each, evidence))
  if (task !== undefined)
    return { state: awaitsJournal(task, evidence) ? 'running' : getState(task), atS: getTaskTimeS(task) }
  if (ownLog === undefined) return undefined
  const misdated = findMisdatedStartall(node, ownLog, last, evidence)
  if (misdated !== undefined) return misdated
  if (!isShownByRunningGuests(node, ownLog, evidence)) return undefined
  return { state: 'ended', atS: getNodeTimes(model, node).nowS }
}

/** A late task may be a person's bulk start, which can end before the journal has shown that. */
function awaitsJournal(task: Task, { model, journalErrors }: StartallEvidence): boolean {
  const { nowS, bootedS = 0 } = getNodeTimes(model, task.node)
  const uptimeS = task.startS - getTaskBootS(task)
  const waitMs = journalErrors?.[task.node] === undefined ? JOURNAL_DELAY_MS : FAILING_JOURNAL_WAIT_MS
  return uptimeS > PROMPT_STARTALL_S && Math.abs(nowS - bootedS - uptimeS) * 1000 < waitMs
}

/** Returns the latest `startall` in a node's own log, if its date is wrong and nothing places it in an earlier boot. */
function findMisdatedStartall(
  node: string,
  log: readonly Task[],
  last: EarlierStartall | undefined,
  evidence: StartallEvidence,
): Startall | undefined {
  const { model, runs } = evidence
  const { nowS, bootedS } = getNodeTimes(model, node)
  // The log is in the order in which the tasks ended, latest first, whatever the clock said (PVE/API2/Tasks.pm).
  const index = log.findIndex(({ type, user }) => type === 'startall' && user === 'root@pam')
  const task = log[index]
  const isLast = (each: Task) =>
    each.type === 'startall' && (each.upid === last?.misdatedUpid || [each.startS, each.endS].includes(last?.atS ?? 0))
  if (task?.endS === undefined || bootedS === undefined || isLast(task)) return undefined

  const taskBootS = getTaskBootS(task)
  const hasSameClock = (atS = 0) => Math.abs(atS - taskBootS) < SAME_BOOT_S
  const toTimeS = (each: Task) => bootedS + each.startS - getTaskBootS(each)
  const fitsThisBoot = (each: Task) =>
    isInCurrentBoot(each, model) || (hasSameClock(getTaskBootS(each)) && toTimeS(each) <= nowS)
  if (!log.slice(0, index + 1).every(fitsThisBoot)) return undefined

  const { endS } = task
  const earlier = log.slice(index + 1)
  const isOutOfOrder = endS > nowS + STATUS_LAG_S || earlier.some((each) => (each.endS ?? 0) > endS + SAME_BOOT_S)
  // A boot that no watchdog saw began after the guests had last been seen running.
  const wasRunningThen = Object.values(runs).some(
    (run) => run?.node === node && taskBootS + SAME_BOOT_S < (run.seenS ?? 0) && (run.seenS ?? 0) < bootedS,
  )
  const isWithinLastBoot = earlier.some(isLast) && wasRunningThen && !hasSameClock(last?.bootedS)
  const listed = model.tasks.find(({ upid }) => upid === task.upid) ?? task
  if (!(isOutOfOrder || isWithinLastBoot) || hasSkippedGuest(listed, evidence)) return undefined
  return { state: getState(listed), atS: toTimeS(task), misdatedUpid: task.upid }
}

/** The clock may be set while a task runs, so its end is preferred. But a task that a crash has cut short ends in the next boot. */
function getTaskTimeS(task: Task): number {
  return isTaskSuccessful(task) ? (task.endS ?? task.startS) : task.startS
}

function isInCurrentBoot(task: Task, model: ClusterModel): boolean {
  const { nowS, bootedS = Infinity } = getNodeTimes(model, task.node)
  const atS = getTaskTimeS(task)
  return atS >= bootedS - STATUS_LAG_S && atS <= nowS + STATUS_LAG_S
}

/**
 * The task catches the errors of its guests, and fails by itself only if quorum is lost. It also catches the signal of the
 * Stop button, and is killed five seconds later. If it finishes before that, only its log shows the signal.
 */
function getState(task: Task): Startall['state'] {
  const { log, status = '' } = task
  if (isRunning(task)) return 'running'
  if (typeof log === 'object' && log.wasInterrupted) return 'stopped'
  return isTaskSuccessful(task) || status.includes('no quorum') ? 'ended' : 'stopped'
}

/** Without the journal, a bulk start by root shows only if it leaves out a guest with "Start at boot". */
function hasSkippedGuest({ node, log, status }: Task, { model, runs }: StartallEvidence): boolean {
  if (status !== 'OK' || typeof log !== 'object' || !log.whole) return false
  const { bootedS = 0 } = getNodeTimes(model, node)
  const wasDue = ({ id, onboot, template, row }: GuestModel) => {
    const run = runs[id]
    if (run?.node !== node || !run.onboot || (run.seenS ?? Infinity) > bootedS) return false
    return onboot !== false && !template && row.haState === undefined
  }
  return model.guests.some((guest) => guest.node === node && wasDue(guest) && log.guests[guest.vmid] === undefined)
}

/**
 * Running guests stand in for the task if the log does not reach the boot. Either the log has been rotated since, or the
 * clock was wrong at the boot, so that the starts of those guests seem to be missing too.
 */
function isShownByRunningGuests(node: string, log: readonly Task[], { model, runs }: StartallEvidence): boolean {
  const running = model.guests.filter((guest) => guest.node === node && runs[guest.id]?.upMs !== undefined)
  if (log.every((task) => isInCurrentBoot(task, model))) return running.length > 0
  // After a crash, the node's own log can lack the first task of the next boot.
  const starts = [...log, ...model.tasks].filter(
    (task) => task.node === node && isStartTask(task) && isInCurrentBoot(task, model),
  )
  const startedVmids = new Set(starts.map(({ id }) => Number(id)))
  return running.some(({ onboot, vmid }) => onboot === true && !startedVmids.has(vmid))
}
