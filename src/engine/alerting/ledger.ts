import { setImmediate } from 'node:timers'
import type { AlertUpdate, Delivery } from '../../core/alert-catalog/types.ts'
import type { Line } from '../../core/alerts/incidents/incident.ts'
import type { At } from '../../core/time.ts'
import type { AlertRows, AlertStore, DeliveryQuery, Transacted } from '../../ports/alert-store.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Muting } from './intake/muting.ts'
import type { AlertObservation, LogLevel, Setup } from './parts.ts'

/** One transaction of the alert path: what it reads and writes, and what it sets going once it is on disk. */
export type Work = {
  readonly rows: AlertRows
  readonly nowMs: number
  readonly setup: Setup
  readonly muting: Muting
  readonly listDeliveries: (query: DeliveryQuery) => readonly Delivery[]
  readonly effects: Effects
  /** Runs after the commit, and not at all where there is none. */
  readonly after: (effect: () => void) => void
}

/** What may follow a commit. */
export type Effects = {
  /** There is something to send. `urgent`: try at once, even where the channel is waiting to be tried again. */
  readonly wakeChannel: (channel: string, urgent: boolean) => void
  readonly observe: (observation: AlertObservation) => void
  /** Look again at what is muted, or at all that fires. */
  readonly lookAgain: (at: 'muted' | 'firing') => void
  readonly canaryReturned: (update: AlertUpdate) => void
}

export type LedgerParts = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly muting: Muting
  readonly inflow: Inflow
  readonly setup: () => Setup
  readonly effects: Effects
  readonly log: (level: LogLevel, sentence: string) => void
}

/** After a failure to write, how long until it is tried again. */
export const STORE_RETRY_MS = 5_000

/** In a storm of alerts so much longer than its own turn the rest of the path lets them come in. */
const GIVE_WAY = 9
/** What is acknowledged must be sent soon all the same. */
const MAX_WAY_MS = 250

type Task<T> = (work: Work) => T
type Waiting = { readonly run: () => void; readonly task: Task<void>; readonly end: (done: Transacted<void>) => void }

/**
 * Every transaction of the alert path goes through here: the wall clock is looked at before, effects follow after. What a
 * task throws is an internal error: nothing of its transaction is written, and it is thrown on.
 */
export class Ledger {
  readonly #parts: LedgerParts
  readonly #wall: WallWatch
  #writable = true
  #waiting: Waiting[] = []
  /** By the monotonic clock: until then alerts that come in have the way. */
  #wayUntilMs = Number.NEGATIVE_INFINITY

  constructor(parts: LedgerParts) {
    this.#parts = parts
    this.#wall = new WallWatch(parts.clock.now())
  }

  nowMs(): number {
    return this.#parts.clock.now().wallMs
  }

  run<T>(task: Task<T>): Transacted<T> {
    const { store, muting, setup, effects } = this.#parts
    const moved = this.#followClock()
    if (!moved.ok) return moved
    const nowMs = this.nowMs()
    const afterCommit: (() => void)[] = []
    let done: Transacted<T> | undefined
    muting.begin()
    try {
      done = store.transact((rows) => {
        if (!muting.isFresh) muting.reload(rows, setup().routing, nowMs)
        const listDeliveries: Work['listDeliveries'] = (query) => store.listDeliveries(query)
        const after: Work['after'] = (effect) => afterCommit.push(effect)
        return task({ rows, nowMs, setup: setup(), muting, listDeliveries, effects, after })
      })
    } finally {
      if (done?.ok !== true) muting.rollBack()
    }
    this.#note(done)
    if (done.ok) for (const effect of afterCommit) effect()
    return done
  }

  /**
   * The same, in one transaction with everybody else who asks for that in this turn of the loop: one wait for the disk
   * serves them all. A task may be run a second time, where another one of its transaction failed. In a storm the turns
   * are kept apart: what is acknowledged is safe, and whoever sends must not wait for what is done with it.
   */
  together<T>(task: Task<T>): Promise<Transacted<T>> {
    return new Promise((resolve, reject) => {
      let value: T
      const run: Task<void> = (work) => {
        value = task(work)
      }
      const end = (done: Transacted<void>) => resolve(done.ok ? { ok: true, value } : done)
      const alone = () => {
        try {
          end(this.run(run))
        } catch (error) {
          reject(error)
        }
      }
      this.#waiting.push({ task: run, end, run: alone })
      if (this.#waiting.length === 1) this.#schedule()
    })
  }

  #schedule(): void {
    const { clock, inflow } = this.#parts
    const { monoMs } = clock.now()
    const waitMs = inflow.isStorm(monoMs) ? this.#wayUntilMs - monoMs : 0
    if (waitMs > 0) void clock.sleep(waitMs).then(() => this.#runTogether())
    else setImmediate(() => this.#runTogether())
  }

  #runTogether(): void {
    const waiting = this.#waiting
    this.#waiting = []
    const begunMs = this.#parts.clock.now().monoMs
    this.#runAll(waiting)
    const { monoMs } = this.#parts.clock.now()
    const wayMs = Math.min(MAX_WAY_MS * this.#parts.clock.pace, GIVE_WAY * (monoMs - begunMs))
    this.#wayUntilMs = monoMs + wayMs
  }

  #runAll(waiting: readonly Waiting[]): void {
    let done: Transacted<void>
    try {
      done = this.run((work) => {
        for (const { task } of waiting) task(work)
      })
    } catch {
      // One of them threw; each by itself shows which.
      for (const { run } of waiting) run()
      return
    }
    for (const { end } of waiting) end(done)
  }

  /** Somebody set the clock: what was written by the old time is moved before anything is decided by the new one. */
  #followClock(): Transacted<void> {
    const jump = this.#wall.jump(this.#parts.clock.now())
    if (jump === undefined) return { ok: true, value: undefined }
    const done = this.#parts.store.transact((rows) => rows.shiftTimes(jump.sinceMs, jump.byMs))
    this.#note(done)
    if (!done.ok) return done
    this.#wall.settle(jump)
    this.#parts.log('warn', `The wall clock jumped by ${Math.round(jump.byMs / 1000)} s; due times were moved with it.`)
    return done
  }

  #note(done: Transacted<unknown>): void {
    if (done.ok === this.#writable) return
    this.#writable = done.ok
    if (done.ok) this.#parts.log('info', 'Alerts can be stored again.')
    else this.#parts.log('error', `Alert processing is paused: ${done.sentence}`)
  }
}

/** More than a clock that is merely disciplined, less than what would hold an alert back. */
const JUMP_MS = 60_000

/** Notices against the monotonic clock that somebody set the wall clock. */
class WallWatch {
  #offsetMs: number
  /** When this process began, by the wall clock as it is now. */
  #startMs: number

  constructor(now: At) {
    this.#offsetMs = now.wallMs - now.monoMs
    this.#startMs = now.wallMs
  }

  /** By how much it jumped, and since when its old time was written down; undefined where it did not. */
  jump(now: At): { readonly sinceMs: number; readonly byMs: number } | undefined {
    const byMs = now.wallMs - now.monoMs - this.#offsetMs
    return Math.abs(byMs) > JUMP_MS ? { sinceMs: this.#startMs, byMs: Math.round(byMs) } : undefined
  }

  /** What was written by the old time has been moved. */
  settle({ byMs }: { readonly byMs: number }): void {
    this.#offsetMs += byMs
    this.#startMs += byMs
  }
}

/** A window, and so many payloads in it: more than anybody sends but in a storm. */
const WINDOW_MS = 100
const STORM = 20

/**
 * Whether alerts come in so fast just now that taking them in goes before looking at them: what is acknowledged is safe,
 * and whoever sends must not wait for what is done with it.
 */
export class Inflow {
  #windowMs = Number.NEGATIVE_INFINITY
  #now = 0
  #before = 0

  /** A payload came in, at a time of the monotonic clock. */
  note(monoMs: number): void {
    this.#turn(monoMs)
    this.#now += 1
  }

  isStorm(monoMs: number): boolean {
    this.#turn(monoMs)
    return Math.max(this.#now, this.#before) >= STORM
  }

  #turn(monoMs: number): void {
    const ageMs = monoMs - this.#windowMs
    if (ageMs < WINDOW_MS) return
    this.#before = ageMs < 2 * WINDOW_MS ? this.#now : 0
    this.#now = 0
    this.#windowMs = monoMs
  }
}

/** Adds lines to the stories of incidents. */
export function addLines(
  work: Work,
  incidents: number | readonly number[],
  lines: readonly Line[],
  atMs = work.nowMs,
): void {
  const ids = typeof incidents === 'number' ? [incidents] : incidents
  if (lines.length === 0 || ids.length === 0) return
  work.rows.addTimeline(
    ids.flatMap((incident) => lines.map(({ kind, sentence }) => ({ incident, atMs, kind, sentence }))),
  )
}
