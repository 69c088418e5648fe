import { assessGuest, isOwnBoot } from '../../../core/assessment/assess.ts'
import { createClusterContext } from '../../../core/checks/frame/context.ts'
import { listConfirmableIds } from '../../../core/checks/guests/application-results.ts'
import type { ApplicationFacts } from '../../../core/cluster/external-facts.ts'
import { withLastAnswer, withLastAnswers } from '../../../core/cluster/last-answers.ts'
import type { ClusterModel, GuestModel } from '../../../core/cluster/model-types.ts'
import { formatCount, formatGuestName, formatShortList } from '../../../core/format.ts'
import {
  type ApplicationChoice,
  applyAnswers,
  applyChoice,
  type RingAnswer,
} from '../../../core/guests/applications/choices.ts'
import { measureUptimeMs, type Surroundings, withOrder } from '../../../core/guests/applications/excuses.ts'
import { listWatched } from '../../../core/guests/applications/health.ts'
import { followHistory } from '../../../core/guests/applications/history.ts'
import { finishRecord, isUnsettled, listLostRings, listSettled } from '../../../core/guests/applications/migrated.ts'
import { findDnsToMarkEssential } from '../../../core/guests/applications/name-servers.ts'
import { withName } from '../../../core/guests/applications/names.ts'
import { predictRestart } from '../../../core/guests/applications/outlook.ts'
import { endHistory, isInterrupted, type Span } from '../../../core/guests/applications/periods.ts'
import { formatApplication } from '../../../core/guests/applications/ports.ts'
import { buildApplicationReport } from '../../../core/guests/applications/report.ts'
import {
  collectRestartEvidence,
  findLastingBlocker,
  listFailedGuests,
  mayRestart,
  type RestartContext,
  type WatchedGuest,
} from '../../../core/guests/applications/restart-evidence.ts'
import { ROUND_INTERVAL_MS } from '../../../core/guests/applications/schedule.ts'
import { listSecureUrls } from '../../../core/guests/applications/secure-urls.ts'
import { describeSideEffects } from '../../../core/guests/applications/side-effects.ts'
import { findGlobalResetBlocker } from '../../../core/guests/recover.ts'
import { isUplinkDown } from '../../../core/queries/network-faults.ts'
import { failure } from '../../../core/result.ts'
import {
  type ApplicationObservations,
  type ApplicationRecord,
  type ApplicationReport,
  EMPTY_APPLICATION_RECORD,
  type RestartOutlook,
  type SecureUrl,
} from '../../../core/state/features/applications.ts'
import { memoizeByIdentity } from '../../../core/state/memoize.ts'
import type { ServiceChange, State } from '../../../core/state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../../core/time.ts'
import type { ChoiceOutcome } from '../../../ports/applications.ts'
import type { GuestMonitorDeps } from '../deps.ts'
import type { GuestTracker } from '../tracker.ts'
import { FirstScan } from './first-scan.ts'

const NO_OBSERVATIONS: ApplicationObservations = { health: {} }
/** An order can end these holds between two rounds, so a prediction reads them from the state. */
const HOLDS_OF_ORDERS = ['paused', 'dry-run']
/** A name server gets four minutes to recover. The internet may have returned up to a round after it was last seen away. */
const AFTER_INTERNET_MS = 4 * MINUTE_MS + ROUND_INTERVAL_MS
const NOT_LEADER = failure('not-leader', 'This instance is not the leader. Make the choice on the one that is.')
const NOT_SAVED = failure(
  'store-unavailable',
  'The choice could not be saved. Check the watchdog’s disk, and try again.',
)

/** Holds what is known about the applications of one cluster's guests. Records are written only when they change. */
export class ApplicationTracker implements ApplicationFacts {
  readonly firstScan: FirstScan
  readonly #deps: GuestMonitorDeps
  readonly #vms: GuestTracker
  readonly #observations = new Map<string, ApplicationObservations>()
  /** The changed records, which also keep the alerts working while the store cannot be written. */
  readonly #unsaved = new Map<string, ApplicationRecord>()
  /** The guests with an application that could not be probed, or with a DNS that has failed to resolve an outside name. */
  readonly #doubtfulIds = new Set<string>()
  /** The last gap in watching, on the wall clock. This instance has watched since its end. */
  #gap: Span | undefined
  /** The latest round in which the internet was away. */
  #internetAwayAt: Instant | undefined
  readonly #listStoredTrouble = memoizeByIdentity((records: State['guestApplications']) => {
    const prefix = this.#vms.keyOf('')
    return Object.entries(records)
      .filter(([key]) => key.startsWith(prefix))
      .filter(
        ([, { down, restart, stalls, lostAddress }]) =>
          down.length > 0 || (restart ?? stalls ?? lostAddress) !== undefined,
      )
      .map(([key]) => key.slice(prefix.length))
  })

  constructor(deps: GuestMonitorDeps, vms: GuestTracker) {
    this.#deps = deps
    this.#vms = vms
    this.firstScan = new FirstScan(deps, this)
  }

  isInUse(): boolean {
    const { discovers, guests } = this.#deps.applications.policy()
    return discovers || guests.size > 0 || this.#hasRecords()
  }

  hasWatchedBefore(): boolean {
    return this.#getWatchedMs() > 0 || this.#hasRecords()
  }

  #hasRecords(): boolean {
    const prefix = this.#vms.keyOf('')
    return Object.keys(this.#deps.state().guestApplications).some((key) => key.startsWith(prefix))
  }

  listConfiguredVmids(): readonly number[] {
    return [...this.#deps.applications.policy().guests.keys()]
  }

  listSecureUrls(model: ClusterModel): readonly SecureUrl[] {
    const { guests } = this.#deps.applications.policy()
    return model.guests.filter(({ vmid }) => guests.has(vmid)).flatMap((guest) => listSecureUrls(this.get(guest)))
  }

  listTroubledIds(): readonly string[] {
    const stored = this.#listStoredTrouble(this.#deps.state().guestApplications)
    return [...new Set([...stored, ...this.#unsaved.keys(), ...this.#doubtfulIds])]
  }

  describe(guest: GuestModel, assumed?: ApplicationChoice): ApplicationReport {
    const { state, watch, applications, gate } = this.#deps
    const watched = this.#assume(withLastAnswer(guest), assumed)
    const { record, now } = watched
    const watchedMs = this.#getWatchedMs()
    const history = isInterrupted(watchedMs, now.wallMs) ? endHistory(record.history, watchedMs) : record.history
    const blocker = findLastingBlocker(watched, watch.cluster, state(), applications.facts())
    const report = {
      ...buildApplicationReport({ ...watched, record: { ...record, history } }, blocker),
      isInternetAway: this.isInternetAway(),
    }
    if (gate?.getRefusalReason() === undefined) return report
    const excuse = { code: 'not-leader', sentence: 'Only the leading instance probes applications.' }
    return { ...report, excuse, notWatched: report.notWatched && excuse }
  }

  get(guest: GuestModel, now = this.#deps.clock.now()): WatchedGuest {
    const { id, vmid } = guest
    const { discovers, guests } = this.#deps.applications.policy()
    const policy = guests.get(vmid) ?? { discovers, checks: [] }
    const stored = {
      guest,
      policy,
      record: this.#getRecord(id),
      observations: this.#observations.get(id) ?? NO_OBSERVATIONS,
      uptimeMs: measureUptimeMs(guest, this.#vms.getState(id), now),
      now,
    }
    return { ...stored, record: finishRecord(stored, this.#deps.watch.cluster, this.#deps.state()) }
  }

  /** Returns a guest as it would be after a choice. A choice that would be refused changes nothing. */
  #assume(guest: GuestModel, choice: ApplicationChoice | undefined): WatchedGuest {
    const watched = this.get(guest)
    const result = choice && applyChoice(watched, choice)
    return result?.ok ? { ...watched, record: result.record } : watched
  }

  getSurroundings(): Surroundings {
    const { state, applications, toHoldTarget } = this.#deps
    const model = withLastAnswers(this.#deps.model())
    const facts = applications.facts()
    const context = createClusterContext(model, { ...applications.getCheckInputs?.(), evidence: facts })
    return {
      state: state(),
      model,
      facts,
      toHoldTarget: (guest) => toHoldTarget(guest, model),
      assess: (guest) => assessGuest(guest, context),
      isOwnBoot: (guest, bootMs) => isOwnBoot(guest, bootMs, context),
    }
  }

  createRestartContext(surroundings: Surroundings): RestartContext {
    const guests = surroundings.model.guests.map((guest) => this.get(guest))
    const failedGuests = listFailedGuests(guests, surroundings)
    return { ...surroundings, failedGuests, isInternetAway: this.isInternetAway() }
  }

  isInternetAway(): boolean {
    const { state, clock } = this.#deps
    if (isUplinkDown(state())) return true
    return this.#internetAwayAt !== undefined && elapsedMs(this.#internetAwayAt, clock.now()) < AFTER_INTERNET_MS
  }

  createRestartPredictor(
    state = this.#deps.state(),
  ): (guest: GuestModel, assumed?: ApplicationChoice) => ReadonlyMap<string, RestartOutlook> {
    let context: RestartContext | undefined
    return (guest, assumed) => {
      const watched = this.#assume(guest, assumed)
      if (!mayRestart(watched)) return new Map()
      context ??= this.createRestartContext(withOrder(this.getSurroundings(), state))
      const evidence = collectRestartEvidence(watched, context)
      const { restartHold } = watched.observations
      const observed = HOLDS_OF_ORDERS.includes(restartHold?.code ?? '') ? undefined : restartHold
      const hold = observed ?? findGlobalResetBlocker(state, context.toHoldTarget(guest), watched.now)
      return new Map(listWatched(watched).map(({ id }, index) => [id, predictRestart(evidence, index, hold)]))
    }
  }

  /** Says what a choice that has not been made yet would change for the guest's other applications. */
  describeSideEffects(guest: GuestModel, choice: ApplicationChoice): string[] {
    const watched = this.get(guest)
    const others = listWatched(watched)
      .filter(({ id }) => !('id' in choice) || id !== choice.id)
      .map((each) => ({ id: each.id, title: formatApplication(withName(watched.record, each)) }))
    const predict = this.createRestartPredictor()
    return describeSideEffects(others, predict(guest), predict(guest, choice))
  }

  observe({ id }: GuestModel, changes: Partial<ApplicationObservations>): void {
    const observations = { ...(this.#observations.get(id) ?? NO_OBSERVATIONS), ...changes }
    this.#observations.set(id, observations)
    const isUnchecked = Object.values(observations.health).some((health) => health?.reply.outcome === 'unknown')
    const isUnresolving = Object.values(observations.outsideQueries ?? {}).some(({ reply }) => reply === 'failed')
    if (isUnchecked || isUnresolving) this.#doubtfulIds.add(id)
    else this.#doubtfulIds.delete(id)
  }

  update({ id }: Pick<GuestModel, 'id'>, changes: Partial<ApplicationRecord>): void {
    const before = this.#getRecord(id)
    const record = { ...before, ...changes }
    if (JSON.stringify(record) !== JSON.stringify(before)) this.#unsaved.set(id, record)
  }

  /** Changes a record only if that can be written to disk at once. Returns whether it was. */
  commit(guest: GuestModel, changes: Partial<ApplicationRecord>): boolean {
    const before = this.#getRecord(guest.id)
    this.update(guest, changes)
    if (this.save()) return true
    this.#unsaved.set(guest.id, before)
    return false
  }

  /** Writes the records that have changed. Returns whether all records are on disk now. */
  save(): boolean {
    const changes = [...this.#unsaved].map(([id, value]) => this.toChange(id, value))
    if (changes.length > 0 && !this.#deps.journal.write(changes)) return false
    this.#unsaved.clear()
    return true
  }

  /** Adds the results of a round to the history, and writes the records that have changed. */
  saveRound(surroundings: Surroundings): void {
    const { clock, applications, watch } = this.#deps
    const { guests } = surroundings.model
    const now = clock.now()
    const watchedMs = this.#getWatchedMs()
    if (isUplinkDown(surroundings.state)) this.#internetAwayAt = now
    const hasGap = isInterrupted(watchedMs, now.wallMs)
    if (hasGap || this.#gap === undefined) this.#gap = { fromMs: watchedMs, untilMs: now.wallMs }
    this.#endHistoriesExcept(hasGap ? [] : guests, watchedMs)
    for (const guest of guests) {
      const watched = this.get(guest, now)
      const { history, pendingPeriods } = followHistory(watched, surroundings, this.#gap)
      this.observe(guest, { pendingPeriods })
      if (history !== watched.record.history) this.update(guest, { history })
      this.#settleMigration(watched)
    }
    this.save()
    applications.marks?.markWatched(watch.cluster, now.wallMs)
  }

  /** Stores what the configuration has completed, and reports a ring that was lost. A crash in between repeats the report. */
  #settleMigration({ guest, record }: WatchedGuest): void {
    if (!this.#getRecord(guest.id).applications.some(isUnsettled)) return
    for (const event of listLostRings(record, guest)) this.#vms.report(guest, event)
    this.update(guest, { applications: listSettled(record) })
  }

  /** Notes on a standby that the leader is watching, so that a takeover leaves no gap in the history. */
  followLeader(): void {
    const { clock, applications, watch } = this.#deps
    if (applications.isLeaderRecording?.()) applications.marks?.markWatched(watch.cluster, clock.now().wallMs)
  }

  #getWatchedMs(): number {
    return this.#deps.applications.marks?.getWatchedMs(this.#deps.watch.cluster) ?? 0
  }

  #endHistoriesExcept(guests: readonly GuestModel[], untilMs: number): void {
    const ids = new Set(guests.map(({ id }) => id))
    const prefix = this.#vms.keyOf('')
    for (const key of Object.keys(this.#deps.state().guestApplications)) {
      const id = key.slice(prefix.length)
      if (key.startsWith(prefix) && !ids.has(id))
        this.update({ id }, { history: endHistory(this.#getRecord(id).history, untilMs) })
    }
  }

  choose(id: string, choice: ApplicationChoice, by: string): ChoiceOutcome {
    if (this.#deps.gate?.getRefusalReason() !== undefined) return NOT_LEADER
    const guest = this.#deps.model().guests.find((each) => each.id === id && !each.template)
    if (guest === undefined) return failure('not-found', `There is no guest ${id}.`)
    const result = applyChoice(this.get(guest), choice)
    if (!result.ok) return result
    const sideEffects = this.describeSideEffects(guest, choice)
    if (!this.commit(guest, result.record)) return NOT_SAVED
    this.observe(guest, { checkedAt: undefined })
    const sentence = [`${by} ${result.clause} ${formatGuestName(guest)}.`, ...sideEffects].join(' ')
    this.#vms.report(guest, { code: 'applications-changed', sentence })
    return { ok: true, sentence }
  }

  /** Returns the answers that "Let them ring" gives in this cluster. */
  planConfirmations(): GuestAnswers[] {
    return this.#deps.model().guests.flatMap((guest) => {
      const answers = listConfirmableIds(this.describe(guest)).map((id) => ({ id, rings: true }))
      return answers.length === 0 ? [] : { tracker: this, guest, answers }
    })
  }

  toChange(id: string, value: ApplicationRecord): ServiceChange {
    return { collection: 'guestApplications', key: this.#vms.keyOf(id), value }
  }

  /** Discards what is in memory about a guest whose ID may now belong to another. */
  forget(id: string): void {
    for (const byId of [this.#observations, this.#unsaved, this.#doubtfulIds]) byId.delete(id)
  }

  forgetAll(): void {
    for (const byId of [this.#observations, this.#unsaved, this.#doubtfulIds]) byId.clear()
  }

  #getRecord(id: string): ApplicationRecord {
    return (
      this.#unsaved.get(id) ?? this.#deps.state().guestApplications[this.#vms.keyOf(id)] ?? EMPTY_APPLICATION_RECORD
    )
  }
}

type WriteDeps = Pick<GuestMonitorDeps, 'gate' | 'journal' | 'dispatch'>

type TrackedGuest = { readonly tracker: ApplicationTracker; readonly guest: GuestModel }
type GuestAnswers = TrackedGuest & { readonly answers: readonly RingAnswer[] }

export function answerApplications(targets: readonly GuestAnswers[], deps: WriteDeps, by: string): ChoiceOutcome {
  if (deps.gate?.getRefusalReason() !== undefined) return NOT_LEADER
  if (targets.length === 0) return { ok: true, sentence: 'Nothing was changed.' }
  const changes: ServiceChange[] = []
  for (const { tracker, guest, answers } of targets) {
    const result = applyAnswers(tracker.get(guest), answers)
    if (!result.ok) return failure(result.code, `${formatGuestName(guest)}: ${result.sentence}`)
    changes.push(tracker.toChange(guest.id, result.record))
  }
  const answers = targets.flatMap((target) => target.answers)
  const clauses = [...Map.groupBy(answers, ({ rings }) => (rings ? 'ring' : 'only warn'))].map(
    ([effect, { length }]) => `${formatCount(length, 'application')} ${effect}`,
  )
  const trackers = targets.map(({ tracker }) => tracker)
  return writeTogether(trackers, changes, `${by} let ${clauses.join(' and ')}.`, deps)
}

export function allowRestarts(targets: readonly TrackedGuest[], deps: WriteDeps, by: string): ChoiceOutcome {
  if (deps.gate?.getRefusalReason() !== undefined) return NOT_LEADER
  if (targets.length === 0) return { ok: true, sentence: 'No guest was chosen.' }
  const changes: ServiceChange[] = []
  for (const { tracker, guest } of targets) {
    const result = applyChoice(tracker.get(guest), { do: 'allow-restart', isAllowed: true })
    if (!result.ok) return failure(result.code, `${formatGuestName(guest)}: ${result.sentence}`)
    changes.push(tracker.toChange(guest.id, result.record))
  }
  const listNames = (some: readonly TrackedGuest[]) => formatShortList(some.map(({ guest }) => formatGuestName(guest)))
  const marked = targets.filter(({ tracker, guest }) => findDnsToMarkEssential(tracker.get(guest)) !== undefined)
  const marks = marked.length === 0 ? '' : `, and marked the DNS in ${listNames(marked)} as essential`
  const sentence = `${by} turned on restarts for dead applications in ${listNames(targets)}${marks}.`
  const trackers = targets.map(({ tracker }) => tracker)
  return writeTogether(trackers, changes, sentence, deps)
}

/** Stores the choices about several guests in one write, so that either all are stored or none is. */
function writeTogether(
  trackers: readonly ApplicationTracker[],
  changes: readonly ServiceChange[],
  sentence: string,
  { journal, dispatch }: WriteDeps,
): ChoiceOutcome {
  // An unsaved record would overwrite its choice later.
  if (!trackers.every((tracker) => tracker.save())) return NOT_SAVED
  if (!journal.write(changes)) return NOT_SAVED
  dispatch({ kind: 'noted', code: 'applications-changed', sentence })
  return { ok: true, sentence }
}
