import { followOutages } from '../../core/assessment/outages.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import type { Surroundings } from '../../core/guests/applications/excuses.ts'
import { isAnyApplicationFailing } from '../../core/guests/applications/health.ts'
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
  follow(surroundings: Surroundings): void {
    const { guests, at } = surroundings.model
    const boots = new Map<string, BootCount>()
    for (const guest of guests) {
      const known = this.#boots.get(guest.id)
      const count =
        guest.running === undefined ? known : followBoots(known, this.#applications.get(guest, at).uptimeMs, at)
      if (count !== undefined) boots.set(guest.id, count)
    }
    this.#boots = boots
    this.followFailures(guests, surroundings)
  }

  followFailures(guests: readonly GuestModel[], { model, assess }: Surroundings): void {
    for (const guest of guests) {
      const before = this.#tracker.getState(guest.id).record.outages
      const isAnyFailing = before?.isOpen === true && isAnyApplicationFailing(this.#applications.get(guest))
      const outages = followOutages(before, assess(guest), isAnyFailing, model.at.wallMs)
      if (outages !== before)
        this.#tracker.update(guest, (state) => ({ ...state, record: { ...state.record, outages } }))
    }
  }
}
