import { finishedBackupRuns, listGuestBackupResults } from '../../cluster/backup-results.ts'
import type { ClusterModel, GuestBackup, GuestModel } from '../../cluster/model-types.ts'
import { isRelevantLogLine, parseTaskList, parseTaskLog, parseTaskLogLines } from '../../cluster/task-log.ts'
import type { BackupRun, Task, TaskLog } from '../../cluster/types.ts'
import { asRow, maybeNumber } from '../../lenient-parse.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { type ClusterContext, MINUTE } from '../frame/check.ts'
import { get, type Reading, type ReadSteps, tryGet } from '../frame/reading.ts'
import { computeLongestGapSeconds, formatTimestamp } from './calendar.ts'

export type BackupHistory = {
  /** The node's finished backup tasks, newest first. */
  readonly runs: readonly Task[]
  /** Runs older than this time may be missing. It is 0 if the history is complete. */
  readonly fromSeconds: number
  /** The node's local time minus UTC. */
  readonly utcOffsetSeconds?: number
  /** The UPIDs of the runs whose log is still missing, in the order in which the logs will be requested. */
  readonly logQueue?: readonly string[]
}

const TASKS_PATH = '/nodes/{node}/tasks'
/**
 * A `limit` parameter that is high enough to list all of a node's tasks. Proxmox keeps the task history in only two
 * index files of 50 kB (pve-common, PVE/RESTEnvironment.pm).
 */
const FULL_TASK_LIST_LIMIT = 5_000
/** If a node lists at least this many tasks, log rotation may have removed older ones. */
const MIN_TASKS_AFTER_ROTATION = 400
/** The minimum number of runs to keep, however old they are, so that the last successful backup can be found. */
const MIN_RUNS = 20
const MAX_RUNS = 300
/** Backups that no job of Proxmox starts count as regular if they are at most this far apart. */
export const MAX_UNSCHEDULED_GAP_S = 8 * 86_400
const LOG_LINES_PER_PAGE = 5_000
const MAX_LOG_PAGES = 20
/**
 * The maximum number of task logs to fetch per poll. The first poll has a higher limit because it fetches the logs of
 * past runs. Later polls need logs only for runs that were missing from the cluster's task list.
 */
const MAX_LOGS_PER_READING = { first: 30, later: 7 }
const QUARTER_HOUR_S = 900

/**
 * Reads the past backup tasks of a node. The cluster's task list holds only the last 25 tasks of each node, which on a
 * busy node covers less than one night.
 */
export const backupHistory: Reading<BackupHistory> = {
  name: 'backup-history',
  description: 'the backup history',
  scope: 'node',
  intervalMs: 10 * MINUTE,
  requiredPrivileges: [{ path: '/nodes', anyOf: ['Sys.Audit'], below: true }],
  *read({ node, previous, now, clusters: [model] }) {
    const params = previous === undefined ? { limit: FULL_TASK_LIST_LIMIT } : { typefilter: 'vzdump', limit: MIN_RUNS }
    const tasks = parseTaskList(yield* get(TASKS_PATH, { node, ...params }))
    if (tasks === undefined) return undefined
    const isRotated = previous === undefined && tasks.length >= MIN_TASKS_AFTER_ROTATION
    const allRuns = mergeRuns(previous?.runs ?? [], model?.tasks ?? [], tasks).filter((run) => run.node === node)
    const nowS = now.wallMs / 1000
    const gapsS = model?.backups?.value.jobs.map(
      (job) => (job.enabled && computeLongestGapSeconds(job.schedule, nowS)) || 0,
    )
    const unscheduledGapS = model?.guests.some(({ backedUp }) => backedUp === false) ? MAX_UNSCHEDULED_GAP_S : 0
    const cutoffS = gapsS === undefined ? 0 : nowS - 2 * Math.max(unscheduledGapS, ...gapsS)
    const retainedRuns = allRuns.filter((run, index) => index < MIN_RUNS || (index < MAX_RUNS && run.startS >= cutoffS))
    const fromSeconds = Math.max(
      previous?.fromSeconds ?? 0,
      isRotated ? (tasks.at(-1)?.startS ?? 0) : 0,
      allRuns[retainedRuns.length]?.startS ?? 0,
    )
    // New runs come first. A log that could not be read goes to the end, so that it does not hold up the others.
    const getPosition = ({ upid }: Task) => previous?.logQueue?.indexOf(upid) ?? -1
    const queue = retainedRuns.filter((run) => !hasLog(run)).sort((a, b) => getPosition(a) - getPosition(b))
    const batch = queue.splice(0, previous === undefined ? MAX_LOGS_PER_READING.first : MAX_LOGS_PER_READING.later)
    const logs = new Map<Task, TaskLog | undefined>()
    for (const run of batch) logs.set(run, yield* readLog(run))
    return {
      runs: retainedRuns.map((run) => (hasLog(run) ? run : { ...run, log: logs.get(run) ?? 'unread' })),
      fromSeconds,
      logQueue: [...queue, ...batch.filter((run) => logs.get(run) === undefined)].map(({ upid }) => upid),
      utcOffsetSeconds: (yield* readUtcOffsetS(node)) ?? previous?.utcOffsetSeconds,
    }
  },
}

const hasLog = ({ log }: Task) => typeof log === 'object' && log.whole

/**
 * Merges the finished backup tasks of several lists, newest first. If a task appears more than once, a copy with a log
 * is preferred.
 */
function mergeRuns(...lists: (readonly Task[])[]): Task[] {
  const byId = new Map<string, Task>()
  for (const task of lists.flat()) {
    if (task.type !== 'vzdump' || task.endS === undefined) continue
    const existing = byId.get(task.upid)
    const isBetter = existing === undefined || (!hasLog(existing) && typeof task.log === 'object')
    if (isBetter) byId.set(task.upid, task)
  }
  return [...byId.values()].sort((a, b) => b.startS - a.startS)
}

function* readLog({ node, upid }: Task): ReadSteps<TaskLog | undefined> {
  const lines: string[] = []
  for (let page = 0; page < MAX_LOG_PAGES; page += 1) {
    const params = { node, upid, start: page * LOG_LINES_PER_PAGE, limit: LOG_LINES_PER_PAGE }
    const response = yield* tryGet('/nodes/{node}/tasks/{upid}/log', params)
    const pageLines = response.ok ? parseTaskLogLines(response.value) : undefined
    if (pageLines === undefined) return undefined
    lines.push(...pageLines.filter(isRelevantLogLine))
    if (pageLines.length < LOG_LINES_PER_PAGE) break
  }
  return parseTaskLog(lines, true)
}

function* readUtcOffsetS(node: string): ReadSteps<number | undefined> {
  const response = yield* tryGet('/nodes/{node}/time', { node })
  const { time, localtime } = (response.ok && asRow(response.value)) || {}
  const [utcS, localS] = [maybeNumber(time), maybeNumber(localtime)]
  if (utcS === undefined || localS === undefined) return undefined
  return Math.round((localS - utcS) / QUARTER_HOUR_S) * QUARTER_HOUR_S
}

/** Returns a node's backup history, even if it is stale. Newer backups can be found in the cluster's task list. */
export function getBackupHistory(context: ClusterContext, node: string): BackupHistory | undefined {
  const result = context.read(backupHistory, node)
  if (result.state === 'not-applicable') return undefined
  return result.state === 'known' ? result.value : result.last?.value
}

/** Formats a time in a node's time zone, which is the zone that its schedules use. */
export function formatNodeTime(context: ClusterContext, node: string, atS: number): string {
  return formatTimestamp(atS, getBackupHistory(context, node)?.utcOffsetSeconds)
}

/** Reports whether the cluster's task list is current and the backup history of every online node has been read. */
export function isHistoryComplete(context: ClusterContext): boolean {
  const { trusted, sections, nodes } = context.model
  const isRead = ({ name, online }: ClusterModel['nodes'][number]) => online !== true || getBackupHistory(context, name)
  return trusted && sections.tasks?.fresh === true && nodes.every(isRead)
}

/** All known backups of a cluster, newest first. */
export type BackupIndex = {
  /** The finished tasks, including those whose log has not been read. */
  readonly tasks: readonly Task[]
  readonly runs: readonly BackupRun[]
  readonly byGuest: ReadonlyMap<number, readonly GuestBackup[]>
}

/** Caches the last backup index, because the tasks rarely change between evaluations. The key is the newest task. */
const getIndexCache = memoizeByIdentity((_newest: Task): { index?: BackupIndex } => ({}))

export const getBackupIndex = memoizeByIdentity((context: ClusterContext): BackupIndex => {
  const { nodes, tasks: recent } = context.model
  const tasks = mergeRuns(...nodes.map(({ name }) => getBackupHistory(context, name)?.runs ?? []), recent)
  const cache = tasks[0] === undefined ? {} : getIndexCache(tasks[0])
  const { index } = cache
  if (index?.tasks.length === tasks.length && index.tasks.every((task, index) => task === tasks[index])) return index
  const runs = finishedBackupRuns(tasks)
  const byGuest = new Map<number, GuestBackup[]>()
  for (const [vmid, backup] of runs.flatMap(listGuestBackupResults)) {
    if (byGuest.get(vmid)?.push(backup) === undefined) byGuest.set(vmid, [backup])
  }
  cache.index = { tasks, runs, byGuest }
  return cache.index
})

/** Returns a guest's backups, newest first, without those of an earlier guest with its ID. */
export function listOwnBackups({ byGuest }: BackupIndex, { vmid, replacedS }: GuestModel): readonly GuestBackup[] {
  const backups = byGuest.get(vmid) ?? []
  return replacedS === undefined ? backups : backups.filter(({ endS }) => endS >= replacedS)
}

/**
 * Reports whether two storage names may refer to the same storage. Undefined matches any name, because the storage is
 * not always known. A job without a storage uses the node's default, and a run that ends early may not log its storage.
 */
export function mayBeSameStorage(a: string | undefined, b: string | undefined): boolean {
  return a === undefined || b === undefined || a === b
}
