import type { InboxItem } from '../core/alert-catalog/types.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { Change, Event, ServiceChange, Snapshot } from '../core/state/types.ts'

/** The result of a commit. The failure code is `full`, `io`, `corrupt` or `closed`. */
export type CommitOutcome = Result<unknown, CodedFailure>

/** The persistent state. It has a single writer, and a commit is atomic and on disk before it returns. */
export interface Journal {
  /** Returns all persistent state as of the last commit. */
  load(): Snapshot
  /** Writes the persistent changes, the events and the new inbox alerts in one transaction. */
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
  /** The boot during which the record was written. `offAtMonoMs` refers to that boot's monotonic clock. */
  readonly bootId: string
  readonly offAtMonoMs: number
  readonly holdMs: number
}

export interface Breadcrumbs {
  /** Writes the record of an outlet that was switched off, and syncs the file and its directory before returning. */
  put(breadcrumb: Breadcrumb): CommitOutcome
  remove(operation: string): CommitOutcome
  /**
   * Returns the records of outlets that were switched off, and the names of any unreadable files, which are left in
   * place.
   */
  list(): { readonly breadcrumbs: readonly Breadcrumb[]; readonly unreadable: readonly string[] }
}
