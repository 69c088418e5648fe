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
  /** Writes state changes, events and incoming alerts in one transaction. */
  commit(changes: readonly Change[], events: readonly Event[], incoming?: readonly InboxItem[]): CommitOutcome
  /** Saves changes to preallocated disk space after `commit` has failed. The next `load` includes these changes. */
  commitToReservedSpace?(changes: readonly Change[]): CommitOutcome
  close(): void
}

/** Lets a service outside the core persist its state, such as the list of disarmed node watchdogs. */
export type ServiceJournal = {
  readonly state: () => Pick<Snapshot, ServiceChange['collection']>
  /**
   * Commits the changes and returns true. Returns false without changing anything in these cases:
   * - The state cannot be written.
   * - This instance is not the leader.
   * - The engine is currently processing a decision or its effects.
   */
  readonly write: (changes: readonly ServiceChange[]) => boolean
}

/**
 * A record that the watchdog switched an outlet off and must switch it on again. Each record is stored as a breadcrumb
 * file outside the database.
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
