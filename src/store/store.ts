import type { DatabaseSync } from 'node:sqlite'
import type { InboxItem } from '../core/alert-catalog/types.ts'
import { failure } from '../core/result.ts'
import type { Change, Event, Snapshot } from '../core/state/types.ts'
import type { Instant } from '../core/time.ts'
import type { AlertStore } from '../ports/alert-store.ts'
import type { HostDayStore } from '../ports/host-archive.ts'
import type { CommitOutcome, Journal } from '../ports/journal.ts'
import type { JournalTailStore } from '../ports/journal-tails.ts'
import { SqliteAlertStore } from './alerts/alert-store.ts'
import { encodeInboxItems } from './alerts/inbox.ts'
import { AlertRetention, DEFAULT_MAX_ALERTS } from './alerts/retention.ts'
import type { QuarantinedAlertRow } from './alerts/sql.ts'
import { type BackupOutcome, backUpDatabase } from './backup.ts'
import { EntityWriter, encodeRows, type RowWrite, readSnapshot, type UnreadableRow } from './entities.ts'
import { type EventQuery, EventWriter, readEvents, type StoredEvent } from './event-history.ts'
import { type StoreFailure, type StoreResult, toStoreFailure } from './failure.ts'
import { SqliteHostDayStore } from './host-days.ts'
import type { PendingMigration } from './migration/pending.ts'
import { EventRetention } from './retention.ts'
import { SqliteJournalTailStore } from './tails/journal-tails.ts'
import { Writer } from './writer.ts'

export type EventsOutcome = StoreResult<{ events: readonly StoredEvent[] }>
export type PruneOutcome = StoreResult<{ removed: number; hasMore: boolean }>

export type Store = Journal & {
  readonly file: string
  /** The alert tables in the same database. */
  readonly alerts: AlertStore
  /** The most recent lines of each node's system journal, which are stored in the same database. */
  readonly journalTails: JournalTailStore
  readonly hostDays: HostDayStore
  /** Returns the matching events, newest first. */
  events(query: EventQuery): EventsOutcome
  /** Removes a bounded number of events and alerts that exceed the retention limits. Call it about once a minute. */
  prune(): PruneOutcome
  /** Copies the database to a new file without blocking commits. */
  backup(file: string): Promise<BackupOutcome>
}

/**
 * Thrown by `load` if the store is closed, or if the disk has failed since startup. `load` has to throw, because the
 * `Journal` interface gives it no way to return a failure.
 */
export class StateUnreadableError extends Error {
  override name = 'StateUnreadable'
}

type SqliteStoreOptions = {
  readonly file: string
  readonly retentionMs: number
  readonly maxEvents: number
  readonly now: () => Instant
  readonly unreadable: readonly UnreadableRow[]
  readonly pendingMigration?: PendingMigration
  readonly maxAlerts?: number
  readonly onUnreadableAlert?: (row: QuarantinedAlertRow) => void
}

/** The data of one commit. */
type CommitData = { readonly rows: readonly RowWrite[]; readonly events: readonly Event[]; readonly incoming?: string }

export class SqliteStore implements Store {
  readonly file: string
  readonly alerts: SqliteAlertStore
  readonly journalTails: SqliteJournalTailStore
  readonly hostDays: HostDayStore
  readonly #database: DatabaseSync
  readonly #writer: Writer
  readonly #now: () => Instant
  readonly #entities: EntityWriter
  readonly #events: EventWriter
  readonly #retention: EventRetention
  readonly #alertRetention: AlertRetention
  /**
   * The unreadable rows that have not been moved to the quarantine table yet. They are moved before any other write,
   * because that write could overwrite them.
   */
  #unreadable: readonly UnreadableRow[]

  constructor(database: DatabaseSync, options: SqliteStoreOptions) {
    const { retentionMs, maxAlerts = DEFAULT_MAX_ALERTS, onUnreadableAlert = () => undefined } = options
    this.#database = database
    this.file = options.file
    this.#now = options.now
    this.#unreadable = options.unreadable
    this.#writer = new Writer(database, options.file, options.pendingMigration)
    this.#entities = new EntityWriter(database)
    this.#events = new EventWriter(database)
    this.#retention = new EventRetention(database, options)
    this.#alertRetention = new AlertRetention(this.#writer, { retentionMs, maxAlerts })
    this.journalTails = new SqliteJournalTailStore(this.#writer)
    this.hostDays = new SqliteHostDayStore(this.#writer)
    const wallMs = () => this.#now().wallMs
    this.alerts = new SqliteAlertStore(this.#writer, { wallMs, onUnreadable: onUnreadableAlert })
    // An empty commit moves the unreadable rows to the quarantine table. If the disk is full, the next commit tries
    // again.
    if (options.unreadable.length > 0) this.#commit({ rows: [], events: [] })
  }

  load(): Snapshot {
    try {
      return readSnapshot(this.#database).snapshot
    } catch (error) {
      throw new StateUnreadableError(toStoreFailure(error, `Could not read the state file ${this.file}`).sentence)
    }
  }

  /**
   * Commits atomically, and returns once the data is on disk.
   *
   * A failed commit can still take effect if the disk error occurred in the commit's last step. After a crash, SQLite
   * may recover the whole transaction, unless a later commit has overwritten it.
   */
  commit(changes: readonly Change[], events: readonly Event[], incoming: readonly InboxItem[] = []): CommitOutcome {
    const encoded = encodeRows(changes)
    if ('invalid' in encoded) return malformedRecordFailure(encoded.invalid)
    if (encoded.rows.length === 0 && events.length === 0 && incoming.length === 0) return { ok: true }
    if (incoming.length === 0) return this.#commit({ rows: encoded.rows, events })
    const alerts = encodeInboxItems(incoming)
    if ('invalid' in alerts) return malformedRecordFailure(`alert ${alerts.invalid}`)
    return this.#commit({ rows: encoded.rows, events, incoming: alerts.json })
  }

  #commit({ rows, events, incoming }: CommitData): CommitOutcome {
    const context = 'Could not save the state'
    try {
      const written = this.#writer.write(context, () => {
        const { wallMs } = this.#now()
        this.#entities.quarantine(this.#unreadable, wallMs)
        this.#entities.write(rows)
        this.#events.append(events)
        if (incoming !== undefined) this.alerts.append(incoming, wallMs)
      })
      if (!written.ok) return written
    } catch (error) {
      // SQLite rejected one of the values.
      return toStoreFailure(error, context)
    }
    this.#unreadable = []
    return { ok: true }
  }

  events(query: EventQuery): EventsOutcome {
    return this.#read((database) => ({ ok: true, events: readEvents(database, query) }))
  }

  #read<T>(read: (database: DatabaseSync) => T): T | StoreFailure {
    if (this.#writer.closed) return failure('closed', 'Could not read the state: the database is closed.')
    try {
      return read(this.#database)
    } catch (error) {
      return toStoreFailure(error, 'Could not read the state')
    }
  }

  prune(): PruneOutcome {
    const context = 'Could not delete old events'
    const writable = this.#writer.checkWritable(context)
    if (!writable.ok) return writable
    if (this.#writer.pendingMigration !== undefined) return { ok: true, removed: 0, hasMore: false }
    const now = this.#now()
    try {
      const events = this.#retention.prune(now)
      const alerts = this.#alertRetention.prune(now)
      if (!alerts.ok) return alerts
      const { removed, hasMore } = alerts.value
      return { ok: true, removed: events.removed + removed, hasMore: events.hasMore || hasMore }
    } catch (error) {
      return toStoreFailure(error, context)
    }
  }

  backup(file: string): Promise<BackupOutcome> {
    if (this.#writer.closed)
      return Promise.resolve(failure('closed', 'Could not back up the state: the database is closed.'))
    const migration = this.#writer.pendingMigration
    // SQLite's backup would wait for the transaction of a staged migration.
    return backUpDatabase(this.#database, file, migration && ((rawFile) => migration.saveOldState(rawFile)))
  }

  close(): void {
    if (this.#writer.closed) return
    this.alerts.flush()
    while (this.journalTails.flush().hasMore === true);
    this.#writer.close()
  }
}

function malformedRecordFailure(detail: string): StoreFailure {
  return failure('invalid', `Could not save the state: a record is malformed (${detail}).`)
}
