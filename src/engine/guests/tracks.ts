import { guestTitle } from '../../core/cluster/guest-duty.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import { expiryEvent, type TrackUpdate } from '../../core/guests/resets.ts'
import { recordSample } from '../../core/guests/signs.ts'
import {
  type GuestEvent,
  type GuestMonitorState,
  INITIAL_GUEST_MONITOR_STATE,
  parseWatchdogSetting,
  type VmSample,
} from '../../core/state/features/guests.ts'
import type { ServiceChange } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import type { GuestParts } from './parts.ts'

export type NamedGuest = Pick<GuestModel, 'id' | 'name' | 'node' | 'watchdog'>

/** The number of polls that may be missed before a VM's earlier samples are discarded. */
const MAX_MISSED_POLLS = 4
const MIN_ALLOWED_SAMPLE_GAP_MS = 120_000

/**
 * Tracks the state of each VM in one cluster. Records are written when they change, and before any event is reported.
 */
export class GuestTracker {
  readonly #parts: GuestParts
  readonly #tracks = new Map<string, GuestMonitorState>()
  readonly #unsavedIds = new Set<string>()

  constructor(parts: GuestParts) {
    this.#parts = parts
    this.#load()
  }

  get all(): ReadonlyMap<string, GuestMonitorState> {
    return this.#tracks
  }

  of(id: string): GuestMonitorState {
    return this.#tracks.get(id) ?? INITIAL_GUEST_MONITOR_STATE
  }

  /** Updates the tracked state of a VM, and reports an event if its watchdog has expired. */
  update(guest: NamedGuest, take: (track: GuestMonitorState, now: At) => TrackUpdate): void {
    const before = this.of(guest.id)
    const { witness, ...track } = take(before, this.#parts.clock.now())
    this.#tracks.set(guest.id, track)
    if (track.record !== before.record && JSON.stringify(track.record) !== JSON.stringify(before.record)) {
      this.#unsavedIds.add(guest.id)
    }
    if (witness === undefined) return
    this.save()
    this.report(
      guest,
      expiryEvent(guestOnNode(guest), parseWatchdogSetting(guest.watchdog ?? '').action, witness, track),
    )
  }

  applySample(guest: NamedGuest, sample: VmSample): void {
    const maxGapMs = Math.max(MIN_ALLOWED_SAMPLE_GAP_MS, MAX_MISSED_POLLS * this.#parts.intervalMs)
    this.update(guest, (track, now) => recordSample(track, sample, now, maxGapMs))
  }

  report({ id }: NamedGuest, event: GuestEvent): void {
    this.#parts.feed({ kind: 'noted', ...event, guest: this.keyOf(id) })
  }

  forget(id: string): void {
    this.#tracks.delete(id)
    this.#unsavedIds.add(id)
  }

  /** Writes the records that have changed. Returns whether all records are on disk now. */
  save(): boolean {
    if (this.#parts.gate?.refusal() !== undefined) return false
    if (this.#unsavedIds.size === 0) return true
    const changes = [...this.#unsavedIds].map(
      (id): ServiceChange => ({ collection: 'guestRecords', key: this.keyOf(id), value: this.#tracks.get(id)?.record }),
    )
    const isWritten = this.#parts.journal.write(changes)
    if (isWritten) this.#unsavedIds.clear()
    return isWritten
  }

  /** Discards the in-memory state of all VMs and reloads their stored records. */
  reload(): void {
    this.#tracks.clear()
    this.#unsavedIds.clear()
    this.#load()
  }

  /** Returns the storage key of a VM, which is also the subject of its alerts. */
  keyOf(id: string): string {
    return `${this.#parts.watch.cluster}/${id}`
  }

  #load(): void {
    const prefix = this.keyOf('')
    for (const [key, record] of Object.entries(this.#parts.journal.state().guestRecords)) {
      if (key.startsWith(prefix)) this.#tracks.set(key.slice(prefix.length), { record, signs: {} })
    }
  }
}

/** Returns a guest's name together with its node, for use in messages. */
export function guestOnNode(guest: NamedGuest): string {
  return `${guestTitle(guest)} on ${guest.node}`
}
