import type { ApplicationChoice } from '../../../../src/core/guests/applications/choices.ts'
import type { Guest } from '../../../../src/lab/world/index.ts'
import { BY } from '../episodes.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { APPLICATION } from './applications.ts'
import type { Chronicle } from './chronicle.ts'
import type { Episode } from './episodes.ts'
import { type SiteSpec, SUBJECT } from './traits.ts'

const id = `${APPLICATION.port}`
/** An owner who finds the page unavailable tries again after this time. */
const RETRY_MS = 15_000

/** Makes the choices that the owner has on the screen of a guest, and tells the judge of them. */
export class PageChoices {
  readonly #site: Site
  readonly #chronicle: Chronicle

  constructor(site: Site, chronicle: Chronicle) {
    this.#site = site
    this.#chronicle = chronicle
  }

  /** Makes the choices that the configuration has on other sites. */
  setUp({ restarts }: SiteSpec): void {
    const guest = this.#site.cluster.guests.find(({ name }) => name === SUBJECT) as Guest
    const isDone = this.#choose(guest, { do: 'confirm', id }) && (!restarts || this.#allowRestarts(guest, true))
    if (!isDone) this.#site.fault(`the application of ${SUBJECT} has not been found`)
  }

  /** Resolves when the choice has been undone, to whether it was made. Returns undefined if the episode is no choice. */
  play([, kind, name = '', minutes = 0]: Episode): Promise<boolean> | undefined {
    const guest = this.#site.cluster.guests.find((each) => each.name === name)
    if (guest === undefined) return undefined
    const keep = (turn: (isOn: boolean) => boolean) => this.#keep(guest, minutes * MINUTE_MS, turn)
    switch (kind) {
      case 'only warn chosen':
        return keep((isOn) => this.#hush(guest, isOn, isOn ? 'unconfirm' : 'confirm'))
      case 'watching stopped':
        return keep((isOn) => this.#hush(guest, isOn, isOn ? 'stop-watching' : 'watch'))
      case 'restarts forbidden':
        return keep((isOn) => this.#allowRestarts(guest, !isOn))
      default:
        return undefined
    }
  }

  async #keep(guest: Guest, forMs: number, turn: (isOn: boolean) => boolean): Promise<boolean> {
    const site = this.#site
    const fromMs = site.time.nowMs
    if (!turn(true)) return false
    await site.sleep(forMs)
    while (!turn(false)) await site.sleep(RETRY_MS)
    this.#chronicle.guests.noteChoice(guest, { fromMs, toMs: site.time.nowMs })
    return true
  }

  #hush(guest: Guest, isOn: boolean, choice: 'confirm' | 'unconfirm' | 'stop-watching' | 'watch'): boolean {
    if (!this.#choose(guest, { do: choice, id })) return false
    const hush = { kind: 'choice', names: [guest.name] }
    if (isOn) this.#chronicle.choices.hush(hush)
    else this.#chronicle.choices.endHush(hush)
    return true
  }

  #allowRestarts(guest: Guest, isAllowed: boolean): boolean {
    if (!this.#choose(guest, { do: 'allow-restart', isAllowed })) return false
    this.#chronicle.choices.restartable[isAllowed ? 'add' : 'delete'](guest.name)
    return true
  }

  #choose(guest: Guest, choice: ApplicationChoice): boolean {
    const { watchdog, cluster } = this.#site
    const target = { cluster: cluster.name, guest: guest.id, by: BY }
    const outcome = watchdog.inProcess(() => watchdog.daemon?.applicationChoices()?.choose(target, choice))
    this.#site.note(`PERSON chooses ${choice.do}: ${outcome?.sentence ?? 'the page is not available'}`)
    return outcome?.ok === true
  }
}
