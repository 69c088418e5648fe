import { setImmediate } from 'node:timers/promises'
import { HOUR_MS } from '../../core/time.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ButtonService } from './buttons/service.ts'
import type { FirstChannelBackfill, RemovedChannelTracker } from './delivery/dead-letters.ts'
import { expireDeliveries } from './delivery/dead-letters.ts'
import type { Relay } from './delivery/relay.ts'
import type { AlertingObservation, LogLevel } from './deps.ts'
import { type FlushResult, flushDueGroups } from './grouping/groups.ts'
import { escalateDueNotifications } from './grouping/notifications.ts'
import { InboxProcessor } from './intake/inbox.ts'
import type { MutingSweep } from './intake/incidents.ts'
import { sendDueReminders } from './intake/incidents.ts'
import { ProblemTracker } from './problems/tracker.ts'
import { Sleeper } from './sleeper.ts'
import type { AlertTransaction } from './transaction-runner.ts'
import { STORE_RETRY_MS, type TransactionRunner } from './transaction-runner.ts'

export type DispatcherDeps = {
  readonly clock: Clock
  readonly transactions: TransactionRunner
  readonly relay: Relay
  readonly sweep: MutingSweep
  readonly removedChannels: RemovedChannelTracker
  readonly firstChannelBackfill: FirstChannelBackfill
  readonly buttons: ButtonService
  readonly observe: (observation: AlertingObservation) => void
  readonly log: (level: LogLevel, sentence: string) => void
}

/** The maximum number of inbox batches to process at startup. Each takes a few milliseconds. */
const MAX_STARTUP_BATCHES = 50
/**
 * The shortest time that the dispatcher sleeps. This prevents a busy loop when work is due but blocked, for example
 * while waiting for the other relay to respond.
 */
const MIN_SLEEP_MS = 250

/** The maximum time that the dispatcher sleeps. This limits how long a change of the system clock can go unnoticed. */
const MAX_SLEEP_MS = HOUR_MS

type IterationResult = 'more' | 'done' | 'unwritable'
/** One step of the dispatch loop. It returns true if it has more work. */
type DispatchStep = (tx: AlertTransaction) => boolean

/**
 * Moves alerts from the inbox to the channel queues. It works in batches of a few milliseconds and yields to the event
 * loop between them. An internal error in one step does not stop the others.
 */
export class Dispatcher {
  readonly #deps: DispatcherDeps
  readonly #sleeper: Sleeper
  readonly #inbox: InboxProcessor
  readonly #problems = new ProblemTracker()
  readonly #steps: readonly (readonly [string, DispatchStep])[]
  readonly #internalErrors = new Set<string>()
  #closed = false

  constructor(deps: DispatcherDeps) {
    this.#deps = deps
    this.#sleeper = new Sleeper(deps.clock)
    this.#inbox = new InboxProcessor(deps.clock)
    this.#steps = [
      ['silences', (tx) => deps.sweep.readSilences(tx)],
      ['inbox', (tx) => this.#inbox.processBatch(tx)],
      ['buttons', (tx) => deps.buttons.inspect(tx)],
      ['flush', (tx) => this.#flush(tx)],
      ['next-steps', escalateDueNotifications],
      ['expiries', expireDeliveries],
      ['reminders', sendDueReminders],
      ['muted', (tx) => deps.sweep.inspect(tx)],
      ['problems', (tx) => this.#problems.inspect(tx)],
      ['gone-channels', (tx) => deps.removedChannels.deadLetterNextBatch(tx)],
      ['first-channel', (tx) => deps.firstChannelBackfill.report(tx)],
    ]
  }

  wake(): void {
    this.#problems.handleChange()
    this.#sleeper.wake()
  }

  close(): void {
    this.#closed = true
    this.#sleeper.wake()
  }

  /**
   * Processes the inbox before the channel workers start, because the inbox may contain resolutions of alerts that are
   * about to be sent. At most `MAX_STARTUP_BATCHES` batches are processed, so that a full inbox cannot delay delivery.
   */
  drainInbox(): void {
    for (let iteration = 0; iteration < MAX_STARTUP_BATCHES; iteration += 1) {
      if (this.#runSeparately('inbox', (tx) => this.#inbox.processBatch(tx)) !== 'more') return
    }
  }

  /** Runs each step once, and brings the problems up to date even if their interval has not passed. */
  dispatchNow(): void {
    this.#problems.makeDue()
    for (const [name, step] of this.#steps) this.#runSeparately(name, step)
    this.wake()
  }

  async run(): Promise<void> {
    while (!this.#closed) {
      this.#sleeper.arm()
      const iteration = await this.#runAllSteps()
      if (this.#closed) return
      if (iteration === 'more') await setImmediate()
      else await this.#sleeper.sleep(iteration === 'done' ? this.#timeUntilNextDueMs() : STORE_RETRY_MS)
    }
  }

  /**
   * Runs all dispatch steps in one transaction. If a step throws, every step is rerun in its own transaction, so that
   * the failing step does not block the others.
   */
  async #runAllSteps(): Promise<IterationResult> {
    const { transactions } = this.#deps
    try {
      const result = await transactions.runBatched((tx) => this.#steps.map(([, step]) => step(tx)))
      if (!result.ok) return 'unwritable'
      return result.value.includes(true) ? 'more' : 'done'
    } catch {
      const results = this.#steps.map(([name, step]) => this.#runSeparately(name, step))
      return results.find((iteration) => iteration === 'unwritable') ?? (results.includes('more') ? 'more' : 'done')
    }
  }

  #runSeparately(name: string, step: DispatchStep): IterationResult {
    try {
      const result = this.#deps.transactions.run(step)
      if (!result.ok) return 'unwritable'
      return result.value ? 'more' : 'done'
    } catch (error) {
      const row = name === 'inbox' ? this.#inbox.handleBatchFailure() : undefined
      if (row !== 'looking') this.#reportInternalError(row === undefined ? name : `inbox row ${row}`, error)
      return row === undefined ? 'done' : 'more'
    }
  }

  #flush(tx: AlertTransaction): boolean {
    const { relay } = this.#deps
    const { relayQueryKeys, hasMore }: FlushResult = flushDueGroups(tx, relay)
    if (relayQueryKeys.length > 0) tx.afterCommit(() => void relay.queryPeer(relayQueryKeys).then(() => this.wake()))
    return hasMore
  }

  #timeUntilNextDueMs(): number {
    let dueMs: number | undefined
    try {
      const due = this.#deps.transactions.run((tx) => tx.rows.nextDueAtMs(tx.nowMs))
      if (!due.ok) return STORE_RETRY_MS
      dueMs = due.value
    } catch (error) {
      this.#reportInternalError('next-due', error)
    }
    const delayMs = dueMs === undefined ? MAX_SLEEP_MS : dueMs - this.#deps.transactions.nowMs()
    return Math.max(
      MIN_SLEEP_MS,
      Math.min(
        MAX_SLEEP_MS,
        delayMs,
        this.#problems.maxSleepMs,
        this.#deps.sweep.maxSleepMs,
        this.#deps.buttons.maxSleepMs,
      ),
    )
  }

  /** Reports an internal error only once per dispatch step, because it would recur on every iteration. */
  #reportInternalError(stepName: string, error: unknown): void {
    const details = error instanceof Error ? (error.stack ?? error.message) : String(error)
    if (this.#internalErrors.has(stepName)) return
    this.#internalErrors.add(stepName)
    this.#deps.log('error', `Internal error in alert processing (${stepName}): ${details}`)
    const sentence = `An internal error occurred in one step of alert processing (${stepName}). The other steps are still running. Please report this, with the details from the log.`
    this.#deps.observe({ code: 'alert-path-mistake', sentence })
  }
}
