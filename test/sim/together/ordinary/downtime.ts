import { isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import type { Guest } from '../../../../src/lab/world/index.ts'
import type { Site } from '../site.ts'
import { hasDeadApplication } from '../sites/applications.ts'

/** Adds up the time for which the guests that ran just before `fromMs` are down after it. */
export class Downtime {
  /** The guests that ran just before `fromMs`. */
  guests: readonly Guest[] = []
  readonly #site: Site
  readonly #fromMs: number
  #downCount = 0
  #countedAtMs = 0
  #totalMs = 0

  constructor(site: Site, fromMs: number) {
    this.#site = site
    this.#fromMs = fromMs
    const { observer } = site
    site.observer = {
      inspect: () => {
        this.#count()
        observer.inspect()
      },
      event: (code, host) => observer.event?.(code, host),
      change: (change) => observer.change(change),
    }
    this.#count()
  }

  /** Returns the time for which the average guest has been down so far. */
  readAverageMs(): number {
    this.#count()
    return this.#totalMs / this.#listCounted().length
  }

  /** An owner without the watchdog would not have its container. */
  #listCounted(): Guest[] {
    const { guest: own } = this.#site.watchdog
    return this.guests.filter((guest) => guest !== own)
  }

  #count(): void {
    const { cluster, time } = this.#site
    if (time.nowMs < this.#fromMs) this.guests = cluster.guests.filter((guest) => isGuestServing(cluster, guest))
    this.#totalMs += this.#downCount * (time.nowMs - this.#countedAtMs)
    this.#countedAtMs = time.nowMs
    this.#downCount = this.#listCounted().filter(
      (guest) => !isGuestServing(cluster, guest) || hasDeadApplication(guest),
    ).length
  }
}
