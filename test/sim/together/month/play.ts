import { CHECK_ALERTS } from '../../../../src/core/checks/catalog.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { letDnsRing } from '../sites/dns-choice.ts'
import { type Appointment, listAppointments, toSiteMs } from './calendar.ts'
import type { Home } from './home.ts'
import { Pace } from './pace.ts'

/** The watchdog polls at full pace for at least this long before something happens. */
const LEAD_MS = 2 * MINUTE_MS
/** By this time a new watchdog has found the applications, and has given its first advice. */
const FIRST_HOURS_MS = 75 * MINUTE_MS

/** Where the changes of the watchdog and the warnings of its checks differ from those that the calendar expects. */
export type Mistakes = Record<'needlessChanges' | 'missingChanges' | 'falseWarnings' | 'missingWarnings', string[]>

/** Returns the alerts of checks that are firing as a warning or worse. */
export function listWarnings({ watchdog }: Site) {
  return Object.values(watchdog.daemon?.state().alerts ?? {}).filter(
    ({ name, state }) => state === 'firing' && (CHECK_ALERTS.get(name)?.severity ?? 'info') !== 'info',
  )
}

/** Compares what the watchdog does with what the present appointment expects. Between two, it expects nothing. */
class Referee {
  readonly mistakes: Mistakes = { needlessChanges: [], missingChanges: [], falseWarnings: [], missingWarnings: [] }
  readonly #site: Site
  #appointment: Appointment | undefined
  #firingKeys = new Set<string>()
  #hasChanged = false
  readonly #warned = new Set<string>()

  constructor(site: Site) {
    this.#site = site
  }

  begin(appointment: Appointment): void {
    this.#appointment = appointment
    this.#hasChanged = false
    this.#warned.clear()
  }

  end(): void {
    const { changes, warnings = [] } = this.#appointment ?? {}
    if (changes !== undefined && !this.#hasChanged) this.#report('missingChanges', `${changes}`)
    for (const name of warnings) if (!this.#warned.has(name)) this.#report('missingWarnings', name)
    this.#appointment = undefined
  }

  change(change: string): void {
    this.#hasChanged = true
    if (!this.#appointment?.changes?.test(change)) this.#report('needlessChanges', change)
  }

  inspect(): void {
    if (!this.#site.watchdog.isRunning) return
    const warnings = listWarnings(this.#site)
    for (const { key, name, raised } of warnings.filter(({ key }) => !this.#firingKeys.has(key))) {
      this.#warned.add(name)
      if (!this.#appointment?.warnings?.includes(name)) this.#report('falseWarnings', `${key}: ${raised?.sentence}`)
    }
    this.#firingKeys = new Set(warnings.map(({ key }) => key))
  }

  #report(kind: keyof Mistakes, sentence: string): void {
    const site = this.#site
    this.mistakes[kind].push(`${new Date(site.epochMs + site.time.nowMs).toISOString()} ${sentence}`)
    site.note(`MISTAKE ${kind}: ${sentence}`)
  }
}

/** Plays the calendar until the end of a day, or until the site has a fault. */
export async function playMonth(home: Home, lastDay: number): Promise<Mistakes> {
  const { site } = home
  const referee = new Referee(site)
  const pace = new Pace(site, () => referee.inspect())
  const endMs = toSiteMs(lastDay + 1)
  site.observer = referee
  await pace.pass(FIRST_HOURS_MS)
  letDnsRing(site, 'pihole')
  for (const appointment of listAppointments(site).filter(({ atMs }) => atMs < endMs)) {
    await pace.passUntil(appointment.atMs, LEAD_MS)
    if (site.time.nowMs > appointment.atMs) site.fault(`the calendar has an overlap at ${appointment.atMs} ms`)
    if (site.faults.length > 0) return referee.mistakes
    referee.begin(appointment)
    let isOver = false
    void Promise.resolve(appointment.play?.(home)).then(() => (isOver = true))
    await pace.pass(endMs - site.time.nowMs, () => isOver)
    await pace.pass(appointment.settleMinutes * MINUTE_MS)
    referee.end()
  }
  await pace.passUntil(endMs, LEAD_MS)
  return referee.mistakes
}
