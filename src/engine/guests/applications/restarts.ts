import type { GuestModel } from '../../../core/cluster/model-types.ts'
import { getNodeTimes } from '../../../core/cluster/node-times.ts'
import type { Hold } from '../../../core/codes.ts'
import { formatGuestName } from '../../../core/format.ts'
import type { Surroundings } from '../../../core/guests/applications/excuses.ts'
import { findRebootToStop, getRebootTimeoutS, isRebootOutstanding } from '../../../core/guests/applications/reboot.ts'
import { decideRestart, type RestartDecision } from '../../../core/guests/applications/restart.ts'
import {
  collectRestartEvidence,
  listRecentRestarts,
  mayRestart,
  type RestartContext,
} from '../../../core/guests/applications/restart-evidence.ts'
import { describeResetBasis } from '../../../core/guests/reset-basis.ts'
import type { ApplicationRestart } from '../../../core/state/features/applications.ts'
import type { RecordedReset } from '../../../core/state/features/guests.ts'
import type { GuestMonitorDeps } from '../deps.ts'
import { runFinalCheck } from '../final-check.ts'
import { formatGuestWithNode, type GuestTracker } from '../tracker.ts'
import type { ApplicationChecker } from './checker.ts'
import type { ApplicationTracker } from './tracker.ts'

type DecisionWithRecord = RestartDecision & { readonly reset: RecordedReset }

/** Announces and requests the restarts that the core decides on. They have the holds and the last check of a reset. */
export class ApplicationRestarts {
  readonly #deps: GuestMonitorDeps
  readonly #tracker: ApplicationTracker
  readonly #checker: ApplicationChecker
  readonly #vms: GuestTracker

  constructor(deps: GuestMonitorDeps, tracker: ApplicationTracker, checker: ApplicationChecker, vms: GuestTracker) {
    this.#deps = deps
    this.#tracker = tracker
    this.#checker = checker
    this.#vms = vms
  }

  /** All guests are decided before any request is sent, so that no alert rings for one whose restart is about to be announced. */
  async step(guests: readonly GuestModel[], surroundings: Surroundings): Promise<void> {
    const due: GuestModel[] = []
    let context: RestartContext | undefined
    for (const guest of guests.filter((each) => this.#needsDecision(each))) {
      context ??= this.#tracker.createRestartContext(surroundings)
      const decision = this.#decide(guest, context)
      if (decision.action === 'restart') due.push(guest)
      else this.#record(guest, decision)
    }
    for (const guest of guests) await this.#followReboot(guest, surroundings)
    for (const guest of due) await this.#restartAfterFinalCheck(guest)
  }

  #needsDecision(guest: GuestModel): boolean {
    const watched = this.#tracker.get(guest)
    const { record, observations } = watched
    return (record.restart ?? observations.restartHold) !== undefined || (record.down.length > 0 && mayRestart(watched))
  }

  #decide(guest: GuestModel, context: RestartContext, finalCheckFailure?: Hold): DecisionWithRecord {
    const { applications, findGlobalHold } = this.#deps
    const watched = this.#tracker.get(guest)
    const announcement = applications.readAnnouncement(guest, watched.record)
    const collected = collectRestartEvidence(watched, { ...context, announcement })
    const evidence = { ...collected, blocker: collected.blocker ?? finalCheckFailure }
    const target = context.toHoldTarget(guest)
    const decision = decideRestart(evidence, findGlobalHold(target))
    return { ...decision, reset: { evidence, target, heldBy: 'hold' in decision ? decision.hold.code : undefined } }
  }

  #record(guest: GuestModel, decision: DecisionWithRecord): void {
    const { record, observations, now } = this.#tracker.get(guest)
    const restartHold = 'hold' in decision ? decision.hold : undefined
    if (restartHold !== undefined && restartHold.code !== observations.restartHold?.code)
      this.#reportHold(guest, restartHold, decision.reset)
    this.#tracker.observe(guest, { restartHold })
    switch (decision.action) {
      case 'announce': {
        const outageMs = Math.max(...record.down.map((down) => down.outageMs))
        const restart = { stage: 'announced', at: now, announcedMs: Math.floor(now.wallMs), outageMs } as const
        return this.#tracker.update(guest, { restart })
      }
      case 'cancel':
        this.#tracker.update(guest, { restart: this.#toStage(guest, 'cancelled') })
        return this.#vms.report(guest, {
          code: 'guest-not-restarted',
          sentence: `The restart of ${formatGuestWithNode(guest)} was cancelled, because its alert was acknowledged or silenced.`,
        })
      case 'fail':
        return this.#fail(guest, decision.sentence)
      case 'withdraw':
      case 'end':
        return this.#tracker.update(guest, { restart: undefined })
    }
  }

  #reportHold(guest: GuestModel, { code, sentence }: Hold, reset: RecordedReset): void {
    this.#vms.report(guest, {
      code: 'guest-not-restarted',
      sentence: `${formatGuestWithNode(guest)} has a dead application, and is not being restarted. ${sentence}`,
      facts: code === 'dry-run' ? { spared: [formatGuestName(guest)], basis: describeResetBasis(reset) } : undefined,
      reset,
    })
  }

  async #restartAfterFinalCheck(guest: GuestModel): Promise<void> {
    const check = await runFinalCheck(this.#deps, guest, { probe: () => this.#checker.recheck(guest) })
    if (check === undefined) return
    const context = this.#tracker.createRestartContext(this.#tracker.getSurroundings())
    const decision = check.ok
      ? this.#decide(check.guest, context)
      : this.#decide(guest, context, { code: 'last-look', sentence: check.sentence })
    if (decision.action === 'restart') await this.#restart(guest, decision.reset, context)
    // Only the final check sees this hold, so the restart would be announced and withdrawn again and again.
    else if (decision.action === 'withdraw') this.#fail(guest, `The guest was not restarted. ${decision.hold.sentence}`)
    else this.#record(guest, decision)
  }

  /** Records the guest as wanted, and requests one reboot. A request that times out may still have taken effect. */
  async #restart(guest: GuestModel, reset: RecordedReset, { model }: Surroundings): Promise<void> {
    const watched = this.#tracker.get(guest)
    const isCommitted = this.#tracker.commit(guest, {
      restart: this.#toStage(guest, 'sent'),
      restarts: [...listRecentRestarts(watched), watched.now],
      rebootRequestedS: getNodeTimes(model, guest.node).nowS,
    })
    if (!isCommitted)
      return this.#fail(guest, 'The guest was not restarted, because that could not be recorded on disk.')
    this.#vms.report(guest, {
      code: 'guest-restarting',
      sentence: `${formatGuestWithNode(guest)} has a dead application, and is being restarted.`,
      facts: { basis: describeResetBasis(reset) },
      reset,
    })
    const request = { do: 'reboot-guest', type: guest.type, timeoutS: getRebootTimeoutS(guest) } as const
    const result = await this.#deps.runAction('guest-recovery', guest, request)
    if (result.outcome !== 'failed') return
    const mayHaveBegun = result.code === 'server-error' || result.code === 'malformed-answer'
    if (!mayHaveBegun) this.#tracker.update(guest, { rebootRequestedS: undefined })
    this.#fail(guest, `The guest could not be restarted. ${result.sentence}`)
  }

  async #followReboot(guest: GuestModel, surroundings: Surroundings): Promise<void> {
    const watched = this.#tracker.get(guest)
    if (watched.record.rebootRequestedS === undefined) return
    const task = findRebootToStop(watched, surroundings)
    if (task === undefined) {
      if (!isRebootOutstanding(watched, surroundings)) this.#tracker.update(guest, { rebootRequestedS: undefined })
      return
    }
    const result = await this.#deps.runAction('reboot-stop', guest, { do: 'stop-task', upid: task.upid })
    if (result.outcome !== 'done')
      this.#deps.log('warn', `Cannot stop the reboot task of ${formatGuestWithNode(guest)}: ${result.sentence}`)
  }

  #fail(guest: GuestModel, sentence: string): void {
    this.#tracker.update(guest, { restart: this.#toStage(guest, 'failed', sentence) })
    this.#vms.report(guest, {
      code: 'guest-restart-failed',
      sentence: `${formatGuestWithNode(guest)} still has a dead application. ${sentence}`,
    })
  }

  #toStage(guest: GuestModel, stage: ApplicationRestart['stage'], sentence?: string): ApplicationRestart | undefined {
    const { record, now } = this.#tracker.get(guest)
    return record.restart && { ...record.restart, stage, at: now, sentence }
  }
}
