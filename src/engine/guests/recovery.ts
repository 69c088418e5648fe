import type { AlertFacts } from '../../core/alert-catalog/built-in-types.ts'
import { isAlert } from '../../core/alert-catalog/names.ts'
import { isSilenced } from '../../core/cluster/guest-state.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import type { Hold } from '../../core/codes.ts'
import { formatDurationText, formatGuestName } from '../../core/format.ts'
import {
  endOutageWithoutAgent,
  hasPanicked,
  inactiveMs,
  mayNeedReset,
  type ProbeReplies,
  recordAgentPing,
  recordProbeReplies,
  stalledMs,
} from '../../core/guests/activity.ts'
import { pausedVmAdvice } from '../../core/guests/diagnosis.ts'
import { findReportOnlyReason, isStallExplainedByCluster, shouldReportHang } from '../../core/guests/hang-report.ts'
import { isSilentSinceReset } from '../../core/guests/life-signs.ts'
import {
  collectResetEvidence,
  decideRecovery,
  isExcludedFromRecovery,
  type RecoveryDecision,
  shouldResume,
} from '../../core/guests/recover.ts'
import { describeResetBasis } from '../../core/guests/reset-basis.ts'
import type { GuestMonitorState, RecordedReset } from '../../core/state/features/guests.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import type { GuestMonitorDeps } from './deps.ts'
import { runFinalCheck } from './final-check.ts'
import { formatGuestWithNode, type GuestTracker } from './tracker.ts'

type DecisionWithRecord = RecoveryDecision & { readonly reset: RecordedReset }

/** Resets hung and panicked VMs when the core decides to, and raises an alert for those that stay hung. */
export class GuestRecovery {
  readonly #deps: GuestMonitorDeps
  readonly #tracks: GuestTracker
  /** The most recently reported reason for not resetting a hung VM, keyed by VM ID. */
  readonly #reportedReasons = new Map<string, { readonly code: string; readonly reportedAt: Instant }>()
  /** The IDs of the VMs for which a failed resume has been reported since their last reset. */
  readonly #failedResumes = new Set<string>()

  constructor(deps: GuestMonitorDeps, tracks: GuestTracker) {
    this.#deps = deps
    this.#tracks = tracks
  }

  /**
   * Pings the agent and probes the guest. Returns whether the agent responded, or undefined if it could not be queried.
   * A VM that may not be reset is probed only after its agent has missed a ping.
   */
  async checkLiveness(guest: GuestModel): Promise<boolean | undefined> {
    const { vms, probe, recovery } = this.#deps
    const policy = recovery()
    const { record, observations } = this.#tracks.getState(guest.id)
    const probeGuest = () => probe(guest, record.run.answeredAt ?? [])
    const usedToRespond = record.run.agentAnswered === true
    const probesAtOnce = this.#hasResetConsent(guest) || (usedToRespond && (observations.misses ?? 0) > 0)
    const [ping, earlyReplies] = await Promise.all([vms.ping(guest), probesAtOnce ? probeGuest() : undefined])
    const agentResponded = ping.ok || ping.code === 'agent-no-reply' ? ping.ok : undefined
    const replies = earlyReplies ?? (usedToRespond && agentResponded === false ? await probeGuest() : undefined)
    this.#tracks.update(guest, (guestState, now) => {
      const pinged = recordAgentPing(guestState, agentResponded, policy, now)
      return replies === undefined ? pinged : recordProbeReplies(pinged, replies, now)
    })
    if (agentResponded === true && replies?.responded.length === 0) await this.#probeNewAddresses(guest, replies)
    return agentResponded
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
    const model = this.#deps.model()
    const policy = this.#deps.recovery()
    for (const guest of model.guests) {
      const guestState = this.#tracks.getState(guest.id)
      if (guestState.record.run.paused === true) {
        this.#raiseHungAlert(guest, 'watchdog', `${formatGuestWithNode(guest)} hangs. ${pausedVmAdvice(guest.vmid)}`)
      } else if (mayNeedReset(guestState, model.at)) {
        const decision = this.#decide(guest, model)
        if (decision?.action === 'reset') await this.#resetAfterFinalCheck(guest)
        else this.#skipReset(guest, decision)
        if (decision === undefined || decision.action === 'nothing') this.#reportHangWithoutReset(guest, model)
      } else if (this.#shouldResume(guest)) {
        await this.#resume(guest)
      } else if (policy !== undefined && guestState.record.outageResets > 0) {
        this.#tracks.update(guest, (current) => endOutageWithoutAgent(current, policy))
      }
    }
    this.#resolveRecoveredAlerts(model)
  }

  /** Returns undefined while `guests.recover` is off. */
  #decide(guest: GuestModel, model: ClusterModel): DecisionWithRecord | undefined {
    const { recovery, toHoldTarget, findGlobalHold, clock } = this.#deps
    const policy = recovery()
    if (policy === undefined) return undefined
    const evidence = collectResetEvidence({ guest, model, policy, guestStates: this.#tracks.all, now: clock.now() })
    const target = toHoldTarget(guest, model)
    const decision = decideRecovery(evidence, findGlobalHold(target))
    const heldBy = decision.action === 'hold' ? decision.hold.code : undefined
    return { ...decision, reset: { evidence, target, heldBy } }
  }

  #skipReset(guest: GuestModel, decision: DecisionWithRecord | undefined): void {
    if (decision === undefined) return
    this.#tracks.update(guest, () => decision.monitorState)
    if (decision.action === 'hold') this.#reportBlockedReset(guest, decision.hold, decision.reset)
  }

  /** Fetches the current state of the cluster and the VM, and resets the VM if a reset is still needed and allowed. */
  async #resetAfterFinalCheck(guest: GuestModel): Promise<void> {
    const check = await runFinalCheck(this.#deps, guest, {
      probe: async () => {
        if (!hasPanicked(this.#tracks.getState(guest.id))) await this.checkLiveness(guest)
      },
      sample: async () => {
        const sample = await this.#deps.vms.sample(guest)
        if (sample.ok) this.#tracks.applySample(guest, sample.value)
        return sample
      },
    })
    if (check === undefined) return
    if (!check.ok) return this.#reportBlockedReset(guest, { code: 'last-look', sentence: check.sentence })
    const decision = this.#decide(check.guest, this.#deps.model())
    return decision?.action === 'reset' ? this.#reset(guest, decision) : this.#skipReset(guest, decision)
  }

  /**
   * Resets the VM, without retrying. A reset that fails or times out may still have taken effect, so it also counts
   * against the daily reset limit.
   */
  async #reset(guest: GuestModel, { monitorState: stateWithReset, reset }: DecisionWithRecord): Promise<void> {
    const before = this.#tracks.getState(guest.id)
    const signs = this.#describeHang(guest)
    if (!this.#saveResetAttempt(guest, before, stateWithReset)) {
      return this.#reportBlockedReset(guest, {
        code: 'store-unavailable',
        sentence: 'The reset could not be recorded on disk.',
      })
    }
    const resetCountText = `This is reset number ${stateWithReset.record.resets.length} in the last 24 hours.`
    const probesText = hasPanicked(before) ? '' : ' It has also stopped responding to probes.'
    const sentence = `${formatGuestWithNode(guest)} is hung and is being reset: ${signs}.${probesText} ${resetCountText}`
    this.#tracks.report(guest, {
      code: 'guest-recovering',
      sentence,
      facts: { basis: describeResetBasis(reset) },
      reset,
    })
    this.#failedResumes.delete(guest.id)
    const result = await this.#deps.runAction('guest-recovery', guest, { do: 'reset-vm' })
    if (result.outcome === 'done') {
      this.#tracks.update(guest, ({ record, observations }) => ({
        record: { ...record, counts: { ...record.counts, recovery: record.counts.recovery + 1 } },
        observations,
      }))
      if (hasPanicked(before)) await this.#resume(guest)
      return
    }
    const failureMessage = `The reset of ${formatGuestWithNode(guest)} failed or was not confirmed. ${result.sentence}`
    this.#tracks.report(guest, { code: 'guest-recovery-failed', sentence: failureMessage })
  }

  #shouldResume(guest: GuestModel): boolean {
    const policy = this.#deps.recovery()
    return policy !== undefined && shouldResume(guest, this.#tracks.getState(guest.id), policy, this.#deps.clock.now())
  }

  /** Reads the state of a VM again, and resumes the VM if its reset has left it halted. */
  async #resume(guest: GuestModel): Promise<void> {
    const sample = await this.#deps.vms.sample(guest)
    if (!sample.ok) return
    this.#tracks.applySample(guest, sample.value)
    if (!this.#shouldResume(guest)) return
    const result = await this.#deps.runAction('guest-recovery', guest, { do: 'resume-vm' })
    if (result.outcome === 'done' || this.#failedResumes.has(guest.id)) return
    this.#failedResumes.add(guest.id)
    const sentence = `${formatGuestWithNode(guest)} was reset, but could not be resumed. ${result.sentence} If it stays frozen, run qm resume ${guest.vmid}.`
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
    if (hasPanicked(this.#tracks.getState(id))) return 'QEMU reports that its kernel panicked'
    const inactiveText = formatDurationText(inactiveMs(this.#tracks.getState(id), this.#deps.clock.now()))
    return `its guest agent is not responding and there has been no disk or network activity for ${inactiveText}`
  }

  #reportHangWithoutReset(guest: GuestModel, model: ClusterModel): void {
    const { recovery, toHoldTarget, isStallExplained } = this.#deps
    const { sample, misses = 0 } = this.#tracks.getState(guest.id).observations
    const reason = findReportOnlyReason(guest, recovery())
    if (reason === undefined || (misses === 0 && sample?.lock === undefined)) return
    if (isStallExplainedByCluster(guest, model, sample?.lock) || isStallExplained(toHoldTarget(guest, model))) {
      this.#recordTime(guest, 'reportDeferredAt')
    } else if (shouldReportHang(this.#tracks.getState(guest.id))) {
      const unlock = guest.lock === undefined ? '' : `qm unlock ${guest.vmid} && `
      const advice = `Check its storage and its console. If it stays hung, run \`${unlock}qm reset ${guest.vmid}\` on ${guest.node}.`
      const sentence = `${formatGuestWithNode(guest)} is hung: ${this.#describeHang(guest)}. ${reason.sentence} ${advice}`
      this.#raiseHungAlert(guest, reason.code, sentence)
    }
  }

  #recordTime(guest: GuestModel, field: 'reportDeferredAt' | 'hangEndedAt'): void {
    this.#tracks.update(guest, ({ record, observations }, now) => ({
      record,
      observations: { ...observations, [field]: now },
    }))
  }

  #reportBlockedReset(guest: GuestModel, { code, sentence }: Hold, reset?: RecordedReset): void {
    const advice = hasPanicked(this.#tracks.getState(guest.id))
      ? ` To restart it, run \`qm reset ${guest.vmid} && qm resume ${guest.vmid}\`.`
      : ''
    this.#raiseHungAlert(
      guest,
      code,
      `${formatGuestWithNode(guest)} is hung: ${this.#describeHang(guest)}. It will not be reset. ${sentence}${advice} (Reason code: ${code})`,
      reset,
    )
  }

  #raiseHungAlert(guest: GuestModel, code: string, sentence: string, reset?: RecordedReset): void {
    if (this.#reportedReasons.get(guest.id)?.code === code) return
    this.#reportedReasons.set(guest.id, { code, reportedAt: this.#deps.clock.now() })
    const facts =
      reset?.heldBy === 'dry-run' ? { spared: [formatGuestName(guest)], basis: describeResetBasis(reset) } : undefined
    this.#tracks.report(guest, { code: 'guest-hung', sentence, facts, reset })
    const now = this.#deps.clock.now()
    const outageMs = Math.round(now.wallMs - stalledMs(this.#tracks.getState(guest.id), now))
    this.#setHungAlert(guest.id, true, sentence, { guestTitle: formatGuestName(guest), outageMs })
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
      this.#setHungAlert(
        id,
        false,
        `VM ${guest === undefined ? id : formatGuestName(guest)} is no longer considered hung.`,
      )
    }
  }

  #isNoLongerHung(id: string, { guests, sections }: ClusterModel): boolean {
    const guest = guests.find((candidate) => candidate.id === id)
    if (guest === undefined) return sections.resources?.fresh === true
    const { record, observations } = this.#tracks.getState(id)
    if (record.run.paused === true) return false
    if (observations.sample?.state === 'stopped') return true
    if (isSilenced(guest) && !this.#hasResetConsent(guest)) return true
    // A boot that gets stuck reads from the disk too.
    if (isSilentSinceReset(record) && record.signs?.kinds.includes('agent')) return false
    const since = this.#reportedReasons.get(id)?.reportedAt
    return (
      observations.lastAliveAt !== undefined && (since === undefined || elapsedMs(since, observations.lastAliveAt) > 0)
    )
  }

  #setHungAlert(id: string, isFiring: boolean, sentence: string, facts?: AlertFacts): void {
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
