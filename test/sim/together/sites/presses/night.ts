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
import type { SiteSpec } from '../traits.ts'
import { Countdowns } from './countdowns.ts'
import { checkComeback, checkOutlook, checkSilences } from './failure-rules.ts'
import { type PressFinding, Verdicts } from './findings.ts'
import { checkPress, checkUndo, hasUndo } from './press-rules.ts'
import { type Press, Presser } from './presser.ts'
import { readApplications, readScreen, readScreens } from './screens.ts'

/** The watchdog has to find these applications. */
const PORTS_BY_GUEST: Readonly<Record<string, readonly number[]>> = { minecraft: [8096], postgres: [80, DNS_PORT] }
const FAILING_NODE = 'pve3'
const DISCOVERY_MS = 6 * MINUTE_MS
const READING_INTERVAL_MS = 30_000
const CALM_PRESS_COUNT = 4
const LATER_PRESS_COUNT = 3
const UNDO_CHANCE = 0.4
/** The rows show the effects of a maintenance only after the next round of probes. */
const ROUND_MS = 90_000

/** Random presses would seldom meet these buttons while they matter, so the owner begins with one of them. */
const FIRST_REACTIONS: Readonly<Record<string, readonly string[]>> = {
  'application dies': ['Restart guest', 'Acknowledge', 'Silence'],
  'application fails for good': ['Restart guest', 'Acknowledge', 'Ignore', 'Silence'],
  blackout: ['Postpone'],
  'blackout and silent UPS': ['Postpone', 'Acknowledge'],
  hang: ['Acknowledge', 'Acknowledge', 'Silence'],
  'disk fails': ['Acknowledge', 'Ignore'],
}
/** Random presses alone would seldom leave an application so that its failure is reported, or restarts its guest. */
const PREPARATIONS = [
  'Watch again',
  'May not be off',
  'Unmute',
  'Let it ring',
  'Allow restarts',
  'Mark as essential',
  'Resume',
]
/** These stop an announced restart, whose countdown has to end with that. */
const INTERVENTIONS = ['Pause', 'Pause', 'Start maintenance', 'Cancel the restart']
const INTERVENTION_CHANCE = 0.35
/** This long after an application has died, the restart of its guest is counting down. */
const ANNOUNCED_MINUTES = 9

// The seeds take these failures in turn, so that a few seeds meet all of them.
const ONE_NODE = {
  spec: { nodes: '1' },
  failures: [
    'application dies',
    'application fails for good',
    'application dies',
    'application fails for good',
    'application dies',
    'application fails for good',
    'guest killed',
  ],
} as const
const CLUSTER = {
  spec: { nodes: '3', upses: 'one', outlets: 'none' },
  failures: ['blackout', 'hang', 'blackout and silent UPS', 'disk fails', 'hang', 'application dies', 'blackout'],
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
  const failure = failures[(spec === CLUSTER.spec ? seed / 3 : seed) % failures.length]
  const random = seededRandom(seed)
  const verdicts = new Verdicts()
  const { findings, diary } = await playStory({ site: spec, episodes: [] }, furnish, {
    afterEpisodes: (site, records) => new Evening(site, spec, records, random, verdicts).play(failure),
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

/** Lists the minutes that may pass before the owner reacts. A short wait meets a countdown, and a long one tests a row's promise. */
function listWaits(failure: string, said = ''): number[] {
  if (failure === 'guest killed') return [2, 15, 15]
  if (!failure.startsWith('application')) return [2, 4, 4, 15]
  if (!said.startsWith('Restarts guest')) return [8, 11, 15]
  return failure === 'application dies' ? [11, 15, 15] : [15, 32, 32]
}

/** What a row said about a failure. `check` judges that from the failure until `toMs`. */
type Prediction = { readonly said: string; readonly check: (toMs: number) => void }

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
    const hostScreen = `#/hosts/${failure === 'hang' ? FAILING_NODE : this.#guest.node}`
    await site.pass(DISCOVERY_MS)
    // With restarts, a press on one row can change others.
    if (this.#random() < 0.5) await this.#pressOn(ownScreen, 'Allow restarts')
    for (let count = 0; count < CALM_PRESS_COUNT; count += 1) {
      const address = this.#pick([ownScreen, ownScreen, '#/applications', '#/applications', '#/'])
      await this.#pressAndMaybeUndo(this.#random() < 0.08 ? hostScreen : address)
      await site.pass(READING_INTERVAL_MS)
    }
    if (failure.startsWith('application')) await this.#prepareRestart(ownScreen)
    if (presses.some(({ control }) => control === 'Start maintenance')) await site.pass(ROUND_MS)

    const calmCount = presses.length
    const prediction = await this.#fail(failure)
    const intervenes = prediction?.said.startsWith('Restarts guest') && this.#random() < INTERVENTION_CHANCE
    await this.#watch(intervenes ? ANNOUNCED_MINUTES : this.#pick(listWaits(failure, prediction?.said)))
    prediction?.check(site.time.nowMs)
    if (intervenes) await this.#intervene(hostScreen)
    else await this.#react(failure)
    for (let count = 0; count < LATER_PRESS_COUNT; count += 1) {
      await this.#pressAndMaybeUndo(this.#pick(['#/', '#/', '#/', '#/alerts', '#/alerts', ownScreen]))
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
  async #pressOn(address: string, wanted?: string): Promise<Press | undefined> {
    const press = await this.#presser.press(address, (shown) => {
      const control = wanted ?? this.#pick([...new Set(shown.map((button) => button.control))])
      return this.#pick(shown.filter((button) => button.control === control))
    })
    if (press !== undefined) checkPress(press, this.#verdicts)
    return press
  }

  async #pressAndMaybeUndo(address: string, wanted?: string): Promise<void> {
    const press = await this.#pressOn(address, wanted)
    if (press === undefined || !hasUndo(press) || this.#random() >= UNDO_CHANCE) return
    const undo = await this.#presser.undo(press)
    if (undo !== undefined) checkPress(undo, this.#verdicts)
    checkUndo(press, undo?.control === 'End maintenance' ? await this.#readAfterRound(undo) : undo, this.#verdicts)
  }

  async #readAfterRound(press: Press): Promise<Press> {
    await this.#site.pass(ROUND_MS)
    return { ...press, after: await readScreens(this.#site) }
  }

  async #prepareRestart(ownScreen: string): Promise<void> {
    for (const control of PREPARATIONS)
      if (this.#random() < 0.7) await this.#pressOn(control === 'Resume' ? '#/' : ownScreen, control)
  }

  async #react(failure: string): Promise<void> {
    const controls = FIRST_REACTIONS[failure]
    if (controls === undefined) return
    await this.#pressAndMaybeUndo('#/', this.#pick(controls))
    await this.#watch(0.5)
  }

  /** No press follows until the announced time has passed, because a press ends what a countdown has promised. */
  async #intervene(hostScreen: string): Promise<void> {
    const control = this.#pick(INTERVENTIONS)
    await this.#pressOn(control === 'Start maintenance' ? hostScreen : '#/', control)
    await this.#watch(6)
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

  async #fail(failure: string): Promise<Prediction | undefined> {
    if (failure.startsWith('application')) return this.#killApplication(failure === 'application dies')
    if (failure === 'guest killed') return this.#killGuest()
    if (failure === 'hang' || failure === 'disk fails') this.#begin([0, failure, FAILING_NODE])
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

  async #killApplication(isCurable: boolean): Promise<Prediction> {
    const [site, guest] = [this.#site, this.#guest]
    const { chronicle } = this.#records
    const { port } = this.#pick(guest.applications)
    const row = (await readApplications(site)).get(`port ${port} of ${guest.name}`)
    assert(row, `Applications has no row for port ${port} of ${guest.name}.`)
    const said = row.mayBeOff ? 'Silent for an hour' : row.outlook
    const fromMs = site.time.nowMs
    site.note(`EPISODE port ${port} of ${guest.name} dies${isCurable ? '' : ' for good'}, and its row says "${said}"`)
    chronicle.episodeTimesMs.push(fromMs)
    const death = { kind: 'application-die', guest: guest.name, port, survivesRestart: !isCurable } as const
    assert(chronicle.as('fault', () => site.act(death)))
    const check = (toMs: number) =>
      checkOutlook({ guest, said, fromMs, toMs }, isCurable, this.#records, this.#verdicts)
    return { said, check }
  }

  async #killGuest(): Promise<Prediction> {
    const [site, guest] = [this.#site, this.#guest]
    const said = await readScreen(
      site,
      `#/guest/${guest.vmid}`,
      (main) => main.find('.row', /^After a kill/)?.find('.badge')?.text,
    )
    assert(said, `The screen of ${guest.name} does not say whether it would be brought back.`)
    const fromMs = site.time.nowMs
    this.#begin([0, 'guest killed', guest.name])
    return { said, check: (toMs) => checkComeback({ guest, said, fromMs, toMs }, this.#records, this.#verdicts) }
  }
}
