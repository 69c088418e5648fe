import type { Incoming } from '../core/alert-catalog/types.ts'
import { isDurable } from '../core/state/apply.ts'
import type { Change, Decision, Event, State } from '../core/state/types.ts'
import type { CommitOutcome, Journal } from '../ports/journal.ts'

/** How many events are kept in memory while the disk takes none. */
const KEPT_EVENTS = 1_000
/** The same for what goes to the alerts' inbox. */
const KEPT_INCOMING = 1_000

/** What came of a commit, and what went to the alerts' inbox with it, or should have. */
export type Taken = {
  readonly outcome: CommitOutcome
  /** Committed: all that is on disk now and was not before. Otherwise: what this decision adds to what is owed. */
  readonly incoming: readonly Incoming[]
}

/**
 * The state, in memory and on disk. While the disk takes nothing, memory goes on and what is owed to the disk is kept,
 * one entry a row; the caller must not begin anything meanwhile.
 */
export class Memory {
  readonly #journal: Journal
  #state: State
  readonly #owed = new Map<string, Change>()
  /** Keys of the owed rows that operators' orders have changed. */
  readonly #ordered = new Set<string>()
  #owedEvents: Event[] = []
  #owedIncoming: readonly Incoming[] = []

  constructor(journal: Journal, state: State) {
    this.#journal = journal
    this.#state = state
  }

  get state(): State {
    return this.#state
  }

  /** Whether everything that was decided is on disk. */
  get settled(): boolean {
    return this.#owed.size === 0 && this.#owedEvents.length === 0 && this.#owedIncoming.length === 0
  }

  /** Whether the state holds exactly these rows, and none of them is still owed to the disk. */
  hasCommitted(changes: readonly Change[]): boolean {
    return changes.every(
      (change) => this.#state[change.collection][change.key] === change.value && !this.#owed.has(rowKey(change)),
    )
  }

  /** Puts a decision on disk and then into memory. Memory takes it whether or not the disk did. */
  take(decision: Decision): Taken {
    const taken = this.#commit(decision.changes.filter(isDurable), decision.events, decision.incoming)
    this.#state = decision.state
    return taken
  }

  /**
   * Puts the rows of an order that the disk did not take into the journal's reserve, with those of earlier orders.
   * Returns whether all of them survive a restart.
   */
  reserve({ changes }: Decision): boolean {
    for (const change of changes.filter(isOrderRow)) this.#ordered.add(rowKey(change))
    const rows = [...this.#ordered].flatMap((key) => this.#owed.get(key) ?? [])
    return rows.length === 0 || this.#journal.reserve?.(rows).ok === true
  }

  /** The policy is configuration, not state: it is never written. */
  setPolicy(policy: State['policy']): void {
    this.#state = { ...this.#state, policy }
  }

  /** Tries again what the disk did not take. */
  retry(): Taken {
    return this.#commit([], [], [])
  }

  #commit(changes: readonly Change[], events: readonly Event[], incoming: readonly Incoming[]): Taken {
    const nothing = changes.length === 0 && events.length === 0 && incoming.length === 0
    if (nothing && this.settled) return { outcome: { ok: true }, incoming }
    for (const change of changes) this.#owed.set(rowKey(change), change)
    this.#owedEvents = [...this.#owedEvents, ...events]
    this.#owedIncoming = [...this.#owedIncoming, ...incoming]
    const outcome = this.#journal.commit([...this.#owed.values()], this.#owedEvents, this.#owedIncoming)
    if (!outcome.ok) {
      this.#owedEvents = this.#owedEvents.slice(-KEPT_EVENTS)
      this.#owedIncoming = bounded(this.#owedIncoming)
      return { outcome, incoming }
    }
    const committed = this.#owedIncoming
    this.#owed.clear()
    this.#ordered.clear()
    this.#owedEvents = []
    this.#owedIncoming = []
    return { outcome, incoming: committed }
  }
}

function rowKey({ collection, key }: Change): string {
  return `${collection}/${key}`
}

const ORDERED: ReadonlySet<string> = new Set(['updateRuns', 'hosts', 'pins', 'meta'])

/** A request to switch power is left out: it must not outlive the power operation that was never stored. */
function isOrderRow(change: Change): boolean {
  if (change.collection !== 'claims') return ORDERED.has(change.collection)
  return change.value === undefined || change.value.goal === 'hands-off'
}

/** Where there is too much, notes go first: they only say more about what fires. */
function bounded(incoming: readonly Incoming[]): readonly Incoming[] {
  if (incoming.length <= KEPT_INCOMING) return incoming
  return incoming.filter(({ kind }) => kind !== 'note').slice(-KEPT_INCOMING)
}
