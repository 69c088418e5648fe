import { formatCount } from '../../core/format.ts'
import { backoffMs } from '../../core/operations/command.ts'
import { decideBreadcrumbAction } from '../../core/pair/breadcrumbs.ts'
import { listPossiblyOffOutlets } from '../../core/pair/takeover.ts'
import { findDevicePolicy } from '../../core/power/outlets.ts'
import { elapsedSinceMs } from '../../core/state/elapsed.ts'
import { type CommandResult, OFF_COMMAND_SEND_DEADLINE_MS, outletKey } from '../../core/state/features/power.ts'
import type { LoadedBreadcrumb } from '../../core/state/types.ts'
import type { PairDeps } from './deps.ts'

const MAX_BACKOFF_MS = 60_000
const REPORT_AFTER_FAILURES = 3

type PendingPowerOn = {
  readonly breadcrumb: LoadedBreadcrumb
  failures: number
  notBeforeMs: number
  powerOnInFlight?: Promise<void>
}

export type ElectionView = {
  /** Reports whether etcd shows a current leader and this instance has a copy of that leader's state. */
  readonly hasLeaderState: () => boolean
  /** Resolves after the next exchange with etcd, whether or not it succeeded. */
  readonly refresh: () => Promise<void>
}

/**
 * Tracks the outlets that this instance switched off while it was the leader. It switches them back on, unless the
 * current leader is going to do so.
 */
export class PendingPowerOns {
  /**
   * The IDs of the power operations whose OFF command may still take effect. An ID is added when the command is
   * permitted. After the command finishes, the ID is removed if etcd confirms that this instance is still the leader.
   */
  readonly offMayBeInFlight = new Set<string>()
  readonly #deps: PairDeps
  readonly #election: ElectionView
  #pending = new Set<PendingPowerOn>()
  #isStopping = false
  /**
   * Records whether a power operation's OFF command may have been sent, keyed by operation ID. Only operations that
   * have a breadcrumb file in the current leadership term are included.
   */
  readonly #powerOffSent = new Map<string, boolean>()

  constructor(deps: PairDeps, election: ElectionView) {
    this.#deps = deps
    this.#election = election
  }

  /** Records that the leader has decided to switch an outlet off. */
  recordPowerOffIssued(operation: string): void {
    const { operations } = this.#deps.state()
    for (const id of this.#powerOffSent.keys()) if (operations[id] === undefined) this.#powerOffSent.delete(id)
    if (!this.#powerOffSent.has(operation)) this.#powerOffSent.set(operation, false)
  }

  /**
   * Records that an operation's OFF command may now be sent, because etcd has confirmed that this instance is still the
   * leader.
   */
  recordPowerOffPermitted(operation: string): void {
    this.#powerOffSent.set(operation, true)
    this.offMayBeInFlight.add(operation)
  }

  /**
   * Loads the pending power-ons from the breadcrumb files, which list the outlets that this instance switched off. This
   * lets the instance restore power even when it is not the leader.
   */
  load(): void {
    // Remove the breadcrumb files of OFF commands that were never sent. The next leader may not know about these
    // commands and may start its own power cycle. Switching the outlet on from here would interrupt that cycle.
    for (const [operation, wasSent] of this.#powerOffSent) if (!wasSent) this.#deps.breadcrumbs.remove(operation)
    this.#powerOffSent.clear()
    this.#pending = new Set(this.#readBreadcrumbs().map((breadcrumb) => ({ breadcrumb, failures: 0, notBeforeMs: 0 })))
  }

  /**
   * Clears the pending power-ons and returns their breadcrumbs. It is called when this instance becomes the leader, at
   * which point the engine takes over switching the outlets on.
   */
  release(): LoadedBreadcrumb[] {
    const breadcrumbs = [...this.#pending].map(({ breadcrumb }) => breadcrumb)
    this.#pending = new Set()
    this.offMayBeInFlight.clear()
    return breadcrumbs
  }

  /**
   * Writes a breadcrumb file for each outlet that the previous leader may have switched off, so that this instance can
   * restore power even if it loses access to etcd or to its own state.
   */
  adoptInheritedOperations(): void {
    const { state, breadcrumbs, clock } = this.#deps
    for (const { operation, outlet } of listPossiblyOffOutlets(state())) {
      const { id, target, reason, holdMs } = operation
      const { wallMs: offAtWallMs, bootId, monoMs: offAtMonoMs } = outlet.offCommittedAt ?? clock.now()
      this.#powerOffSent.set(id, true)
      const deviceId = state().pins[outlet.ref.device]?.deviceId
      breadcrumbs.put({
        ...outlet.ref,
        operation: id,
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

  /** Starts each pending power-on that is due, and drops those that are no longer needed. */
  step(): void {
    for (const powerOn of this.#pending) {
      if (powerOn.powerOnInFlight !== undefined || this.#deps.clock.now().monoMs < powerOn.notBeforeMs) continue
      const action = this.#decideNextAction(powerOn)
      if (action === 'forget') this.#complete(powerOn)
      if (action !== 'pay') continue
      powerOn.powerOnInFlight = this.#switchOn(powerOn).finally(() => {
        powerOn.powerOnInFlight = undefined
      })
    }
  }

  /**
   * Makes the pending power-ons skip their remaining off time, because this process is about to exit. Returns true if
   * this instance must still switch an outlet on. Outlets that the leader will switch on are not counted.
   */
  skipRemainingOffTime(): boolean {
    this.#isStopping = true
    return [...this.#pending].some((powerOn) => this.#decideNextAction(powerOn) === 'pay')
  }

  #decideNextAction(powerOn: PendingPowerOn): ReturnType<typeof decideBreadcrumbAction> {
    if (!this.#pending.has(powerOn)) return 'wait'
    const { state, clock } = this.#deps
    const breadcrumb = this.#isStopping ? { ...powerOn.breadcrumb, holdMs: 0 } : powerOn.breadcrumb
    const context = {
      hasLeaderState: this.#election.hasLeaderState(),
      offMayBeInFlight: this.offMayBeInFlight.has(breadcrumb.operation),
    }
    return decideBreadcrumbAction(state(), breadcrumb, context, clock.now())
  }

  async #switchOn(powerOn: PendingPowerOn): Promise<void> {
    const { breadcrumb } = powerOn
    const { device, deviceId, target } = breadcrumb
    const identifyResult = await this.#send(powerOn, 'identify')
    if (identifyResult.outcome !== 'ok') return this.#recordFailure(powerOn, identifyResult.sentence)
    if (deviceId !== undefined && identifyResult.identity?.deviceId !== deviceId) {
      return this.#recordFailure(powerOn, `${device} does not match the device identity recorded on first use.`)
    }
    if (identifyResult.reading?.state === 'on') return this.#completeUnlessPowerOffInFlight(powerOn)
    // Read etcd again before switching the outlet on, in case the new leader has started its own power operation. A
    // leader always records an operation in etcd before it switches the outlet off.
    await this.#election.refresh()
    if (this.#decideNextAction(powerOn) !== 'pay') return
    const onResult = await this.#send(powerOn, 'on')
    if (onResult.outcome !== 'ok') return this.#recordFailure(powerOn, onResult.sentence)
    if (onResult.reading?.state !== 'on')
      return this.#recordFailure(powerOn, 'The device still reports the outlet as off.')
    this.#complete(powerOn)
    const sentence = `Outlet ${outletKey(breadcrumb)} of ${target} is on again. This instance had switched it off while it was the leader.`
    this.#deps.dispatch({ kind: 'noted', code: 'pair-debt-paid', host: target, sentence })
  }

  #completeUnlessPowerOffInFlight(powerOn: PendingPowerOn): void {
    const { state, clock } = this.#deps
    const { device, offAt } = powerOn.breadcrumb
    const maxInFlightMs =
      OFF_COMMAND_SEND_DEADLINE_MS * clock.pace + (findDevicePolicy(state(), device)?.slowestCommandMs ?? 0)
    const remainingMs = maxInFlightMs - elapsedSinceMs(state(), offAt, clock.now())
    if (remainingMs > 0) powerOn.notBeforeMs = clock.now().monoMs + remainingMs
    else this.#complete(powerOn)
  }

  #complete(powerOn: PendingPowerOn): void {
    if (!this.#pending.delete(powerOn)) return
    const { operation } = powerOn.breadcrumb
    if ([...this.#pending].some(({ breadcrumb }) => breadcrumb.operation === operation)) return
    this.offMayBeInFlight.delete(operation)
    this.#deps.breadcrumbs.remove(operation)
  }

  #recordFailure(powerOn: PendingPowerOn, reason: string): void {
    const { breadcrumb } = powerOn
    powerOn.failures += 1
    powerOn.notBeforeMs = this.#deps.clock.now().monoMs + backoffMs(powerOn.failures, MAX_BACKOFF_MS)
    if (powerOn.failures !== REPORT_AFTER_FAILURES) return
    const sentence = `Outlet ${outletKey(breadcrumb)} of ${breadcrumb.target} could not be turned on and may still be off: ${reason} The watchdog will keep trying.`
    this.#deps.dispatch({ kind: 'noted', code: 'on-failed', host: breadcrumb.target, sentence })
  }

  #send({ breadcrumb, failures }: PendingPowerOn, op: 'identify' | 'on'): Promise<CommandResult> {
    const { operation, device, outlet } = breadcrumb
    const sendBefore = this.#deps.clock.now()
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
    return this.#deps.queues.run(command, () => true)
  }

  #readBreadcrumbs(): LoadedBreadcrumb[] {
    const { breadcrumbs, unreadable } = this.#deps.breadcrumbs.list()
    if (unreadable.length > 0) {
      const sentence = `Cannot read ${unreadable[0]} (${formatCount(unreadable.length, 'unreadable file')} in total). This file records that an outlet was turned off. Check that no outlet was left off, then remove the file from breadcrumbs/ in the state directory.`
      this.#deps.dispatch({ kind: 'noted', code: 'breadcrumb-orphaned', sentence })
    }
    return breadcrumbs.map(({ offAtWallMs, bootId, offAtMonoMs, ...rest }) => ({
      ...rest,
      offAt: { wallMs: offAtWallMs, bootId, monoMs: offAtMonoMs },
    }))
  }
}
