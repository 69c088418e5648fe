import { followReboots, keepsRebooting } from '../../core/assessment/assess.ts'
import { followOutages } from '../../core/assessment/outages.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import type { Surroundings } from '../../core/guests/applications/excuses.ts'
import { isAnyApplicationFailing } from '../../core/guests/applications/health.ts'
import { type BootLog, countBoots, followBoots } from '../../core/guests/boots.ts'
import type { ApplicationTracker } from './applications/tracker.ts'
import type { GuestTracker } from './tracker.ts'

/** Stores the failures of one cluster's guests, and counts their boots. */
export class OutageRecorder {
  readonly #tracker: GuestTracker
  readonly #applications: ApplicationTracker
  #boots = new Map<string, BootLog>()

  constructor(tracker: GuestTracker, applications: ApplicationTracker) {
    this.#tracker = tracker
    this.#applications = applications
  }

  countBoots(id: string): number {
    return this.#boots.get(id)?.counted.length ?? 0
  }

  /** The caller saves the records. */
  follow(surroundings: Surroundings): void {
    const { guests } = surroundings.model
    this.#boots = new Map(guests.map((guest) => [guest.id, this.#followBoots(guest, surroundings)]))
    this.followFailures(guests, surroundings)
  }

  #followBoots(guest: GuestModel, { model, assess, isOwnBoot }: Surroundings): BootLog {
    const { record, observations } = this.#tracker.getState(guest.id)
    const seen = followBoots(this.#boots.get(guest.id), guest, observations, model)
    const { log, rebootsMs: foundMs } = countBoots(seen, guest, model, (bootMs) => isOwnBoot(guest, bootMs))
    // A failure has an alert of its own, and its boots must not begin a second one after its all-clear.
    const addedMs = foundMs.filter(() => keepsRebooting(record.rebootsMs) || !assess(guest).failureCount)
    const rebootsMs = followReboots(record.rebootsMs, addedMs, model.at.wallMs)
    if (rebootsMs !== record.rebootsMs)
      this.#tracker.update(guest, (state) => ({ ...state, record: { ...state.record, rebootsMs } }))
    return log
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
