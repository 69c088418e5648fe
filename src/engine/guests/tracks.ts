import { guestName } from '../../core/cluster/guest-duty.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import { expiryEvent, type Noticed } from '../../core/guests/resets.ts'
import { takeSample } from '../../core/guests/signs.ts'
import {
  deviceOf,
  type GuestEvent,
  type GuestRecord,
  type GuestTrack,
  NEW_TRACK,
  type VmSample,
} from '../../core/guests/types.ts'
import { isRecord } from '../../core/json.ts'
import type { At } from '../../core/time.ts'
import type { GuestParts } from './parts.ts'

export type NamedGuest = Pick<GuestModel, 'id' | 'name' | 'node' | 'watchdog'>

/** Polls that may be missed before the evidence is dropped. */
const MAX_MISSED_POLLS = 4
const MIN_GAP_MS = 120_000

/** What is known of each VM of one cluster. Records are written when they change, and before anything is reported. */
export class GuestTracks {
  readonly #parts: GuestParts
  readonly #tracks = new Map<string, GuestTrack>()
  readonly #unsaved = new Set<string>()
  #loaded = false

  constructor(parts: GuestParts) {
    this.#parts = parts
    this.#load()
  }

  get all(): ReadonlyMap<string, GuestTrack> {
    return this.#tracks
  }

  of(id: string): GuestTrack {
    return this.#tracks.get(id) ?? NEW_TRACK
  }

  /** Applies new evidence, and reports the expiry that it shows, if any. */
  update(guest: NamedGuest, take: (track: GuestTrack, now: At) => Noticed): void {
    const before = this.of(guest.id)
    const { witness, ...track } = take(before, this.#parts.clock.now())
    this.#tracks.set(guest.id, track)
    if (track.record !== before.record && JSON.stringify(track.record) !== JSON.stringify(before.record)) {
      this.#unsaved.add(guest.id)
    }
    if (witness === undefined) return
    this.save()
    this.report(guest, expiryEvent(placed(guest), deviceOf(guest.watchdog ?? '').action, witness, track))
  }

  sampled(guest: NamedGuest, sample: VmSample): void {
    const maxGapMs = Math.max(MIN_GAP_MS, MAX_MISSED_POLLS * this.#parts.intervalMs)
    this.update(guest, (track, now) => takeSample(track, sample, now, maxGapMs))
  }

  report({ id }: NamedGuest, event: GuestEvent): void {
    this.#parts.feed({ kind: 'noted', ...event, guest: this.keyOf(id) })
  }

  forget(id: string): void {
    this.#tracks.delete(id)
    this.#unsaved.add(id)
  }

  /** Whether all records are on disk now. Budgets that could not be read are never overwritten. */
  save(): boolean {
    if (this.#parts.gate?.refusal() !== undefined) return false
    if (!this.#loaded) {
      this.#load()
      return false
    }
    if (this.#unsaved.size === 0) return true
    const { ok } = this.#parts.store.transact((rows) => {
      for (const id of this.#unsaved) {
        const track = this.#tracks.get(id)
        if (track === undefined) rows.forget('guest', this.keyOf(id))
        else rows.keep('guest', this.keyOf(id), track.record)
      }
    })
    if (ok) this.#unsaved.clear()
    return ok
  }

  /** Drops all evidence and reads the records again. */
  reload(): void {
    this.#tracks.clear()
    this.#unsaved.clear()
    this.#loaded = false
    this.#load()
  }

  /** Also the subject of its alerts. */
  keyOf(id: string): string {
    return `${this.#parts.watch.cluster}/${id}`
  }

  #load(): void {
    const read = this.#parts.store.transact((rows) => rows.kept('guest'))
    if (!read.ok) return
    this.#loaded = true
    const prefix = this.keyOf('')
    for (const [key, record] of read.value) {
      if (key.startsWith(prefix) && isGuestRecord(record))
        this.#tracks.set(key.slice(prefix.length), { record, signs: {} })
    }
  }
}

/** `web1 (qemu/100) on pve1`. */
export function placed(guest: NamedGuest): string {
  return `${guestName(guest)} on ${guest.node}`
}

function isGuestRecord(value: unknown): value is GuestRecord {
  if (!isRecord(value)) return false
  const { counts, run, lines, resets, outageResets } = value
  return [counts, run].every(isRecord) && [lines, resets].every(Array.isArray) && typeof outageResets === 'number'
}
