import { backoffMs } from '../../core/operations/command.ts'
import { decideOwnBreadcrumb } from '../../core/pair/debts.ts'
import { outletsPossiblyOff } from '../../core/pair/takeover.ts'
import { count } from '../../core/phrase.ts'
import { deviceOf } from '../../core/power/outlets.ts'
import { type CommandResult, OFF_SEND_DEADLINE_MS, outletKey } from '../../core/state/features/power.ts'
import { sinceMs } from '../../core/state/since.ts'
import type { FoundBreadcrumb } from '../../core/state/types.ts'
import type { PairParts } from './parts.ts'

const MAX_BACKOFF_MS = 60_000
const REPORT_AFTER_FAILURES = 3

type PendingPowerOn = {
  readonly breadcrumb: FoundBreadcrumb
  failures: number
  notBeforeMs: number
  paying?: Promise<void>
}

export type ElectionView = {
  /** Reports whether etcd shows a current leader and this instance has a copy of that leader's state. */
  readonly isInformed: () => boolean
  /** Resolves after the next exchange with etcd, whether or not it succeeded. */
  readonly refresh: () => Promise<void>
}

/**
 * Tracks the outlets that this instance switched off while it was the leader, and switches each one on again unless the
 * current leader is going to do so.
 */
export class PendingPowerOns {
  /**
   * The power operations whose power-off command may still take effect, because etcd did not confirm the command's
   * completion while this instance was the leader.
   */
  readonly mayBeLate = new Set<string>()
  readonly #parts: PairParts
  readonly #election: ElectionView
  #pending = new Set<PendingPowerOn>()
  #isStopping = false
  /**
   * Records whether the power-off command may have been sent, for each power operation of this leadership term that has
   * a recovery file (breadcrumb).
   */
  readonly #powerOffSent = new Map<string, boolean>()

  constructor(parts: PairParts, standing: ElectionView) {
    this.#parts = parts
    this.#election = standing
  }

  /** Records that the leader has decided to switch an outlet off. */
  recordPowerOffIssued(operation: string): void {
    const { operations } = this.#parts.state()
    for (const id of this.#powerOffSent.keys()) if (operations[id] === undefined) this.#powerOffSent.delete(id)
    if (!this.#powerOffSent.has(operation)) this.#powerOffSent.set(operation, false)
  }

  /** Records that etcd has confirmed the leadership, so the power-off command may be sent. */
  recordPowerOffPermitted(operation: string): void {
    this.#powerOffSent.set(operation, true)
    this.mayBeLate.add(operation)
  }

  /**
   * Loads the recovery files (breadcrumbs) that record which outlets were switched off, so that those outlets are
   * switched on again while this instance is not the leader.
   */
  load(): void {
    // Forget power-off commands that were never sent. The next leader may not know about them, so switching such an
    // outlet on could interrupt a power cycle that the next leader has started.
    for (const [operation, hasCut] of this.#powerOffSent) if (!hasCut) this.#parts.breadcrumbs.remove(operation)
    this.#powerOffSent.clear()
    this.#pending = new Set(this.#readBreadcrumbs().map((breadcrumb) => ({ breadcrumb, failures: 0, notBeforeMs: 0 })))
  }

  /** Hands the outlets that must still be switched on over to the engine when this instance becomes the leader. */
  release(): FoundBreadcrumb[] {
    const open = [...this.#pending].map(({ breadcrumb }) => breadcrumb)
    this.#pending = new Set()
    this.mayBeLate.clear()
    return open
  }

  /**
   * Writes a recovery file (breadcrumb) for each power operation of the previous leader, so that this instance restores
   * power even if it loses access to etcd or to its own state.
   */
  adoptInheritedOperations(): void {
    const { state, breadcrumbs, clock } = this.#parts
    for (const { operation, leg } of outletsPossiblyOff(state())) {
      const { id: intent, target, reason, holdMs } = operation
      const { wallMs: offAtWallMs, bootId, monoMs: offAtMonoMs } = leg.offCommittedAt ?? clock.now()
      this.#powerOffSent.set(intent, true)
      const deviceId = state().pins[leg.ref.device]?.deviceId
      breadcrumbs.put({
        ...leg.ref,
        operation: intent,
        target,
        reason,
        holdMs,
        deviceId,
        offAtWallMs,
        bootId,
        offAtMonoMs,
      })
    }
  }

  /** Starts switching on the outlets that are due. */
  step(): void {
    for (const debt of this.#pending) {
      if (debt.paying !== undefined || this.#parts.clock.now().monoMs < debt.notBeforeMs) continue
      const verdict = this.#decideNextAction(debt)
      if (verdict === 'forget') this.#complete(debt)
      if (verdict !== 'pay') continue
      debt.paying = this.#switchOn(debt).finally(() => {
        debt.paying = undefined
      })
    }
  }

  /**
   * Makes all pending power-ons due at once during shutdown, except those that a leader is known to handle. Returns
   * true if any are left.
   */
  expedite(): boolean {
    this.#isStopping = true
    return [...this.#pending].some((debt) => this.#decideNextAction(debt) === 'pay')
  }

  #decideNextAction(debt: PendingPowerOn): ReturnType<typeof decideOwnBreadcrumb> {
    if (!this.#pending.has(debt)) return 'wait'
    const { state, clock } = this.#parts
    const breadcrumb = this.#isStopping ? { ...debt.breadcrumb, holdMs: 0 } : debt.breadcrumb
    const known = { isInformed: this.#election.isInformed(), mayBeLate: this.mayBeLate.has(breadcrumb.operation) }
    return decideOwnBreadcrumb(state(), breadcrumb, known, clock.now())
  }

  async #switchOn(debt: PendingPowerOn): Promise<void> {
    const { breadcrumb } = debt
    const { device, deviceId, target } = breadcrumb
    const found = await this.#send(debt, 'identify')
    if (found.outcome !== 'ok') return this.#recordFailure(debt, found.sentence)
    if (deviceId !== undefined && found.identity?.deviceId !== deviceId) {
      return this.#recordFailure(debt, `${device} does not match the device identity recorded on first use.`)
    }
    if (found.reading?.state === 'on') return this.#completeUnlessPowerOffInFlight(debt)
    // Read etcd again before switching the outlet on. If another leader is switching the outlet off, it has recorded
    // that in etcd first.
    await this.#election.refresh()
    if (this.#decideNextAction(debt) !== 'pay') return
    const turned = await this.#send(debt, 'on')
    if (turned.outcome !== 'ok') return this.#recordFailure(debt, turned.sentence)
    if (turned.reading?.state !== 'on') return this.#recordFailure(debt, 'The device still reports the outlet as off.')
    this.#complete(debt)
    const sentence = `Outlet ${outletKey(breadcrumb)} of ${target} is on again. This instance had switched it off while it was the leader.`
    this.#parts.feed({ kind: 'noted', code: 'pair-debt-paid', host: target, sentence })
  }

  #completeUnlessPowerOffInFlight(debt: PendingPowerOn): void {
    const { state, clock } = this.#parts
    const { device, offAt } = debt.breadcrumb
    const landsMs = OFF_SEND_DEADLINE_MS * clock.pace + (deviceOf(state(), device)?.slowestCommandMs ?? 0)
    const leftMs = landsMs - sinceMs(state(), offAt, clock.now())
    if (leftMs > 0) debt.notBeforeMs = clock.now().monoMs + leftMs
    else this.#complete(debt)
  }

  #complete(debt: PendingPowerOn): void {
    if (!this.#pending.delete(debt)) return
    const { operation } = debt.breadcrumb
    if ([...this.#pending].some(({ breadcrumb }) => breadcrumb.operation === operation)) return
    this.mayBeLate.delete(operation)
    this.#parts.breadcrumbs.remove(operation)
  }

  #recordFailure(debt: PendingPowerOn, why: string): void {
    const { breadcrumb } = debt
    debt.failures += 1
    debt.notBeforeMs = this.#parts.clock.now().monoMs + backoffMs(debt.failures, MAX_BACKOFF_MS)
    if (debt.failures !== REPORT_AFTER_FAILURES) return
    const sentence = `Outlet ${outletKey(breadcrumb)} of ${breadcrumb.target} could not be turned on and may still be off: ${why} The watchdog will keep trying.`
    this.#parts.feed({ kind: 'noted', code: 'on-failed', host: breadcrumb.target, sentence })
  }

  #send({ breadcrumb, failures }: PendingPowerOn, op: 'identify' | 'on'): Promise<CommandResult> {
    const { operation, device, outlet } = breadcrumb
    const sendBefore = this.#parts.clock.now()
    const command = {
      id: operation,
      operation,
      outletIndex: 0,
      ref: { device, outlet },
      op,
      attempt: failures + 1,
      epoch: 0,
      sendBefore,
    }
    return this.#parts.queues.run(command, () => true)
  }

  #readBreadcrumbs(): FoundBreadcrumb[] {
    const { marks, unreadable } = this.#parts.breadcrumbs.list()
    if (unreadable.length > 0) {
      const sentence = `Cannot read ${unreadable[0]} (${count(unreadable.length, 'unreadable file')} in total). This file records that an outlet was turned off. Check that no outlet was left off, then remove the file from breadcrumbs/ in the state directory.`
      this.#parts.feed({ kind: 'noted', code: 'breadcrumb-orphaned', sentence })
    }
    return marks.map(({ offAtWallMs, bootId, offAtMonoMs, ...rest }) => ({
      ...rest,
      offAt: { wallMs: offAtWallMs, bootId, monoMs: offAtMonoMs },
    }))
  }
}
