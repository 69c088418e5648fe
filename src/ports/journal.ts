import type { Incoming } from '../core/alert-catalog/types.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { Change, Event, ServiceChange, Snapshot } from '../core/state/types.ts'

/** Why the state could not be written: `full`, `io`, `corrupt`, `closed`. */
export type CommitOutcome = Result<unknown, CodedFailure>

/** The durable memory. One writer; a commit is all or nothing and on disk before it answers. */
export interface Journal {
  /** Everything durable, as it was at the last commit. */
  load(): Snapshot
  /** Writes the durable changes, the events and what goes to the alerts' inbox in one transaction. */
  commit(changes: readonly Change[], events: readonly Event[], incoming?: readonly Incoming[]): CommitOutcome
  /** Keeps rows that `commit` could not write in space that was set aside, so that the next `load` has them. */
  reserve?(changes: readonly Change[]): CommitOutcome
  close(): void
}

/** How a service keeps its rows in the journal. */
export type ServiceJournal = {
  readonly state: () => Pick<Snapshot, ServiceChange['collection']>
  /**
   * Returns true once all changes are committed. Returns false, and changes nothing, if the state cannot be written, if
   * this instance does not lead, or if it is called from within a decision or one of its effects.
   */
  readonly write: (changes: readonly ServiceChange[]) => boolean
}

/** One durable record outside the database: an OFF of the watchdog that owes an ON. */
export type Breadcrumb = {
  readonly intent: string
  readonly target: string
  readonly device: string
  readonly outlet: string
  readonly deviceId?: string
  readonly reason: string
  readonly offAtWallMs: number
  /** The boot in which it was written, and its monotonic time. */
  readonly bootId: string
  readonly offAtMonoMs: number
  readonly holdMs: number
}

export interface Breadcrumbs {
  /** Written and fsynced, file and directory, before it answers. */
  put(breadcrumb: Breadcrumb): CommitOutcome
  remove(operation: string): CommitOutcome
  /** Readable breadcrumbs; unreadable files are reported by name and left where they are. */
  list(): { readonly marks: readonly Breadcrumb[]; readonly unreadable: readonly string[] }
}
