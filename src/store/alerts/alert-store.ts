import type { Delivery, InboxItem, Incident } from '../../core/alert-catalog/types.ts'
import { failure } from '../../core/result.ts'
import type {
  AlertRows,
  AlertStore,
  ChannelQueue,
  DeliveryQuery,
  IncidentQuery,
  OldestPendingTimes,
  TransactionResult,
} from '../../ports/alert-store.ts'
import type { CommitOutcome } from '../../ports/journal.ts'
import type { Writer } from '../writer.ts'
import { createDeliveryAccessors, createQueueAccessors, listChannelQueues, listDeliveries } from './deliveries.ts'
import { createDueTimeAccessors } from './due-times.ts'
import { createHeldEventAccessors } from './held-events.ts'
import { createInboxAccessors, encodeInboxItems, GroupCommit, inboxSize, insertInboxRow } from './inbox.ts'
import { createIncidentAccessors, createTimelineAccessors, listIncidents } from './incidents.ts'
import { createMessageAccessors } from './messages.ts'
import { createNotificationAccessors } from './notifications.ts'
import { createSilenceAccessors } from './silences.ts'
import { AlertSql, optionalField, parseJsonColumn, type QuarantinedAlertRow } from './sql.ts'

const WRITE_FAILED_MESSAGE = 'Could not save alerts'

type AlertStoreOptions = {
  readonly wallMs: () => number
  /** Called for every unreadable row after it has been moved to the quarantine table. */
  readonly onUnreadable: (row: QuarantinedAlertRow) => void
}

/**
 * Stores alerts in the state database, using that database's single writer. The constructor may throw SQLite errors.
 */
export class SqliteAlertStore implements AlertStore {
  readonly #writer: Writer
  readonly #sql: AlertSql
  readonly #rows: AlertRows
  readonly #groupCommit: GroupCommit
  readonly #onUnreadable: AlertStoreOptions['onUnreadable']

  constructor(writer: Writer, options: AlertStoreOptions) {
    this.#writer = writer
    this.#sql = new AlertSql(writer.database, options.wallMs)
    this.#rows = createAlertAccessors(this.#sql)
    this.#onUnreadable = options.onUnreadable
    this.#groupCommit = new GroupCommit((rows) =>
      this.#write(() => {
        for (const { json, receivedAtMs } of rows) insertInboxRow(this.#sql, json, receivedAtMs)
      }),
    )
  }

  accept(incoming: readonly InboxItem[], receivedMs: number): Promise<CommitOutcome> {
    if (incoming.length === 0) return Promise.resolve({ ok: true })
    const encoded = encodeInboxItems(incoming)
    if ('json' in encoded && Number.isFinite(receivedMs)) return this.#groupCommit.add(encoded.json, receivedMs)
    const reason = 'invalid' in encoded ? encoded.invalid : 'the timestamp is not a number'
    return Promise.resolve(failure('invalid', `${WRITE_FAILED_MESSAGE}: an alert is malformed (${reason}).`))
  }

  /** Adds a row to the inbox inside the caller's transaction. `json` must come from `encodeInboxItems`. */
  append(json: string, receivedMs: number): void {
    insertInboxRow(this.#sql, json, receivedMs)
  }

  transact<T>(work: (rows: AlertRows) => T): TransactionResult<T> {
    // Clear the list of quarantined rows, which may still hold entries from a failed transaction.
    this.#sql.drainQuarantinedRows()
    const result = this.#writer.write(WRITE_FAILED_MESSAGE, () => work(this.#rows))
    if (result.ok) for (const row of this.#sql.drainQuarantinedRows()) this.#onUnreadable(row)
    return result
  }

  listIncidents(query: IncidentQuery): readonly Incident[] {
    return this.#read([], () => listIncidents(this.#sql, query))
  }

  listDeliveries(query: DeliveryQuery): readonly Delivery[] {
    return this.#read([], () => listDeliveries(this.#sql, query))
  }

  queues(): readonly ChannelQueue[] {
    return this.#read([], () => listChannelQueues(this.#sql))
  }

  inboxSize(): number {
    return this.#read(0, () => inboxSize(this.#sql))
  }

  oldestPendingTimes(): OldestPendingTimes {
    return this.#read({}, () => findOldestPendingTimes(this.#sql))
  }

  /** Writes all buffered inbox rows, so that every pending `accept` call resolves before the store closes. */
  flush(): void {
    this.#groupCommit.flush()
  }

  #write(work: () => void): CommitOutcome {
    const result = this.#writer.write(WRITE_FAILED_MESSAGE, work)
    return result.ok ? { ok: true } : result
  }

  /**
   * Runs a read-only query and returns `fallback` if it fails. The error is not reported here, because disk failures
   * are reported when a write fails.
   */
  #read<T>(fallback: T, read: () => T): T {
    if (this.#writer.closed) return fallback
    try {
      return read()
    } catch {
      return fallback
    }
  }
}

/**
 * Combines the accessors of all alert tables. The accessors throw SQLite errors. The enclosing transaction catches
 * these errors and returns a failure.
 */
function createAlertAccessors(sql: AlertSql): AlertRows {
  return {
    ...createInboxAccessors(sql),
    ...createIncidentAccessors(sql),
    ...createTimelineAccessors(sql),
    ...createSilenceAccessors(sql),
    ...createHeldEventAccessors(sql),
    ...createNotificationAccessors(sql),
    ...createDeliveryAccessors(sql),
    ...createQueueAccessors(sql),
    ...createMessageAccessors(sql),
    ...createKeyValueAccessors(sql),
    ...createDueTimeAccessors(sql),
  }
}

/**
 * The maximum number of deliveries to scan when searching for the oldest undelivered critical message. If the queue is
 * longer than this, its oldest entry is long overdue anyway.
 */
const MAX_SCANNED_DELIVERIES = 2_000

/**
 * Returns the creation times of the oldest inbox row and the oldest undelivered critical message. A message is treated
 * as delivered once any channel has accepted it.
 */
export function findOldestPendingTimes(sql: AlertSql): OldestPendingTimes {
  const inboxMs = sql.selectNumber('select received_ms from inbox where id > 0 order by id limit 1')
  const queuedMs = oldestCriticalDeliveryMs(sql, 'queued')
  const sendingMs = oldestCriticalDeliveryMs(sql, 'sending')
  const criticalMs =
    queuedMs === undefined || sendingMs === undefined ? (queuedMs ?? sendingMs) : Math.min(queuedMs, sendingMs)
  return { ...optionalField('criticalMs', criticalMs ?? null), ...optionalField('inboxMs', inboxMs ?? null) }
}

function oldestCriticalDeliveryMs(sql: AlertSql, state: 'queued' | 'sending'): number | undefined {
  // The `delivery_critical` index only covers queued deliveries. The general index on state is fast enough for
  // `sending`, because at most one delivery per channel is in that state.
  const index = state === 'queued' ? 'delivery_critical' : 'delivery_by_state'
  return sql.selectNumber(
    `select created_ms from (
       select created_ms, notification from delivery indexed by ${index}
       where id > 0 and state = '${state}' and severity in ('critical', 'emergency') order by id limit +?
     ) as waits
     where not exists (
       select 1 from delivery as taken
       where taken.notification = waits.notification and taken.state in ('delivered', 'merged')
     ) limit 1`,
    MAX_SCANNED_DELIVERIES,
  )
}

function createKeyValueAccessors(sql: AlertSql): Pick<AlertRows, 'putRecord' | 'listRecords' | 'deleteRecord'> {
  return {
    putRecord(kind, key, value) {
      sql.run(
        'insert into kept (kind, key, value) values (?, ?, ?) on conflict (kind, key) do update set value = excluded.value',
        kind,
        key,
        JSON.stringify(value) ?? 'null',
      )
    },
    listRecords(kind) {
      const decodeRow = (row: { readonly key?: unknown; readonly value?: unknown }) => {
        const json = parseJsonColumn(row.value as string)
        return 'unreadable' in json ? json : { pair: [row.key as string, json.value] as const }
      }
      return sql
        .readable('kept', decodeRow, 'select * from kept where kind = +? order by key', kind)
        .map(({ pair }) => pair)
    },
    deleteRecord(kind, key) {
      sql.run('delete from kept where kind = ? and key = ?', kind, key)
    },
  }
}
