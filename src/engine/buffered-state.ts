import type { InboxItem } from '../core/alert-catalog/types.ts'
import { isDurable } from '../core/state/apply.ts'
import type { Change, Decision, Event, State } from '../core/state/types.ts'
import type { CommitOutcome, Journal } from '../ports/journal.ts'

/** The maximum number of events that are buffered while the disk is not writable. */
const MAX_BUFFERED_EVENTS = 1_000
/** The maximum number of inbox alerts that are buffered while the disk is not writable. */
const MAX_BUFFERED_ALERTS = 1_000

/** The outcome of a commit and the alerts that it tried to add to the inbox. */
export type CommitResult = {
  readonly outcome: CommitOutcome
  /**
   * After a successful commit, this lists every alert that was stored, including previously buffered alerts. After a
   * failed commit, it lists only the alerts that the current decision added.
   */
  readonly incoming: readonly InboxItem[]
}

/**
 * Holds the state in memory and writes it to disk. While the disk is not writable, the in-memory state keeps advancing
 * and the latest change of each row is buffered.
 */
export class BufferedStateStore {
  readonly #journal: Journal
  #state: State
  readonly #unwrittenChanges = new Map<string, Change>()
  /** The keys of the buffered rows that operator commands have changed. */
  readonly #orderRowKeys = new Set<string>()
  #unwrittenEvents: Event[] = []
  #unwrittenAlerts: readonly InboxItem[] = []

  constructor(journal: Journal, state: State) {
    this.#journal = journal
    this.#state = state
  }

  get state(): State {
    return this.#state
  }

  /** True if every decision has been written to disk. */
  get isFlushed(): boolean {
    return this.#unwrittenChanges.size === 0 && this.#unwrittenEvents.length === 0 && this.#unwrittenAlerts.length === 0
  }

  /**
   * Reports whether all of `changes` are reflected in the in-memory state and have been written to disk. Of several
   * changes to one row, the last counts.
   */
  hasCommitted(changes: readonly Change[]): boolean {
    const lastChanges = new Map(changes.map((change) => [rowKey(change), change]))
    return [...lastChanges.values()].every(
      (change) =>
        this.#state[change.collection][change.key] === change.value && !this.#unwrittenChanges.has(rowKey(change)),
    )
  }

  /** Tries to write a decision to disk, then applies it to the in-memory state whether or not the write succeeded. */
  applyDecision(decision: Decision): CommitResult {
    const result = this.#commit(decision.changes.filter(isDurable), decision.events, decision.incoming)
    this.#state = decision.state
    return result
  }

  /**
   * Saves an operator command's changes to the preallocated reserve file. This is the fallback when a database commit
   * fails. Uncommitted changes from earlier commands are saved too. Returns true if all of them will survive a restart.
   */
  saveToReserveFile({ changes }: Decision): boolean {
    for (const change of changes.filter(isOperatorCommandRow)) this.#orderRowKeys.add(rowKey(change))
    const rows = [...this.#orderRowKeys].flatMap((key) => this.#unwrittenChanges.get(key) ?? [])
    return rows.length === 0 || this.#journal.commitToReservedSpace?.(rows).ok === true
  }

  /** Replaces the policy. It is configuration rather than state, so it is never written to disk. */
  setPolicy(policy: State['policy']): void {
    this.#state = { ...this.#state, policy }
  }

  /** Retries the buffered writes. */
  retry(): CommitResult {
    return this.#commit([], [], [])
  }

  #commit(changes: readonly Change[], events: readonly Event[], incoming: readonly InboxItem[]): CommitResult {
    const isEmpty = changes.length === 0 && events.length === 0 && incoming.length === 0
    if (isEmpty && this.isFlushed) return { outcome: { ok: true }, incoming }
    for (const change of changes) this.#unwrittenChanges.set(rowKey(change), change)
    this.#unwrittenEvents = [...this.#unwrittenEvents, ...events]
    this.#unwrittenAlerts = [...this.#unwrittenAlerts, ...incoming]
    const outcome = this.#journal.commit(
      [...this.#unwrittenChanges.values()],
      this.#unwrittenEvents,
      this.#unwrittenAlerts,
    )
    if (!outcome.ok) {
      this.#unwrittenEvents = this.#unwrittenEvents.slice(-MAX_BUFFERED_EVENTS)
      this.#unwrittenAlerts = trimAlertBuffer(this.#unwrittenAlerts)
      return { outcome, incoming }
    }
    const committedAlerts = this.#unwrittenAlerts
    this.#unwrittenChanges.clear()
    this.#orderRowKeys.clear()
    this.#unwrittenEvents = []
    this.#unwrittenAlerts = []
    return { outcome, incoming: committedAlerts }
  }
}

function rowKey({ collection, key }: Change): string {
  return `${collection}/${key}`
}

const OPERATOR_COMMAND_COLLECTIONS: ReadonlySet<string> = new Set(['updateRuns', 'hosts', 'pins', 'meta'])

/**
 * Reports whether a row may be saved to the reserve file. That file holds operator commands while the database is not
 * writable. Requests to switch power are excluded, because a restart would restore the request but not its power
 * operation.
 */
function isOperatorCommandRow(change: Change): boolean {
  if (change.collection !== 'requests') return OPERATOR_COMMAND_COLLECTIONS.has(change.collection)
  return change.value === undefined || change.value.goal === 'hands-off'
}

/**
 * Trims the alert buffer to its size limit. Timeline notes are dropped first, because they only add detail to firing
 * alerts.
 */
function trimAlertBuffer(incoming: readonly InboxItem[]): readonly InboxItem[] {
  if (incoming.length <= MAX_BUFFERED_ALERTS) return incoming
  return incoming.filter(({ kind }) => kind !== 'note').slice(-MAX_BUFFERED_ALERTS)
}
