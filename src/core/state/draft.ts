import type { InboxItem } from '../alert-catalog/types.ts'
import { EVENT_CODES, type EventCode, type Severity } from '../codes.ts'
import { elapsedMs, HOUR_MS, type Instant, isReached } from '../time.ts'
import { ChangeApplier } from './apply.ts'
import { getHostRecord, getMeta, getRoundState } from './initial.ts'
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
 * The maximum time to sleep between decisions. If the clock is set to 1970 at boot, stored deadlines appear to be
 * decades away. Without this limit, the watchdog would sleep until then.
 */
const MAX_SLEEP_MS = HOUR_MS

/**
 * Collects the state changes, events and effects of one decision. Each change is applied to `state` immediately, so
 * later steps of the decision see it.
 */
export class Draft {
  readonly now: Instant
  readonly changes: Change[] = []
  readonly events: Event[] = []
  readonly incoming: InboxItem[] = []
  readonly effects: Effect[] = []
  #applier: ChangeApplier
  #wakeInMs: number | undefined

  constructor(state: State, now: Instant) {
    this.#applier = new ChangeApplier(state)
    this.now = now
  }

  get state(): State {
    return this.#applier.state
  }

  put<C extends CollectionName>(collection: C, key: string, value: Collections[C][string] | undefined): void {
    const change = { collection, key, value } as Change
    this.changes.push(change)
    this.#applier.put(change)
  }

  updateHostRecord(host: string, patch: Partial<HostRecord>): void {
    this.put('hosts', host, { ...getHostRecord(this.state, host), ...patch })
  }

  updateProbeRound(patch: Partial<ProbeRoundState>): void {
    this.put('liveRound', 'now', { ...getRoundState(this.state), ...patch })
  }

  updateMeta(patch: Partial<Meta>): void {
    this.put('meta', 'meta', { ...getMeta(this.state), ...patch })
  }

  /** Returns an ID that is never reused, even after a restart. */
  newId(prefix: string): string {
    const { nextId } = getMeta(this.state)
    this.updateMeta({ nextId: nextId + 1 })
    return `${prefix}-${nextId}`
  }

  report(code: EventCode, sentence: string, fields: Omit<Partial<Event>, 'code' | 'sentence' | 'at'> = {}): void {
    const severity: Severity = fields.severity ?? EVENT_CODES[code][0]
    this.events.push({ ...fields, code, severity, at: this.now, sentence })
  }

  addEffect(effect: Effect): void {
    this.effects.push(effect)
  }

  /** Reports whether the time `at` has been reached. If not, it schedules a wake-up for that time. */
  hasReached(at: Instant): boolean {
    if (isReached(at, this.now)) return true
    this.scheduleWakeAt(at)
    return false
  }

  /** Schedules a wake-up at `at`, or immediately if that has passed. */
  scheduleWakeAt(at: Instant): void {
    const delayMs = at.bootId === this.now.bootId ? at.monoMs - this.now.monoMs : elapsedMs(this.now, at)
    this.scheduleWakeIn(delayMs)
  }

  /**
   * Schedules a wake-up after `ms`, rounded up to whole milliseconds. Adding a tiny fraction to a floating-point
   * timestamp may not change it, which would cause an endless loop of wake-ups.
   */
  scheduleWakeIn(ms: number): void {
    this.#wakeInMs = Math.min(this.#wakeInMs ?? MAX_SLEEP_MS, Math.max(0, Math.ceil(ms)))
  }

  toDecision(): Decision {
    const { state, changes, events, incoming, effects, now } = this
    if (this.#wakeInMs === undefined) return { state, changes, events, incoming, effects }
    const wakeAt: Instant = {
      wallMs: now.wallMs + this.#wakeInMs,
      bootId: now.bootId,
      monoMs: now.monoMs + this.#wakeInMs,
    }
    return { state, changes, events, incoming, effects, wakeAt }
  }
}
