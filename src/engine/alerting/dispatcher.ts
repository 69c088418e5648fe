import { setImmediate } from 'node:timers/promises'
import type { Clock } from '../../ports/clock.ts'
import type { FirstChannelBackfill, RemovedChannels } from './delivery/dead-letters.ts'
import { expireDeliveries } from './delivery/dead-letters.ts'
import type { Relay } from './delivery/relay.ts'
import { type FlushResult, flushDueGroups } from './grouping/groups.ts'
import { escalateDueNotifications } from './grouping/notifications.ts'
import { InboxProcessor } from './intake/inbox.ts'
import type { MutingSweep } from './intake/incidents.ts'
import { sendDueReminders } from './intake/incidents.ts'
import type { AlertTransaction } from './ledger.ts'
import { STORE_RETRY_MS, type TransactionRunner } from './ledger.ts'
import type { AlertObservation, LogLevel } from './parts.ts'
import { ProblemFollower } from './problems/follow.ts'
import { Sleeper } from './sleeper.ts'

export type DispatcherParts = {
  readonly clock: Clock
  readonly ledger: TransactionRunner
  readonly relay: Relay
  readonly sweep: MutingSweep
  readonly gone: RemovedChannels
  readonly firstChannel: FirstChannelBackfill
  readonly observe: (observation: AlertObservation) => void
  readonly log: (level: LogLevel, sentence: string) => void
}

/** The maximum number of inbox batches to process at startup. Each takes a few milliseconds. */
const MAX_STARTUP_BATCHES = 50
/**
 * The shortest time that the dispatcher sleeps. This prevents a busy loop when work is due but blocked, for example
 * while waiting for the other relay to respond.
 */
const MIN_SLEEP_MS = 250

/** The longest sleep, which bounds the time until a clock change is noticed. */
const MAX_SLEEP_MS = 3_600_000

type IterationResult = 'more' | 'done' | 'unwritable'
/** One step of the dispatch loop. It returns true if it has more work. */
type DispatchStep = (work: AlertTransaction) => boolean

/**
 * Moves alerts from the inbox to the channel queues. It works in batches of a few milliseconds and yields to the event
 * loop between them. An internal error in one step does not stop the others.
 */
export class Dispatcher {
  readonly #parts: DispatcherParts
  readonly #sleeper: Sleeper
  readonly #inbox: InboxProcessor
  readonly #problems = new ProblemFollower()
  readonly #steps: readonly (readonly [string, DispatchStep])[]
  readonly #internalErrors = new Set<string>()
  #closed = false

  constructor(parts: DispatcherParts) {
    this.#parts = parts
    this.#sleeper = new Sleeper(parts.clock)
    this.#inbox = new InboxProcessor(parts.clock)
    this.#steps = [
      ['silences', (work) => parts.sweep.readSilences(work)],
      ['inbox', (work) => this.#inbox.take(work)],
      ['flush', (work) => this.#flush(work)],
      ['next-steps', escalateDueNotifications],
      ['expiries', expireDeliveries],
      ['reminders', sendDueReminders],
      ['muted', (work) => parts.sweep.look(work)],
      ['problems', (work) => this.#problems.look(work)],
      ['gone-channels', (work) => parts.gone.deadLetterNextBatch(work)],
      ['first-channel', (work) => parts.firstChannel.report(work)],
    ]
  }

  wake(): void {
    this.#sleeper.wake()
  }

  close(): void {
    this.#closed = true
    this.#sleeper.wake()
  }

  /**
   * Processes the inbox before the channel workers start, because it may contain resolutions of alerts that are about
   * to be sent. The amount of work is limited, so that a full inbox cannot delay delivery.
   */
  drainInbox(): void {
    for (let turn = 0; turn < MAX_STARTUP_BATCHES; turn += 1) {
      if (this.#runSeparately('inbox', (work) => this.#inbox.take(work)) !== 'more') return
    }
  }

  async run(): Promise<void> {
    while (!this.#closed) {
      this.#sleeper.arm()
      const turn = await this.#runAllSteps()
      if (this.#closed) return
      if (turn === 'more') await setImmediate()
      else await this.#sleeper.sleep(turn === 'done' ? this.#timeUntilNextDueMs() : STORE_RETRY_MS)
    }
  }

  /**
   * Runs all dispatch steps in one transaction. If one throws, each is rerun separately so that the others make
   * progress.
   */
  async #runAllSteps(): Promise<IterationResult> {
    const { ledger } = this.#parts
    try {
      const done = await ledger.runBatched((work) => this.#steps.map(([, slice]) => slice(work)))
      if (!done.ok) return 'unwritable'
      return done.value.includes(true) ? 'more' : 'done'
    } catch {
      const turns = this.#steps.map(([name, slice]) => this.#runSeparately(name, slice))
      return turns.find((turn) => turn === 'unwritable') ?? (turns.includes('more') ? 'more' : 'done')
    }
  }

  #runSeparately(name: string, slice: DispatchStep): IterationResult {
    try {
      const done = this.#parts.ledger.run(slice)
      if (!done.ok) return 'unwritable'
      return done.value ? 'more' : 'done'
    } catch (error) {
      const row = name === 'inbox' ? this.#inbox.failed() : undefined
      if (row !== 'looking') this.#reportInternalError(row === undefined ? name : `inbox row ${row}`, error)
      return row === undefined ? 'done' : 'more'
    }
  }

  #flush(work: AlertTransaction): boolean {
    const { relay } = this.#parts
    const { ask, more }: FlushResult = flushDueGroups(work, relay)
    if (ask.length > 0) work.after(() => void relay.ask(ask).then(() => this.wake()))
    return more
  }

  #timeUntilNextDueMs(): number {
    let dueMs: number | undefined
    try {
      const due = this.#parts.ledger.run((work) => work.rows.nextDueMs(work.nowMs))
      if (!due.ok) return STORE_RETRY_MS
      dueMs = due.value
    } catch (error) {
      this.#reportInternalError('next-due', error)
    }
    const inMs = dueMs === undefined ? MAX_SLEEP_MS : dueMs - this.#parts.ledger.nowMs()
    return Math.max(MIN_SLEEP_MS, Math.min(MAX_SLEEP_MS, inMs, this.#problems.sleepMs))
  }

  /** Reports an internal error only once per dispatch step, because it would recur on every iteration. */
  #reportInternalError(what: string, error: unknown): void {
    const words = error instanceof Error ? (error.stack ?? error.message) : String(error)
    if (this.#internalErrors.has(what)) return
    this.#internalErrors.add(what)
    this.#parts.log('error', `Internal error in alert processing (${what}): ${words}`)
    const sentence = `An internal error occurred in one step of alert processing (${what}). The other steps are still running. Please report this, with the details from the log.`
    this.#parts.observe({ code: 'alert-path-mistake', sentence })
  }
}
