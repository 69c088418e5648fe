import type { Task, TaskLog } from '../../core/cluster/types.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import { isRelevant, readLogLines, readTaskLog } from '../reading/task-log.ts'
import { readTasks } from '../reading/tasks.ts'
import { type Asking, notUnderstood, type SectionOutcome, type SectionReader } from './section.ts'

const LIST = '/cluster/tasks'
const LOG = '/nodes/{node}/tasks/{upid}/log'
/** A log is read in parts of so many lines, and a look reads no more parts than that: what is left waits for the next. */
const LINES = 2_000
const MAX_PARTS = 5
/** A backup of a hundred guests writes some ten thousand lines. */
const MAX_LINES = 100_000
/** A node that cannot be asked is left alone for so long. */
const PAUSE_MS = 300_000
/** For whatever else went wrong a log is asked for so often. */
const TRIES = 3
/** Weekly backups are remembered from one to the next. */
const KEPT_S = 9 * 86_400
const MAX_KEPT = 500

type Known = {
  task: Task
  log?: TaskLog
  /** Of a log that is being read: what it reported so far, and how many lines that were. */
  lines: string[]
  read: number
  tries: number
}

/**
 * The logs of a cluster's tasks that are needed, each read once, whichever endpoint listed it. The list itself is short
 * (25 tasks a node, those that run first): what was in it once is remembered here.
 */
export class TaskLogs {
  readonly #known = new Map<string, Known>()
  readonly #paused = new Map<string, At>()
  #busy = false

  /** The list with what the logs say, and with those of before that are no longer in it. */
  async complete(listed: readonly Task[], asking: Asking): Promise<readonly Task[]> {
    const upids = new Set(listed.map(({ upid }) => upid))
    for (const task of listed) if (isKept(task)) this.#take(task)
    // Another endpoint reads them at this moment.
    if (!this.#busy) {
      this.#busy = true
      await this.#read(asking, upids)
      this.#busy = false
    }
    this.#forget(asking.now(), upids)
    const past = [...this.#known.values()].filter(({ task }) => !upids.has(task.upid) && task.endS !== undefined)
    return [
      ...listed.map((task) => this.#withLog(task)),
      ...past.map(({ task }) => ({ ...this.#withLog(task), past: true }) as const),
    ]
  }

  #take(task: Task): void {
    const known = this.#known.get(task.upid)
    if (known === undefined) this.#known.set(task.upid, { task, lines: [], read: 0, tries: 0 })
    else if (known.task.endS === undefined) known.task = task
  }

  #withLog(task: Task): Task {
    const known = this.#known.get(task.upid)
    return known === undefined || !isLogNeeded(known.task) ? task : { ...task, log: known.log ?? 'unread' }
  }

  async #read(asking: Asking, listed: ReadonlySet<string>): Promise<void> {
    let parts = MAX_PARTS
    for (const known of [...this.#known.values()].sort((a, b) => b.task.startS - a.task.startS)) {
      const { task } = known
      const paused = this.#paused.get(task.node)
      // One that ran and is no longer listed may have ended meanwhile: then its log says how.
      const hasEnded = task.endS !== undefined || (!listed.has(task.upid) && known.tries < TRIES)
      if (!hasEnded || known.log !== undefined || !isLogNeeded(task)) continue
      if (paused !== undefined && elapsedMs(paused, asking.now()) < PAUSE_MS) continue
      while (known.log === undefined && parts > 0) {
        parts -= 1
        if (!(await this.#readPart(known, asking))) break
      }
      if (parts === 0) return
    }
  }

  /** Whether there is more of this log to be read now. */
  async #readPart(known: Known, asking: Asking): Promise<boolean> {
    const { node, upid } = known.task
    const params = { node, upid, start: known.read, limit: LINES }
    const answer = await asking.ask({ method: 'GET', path: LOG, params })
    const lines = answer.ok ? readLogLines(answer.value.data) : undefined
    if (lines === undefined) {
      known.tries += 1
      if (!answer.ok && AWAY.has(answer.code)) this.#paused.set(node, asking.now())
      if (known.tries >= TRIES || (!answer.ok && PERMANENT.has(answer.code))) this.#end(known, false, asking)
      return false
    }
    known.read += lines.length
    known.lines.push(...lines.filter(isRelevant))
    const isWhole = lines.length < LINES
    if (!isWhole && known.read < MAX_LINES) return true
    this.#end(known, isWhole, asking)
    return false
  }

  #end(known: Known, whole: boolean, asking: Asking): void {
    const log = readTaskLog(known.lines, whole)
    const { task } = known
    known.lines = []
    known.read = 0
    if (task.endS !== undefined) {
      known.log = log
    } else if (log.end === undefined) {
      // It runs: another node has not heard of it yet.
      known.tries += 1
    } else {
      known.log = log
      known.task = { ...task, endS: Math.round(asking.now().wallMs / 1000), status: log.end }
    }
  }

  #forget(now: At, listed: ReadonlySet<string>): void {
    const oldestS = now.wallMs / 1000 - KEPT_S
    for (const [upid, { task }] of this.#known) {
      if (!listed.has(upid) && (task.startS < oldestS || this.#known.size > MAX_KEPT)) this.#known.delete(upid)
    }
  }
}

/** Backups, and the start of all guests when a node boots. */
function isKept({ type }: Task): boolean {
  return type === 'vzdump' || type === 'startall'
}

/** A backup of one guest is reported by its task, but why it failed is not. */
function isLogNeeded({ type, id, status }: Task): boolean {
  return type === 'startall' || (type === 'vzdump' && (id === '' || !/^(?:OK$|WARNINGS)/.test(status ?? '')))
}

const AWAY: ReadonlySet<string> = new Set(['unreachable', 'timeout', 'peer-unreachable', 'aborted'])
const PERMANENT: ReadonlySet<string> = new Set(['not-supported', 'not-found', 'forbidden'])

/** `GET /cluster/tasks`, with the logs of those tasks that are about several guests. */
export class TasksSection implements SectionReader<'tasks'> {
  readonly section = 'tasks'
  readonly #logs: TaskLogs

  constructor(logs: TaskLogs) {
    this.#logs = logs
  }

  async read(asking: Asking): Promise<SectionOutcome<readonly Task[]>> {
    const answer = await asking.ask({ method: 'GET', path: LIST })
    if (!answer.ok) return answer
    const listed = readTasks(answer.value.data)
    if (listed === undefined) return notUnderstood(answer.value.at, LIST)
    return { ok: true, at: answer.value.at, value: await this.#logs.complete(listed, asking) }
  }
}
