import { MINUTE_MS, type Site } from '../site.ts'

const COARSE_MS = 5 * MINUTE_MS
/** The default of `rounds.interval`. */
const ROUND_MS = 30_000
/** Shorter sleeps are pauses within one piece of work. */
const MIN_TIMER_MS = 1_000
/** A reload ends within this time. */
const RELOAD_MS = 2_000

type Sections = { proxmox: object[]; ups?: { units: object[] } }

/**
 * Lets the hours in which nothing happens pass coarsely, because a month at full pace would cost hours of CPU time.
 *
 * The process keeps running, with all its features. A reload sets its intervals to five minutes, and its other timers
 * fire on the same ticks. So whatever lasts is still seen, and whatever is due is still posted, up to three ticks late.
 * Such a post may say that it has waited in the queue, which is a reason to let its happening settle for longer.
 * The coarse pace cannot see a state that lasts less than a tick, or a fault that only the usual intervals provoke, such
 * as a race between two polls. The reloads also reset what the clients of the cluster and the UPS keep in memory.
 */
export class Pace {
  readonly #site: Site
  readonly #inspect: () => void
  /** The time of the first tick, while the pace is coarse. */
  #firstTickMs: number | undefined

  /** `inspect` is called whenever the watchdog has done something, at either pace. */
  constructor(site: Site, inspect: () => void) {
    this.#site = site
    this.#inspect = inspect
    const { machine, replace } = site.watchdog
    const startProcess = machine.process.bind(machine)
    replace(machine, 'process', () => {
      const clock = startProcess()
      return { ...clock, sleep: (ms, signal) => clock.sleep(this.#stretch(ms), signal) }
    })
  }

  /** Lets `ms` pass at the present pace, or less if `isOver` holds. */
  async pass(ms: number, isOver = () => false): Promise<void> {
    await this.#site.pass(ms, () => {
      this.#inspect()
      return isOver()
    })
  }

  /** Lets time pass until `endMs`, at full pace for at least the last `leadMs`. */
  async passUntil(endMs: number, leadMs: number): Promise<void> {
    const { time, watchdog } = this.#site
    // The ticks must fall on probe rounds, or the watchdog would report that those are late.
    const firstTickMs = roundUp(time.nowMs + 2 * RELOAD_MS, watchdog.startedAtMs, ROUND_MS)
    const lastTickMs = roundUp(endMs - leadMs, firstTickMs, COARSE_MS) - COARSE_MS
    if (lastTickMs > firstTickMs + COARSE_MS) {
      await this.#reloadBefore(firstTickMs, this.#buildCoarseSections())
      this.#firstTickMs = firstTickMs
      // Without a decision just before the interval shrinks, the last tick would look like a stall.
      await this.#reloadBefore(lastTickMs - RELOAD_MS, watchdog.sections)
      await this.#passTo(lastTickMs - RELOAD_MS)
      this.#firstTickMs = undefined
      await this.#reloadBefore(lastTickMs, {})
    }
    await this.#passTo(endMs)
  }

  #stretch(ms: number): number {
    if (this.#firstTickMs === undefined || ms <= MIN_TIMER_MS) return ms
    const { nowMs } = this.#site.time
    return roundUp(nowMs + ms, this.#firstTickMs, COARSE_MS) - nowMs
  }

  #buildCoarseSections(): object {
    const { surroundings, watchdog } = this.#site
    const { proxmox, ups } = surroundings.configure(watchdog.home) as Sections
    return {
      rounds: { interval: '5m' },
      proxmox: proxmox.map((cluster) => ({ ...cluster, poll: '5m' })),
      ups: ups && { ...ups, poll: '1m', units: ups.units.map((unit) => ({ ...unit, deadAfter: '10m' })) },
    }
  }

  async #reloadBefore(atMs: number, sections: object): Promise<void> {
    const site = this.#site
    await this.#passTo(atMs - RELOAD_MS)
    site.watchdog.sections = sections
    let result: { readonly ok: boolean } | undefined
    void site.watchdog.inProcess(() => site.watchdog.daemon?.reload().then((reloaded) => (result = reloaded)))
    // Virtual time waits for the reload, which loads code.
    while (result === undefined && site.faults.length === 0) await site.pass(0)
    if (result?.ok === false) site.fault(`the pace was not changed: ${JSON.stringify(result)}`)
  }

  async #passTo(atMs: number): Promise<void> {
    await this.pass(Math.max(0, atMs - this.#site.time.nowMs))
  }
}

/** Returns the first of the times `originMs + n * stepMs` that is not before `ms`. */
const roundUp = (ms: number, originMs: number, stepMs: number) =>
  originMs + Math.ceil((ms - originMs) / stepMs) * stepMs
