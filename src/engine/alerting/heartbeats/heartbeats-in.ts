import type { AlertUpdate } from '../../../core/alert-catalog/types.ts'
import {
  adjustRecordAfterResume,
  markMissingIfOverdue,
  msUntilHeartbeatTimeout,
  newSenderRecord,
  recordHeartbeat,
  resolveSenderAlerts,
  withoutSubmittedUpdates,
} from '../../../core/alerts/heartbeats/expect.ts'
import { senderStateOf, senderStatusOf } from '../../../core/alerts/heartbeats/status.ts'
import type { ExpectedSender, SenderRecord } from '../../../core/alerts/heartbeats/types.ts'
import { labelsForMatching, type Matcher, matchesAll, parseMatcher } from '../../../core/alerts/routing/matchers.ts'
import { type At, elapsedMs } from '../../../core/time.ts'
import type { AlertStore } from '../../../ports/alert-store.ts'
import type {
  AlertAnswer,
  IncomingHeartbeat,
  IncomingHeartbeatStatus,
  HeartbeatReceiver as Port,
} from '../../../ports/alerting.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { CommitOutcome } from '../../../ports/journal.ts'
import { WakeTimer } from '../../wake-timer.ts'

export type HeartbeatMonitorParts = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly expectations: readonly ExpectedSender[]
  /** Passes alerts to the inbox. Alerts that are not accepted are retried. */
  readonly emit: (updates: readonly AlertUpdate[]) => Promise<CommitOutcome>
  /** Called when the state of an expected heartbeat changes. */
  readonly onChange?: (name: string, state: IncomingHeartbeatStatus['state']) => void
}

/** The longest time between two checks. Regular checks detect a stall of this process and retry failed writes. */
export const CHECK_INTERVAL_MS = 15_000
/**
 * If a periodic check is delayed by more than this, the process has stalled and may have missed incoming heartbeats.
 */
export const STALL_THRESHOLD_MS = 30_000

const HEARTBEAT_ALERT_RESOLVED =
  'Alertmanager reports that its heartbeat alert is no longer firing, which means that Prometheus has stopped.'

/** A dead man's switch. It tracks the expected heartbeats and raises alerts when they stop. */
export class HeartbeatMonitor implements Port {
  readonly #parts: HeartbeatMonitorParts
  readonly #timer: WakeTimer
  readonly #rowStore: HeartbeatRowStore
  readonly #rows = new Map<string, SenderRecord>()
  #expectations = new Map<string, ExpectedSender>()
  /** The label matchers for each sender whose heartbeat arrives as an alert. */
  #alertMatchers: readonly (readonly [ExpectedSender, readonly Matcher[]])[] = []
  /** The time since which the process has been listening without interruption. */
  #listeningSince: At
  #checkedAt: At
  #emitInFlight: Promise<void> | undefined
  #closed = false

  constructor(parts: HeartbeatMonitorParts) {
    this.#parts = parts
    this.#timer = new WakeTimer(parts.clock, () => this.#check())
    this.#rowStore = new HeartbeatRowStore(parts.store)
    this.#listeningSince = parts.clock.now()
    this.#checkedAt = this.#listeningSince
  }

  /** Restores the state that the previous process stored. */
  start(): void {
    const now = this.#parts.clock.now()
    this.#listeningSince = now
    this.#checkedAt = now
    for (const row of this.#rowStore.load()) this.#updateSender(adjustRecordAfterResume(row, now))
    this.reconfigure(this.#parts.expectations)
  }

  /**
   * Applies a new list of expected senders. Those that remain keep their state, and the alerts of removed senders are
   * resolved.
   */
  reconfigure(expectations: readonly ExpectedSender[]): void {
    const now = this.#parts.clock.now()
    this.#expectations = new Map(expectations.map((expectation) => [expectation.name, expectation]))
    this.#alertMatchers = expectations.flatMap((expectation) => {
      const matchers = matchersOf(expectation)
      return matchers === undefined ? [] : [[expectation, matchers] as const]
    })
    for (const [name, row] of this.#rows) {
      if (!this.#expectations.has(name)) this.#updateSender(resolveSenderAlerts(row, now.wallMs))
    }
    for (const name of this.#expectations.keys())
      if (!this.#rows.has(name)) this.#updateSender(newSenderRecord(name, now))
    this.#check()
  }

  take(name: string, beat: IncomingHeartbeat, atWallMs: number): AlertAnswer | undefined {
    const expectation = this.#expectations.get(name)
    if (expectation === undefined) return undefined
    this.#recordHeartbeat(expectation, beat, atWallMs)
    this.#check()
    return { ok: true, code: 'taken', sentence: `The heartbeat from ${name} was received.` }
  }

  takesAlert(update: AlertUpdate, atWallMs: number): boolean {
    // The watchdog's own alerts never count as heartbeats.
    if (update.source !== 'alertmanager' && update.source !== 'generic') return false
    const labels = labelsForMatching(update)
    const signs = this.#alertMatchers.filter(([, matchers]) => matchesAll(matchers, labels))
    if (signs.length === 0) return false
    const well = update.status !== 'resolved'
    for (const [sign] of signs)
      this.#recordHeartbeat(sign, { well, reasons: well ? [] : [HEARTBEAT_ALERT_RESOLVED] }, atWallMs)
    this.#check()
    return true
  }

  status(): readonly IncomingHeartbeatStatus[] {
    const now = this.#parts.clock.now()
    return [...this.#expectations.values()].map((expectation) =>
      senderStatusOf(
        expectation,
        this.#rows.get(expectation.name) ?? newSenderRecord(expectation.name, now),
        this.#listeningSince,
        now,
      ),
    )
  }

  /** Saves the state. Alerts that could not be emitted are emitted after the next start. */
  async close(): Promise<void> {
    this.#closed = true
    this.#timer.cancel()
    await this.#emitInFlight
    this.#rowStore.save(this.#rows, true)
  }

  #recordHeartbeat(expectation: ExpectedSender, beat: IncomingHeartbeat, atWallMs: number): void {
    const { name } = expectation
    const now = this.#parts.clock.now()
    this.#detectStall(now)
    const row = this.#rows.get(name) ?? newSenderRecord(name, now)
    // The heartbeat may have been delayed in the inbox or by a restart. The delay is computed on the wall clock,
    // because the heartbeat has no monotonic timestamp.
    const lateMs = Math.max(0, now.wallMs - atWallMs)
    const at: At = { wallMs: now.wallMs - lateMs, bootId: now.bootId, monoMs: now.monoMs - lateMs }
    this.#updateSender(recordHeartbeat(expectation, row, beat, at))
  }

  #check(): void {
    if (this.#closed) return
    const now = this.#parts.clock.now()
    this.#detectStall(now)
    let nextMs = CHECK_INTERVAL_MS
    for (const expectation of this.#expectations.values()) {
      const row = this.#rows.get(expectation.name)
      if (row === undefined) continue
      const looked = markMissingIfOverdue(expectation, row, this.#listeningSince, now)
      this.#updateSender(looked)
      if (looked.missing !== undefined) continue
      nextMs = Math.min(
        nextMs,
        Math.max(1, Math.ceil(msUntilHeartbeatTimeout(expectation, looked, this.#listeningSince, now))),
      )
    }
    this.#timer.setAfter(nextMs)
    this.#rowStore.save(this.#rows, false)
    this.#emitPending()
  }

  #detectStall(now: At): void {
    // The limit is scaled, because the simulator's fast clock makes a short real delay look like a long one.
    const limitMs = CHECK_INTERVAL_MS + STALL_THRESHOLD_MS * Math.max(1, this.#parts.clock.pace)
    const quietMs = elapsedMs(this.#checkedAt, now)
    this.#checkedAt = now
    if (quietMs <= limitMs) return
    this.#listeningSince = now
    for (const row of this.#rows.values()) this.#updateSender(adjustRecordAfterResume(row, now))
  }

  #updateSender(row: SenderRecord): void {
    const before = this.#rows.get(row.name)
    if (before === row) return
    this.#rows.set(row.name, row)
    const state = senderStateOf(row)
    if (before === undefined || senderStateOf(before) !== state) this.#parts.onChange?.(row.name, state)
  }

  /**
   * Emits the stored pending alerts, one batch at a time. A batch that is not accepted is retried at the next check.
   */
  #emitPending(): void {
    if (this.#emitInFlight !== undefined) return
    const updates = [...this.#rows.values()].flatMap(({ owed }) => owed)
    if (updates.length === 0) return this.#pruneRemovedSenders()
    this.#emitInFlight = this.#parts
      .emit(updates)
      .then(
        ({ ok }) => ok,
        () => false,
      )
      .then((ok) => {
        this.#emitInFlight = undefined
        if (ok) this.#onEmitted(updates)
      })
  }

  #onEmitted(updates: readonly AlertUpdate[]): void {
    const taken = new Set(updates)
    for (const [name, row] of this.#rows) this.#rows.set(name, withoutSubmittedUpdates(row, taken))
    this.#rowStore.save(this.#rows, false)
    // Emit the alerts that were raised while this batch was in flight.
    if (!this.#closed) this.#emitPending()
  }

  #pruneRemovedSenders(): void {
    for (const [name, { owed }] of this.#rows) {
      if (owed.length === 0 && !this.#expectations.has(name)) this.#rows.delete(name)
    }
    this.#rowStore.save(this.#rows, false)
  }
}

/**
 * Parses the label matchers that identify a sender's heartbeat alert. Returns undefined if there are none, and also if
 * any is invalid, because the valid ones alone would match too many alerts.
 */
function matchersOf({ alertMatchers = [] }: ExpectedSender): readonly Matcher[] | undefined {
  const matchers = alertMatchers.flatMap((text) => {
    const parsed = parseMatcher(text)
    return parsed.ok ? [parsed.matcher] : []
  })
  return matchers.length === 0 || matchers.length < alertMatchers.length ? undefined : matchers
}

/** The minimum interval between writes for heartbeats that change nothing but the timestamp. */
const SAVE_INTERVAL_MS = 10_000

/** Persists the state of the expected heartbeats. A failed write is retried on the next save. */
class HeartbeatRowStore {
  readonly #store: AlertStore
  readonly #savedRows = new Map<string, SenderRecord>()

  constructor(store: AlertStore) {
    this.#store = store
  }

  /** Loads the rows. A row in another version's format is skipped, so its sender counts as new. */
  load(): readonly SenderRecord[] {
    const read = this.#store.transact((rows) => rows.kept('heartbeat'))
    if (!read.ok) return []
    const found = read.value.flatMap(([name, value]) => (isSenderRecord(name, value) ? [value] : []))
    for (const row of found) this.#savedRows.set(row.name, row)
    return found
  }

  /** Saves the changed rows. If `all` is true, it also saves rows in which only the timestamp changed. */
  save(rows: ReadonlyMap<string, SenderRecord>, all: boolean): void {
    const changed = [...rows.values()].filter((row) => this.#needsSaving(row, all))
    const gone = [...this.#savedRows.keys()].filter((name) => !rows.has(name))
    if (changed.length === 0 && gone.length === 0) return
    const { ok } = this.#store.transact((kept) => {
      for (const row of changed) kept.keep('heartbeat', row.name, row)
      for (const name of gone) kept.forget('heartbeat', name)
    })
    if (!ok) return
    for (const row of changed) this.#savedRows.set(row.name, row)
    for (const name of gone) this.#savedRows.delete(name)
  }

  #needsSaving(row: SenderRecord, all: boolean): boolean {
    const written = this.#savedRows.get(row.name)
    if (written === row) return false
    if (all || written === undefined) return true
    if (written.owed !== row.owed || written.missing !== row.missing || written.ill !== row.ill) return true
    const { last } = row
    if (last === undefined) return written.since.bootId !== row.since.bootId
    return written.last?.bootId !== last.bootId || last.monoMs - written.last.monoMs >= SAVE_INTERVAL_MS
  }
}

function isSenderRecord(name: string, value: unknown): value is SenderRecord {
  if (typeof value !== 'object' || value === null) return false
  const row = value as Partial<Record<keyof SenderRecord, unknown>>
  return (
    row.name === name &&
    isTimestamp(row.since) &&
    (row.last === undefined || isTimestamp(row.last)) &&
    (row.burst === undefined || isTimestamp(row.burst)) &&
    Array.isArray(row.intervalsMs) &&
    row.intervalsMs.every((ms) => typeof ms === 'number' && ms >= 0) &&
    Array.isArray(row.owed)
  )
}

function isTimestamp(value: unknown): value is At {
  if (typeof value !== 'object' || value === null) return false
  const { wallMs, bootId, monoMs } = value as Partial<Record<keyof At, unknown>>
  return typeof wallMs === 'number' && typeof bootId === 'string' && typeof monoMs === 'number'
}
