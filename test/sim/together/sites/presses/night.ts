import assert from 'node:assert/strict'
import type { Guest } from '../../../../../src/lab/world/index.ts'
import { seededRandom } from '../../../../e2e/site/seeded-random.ts'
import { MINUTE_MS, type Site } from '../../site.ts'
import { hasDeadApplication } from '../applications.ts'
import { describeEpisode, type Episode } from '../episodes.ts'
import { Faults } from '../faults.ts'
import type { Finding } from '../findings.ts'
import { DNS_PORT } from '../mini-pc.ts'
import { playStory, type Records } from '../night.ts'
import { pickWeighted, type SiteSpec } from '../traits.ts'
import { Countdowns } from './countdowns.ts'
import { checkComeback, checkOutlook, checkSilences } from './failure-rules.ts'
import { type PressFinding, Verdicts } from './findings.ts'
import { checkPress, checkUndo, hasUndo } from './press-rules.ts'
import { Presser } from './presser.ts'
import { readApplications, readScreen } from './screens.ts'

/** The watchdog has to find these applications. */
const PORTS_BY_GUEST: Readonly<Record<string, readonly number[]>> = { minecraft: [8096], postgres: [80, DNS_PORT] }
const DISCOVERY_MS = 6 * MINUTE_MS
const READING_INTERVAL_MS = 30_000
const CALM_PRESS_COUNT = 4
const LATER_PRESS_COUNT = 3
const UNDO_CHANCE = 0.4

// The numbers are the weights of the failures.
const ONE_NODE = {
  spec: { nodes: '1' },
  failures: { 'application dies': 5, 'application fails for good': 4, 'guest killed': 1 },
} as const
const CLUSTER = {
  spec: { nodes: '3', upses: 'one', outlets: 'none' },
  failures: { blackout: 3, 'blackout and silent UPS': 2, hang: 3, 'application dies': 1, 'disk fails': 1 },
} as const

export type PressedNight = {
  readonly findings: readonly PressFinding[]
  /** The findings of the judge that every night has. */
  readonly judged: readonly Finding[]
  /** The kind of each check that was made, whether or not it held. */
  readonly checked: readonly PressFinding['kind'][]
  /** The presses and the failure, in sentences. */
  readonly steps: readonly string[]
  readonly diary: readonly string[]
}

/** Plays a night in which the owner presses random buttons, something fails, and they press some more. */
export async function playPresses(seed: number): Promise<PressedNight> {
  // A cluster costs three times as much as a node.
  const { spec, failures } = seed % 3 === 0 ? CLUSTER : ONE_NODE
  const random = seededRandom(seed)
  const verdicts = new Verdicts()
  const { findings, diary } = await playStory({ site: spec, episodes: [] }, furnish, {
    afterEpisodes: (site, records) =>
      new Evening(site, spec, records, random, verdicts).play(pickWeighted(random, failures)),
  })
  const steps = diary.filter((line) => /^\S+ (?:PERSON|EPISODE) /.test(line))
  return { findings: verdicts.findings, judged: findings, checked: verdicts.checked, steps, diary }
}

function furnish({ cluster, nodes }: Site): void {
  // An open alert about updates would make each night slower.
  nodes.withdrawUpdates()
  for (const guest of cluster.guests) {
    const applications = PORTS_BY_GUEST[guest.name]?.map((port) => ({
      ...{ port, startMs: 45_000 },
      ...(port === DNS_PORT && { protocol: 'dns' }),
    }))
    if (applications) Object.assign(guest, { applications, agent: true, addresses: [`192.0.2.${guest.vmid + 100}`] })
  }
}

/** Judges what a row said about a failure, from that failure until `toMs`. */
type CheckForecast = (toMs: number) => void

class Evening {
  readonly #site: Site
  readonly #records: Records
  readonly #random: () => number
  readonly #verdicts: Verdicts
  readonly #faults: Faults
  readonly #presser: Presser
  readonly #countdowns: Countdowns
  /** The guest that the owner attends to, and that fails if a guest does. */
  readonly #guest: Guest

  constructor(site: Site, spec: SiteSpec, records: Records, random: () => number, verdicts: Verdicts) {
    this.#site = site
    this.#records = records
    this.#random = random
    this.#verdicts = verdicts
    this.#faults = new Faults(site, spec, records.chronicle)
    this.#presser = new Presser(site, records.chronicle)
    this.#countdowns = new Countdowns(site)
    this.#guest = this.#pick(site.cluster.guests.filter(({ name }) => name in PORTS_BY_GUEST))
  }

  async play(failure: string): Promise<void> {
    const site = this.#site
    const { presses } = this.#presser
    const ownScreen = `#/guest/${this.#guest.vmid}`
    await site.pass(DISCOVERY_MS)
    for (let count = 0; count < CALM_PRESS_COUNT; count += 1) {
      await this.#pressOn(this.#pick([ownScreen, ownScreen, '#/applications', '#/applications', '#/']))
      await site.pass(READING_INTERVAL_MS)
    }
    if (failure.startsWith('application')) await this.#prepareRestart(ownScreen)

    const calmCount = presses.length
    const checkForecast = await this.#fail(failure)
    // An early press meets a countdown, and a late one leaves time for what the row has promised.
    await this.#watch(this.#pick(failure.startsWith('application') ? [8, 11, 15, 15, 32] : [2, 4, 15]))
    checkForecast?.(site.time.nowMs)
    for (let count = 0; count < LATER_PRESS_COUNT; count += 1) {
      await this.#pressOn(this.#pick(['#/', '#/', '#/', '#/alerts', ownScreen]))
      await this.#watch(this.#pick([0.5, 1, 3]))
    }
    await this.#watch(6)

    const changedAtMs = [...presses.slice(calmCount).map(({ atMs }) => atMs), ...this.#records.chronicle.episodeTimesMs]
    this.#countdowns.check(this.#records.requests, changedAtMs, this.#verdicts)
    checkSilences(site, presses, this.#records, this.#verdicts)
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random() * items.length)] as Item
  }

  /** Draws the control before its row, so that a rare control is pressed as often as one that every row has. */
  async #pressOn(address: string, wanted?: string): Promise<void> {
    const press = await this.#presser.press(address, (shown) => {
      const control = wanted ?? this.#pick([...new Set(shown.map((button) => button.control))])
      return this.#pick(shown.filter((button) => button.control === control))
    })
    if (press === undefined) return
    checkPress(press, this.#verdicts)
    if (wanted || !hasUndo(press) || this.#random() >= UNDO_CHANCE) return
    const undo = await this.#presser.undo(press)
    if (undo !== undefined) checkPress(undo, this.#verdicts)
    checkUndo(press, undo, this.#verdicts)
  }

  /** Random presses alone would seldom leave an application so that its failure is reported, or restarts its guest. */
  async #prepareRestart(ownScreen: string): Promise<void> {
    for (const control of ['Watch again', 'Unmute', 'Allow restarts', 'Mark as essential', 'Resume'])
      if (this.#random() < 0.7) await this.#pressOn(control === 'Resume' ? '#/' : ownScreen, control)
  }

  async #watch(minutes: number): Promise<void> {
    for (let passedMs = 0; passedMs < minutes * MINUTE_MS; passedMs += READING_INTERVAL_MS) {
      await this.#site.pass(READING_INTERVAL_MS)
      if (this.#mayCountDown()) await this.#countdowns.read()
    }
  }

  /** Reading the overview is the dearest part of a night. */
  #mayCountDown(): boolean {
    return !this.#site.world.mainsOn || (hasDeadApplication(this.#guest) && this.#wasRestartAllowed())
  }

  #wasRestartAllowed(): boolean {
    return this.#presser.presses.some(({ control }) => control === 'Allow restarts')
  }

  async #fail(failure: string): Promise<CheckForecast | undefined> {
    if (failure.startsWith('application')) return this.#killApplication(failure === 'application dies')
    if (failure === 'guest killed') return this.#killGuest()
    if (failure === 'hang' || failure === 'disk fails') this.#begin([0, failure, 'pve3'])
    else this.#begin([0, 'blackout', '', 20])
    if (failure !== 'blackout and silent UPS') return undefined
    await this.#site.pass(MINUTE_MS)
    this.#begin([0, 'upsd silent', '', 19])
    // No countdown can allow for the silence before the watchdog has noticed it.
    await this.#site.pass(MINUTE_MS)
    return undefined
  }

  #begin(episode: Episode): void {
    const site = this.#site
    const noteTime = () => this.#records.chronicle.episodeTimesMs.push(site.time.nowMs)
    site.note(`EPISODE ${describeEpisode(episode)}`)
    noteTime()
    void Promise.resolve(this.#faults.play(episode)).then(noteTime)
  }

  async #killApplication(isCurable: boolean): Promise<CheckForecast> {
    const [site, guest] = [this.#site, this.#guest]
    const { chronicle } = this.#records
    const { port } = this.#pick(guest.applications)
    const said = (await readApplications(site)).get(`port ${port} of ${guest.name}`)?.outlook
    assert(said, `Applications has no row for port ${port} of ${guest.name}.`)
    const fromMs = site.time.nowMs
    site.note(`EPISODE port ${port} of ${guest.name} dies${isCurable ? '' : ' for good'}, and its row says "${said}"`)
    chronicle.episodeTimesMs.push(fromMs)
    const death = { kind: 'application-die', guest: guest.name, port, survivesRestart: !isCurable } as const
    assert(chronicle.as('fault', () => site.act(death)))
    return (toMs) => checkOutlook({ guest, said, fromMs, toMs }, isCurable, this.#records, this.#verdicts)
  }

  async #killGuest(): Promise<CheckForecast> {
    const [site, guest] = [this.#site, this.#guest]
    const said = await readScreen(
      site,
      `#/guest/${guest.vmid}`,
      (main) => main.find('.row', /^After a kill/)?.find('.badge')?.text,
    )
    assert(said, `The screen of ${guest.name} does not say whether it would be brought back.`)
    const fromMs = site.time.nowMs
    this.#begin([0, 'guest killed', guest.name])
    return (toMs) => checkComeback({ guest, said, fromMs, toMs }, this.#records, this.#verdicts)
  }
}
