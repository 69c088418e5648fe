import type { Audience } from '../../problems/audience.ts'
import { MINUTE_MS, type Observer, type Site } from '../site.ts'
import { ApplicationRules } from './application-rules.ts'
import { serviceAddress } from './build.ts'
import type { Absence, Chronicle } from './chronicle.ts'
import { listCircumstances } from './circumstances.ts'
import { CutRules } from './cut-rules.ts'
import type { Finding, Report } from './findings.ts'
import { FrozenProcessRules } from './frozen-process-rules.ts'
import { checkGuestStarts, checkHarmfulStarts } from './guest-rules.ts'
import { LastMessageRules } from './last-message-rules.ts'
import { MessageRules } from './message-rules.ts'
import { OutletEvidence } from './outlet-evidence.ts'
import { PowerRules } from './power-rules.ts'
import { PredictionRules } from './prediction-rules.ts'
import { listBreaches } from './promises/breaches.ts'
import type { GuestRecord } from './promises/record.ts'
import { GuestRecorder } from './promises/recorder.ts'
import { isQuietTime } from './quiet-hours.ts'
import { RingRules } from './ring-rules.ts'
import type { SiteSpec } from './traits.ts'
import { saysTrouble } from './wording.ts'

/** Something that the watchdog has stopped or set, with the words that would tell the owner that it is still so. */
type Leftover = { readonly subject: string; readonly state: string; readonly words: RegExp; readonly sinceMs: number }

/**
 * Judges a night by what happened to machines and guests, by the owner's orders, and by the posts on the channels. It
 * never reads the state or the events of a daemon. docs/internals/judge.md lists the rules.
 */
export class WorldJudge implements Observer {
  readonly findings: Finding[] = []
  readonly requests: { readonly atMs: number; readonly request: string }[] = []
  /** The last time at which the watchdog changed something or a machine changed its state. */
  activeAtMs = 0
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #cuts: CutRules
  readonly #outlets: OutletEvidence
  readonly #power: PowerRules
  readonly #messages: MessageRules
  readonly #predictions: PredictionRules
  readonly #rings: RingRules
  readonly #applications: ApplicationRules
  readonly #frozenProcesses: FrozenProcessRules
  readonly #lastMessages: LastMessageRules
  readonly #recorder: GuestRecorder

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle, audience: Audience) {
    const upsd = serviceAddress(spec, 'upsd')
    this.#site = site
    this.#spec = spec
    this.#chronicle = chronicle
    this.#cuts = new CutRules(site, spec, chronicle, this.report)
    this.#outlets = new OutletEvidence(site, spec, chronicle)
    this.#power = new PowerRules(site, spec, chronicle, this.report, upsd)
    this.#messages = new MessageRules(site, spec, chronicle, this.report, audience)
    this.#predictions = new PredictionRules(site, spec, chronicle, this.report, audience)
    this.#applications = new ApplicationRules(site, spec, chronicle, this.report, audience)
    this.#frozenProcesses = new FrozenProcessRules(site, spec, chronicle, this.report)
    this.#lastMessages = new LastMessageRules(site, spec, chronicle, this.report, audience)
    this.#rings = new RingRules(site, spec, chronicle, this.report, audience)
    this.#recorder = new GuestRecorder(site, spec, chronicle, audience)
  }

  /** Whether the watchdog still has time to recover a host, to post a fault or to ring. */
  get isWaiting(): boolean {
    return (
      this.#power.isRecoveryDue ||
      this.#power.isStartDue ||
      this.#messages.isMessageDue ||
      this.#predictions.isWaiting ||
      this.#rings.isRingDue ||
      isQuietTime(this.#spec, this.#site.time.nowMs)
    )
  }

  get isReadingFaces(): boolean {
    return this.#recorder.isReading
  }

  get isStorageUp(): boolean {
    return this.#power.isStorageUp
  }

  get isUpsdDown(): boolean {
    return !this.#site.network.reaches(serviceAddress(this.#spec, 'upsd'))
  }

  /** Records the first finding of a kind about a subject. */
  readonly report: Report = (kind, subject, sentence, atMs = this.#site.time.nowMs) => {
    if (this.findings.some((each) => each.kind === kind && each.subject === subject)) return
    this.#site.note(`FINDING ${kind}: ${sentence}`)
    const circumstances = listCircumstances(this.#site, this.#spec, this.#chronicle, subject)
    const { world, watchdog } = this.#site
    const strip = world.hosts.find(({ name }) => name === subject)?.supplies[0]?.strip
    const ups = world.upses.find(({ strips }) => strips.some((each) => each === strip))?.name
    this.findings.push({ kind, subject, sentence, circumstances, ups, ownNode: watchdog.guest?.node, atMs })
  }

  inspect(): void {
    this.#chronicle.update((cut) => {
      if (cut.by === 'command') {
        this.#cuts.cut(cut)
        this.#lastMessages.cut(cut)
      }
      if (cut.by === 'battery') this.#power.checkEmptyBattery(cut)
    })
    checkHarmfulStarts({ cluster: this.#site.cluster, chronicle: this.#chronicle }, this.report)
    this.#outlets.inspect()
    this.#cuts.inspect()
    this.#power.inspect()
    this.#messages.inspect()
    this.#predictions.inspect()
    this.#rings.inspect()
    this.#lastMessages.inspect()
    this.#applications.inspect()
    this.#frozenProcesses.inspect()
    this.#recorder.inspect()
    this.activeAtMs = Math.max(this.activeAtMs, ...this.#site.world.hosts.map(({ sinceMs }) => sinceMs))
  }

  change(change: string): void {
    const { cluster, time } = this.#site
    this.requests.push({ atMs: time.nowMs, request: change })
    this.#chronicle.guests.change(change)
    checkGuestStarts(change, { cluster, chronicle: this.#chronicle, nowMs: time.nowMs }, this.report)
    this.#cuts.change(change)
    this.#messages.change(change)
    this.#power.change(change)
    this.#applications.change(change)
    this.#frozenProcesses.change(change)
    const rebooted = /^ssh (\w+) reboot/.exec(change)?.[1]
    if (rebooted !== undefined) this.#chronicle.rebootedByUpdate.add(rebooted)
    if (!/^outlet|wake/.test(change)) this.activeAtMs = this.#site.time.nowMs
  }

  /** Lists what the watchdog has not restored. With `untold`, it omits what the owner has been told is left. */
  listLeftovers(untold: boolean): Leftover[] {
    const { cluster } = this.#site
    const chronicle = this.#chronicle
    const all: Leftover[] = []
    const add = (subject: string, state: string, words: RegExp, sinceMs = chronicle.mainsChangedAtMs) =>
      all.push({ subject, state, words, sinceMs })
    // The posts that announce a shutdown or the return of the mains do not say what is left.
    const after = ({ atMs, isOnBattery }: Absence) => (isOnBattery ? chronicle.mainsChangedAtMs : atMs)
    // A drain lasts until the owner ends it, which is not possible while no watchdog runs.
    const isDrained = (node: string) => chronicle.maintenanceUntilMs.get(node) === Number.POSITIVE_INFINITY
    for (const node of cluster.nodes) {
      const { name, host } = node
      const absence = chronicle.absenceOf(node)
      if (absence?.by === 'watchdog') add(name, `is ${host.state}`, saysTrouble(name), after(absence))
      else if (host.state === 'off' && !chronicle.switchedOff.has(name))
        add(name, 'has no power', saysTrouble(name), host.sinceMs)
    }
    for (const guest of cluster.guests) {
      const absence = chronicle.absenceOf(guest)
      const canStart = cluster.nodes.some(({ name, quorate }) => name === guest.node && quorate)
      if (absence?.by === 'watchdog' && canStart) add(guest.name, 'is stopped', saysTrouble(guest.name), after(absence))
    }
    const { mode, services } = cluster.ha
    // Settings cannot be restored without quorum, and the node that is missing for it is listed already.
    if (cluster.nodes.some(({ quorate }) => quorate)) {
      for (const { name } of cluster.nodes.filter((node) => node.maintenance && !isDrained(node.name)))
        add(`maintenance of ${name}`, 'is still on', new RegExp(`${name}.* maintenance`), 0)
      if (mode !== undefined) add('HA', 'is disarmed', /\bHA\b.*(?:disarm|not .*armed)|arm HA/)
      const wanted = services.filter(({ guest }) => !chronicle.stoppedGuests.keys().some(({ id }) => id === guest))
      if (wanted.some((each) => each.requestedState !== 'started')) add('HA', 'does not run a guest', /\bHA\b/)
      if (cluster.cephFlags?.has('noout') && !cluster.nodes.some(({ name }) => isDrained(name)))
        add('noout', 'is still set', /noout/)
    }
    return untold ? all.filter(({ words, sinceMs }) => !this.#messages.wasPosted(words, sinceMs + MINUTE_MS)) : all
  }

  readFaces(): void {
    this.#recorder.readFaces()
  }

  /** Checks promises 2 to 7, which can be judged only in hindsight. Returns the record that they were judged by. */
  checkPromises(): GuestRecord {
    const record = this.#recorder.getRecord()
    for (const { kind, subject, sentence, atMs } of listBreaches(record)) this.report(kind, subject, sentence, atMs)
    return record
  }

  /** The second half of rule 4. */
  checkMorning(): void {
    for (const { subject, state } of this.listLeftovers(true))
      this.report('not restored', subject, `${subject} ${state}, and no post says so`)
  }
}
