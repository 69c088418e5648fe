import type { InboxItem } from '../core/alert-catalog/types.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { Change, Event, ServiceChange, Snapshot } from '../core/state/types.ts'

/** The result of a commit. The failure code is `full`, `io`, `corrupt` or `closed`. */
export type CommitOutcome = Result<unknown, CodedFailure>

/**
 * Stores the watchdog's persistent state. There is a single writer, and each commit is atomic and is on disk before the
 * call returns.
 */
export interface Journal {
  /** Returns all persistent state as of the last commit. */
  load(): Snapshot
  /** Writes the changes to the persistent state, the events and the new rows for the alert inbox in one transaction. */
  commit(changes: readonly Change[], events: readonly Event[], incoming?: readonly InboxItem[]): CommitOutcome
  /** Uses preallocated disk space to save rows that `commit` failed to write, so that the next `load` includes them. */
  commitToReserve?(changes: readonly Change[]): CommitOutcome
  close(): void
}

/** The interface through which a service stores its rows in the journal. */
export type ServiceJournal = {
  readonly state: () => Pick<Snapshot, ServiceChange['collection']>
  /**
   * Commits the changes and returns true. Returns false, and changes nothing, if the state cannot be written, if this
   * instance is not the leader, or if the call is made while the engine is processing a decision or its effects.
   */
  readonly write: (changes: readonly ServiceChange[]) => boolean
}

/**
 * A durable record, kept outside the database, that the watchdog switched an outlet off and must switch it on again.
 */
export type Breadcrumb = {
  readonly operation: string
  readonly target: string
  readonly device: string
  readonly outlet: string
  readonly deviceId?: string
  readonly reason: string
  readonly offAtWallMs: number
  /**
   * The boot ID of the watchdog's machine when the record was written. `offAtMonoMs` refers to that boot's monotonic
   * clock.
   */
  readonly bootId: string
  readonly offAtMonoMs: number
  readonly holdMs: number
}

export interface Breadcrumbs {
  /** Writes a breadcrumb file, and syncs the file and its directory to disk before returning. */
  put(breadcrumb: Breadcrumb): CommitOutcome
  remove(operation: string): CommitOutcome
  /**
   * Returns all stored breadcrumbs and the names of any unreadable breadcrumb files. Unreadable files are not deleted.
   */
  list(): { readonly breadcrumbs: readonly Breadcrumb[]; readonly unreadable: readonly string[] }
}
