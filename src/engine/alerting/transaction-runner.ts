import { setImmediate } from 'node:timers'
import type { AlertUpdate, Delivery } from '../../core/alert-catalog/types.ts'
import type { EventSubject } from '../../core/alerts/event-subject.ts'
import type { TimelineLine } from '../../core/alerts/incidents/incident.ts'
import { formatDurationText } from '../../core/format.ts'
import type { Instant } from '../../core/time.ts'
import type { AlertRows, AlertStore, DeliveryQuery, TransactionResult } from '../../ports/alert-store.ts'
import type { Clock } from '../../ports/clock.ts'
import type { AlertingObservation, AlertingSetup, LogLevel } from './deps.ts'
import type { MuteTracker } from './intake/muting.ts'

/**
 * The context of one alerting transaction: the database rows, the configuration, and the effects to run after the
 * commit.
 */
export type AlertTransaction = {
  readonly rows: AlertRows
  readonly nowMs: number
  readonly setup: AlertingSetup
  readonly muting: MuteTracker
  readonly listDeliveries: (query: DeliveryQuery) => readonly Delivery[]
  readonly effects: AfterCommitEffects
  /** Registers an effect that runs only if the transaction commits. */
  readonly afterCommit: (effect: () => void) => void
}

/** The side effects that an alert transaction can trigger after it has committed. */
export type AfterCommitEffects = {
  /**
   * Signals that a channel has messages to send. If `urgent` is true, sending is attempted immediately, even during a
   * retry backoff.
   */
  readonly wakeChannel: (channel: string, urgent: boolean) => void
  readonly observe: (observation: AlertingObservation) => void
  /** Requests a re-evaluation of silences and inhibitions, for the muted incidents or for all firing ones. */
  readonly reevaluateMuting: (at: 'muted' | 'firing') => void
  /** Leaves an event about an operator's order. */
  readonly recordOrder: (sentence: string, subject?: EventSubject) => void
  readonly onDrillAlertReceived: (update: AlertUpdate) => void
}

export type TransactionRunnerDeps = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly muting: MuteTracker
  readonly stormDetector: StormDetector
  readonly setup: () => AlertingSetup
  readonly effects: AfterCommitEffects
  readonly log: (level: LogLevel, sentence: string) => void
}

/** The retry delay after a failed write. */
export const STORE_RETRY_MS = 5_000

/**
 * Slows down processing during a burst of incoming alerts, so that storing new alerts has priority. If a transaction
 * took 10 ms, the next one waits for 10 ms times this factor.
 */
const STORM_PAUSE_FACTOR = 9
/**
 * The maximum pause between transactions during a burst of incoming alerts. The limit keeps notifications for stored
 * alerts from being delayed for long.
 */
const MAX_STORM_PAUSE_MS = 250

type Task<T> = (tx: AlertTransaction) => T
type PendingTask = {
  readonly run: () => void
  readonly task: Task<void>
  readonly resolve: (result: TransactionResult<void>) => void
}

/**
 * Runs every database transaction of the alert pipeline. It checks for wall clock jumps before each transaction and
 * runs the side effects after the commit. If a task throws, the transaction is rolled back and the error is rethrown.
 */
export class TransactionRunner {
  readonly #deps: TransactionRunnerDeps
  readonly #clockJumps: ClockJumpDetector
  #writable = true
  #pendingTasks: PendingTask[] = []
  /** The monotonic time until which processing is paused so that incoming alerts can be stored first. */
  #pausedUntilMs = Number.NEGATIVE_INFINITY

  constructor(deps: TransactionRunnerDeps) {
    this.#deps = deps
    this.#clockJumps = new ClockJumpDetector(deps.clock.now())
  }

  nowMs(): number {
    return this.#deps.clock.now().wallMs
  }

  run<T>(task: Task<T>): TransactionResult<T> {
    const { store, muting, setup, effects } = this.#deps
    const shiftResult = this.#handleClockJump()
    if (!shiftResult.ok) return shiftResult
    const nowMs = this.nowMs()
    const afterCommit: (() => void)[] = []
    let result: TransactionResult<T> | undefined
    muting.begin()
    try {
      result = store.transact((rows) => {
        if (!muting.isFresh) muting.reload(rows, setup().routing, nowMs)
        const listDeliveries: AlertTransaction['listDeliveries'] = (query) => store.listDeliveries(query)
        const after: AlertTransaction['afterCommit'] = (effect) => afterCommit.push(effect)
        return task({ rows, nowMs, setup: setup(), muting, listDeliveries, effects, afterCommit: after })
      })
    } finally {
      if (result?.ok !== true) muting.rollBack()
    }
    this.#recordWritability(result)
    if (result.ok) for (const effect of afterCommit) effect()
    return result
  }

  /**
   * Runs a task as part of a batch. Tasks submitted in the same event loop iteration share one transaction and one disk
   * sync. If any task in the batch throws, the tasks may run twice.
   *
   * During a burst of incoming alerts, batches are delayed so that clients posting alerts do not have to wait. The
   * delay is safe because accepted alerts are already stored.
   */
  runBatched<T>(task: Task<T>): Promise<TransactionResult<T>> {
    return new Promise((resolve, reject) => {
      let value: T
      const run: Task<void> = (tx) => {
        value = task(tx)
      }
      const end = (result: TransactionResult<void>) => resolve(result.ok ? { ok: true, value } : result)
      const runAlone = () => {
        try {
          end(this.run(run))
        } catch (error) {
          reject(error)
        }
      }
      this.#pendingTasks.push({ task: run, resolve: end, run: runAlone })
      if (this.#pendingTasks.length === 1) this.#schedule()
    })
  }

  #schedule(): void {
    const { clock, stormDetector } = this.#deps
    const { monoMs } = clock.now()
    const waitMs = stormDetector.isStorm(monoMs) ? this.#pausedUntilMs - monoMs : 0
    if (waitMs > 0) void clock.sleep(waitMs).then(() => this.#runPendingBatch())
    else setImmediate(() => this.#runPendingBatch())
  }

  #runPendingBatch(): void {
    const tasks = this.#pendingTasks
    this.#pendingTasks = []
    const startedMs = this.#deps.clock.now().monoMs
    this.#runAll(tasks)
    const { monoMs } = this.#deps.clock.now()
    const pauseMs = Math.min(MAX_STORM_PAUSE_MS * this.#deps.clock.pace, STORM_PAUSE_FACTOR * (monoMs - startedMs))
    this.#pausedUntilMs = monoMs + pauseMs
  }

  #runAll(tasks: readonly PendingTask[]): void {
    let result: TransactionResult<void>
    try {
      result = this.run((tx) => {
        for (const { task } of tasks) task(tx)
      })
    } catch {
      // One of the tasks threw an exception, so each task is rerun in its own transaction to isolate the failure.
      for (const { run } of tasks) run()
      return
    }
    for (const { resolve } of tasks) resolve(result)
  }

  /** Shifts the stored timestamps after a wall clock jump, before any decision uses the new time. */
  #handleClockJump(): TransactionResult<void> {
    const jump = this.#clockJumps.detectJump(this.#deps.clock.now())
    if (jump === undefined) return { ok: true, value: undefined }
    const result = this.#deps.store.transact((rows) => rows.shiftTimes(jump.sinceMs, jump.offsetMs))
    this.#recordWritability(result)
    if (!result.ok) return result
    this.#clockJumps.acknowledgeJump(jump)
    this.#deps.log(
      'warn',
      `The system clock jumped ${jump.offsetMs < 0 ? 'back' : 'forward'} by ${formatDurationText(Math.abs(jump.offsetMs))}. Pending alerts were rescheduled.`,
    )
    return result
  }

  #recordWritability(result: TransactionResult<unknown>): void {
    if (result.ok === this.#writable) return
    this.#writable = result.ok
    if (result.ok) this.#deps.log('info', 'Alerts can be stored again.')
    else this.#deps.log('error', `Alert processing is paused: ${result.sentence}`)
  }
}

/**
 * A wall clock change larger than this is treated as a jump. Ordinary NTP corrections are smaller, and do not delay
 * alerts noticeably.
 */
const CLOCK_JUMP_THRESHOLD_MS = 60_000

/** Detects wall clock jumps by comparing the wall clock with the monotonic clock. */
class ClockJumpDetector {
  #offsetMs: number
  /** The start time of this process, according to the current wall clock. */
  #startMs: number

  constructor(now: Instant) {
    this.#offsetMs = now.wallMs - now.monoMs
    this.#startMs = now.wallMs
  }

  /**
   * Returns the wall clock jump, or undefined if there was none. `offsetMs` is the size of the jump. `sinceMs` is the
   * start time of this process according to the old clock. Stored timestamps from `sinceMs` onward must be shifted.
   */
  detectJump(now: Instant): { readonly sinceMs: number; readonly offsetMs: number } | undefined {
    const byMs = now.wallMs - now.monoMs - this.#offsetMs
    return Math.abs(byMs) > CLOCK_JUMP_THRESHOLD_MS ? { sinceMs: this.#startMs, offsetMs: Math.round(byMs) } : undefined
  }

  /** Records that the stored timestamps have been shifted. */
  acknowledgeJump({ offsetMs }: { readonly offsetMs: number }): void {
    this.#offsetMs += offsetMs
    this.#startMs += offsetMs
  }
}

/** The time window in which incoming requests are counted to detect a burst of alerts (an alert storm). */
const STORM_WINDOW_MS = 100
const STORM_THRESHOLD = 20

/**
 * Detects bursts of incoming alerts (alert storms). During a burst, storing new alerts takes priority over processing
 * them, so that clients posting alerts are not kept waiting.
 */
export class StormDetector {
  #windowStartMs = Number.NEGATIVE_INFINITY
  #currentCount = 0
  #previousCount = 0

  /** Records that a request with alerts arrived at the monotonic time `monoMs`. */
  recordArrival(monoMs: number): void {
    this.#advanceWindow(monoMs)
    this.#currentCount += 1
  }

  isStorm(monoMs: number): boolean {
    this.#advanceWindow(monoMs)
    return Math.max(this.#currentCount, this.#previousCount) >= STORM_THRESHOLD
  }

  #advanceWindow(monoMs: number): void {
    const ageMs = monoMs - this.#windowStartMs
    if (ageMs < STORM_WINDOW_MS) return
    this.#previousCount = ageMs < 2 * STORM_WINDOW_MS ? this.#currentCount : 0
    this.#currentCount = 0
    this.#windowStartMs = monoMs
  }
}

/** Appends entries to the timelines of incidents. */
export function addTimelineEntries(
  tx: AlertTransaction,
  incidents: number | readonly number[],
  lines: readonly TimelineLine[],
  atMs = tx.nowMs,
): void {
  const ids = typeof incidents === 'number' ? [incidents] : incidents
  if (lines.length === 0 || ids.length === 0) return
  tx.rows.addTimelineEntries(ids.flatMap((incident) => lines.map((line) => ({ ...line, incident, atMs }))))
}
