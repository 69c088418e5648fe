import type { AlertUpdate } from '../../../core/alert-catalog/types.ts'
import {
  adjustRecordAfterResume,
  markMissingIfOverdue,
  msUntilHeartbeatTimeout,
  newSenderRecord,
  recordHeartbeat,
  resolveSenderAlerts,
  withoutSubmittedUpdates,
} from '../../../core/alerts/heartbeats/sender-tracking.ts'
import { buildSenderStatus, getSenderState } from '../../../core/alerts/heartbeats/status.ts'
import type { ExpectedSender, SenderRecord } from '../../../core/alerts/heartbeats/types.ts'
import { getMatchLabels, type Matcher, matchesAll, parseMatcher } from '../../../core/alerts/routing/matchers.ts'
import { elapsedMs, type Instant } from '../../../core/time.ts'
import type { AlertStore } from '../../../ports/alert-store.ts'
import type {
  AlertingResponse,
  IncomingHeartbeat,
  IncomingHeartbeatStatus,
  HeartbeatReceiver as Port,
} from '../../../ports/alerting.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { CommitOutcome } from '../../../ports/journal.ts'
import { WakeTimer } from '../../wake-timer.ts'

export type HeartbeatMonitorDeps = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly expectations: readonly ExpectedSender[]
  /** Passes alerts to the inbox. Alerts that are not accepted are retried. */
  readonly emit: (updates: readonly AlertUpdate[]) => Promise<CommitOutcome>
  /** Called when the state of an expected heartbeat changes. */
  readonly onChange?: (name: string, state: IncomingHeartbeatStatus['state']) => void
}

/**
 * The maximum time between two checks of the incoming heartbeats. The periodic checks also detect when this process has
 * stalled, and retry failed writes.
 */
export const CHECK_INTERVAL_MS = 15_000
/**
 * If a periodic check is delayed by more than this, the process has stalled and may have missed incoming heartbeats.
 */
export const STALL_THRESHOLD_MS = 30_000

const ALERT_RESOLVED_REASON =
  'Alertmanager reports that its heartbeat alert is no longer firing, which means that Prometheus has stopped.'

/** A dead man's switch. It tracks the expected heartbeats and raises alerts when they stop. */
export class HeartbeatMonitor implements Port {
  readonly #deps: HeartbeatMonitorDeps
  readonly #timer: WakeTimer
  readonly #rowStore: HeartbeatRowStore
  readonly #rows = new Map<string, SenderRecord>()
  #expectations = new Map<string, ExpectedSender>()
  /** The label matchers for each sender whose heartbeat arrives as an alert. */
  #alertMatchers: readonly (readonly [ExpectedSender, readonly Matcher[]])[] = []
  /** The time at which this process started listening for heartbeats. It is reset after the process stalls. */
  #listeningSince: Instant
  #checkedAt: Instant
  #emitInFlight: Promise<void> | undefined
  #closed = false

  constructor(deps: HeartbeatMonitorDeps) {
    this.#deps = deps
    this.#timer = new WakeTimer(deps.clock, () => this.#check())
    this.#rowStore = new HeartbeatRowStore(deps.store)
    this.#listeningSince = deps.clock.now()
    this.#checkedAt = this.#listeningSince
  }

  /** Restores the state that the previous process stored. */
  start(): void {
    const now = this.#deps.clock.now()
    this.#listeningSince = now
    this.#checkedAt = now
    for (const row of this.#rowStore.load()) this.#updateSender(adjustRecordAfterResume(row, now))
    this.reconfigure(this.#deps.expectations)
  }

  /**
   * Applies a new list of expected senders. Senders that are still in the list keep their state, and the alerts of
   * removed senders are resolved.
   */
  reconfigure(expectations: readonly ExpectedSender[]): void {
    const now = this.#deps.clock.now()
    this.#expectations = new Map(expectations.map((expectation) => [expectation.name, expectation]))
    this.#alertMatchers = expectations.flatMap((expectation) => {
      const matchers = parseSenderMatchers(expectation)
      return matchers === undefined ? [] : [[expectation, matchers] as const]
    })
    for (const [name, row] of this.#rows) {
      if (!this.#expectations.has(name)) this.#updateSender(resolveSenderAlerts(row, now.wallMs))
    }
    for (const name of this.#expectations.keys())
      if (!this.#rows.has(name)) this.#updateSender(newSenderRecord(name, now))
    this.#check()
  }

  recordHeartbeat(name: string, heartbeat: IncomingHeartbeat, atWallMs: number): AlertingResponse | undefined {
    const expectation = this.#expectations.get(name)
    if (expectation === undefined) return undefined
    this.#recordHeartbeat(expectation, heartbeat, atWallMs)
    this.#check()
    return { ok: true, code: 'taken', sentence: `The heartbeat from ${name} was received.` }
  }

  consumeHeartbeatAlert(update: AlertUpdate, atWallMs: number): boolean {
    // The watchdog's own alerts are never treated as heartbeats.
    if (update.source !== 'alertmanager' && update.source !== 'generic') return false
    const labels = getMatchLabels(update)
    const matchingSenders = this.#alertMatchers.filter(([, matchers]) => matchesAll(matchers, labels))
    if (matchingSenders.length === 0) return false
    const isHealthy = update.status !== 'resolved'
    for (const [sender] of matchingSenders)
      this.#recordHeartbeat(sender, { isHealthy, reasons: isHealthy ? [] : [ALERT_RESOLVED_REASON] }, atWallMs)
    this.#check()
    return true
  }

  status(): readonly IncomingHeartbeatStatus[] {
    const now = this.#deps.clock.now()
    return [...this.#expectations.values()].map((expectation) =>
      buildSenderStatus(
        expectation,
        this.#rows.get(expectation.name) ?? newSenderRecord(expectation.name, now),
        this.#listeningSince,
        now,
      ),
    )
  }

  /** Stops the monitor and saves its state. Alerts that could not be emitted are emitted after the next restart. */
  async close(): Promise<void> {
    this.#closed = true
    this.#timer.cancel()
    await this.#emitInFlight
    this.#rowStore.save(this.#rows, true)
  }

  #recordHeartbeat(expectation: ExpectedSender, heartbeat: IncomingHeartbeat, atWallMs: number): void {
    const { name } = expectation
    const now = this.#deps.clock.now()
    this.#detectStall(now)
    const row = this.#rows.get(name) ?? newSenderRecord(name, now)
    // The heartbeat may have been delayed in the inbox or by a restart. The delay is computed on the wall clock,
    // because the heartbeat has no monotonic timestamp.
    const delayMs = Math.max(0, now.wallMs - atWallMs)
    const at: Instant = { wallMs: now.wallMs - delayMs, bootId: now.bootId, monoMs: now.monoMs - delayMs }
    this.#updateSender(recordHeartbeat(expectation, row, heartbeat, at))
  }

  #check(): void {
    if (this.#closed) return
    const now = this.#deps.clock.now()
    this.#detectStall(now)
    let nextMs = CHECK_INTERVAL_MS
    for (const expectation of this.#expectations.values()) {
      const row = this.#rows.get(expectation.name)
      if (row === undefined) continue
      const checkedRow = markMissingIfOverdue(expectation, row, this.#listeningSince, now)
      this.#updateSender(checkedRow)
      if (checkedRow.missing !== undefined) continue
      nextMs = Math.min(
        nextMs,
        Math.max(1, Math.ceil(msUntilHeartbeatTimeout(expectation, checkedRow, this.#listeningSince, now))),
      )
    }
    this.#timer.scheduleIn(nextMs)
    this.#rowStore.save(this.#rows, false)
    this.#emitPending()
  }

  #detectStall(now: Instant): void {
    // Scale the threshold by the clock's speed, because the simulator's fast clock would make a short real delay look
    // like a stall.
    const limitMs = CHECK_INTERVAL_MS + STALL_THRESHOLD_MS * Math.max(1, this.#deps.clock.pace)
    const gapMs = elapsedMs(this.#checkedAt, now)
    this.#checkedAt = now
    if (gapMs <= limitMs) return
    this.#listeningSince = now
    for (const row of this.#rows.values()) this.#updateSender(adjustRecordAfterResume(row, now))
  }

  #updateSender(row: SenderRecord): void {
    const previous = this.#rows.get(row.name)
    if (previous === row) return
    this.#rows.set(row.name, row)
    const state = getSenderState(row)
    if (previous === undefined || getSenderState(previous) !== state) this.#deps.onChange?.(row.name, state)
  }

  /**
   * Emits the stored pending alerts, one batch at a time. A batch that is not accepted is retried at the next check.
   */
  #emitPending(): void {
    if (this.#emitInFlight !== undefined) return
    const updates = [...this.#rows.values()].flatMap(({ owed }) => owed)
    if (updates.length === 0) return this.#pruneRemovedSenders()
    this.#emitInFlight = this.#deps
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
    const emittedUpdates = new Set(updates)
    for (const [name, row] of this.#rows) this.#rows.set(name, withoutSubmittedUpdates(row, emittedUpdates))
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
 * Parses the label matchers that identify a sender's heartbeat alert. Returns undefined if there are no matchers or if
 * any matcher is invalid, because the remaining matchers alone would match too many alerts.
 */
function parseSenderMatchers({ alertMatchers = [] }: ExpectedSender): readonly Matcher[] | undefined {
  const matchers = alertMatchers.flatMap((text) => {
    const parsed = parseMatcher(text)
    return parsed.ok ? [parsed.matcher] : []
  })
  return matchers.length === 0 || matchers.length < alertMatchers.length ? undefined : matchers
}

/** If only the heartbeat timestamp has changed, a sender's record is saved at most once per this interval. */
const SAVE_INTERVAL_MS = 600_000

/** Persists the state of the expected heartbeats. A failed write is retried on the next save. */
class HeartbeatRowStore {
  readonly #store: AlertStore
  readonly #savedRows = new Map<string, SenderRecord>()

  constructor(store: AlertStore) {
    this.#store = store
  }

  /**
   * Loads the stored sender records. A record in another version's format is skipped, so its sender is treated as new.
   */
  load(): readonly SenderRecord[] {
    const result = this.#store.transact((rows) => rows.listRecords('heartbeat'))
    if (!result.ok) return []
    const found = result.value.flatMap(([name, value]) => (isSenderRecord(name, value) ? [value] : []))
    for (const row of found) this.#savedRows.set(row.name, row)
    return found
  }

  /**
   * Saves the changed rows. A row in which only the timestamp changed is saved at most once per `SAVE_INTERVAL_MS`,
   * unless `force` is true.
   */
  save(rows: ReadonlyMap<string, SenderRecord>, force: boolean): void {
    const changed = [...rows.values()].filter((row) => this.#needsSaving(row, force))
    const removedNames = [...this.#savedRows.keys()].filter((name) => !rows.has(name))
    if (changed.length === 0 && removedNames.length === 0) return
    const { ok } = this.#store.transact((storeRows) => {
      for (const row of changed) storeRows.putRecord('heartbeat', row.name, row)
      for (const name of removedNames) storeRows.deleteRecord('heartbeat', name)
    })
    if (!ok) return
    for (const row of changed) this.#savedRows.set(row.name, row)
    for (const name of removedNames) this.#savedRows.delete(name)
  }

  #needsSaving(row: SenderRecord, force: boolean): boolean {
    const savedRow = this.#savedRows.get(row.name)
    if (savedRow === row) return false
    if (force || savedRow === undefined) return true
    if (savedRow.owed !== row.owed || savedRow.missing !== row.missing || savedRow.ill !== row.ill) return true
    if (savedRow.intervalsMs.length !== row.intervalsMs.length) return true
    const { last } = row
    if (last === undefined) return savedRow.since.bootId !== row.since.bootId
    return savedRow.last?.bootId !== last.bootId || last.monoMs - savedRow.last.monoMs >= SAVE_INTERVAL_MS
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

function isTimestamp(value: unknown): value is Instant {
  if (typeof value !== 'object' || value === null) return false
  const { wallMs, bootId, monoMs } = value as Partial<Record<keyof Instant, unknown>>
  return typeof wallMs === 'number' && typeof bootId === 'string' && typeof monoMs === 'number'
}
