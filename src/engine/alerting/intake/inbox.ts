import type { AlertUpdate, InboxItem } from '../../../core/alert-catalog/types.ts'
import {
  isResentPeriodically,
  withoutOccurrenceLabel,
  withoutSeverityLabel,
} from '../../../core/alerts/delivery/alertmanager-state.ts'
import { applyAlertUpdate, applyLoopedBackAlert, applyNote } from '../../../core/alerts/incidents/apply-update.ts'
import { eventKey } from '../../../core/alerts/incidents/incident.ts'
import type { InboxRow } from '../../../ports/alert-store.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { AlertTransaction } from '../transaction-runner.ts'
import { reportWorsening, writeIncidentChange } from './incidents.ts'

const MAX_ROWS = 64
/** The time limit for processing one batch of inbox rows. */
const BATCH_TIME_LIMIT_MS = 4
/**
 * The maximum number of failing inbox rows to skip. If more rows fail, the error is probably not caused by their
 * content.
 */
const MAX_SKIPPED_ROWS = 100

/** Processes inbox rows in small batches. A row that fails stays in the inbox and does not block the others. */
export class InboxProcessor {
  readonly #clock: Clock
  readonly #skippedRowIds = new Set<number>()
  /**
   * The number of rows left to process one at a time. After a batch throws, the processor handles rows individually to
   * find the faulty row.
   */
  #rowsToIsolate = 0
  #currentRowId: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Processes one batch of inbox rows, and returns true if more may be left. */
  processBatch(tx: AlertTransaction): boolean {
    const startedMs = this.#clock.now().monoMs
    this.#currentRowId = undefined
    const remainingToIsolate = Math.max(0, this.#rowsToIsolate - 1)
    tx.afterCommit(() => {
      this.#rowsToIsolate = remainingToIsolate
    })
    // Read one row first, then two, four and so on. A row can hold fifty alerts, so a few rows may use up the time
    // limit. Reading a full batch up front would then be wasted work.
    for (let count = 1; count <= MAX_ROWS; count *= 2) {
      const rows = tx.rows.inbox(count + this.#skippedRowIds.size).filter(({ id }) => !this.#skippedRowIds.has(id))
      for (const row of rows) {
        this.#currentRowId = row.id
        processRow(tx, row)
        if (this.#rowsToIsolate > 0 || this.#clock.now().monoMs - startedMs > BATCH_TIME_LIMIT_MS) return true
      }
      if (rows.length < count) return false
    }
    return true
  }

  /**
   * Handles an exception from `processBatch`. Returns:
   * - `looking` if a whole batch failed. Rows are then processed one at a time to find the faulty row.
   * - The row's ID if a single row failed. That row is skipped until the next restart.
   * - Undefined if no row caused the error, or if too many rows have already been skipped.
   */
  handleBatchFailure(): number | 'looking' | undefined {
    const rowId = this.#currentRowId
    if (rowId === undefined || this.#skippedRowIds.size >= MAX_SKIPPED_ROWS) return undefined
    if (this.#rowsToIsolate === 0) {
      this.#rowsToIsolate = MAX_ROWS
      return 'looking'
    }
    this.#skippedRowIds.add(rowId)
    return rowId
  }
}

const MAX_TIMELINE_ENTRIES = 50

/** Turns an inbox row into incidents and alert events, and then deletes the row. */
function processRow(tx: AlertTransaction, row: InboxRow): void {
  const receivedMs = Math.min(row.receivedAtMs, tx.nowMs)
  for (const item of row.incoming) processItem(tx, item, receivedMs)
  tx.rows.removeInboxRows([row.id])
}

function processItem(tx: AlertTransaction, item: InboxItem, receivedMs: number): void {
  const { rows } = tx
  if (item.kind === 'note') {
    const { host, device } = item
    const relatedIncidents = rows.findWatchdogIncidents({ host, device })
    for (const change of applyNote(item, relatedIncidents)) writeIncidentChange(tx, change, receivedMs)
    return
  }
  if (item.isWorse) return reportWorsening(tx, item, receivedMs)
  if (item.source === 'drill') return tx.afterCommit(() => tx.effects.onDrillAlertReceived(item))
  for (const change of computeIncidentChanges(tx, item, receivedMs)) writeIncidentChange(tx, change, receivedMs)
}

function computeIncidentChanges(tx: AlertTransaction, receivedUpdate: AlertUpdate, receivedMs: number) {
  const { rows, setup } = tx
  const canLoopBack = setup.policy.channels.some(({ forwardsToWatchdog }) => forwardsToWatchdog)
  const update = canLoopBack ? withoutAddedSeverity(rows, receivedUpdate) : receivedUpdate
  const { fingerprint, status } = update
  const unlabeledUpdate = withoutOccurrenceLabel(receivedUpdate)
  const oneOffUpdate = unlabeledUpdate && withoutAddedSeverity(rows, unlabeledUpdate)
  const originalIncident = oneOffUpdate && rows.findLatestIncident(oneOffUpdate.fingerprint)
  if (oneOffUpdate !== undefined && originalIncident !== undefined) {
    return [
      applyLoopedBackAlert(oneOffUpdate, originalIncident, rows.timeline(originalIncident.id, MAX_TIMELINE_ENTRIES)),
    ]
  }
  const history = {
    firing: rows.findFiringIncident(fingerprint),
    last: rows.findLatestIncident(fingerprint),
    wasNotified: () => {
      const key = eventKey({ ...update, id: 0 }, status, receivedMs)
      return setup.routing.receivers.some((receiver) => rows.hasReceiverEvent(receiver, key))
    },
    canLoopBack,
    loadTimeline: (incident: number) => rows.timeline(incident, MAX_TIMELINE_ENTRIES),
  }
  return applyAlertUpdate(update, history, receivedMs)
}

/**
 * Removes the severity label if the watchdog itself added it when forwarding the alert to Alertmanager. Alertmanager
 * may send such an alert back, and the copy would not match the original with the extra label.
 */
function withoutAddedSeverity(rows: AlertTransaction['rows'], update: AlertUpdate): AlertUpdate {
  if (update.source !== 'alertmanager' || rows.findLatestIncident(update.fingerprint) !== undefined) return update
  const strippedUpdate = withoutSeverityLabel(update)
  const originalIncident = strippedUpdate && rows.findLatestIncident(strippedUpdate.fingerprint)
  const wasForwarded =
    originalIncident !== undefined &&
    isResentPeriodically(originalIncident) &&
    originalIncident.labels.severity === undefined
  return strippedUpdate !== undefined && wasForwarded ? strippedUpdate : update
}
