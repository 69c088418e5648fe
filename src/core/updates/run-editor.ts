import { finishActionAttempt, INITIAL_ATTEMPT, mayRetry, startActionAttempt } from '../actions/attempt.ts'
import type { Hold } from '../codes.ts'
import { formatDurationText, stripFinalPeriod, withGuestTitles } from '../format.ts'
import { currentHost, hasUpdateStopped } from '../queries/active-update.ts'
import { getRunDisplayName } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import { elapsedSinceMs, processUptimeMs } from '../state/elapsed.ts'
import { type ActionAttempt, type ActionResult, describeAction } from '../state/features/cluster-actions.ts'
import type { OutletTestProgress } from '../state/features/proofs.ts'
import type {
  GuestMove,
  HostStep,
  HostUpdate,
  SentAction,
  UpdateActionPayload,
  UpdateRun,
  UpdatesPolicy,
} from '../state/features/updates.ts'
import { getMeta } from '../state/initial.ts'
import type { Instant } from '../time.ts'

export const MAX_ATTEMPTS = 3
/**
 * How long to wait for an action's effect to appear in the cluster status. Proxmox status updates and HA commands are
 * both processed every ten seconds. A change can take two of these intervals.
 */
export const ACTION_SETTLE_MS = 30_000
const BRIEF_WAIT_MS = 5 * 60_000
const ACTION_TIMEOUT_MS = 10 * 60_000
/**
 * A grace period after the watchdog starts, during which deadlines are not enforced. It gives the watchdog time to read
 * the state of the cluster.
 */
const STARTUP_GRACE_MS = 2 * 60_000

/** Edits the active rolling update during one decision. Every change is written to the draft state immediately. */
export class UpdateRunEditor {
  readonly draft: Draft
  readonly policy: UpdatesPolicy
  readonly #runId: string

  constructor(draft: Draft, policy: UpdatesPolicy, id: string) {
    this.draft = draft
    this.policy = policy
    this.#runId = id
  }

  get run(): UpdateRun {
    return this.draft.state.updateRuns[this.#runId] as UpdateRun
  }

  /**
   * The host that is being updated. An active update always has such a host, because the update ends when its last host
   * is finished.
   */
  get host(): HostUpdate {
    return currentHost(this.run) as HostUpdate
  }

  elapsedMs(at: Instant): number {
    return elapsedSinceMs(this.draft.state, at, this.draft.now)
  }

  isDeadlineExceeded(since: Instant, deadlineMs: number): boolean {
    return this.elapsedMs(since) >= deadlineMs && processUptimeMs(this.draft.state, this.draft.now) >= STARTUP_GRACE_MS
  }

  set(patch: Partial<UpdateRun>): void {
    this.draft.put('updateRuns', this.#runId, { ...this.run, ...patch })
  }

  setHost(patch: Partial<HostUpdate>, name = this.host.host): void {
    this.set({ hosts: this.run.hosts.map((update) => (update.host === name ? { ...update, ...patch } : update)) })
  }

  /** Stores the progress of the given guests, replacing any earlier entries for them. */
  setGuests(moves: readonly GuestMove[]): void {
    if (moves.length === 0) return
    const movesByGuest = new Map([...this.host.guests, ...moves].map((move) => [move.guest, move]))
    this.setHost({ guests: [...movesByGuest.values()] })
  }

  note(sentence: string): void {
    if (!this.host.notes.includes(sentence)) this.setHost({ notes: [...this.host.notes, sentence] })
  }

  /** Records a problem without stopping the run yet. The run stops once the host is back in service. */
  recordDeferredProblem(code: string, sentence: string): void {
    if (this.host.notes.includes(sentence)) return
    this.note(sentence)
    this.setHost({ trouble: this.host.trouble ?? { code, sentence } })
  }

  goToStep(step: HostStep, patch: Partial<HostUpdate> = {}): void {
    this.setHost({ ...patch, step, since: this.draft.now })
    this.set({ turn: this.run.turn + 1, waiting: undefined })
  }

  /** The progress of the current host's outlet test. Use it only in steps that run as part of a test. */
  get proof(): OutletTestProgress {
    return this.host.proof as OutletTestProgress
  }

  setTestProgress(patch: Partial<OutletTestProgress>): void {
    this.setHost({ proof: { ...this.proof, ...patch } })
  }

  /**
   * Reports whether the current host's test is in progress: it has no result, and the host is not yet being restored.
   */
  get isTestInProgress(): boolean {
    const { proof, step } = this.host
    const isRestoring = step === 'starting-guests' || step === 'leaving-maintenance' || step === 'returning-guests'
    return proof !== undefined && proof.outcome === undefined && !isRestoring
  }

  /**
   * Records the result of the outlet test, and starts putting the host back into service. The current step does not
   * change in two cases:
   * - `booting`, because the host may still be without power.
   * - `observing`, because the host is already in service.
   */
  finishTest(ok: boolean, code: string, reason: string): void {
    const { host, step } = this.host
    const sentence = ok ? reason : `The ${this.proof.kind.replace('-', ' ')} of ${host} did not pass. ${reason}`
    this.setTestProgress({ outcome: { ok, code, sentence, at: this.draft.now }, load: undefined })
    if (step === 'booting' || step === 'observing') this.set({ turn: this.run.turn + 1, waiting: undefined })
    else this.goToStep('starting-guests')
  }

  /**
   * Handles a failure. The effect depends on what the run is doing:
   * - Outside an outlet test, the run stops until it is resumed.
   * - During an outlet test, the test fails and the run continues.
   * - While an outlet test waits for the host to boot, the test fails and the run also stops.
   */
  stop(code: string, sentence: string): void {
    const onlyFailsTest = this.isTestInProgress && this.host.step !== 'booting'
    if (this.isTestInProgress) this.finishTest(false, code, sentence)
    if (!onlyFailsTest) stopRun(this.draft, this.run, code, sentence)
  }

  reportProgress(what: string, work?: UpdateActionPayload): void {
    const { host, cluster, proof } = this.host
    const activity = this.run.drain ? 'Maintenance of' : proof ? 'Testing' : 'Updating'
    this.draft.report('update-progress', `${activity} ${host}: ${what}.`, {
      host,
      ...(work && { facts: { action: work.do, ...('guest' in work && { guest: `${cluster}/${work.guest}` }) } }),
    })
  }

  /** Makes the run wait without a deadline. Use this for a condition that clears by itself or has its own alert. */
  waitWithoutDeadline(code: string, sentence: string): void {
    if (this.run.waiting?.sentence !== sentence) this.set({ waiting: { code, sentence } })
  }

  /**
   * Makes the run wait, and stops it once the deadline has passed. The deadline is measured from when the run last made
   * progress, so a change in the reason for waiting does not extend it.
   */
  wait(code: string, sentence: string, deadlineMs = this.#stepDeadlineMs()): void {
    const { waiting } = this.run
    const since = waiting?.since ?? this.draft.now
    if (this.isDeadlineExceeded(since, deadlineMs))
      this.stop(
        code,
        `${sentence} The ${getRunDisplayName(this.run)} timed out after waiting ${formatDurationText(deadlineMs)}.`,
      )
    else if (waiting?.sentence !== sentence || waiting.since !== since) this.set({ waiting: { code, sentence, since } })
  }

  /**
   * Makes the run wait for at most `BRIEF_WAIT_MS`, and then stops it. Use this if the host may be down, because the
   * update suppresses the host's alerts and a long wait would hide the outage.
   */
  waitWithShortDeadline(code: string, sentence: string): void {
    const { waiting } = this.run
    const since = waiting?.since ?? this.draft.now
    const briefSince = waiting?.briefSince ?? this.draft.now
    if (this.isDeadlineExceeded(briefSince, BRIEF_WAIT_MS)) this.stop(code, sentence)
    else if (waiting?.briefSince === undefined) this.set({ waiting: { code, sentence, since, briefSince } })
  }

  #stepDeadlineMs(): number {
    const { step } = this.host
    if (step === 'booting') return this.policy.rebootDeadlineMs
    const movesGuests = step === 'entering-maintenance' || step === 'draining' || step === 'returning-guests'
    return movesGuests ? this.policy.migrationDeadlineMs : this.policy.waitDeadlineMs
  }

  /**
   * Reports whether any condition blocks the update. If so, the update waits, or stops if a condition needs an
   * operator.
   */
  isBlockedBy(blockers: readonly Hold[]): boolean {
    const persistentBlockers = blockers.filter((blocker) => blocker.lasting)
    const reportedBlockers = persistentBlockers.length > 0 ? persistentBlockers : blockers
    if (reportedBlockers[0] === undefined) return false
    const sentence = joinBlockers(reportedBlockers)
    if (persistentBlockers.length > 0) this.stop(reportedBlockers[0].code, sentence)
    else this.wait(reportedBlockers[0].code, sentence)
    return true
  }

  /** Reports whether `work` is the most recently sent action and has been accepted. */
  wasActionAccepted(work: UpdateActionPayload): boolean {
    const { lastAction } = this.run
    return lastAction?.taken === true && this.isLastAction(work)
  }

  isLastAction(work: UpdateActionPayload): boolean {
    return this.run.lastAction?.key === getActionKey(work, this.host)
  }

  /** Reports whether the run should keep waiting for its last action to take effect. */
  isAwaitingActionEffect(): boolean {
    const { lastAction } = this.run
    return lastAction !== undefined && !mayRetry(this.draft, lastAction)
  }

  /**
   * Sends an action, unless the previous attempt may still take effect. `hostPatch` is applied to the current host's
   * record when the action is sent. Returns an error message after `MAX_ATTEMPTS` attempts, and undefined otherwise.
   */
  trySendAction(work: UpdateActionPayload, hostPatch: Partial<HostUpdate> = {}): string | undefined {
    const { draft, run } = this
    const { host, cluster } = this.host
    const what = describeUpdateAction(work, this.host)
    const previousAttempt = this.findAttempt(work)
    if (!mayRetry(draft, previousAttempt)) return undefined
    if (previousAttempt.attempts >= MAX_ATTEMPTS) return this.describeFailure(work)
    const limitMs = this.#actionTimeoutMs(work)
    const attempt = startActionAttempt(draft, previousAttempt, limitMs, (id) => ({
      kind: 'update-action',
      action: { id, cluster, host, work, limitMs },
    }))
    const lastAction = {
      ...attempt,
      id: attempt.actionId,
      key: getActionKey(work, this.host),
      what,
      subject: getRetrySubject(work),
      epoch: getMeta(draft.state).epoch,
      at: draft.now,
    }
    this.setHost(hostPatch)
    this.set({ turn: run.turn + 1, waiting: undefined, lastAction })
    const attemptSuffix = attempt.attempts > 1 ? ` (attempt ${attempt.attempts})` : ''
    this.reportProgress(withGuestTitles(what, this.host.guests) + attemptSuffix, work)
    return undefined
  }

  /** Returns the attempts that have been made to carry out `work`. */
  findAttempt(work: UpdateActionPayload): ActionAttempt {
    const subject = getRetrySubject(work)
    const last = this.run.lastAction
    const isRetry = subject === undefined ? this.isLastAction(work) : last?.subject === subject
    return last !== undefined && isRetry ? last : INITIAL_ATTEMPT
  }

  /** Describes the last action, whose attempts are used up. */
  describeFailure(work: UpdateActionPayload): string {
    const { what = describeUpdateAction(work, this.host), lastError } = this.run.lastAction ?? {}
    return `Could not ${withGuestTitles(what, this.host.guests)}: ${stripFinalPeriod(lastError ?? 'the request was accepted but had no effect')}.`
  }

  /** Sends an action with retries, and stops the update once the attempts are used up. */
  send(work: UpdateActionPayload, hostPatch?: Partial<HostUpdate>): void {
    const failure = this.trySendAction(work, hostPatch)
    if (failure !== undefined) this.stop(`${work.do}-failed`, failure)
  }

  #actionTimeoutMs(work: UpdateActionPayload): number {
    if (work.do === 'migrate-guest') return this.policy.migrationDeadlineMs
    return ACTION_TIMEOUT_MS + (work.do === 'stop-guest' ? work.timeoutMs : 0)
  }
}

/** A migration to another target is still a retry. */
function getRetrySubject(work: UpdateActionPayload): string | undefined {
  return work.do === 'migrate-guest' ? `${work.guest} from ${work.node}` : undefined
}

/** Returns the last action, updated with its result or its timeout. */
export function applyActionResult(draft: Draft, last: SentAction, result: ActionResult): SentAction {
  const { id, key, what, subject } = last
  const { epoch } = getMeta(draft.state)
  return {
    ...finishActionAttempt(draft, last, result, () => ACTION_SETTLE_MS),
    id,
    key,
    what,
    subject,
    epoch,
    at: draft.now,
    result,
  }
}

/**
 * Stops the run until it is resumed, and alerts the operator. If the run is already stopped, the original reason is
 * kept.
 */
export function stopRun(draft: Draft, run: UpdateRun, code: string, reason: string): void {
  if (hasUpdateStopped(run)) return
  const sentence = reason + formatQuorumAdvice(currentHost(run))
  const paused = { code, sentence, at: draft.now }
  draft.put('updateRuns', run.id, { ...run, turn: run.turn + 1, waiting: undefined, paused })
  draft.report('update-stopped', `The ${getRunDisplayName(run)} has stopped: ${sentence}`, { guards: [code] })
}

/**
 * Returns advice on restoring quorum when a node of a two-node cluster has not come back from its reboot. Returns an
 * empty string in any other situation. The watchdog never forces quorum itself: if the missing node were still alive,
 * both nodes could run the same guest.
 */
function formatQuorumAdvice(update: HostUpdate | undefined): string {
  const survivor = update?.step === 'booting' ? update.survivor : undefined
  if (survivor === undefined) return ''
  return ` Without ${update?.host}, ${survivor} has no quorum: its guests keep running, but none can start. If ${update?.host} does not return, first make sure that it is powered off, and only then run \`pvecm expected 1\` on ${survivor}.`
}

/** The fields that tell actions apart. Others, such as deadlines and the boot ID, may differ between attempts. */
const ACTION_KEY_FIELDS = [
  ...['do', 'host', 'node', 'guest', 'target', 'enable', 'kernel', 'fallback'],
  ...['seconds', 'pulse', 'method', 'services', 'sid', 'set', 'flags', 'force'],
]

export function getActionKey(work: UpdateActionPayload, { host }: HostUpdate): string {
  // The target of a maintenance is always the host's own node.
  const action = work.do === 'maintenance' ? { ...work, target: undefined } : work
  return JSON.stringify({ ...action, host }, ACTION_KEY_FIELDS)
}

export function describeUpdateAction(work: UpdateActionPayload, { host, cluster }: HostUpdate): string {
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
      return `keep the CPUs of ${host} busy for ${formatDurationText(work.seconds * 1_000)} (round ${work.pulse})`
    case 'timer-test':
      return `reboot ${host} and let its hardware timer reset it`
    case 'timer-enable':
    case 'timer-disable':
      return `change the hardware timer of ${host}`
    case 'sync':
      return `sync the file systems of ${host}`
    default:
      return describeAction({ ...work, cluster })
  }
}

/** Several blockers often end in the same remedy, which then stands once, after the last of them. */
function joinBlockers(blockers: readonly Hold[]): string {
  const sentences = blockers.flatMap(({ sentence }) => sentence.split(/(?<=\.) /))
  return sentences.filter((sentence, index) => sentences.lastIndexOf(sentence) === index).join(' ')
}
