import { MINUTE_MS, type Site } from '../../site.ts'
import type { Night } from '../night.ts'
import type { Element } from './element.ts'
import type { Verdicts } from './findings.ts'
import { listNames, readScreen } from './screens.ts'

const TOLERANCE_MS = MINUTE_MS
/** A time in whole minutes may have been rounded. */
const ROUNDING_MS = MINUTE_MS / 2
const RESTART_TIME = /(?:will be restarted|you are working in [^.]*, restart) in (?:about )?(five|\d+) min/

type Countdown = {
  readonly about: string
  readonly shown: string
  readonly leftMs: number
  readonly toleranceMs: number
  /** Matches the request with which the action begins. */
  readonly action: RegExp
}

type Reading = { readonly atMs: number; readonly countdowns: readonly Countdown[] }

/** The countdown to a stage can be wrong for different reasons, which must not hide each other. */
function nameStage(overview: string): string {
  if (/UPS \S+ is not responding/.test(overview)) return 'stage with a silent UPS'
  return /being shut down/.test(overview) ? 'stage during a shutdown' : 'stage'
}

/** Rule 3, for the next stage of a power failure and for an announced restart. */
export class Countdowns {
  readonly #site: Site
  readonly #readings: Reading[] = []

  constructor(site: Site) {
    this.#site = site
  }

  async read(): Promise<void> {
    const countdowns = await readScreen(this.#site, '#/', (main) => [
      ...this.#readStage(main),
      ...this.#readRestarts(main),
    ])
    this.#readings.push({ atMs: this.#site.time.nowMs, countdowns })
  }

  /** A countdown binds until it is withdrawn, or until one of `changedAtMs`, when the owner or the world intervened. */
  check(requests: Night['requests'], changedAtMs: readonly number[], verdicts: Verdicts): void {
    const lastReadAtMs = this.#readings.at(-1)?.atMs ?? 0
    for (const [index, { atMs, countdowns }] of this.#readings.entries()) {
      for (const { about, shown, leftMs, toleranceMs, action } of countdowns) {
        const isShown = (reading: Reading) => reading.countdowns.some((each) => each.action.source === action.source)
        const goneAtMs = this.#readings.slice(index).find((reading) => !isShown(reading))?.atMs ?? lastReadAtMs
        // A countdown that disappears only when it has run out has not been withdrawn.
        const withdrawnAtMs = goneAtMs < atMs + leftMs ? goneAtMs : lastReadAtMs
        const boundUntilMs = Math.min(withdrawnAtMs, ...changedAtMs.filter((ms) => ms > atMs))
        const actedAtMs = requests.find((each) => each.atMs > atMs && action.test(each.request))?.atMs ?? Infinity
        const waitedMs = Math.min(actedAtMs, boundUntilMs) - atMs
        const seen = `At minute ${(atMs / MINUTE_MS).toFixed(1)} the page showed "${shown}"`
        const later = `${Math.round(waitedMs / 1000)} s later`
        const hasActed = actedAtMs <= boundUntilMs
        if (hasActed)
          verdicts.check(
            waitedMs >= leftMs - toleranceMs,
            'acted before its time',
            about,
            `${seen}, and it began ${later}.`,
          )
        if (hasActed || waitedMs >= leftMs)
          verdicts.check(
            waitedMs <= leftMs + toleranceMs,
            'time passed without action',
            about,
            `${seen}, and it had neither begun nor been withdrawn ${later}.`,
          )
      }
    }
  }

  #readStage(main: Element): Countdown[] {
    const frame = main.find('.countdown')
    const timer = frame?.all('b').find(({ attributes }) => attributes.role === 'timer')
    const digits = timer?.text.match(/\d+(?::\d+)+/)?.[0]
    if (frame === undefined || digits === undefined || !/shuts? down/.test(frame.text)) return []
    const seconds = digits.split(':').reduce((sum, part) => sum * 60 + Number(part), 0)
    const action = new RegExp(`\\b(?:${listNames(this.#site, frame.text).join('|')})\\b.*(?:shutdown|stopall)`)
    return [
      { about: nameStage(main.text), shown: frame.text, leftMs: seconds * 1000, toleranceMs: TOLERANCE_MS, action },
    ]
  }

  #readRestarts(main: Element): Countdown[] {
    return main.all('.problem').flatMap((body) => {
      const { text = '' } = body.closest('li', '.lead') ?? {}
      const [shown, minutes] = RESTART_TIME.exec(text) ?? []
      const names = listNames(this.#site, text)
      const guest = this.#site.cluster.guests.find(({ name }) => names.includes(name))
      if (shown === undefined || guest === undefined) return []
      const leftMs = (minutes === 'five' ? 5 : Number(minutes)) * MINUTE_MS
      const action = new RegExp(`/${guest.vmid}/status/reboot`)
      return { about: 'restart', shown, leftMs, toleranceMs: TOLERANCE_MS + ROUNDING_MS, action }
    })
  }
}
