import { isRelevantLogLine, readLogLines, readTaskLog, readTasks } from '../../../core/cluster/task-log.ts'
import type { Task, TaskLog } from '../../../core/cluster/types.ts'
import { type At, elapsedMs } from '../../../core/time.ts'
import { type PollContext, type SectionOutcome, type SectionReader, unexpectedFormat } from './section.ts'

const TASK_LIST_PATH = '/cluster/tasks'
const TASK_LOG_PATH = '/nodes/{node}/tasks/{upid}/log'
/**
 * Logs are read in pages of this many lines. Each poll reads a limited number of pages and leaves the rest for the
 * next.
 */
const PAGE_LINES = 2_000
const MAX_PAGES_PER_POLL = 5
/** The maximum number of log lines to read. A backup of a hundred guests writes about ten thousand. */
const MAX_LINES = 100_000
/** The logs of an unreachable node are not requested again for this long. */
const UNREACHABLE_BACKOFF_MS = 300_000
/** The maximum number of attempts to read a task log. */
const MAX_ATTEMPTS = 3
/** Tasks are kept long enough to span the gap between weekly backups. */
const RETENTION_S = 9 * 86_400
const MAX_TRACKED_TASKS = 500

type TrackedTask = {
  task: Task
  log?: TaskLog
  /** The relevant lines collected so far from a log that is being read. `read` counts all lines read. */
  lines: string[]
  read: number
  tries: number
}

/**
 * Reads each required task log of a cluster once, regardless of which endpoint listed the task. It also remembers older
 * tasks, because Proxmox lists only 25 per node, with running tasks first.
 */
export class TaskLogs {
  readonly #trackedTasks = new Map<string, TrackedTask>()
  readonly #unreachableSince = new Map<string, At>()
  #isReadingLogs = false

  /** Returns the listed tasks with their parsed logs, plus the remembered tasks that are no longer listed. */
  async addLogsAndPastTasks(listed: readonly Task[], asking: PollContext): Promise<readonly Task[]> {
    const upids = new Set(listed.map(({ upid }) => upid))
    for (const task of listed) if (isTracked(task)) this.#track(task)
    // Only one endpoint reads the logs at a time.
    if (!this.#isReadingLogs) {
      this.#isReadingLogs = true
      await this.#read(asking, upids)
      this.#isReadingLogs = false
    }
    this.#pruneOldTasks(asking.now(), upids)
    const past = [...this.#trackedTasks.values()].filter(({ task }) => !upids.has(task.upid) && task.endS !== undefined)
    return [
      ...listed.map((task) => this.#withLog(task)),
      ...past.map(({ task }) => ({ ...this.#withLog(task), past: true }) as const),
    ]
  }

  #track(task: Task): void {
    const known = this.#trackedTasks.get(task.upid)
    if (known === undefined) this.#trackedTasks.set(task.upid, { task, lines: [], read: 0, tries: 0 })
    else if (known.task.endS === undefined) known.task = task
  }

  #withLog(task: Task): Task {
    const known = this.#trackedTasks.get(task.upid)
    return known === undefined ? task : { ...task, log: known.log ?? 'unread' }
  }

  async #read(asking: PollContext, listed: ReadonlySet<string>): Promise<void> {
    let parts = MAX_PAGES_PER_POLL
    for (const known of [...this.#trackedTasks.values()].sort((a, b) => b.task.startS - a.task.startS)) {
      const { task } = known
      const paused = this.#unreachableSince.get(task.node)
      // A running task that is no longer listed may have ended, in which case its log contains the result.
      const hasEnded = task.endS !== undefined || (!listed.has(task.upid) && known.tries < MAX_ATTEMPTS)
      if (!hasEnded || known.log !== undefined) continue
      if (paused !== undefined && elapsedMs(paused, asking.now()) < UNREACHABLE_BACKOFF_MS) continue
      while (known.log === undefined && parts > 0) {
        parts -= 1
        if (!(await this.#readLogPage(known, asking))) break
      }
      if (parts === 0) return
    }
  }

  /** Reads one page of a log, and reports whether the next page should be read now. */
  async #readLogPage(known: TrackedTask, asking: PollContext): Promise<boolean> {
    const { node, upid } = known.task
    const params = { node, upid, start: known.read, limit: PAGE_LINES }
    const answer = await asking.ask({ method: 'GET', path: TASK_LOG_PATH, params })
    const lines = answer.ok ? readLogLines(answer.value.data) : undefined
    if (lines === undefined) {
      known.tries += 1
      if (!answer.ok && UNREACHABLE_CODES.has(answer.code)) this.#unreachableSince.set(node, asking.now())
      if (known.tries >= MAX_ATTEMPTS || (!answer.ok && PERMANENT_CODES.has(answer.code)))
        this.#finishLog(known, false, asking)
      return false
    }
    known.read += lines.length
    known.lines.push(...lines.filter(isRelevantLogLine))
    const isWhole = lines.length < PAGE_LINES
    if (!isWhole && known.read < MAX_LINES) return true
    this.#finishLog(known, isWhole, asking)
    return false
  }

  #finishLog(known: TrackedTask, whole: boolean, asking: PollContext): void {
    const log = readTaskLog(known.lines, whole)
    const { task } = known
    known.lines = []
    known.read = 0
    if (task.endS !== undefined) {
      known.log = log
    } else if (log.end === undefined) {
      // The task is still running. It was missing from the task list only because the node that returned the list does
      // not know about it yet.
      known.tries += 1
    } else {
      known.log = log
      known.task = { ...task, endS: Math.round(asking.now().wallMs / 1000), status: log.end }
    }
  }

  #pruneOldTasks(now: At, listed: ReadonlySet<string>): void {
    const oldestS = now.wallMs / 1000 - RETENTION_S
    for (const [upid, { task }] of this.#trackedTasks) {
      if (!listed.has(upid) && (task.startS < oldestS || this.#trackedTasks.size > MAX_TRACKED_TASKS))
        this.#trackedTasks.delete(upid)
    }
  }
}

/**
 * Reports whether a task is a backup, or the task that starts all guests when a node boots. The storage that a backup
 * writes to appears only in the task's log.
 */
function isTracked({ type }: Task): boolean {
  return type === 'vzdump' || type === 'startall'
}

const UNREACHABLE_CODES: ReadonlySet<string> = new Set(['unreachable', 'timeout', 'peer-unreachable', 'aborted'])
const PERMANENT_CODES: ReadonlySet<string> = new Set(['not-supported', 'not-found', 'forbidden'])

/** Reads `GET /cluster/tasks`, together with the logs of backup tasks and `startall` tasks. */
export class TasksSection implements SectionReader<'tasks'> {
  readonly section = 'tasks'
  readonly #logs: TaskLogs

  constructor(logs: TaskLogs) {
    this.#logs = logs
  }

  async read(asking: PollContext): Promise<SectionOutcome<readonly Task[]>> {
    const answer = await asking.ask({ method: 'GET', path: TASK_LIST_PATH })
    if (!answer.ok) return answer
    const listed = readTasks(answer.value.data)
    if (listed === undefined) return unexpectedFormat(answer.value.at, TASK_LIST_PATH)
    return { ok: true, at: answer.value.at, value: await this.#logs.addLogsAndPastTasks(listed, asking) }
  }
}
