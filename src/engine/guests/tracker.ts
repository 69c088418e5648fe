import { LAST_ANSWER_MS } from '../../core/cluster/last-answers.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import { formatGuestName } from '../../core/format.ts'
import { recordSample } from '../../core/guests/activity.ts'
import { buildExpiryEvent, type GuestMonitorUpdate } from '../../core/guests/resets.ts'
import {
  type GuestEvent,
  type GuestMonitorState,
  INITIAL_GUEST_MONITOR_STATE,
  parseWatchdogSetting,
  type VmSample,
} from '../../core/state/features/guests.ts'
import type { ServiceChange } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import type { GuestMonitorDeps } from './deps.ts'

export type GuestDescriptor = Pick<GuestModel, 'id' | 'name' | 'node' | 'watchdog'>

/** The number of polls that may be missed before a VM's earlier samples are discarded. */
const MAX_MISSED_POLLS = 4

/**
 * Tracks the state of each VM in one cluster. Records are written when they change, and before any event is reported.
 */
export class GuestTracker {
  readonly #deps: GuestMonitorDeps
  readonly #states = new Map<string, GuestMonitorState>()
  readonly #unsavedIds = new Set<string>()

  constructor(deps: GuestMonitorDeps) {
    this.#deps = deps
    this.#load()
  }

  get all(): ReadonlyMap<string, GuestMonitorState> {
    return this.#states
  }

  getState(id: string): GuestMonitorState {
    return this.#states.get(id) ?? INITIAL_GUEST_MONITOR_STATE
  }

  /** Updates the tracked state of a VM, and reports an event if its watchdog has expired. */
  update(guest: GuestDescriptor, updater: (guestState: GuestMonitorState, now: Instant) => GuestMonitorUpdate): void {
    const before = this.getState(guest.id)
    const { resetSource, ...guestState } = updater(before, this.#deps.clock.now())
    this.#states.set(guest.id, guestState)
    if (guestState.record !== before.record && JSON.stringify(guestState.record) !== JSON.stringify(before.record)) {
      this.#unsavedIds.add(guest.id)
    }
    if (resetSource === undefined) return
    this.save()
    this.report(
      guest,
      buildExpiryEvent(
        formatGuestWithNode(guest),
        parseWatchdogSetting(guest.watchdog ?? '').action,
        resetSource,
        guestState,
      ),
    )
  }

  applySample(guest: GuestDescriptor, sample: VmSample): void {
    const { intervalMs } = this.#deps
    const maxGapMs = Math.max(intervalMs + LAST_ANSWER_MS, MAX_MISSED_POLLS * intervalMs)
    this.update(guest, (guestState, now) => recordSample(guestState, sample, now, maxGapMs))
  }

  report({ id }: GuestDescriptor, event: GuestEvent): void {
    this.#deps.dispatch({ kind: 'noted', ...event, guest: this.keyOf(id) })
  }

  remove(id: string): void {
    this.#states.delete(id)
    this.#unsavedIds.add(id)
  }

  /** Writes the records that have changed. Returns whether all records are on disk now. */
  save(): boolean {
    if (this.#deps.gate?.getRefusalReason() !== undefined) return false
    if (this.#unsavedIds.size === 0) return true
    const changes = [...this.#unsavedIds].map(
      (id): ServiceChange => ({ collection: 'guestRecords', key: this.keyOf(id), value: this.#states.get(id)?.record }),
    )
    const isWritten = this.#deps.journal.write(changes)
    if (isWritten) this.#unsavedIds.clear()
    return isWritten
  }

  /** Discards the in-memory state of all VMs and reloads their stored records. */
  reload(): void {
    this.#states.clear()
    this.#unsavedIds.clear()
    this.#load()
  }

  /** Returns the storage key of a VM, which is also the subject of its alerts. */
  keyOf(id: string): string {
    return `${this.#deps.watch.cluster}/${id}`
  }

  #load(): void {
    const prefix = this.keyOf('')
    for (const [key, record] of Object.entries(this.#deps.journal.state().guestRecords)) {
      if (key.startsWith(prefix)) this.#states.set(key.slice(prefix.length), { record, observations: {} })
    }
  }
}

/** Returns a guest's name together with its node, for use in messages. */
export function formatGuestWithNode(guest: GuestDescriptor): string {
  return `${formatGuestName(guest)} on ${guest.node}`
}
