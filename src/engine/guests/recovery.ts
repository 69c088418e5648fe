import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { findGuestTask, isRunning } from '../../core/cluster/tasks.ts'
import type { Hold } from '../../core/codes.ts'
import { formatDurationText, formatGuestName } from '../../core/format.ts'
import { inactiveMs, isPossiblyHung, recordAgentPing, recordProbeReplies } from '../../core/guests/activity.ts'
import { pausedVmAdvice } from '../../core/guests/diagnosis.ts'
import { decideRecovery, isExcludedFromRecovery, type RecoveryDecision } from '../../core/guests/recover.ts'
import type { GuestMonitorState } from '../../core/state/features/guests.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import type { GuestMonitorDeps } from './deps.ts'
import { formatGuestWithNode, type GuestTracker } from './tracker.ts'

/** If the last check before a VM reset takes longer than this, its result is considered stale. */
const FINAL_CHECK_LIMIT_MS = 30_000
const TASK_LOOKBACK_S = 3_600

/** Resets hung VMs when the core decides to, and raises an alert for those that stay hung. */
export class GuestRecovery {
  readonly #deps: GuestMonitorDeps
  readonly #tracks: GuestTracker
  /** The most recently reported reason for not resetting a hung VM, keyed by VM ID. */
  readonly #reportedReasons = new Map<string, { readonly code: string; readonly reportedAt: Instant }>()

  constructor(deps: GuestMonitorDeps, tracks: GuestTracker) {
    this.#deps = deps
    this.#tracks = tracks
  }

  /**
   * Pings the agent and probes the guest. Returns whether the agent responded, or undefined if it could not be queried.
   */
  async checkLiveness(guest: GuestModel): Promise<boolean | undefined> {
    const { vms, probe, recovery } = this.#deps
    const policy = recovery()
    if (policy === undefined) return undefined
    const knownAddresses = this.#tracks.getState(guest.id).record.run.answeredAt ?? []
    const [ping, replies] = await Promise.all([vms.ping(guest), probe(guest, knownAddresses)])
    const agentResponded = ping.ok || ping.code === 'agent-no-reply' ? ping.ok : undefined
    this.#tracks.update(guest, (guestState, now) =>
      recordProbeReplies(recordAgentPing(guestState, agentResponded, policy, now), replies, now),
    )
    return agentResponded
  }

  async step(): Promise<void> {
    const model = this.#deps.model()
    for (const guest of model.guests) {
      const guestState = this.#tracks.getState(guest.id)
      if (guestState.record.run.paused === true) {
        this.#raiseHungAlert(guest, 'watchdog', `${formatGuestWithNode(guest)} hangs. ${pausedVmAdvice(guest.vmid)}`)
      } else if (isPossiblyHung(guestState, model.at)) {
        const decision = this.#decide(guest, model)
        if (decision.action === 'reset') await this.#resetAfterFinalCheck(guest)
        else this.#skipReset(guest, decision)
      }
    }
    this.#resolveRecoveredAlerts(model)
  }

  #decide(guest: GuestModel, model: ClusterModel): RecoveryDecision {
    const { recovery, findGlobalHold, clock } = this.#deps
    const policy = recovery()
    if (policy === undefined) return { action: 'nothing', monitorState: this.#tracks.getState(guest.id) }
    return decideRecovery({
      guest,
      model,
      policy,
      guestStates: this.#tracks.all,
      globalHold: findGlobalHold(guest),
      now: clock.now(),
    })
  }

  #skipReset(guest: GuestModel, decision: RecoveryDecision): void {
    this.#tracks.update(guest, () => decision.monitorState)
    if (decision.action === 'hold') this.#reportBlockedReset(guest, decision.hold)
  }

  /** Fetches the current state of the cluster and the VM, and resets the VM if a reset is still needed and allowed. */
  async #resetAfterFinalCheck(guest: GuestModel): Promise<void> {
    const { watch, vms, clock, signal } = this.#deps
    const reportCheckFailure = (sentence: string) => this.#reportBlockedReset(guest, { code: 'last-look', sentence })
    await watch.refresh(['status', 'resources', 'tasks', 'storage', 'ha'])
    const startedAt = clock.now()
    await this.checkLiveness(guest)
    const inspection = await watch.inspectGuest(
      guest.id,
      guest.node,
      Math.floor(startedAt.wallMs / 1000) - TASK_LOOKBACK_S,
      signal,
    )
    const sample = await vms.sample(guest)
    if (signal.aborted) return
    if (!inspection.ok) return reportCheckFailure(inspection.sentence)
    if (!sample.ok) return reportCheckFailure(sample.sentence)
    const { config, tasks } = inspection.value
    if (tasks === undefined) return reportCheckFailure(`Could not fetch the task list from ${guest.node}.`)
    if (elapsedMs(startedAt, clock.now()) > FINAL_CHECK_LIMIT_MS)
      return reportCheckFailure(`${guest.node} is responding too slowly.`)
    this.#tracks.applySample(guest, sample.value)
    const model = this.#deps.model()
    const currentGuest = model.guests.find(({ id, node }) => id === guest.id && node === guest.node)
    if (currentGuest === undefined) return
    const task = currentGuest.task ?? findGuestTask(tasks.filter(isRunning), guest.vmid, guest.node)
    const decision = this.#decide({ ...currentGuest, task, needs: config.storages }, model)
    return decision.action === 'reset' ? this.#reset(guest, decision.monitorState) : this.#skipReset(guest, decision)
  }

  /**
   * Resets the VM, without retrying. A reset that fails or times out may still have taken effect, so it also counts
   * against the daily reset limit.
   */
  async #reset(guest: GuestModel, stateWithReset: GuestMonitorState): Promise<void> {
    const before = this.#tracks.getState(guest.id)
    const signs = this.#describeHang(guest)
    if (!this.#saveResetAttempt(guest, before, stateWithReset)) {
      return this.#reportBlockedReset(guest, {
        code: 'store-unavailable',
        sentence: 'The reset could not be recorded on disk.',
      })
    }
    const resetCountText = `This is reset number ${stateWithReset.record.resets.length} in the last 24 hours.`
    const sentence = `${formatGuestWithNode(guest)} is hung and is being reset: ${signs}. It has also stopped responding to probes. ${resetCountText}`
    this.#tracks.report(guest, { code: 'guest-recovering', sentence })
    const result = await this.#deps.runAction('guest-recovery', guest, { do: 'reset-vm' })
    if (result.outcome === 'done') {
      this.#tracks.update(guest, ({ record, observations }) => ({
        record: { ...record, counts: { ...record.counts, recovery: record.counts.recovery + 1 } },
        observations,
      }))
      return
    }
    const failureMessage = `The reset of ${formatGuestWithNode(guest)} failed or was not confirmed. ${result.sentence}`
    this.#tracks.report(guest, { code: 'guest-recovery-failed', sentence: failureMessage })
  }

  #saveResetAttempt(guest: GuestModel, before: GuestMonitorState, stateWithReset: GuestMonitorState): boolean {
    if (!this.#tracks.save()) return false
    this.#tracks.update(guest, () => stateWithReset)
    if (this.#tracks.save()) return true
    this.#tracks.update(guest, () => before)
    return false
  }

  #describeHang({ id }: GuestModel): string {
    const inactiveText = formatDurationText(inactiveMs(this.#tracks.getState(id), this.#deps.clock.now()))
    return `its guest agent is not responding and there has been no disk or network activity for ${inactiveText}`
  }

  #reportBlockedReset(guest: GuestModel, { code, sentence }: Hold): void {
    this.#raiseHungAlert(
      guest,
      code,
      `${formatGuestWithNode(guest)} is hung: ${this.#describeHang(guest)}. It will not be reset. ${sentence} (Reason code: ${code})`,
    )
  }

  #raiseHungAlert(guest: GuestModel, code: string, sentence: string): void {
    if (this.#reportedReasons.get(guest.id)?.code === code) return
    this.#reportedReasons.set(guest.id, { code, reportedAt: this.#deps.clock.now() })
    const facts = code === 'dry-run' ? { facts: { spared: [formatGuestName(guest)] } } : {}
    this.#tracks.report(guest, { code: 'guest-hung', sentence, ...facts })
    this.#setHungAlert(guest.id, true, sentence, formatGuestName(guest))
  }

  /**
   * Resolves the alerts of VMs that are no longer hung. Alerts from a previous process stay open until there is
   * evidence of recovery.
   */
  #resolveRecoveredAlerts(model: ClusterModel): void {
    const prefix = this.#tracks.keyOf('')
    const alertedIds = Object.values(this.#deps.alerts())
      .filter(({ name, subject, raised }) => name === 'ProxmoxGuestHung' && raised?.holds && subject.startsWith(prefix))
      .map(({ subject }) => subject.slice(prefix.length))
    for (const id of new Set([...alertedIds, ...this.#reportedReasons.keys()])) {
      if (!this.#isNoLongerHung(id, model)) continue
      this.#reportedReasons.delete(id)
      this.#setHungAlert(id, false, '')
    }
  }

  #isNoLongerHung(id: string, { guests, sections }: ClusterModel): boolean {
    const guest = guests.find((candidate) => candidate.id === id)
    if (guest === undefined) return sections.resources?.fresh === true
    const { record, observations } = this.#tracks.getState(id)
    if (record.run.paused === true) return false
    if (
      this.#deps.recovery() === undefined ||
      isExcludedFromRecovery(guest) ||
      observations.sample?.state === 'stopped'
    )
      return true
    const since = this.#reportedReasons.get(id)?.reportedAt
    return (
      observations.lastAliveAt !== undefined && (since === undefined || elapsedMs(since, observations.lastAliveAt) > 0)
    )
  }

  #setHungAlert(id: string, isFiring: boolean, sentence: string, guestTitle?: string): void {
    this.#deps.dispatch({
      kind: 'observed',
      name: 'ProxmoxGuestHung',
      subject: this.#tracks.keyOf(id),
      holds: isFiring,
      sentence,
      facts: { guestTitle },
    })
  }
}
