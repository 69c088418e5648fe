import { TASK_LIST_LENGTH } from '../../cluster/boot-start.ts'
import { maxSectionAgeMs } from '../../cluster/freshness.ts'
import { listBulkStops } from '../../cluster/guest-tasks.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes, STATUS_LAG_S } from '../../cluster/node-times.ts'
import { isRunning } from '../../cluster/tasks.ts'
import type { Task } from '../../cluster/types.ts'
import { formatDurationText, formatGuestName, formatShortList } from '../../format.ts'
import { type Check, type CheckAlert, type Finding, MINUTE } from '../frame/check.ts'
import { findNodeByName, nodeResolutionMessage } from '../frame/subjects.ts'

// A node stops its guests in two stages, and waits for each guest's task without a limit. First `stopall` stops the guests
// that HA does not manage (PVE/API2/Nodes.pm in pve-manager). Then pve-ha-lrm stops the others (`shutdown_request` in
// PVE/HA/LRM.pm). A guest that cannot be killed therefore holds up its node until systemd forces the reboot.

/** systemd forces a reboot or a power-off this long after the order (`JobTimeoutSec` in reboot.target). */
const FORCED_AFTER_S = 1_800
/** This leaves the owner time to act before systemd does. */
const MIN_PATIENCE_S = 900
const SHUTDOWN_TASKS: ReadonlySet<string> = new Set(['qmshutdown', 'vzshutdown'])
/** pve-ha-lrm also waits for a hard stop that it had begun before the node's shutdown. */
const HA_STOP_TASKS: ReadonlySet<string> = new Set([...SHUTDOWN_TASKS, 'qmstop', 'vzstop'])
const MAX_NAMES = 5

/** The last node of a cluster to shut down has no quorum, but still reports its own tasks. */
function areTasksKnown(model: ClusterModel, node: string): boolean {
  if (model.trusted && model.sections.tasks?.fresh === true) return true
  const ageMs = findNodeByName(model, node)?.sectionAgesMs.tasks
  return ageMs !== undefined && ageMs <= maxSectionAgeMs('tasks', model.pollMs)
}

/** The stage of a shutdown that is under way, with the tasks of its guests and the guests that it waits for. */
type Stage = { readonly startS: number; readonly tasks: readonly Task[]; readonly awaited: readonly GuestModel[] }

function isHaManaged({ ha }: GuestModel): boolean {
  return ha !== undefined && ha.state !== 'ignored'
}

/** Returns each guest's first task, given the newest first. Further attempts are not progress. */
function keepFirstAttempts(tasks: readonly Task[]): readonly Task[] {
  return [...new Map(tasks.map((task) => [task.id, task])).values()]
}

function listStoppingGuests(guests: readonly GuestModel[], tasks: readonly Task[]): readonly GuestModel[] {
  const ids = new Set(tasks.filter(isRunning).map(({ id }) => Number(id)))
  return guests.filter(({ vmid }) => ids.has(vmid))
}

function findBulkStage(model: ClusterModel, node: string, bootedS: number): Stage | undefined {
  const bulk = listBulkStops(model.tasks, node).findLast((task) => isRunning(task) && task.startS >= bootedS)
  if (bulk === undefined) return undefined
  const haIds = new Set(model.guests.filter(isHaManaged).map(({ vmid }) => String(vmid)))
  const tasks = keepFirstAttempts(
    model.tasks.filter(
      (task) =>
        task.node === node && SHUTDOWN_TASKS.has(task.type) && task.startS >= bulk.startS && !haIds.has(task.id),
    ),
  )
  // If no guest's task is listed, any guest that still runs may be the one.
  const awaited = tasks.some(isRunning)
    ? listStoppingGuests(model.guests, tasks)
    : model.guests.filter((guest) => guest.node === node && guest.row.status === 'running' && !isHaManaged(guest))
  return { startS: bulk.startS, tasks, awaited }
}

function findHaStage(model: ClusterModel, node: string, bootedS: number): Stage | undefined {
  if (findNodeByName(model, node)?.stopping === undefined) return undefined
  const guests = model.guests.filter((guest) => guest.node === node && isHaManaged(guest))
  const ids = new Set(guests.map(({ vmid }) => String(vmid)))
  const nodeTasks = model.tasks.filter((task) => task.node === node && task.startS >= bootedS)
  const stops = nodeTasks.filter(({ type, id }) => HA_STOP_TASKS.has(type) && ids.has(id))
  const oldestRunning = stops.findLast(isRunning)
  const startS = oldestRunning && findBulkEndS(nodeTasks, oldestRunning.startS - FORCED_AFTER_S)
  if (startS === undefined) return undefined
  const tasks = keepFirstAttempts(stops.filter(({ endS = startS }) => endS >= startS))
  return { startS, tasks, awaited: listStoppingGuests(guests, stops) }
}

/**
 * Returns when a node's latest `stopall` ended, if that was after `sinceS`. A package update puts pve-ha-lrm into the same
 * mode as a reboot, but runs no such task. The tasks of many guests push it out of the list, so the start of the oldest
 * finished task stands in for it if the list is full and does not reach back to `sinceS`.
 */
function findBulkEndS(nodeTasks: readonly Task[], sinceS: number): number | undefined {
  const listed = nodeTasks.filter(({ past }) => past !== true)
  const oldestS = listed.length < TASK_LIST_LENGTH ? undefined : listed.findLast((task) => !isRunning(task))?.startS
  const bulk = nodeTasks.find(({ type, user }) => type === 'stopall' && user === 'root@pam')
  return [bulk?.endS, oldestS].find((atS) => atS !== undefined && atS >= sinceS)
}

function findStuckShutdown(model: ClusterModel, node: string): Finding[] {
  const { nowS, bootedS = 0 } = getNodeTimes(model, node)
  const earliestS = bootedS - STATUS_LAG_S
  const stage = findBulkStage(model, node, earliestS) ?? findHaStage(model, node, earliestS)
  if (stage === undefined || !areTasksKnown(model, node)) return []

  const { tasks, awaited } = stage
  const progressS = Math.max(stage.startS, ...tasks.map(({ startS, endS }) => endS ?? startS))
  const patienceS = Math.max(MIN_PATIENCE_S, ...awaited.map(({ downS = 0 }) => downS))
  const sentences = [
    `The shutdown of the guests on ${node} has made no progress for more than ${formatDurationText(patienceS * 1000)}.`,
    awaited.length > 0 && `It is waiting for ${formatShortList(awaited.map(formatGuestName), MAX_NAMES)}.`,
    'The guests that it has stopped stay down.',
  ]
  // The finding is suppressed rather than dropped, so that an alert that has fired lasts until the task has ended.
  const suppressedBy = nowS - progressS < patienceS ? `${node} is still shutting down its guests.` : undefined
  return [{ subject: node, sentence: sentences.filter(Boolean).join(' '), suppressedBy }]
}

const describeEnd = (node: string) => `The shutdown of the guests on ${node} is no longer running.`

const shutdownStuck: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'node',
  description:
    'The shutdown of a node’s guests has made no progress for 15 minutes, or for the guest’s own shutdown timeout if that is longer.',
  firstStep: 'Stop the guest in Proxmox. If that fails, check the storages and shares that it uses.',
  // Proxmox kills a guest at the end of its timeout. That takes a moment, and the next poll has to see it.
  forMs: 2 * MINUTE,
  keepFiringMs: 0,
  summary: (subjectName) => `${subjectName} is stuck shutting down its guests`,
  findProblems: ({ model }) => model.nodes.flatMap(({ name }) => findStuckShutdown(model, name)),
  isKnown: ({ model }, node) => areTasksKnown(model, node),
  describeResolution: nodeResolutionMessage(
    ({ name, online }) => (online === false ? `${name} has gone offline.` : describeEnd(name)),
    describeEnd,
  ),
}

export const bulkShutdowns: Check = {
  name: 'bulk-shutdowns',
  title: 'Bulk shutdowns',
  area: 'nodes',
  sections: ['tasks'],
  alerts: { PveShutdownStuck: shutdownStuck },
}
