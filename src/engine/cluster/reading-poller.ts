import { isDeepStrictEqual } from 'node:util'
import {
  type JournalReading,
  mayStillBeRunning,
  NOT_APPLICABLE,
  type ReadContext,
  type Reading,
  type ReadingRecord,
  type ReadResponse,
  readingKey,
  runReading,
} from '../../core/checks/frame/reading.ts'
import type { ApiFailure } from '../../core/cluster/types.ts'
import { HOUR_MS, MINUTE_MS } from '../../core/time.ts'
import type { BackupServer, ReadingStore } from '../../ports/check-source.ts'
import type { Clock } from '../../ports/clock.ts'

/** The first readings are delayed so that the more urgent initial polls of the cluster run first. */
const START_DELAY_MS = 5_000
/** The poller wakes at least this often, so that it notices nodes that have come online. */
const MAX_SLEEP_MS = 15_000
const RETRY_MS = 2 * MINUTE_MS
const LONG_RETRY_DELAY_MS = 10 * MINUTE_MS
/**
 * The backoff delays for a reading whose requests keep hanging. The last delay repeats. The delays are long because a
 * hung request may still occupy one of pvedaemon's three workers. There is no way to tell when the worker is free
 * again.
 */
const HUNG_REQUEST_RETRY_DELAYS_MS = [15 * MINUTE_MS, 2 * HOUR_MS, 24 * HOUR_MS]
/**
 * How long to pause all slow API requests to a node after one of them hangs. The second value applies after repeated
 * hangs.
 */
const HUNG_NODE_PAUSE_MS = [15 * MINUTE_MS, HOUR_MS]
/** The failures with which a node that is working may respond to a request for something that it does not have. */
const REFUSALS: ReadonlySet<ApiFailure> = new Set(['server-error', 'rejected', 'malformed-answer'])

/**
 * A target that is available for polling. If `node` is empty, the target is the whole cluster or Backup Server. `boot`
 * changes when the node reboots.
 */
export type ReadTarget = { readonly node: string; readonly boot?: number }

export type ReadingPollerDeps = {
  readonly clock: Clock
  readonly source: Pick<BackupServer, 'get' | 'identity'>
  readonly readings: readonly Reading[]
  readonly targets: () => readonly ReadTarget[]
  /** Called when a reading has a new value or has failed. */
  readonly onChange?: () => void
  readonly clusters: () => ReadContext<unknown>['clusters']
  /** Persists the values of readings marked `isStored`, keyed by `readingKey`, and which readings have ever worked. */
  readonly store?: ReadingStore
  /** The values that were extracted from the nodes' journals, keyed by `readingKey`. */
  readonly journals?: ReadonlyMap<string, unknown>
}

/**
 * The polling schedule of one target. It is discarded when the node goes offline or reboots, because that also ends any
 * hung request.
 */
type PollSchedule = ReadTarget & {
  readonly dueMs: Map<Reading, number>
  readonly hangCounts: Map<Reading, number>
}

/**
 * Polls the data that the health checks need (readings) from one cluster or Backup Server, one request at a time. It
 * runs separately from the polling that safety decisions depend on.
 */
export class ReadingPoller {
  readonly #deps: ReadingPollerDeps
  readonly #closing = new AbortController()
  readonly #records = new Map<string, ReadingRecord>()
  #schedules = new Map<string, PollSchedule>()
  readonly #running: Promise<void>

  constructor(deps: ReadingPollerDeps) {
    this.#deps = deps
    this.#running = deps.readings.length === 0 ? Promise.resolve() : this.#run()
  }

  get records(): ReadonlyMap<string, ReadingRecord> {
    return this.#records
  }

  /** Discards what was read from a node, so that a later node with its name starts afresh. */
  forgetNode(node: string): void {
    for (const key of this.#deps.readings.map((reading) => readingKey(reading, node))) {
      this.#records.delete(key)
      for (const storedKey of [key, `was-read/${key}`]) this.#deps.store?.save(storedKey, undefined)
    }
  }

  close(): Promise<void> {
    this.#closing.abort()
    return this.#running
  }

  async #run(): Promise<void> {
    const { clock } = this.#deps
    const { signal } = this.#closing
    await clock.sleep(START_DELAY_MS, signal)
    while (!signal.aborted) {
      const next = this.#findNextDue()
      const waitMs = next === undefined ? MAX_SLEEP_MS : next.dueMs - clock.now().monoMs
      if (next === undefined || waitMs > 0) await clock.sleep(Math.min(waitMs, MAX_SLEEP_MS), signal)
      else await this.#poll(next.reading, next.schedule)
    }
  }

  #findNextDue(): { readonly reading: Reading; readonly schedule: PollSchedule; readonly dueMs: number } | undefined {
    const previousSchedules = this.#schedules
    this.#schedules = new Map()
    let next: { reading: Reading; schedule: PollSchedule; dueMs: number } | undefined
    for (const target of this.#deps.targets()) {
      const existing = previousSchedules.get(target.node)
      const schedule =
        existing !== undefined && existing.boot === target.boot
          ? existing
          : { ...target, dueMs: new Map(), hangCounts: new Map() }
      this.#schedules.set(target.node, schedule)
      for (const reading of this.#listReadings(schedule)) {
        const dueMs = schedule.dueMs.get(reading) ?? Number.NEGATIVE_INFINITY
        if (next === undefined || dueMs < next.dueMs) next = { reading, schedule, dueMs }
      }
    }
    return next
  }

  #listReadings({ node }: PollSchedule): readonly Reading[] {
    return this.#deps.readings.filter(({ scope }) => (scope === 'source') === (node === ''))
  }

  async #poll(reading: Reading, schedule: PollSchedule): Promise<void> {
    const outcome = await this.#read(reading, schedule.node)
    if (this.#closing.signal.aborted) return
    const at = this.#deps.clock.now()
    const key = readingKey(reading, schedule.node)
    const { last, error } = this.#records.get(key) ?? {}
    const isSame = outcome.ok && last !== undefined && !error && isDeepStrictEqual(last.value, outcome.value)
    if (!isSame) this.#deps.onChange?.()
    if (outcome.ok) {
      this.#records.set(key, { last: { value: outcome.value, at } })
      if (reading.isStored === true && outcome.value !== NOT_APPLICABLE)
        this.#deps.store?.save(key, outcome.value, reading.getEssentials?.(outcome.value))
      if (outcome.value !== NOT_APPLICABLE) this.#deps.store?.save(`was-read/${key}`, true)
      schedule.hangCounts.delete(reading)
      schedule.dueMs.set(reading, at.monoMs + reading.intervalMs)
      return
    }
    const { code, sentence } = outcome
    const isNeverRead = REFUSALS.has(code) && !this.#wasRead(key)
    this.#records.set(key, { ...this.#records.get(key), error: { at, code, sentence, isNeverRead } })
    if (reading.isSlow === true && mayStillBeRunning(code)) return this.#pauseSlowReadings(reading, schedule)
    const retryMs =
      code === 'forbidden' ? LONG_RETRY_DELAY_MS : Math.min(reading.intervalMs, this.#retryDelayMs(reading))
    schedule.dueMs.set(reading, at.monoMs + retryMs)
  }

  /** Reports whether a reading has ever returned data. Without a store that is unknown, so it is assumed. */
  #wasRead(key: string): boolean {
    const { store } = this.#deps
    const last = this.#records.get(key)?.last
    if (store === undefined || (last !== undefined && last.value !== NOT_APPLICABLE)) return true
    return (store.load(`was-read/${key}`) ?? store.load(key)) !== undefined
  }

  #retryDelayMs({ isSlow }: Reading): number {
    return isSlow === true ? LONG_RETRY_DELAY_MS : RETRY_MS
  }

  #pauseSlowReadings(hungReading: Reading, schedule: PollSchedule): void {
    const at = this.#deps.clock.now()
    const { hangCounts, dueMs, node } = schedule
    const count = (hangCounts.get(hungReading) ?? 0) + 1
    hangCounts.set(hungReading, count)
    const total = [...hangCounts.values()].reduce((sum, item) => sum + item, 0)
    const sentence = `Slow API queries to this node are paused because the request for ${hungReading.description} got no response.`
    for (const reading of this.#listReadings(schedule).filter(({ isSlow }) => isSlow === true)) {
      const pauseMs = Math.max(
        delayForAttempt(HUNG_NODE_PAUSE_MS, total),
        reading === hungReading ? delayForAttempt(HUNG_REQUEST_RETRY_DELAYS_MS, count) : 0,
      )
      dueMs.set(reading, Math.max(dueMs.get(reading) ?? 0, at.monoMs + pauseMs))
      const key = readingKey(reading, node)
      this.#records.set(key, { error: { at, code: 'timeout', sentence }, ...this.#records.get(key) })
    }
  }

  async #read(reading: Reading, node: string): Promise<ReadResponse> {
    const { clock, source, clusters, journals } = this.#deps
    const key = readingKey(reading, node)
    const record = this.#records.get(key)
    // Ignore the stored value after a parse error. It may have been written by another version of this program.
    const usesStore = reading.isStored === true && record?.error?.code !== 'malformed-answer'
    const last = record?.last?.value ?? (usesStore ? this.#deps.store?.load(key) : undefined)
    const previous = last === NOT_APPLICABLE ? undefined : last
    const options = { section: reading.name, isSlow: reading.isSlow, signal: this.#closing.signal }
    const journal = <V>(item: JournalReading<V>) => journals?.get(readingKey(item, node)) as V | undefined
    const steps = runReading(reading, {
      node,
      previous,
      now: clock.now(),
      clusters: clusters(),
      journal,
      server: source.identity,
    })
    let step = steps.next()
    while (!step.done) step = steps.next(await source.get(step.value, node === '' ? options : { ...options, node }))
    return step.value
  }
}

function delayForAttempt(delays: readonly number[], count: number): number {
  return delays[Math.min(count, delays.length) - 1] ?? 0
}
