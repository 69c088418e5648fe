import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { isRunning, taskOnGuest } from '../../core/cluster/tasks.ts'
import type { Hold } from '../../core/codes.ts'
import { pausedVmAdvice } from '../../core/guests/diagnosis.ts'
import { decideRecovery, isExcludedFromRecovery, type RecoveryDecision } from '../../core/guests/recover.ts'
import { inactiveMs, isPossiblyHung, recordAgentPing, recordProbeReplies } from '../../core/guests/signs.ts'
import { durationText } from '../../core/phrase.ts'
import type { GuestMonitorState } from '../../core/state/features/guests.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { GuestParts } from './parts.ts'
import { type GuestTracker, guestOnNode } from './tracks.ts'

/** If the last check before a VM reset takes longer than this, its result is considered stale. */
const FINAL_CHECK_LIMIT_MS = 30_000
const TASK_LOOKBACK_S = 3_600

/** Resets hung VMs when the core decides to, and raises an alert for those that stay hung. */
export class GuestRecovery {
  readonly #parts: GuestParts
  readonly #tracks: GuestTracker
  /** The last reported reason why each hung VM was not reset. */
  readonly #reported = new Map<string, { readonly code: string; readonly at: At }>()

  constructor(parts: GuestParts, tracks: GuestTracker) {
    this.#parts = parts
    this.#tracks = tracks
  }

  /**
   * Pings the agent and probes the guest. Returns whether the agent responded, or undefined if it could not be queried.
   */
  async checkLiveness(guest: GuestModel): Promise<boolean | undefined> {
    const { vms, probe, recovery } = this.#parts
    const policy = recovery()
    if (policy === undefined) return undefined
    const known = this.#tracks.of(guest.id).record.run.answeredAt ?? []
    const [ping, replies] = await Promise.all([vms.ping(guest), probe(guest, known)])
    const answered = ping.ok || ping.code === 'agent-no-reply' ? ping.ok : undefined
    this.#tracks.update(guest, (track, now) =>
      recordProbeReplies(recordAgentPing(track, answered, policy, now), replies, now),
    )
    return answered
  }

  async step(): Promise<void> {
    const model = this.#parts.model()
    for (const guest of model.guests) {
      const track = this.#tracks.of(guest.id)
      if (track.record.run.paused === true) {
        this.#raiseHungAlert(guest, 'watchdog', `${guestOnNode(guest)} hangs. ${pausedVmAdvice(guest.vmid)}`)
      } else if (isPossiblyHung(track, model.at)) {
        const decision = this.#decide(guest, model)
        if (decision.do === 'reset') await this.#resetAfterFinalCheck(guest)
        else this.#skipReset(guest, decision)
      }
    }
    this.#resolveRecoveredAlerts(model)
  }

  #decide(guest: GuestModel, model: ClusterModel): RecoveryDecision {
    const { recovery, siteHold, clock } = this.#parts
    const policy = recovery()
    if (policy === undefined) return { do: 'nothing', track: this.#tracks.of(guest.id) }
    return decideRecovery({ guest, model, policy, tracks: this.#tracks.all, site: siteHold(guest), now: clock.now() })
  }

  #skipReset(guest: GuestModel, decision: RecoveryDecision): void {
    this.#tracks.update(guest, () => decision.track)
    if (decision.do === 'hold') this.#reportBlockedReset(guest, decision.hold)
  }

  /** Rereads all state and repeats the decision immediately before a reset. */
  async #resetAfterFinalCheck(guest: GuestModel): Promise<void> {
    const { watch, vms, clock, signal } = this.#parts
    const unsure = (sentence: string) => this.#reportBlockedReset(guest, { code: 'last-look', sentence })
    await watch.refresh(['status', 'resources', 'tasks', 'storage', 'ha'])
    const began = clock.now()
    await this.checkLiveness(guest)
    const look = await watch.lookAtGuest(
      guest.id,
      guest.node,
      Math.floor(began.wallMs / 1000) - TASK_LOOKBACK_S,
      signal,
    )
    const sample = await vms.sample(guest)
    if (signal.aborted) return
    if (!look.ok) return unsure(look.sentence)
    if (!sample.ok) return unsure(sample.sentence)
    const { config, tasks } = look.value
    if (tasks === undefined) return unsure(`Could not fetch the task list from ${guest.node}.`)
    if (elapsedMs(began, clock.now()) > FINAL_CHECK_LIMIT_MS) return unsure(`${guest.node} is responding too slowly.`)
    this.#tracks.applySample(guest, sample.value)
    const model = this.#parts.model()
    const listed = model.guests.find(({ id, node }) => id === guest.id && node === guest.node)
    if (listed === undefined) return
    const task = listed.task ?? taskOnGuest(tasks.filter(isRunning), guest.vmid, guest.node)
    const decision = this.#decide({ ...listed, task, needs: config.storages }, model)
    return decision.do === 'reset' ? this.#reset(guest, decision.track) : this.#skipReset(guest, decision)
  }

  /**
   * Sends the reset exactly once. A reset that fails or times out may still have taken effect, so it counts against the
   * daily limit.
   */
  async #reset(guest: GuestModel, charged: GuestMonitorState): Promise<void> {
    const before = this.#tracks.of(guest.id)
    const signs = this.#describeHang(guest)
    if (!this.#saveResetAttempt(guest, before, charged)) {
      return this.#reportBlockedReset(guest, {
        code: 'store-unavailable',
        sentence: 'The reset could not be recorded on disk.',
      })
    }
    const today = `This is reset number ${charged.record.resets.length} in the last 24 hours.`
    const sentence = `${guestOnNode(guest)} is hung and is being reset: ${signs}, and it no longer responds to probes. ${today}`
    this.#tracks.report(guest, { code: 'guest-recovering', sentence })
    const result = await this.#parts.act('guest-recovery', guest, { do: 'reset-vm' })
    if (result.outcome === 'done') {
      this.#tracks.update(guest, ({ record, signs }) => ({
        record: { ...record, counts: { ...record.counts, recovery: record.counts.recovery + 1 } },
        signs,
      }))
      return
    }
    const failed = `The reset of ${guestOnNode(guest)} failed or was not confirmed. ${result.sentence}`
    this.#tracks.report(guest, { code: 'guest-recovery-failed', sentence: failed })
  }

  #saveResetAttempt(guest: GuestModel, before: GuestMonitorState, charged: GuestMonitorState): boolean {
    if (!this.#tracks.save()) return false
    this.#tracks.update(guest, () => charged)
    if (this.#tracks.save()) return true
    this.#tracks.update(guest, () => before)
    return false
  }

  #describeHang({ id }: GuestModel): string {
    const still = durationText(inactiveMs(this.#tracks.of(id), this.#parts.clock.now()))
    return `its agent is not responding, it has had no disk or network activity for ${still}`
  }

  #reportBlockedReset(guest: GuestModel, { code, sentence }: Hold): void {
    this.#raiseHungAlert(
      guest,
      code,
      `${guestOnNode(guest)} is hung: ${this.#describeHang(guest)}. It will not be reset. ${sentence} (Reason code: ${code})`,
    )
  }

  #raiseHungAlert(guest: GuestModel, code: string, sentence: string): void {
    if (this.#reported.get(guest.id)?.code === code) return
    this.#reported.set(guest.id, { code, at: this.#parts.clock.now() })
    this.#tracks.report(guest, { code: 'guest-hung', sentence })
    this.#setHungAlert(guest.id, true, sentence)
  }

  /**
   * Resolves the alerts of VMs that are no longer hung. Alerts from a previous process stay open until there is
   * evidence of recovery.
   */
  #resolveRecoveredAlerts(model: ClusterModel): void {
    const prefix = this.#tracks.keyOf('')
    const open = Object.values(this.#parts.alerts())
      .filter(({ name, subject, raised }) => name === 'ProxmoxGuestHung' && raised?.holds && subject.startsWith(prefix))
      .map(({ subject }) => subject.slice(prefix.length))
    for (const id of new Set([...open, ...this.#reported.keys()])) {
      if (!this.#isNoLongerHung(id, model)) continue
      this.#reported.delete(id)
      this.#setHungAlert(id, false, '')
    }
  }

  #isNoLongerHung(id: string, { guests, sections }: ClusterModel): boolean {
    const guest = guests.find((each) => each.id === id)
    if (guest === undefined) return sections.resources?.fresh === true
    const { record, signs } = this.#tracks.of(id)
    if (record.run.paused === true) return false
    if (this.#parts.recovery() === undefined || isExcludedFromRecovery(guest) || signs.sample?.state === 'stopped')
      return true
    const since = this.#reported.get(id)?.at
    return signs.aliveAt !== undefined && (since === undefined || elapsedMs(since, signs.aliveAt) > 0)
  }

  #setHungAlert(id: string, holds: boolean, sentence: string): void {
    this.#parts.feed({ kind: 'observed', name: 'ProxmoxGuestHung', subject: this.#tracks.keyOf(id), holds, sentence })
  }
}
