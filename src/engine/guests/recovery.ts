import type { AlertFacts } from '../../core/alert-catalog/built-in-types.ts'
import { isAlert, toRecordKey } from '../../core/alert-catalog/names.ts'
import { hasStayedStopped } from '../../core/assessment/assess.ts'
import { listFailureStarts, REPEATED_FAILURE_COUNT } from '../../core/assessment/outages.ts'
import type { Permissions } from '../../core/audit/access/privileges.ts'
import { isSilenced } from '../../core/cluster/guest-state.ts'
import { isPassingFailure, RequestFailures, withLastAnswers } from '../../core/cluster/last-answers.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { getNodeTimes } from '../../core/cluster/node-times.ts'
import type { Hold } from '../../core/codes.ts'
import { formatDurationText, formatGuestName } from '../../core/format.ts'
import {
  endOutageWithoutAgent,
  hasPanicked,
  inactiveMs,
  isHalted,
  isSuspect,
  isUnresponsive,
  listRespondingAddresses,
  mayNeedReset,
  type ProbeReplies,
  recordAgentPing,
  recordProbeReplies,
  recordUnresponsiveVmReplies,
} from '../../core/guests/activity.ts'
import { findOrderHold } from '../../core/guests/applications/restart-order.ts'
import { pausedVmAdvice } from '../../core/guests/diagnosis.ts'
import { checkHaForStop, checkPendingChanges, checkStorageForStop } from '../../core/guests/frozen-process.ts'
import {
  adviseOnReset,
  findHang,
  findHangBlocker,
  findReportableHang,
  findReportOnlyReason,
  isReportedHung,
  isStallExplainedByCluster,
  measureHangMs,
} from '../../core/guests/hang-report.ts'
import { isSilentSinceReset, listApplicationSigns } from '../../core/guests/life-signs.ts'
import {
  collectResetEvidence,
  decideRecovery,
  isExcludedFromRecovery,
  ORDERED_BOOT_MS,
  type RecoveryDecision,
  shouldResume,
} from '../../core/guests/recover.ts'
import { describeResetBasis } from '../../core/guests/reset-basis.ts'
import {
  checkOtherHungVms,
  collectResetOrderEvidence,
  decideResetOrder,
  isAgentAwaited,
  isBootingAfterOrder,
} from '../../core/guests/reset-order.ts'
import { failure } from '../../core/result.ts'
import type { ActionResult } from '../../core/state/features/cluster-actions.ts'
import type { GuestMonitorState, RecordedReset } from '../../core/state/features/guests.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import { formatWords, joinWords, markGuest, type Words, words } from '../../core/words.ts'
import type { GuestOrderPreview, OrderGate } from '../../ports/guest-orders.ts'
import type { OrderResponse } from '../../ports/updates.ts'
import type { ApplicationTracker } from './applications/tracker.ts'
import type { GuestMonitorDeps } from './deps.ts'
import { runFinalCheck } from './final-check.ts'
import { formatGuestWithNode, type GuestTracker } from './tracker.ts'

type DecisionWithRecord = RecoveryDecision & { readonly reset: RecordedReset }

/** These holds end after some minutes, and the VM is then reset. */
const PASSING_HOLDS = ['boot-grace', 'settling']
const NOT_RECORDED = { code: 'store-unavailable', sentence: 'The reset could not be recorded on disk.' }

function withRecord(decision: RecoveryDecision, reset: RecordedReset): DecisionWithRecord {
  return { ...decision, reset: { ...reset, heldBy: decision.action === 'hold' ? decision.hold.code : undefined } }
}

function describeRefusal(guest: GuestModel, { code, sentence }: Hold): Hold {
  return { code, sentence: `${formatGuestWithNode(guest)} cannot be reset now. ${sentence}` }
}

const toPurpose = ({ record }: GuestMonitorState) => (record.resetOrderedAt ? 'guest-order' : 'guest-recovery')

type HangReport = Pick<Hold, 'code'> & Pick<AlertFacts, 'firstStep' | 'hang'> & { readonly sentence: Words }

const markGuestWithNode = (guest: GuestModel) => words`${markGuest(guest)} on ${guest.node}`

/** Resets hung and panicked VMs when the core decides to or an operator orders it, and raises an alert for those that stay hung. */
export class GuestRecovery {
  readonly #deps: GuestMonitorDeps
  readonly #tracks: GuestTracker
  readonly #applications: ApplicationTracker
  /** The most recently reported reason for not resetting a hung VM, keyed by VM ID. */
  readonly #reportedReasons = new Map<
    string,
    { readonly code: string; readonly lock?: string; readonly reportedAt: Instant }
  >()
  /** The IDs of the VMs for which a failed resume has been reported since their last reset. */
  readonly #failedResumes = new Set<string>()
  readonly #failedPings = new RequestFailures()
  readonly #failedInquiries = new RequestFailures()
  readonly #failedChecks = new RequestFailures()

  constructor(deps: GuestMonitorDeps, tracks: GuestTracker, applications: ApplicationTracker) {
    this.#deps = deps
    this.#tracks = tracks
    this.#applications = applications
  }

  /**
   * Pings the agent and probes the guest. Returns whether the agent responded, or undefined if it could not be queried.
   * A VM that may not be reset is probed only after its agent has missed a ping. A failed request leaves the missed
   * pings standing, except in a final check.
   */
  async checkLiveness(guest: GuestModel, { isFinal = false } = {}): Promise<boolean | undefined> {
    const { vms, probe, recovery } = this.#deps
    const policy = recovery()
    const { record, observations } = this.#tracks.getState(guest.id)
    const probeGuest = () => probe(guest, record.run.answeredAt ?? [])
    const usedToRespond =
      record.run.agentAnswered === true || isSuspect({ record, observations }, this.#deps.clock.now())
    const probesAtOnce = this.#hasResetConsent(guest) || (usedToRespond && (observations.misses ?? 0) > 0)
    const [ping, earlyReplies] = await Promise.all([vms.ping(guest), probesAtOnce ? probeGuest() : undefined])
    const agentResponded = ping.ok || ping.code === 'agent-no-reply' ? ping.ok : undefined
    const stands = this.#failedPings.record(guest.id, !ping.ok && isPassingFailure(ping.code), this.#deps.clock.now())
    const replies = earlyReplies ?? (usedToRespond && agentResponded === false ? await probeGuest() : undefined)
    this.#tracks.update(guest, (guestState, now) => {
      const pinged = stands && !isFinal ? guestState : recordAgentPing(guestState, agentResponded, policy, now)
      return replies === undefined ? pinged : recordProbeReplies(pinged, replies, now)
    })
    if (agentResponded === true && replies?.responded.length === 0) await this.#probeNewAddresses(guest, replies)
    return agentResponded
  }

  /**
   * Looks for life in a VM whose QEMU process has not answered, and reads what its stop would change. Returns false if a
   * request has failed, so that its last answer stands for now.
   */
  async askUnresponsiveVm(guest: GuestModel, asksAgent: boolean): Promise<boolean> {
    const { vms, probe, clock } = this.#deps
    const monitor = this.#tracks.getState(guest.id)
    const addresses = [...listRespondingAddresses(monitor), monitor.record.signs?.address ?? []].flat()
    const [ping, probes, pending] = await Promise.all([
      asksAgent ? vms.ping(guest) : undefined,
      probe(guest, addresses),
      vms.hasPendingChanges(guest),
    ])
    const hasFailed = [ping, pending].some((outcome) => outcome?.ok === false && isPassingFailure(outcome.code))
    const stands = this.#failedInquiries.record(guest.id, hasFailed, clock.now())
    const answers = listApplicationSigns(this.#applications.get(guest), measureHangMs(monitor, clock.now()))
    const lastPending = stands ? monitor.observations.hasPendingChanges : undefined
    const replies = {
      hasAgentAnswered: ping?.ok === true,
      isAgentUnknown: ping?.ok === false && ping.code !== 'agent-no-reply' && !stands,
      probes,
      hasApplicationAnswered: answers.length > 0,
      hasPendingChanges: pending.ok ? pending.value : lastPending,
    }
    this.#tracks.update(guest, (guestState, now) => recordUnresponsiveVmReplies(guestState, replies, now))
    return !stands
  }

  /**
   * Asks the agent for the VM's addresses, because the polled ones can be an hour old or missing. A reset needs an
   * address that replied before the hang, and the agent of a hung VM can no longer name one.
   */
  async #probeNewAddresses(guest: GuestModel, { unresponsive }: ProbeReplies): Promise<void> {
    const network = await this.#deps.vms.readNetwork(guest)
    const addresses = network.ok ? network.value.addresses.filter((address) => !unresponsive.includes(address)) : []
    if (addresses.length === 0) return
    const replies = await this.#deps.probe({ ...guest, addresses }, [])
    this.#tracks.update(guest, (guestState, now) => recordProbeReplies(guestState, replies, now))
  }

  #hasResetConsent(guest: GuestModel): boolean {
    return this.#deps.recovery() !== undefined && !isExcludedFromRecovery(guest)
  }

  async step(): Promise<void> {
    const model = withLastAnswers(this.#deps.model())
    const policy = this.#deps.recovery()
    for (const guest of model.guests) {
      const guestState = this.#tracks.getState(guest.id)
      if (guestState.record.run.paused === true) {
        this.#raiseHungAlert(guest, {
          code: 'watchdog',
          sentence: `${formatGuestWithNode(guest)} hangs. ${pausedVmAdvice(guest.vmid)}`,
        })
      } else if (mayNeedReset(guestState, model.at)) {
        const decision = this.#decide(guest, model)
        if (decision?.action === 'reset') await this.#resetAfterFinalCheck(guest)
        else this.#skipReset(guest, decision)
        if (decision === undefined || decision.action === 'nothing') this.#reportHangWithoutReset(guest, model)
      } else if (isSuspect(guestState, model.at)) {
        this.#reportHangWithoutReset(guest, model)
      } else if (this.#shouldResume(guest)) {
        await this.#resume(guest)
      } else if (policy !== undefined && guestState.record.outageResets > 0) {
        this.#tracks.update(guest, (current) => endOutageWithoutAgent(current, policy))
      }
    }
    this.#resolveRecoveredAlerts(model)
    for (const guest of model.guests) this.#followOrder(guest, model)
  }

  /** Runs the final check of an order, and sends nothing. */
  async previewOrder(guest: GuestModel): Promise<GuestOrderPreview> {
    const decision = await this.#checkOrder(guest)
    const hold = decision.action === 'hold' ? describeRefusal(guest, decision.hold) : undefined
    const warning = checkPendingChanges(decision.monitorState)?.sentence
    return { hold, warning, needsStop: isUnresponsive(decision.monitorState) || undefined }
  }

  async runOrder(guest: GuestModel, by: string, gate?: OrderGate): Promise<OrderResponse> {
    const name = formatGuestWithNode(guest)
    const decision = await this.#checkOrder(guest)
    const refuse = (hold: Hold, reset?: RecordedReset) => {
      const { code, sentence } = describeRefusal(guest, hold)
      this.#tracks.report(guest, { code: 'guest-order-failed', sentence, reset })
      return failure(code, sentence)
    }
    this.#tracks.report(guest, { code: 'guest-order', sentence: `${by} asked to reset ${name}.` })
    if (decision.action === 'hold') return refuse(decision.hold, decision.reset)
    const refusal = gate?.()
    if (refusal !== undefined) return refuse(refusal)
    const before = this.#tracks.getState(guest.id)
    const result = await this.#reset(guest, decision)
    if (result === undefined) return refuse(NOT_RECORDED)
    if (result.outcome === 'failed') {
      // No boot is awaited, so the operator can try again at once.
      const { resetOrderedAt } = before.record
      this.#tracks.update(guest, ({ record }) => ({ ...before, record: { ...record, resetOrderedAt } }))
      return failure(result.code, `${name} could not be reset. ${result.sentence}`)
    }
    const progress = `The VM is being reset. You are needed only if it is not back within ${formatDurationText(ORDERED_BOOT_MS)}.`
    this.#setHungAlert(guest.id, true, progress, { orderFailedMs: 0, ...this.#getAlertFacts(guest) })
    const outcome = isUnresponsive(before) ? 'is being stopped, and will then be started' : 'has been reset'
    return result.outcome === 'done'
      ? { ok: true, code: 'reset', sentence: `${name} ${outcome}.` }
      : failure('unclear', `It is not known whether ${name} was reset. ${result.sentence}`)
  }

  /** Reads the token's privileges and the VM again. A guest that is not reported as hung is not probed. */
  async #checkOrder(guest: GuestModel): Promise<DecisionWithRecord> {
    if (!this.#isReportedHung(guest)) return this.#decideOrder(guest, {})
    const permissions = await this.#deps.watch.permissions(this.#deps.signal)
    if (!permissions.ok) return this.#decideOrder(guest, { error: permissions.sentence })
    const check = await this.#runFinalCheck(guest)
    if (check?.ok) return this.#decideOrder(check.guest, { privileges: permissions.value })
    return this.#decideOrder(guest, { error: check?.sentence ?? `It is no longer on ${guest.node}.` })
  }

  #decideOrder(guest: GuestModel, check: { privileges?: Permissions; error?: string }): DecisionWithRecord {
    const { privileges, error } = check
    const context = this.#getContext(guest, this.#deps.model())
    const { model, state, now } = context
    const collected = collectResetOrderEvidence({ ...context, privileges })
    const unread = error === undefined ? undefined : { code: 'last-look', sentence: error }
    const evidence = { ...collected, blocker: collected.blocker ?? unread }
    const target = this.#deps.toHoldTarget(guest, model)
    return withRecord(decideResetOrder(evidence, findOrderHold(state, target, now)), { evidence, target })
  }

  /** Forgets an order once its VM is back. If it is not back in time, `orderFailedMs` makes its alert ring again. */
  #followOrder(guest: GuestModel, model: ClusterModel): void {
    const guestState = this.#tracks.getState(guest.id)
    const { record } = guestState
    if (record.resetOrderedAt === undefined) return
    if (!this.#isReportedHung(guest))
      return this.#tracks.update(guest, () => ({ ...guestState, record: { ...record, resetOrderedAt: undefined } }))
    const facts = this.#getAlertFacts(guest)
    const orderFailedMs = Math.round(record.resetOrderedAt.wallMs + ORDERED_BOOT_MS)
    if (isBootingAfterOrder(record, model.at) || facts?.orderFailedMs === orderFailedMs) return
    const sentence = words`The reset of ${markGuestWithNode(guest)} has not helped within ${formatDurationText(ORDERED_BOOT_MS)}.`
    const firstStep = words`Open its console: it may be stuck in its boot. ${adviseOnReset(guest, model, guestState)}`
    this.#tracks.report(guest, { code: 'guest-hung', sentence: formatWords(joinWords([sentence, firstStep])) })
    this.#setHungAlert(guest.id, true, sentence, { ...facts, firstStep, orderFailedMs })
  }

  #getAlertFacts({ id }: GuestModel): AlertFacts | undefined {
    return this.#deps.alerts()[toRecordKey('ProxmoxGuestHung', this.#tracks.keyOf(id))]?.raised?.facts
  }

  #isReportedHung({ id }: GuestModel): boolean {
    return isReportedHung(this.#deps.alerts(), this.#tracks.keyOf(id))
  }

  #getContext(guest: GuestModel, model: ClusterModel) {
    const { state, applications, clock } = this.#deps
    const { readiness } = applications.facts()
    return { guest, model, state: state(), readiness, guestStates: this.#tracks.all, now: clock.now() }
  }

  /** Returns undefined while `guests.recover` is off. */
  #decide(guest: GuestModel, model: ClusterModel): DecisionWithRecord | undefined {
    const { recovery, toHoldTarget, findGlobalHold } = this.#deps
    const policy = recovery()
    if (policy === undefined) return undefined
    const evidence = collectResetEvidence({ ...this.#getContext(guest, model), policy })
    const target = toHoldTarget(guest, model)
    return withRecord(decideRecovery(evidence, findGlobalHold(target)), { evidence, target })
  }

  #skipReset(guest: GuestModel, decision: DecisionWithRecord | undefined): void {
    if (decision === undefined) return
    this.#tracks.update(guest, () => decision.monitorState)
    if (decision.action === 'hold') this.#reportBlockedReset(guest, decision.hold, decision.reset)
  }

  #runFinalCheck(guest: GuestModel) {
    let isCurrent = true
    return runFinalCheck(this.#deps, guest, {
      probe: async () => {
        const monitor = this.#tracks.getState(guest.id)
        if (isUnresponsive(monitor)) isCurrent = await this.askUnresponsiveVm(guest, guest.agent === true)
        else if (!isHalted(monitor)) await this.checkLiveness(guest, { isFinal: true })
      },
      sample: async () => {
        if (!isCurrent) return failure('unread', 'Proxmox has not answered about its agent or its pending changes.')
        const sample = await this.#deps.vms.sample(guest)
        if (sample.ok) this.#tracks.applySample(guest, sample.value)
        return sample
      },
    })
  }

  /** Fetches the current state of the cluster and the VM, and resets the VM if a reset is still needed and allowed. */
  async #resetAfterFinalCheck(guest: GuestModel): Promise<void> {
    const check = await this.#runFinalCheck(guest)
    if (check === undefined) return
    if (this.#failedChecks.record(guest.id, !check.ok, this.#deps.clock.now())) return
    if (!check.ok) return this.#reportBlockedReset(guest, { code: 'last-look', sentence: check.sentence })
    const decision = this.#decide(check.guest, this.#deps.model())
    if (decision?.action !== 'reset') return this.#skipReset(guest, decision)
    const result = await this.#reset(guest, decision)
    if (result === undefined) this.#reportBlockedReset(guest, NOT_RECORDED)
  }

  /**
   * Resets the VM, without retrying. A reset that fails or times out may still have taken effect, so it also counts
   * against the daily reset limit. Returns undefined, and sends nothing, if the reset cannot be recorded.
   * A frozen QEMU process is stopped instead, and the stored request makes the starter start its VM.
   */
  async #reset(
    guest: GuestModel,
    { monitorState: stateWithReset, reset }: DecisionWithRecord,
  ): Promise<ActionResult | undefined> {
    const before = this.#tracks.getState(guest.id)
    const signs = this.#describeHang(guest)
    const needsStop = isUnresponsive(before)
    const attempt = needsStop ? this.#withStopRequest(guest, stateWithReset) : stateWithReset
    if (!this.#saveResetAttempt(guest, before, attempt)) return undefined
    const purpose = toPurpose(stateWithReset)
    const resetCountText = `This is reset number ${stateWithReset.record.resets.length} in the last 24 hours.`
    const probesText = hasPanicked(before) ? '' : ' It has also stopped responding to probes.'
    const reasonText = purpose === 'guest-order' ? ' An operator asked for this.' : probesText
    const nowMs = this.#deps.clock.now().wallMs
    const failureCount = listFailureStarts(before.record.outages, nowMs, nowMs).length
    // A failure that is already on record has an alert, which rings for it.
    const isRepeated =
      purpose !== 'guest-order' && !before.record.outages?.isOpen && failureCount >= REPEATED_FAILURE_COUNT
    const repeatText = isRepeated ? ` It has failed ${failureCount} times within a day, so check its log.` : ''
    const sentence = `${formatGuestWithNode(guest)} is hung and is being ${needsStop ? 'stopped and started' : 'reset'}: ${signs}.${reasonText} ${resetCountText}${repeatText}`
    this.#tracks.report(guest, {
      code: 'guest-recovering',
      sentence,
      facts: {
        basis: describeResetBasis(reset),
        ...(purpose === 'guest-order' && { isOrdered: true }),
        ...(isRepeated && { isRepeated }),
      },
      reset,
    })
    this.#failedResumes.delete(guest.id)
    const result = await this.#deps.runAction(purpose, guest, { do: needsStop ? 'stop-vm' : 'reset-vm' })
    if (result.outcome === 'done') {
      this.#tracks.update(guest, ({ record, observations }) => ({
        record: { ...record, counts: { ...record.counts, recovery: record.counts.recovery + 1 } },
        observations,
      }))
      if (isHalted(before)) await this.#resume(guest)
      return result
    }
    const failureMessage = `The reset of ${formatGuestWithNode(guest)} failed or was not confirmed. ${result.sentence}`
    this.#tracks.report(guest, { code: 'guest-recovery-failed', sentence: failureMessage })
    return result
  }

  #withStopRequest({ node }: GuestModel, { record, observations }: GuestMonitorState): GuestMonitorState {
    const model = this.#deps.model()
    const stopRequest = {
      atS: getNodeTimes(model, node).nowS,
      user: model.authId ?? '',
      process: record.run.process,
      isOrdered: record.resetOrderedAt !== undefined,
    }
    return { record: { ...record, stopRequest }, observations }
  }

  #shouldResume(guest: GuestModel): boolean {
    const policy = this.#deps.recovery()
    return shouldResume(guest, this.#tracks.getState(guest.id), policy, this.#deps.clock.now())
  }

  /** Reads the state of a VM again, and resumes the VM if its reset has left it halted. */
  async #resume(guest: GuestModel): Promise<void> {
    const sample = await this.#deps.vms.sample(guest)
    if (!sample.ok) return
    this.#tracks.applySample(guest, sample.value)
    if (!this.#shouldResume(guest)) return
    const result = await this.#deps.runAction(toPurpose(this.#tracks.getState(guest.id)), guest, { do: 'resume-vm' })
    if (result.outcome === 'done' || this.#failedResumes.has(guest.id)) return
    this.#failedResumes.add(guest.id)
    const sentence = `${formatGuestWithNode(guest)} was reset, but could not be resumed. ${result.sentence} If it stays frozen, run \`qm resume ${guest.vmid}\`.`
    this.#tracks.report(guest, { code: 'guest-recovery-failed', sentence })
  }

  #saveResetAttempt(guest: GuestModel, before: GuestMonitorState, stateWithReset: GuestMonitorState): boolean {
    if (!this.#tracks.save()) return false
    this.#tracks.update(guest, () => stateWithReset)
    if (this.#tracks.save()) return true
    this.#tracks.update(guest, () => before)
    return false
  }

  #describeHang({ id }: GuestModel): string {
    if (isUnresponsive(this.#tracks.getState(id))) return 'its QEMU process has stopped responding'
    if (hasPanicked(this.#tracks.getState(id))) return 'QEMU reports that its kernel panicked'
    if (isHalted(this.#tracks.getState(id))) return 'its watchdog device has paused it'
    const inactiveText = formatDurationText(inactiveMs(this.#tracks.getState(id), this.#deps.clock.now()))
    return `its guest agent is not responding and there has been no disk or network activity for ${inactiveText}`
  }

  #reportHangWithoutReset(guest: GuestModel, model: ClusterModel): void {
    const hang = this.#findHangToReport(guest, model)
    if (hang === 'in-boot') return this.#reportHangInBoot(guest)
    const reason = hang && findReportOnlyReason(guest, this.#deps.recovery())
    if (reason === undefined) return
    if (hang === 'usual') this.#reportUsualHang(guest, model, reason)
    else this.#reportFrozenProcess(guest, model, reason)
  }

  #findHangToReport(guest: GuestModel, model: ClusterModel): ReturnType<typeof findReportableHang> {
    const { toHoldTarget, isStallExplained } = this.#deps
    const monitor = this.#tracks.getState(guest.id)
    const { sample, misses = 0 } = monitor.observations
    if (isSilenced(guest) || (misses === 0 && sample?.lock === undefined && !isUnresponsive(monitor))) return undefined
    if (isStallExplainedByCluster(guest, model, sample?.lock) || isStallExplained(toHoldTarget(guest, model))) {
      this.#recordTime(guest, 'reportDeferredAt')
      return undefined
    }
    return findReportableHang(guest, monitor, this.#applications.get(guest), this.#assess(guest))
  }

  #reportUsualHang(guest: GuestModel, model: ClusterModel, reason: Hold): void {
    const blocker = checkOtherHungVms(this.#getContext(guest, model))
    const firstStep = words`Check its storage and its console. ${adviseOnReset(guest, model, this.#tracks.getState(guest.id), blocker)}`
    const sentence = words`${markGuestWithNode(guest)} is hung: ${this.#describeHang(guest)}. ${reason.sentence}`
    this.#raiseHungAlert(guest, { code: reason.code, sentence, firstStep })
  }

  #reportHangInBoot(guest: GuestModel): void {
    const hang = 'in-boot'
    const blocker = findHangBlocker(guest, { hang })?.sentence ?? ''
    const sentence = words`${markGuestWithNode(guest)} is hung: ${this.#describeHang(guest)}. ${blocker}`
    const firstStep = `If it stays hung, run \`qm reset ${guest.vmid}\` on ${guest.node}.`
    this.#raiseHungAlert(guest, { code: hang, sentence, firstStep, hang })
  }

  #reportFrozenProcess(guest: GuestModel, model: ClusterModel, reason: Hold, reset?: RecordedReset): void {
    const context = this.#getContext(guest, model)
    const blocker = checkHaForStop(guest) ?? checkStorageForStop(context) ?? checkOtherHungVms(context)
    const firstStep = adviseOnReset(guest, model, this.#tracks.getState(guest.id), blocker)
    const sentence = words`The QEMU process of ${markGuestWithNode(guest)} is frozen. ${reason.sentence}`
    const hang = PASSING_HOLDS.includes(reason.code) ? 'awaits-reset' : 'of-process'
    this.#raiseHungAlert(guest, { code: `of-process/${reason.code}`, sentence, firstStep, hang }, reset)
  }

  #assess(guest: GuestModel) {
    return this.#applications.getSurroundings().assess(guest)
  }

  #recordTime(guest: GuestModel, field: 'reportDeferredAt' | 'hangEndedAt'): void {
    this.#tracks.update(guest, ({ record, observations }, now) => ({
      record,
      observations: { ...observations, [field]: now },
    }))
  }

  #reportBlockedReset(guest: GuestModel, { code, sentence }: Hold, reset?: RecordedReset): void {
    const model = this.#deps.model()
    const monitor = this.#tracks.getState(guest.id)
    const hang = PASSING_HOLDS.includes(code) ? 'awaits-reset' : undefined
    const reason = `It will not be reset${hang ? ' yet' : ''}. ${sentence} (Reason code: ${code})`
    if (isUnresponsive(monitor)) {
      // A backup can keep a healthy QEMU process from responding, so such a report waits as it does without consent.
      if (this.#findHangToReport(guest, model) === undefined) return
      return this.#reportFrozenProcess(guest, model, { code, sentence: reason }, reset)
    }
    const stallCause = reset && 'stallCause' in reset.evidence ? reset.evidence.stallCause : undefined
    const firstStep = adviseOnReset(guest, model, monitor, stallCause)
    const text = words`${markGuestWithNode(guest)} is hung: ${this.#describeHang(guest)}. ${reason}`
    this.#raiseHungAlert(guest, { code, sentence: text, firstStep, hang }, reset)
  }

  #raiseHungAlert(guest: GuestModel, { code, sentence, firstStep, hang }: HangReport, reset?: RecordedReset): void {
    const { lock } = guest
    const reported = this.#reportedReasons.get(guest.id)
    if (reported?.code === code && reported.lock === lock) return
    // The alert is open, and `#followOrder` reports what becomes of the order.
    if (this.#tracks.getState(guest.id).record.resetOrderedAt !== undefined) return
    if (reported?.code === code) {
      // The text names the lock, and the advice how to remove it.
      this.#reportedReasons.set(guest.id, { ...reported, lock })
      return this.#setHungAlert(guest.id, true, sentence, { ...this.#getAlertFacts(guest), firstStep })
    }
    this.#reportedReasons.set(guest.id, { code, lock, reportedAt: this.#deps.clock.now() })
    const facts =
      reset?.heldBy === 'dry-run' ? { spared: [formatGuestName(guest)], basis: describeResetBasis(reset) } : undefined
    this.#tracks.report(guest, {
      code: 'guest-hung',
      sentence: formatWords(joinWords([sentence, firstStep])),
      facts,
      reset,
    })
    const now = this.#deps.clock.now()
    const outageMs = Math.round(now.wallMs - measureHangMs(this.#tracks.getState(guest.id), now))
    this.#setHungAlert(guest.id, true, sentence, {
      guestTitle: formatGuestName(guest),
      outageMs,
      orderFailedMs: 0,
      firstStep,
      hang,
    })
  }

  /**
   * Resolves the alerts of VMs that are no longer hung. Alerts from a previous process stay open until there is
   * evidence of recovery.
   */
  #resolveRecoveredAlerts(model: ClusterModel): void {
    const prefix = this.#tracks.keyOf('')
    const alertedIds = Object.values(this.#deps.alerts())
      .filter(
        ({ name, subject, raised }) => isAlert(name, 'ProxmoxGuestHung') && raised?.holds && subject.startsWith(prefix),
      )
      .map(({ subject }) => subject.slice(prefix.length))
    for (const id of new Set([...alertedIds, ...this.#reportedReasons.keys()])) {
      if (!this.#isNoLongerHung(id, model)) continue
      this.#reportedReasons.delete(id)
      const guest = model.guests.find((candidate) => candidate.id === id)
      if (guest !== undefined) this.#recordTime(guest, 'hangEndedAt')
      this.#setHungAlert(id, false, this.#describeEndOfHang(id, guest))
    }
  }

  #describeEndOfHang(id: string, guest: GuestModel | undefined): Words {
    if (guest === undefined)
      return `${findHang(this.#deps.alerts(), this.#tracks.keyOf(id))?.guestTitle ?? `VM ${id}`} no longer exists.`
    // The VM may run again before this is sent, so the sentence reports its stop in the past tense.
    const outcome = guest.running === false ? 'was stopped, which ended its hang' : 'is no longer considered hung'
    return words`${markGuest(guest)} ${outcome}.`
  }

  #isNoLongerHung(id: string, { guests, sections }: ClusterModel): boolean {
    const guest = guests.find((candidate) => candidate.id === id)
    if (guest === undefined) return sections.resources?.fresh === true
    const { record, observations } = this.#tracks.getState(id)
    if (record.run.paused === true) return false
    // A stop and a start are the usual cure, and the VM is back only after both.
    if (guest.running === false) return hasStayedStopped(this.#assess(guest), this.#deps.clock.now())
    if (isSilenced(guest) && !this.#hasResetConsent(guest)) return true
    // A boot that gets stuck reads from the disk too.
    if (isSilentSinceReset(record) && record.signs?.kinds.includes('agent')) return false
    if (isAgentAwaited({ record, observations })) return false
    const since = this.#reportedReasons.get(id)?.reportedAt
    return (
      observations.lastAliveAt !== undefined && (since === undefined || elapsedMs(since, observations.lastAliveAt) > 0)
    )
  }

  #setHungAlert(id: string, isFiring: boolean, sentence: Words, facts?: AlertFacts): void {
    this.#deps.dispatch({
      kind: 'observed',
      name: 'ProxmoxGuestHung',
      subject: this.#tracks.keyOf(id),
      holds: isFiring,
      sentence,
      facts,
    })
  }
}
