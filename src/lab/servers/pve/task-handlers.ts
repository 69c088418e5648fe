import type { Task } from '../../world/cluster/types.ts'
import { type ApiCall, ResultWithExtraFields, type RouteHandler } from './api-call.ts'
import { hasPrivilege } from './auth.ts'
import { runBackupJobs } from './backup-jobs.ts'
import { PveHttpError } from './http-error.ts'
import { isTrue } from './parameters.ts'

/** Returns a task's UPID, such as `UPID:pve3:000000A5:0004C75B:6B0094B1:qmstart:103:root@pam:`. */
export function formatUpid(call: ApiCall, task: Task): string {
  const start = call.wallClock.toUnixSeconds(toDateMs(task, task.startMs))
  const parts = [taskPid(task), taskProcessStartTime(call, task), start].map((part) =>
    part.toString(16).toUpperCase().padStart(8, '0'),
  )
  return `UPID:${task.node}:${parts.join(':')}:${task.type}:${task.id}:${task.user}:`
}

function taskPid(task: Task): number {
  return 0xa0 + task.serial
}

/** The kernel counts this in hundredths of a second since the boot. */
function taskProcessStartTime({ wallClock }: ApiCall, { uptimeMs, serial }: Task): number {
  return uptimeMs === undefined ? 300_000 + serial : wallClock.toDurationSeconds(uptimeMs) * 100
}

/**
 * The maximum number of tasks listed per node. Running tasks come first, followed by the newest finished ones
 * (pve-common, PVE/RESTEnvironment.pm).
 */
const MAX_LISTED_TASKS = 25

function recentTasks({ cluster }: ApiCall): readonly Task[] {
  return cluster.nodes.flatMap(({ name }) => {
    const tasksOnNode = cluster.tasks.filter(({ node }) => node === name).toReversed()
    const running = tasksOnNode.filter(({ endMs }) => endMs === undefined)
    const ended = tasksOnNode
      .filter(({ endMs }) => endMs !== undefined)
      .slice(0, Math.max(0, MAX_LISTED_TASKS - running.length))
    return [...running, ...ended]
  })
}

/**
 * Lists the cluster's tasks from this node's point of view. If another node leaves the cluster, its unfinished tasks
 * continue to be listed as running.
 */
export const listClusterTasks: RouteHandler = (call) => {
  runBackupJobs(call)
  return recentTasks(call).flatMap((task) => {
    if (!isTaskVisible(call, task)) return []
    const untilMs = tasksKnownUntilMs(call, task.node)
    if (task.startMs > untilMs) return []
    const { pid: _pid, pstart: _pstart, ...row } = buildTaskRow(call, task, untilMs)
    return [{ ...row, saved: '1' }]
  })
}

/** The other nodes do not learn of the tasks that a node began or ended this shortly before it failed. */
const TASK_BROADCAST_MS = 3_000

function tasksKnownUntilMs({ cluster, node: viewer }: ApiCall, name: string): number {
  const node = cluster.nodes.find((candidate) => candidate.name === name)
  const peer = viewer.peers[name]
  const untilMs = node === viewer || peer?.member === true ? Number.POSITIVE_INFINITY : (peer?.leftClusterAtMs ?? 0)
  if (node?.lastReport === undefined || node.running || node.leftCleanly) return untilMs
  return Math.min(untilMs, node.lastReport.atMs - TASK_BROADCAST_MS)
}

function requireTaskLog({ node }: ApiCall): void {
  if (node.health.isTaskLogUnreadable) throw new PveHttpError(500, 'unable to open file - Input/output error')
}

function isTaskVisible({ caller }: ApiCall, task: Task): boolean {
  return task.user === caller.user || hasPrivilege(caller, `/nodes/${task.node}`, 'Sys.Audit')
}

function buildTaskRow(call: ApiCall, task: Task, untilMs = Number.POSITIVE_INFINITY) {
  const { wallClock } = call
  const [user, tokenid] = task.user.split('!')
  const row = {
    upid: formatUpid(call, task),
    node: task.node,
    type: task.type,
    id: task.id,
    user,
    ...(tokenid === undefined ? {} : { tokenid }),
    starttime: wallClock.toUnixSeconds(toDateMs(task, task.startMs)),
    pid: taskPid(task),
    pstart: taskProcessStartTime(call, task),
  }
  if (task.endMs === undefined || task.endMs > untilMs) return row
  return { ...row, endtime: wallClock.toUnixSeconds(toDateMs(task, task.endMs)), status: task.status }
}

const listAllTasks = (call: ApiCall) => [...call.cluster.earlierTasks, ...runBackupJobs(call), ...call.cluster.tasks]

/** Proxmox neither splits the token from the user of a running task, nor leaves its status out. */
function buildNodeTaskRow(call: ApiCall, task: Task) {
  const row = buildTaskRow(call, task)
  return task.endMs === undefined ? { ...row, user: task.user, tokenid: undefined, status: 'RUNNING', saved: '0' } : row
}

/** Lists a node's running tasks, and then the others in the reverse order of their ends (PVE/API2/Tasks.pm). */
export const listNodeTasks: RouteHandler = (call) => {
  requireTaskLog(call)
  const { node, parameters, wallClock } = call
  const { source = 'archive', since, until, typefilter, userfilter, vmid, statusfilter } = parameters
  const start = Number(parameters.start ?? 0)
  const limit = Number(parameters.limit ?? 50)
  const errorsOnly = isTrue(parameters.errors)
  const rows = listAllTasks(call).filter((task) => {
    const running = task.endMs === undefined
    if (task.node !== node.name || task.isLostFromIndex || !isTaskVisible(call, task)) return false
    if ((source === 'archive' && running) || (source === 'active' && !running)) return false
    if (since !== undefined && wallClock.toUnixSeconds(toDateMs(task, task.startMs)) < Number(since)) return false
    if (until !== undefined && wallClock.toUnixSeconds(toDateMs(task, task.startMs)) > Number(until)) return false
    if (typefilter !== undefined && task.type !== typefilter) return false
    if (vmid !== undefined && task.id !== vmid) return false
    if (userfilter !== undefined && !task.user.includes(userfilter)) return false
    if (errorsOnly && !running && taskStatusCategory(task) === 'ok') return false
    return statusfilter === undefined || statusfilter.split(/[,; ]+/).includes(taskStatusCategory(task))
  })
  const endOf = ({ endMs }: Task) => endMs ?? Number.MAX_SAFE_INTEGER
  const newestFirst = rows.toSorted((a, b) => endOf(a) - endOf(b)).reverse()
  const page = newestFirst.slice(start, start + limit).map((task) => buildNodeTaskRow(call, task))
  return new ResultWithExtraFields(page, { total: rows.length })
}

function toDateMs({ clockErrorMs = 0 }: Task, atMs: number): number {
  return atMs + clockErrorMs
}

function taskStatusCategory({ status }: Task): string {
  if (status === undefined || status === 'unexpected status') return 'unknown'
  return status === 'OK' ? 'ok' : status.startsWith('WARNINGS: ') ? 'warning' : 'error'
}

export const getTaskStatus: RouteHandler = (call) => {
  const { node, parameters } = call
  const task = listAllTasks(call).find((candidate) => formatUpid(call, candidate) === parameters.upid)
  if (task === undefined || task.node !== node.name) throw new PveHttpError(500, 'no such task')
  const { endtime: _end, status, ...row } = { endtime: 0, status: undefined, ...buildTaskRow(call, task) }
  if (task.endMs === undefined) return { ...row, status: 'running' }
  return { ...row, status: 'stopped', exitstatus: status }
}

/** Returns a task's log. Once the task has ended, the last line gives its exit status. */
export const getTaskLog: RouteHandler = (call) => {
  requireTaskLog(call)
  const { parameters } = call
  const task = listAllTasks(call).find((candidate) => formatUpid(call, candidate) === parameters.upid)
  if (task === undefined) return [{ n: 1, t: 'unable to open file - No such file or directory' }]
  const { status, lines } = task
  const exitLine =
    status === 'OK' ? 'TASK OK' : status?.startsWith('WARNINGS: ') ? `TASK ${status}` : `TASK ERROR: ${status}`
  const allLines = status === undefined || status === 'unexpected status' ? lines : [...lines, exitLine]
  const start = Number(parameters.start ?? 0)
  const limit = Number(parameters.limit ?? 50)
  return allLines.map((t, index) => ({ n: index + 1, t })).slice(start, limit === 0 ? undefined : start + limit)
}

export const getClusterLog: RouteHandler = (call) => {
  const { cluster, node, wallClock, parameters } = call
  const entries = cluster.tasks.flatMap((task) => {
    const tag = task.user === 'root@pam' ? 'pve-ha-lrm' : 'pvedaemon'
    const upid = formatUpid(call, task)
    const buildEntry = (atMs: number, msg: string, pri: number, uidOffset: number) => {
      const uid = `${task.serial * 2 + uidOffset}`
      return {
        id: `${uid}:${task.node}`,
        uid,
        node: task.node,
        time: wallClock.toUnixSeconds(atMs),
        user: task.user,
        tag,
        pid: 110,
        pri,
        msg,
      }
    }
    const startEntry = buildEntry(task.startMs, `starting task ${upid}`, 6, 0)
    if (task.endMs === undefined) return [startEntry]
    return [startEntry, buildEntry(task.endMs, `end task ${upid} ${task.status}`, task.status === 'OK' ? 6 : 3, 1)]
  })
  const first = {
    id: '1:first',
    uid: '1',
    node: node.name,
    time: wallClock.toUnixSeconds(node.bootedMs),
    user: 'root',
    tag: 'cluster',
  }
  const allEntries = [{ ...first, pid: 70, pri: 6, msg: 'starting cluster log' }, ...entries]
  return allEntries.toReversed().slice(0, Number(parameters.max ?? 500))
}
