import type { HoldTarget } from '../../../core/actions/hold-rules.ts'
import type { Permissions } from '../../../core/audit/access/privileges.ts'
import type { GuestModel } from '../../../core/cluster/model-types.ts'
import { getNodeTimes } from '../../../core/cluster/node-times.ts'
import type { Hold } from '../../../core/codes.ts'
import { formatGuestName, stripFinalPeriod } from '../../../core/format.ts'
import type { Surroundings } from '../../../core/guests/applications/excuses.ts'
import { listWatched } from '../../../core/guests/applications/health.ts'
import {
  findRebootError,
  findRebootToStop,
  getRebootTimeoutS,
  isRebootOutstanding,
} from '../../../core/guests/applications/reboot.ts'
import { decideRestart, type RestartDecision } from '../../../core/guests/applications/restart.ts'
import {
  collectRestartEvidence,
  followOverdueIds,
  isUncured,
  listOverdueIds,
  listRecentRestarts,
  mayRestart,
  type RestartContext,
} from '../../../core/guests/applications/restart-evidence.ts'
import {
  collectOrderEvidence,
  findOrderHold,
  listOrderWarnings,
} from '../../../core/guests/applications/restart-order.ts'
import type { OrderWarning } from '../../../core/guests/order-warnings.ts'
import { describeResetBasis } from '../../../core/guests/reset-basis.ts'
import { failure } from '../../../core/result.ts'
import type { ApplicationRestart, RestartEvidence } from '../../../core/state/features/applications.ts'
import type { ActionResult } from '../../../core/state/features/cluster-actions.ts'
import type { RecordedReset } from '../../../core/state/features/guests.ts'
import type { RestartPreview } from '../../../ports/applications.ts'
import type { OrderGate } from '../../../ports/guest-orders.ts'
import type { OrderResponse } from '../../../ports/updates.ts'
import type { GuestMonitorDeps } from '../deps.ts'
import { runFinalCheck } from '../final-check.ts'
import { formatGuestWithNode, type GuestTracker } from '../tracker.ts'
import type { ApplicationChecker } from './checker.ts'
import type { ApplicationTracker } from './tracker.ts'

type DecisionWithRecord = RestartDecision & { readonly reset: RecordedReset }

/** The final check of an order reads these again. `hold` says why the reading is incomplete. */
type OrderCheck = { readonly privileges?: Permissions; readonly guest?: GuestModel; readonly hold?: Hold }

const NOT_RECORDED = 'The guest was not restarted, because that could not be recorded on disk.'
const ADDRESS_UNREAD = { code: 'last-look', sentence: 'Proxmox has failed to report its address and configuration.' }

function decideWithRecord(
  evidence: RestartEvidence,
  target: HoldTarget,
  globalHold: Hold | undefined,
): DecisionWithRecord {
  const decision = decideRestart(evidence, globalHold)
  return { ...decision, reset: { evidence, target, heldBy: 'hold' in decision ? decision.hold.code : undefined } }
}

/** Announces and requests the restarts that the core decides on or an operator orders. All have the final check of a reset. */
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
      this.#tracker.update(guest, { restart: followOverdueIds(this.#tracker.get(guest)) })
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
    return decideWithRecord(evidence, target, findGlobalHold(target))
  }

  #record(guest: GuestModel, decision: DecisionWithRecord): void {
    const { observations } = this.#tracker.get(guest)
    const restartHold = 'hold' in decision ? decision.hold : undefined
    if (restartHold !== undefined && restartHold.code !== observations.restartHold?.code)
      this.#reportHold(guest, restartHold, decision.reset)
    const restartWait = decision.action === 'wait' ? decision.wait : restartHold && { hold: restartHold }
    this.#tracker.observe(guest, { restartHold, restartWait })
    switch (decision.action) {
      case 'announce':
        return this.#tracker.update(guest, { restart: this.#createRestart(guest) })
      case 'cancel':
        this.#tracker.update(guest, { restart: this.#toStage(guest, 'cancelled') })
        return this.#vms.report(guest, {
          code: 'guest-not-restarted',
          sentence: `The restart of ${formatGuestWithNode(guest)} was cancelled, because its alert was acknowledged or silenced.`,
        })
      case 'extend':
        return this.#tracker.update(guest, { restart: this.#toStage(guest, 'sent') })
      case 'fail':
        return decision.wasCancelled
          ? this.#endCancellation(guest, decision.sentence)
          : this.#fail(guest, decision.sentence)
      case 'withdraw':
      case 'end':
        return this.#endRestart(guest)
    }
  }

  /** The outage rings as after a failed restart, but nothing has been tried that could be reported as a failure. */
  #endCancellation(guest: GuestModel, sentence: string): void {
    const { restart } = this.#tracker.get(guest).record
    this.#tracker.update(guest, { restart: restart && { ...restart, stage: 'failed', sentence, wasCancelled: true } })
  }

  #endRestart(guest: GuestModel): void {
    const { record } = this.#tracker.get(guest)
    const isEarlierOutageOpen = record.down.some((down) => isUncured(record, down))
    this.#tracker.update(guest, { restart: isEarlierOutageOpen ? record.restart?.earlier : undefined })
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
    const isAddressUnread = this.#tracker.get(guest).observations.network?.isLastAnswer
    const decision = check.ok
      ? this.#decide(check.guest, context, isAddressUnread ? ADDRESS_UNREAD : undefined)
      : this.#decide(guest, context, { code: 'last-look', sentence: check.sentence })
    // Only the final check sees this hold, so the restart would be announced and withdrawn again and again.
    if (decision.action === 'withdraw')
      return this.#fail(guest, `The guest was not restarted. ${decision.hold.sentence}`)
    if (decision.action !== 'restart') return this.#record(guest, decision)
    const result = await this.#restart(guest, this.#toStage(guest, 'sent'), decision.reset, context)
    if (result === undefined) this.#fail(guest, NOT_RECORDED)
  }

  /** Runs the final check of an order, and sends nothing. */
  async previewOrder(guest: GuestModel): Promise<RestartPreview> {
    const { decision } = this.#decideOrder(guest, await this.#checkOrder(guest))
    if ('hold' in decision) return { hold: decision.hold, warnings: [] }
    return { warnings: this.listWarnings(guest).map(({ sentence }) => sentence) }
  }

  isAnswering(guest: GuestModel): boolean {
    const watched = this.#tracker.get(guest)
    const outcomes = listWatched(watched).map(({ id }) => watched.observations.health[id]?.reply.outcome)
    return outcomes.length > 0 && outcomes.every((outcome) => outcome === 'answered')
  }

  listWarnings(guest: GuestModel): readonly OrderWarning[] {
    return listOrderWarnings(this.#tracker.get(guest), this.#tracker.getSurroundings())
  }

  async runOrder(guest: GuestModel, by: string, gate?: OrderGate): Promise<OrderResponse> {
    const name = formatGuestWithNode(guest)
    // Nothing is awaited between the decision and its commit, so no other restart can come in between.
    const { decision, context } = this.#decideOrder(guest, await this.#checkOrder(guest))
    this.#vms.report(guest, { code: 'guest-order', sentence: `${by} asked to restart ${name}.` })
    if ('hold' in decision) {
      const sentence = `${name} cannot be restarted now. ${decision.hold.sentence}`
      this.#vms.report(guest, { code: 'guest-not-restarted', sentence, reset: decision.reset })
      return failure(decision.hold.code, sentence)
    }
    const refusal = gate?.()
    if (refusal !== undefined) {
      this.#vms.report(guest, {
        code: 'guest-not-restarted',
        sentence: `${name} was not restarted. ${refusal.sentence}`,
      })
      return failure(refusal.code, refusal.sentence)
    }
    const { record, now } = this.#tracker.get(guest)
    const replaced = record.restart?.stage === 'failed' ? undefined : record.restart
    // An order is meant to cure the earlier outages too.
    const { announcedMs, outageMs } = replaced ?? this.#createRestart(guest)
    const restart = { stage: 'sent', at: now, announcedMs, outageMs, isOrdered: true } as const
    const result = await this.#restart(guest, restart, decision.reset, context)
    if (result === undefined) return failure('store-unavailable', NOT_RECORDED)
    if (result.outcome === 'done') return { ok: true, code: 'restarting', sentence: `${name} is being restarted.` }
    return result.outcome === 'unclear'
      ? failure('unclear', `It is not known whether ${name} is being restarted. ${result.sentence}`)
      : failure(result.code, `${name} could not be restarted. ${result.sentence}`)
  }

  /** Reads the token's privileges and the guest again. A guest that is refused anyway is not probed. */
  async #checkOrder(guest: GuestModel): Promise<OrderCheck> {
    const permissions = await this.#deps.watch.permissions(this.#deps.signal)
    if (!permissions.ok) return { hold: { code: 'last-look', sentence: permissions.sentence } }
    const privileges = permissions.value
    const { decision } = this.#decideOrder(guest, { privileges })
    if ('hold' in decision) return { privileges, hold: decision.hold }
    const check = await runFinalCheck(this.#deps, guest, { probe: () => this.#checker.recheck(guest) })
    if (check?.ok) return { privileges, guest: check.guest }
    return { privileges, hold: { code: 'last-look', sentence: check?.sentence ?? `It is no longer on ${guest.node}.` } }
  }

  #decideOrder(guest: GuestModel, check: OrderCheck): { decision: DecisionWithRecord; context: RestartContext } {
    const surroundings = this.#tracker.getSurroundings()
    const facts = { ...surroundings.facts, privileges: check.privileges }
    const context = this.#tracker.createRestartContext({ ...surroundings, facts })
    const collected = collectOrderEvidence(this.#tracker.get(check.guest ?? guest), context)
    const evidence = { ...collected, blocker: collected.blocker ?? check.hold }
    const target = context.toHoldTarget(guest)
    return { decision: decideWithRecord(evidence, target, findOrderHold(context.state, target, evidence.now)), context }
  }

  /**
   * Records the guest as wanted, and requests one reboot. A request that times out may still have taken effect. Returns
   * undefined, and sends nothing, if the record cannot be written.
   */
  async #restart(
    guest: GuestModel,
    restart: ApplicationRestart | undefined,
    reset: RecordedReset,
    { model }: Surroundings,
  ): Promise<ActionResult | undefined> {
    const watched = this.#tracker.get(guest)
    const isCommitted = this.#tracker.commit(guest, {
      restart,
      restartedOutageMs: restart?.outageMs,
      restarts: [...listRecentRestarts(watched), watched.now],
      rebootRequestedS: getNodeTimes(model, guest.node).nowS,
    })
    if (!isCommitted) return undefined
    this.#vms.report(guest, {
      code: 'guest-restarting',
      sentence: `${formatGuestWithNode(guest)} has a dead application, and is being restarted.`,
      facts: { basis: describeResetBasis(reset) },
      reset,
    })
    const request = { do: 'reboot-guest', type: guest.type, timeoutS: getRebootTimeoutS(guest) } as const
    const result = await this.#deps.runAction(restart?.isOrdered ? 'guest-order' : 'guest-recovery', guest, request)
    if (result.outcome !== 'failed') return result
    const mayHaveBegun = result.code === 'server-error' || result.code === 'malformed-answer'
    if (!mayHaveBegun) this.#tracker.update(guest, { rebootRequestedS: watched.record.rebootRequestedS })
    this.#fail(guest, `The guest could not be restarted. ${result.sentence}`)
    return result
  }

  async #followReboot(guest: GuestModel, surroundings: Surroundings): Promise<void> {
    const watched = this.#tracker.get(guest)
    if (watched.record.rebootRequestedS === undefined) return
    const error = watched.record.restart?.stage === 'sent' ? findRebootError(watched, surroundings) : undefined
    if (error !== undefined) this.#fail(guest, `The restart of the guest has failed with "${stripFinalPeriod(error)}".`)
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

  #createRestart(guest: GuestModel): ApplicationRestart {
    const watched = this.#tracker.get(guest)
    const { record, now } = watched
    const outageMs = Math.max(...record.down.map((down) => down.outageMs))
    const earlier = record.restart && { ...record.restart, earlier: undefined }
    const overdueIds = listOverdueIds(watched)
    return { stage: 'announced', at: now, announcedMs: Math.floor(now.wallMs), outageMs, overdueIds, earlier }
  }

  #toStage(guest: GuestModel, stage: ApplicationRestart['stage'], sentence?: string): ApplicationRestart | undefined {
    const { record, now } = this.#tracker.get(guest)
    return record.restart && { ...record.restart, stage, at: now, sentence, overdueIds: undefined }
  }
}
