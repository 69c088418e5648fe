import type { AlertUpdate, InboxItem } from '../../../core/alert-catalog/types.ts'
import {
  isResentPeriodically,
  withoutOccurrenceLabel,
  withoutSeverityLabel,
} from '../../../core/alerts/delivery/states.ts'
import { eventKey } from '../../../core/alerts/incidents/incident.ts'
import { applyAlertUpdate, applyLoopedBackAlert, applyNote } from '../../../core/alerts/incidents/take-update.ts'
import type { InboxRow } from '../../../ports/alert-store.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { AlertTransaction } from '../ledger.ts'
import { writeIncidentChange } from './incidents.ts'

const MAX_ROWS = 64
/** The time limit for processing one batch of inbox rows. */
const BATCH_TIME_LIMIT_MS = 4
/** The maximum number of failing rows to skip. More failures than this suggest that the rows are not the cause. */
const MAX_SKIPPED_ROWS = 100

/** Processes inbox rows in small batches. A row that fails stays in the inbox and does not block the others. */
export class InboxProcessor {
  readonly #clock: Clock
  readonly #skippedRowIds = new Set<number>()
  /** The number of rows that must still be processed individually to find the one that caused an internal error. */
  #rowsToIsolate = 0
  #currentRowId: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Processes some rows, and returns true if more may be left. */
  take(work: AlertTransaction): boolean {
    const begunMs = this.#clock.now().monoMs
    this.#currentRowId = undefined
    const singly = Math.max(0, this.#rowsToIsolate - 1)
    work.after(() => {
      this.#rowsToIsolate = singly
    })
    // The batch size doubles each time, because a row may hold one alert or fifty, and unprocessed rows must be read
    // again.
    for (let count = 1; count <= MAX_ROWS; count *= 2) {
      const rows = work.rows.inbox(count + this.#skippedRowIds.size).filter(({ id }) => !this.#skippedRowIds.has(id))
      for (const row of rows) {
        this.#currentRowId = row.id
        processRow(work, row)
        if (this.#rowsToIsolate > 0 || this.#clock.now().monoMs - begunMs > BATCH_TIME_LIMIT_MS) return true
      }
      if (rows.length < count) return false
    }
    return true
  }

  /**
   * Handles an exception from processing a batch. Returns `looking` while the failing row is still being searched for,
   * and the row's ID once it is found. That row is skipped until the next restart. Returns undefined if no row caused
   * the error.
   */
  failed(): number | 'looking' | undefined {
    const at = this.#currentRowId
    if (at === undefined || this.#skippedRowIds.size >= MAX_SKIPPED_ROWS) return undefined
    if (this.#rowsToIsolate === 0) {
      this.#rowsToIsolate = MAX_ROWS
      return 'looking'
    }
    this.#skippedRowIds.add(at)
    return at
  }
}

const MAX_TIMELINE_ENTRIES = 50

/** Turns a row of the inbox into incidents and their events, and removes it. */
function processRow(work: AlertTransaction, row: InboxRow): void {
  const heardMs = Math.min(row.receivedMs, work.nowMs)
  for (const incoming of row.incoming) processItem(work, incoming, heardMs)
  work.rows.removeInbox([row.id])
}

function processItem(work: AlertTransaction, incoming: InboxItem, heardMs: number): void {
  const { rows } = work
  if (incoming.kind === 'note') {
    const { host, device } = incoming
    const about = rows.ownIncidentsAbout({ host, device })
    for (const step of applyNote(incoming, about)) writeIncidentChange(work, step, heardMs)
    return
  }
  if (incoming.source === 'drill') return work.after(() => work.effects.canaryReturned(incoming))
  for (const step of incidentChangesOf(work, incoming, heardMs)) writeIncidentChange(work, step, heardMs)
}

function incidentChangesOf(work: AlertTransaction, heard: AlertUpdate, heardMs: number) {
  const { rows, setup } = work
  const mayReturn = setup.policy.channels.some(({ loops }) => loops)
  const update = mayReturn ? withoutAddedSeverity(rows, heard) : heard
  const { fingerprint, status } = update
  const bare = withoutOccurrenceLabel(heard)
  const moment = bare && withoutAddedSeverity(rows, bare)
  const shown = moment && rows.lastIncident(moment.fingerprint)
  if (moment !== undefined && shown !== undefined) {
    return [applyLoopedBackAlert(moment, shown, rows.timeline(shown.id, MAX_TIMELINE_ENTRIES))]
  }
  const known = {
    firing: rows.firingIncident(fingerprint),
    last: rows.lastIncident(fingerprint),
    wasNotified: () => {
      const key = eventKey({ ...update, id: 0 }, status, heardMs)
      return setup.routing.receivers.some((receiver) => rows.knowsEvent(receiver, key))
    },
    mayReturn,
    story: (incident: number) => rows.timeline(incident, MAX_TIMELINE_ENTRIES),
  }
  return applyAlertUpdate(update, known, heardMs)
}

/**
 * Removes the severity label that the watchdog added when it forwarded an alert to Alertmanager, so that the copy which
 * Alertmanager sends back matches the original alert.
 */
function withoutAddedSeverity(rows: AlertTransaction['rows'], update: AlertUpdate): AlertUpdate {
  if (update.source !== 'alertmanager' || rows.lastIncident(update.fingerprint) !== undefined) return update
  const bare = withoutSeverityLabel(update)
  const known = bare && rows.lastIncident(bare.fingerprint)
  const isOurs = known !== undefined && isResentPeriodically(known) && known.labels.severity === undefined
  return bare !== undefined && isOurs ? bare : update
}
