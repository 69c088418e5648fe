import { HOUR_S, MINUTE_MS, MINUTE_S } from '../time.ts'
import { isSilenced } from './guest-state.ts'
import { isStartTask } from './guest-tasks.ts'
import type { GuestModel } from './model-types.ts'
import { toWallMs } from './node-times.ts'
import type { GuestHistory, GuestStop, StopEvidence } from './stop-types.ts'
import { CONSOLE_TASKS, isTaskForGuest } from './tasks.ts'

// An OCI container runs one program, and stops without a task when that ends. Nobody logs in to power it off, so this
// file takes such a stop for a crash, if the owner has allowed restarts.

/** A stop is seen within this time of the task that has caused it. */
const TASK_MARGIN_S = 2 * MINUTE_S

/**
 * Reports whether a stop that nothing explains is a crash that the watchdog may repair. Later evidence can end that
 * conclusion, but never begin it, because tasks leave the list.
 */
export function isContainerCrash(
  guest: GuestModel,
  { node, seenS, stop: known }: GuestHistory,
  { atS }: GuestStop,
  evidence: StopEvidence,
): boolean {
  const isNew = known?.atS !== atS
  const isCandidate = isNew ? guest.isApplication && guest.lock === undefined : known?.cause === 'crash'
  if (!isCandidate || seenS === undefined || node !== guest.node || mayBePersonsWork(guest, atS, evidence)) return false
  if (isSilenced(guest) || evidence.isMuted?.(guest.id)) return false
  // The applications are not known yet just after a start of the watchdog.
  const mayRestart = evidence.applications?.describe(guest).mayRestart
  return isNew ? mayRestart === true && wasExpectedToAnswer(guest, evidence) : mayRestart !== false
}

/** The console of such a container is its program's terminal, in which Ctrl-C ends it. */
function mayBePersonsWork({ vmid }: GuestModel, atS: number, { tasks }: StopEvidence): boolean {
  return tasks.some((task) => {
    if (!isTaskForGuest(task, vmid) || isStartTask(task)) return false
    const { type, startS, endS = Infinity } = task
    return CONSOLE_TASKS.has(type) ? endS >= atS - HOUR_S : startS <= atS && endS >= atS - TASK_MARGIN_S
  })
}

/** As for a restart, an application has answered in the last run, and none was upgrading or may be off. */
function wasExpectedToAnswer(guest: GuestModel, evidence: StopEvidence): boolean {
  const { state, model, tasks, applications } = evidence
  const run = state.guestApplications[`${model.cluster}/${guest.id}`]?.run
  if (run === undefined || run.unavailableIds.length > 0) return false
  // A run that ends before its first probe leaves the record of the one before it.
  const wasStartedSince = tasks
    .filter((task) => isStartTask(task) && isTaskForGuest(task, guest.vmid))
    .some(({ node, startS }) => toWallMs(model, node, startS) > run.bootedAt.wallMs + MINUTE_MS)
  const watched = applications?.describe(guest).applications.filter(({ isIgnored }) => !isIgnored) ?? []
  return (
    !wasStartedSince &&
    watched.some(({ id }) => run.answeredIds.includes(id)) &&
    watched.every(({ downAfterMs }) => downAfterMs === undefined)
  )
}
