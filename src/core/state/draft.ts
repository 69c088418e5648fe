import type { InboxItem } from '../alert-catalog/types.ts'
import { EVENT_CODES, type EventCode, type Severity } from '../codes.ts'
import { type At, elapsedMs, reached } from '../time.ts'
import { Folder } from './apply.ts'
import { hostRecordOf, metaOf, roundOf } from './initial.ts'
import type {
  Change,
  CollectionName,
  Collections,
  Decision,
  Effect,
  Event,
  HostRecord,
  Meta,
  ProbeRoundState,
  State,
} from './types.ts'

/**
 * The longest sleep between decisions. A limit is needed because deadlines appear decades away if the clock is set to
 * 1970 at boot.
 */
const MAX_SLEEP_MS = 3_600_000

/**
 * Collects the state changes, events and effects of one decision. Each change is immediately visible to the later
 * steps.
 */
export class Draft {
  readonly now: At
  readonly changes: Change[] = []
  readonly events: Event[] = []
  readonly incoming: InboxItem[] = []
  readonly effects: Effect[] = []
  #folder: Folder
  #wakeInMs: number | undefined

  constructor(state: State, now: At) {
    this.#folder = new Folder(state)
    this.now = now
  }

  get state(): State {
    return this.#folder.state
  }

  put<C extends CollectionName>(collection: C, key: string, value: Collections[C][string] | undefined): void {
    const change = { collection, key, value } as Change
    this.changes.push(change)
    this.#folder.put(change)
  }

  putRecord(host: string, part: Partial<HostRecord>): void {
    this.put('hosts', host, { ...hostRecordOf(this.state, host), ...part })
  }

  putRound(part: Partial<ProbeRoundState>): void {
    this.put('roundNow', 'now', { ...roundOf(this.state), ...part })
  }

  putMeta(part: Partial<Meta>): void {
    this.put('meta', 'meta', { ...metaOf(this.state), ...part })
  }

  /** Returns an ID that is never reused, even after a restart. */
  newId(prefix: string): string {
    const { nextId } = metaOf(this.state)
    this.putMeta({ nextId: nextId + 1 })
    return `${prefix}-${nextId}`
  }

  report(code: EventCode, sentence: string, about: Omit<Partial<Event>, 'code' | 'sentence' | 'at'> = {}): void {
    const severity: Severity = about.severity ?? EVENT_CODES[code][0]
    this.events.push({ ...about, code, severity, at: this.now, sentence })
  }

  effect(effect: Effect): void {
    this.effects.push(effect)
  }

  /** Reports whether `at` has passed, and otherwise schedules a wake-up for then. */
  hasReached(at: At): boolean {
    if (reached(at, this.now)) return true
    this.wakeBy(at)
    return false
  }

  /** Schedules a wake-up at `at`, or immediately if that has passed. */
  wakeBy(at: At): void {
    const inMs = at.bootId === this.now.bootId ? at.monoMs - this.now.monoMs : elapsedMs(this.now, at)
    this.wakeIn(inMs)
  }

  /**
   * Schedules a wake-up. The delay is rounded up to whole milliseconds, because a tiny remainder could be lost to
   * floating-point rounding and cause an endless loop of wake-ups.
   */
  wakeIn(ms: number): void {
    this.#wakeInMs = Math.min(this.#wakeInMs ?? MAX_SLEEP_MS, Math.max(0, Math.ceil(ms)))
  }

  decision(): Decision {
    const { state, changes, events, incoming, effects, now } = this
    if (this.#wakeInMs === undefined) return { state, changes, events, incoming, effects }
    const wakeAt: At = { wallMs: now.wallMs + this.#wakeInMs, bootId: now.bootId, monoMs: now.monoMs + this.#wakeInMs }
    return { state, changes, events, incoming, effects, wakeAt }
  }
}
