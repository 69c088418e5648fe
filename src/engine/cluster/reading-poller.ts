import {
  hasHung,
  type JournalReading,
  NOT_APPLICABLE,
  type ReadContext,
  type Reading,
  type ReadingRecord,
  type ReadResponse,
  readingKey,
  runReading,
} from '../../core/checks/frame/reading.ts'
import type { BackupServer, ReadingStore } from '../../ports/check-source.ts'
import type { Clock } from '../../ports/clock.ts'

const MINUTE = 60_000
const HOUR = 60 * MINUTE

/** The first readings are delayed so that the more urgent initial polls of the cluster run first. */
const START_DELAY_MS = 5_000
/** The poller wakes at least this often, so that it notices nodes that have come online. */
const MAX_SLEEP_MS = 15_000
const RETRY_MS = 2 * MINUTE
const FORBIDDEN_RETRY_MS = 10 * MINUTE
/**
 * The retry delays for a reading after its first, second and any further consecutive hang. A slow request that got no
 * response may still occupy one of pvedaemon's three workers, and there is no way to tell when it finishes.
 */
const HUNG_RETRY_MS = [15 * MINUTE, 2 * HOUR, 24 * HOUR]
/** How long all slow readings of a node are paused after one hang, and after several. */
const HUNG_NODE_PAUSE_MS = [15 * MINUTE, HOUR]

/** A node that can be read now, or the source itself if `node` is empty. `boot` changes when it reboots. */
export type ReadTarget = { readonly node: string; readonly boot?: number }

export type ReadingPollerParts = {
  readonly clock: Clock
  readonly source: Pick<BackupServer, 'get' | 'identity'>
  readonly readings: readonly Reading[]
  readonly targets: () => readonly ReadTarget[]
  readonly clusters: () => ReadContext<unknown>['clusters']
  /** Persists the values of readings marked `isStored`, keyed by `readingKey`. */
  readonly store?: ReadingStore
  /** The values of the journal readings, by `readingKey`. */
  readonly journals?: ReadonlyMap<string, unknown>
}

/**
 * The polling schedule of one target. It is discarded when the node goes offline or reboots, because that also ends any
 * hung request.
 */
type Schedule = ReadTarget & {
  readonly dueMs: Map<Reading, number>
  readonly hangs: Map<Reading, number>
}

/**
 * Polls the readings of one source, one request at a time. It runs separately from the polling that safety decisions
 * depend on.
 */
export class ReadingPoller {
  readonly #parts: ReadingPollerParts
  readonly #closing = new AbortController()
  readonly #records = new Map<string, ReadingRecord>()
  #schedules = new Map<string, Schedule>()
  readonly #running: Promise<void>

  constructor(parts: ReadingPollerParts) {
    this.#parts = parts
    this.#running = parts.readings.length === 0 ? Promise.resolve() : this.#run()
  }

  get records(): ReadonlyMap<string, ReadingRecord> {
    return this.#records
  }

  close(): Promise<void> {
    this.#closing.abort()
    return this.#running
  }

  async #run(): Promise<void> {
    const { clock } = this.#parts
    const { signal } = this.#closing
    await clock.sleep(START_DELAY_MS, signal)
    while (!signal.aborted) {
      const next = this.#next()
      const waitMs = next === undefined ? MAX_SLEEP_MS : next.dueMs - clock.now().monoMs
      if (next === undefined || waitMs > 0) await clock.sleep(Math.min(waitMs, MAX_SLEEP_MS), signal)
      else await this.#poll(next.reading, next.schedule)
    }
  }

  #next(): { readonly reading: Reading; readonly schedule: Schedule; readonly dueMs: number } | undefined {
    const before = this.#schedules
    this.#schedules = new Map()
    let next: { reading: Reading; schedule: Schedule; dueMs: number } | undefined
    for (const target of this.#parts.targets()) {
      const known = before.get(target.node)
      const schedule =
        known !== undefined && known.boot === target.boot ? known : { ...target, dueMs: new Map(), hangs: new Map() }
      this.#schedules.set(target.node, schedule)
      for (const reading of this.#readingsOf(schedule)) {
        const dueMs = schedule.dueMs.get(reading) ?? Number.NEGATIVE_INFINITY
        if (next === undefined || dueMs < next.dueMs) next = { reading, schedule, dueMs }
      }
    }
    return next
  }

  #readingsOf({ node }: Schedule): readonly Reading[] {
    return this.#parts.readings.filter(({ per }) => (per === 'source') === (node === ''))
  }

  async #poll(reading: Reading, schedule: Schedule): Promise<void> {
    const outcome = await this.#read(reading, schedule.node)
    if (this.#closing.signal.aborted) return
    const at = this.#parts.clock.now()
    const key = readingKey(reading, schedule.node)
    if (outcome.ok) {
      this.#records.set(key, { last: { value: outcome.value, at } })
      if (reading.isStored === true && outcome.value !== NOT_APPLICABLE) this.#parts.store?.save(key, outcome.value)
      schedule.hangs.delete(reading)
      schedule.dueMs.set(reading, at.monoMs + reading.everyMs)
      return
    }
    const { code, sentence } = outcome
    this.#records.set(key, { ...this.#records.get(key), error: { at, code, sentence } })
    if (reading.isSlow === true && hasHung(code)) return this.#pauseSlowReadings(reading, schedule)
    const retryMs = code === 'forbidden' ? FORBIDDEN_RETRY_MS : Math.min(reading.everyMs, this.#retryMsOf(reading))
    schedule.dueMs.set(reading, at.monoMs + retryMs)
  }

  #retryMsOf({ isSlow }: Reading): number {
    return isSlow === true ? FORBIDDEN_RETRY_MS : RETRY_MS
  }

  #pauseSlowReadings(hung: Reading, schedule: Schedule): void {
    const at = this.#parts.clock.now()
    const { hangs, dueMs, node } = schedule
    const count = (hangs.get(hung) ?? 0) + 1
    hangs.set(hung, count)
    const total = [...hangs.values()].reduce((sum, each) => sum + each, 0)
    const sentence = `Slow requests are paused because the request for ${hung.what} got no response.`
    for (const reading of this.#readingsOf(schedule).filter(({ isSlow }) => isSlow === true)) {
      const pauseMs = Math.max(nth(HUNG_NODE_PAUSE_MS, total), reading === hung ? nth(HUNG_RETRY_MS, count) : 0)
      dueMs.set(reading, Math.max(dueMs.get(reading) ?? 0, at.monoMs + pauseMs))
      const key = readingKey(reading, node)
      this.#records.set(key, { error: { at, code: 'timeout', sentence }, ...this.#records.get(key) })
    }
  }

  async #read(reading: Reading, node: string): Promise<ReadResponse> {
    const { clock, source, clusters, journals } = this.#parts
    const key = readingKey(reading, node)
    const record = this.#records.get(key)
    // Stop using the stored value if the reading failed to parse it, for example because another version wrote it.
    const usesStore = reading.isStored === true && record?.error?.code !== 'malformed-answer'
    const last = record?.last?.value ?? (usesStore ? this.#parts.store?.load(key) : undefined)
    const previous = last === NOT_APPLICABLE ? undefined : last
    const options = { section: reading.name, isSlow: reading.isSlow, signal: this.#closing.signal }
    const journal = <V>(each: JournalReading<V>) => journals?.get(readingKey(each, node)) as V | undefined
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

function nth(delays: readonly number[], count: number): number {
  return delays[Math.min(count, delays.length) - 1] ?? 0
}
