import { endAttempt, mayRetry, NO_ATTEMPT, sendAttempt } from '../actions/attempt.ts'
import type { Hold } from '../codes.ts'
import { asClause, durationText, withGuestTitles } from '../phrase.ts'
import { currentHost, hasStopped } from '../queries/live-update.ts'
import { runNameOf } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import { type ActionResult, describeAction } from '../state/features/cluster-actions.ts'
import type { ProofProgress } from '../state/features/proofs.ts'
import type {
  GuestMove,
  HostStep,
  HostUpdate,
  SentAction,
  UpdateRun,
  UpdatesPolicy,
  UpdateWork,
} from '../state/features/updates.ts'
import { metaOf } from '../state/initial.ts'
import { sinceMs, sinceStartMs } from '../state/since.ts'
import type { At } from '../time.ts'

export const MAX_ATTEMPTS = 3
/**
 * The time to wait for an action to become visible. Proxmox shows a change, and HA acts on a command, within two rounds
 * of ten seconds.
 */
export const SETTLE_MS = 30_000
const BRIEF_WAIT_MS = 5 * 60_000
const ACTION_LIMIT_MS = 10 * 60_000
/** Deadlines do not expire this soon after a start, so that the watchdog can first observe the cluster. */
const START_GRACE_MS = 2 * 60_000

/** Edits the active rolling update during one decision. Every change is written to the pending state immediately. */
export class UpdateRunEditor {
  readonly draft: Draft
  readonly policy: UpdatesPolicy
  readonly #id: string

  constructor(draft: Draft, policy: UpdatesPolicy, id: string) {
    this.draft = draft
    this.policy = policy
    this.#id = id
  }

  get run(): UpdateRun {
    return this.draft.state.updateRuns[this.#id] as UpdateRun
  }

  /**
   * The host that is being updated. An active update always has such a host, because the update ends when its last host
   * is finished.
   */
  get host(): HostUpdate {
    return currentHost(this.run) as HostUpdate
  }

  sinceMs(at: At): number {
    return sinceMs(this.draft.state, at, this.draft.now)
  }

  isDeadlineExceeded(since: At, deadlineMs: number): boolean {
    return this.sinceMs(since) >= deadlineMs && sinceStartMs(this.draft.state, this.draft.now) >= START_GRACE_MS
  }

  set(part: Partial<UpdateRun>): void {
    this.draft.put('updateRuns', this.#id, { ...this.run, ...part })
  }

  setHost(part: Partial<HostUpdate>, name = this.host.host): void {
    this.set({ hosts: this.run.hosts.map((each) => (each.host === name ? { ...each, ...part } : each)) })
  }

  /** Stores the progress of the given guests, replacing any earlier entries for them. */
  setGuests(moves: readonly GuestMove[]): void {
    if (moves.length === 0) return
    const all = new Map([...this.host.guests, ...moves].map((move) => [move.guest, move]))
    this.setHost({ guests: [...all.values()] })
  }

  note(sentence: string): void {
    if (!this.host.notes.includes(sentence)) this.setHost({ notes: [...this.host.notes, sentence] })
  }

  /** Records a problem that stops the run after the host has been put back into service. */
  recordDeferredProblem(code: string, sentence: string): void {
    if (this.host.notes.includes(sentence)) return
    this.note(sentence)
    this.setHost({ trouble: this.host.trouble ?? { code, sentence } })
  }

  goToStep(step: HostStep, part: Partial<HostUpdate> = {}): void {
    this.setHost({ ...part, step, since: this.draft.now })
    this.set({ turn: this.run.turn + 1, waiting: undefined })
  }

  /** The progress of the current host's test. Use it only in steps that run as part of a test. */
  get proof(): ProofProgress {
    return this.host.proof as ProofProgress
  }

  setProof(part: Partial<ProofProgress>): void {
    this.setHost({ proof: { ...this.proof, ...part } })
  }

  /**
   * Reports whether the current host's test is in progress: it has no result, and the host is not yet being restored.
   */
  get isProving(): boolean {
    const { proof, step } = this.host
    const isRestoring = step === 'starting-guests' || step === 'leaving-maintenance' || step === 'returning-guests'
    return proof !== undefined && proof.outcome === undefined && !isRestoring
  }

  /** Records the result of the test, and starts putting the host back into service unless it may be without power. */
  endProof(ok: boolean, code: string, reason: string): void {
    const { host, step } = this.host
    const sentence = ok ? reason : `The ${this.proof.kind.replace('-', ' ')} of ${host} did not pass. ${reason}`
    this.setProof({ outcome: { ok, code, sentence, at: this.draft.now }, load: undefined })
    if (step === 'booting' || step === 'observing') this.set({ turn: this.run.turn + 1, waiting: undefined })
    else this.goToStep('starting-guests')
  }

  /**
   * Stops the run until it is resumed. If a test is in progress, the test fails instead, and the run stops only if the
   * host has not come back from the power cut.
   */
  stop(code: string, sentence: string): void {
    const isGivenUp = this.isProving && this.host.step !== 'booting'
    if (this.isProving) this.endProof(false, code, sentence)
    if (!isGivenUp) stopRun(this.draft, this.run, code, sentence)
  }

  reportProgress(what: string): void {
    const { host, proof } = this.host
    this.draft.report('update-progress', `${proof ? 'Testing' : 'Updating'} ${host}: ${what}.`, { host })
  }

  /** Waits without a deadline, for a condition that ends by itself or has its own alert. */
  rest(code: string, sentence: string): void {
    if (this.run.waiting?.sentence !== sentence) this.set({ waiting: { code, sentence } })
  }

  /**
   * Waits with a deadline. The deadline is measured from the last progress, so a change in the reason for waiting does
   * not extend it.
   */
  wait(code: string, sentence: string, deadlineMs = this.#deadlineMs()): void {
    const { waiting } = this.run
    const since = waiting?.since ?? this.draft.now
    if (this.isDeadlineExceeded(since, deadlineMs))
      this.stop(code, `${sentence} The ${runNameOf(this.run)} timed out after waiting ${durationText(deadlineMs)}.`)
    else if (waiting?.sentence !== sentence || waiting.since !== since) this.set({ waiting: { code, sentence, since } })
  }

  /**
   * Waits for a few minutes at most. Use this method if the host may be down, because the update suppresses the host's
   * alerts.
   */
  waitBriefly(code: string, sentence: string): void {
    const { waiting } = this.run
    const since = waiting?.since ?? this.draft.now
    const briefSince = waiting?.briefSince ?? this.draft.now
    if (this.isDeadlineExceeded(briefSince, BRIEF_WAIT_MS)) this.stop(code, sentence)
    else if (waiting?.briefSince === undefined) this.set({ waiting: { code, sentence, since, briefSince } })
  }

  #deadlineMs(): number {
    const { step } = this.host
    if (step === 'booting') return this.policy.rebootDeadlineMs
    const movesGuests = step === 'entering-maintenance' || step === 'draining' || step === 'returning-guests'
    return movesGuests ? this.policy.migrationDeadlineMs : this.policy.waitDeadlineMs
  }

  /**
   * Reports whether any condition blocks the update. If so, the update waits, or stops if a condition needs an
   * operator.
   */
  isBlockedBy(objections: readonly Hold[]): boolean {
    const lasting = objections.filter((objection) => objection.lasting)
    const shown = lasting.length > 0 ? lasting : objections
    if (shown[0] === undefined) return false
    const sentence = [...new Set(shown.map((objection) => objection.sentence))].join(' ')
    if (lasting.length > 0) this.stop(shown[0].code, sentence)
    else this.wait(shown[0].code, sentence)
    return true
  }

  /** Reports whether the given action was the last one sent, and was accepted. */
  wasActionAccepted(work: UpdateWork): boolean {
    const { lastAction } = this.run
    return lastAction?.what === describeWork(work, this.host) && lastAction.taken === true
  }

  /** Reports whether the effect of the last action may not be visible yet. */
  isSettling(): boolean {
    const { lastAction } = this.run
    return lastAction !== undefined && !mayRetry(this.draft, lastAction)
  }

  /**
   * Sends an action, or waits for its last attempt to take effect. `marks` are stored with the action. Returns an error
   * message once the attempts are used up.
   */
  trySendAction(work: UpdateWork, marks: Partial<HostUpdate> = {}): string | undefined {
    const { draft, run } = this
    const { host, cluster } = this.host
    const what = describeWork(work, this.host)
    const subject = work.do === 'migrate-guest' ? `${work.guest} from ${work.node}` : undefined
    const last = run.lastAction
    const before = last !== undefined && (last.subject ?? last.what) === (subject ?? what) ? last : NO_ATTEMPT
    if (!mayRetry(draft, before)) return undefined
    if (before.attempts >= MAX_ATTEMPTS) {
      return `Could not ${withGuestTitles(last?.what ?? what, this.host.guests)}: ${asClause(before.lastError ?? 'it was accepted, but had no effect')}.`
    }
    const limitMs = this.#limitMs(work)
    const sent = sendAttempt(draft, before, limitMs, (id) => ({
      kind: 'update-action',
      action: { id, cluster, host, work, limitMs },
    }))
    const lastAction = { ...sent, id: sent.actionId, what, subject, epoch: metaOf(draft.state).epoch, at: draft.now }
    this.setHost(marks)
    this.set({ turn: run.turn + 1, waiting: undefined, lastAction })
    const again = sent.attempts > 1 ? ` (attempt ${sent.attempts})` : ''
    this.reportProgress(withGuestTitles(what, this.host.guests) + again)
    return undefined
  }

  /** Sends an action with retries, and stops the update once the attempts are used up. */
  send(work: UpdateWork, marks?: Partial<HostUpdate>): void {
    const failure = this.trySendAction(work, marks)
    if (failure !== undefined) this.stop(`${work.do}-failed`, failure)
  }

  #limitMs(work: UpdateWork): number {
    if (work.do === 'migrate-guest') return this.policy.migrationDeadlineMs
    return ACTION_LIMIT_MS + (work.do === 'stop-guest' ? work.timeoutMs : 0)
  }
}

/** Returns the last action, updated with its result or its timeout. */
export function withResult(draft: Draft, last: SentAction, result: ActionResult): SentAction {
  const { id, what, subject } = last
  const { epoch } = metaOf(draft.state)
  return { ...endAttempt(draft, last, result, () => SETTLE_MS), id, what, subject, epoch, at: draft.now, result }
}

/** Pauses the run and alerts the operator. The first reason is kept until the run is resumed. */
export function stopRun(draft: Draft, run: UpdateRun, code: string, reason: string): void {
  if (hasStopped(run)) return
  const sentence = reason + quorumAdvice(currentHost(run))
  const paused = { code, sentence, at: draft.now }
  draft.put('updateRuns', run.id, { ...run, turn: run.turn + 1, waiting: undefined, paused })
  draft.report('update-stopped', `The ${runNameOf(run)} has stopped: ${sentence}`, { guards: [code] })
}

/** The watchdog never forces quorum itself: if the other node were alive, both could run the same guest. */
function quorumAdvice(update: HostUpdate | undefined): string {
  const survivor = update?.step === 'booting' ? update.reboot?.survivor : undefined
  if (survivor === undefined) return ''
  return ` Without ${update?.host}, ${survivor} has no quorum: its guests keep running, but none can start. If ${update?.host} does not return, first make sure that it is powered off, and only then run "pvecm expected 1" on ${survivor}.`
}

export function describeWork(work: UpdateWork, { host, cluster }: HostUpdate): string {
  switch (work.do) {
    case 'maintenance':
      return work.enable ? `put ${host} into HA maintenance` : `take ${host} out of HA maintenance`
    case 'upgrade':
      return `upgrade the packages of ${host}`
    case 'try-kernel':
      return `set ${host} to boot kernel ${work.kernel} once, and ${work.fallback} by default`
    case 'end-trial':
      return `make the new kernel the default on ${host}`
    case 'reboot':
      return `reboot ${host}`
    case 'load':
      return `keep the CPUs of ${host} busy for ${durationText(work.seconds * 1_000)} (round ${work.pulse})`
    case 'sync':
      return `sync the file systems of ${host}`
    default:
      return describeAction({ ...work, cluster })
  }
}
