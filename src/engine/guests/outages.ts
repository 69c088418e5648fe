import { followOutages } from '../../core/assessment/outages.ts'
import type { Surroundings } from '../../core/guests/applications/excuses.ts'
import { findLatestFailureMs } from '../../core/guests/applications/health.ts'
import { type BootCount, followBoots } from '../../core/guests/boots.ts'
import type { ApplicationTracker } from './applications/tracker.ts'
import type { GuestTracker } from './tracker.ts'

/** Stores the failures of one cluster's guests, and counts their boots. */
export class OutageRecorder {
  readonly #tracker: GuestTracker
  readonly #applications: ApplicationTracker
  #boots = new Map<string, BootCount>()

  constructor(tracker: GuestTracker, applications: ApplicationTracker) {
    this.#tracker = tracker
    this.#applications = applications
  }

  countBoots(id: string): number {
    return this.#boots.get(id)?.boots.length ?? 0
  }

  /** The caller saves the records. */
  follow({ model, assess }: Surroundings): void {
    const boots = new Map<string, BootCount>()
    for (const guest of model.guests) {
      const watched = this.#applications.get(guest, model.at)
      const known = this.#boots.get(guest.id)
      const count = guest.running === undefined ? known : followBoots(known, watched.uptimeMs, model.at)
      if (count !== undefined) boots.set(guest.id, count)
      const before = this.#tracker.getState(guest.id).record.outages
      const isAnyFailing = before?.isOpen === true && findLatestFailureMs(watched) !== undefined
      const outages = followOutages(before, assess(guest), isAnyFailing, model.at.wallMs)
      if (outages !== before)
        this.#tracker.update(guest, (state) => ({ ...state, record: { ...state.record, outages } }))
    }
    this.#boots = boots
  }
}
