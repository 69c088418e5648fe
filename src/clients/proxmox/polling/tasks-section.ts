import { isRelevantLogLine, parseTaskList, parseTaskLog, parseTaskLogLines } from '../../../core/cluster/task-log.ts'
import { findRunningBackup } from '../../../core/cluster/tasks.ts'
import type { BackupCommand, Task, TaskLog } from '../../../core/cluster/types.ts'
import { optional } from '../../../core/lenient-parse.ts'
import { elapsedMs, type Instant } from '../../../core/time.ts'
import { type PollContext, type SectionOutcome, type SectionReader, unexpectedFormatFailure } from './section.ts'

const TASK_LIST_PATH = '/cluster/tasks'
const TASK_LOG_PATH = '/nodes/{node}/tasks/{upid}/log'
/** The number of lines per page of a task log. A long log is read over several polls. */
const PAGE_LINES = 2_000
const MAX_PAGES_PER_POLL = 5
/** A backup logs its command first, or just after the lines about waiting for its lock. */
const HEAD_LINES = 20
/** The maximum number of log lines to read. A backup of a hundred guests writes about ten thousand. */
const MAX_LINES = 100_000
/** How long to wait before requesting task logs again from a node that was unreachable. */
const UNREACHABLE_BACKOFF_MS = 300_000
/** The maximum number of attempts to read a task log. */
const MAX_ATTEMPTS = 3
/** How long past tasks are kept. The period is long enough to span the gap between weekly backups. */
const RETENTION_S = 9 * 86_400
const MAX_TRACKED_TASKS = 500

type TrackedTask = {
  task: Task
  log?: TaskLog
  /** The relevant log lines found so far. The `read` field counts all lines, including the irrelevant ones. */
  lines: string[]
  read: number
  tries: number
  /** The command of a backup, which is read while it runs. */
  command?: BackupCommand
  commandTries: number
}

/**
 * Reads and caches the logs of a cluster's backup and `startall` tasks. Each log is read once, regardless of which
 * endpoint listed the task. Tasks stay in the cache after they drop out of Proxmox's task list. That list holds only 25
 * tasks per node, with running tasks first.
 */
export class TaskLogCache {
  readonly #trackedTasks = new Map<string, TrackedTask>()
  readonly #unreachableSince = new Map<string, Instant>()
  #isReadingLogs = false

  /**
   * Returns a copy of `listedTasks` with the parsed logs attached. The result also includes finished tasks that are
   * still cached but that Proxmox no longer lists.
   */
  async enrichTaskList(listedTasks: readonly Task[], context: PollContext): Promise<readonly Task[]> {
    const upids = new Set(listedTasks.map(({ upid }) => upid))
    for (const task of listedTasks) if (isTracked(task)) this.#track(task)
    // Only one endpoint reads the logs at a time.
    if (!this.#isReadingLogs) {
      this.#isReadingLogs = true
      await this.#readPendingLogs(context, upids)
      await this.#readNextCommand(context, listedTasks)
      this.#isReadingLogs = false
    }
    this.#pruneOldTasks(context.now(), upids)
    const pastTasks = [...this.#trackedTasks.values()].filter(
      ({ task }) => !upids.has(task.upid) && task.endS !== undefined,
    )
    return [
      ...listedTasks.map((task) => this.#withLog(task)),
      ...pastTasks.map(({ task }) => ({ ...this.#withLog(task), past: true }) as const),
    ]
  }

  #track(task: Task): void {
    const tracked = this.#trackedTasks.get(task.upid)
    if (tracked === undefined)
      this.#trackedTasks.set(task.upid, { task, lines: [], read: 0, tries: 0, commandTries: 0 })
    else if (tracked.task.endS === undefined) tracked.task = task
  }

  #withLog(task: Task): Task {
    const tracked = this.#trackedTasks.get(task.upid)
    if (tracked === undefined) return task
    return { ...task, log: tracked.log ?? 'unread', ...optional('backupStorage', tracked.command?.storage) }
  }

  #isUnreachable(node: string, now: Instant): boolean {
    const since = this.#unreachableSince.get(node)
    return since !== undefined && elapsedMs(since, now) < UNREACHABLE_BACKOFF_MS
  }

  /** Reads the beginning of one running backup's log, which names its storage. */
  async #readNextCommand(context: PollContext, listedTasks: readonly Task[]): Promise<void> {
    const tasks = listedTasks.toSorted((a, b) => b.startS - a.startS)
    const tracked = [...new Set(tasks.map(({ node }) => node))]
      .filter((node) => !this.#isUnreachable(node, context.now()))
      .flatMap((node) => this.#trackedTasks.get(findRunningBackup(tasks, node)?.upid ?? '') ?? [])
      .find(({ command, commandTries }) => command === undefined && commandTries < MAX_ATTEMPTS)
    if (tracked === undefined) return
    const { node, upid } = tracked.task
    const params = { node, upid, start: 0, limit: HEAD_LINES }
    const response = await context.request({ method: 'GET', path: TASK_LOG_PATH, params })
    tracked.commandTries += 1
    if (response.ok) tracked.command = parseTaskLog(parseTaskLogLines(response.value.data) ?? [], false).command
    else if (UNREACHABLE_CODES.has(response.code)) this.#unreachableSince.set(node, context.now())
  }

  async #readPendingLogs(context: PollContext, listedTasks: ReadonlySet<string>): Promise<void> {
    let remainingPages = MAX_PAGES_PER_POLL
    for (const tracked of [...this.#trackedTasks.values()].sort((a, b) => b.task.startS - a.task.startS)) {
      const { task } = tracked
      // If a running task has disappeared from the task list, it may have finished. Read its log to get the result.
      const hasEnded = task.endS !== undefined || (!listedTasks.has(task.upid) && tracked.tries < MAX_ATTEMPTS)
      if (!hasEnded || tracked.log !== undefined || this.#isUnreachable(task.node, context.now())) continue
      while (tracked.log === undefined && remainingPages > 0) {
        remainingPages -= 1
        if (!(await this.#readLogPage(tracked, context))) break
      }
      if (remainingPages === 0) return
    }
  }

  /** Reads one page of a log, and reports whether the next page should be read now. */
  async #readLogPage(tracked: TrackedTask, context: PollContext): Promise<boolean> {
    const { node, upid } = tracked.task
    const params = { node, upid, start: tracked.read, limit: PAGE_LINES }
    const response = await context.request({ method: 'GET', path: TASK_LOG_PATH, params })
    const lines = response.ok ? parseTaskLogLines(response.value.data) : undefined
    if (lines === undefined) {
      tracked.tries += 1
      if (!response.ok && UNREACHABLE_CODES.has(response.code)) this.#unreachableSince.set(node, context.now())
      if (tracked.tries >= MAX_ATTEMPTS || (!response.ok && PERMANENT_CODES.has(response.code)))
        this.#finishLog(tracked, false, context)
      return false
    }
    tracked.read += lines.length
    tracked.lines.push(...lines.filter(isRelevantLogLine))
    const isComplete = lines.length < PAGE_LINES
    if (!isComplete && tracked.read < MAX_LINES) return true
    this.#finishLog(tracked, isComplete, context)
    return false
  }

  #finishLog(tracked: TrackedTask, isComplete: boolean, context: PollContext): void {
    const log = parseTaskLog(tracked.lines, isComplete)
    const { task } = tracked
    tracked.lines = []
    tracked.read = 0
    if (task.endS !== undefined) {
      tracked.log = log
    } else if (log.end === undefined) {
      // The log has no result line, so the task is still running. It is missing from the task list because the polled
      // node has not learned of it yet.
      tracked.tries += 1
    } else {
      tracked.log = log
      tracked.task = { ...task, endS: Math.round(context.now().wallMs / 1000), status: log.end }
    }
  }

  #pruneOldTasks(now: Instant, listedTasks: ReadonlySet<string>): void {
    const oldestS = now.wallMs / 1000 - RETENTION_S
    for (const [upid, { task }] of this.#trackedTasks) {
      if (!listedTasks.has(upid) && (task.startS < oldestS || this.#trackedTasks.size > MAX_TRACKED_TASKS))
        this.#trackedTasks.delete(upid)
    }
  }
}

/**
 * Reports whether a task's log should be read. This applies to backups and to `startall`, the task that starts the
 * guests at boot. A backup's log is the only record of its target storage.
 */
function isTracked({ type }: Task): boolean {
  return type === 'vzdump' || type === 'startall'
}

const UNREACHABLE_CODES: ReadonlySet<string> = new Set(['unreachable', 'timeout', 'peer-unreachable', 'aborted'])
const PERMANENT_CODES: ReadonlySet<string> = new Set(['not-supported', 'not-found', 'forbidden'])

/** Reads `GET /cluster/tasks`, together with the logs of backup tasks and `startall` tasks. */
export class TasksSection implements SectionReader<'tasks'> {
  readonly section = 'tasks'
  readonly #logs: TaskLogCache

  constructor(logs: TaskLogCache) {
    this.#logs = logs
  }

  async read(context: PollContext): Promise<SectionOutcome<readonly Task[]>> {
    const response = await context.request({ method: 'GET', path: TASK_LIST_PATH })
    if (!response.ok) return response
    const listedTasks = parseTaskList(response.value.data)
    if (listedTasks === undefined) return unexpectedFormatFailure(response.value.at, TASK_LIST_PATH)
    return { ok: true, at: response.value.at, value: await this.#logs.enrichTaskList(listedTasks, context) }
  }
}
