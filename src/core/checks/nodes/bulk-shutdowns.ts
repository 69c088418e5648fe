import { maxSectionAgeMs } from '../../cluster/freshness.ts'
import { listBulkStops } from '../../cluster/guest-tasks.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import { getNodeTimes, STATUS_LAG_S } from '../../cluster/node-times.ts'
import { isRunning } from '../../cluster/tasks.ts'
import type { Task } from '../../cluster/types.ts'
import { formatDurationText, formatGuestName, formatShortList } from '../../format.ts'
import { type Check, type CheckAlert, type Finding, MINUTE } from '../frame/check.ts'
import { findNodeByName, nodeResolutionMessage } from '../frame/subjects.ts'

// `stopall` starts a shutdown task for each guest, and waits for those tasks without a limit (PVE/API2/Nodes.pm in
// pve-manager). A guest that cannot be killed therefore holds up the reboot of its node for ever.

const MIN_PATIENCE_S = 1_800
const MAX_NAMES = 5

/** The last node of a cluster to shut down has no quorum, but still reports its own tasks. */
function areTasksKnown(model: ClusterModel, node: string): boolean {
  if (model.trusted && model.sections.tasks?.fresh === true) return true
  const ageMs = findNodeByName(model, node)?.sectionAgesMs.tasks
  return ageMs !== undefined && ageMs <= maxSectionAgeMs('tasks', model.pollMs)
}

/** Returns each guest's first shutdown task since the bulk shutdown began. Further attempts are not progress. */
function listGuestShutdowns({ tasks }: ClusterModel, bulk: Task): readonly Task[] {
  const newestFirst = tasks.filter(
    ({ type, node, startS }) =>
      (type === 'qmshutdown' || type === 'vzshutdown') && node === bulk.node && startS >= bulk.startS,
  )
  return [...new Map(newestFirst.map((task) => [task.id, task])).values()]
}

function findStuckShutdown(model: ClusterModel, node: string): Finding[] {
  const { nowS, bootedS = 0 } = getNodeTimes(model, node)
  const bulk = listBulkStops(model.tasks, node).findLast(
    (task) => isRunning(task) && task.startS >= bootedS - STATUS_LAG_S,
  )
  if (bulk === undefined || !areTasksKnown(model, node)) return []

  const shutdowns = listGuestShutdowns(model, bulk)
  const progressS = Math.max(bulk.startS, ...shutdowns.map(({ startS, endS }) => endS ?? startS))
  const stoppingIds = new Set(shutdowns.filter(isRunning).map(({ id }) => Number(id)))
  // If no guest's task is listed, any guest that still runs may be the one.
  const awaited = model.guests.filter((guest) =>
    stoppingIds.size > 0 ? stoppingIds.has(guest.vmid) : guest.node === node && guest.row.status === 'running',
  )
  const patienceS = Math.max(MIN_PATIENCE_S, ...awaited.map(({ downS = 0 }) => downS))
  const sentences = [
    `The bulk shutdown on ${node} has made no progress for more than ${formatDurationText(patienceS * 1000)}.`,
    awaited.length > 0 && `It is waiting for ${formatShortList(awaited.map(formatGuestName), MAX_NAMES)}.`,
    'The guests that it has stopped stay down.',
  ]
  // The finding is suppressed rather than dropped, so that an alert that has fired lasts until the task has ended.
  const suppressedBy = nowS - progressS < patienceS ? `${node} is still shutting down its guests.` : undefined
  return [{ subject: node, sentence: sentences.filter(Boolean).join(' '), suppressedBy }]
}

const describeEnd = (node: string) => `The bulk shutdown on ${node} is no longer running.`

const shutdownStuck: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'node',
  description:
    'A node’s bulk shutdown has made no progress for 30 minutes, or for the guest’s own shutdown timeout if that is longer.',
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
