import type { InboxItem } from '../core/alert-catalog/types.ts'
import { decide } from '../core/decide.ts'
import { findReaddressedHosts } from '../core/evidence/readdressed-hosts.ts'
import { needsCommit } from '../core/guests/start/repairs.ts'
import { getMessageWaitMs, mayCutWatchdog } from '../core/operations/own-outlet.ts'
import { hasOutletsToRestore } from '../core/restart.ts'
import type { Result } from '../core/result.ts'
import type { ActionResult, PlanAction } from '../core/state/features/cluster-actions.ts'
import type { RepairAction } from '../core/state/features/guest-repairs.ts'
import { type Command, type CommandResult, outletKey } from '../core/state/features/power.ts'
import type { WakeOnLan } from '../core/state/features/starts.ts'
import type { UpdateAction, UpdateOrder } from '../core/state/features/updates.ts'
import { getRoundState } from '../core/state/initial.ts'
import type {
  Effect,
  Event,
  Input,
  LoadedBreadcrumb,
  OperatorRequest,
  ServiceChange,
  State,
} from '../core/state/types.ts'
import type { Instant } from '../core/time.ts'
import { findComingSilence } from '../core/ups/silence.ts'
import type { Actions } from '../ports/actions.ts'
import type { Clock } from '../ports/clock.ts'
import type { Breadcrumbs, Journal } from '../ports/journal.ts'
import { type Leadership, NO_LONGER_LEADER, notReplicatedFailure } from '../ports/pair.ts'
import type { HostProber } from '../ports/probe.ts'
import type { OrderResponse, UpdatesModule } from '../ports/updates.ts'
import { BufferedStateStore } from './buffered-state.ts'
import type { DeviceQueues } from './device-queues.ts'
import { WakeTimer } from './wake-timer.ts'

export type EngineDeps = {
  readonly clock: Clock
  readonly journal: Journal
  readonly breadcrumbs: Breadcrumbs
  readonly prober: HostProber
  readonly queues: DeviceQueues
  readonly actions?: Pick<Actions, 'run'>
  /** Returns the rolling update module, or undefined until it has been configured and loaded. */
  readonly updates?: () => UpdatesModule | undefined
  /** Sends one Wake-on-LAN packet. Never rejects. */
  readonly wakeOnLan?: (to: WakeOnLan) => Promise<Result> | undefined
  /** Sends the waiting notifications, and waits for them for `limitMs` or a few seconds. Never rejects. */
  readonly flushAlerts?: (limitMs?: number) => Promise<void> | undefined
  /** The leader election. Undefined on a standalone instance. */
  readonly leadership?: Leadership
  readonly state: State
  /** Returns the host that a guest such as `main/qemu/100` is on now, if that is known. */
  readonly findGuestHost?: (guest: string) => string | undefined
  /** Called for each event after the engine has tried to store it, whether or not the write succeeded. */
  readonly onEvent: (event: Event) => void
  /** Called with the arguments and events of each decision, after its effects have started. It must not throw. */
  readonly onDecided?: (state: State, input: Input, now: Instant, events: readonly Event[]) => void
  /**
   * Called with new alerts after the engine has tried to store them in the inbox. If the write failed, `committed` is
   * false, and the alerts are passed again once they have been stored. The callback must not throw.
   */
  readonly onInboxItems?: (incoming: readonly InboxItem[], committed: boolean) => void
}

const STORE_RETRY_MS = 5_000

/**
 * The main control loop: observe, decide, commit, act. It processes inputs one at a time, each in a single synchronous
 * step.
 */
export class Engine {
  readonly #deps: EngineDeps
  readonly #stateKeeper: BufferedStateStore
  readonly #wakeTimer: WakeTimer
  readonly #storeRetryTimer: WakeTimer
  readonly #inputQueue: Input[] = []
  readonly #responseCallbacks: ((response: OrderResponse) => void)[] = []
  readonly #closing = new AbortController()
  readonly #idleListeners = new Set<() => void>()
  #prober: HostProber
  #breadcrumbsToRemove: string[] = []
  #deciding = false
  #storeOk = true

  constructor(deps: EngineDeps) {
    this.#deps = deps
    this.#prober = deps.prober
    this.#stateKeeper = new BufferedStateStore(deps.journal, deps.state)
    this.#wakeTimer = new WakeTimer(deps.clock, () => this.dispatch({ kind: 'wake' }))
    this.#storeRetryTimer = new WakeTimer(deps.clock, () => this.#retryStore())
  }

  get state(): State {
    return this.#stateKeeper.state
  }

  get storeOk(): boolean {
    return this.#storeOk
  }

  now(): Instant {
    return this.#deps.clock.now()
  }

  start(
    breadcrumbs: readonly LoadedBreadcrumb[],
    stateLossReason?: string,
    unreadBreadcrumbs?: { readonly lastId: number },
  ): void {
    this.dispatch({ kind: 'started', breadcrumbs, stateLossReason, unreadBreadcrumbs })
  }

  /** Processes an input. If another input is being processed, this one is queued behind it. */
  dispatch(input: Input): void {
    this.#inputQueue.push(input)
    if (this.#deciding) return
    this.#deciding = true
    try {
      for (let next = this.#inputQueue.shift(); next !== undefined; next = this.#inputQueue.shift())
        this.#processInput(next)
    } finally {
      this.#deciding = false
    }
    for (const check of [...this.#idleListeners]) check()
  }

  /** Implements `ServiceJournal.write`: commits a service's changes and returns whether they were stored. */
  write(changes: readonly ServiceChange[]): boolean {
    if (this.#deciding) return false
    const previous = this.state
    this.dispatch({ kind: 'service-changes', changes })
    if (this.#stateKeeper.hasCommitted(changes)) return true
    // Undo the change, because the service will reject the request that caused it. Otherwise the rows would be
    // committed once the disk recovers, and the rejected request would take effect.
    const undo = changes.map(({ collection, key }) => ({ collection, key, value: previous[collection][key] }))
    this.dispatch({ kind: 'service-changes', changes: undo as ServiceChange[] })
    return false
  }

  order(order: OperatorRequest): Promise<OrderResponse> {
    return this.#submitOrder({ kind: 'operator', order })
  }

  /**
   * Submits a command for rolling updates. The update module must be loaded first, because it produces the response.
   */
  submitUpdateOrder(order: UpdateOrder): Promise<OrderResponse> {
    return this.#submitOrder({ kind: 'update-order', order })
  }

  #submitOrder(order: Input): Promise<OrderResponse> {
    if (this.#closing.signal.aborted) {
      return Promise.resolve({
        ok: false,
        code: 'stopping',
        sentence: 'The watchdog is stopping and no longer accepts requests.',
      })
    }
    return new Promise((resolve) => {
      this.#responseCallbacks.push(resolve)
      this.dispatch(order)
    })
  }

  reconfigure(policy: State['policy'], probing: HostProber): void {
    this.#prober = probing
    const readdressedHosts = findReaddressedHosts(this.state.policy, policy)
    this.#stateKeeper.setPolicy(policy)
    this.dispatch({ kind: 'configured', policy, readdressedHosts })
  }

  /** Resolves once every outlet that the watchdog is power-cycling is on again, or when `signal` aborts. */
  async stop(signal: AbortSignal): Promise<void> {
    const { leadership } = this.#deps
    this.dispatch({ kind: 'stopping' })
    await new Promise<void>((resolve) => {
      const check = () => {
        const isFollower = leadership !== undefined && leadership.term === undefined
        if (signal.aborted || isFollower || !hasOutletsToRestore(this.state)) {
          this.#idleListeners.delete(check)
          resolve()
        }
      }
      this.#idleListeners.add(check)
      signal.addEventListener('abort', check, { once: true })
      check()
    })
    // Only the leader rings, so the last message has to leave before this instance resigns.
    if (!signal.aborted && findComingSilence(this.state, this.now()) !== undefined) await this.#deps.flushAlerts?.()
    if (leadership !== undefined) await leadership.stop(signal)
    this.close()
  }

  close(): void {
    this.#closing.abort()
    this.#wakeTimer.cancel()
    this.#storeRetryTimer.cancel()
  }

  /** A guest may move, so its events record where it was. The core's state does not know that. */
  #withGuestHost(event: Event): Event {
    const guest = event.guest ?? event.facts?.guest
    const guestHost = guest && this.#deps.findGuestHost?.(guest)
    return guestHost ? { ...event, facts: { ...event.facts, guestHost } } : event
  }

  #processInput(input: Input): void {
    if (this.#closing.signal.aborted) return
    const { leadership, clock, updates } = this.#deps
    const [now, updateStep] = [clock.now(), updates?.()?.step]
    const decided = leadership?.decide(this.state, input, now, updateStep) ?? decide(this.state, input, now, updateStep)
    const decision = { ...decided, events: decided.events.map((event) => this.#withGuestHost(event)) }
    const stateBefore = this.state
    const previous = this.#stateKeeper.isFlushed
    const { outcome, incoming } = this.#stateKeeper.applyDecision(decision)
    // A command that postpones a shutdown cannot be saved to the reserve file. The postponement is stored in the power
    // failure record, which is too large for that file.
    const isPostponement = input.kind === 'operator' && input.order.order === 'postpone'
    const isNotStored =
      !outcome.ok &&
      isPersistentOperatorCommand(input) &&
      (isPostponement || !this.#stateKeeper.saveToReserveFile(decision))
    this.#deps.queues.abortUnwantedPowerOffs()
    for (const event of decision.events) this.#deps.onEvent(event)
    for (const effect of decision.effects)
      this.#runEffect(isNotStored ? withNotStoredWarning(effect) : effect, outcome.ok)
    this.#wakeTimer.set(decision.wakeAt)
    this.#deps.onDecided?.(stateBefore, input, now, decided.events)
    if (incoming.length > 0) this.#deps.onInboxItems?.(incoming, outcome.ok)
    if (outcome.ok && previous) return
    if (outcome.ok) this.#recordStoreHealth(true, 'The state database is writable again.')
    else this.#recordStoreHealth(false, outcome.sentence)
  }

  #runEffect(effect: Effect, committed: boolean): void {
    switch (effect.kind) {
      case 'command':
        void this.#announceAndSend(effect.command, committed)
        return
      case 'probe':
        void this.#probe(effect.hosts)
        return
      case 'action':
      case 'update-action':
        void this.#runAction(effect.action, committed || effect.kind === 'action')
        return
      case 'repair-action':
        void this.#runAction(effect.action, committed || !needsCommit(effect.action))
        return
      case 'wake-on-lan':
        void this.#wakeOnLan(effect.host, effect)
        return
      case 'breadcrumb-remove':
        this.#breadcrumbsToRemove.push(effect.operation)
        if (committed) this.#removeBreadcrumbs()
        return
      case 'answer': {
        const { ok, code, sentence, operation, hasWarning } = effect
        void this.#respondToOrder({ ok, code, sentence, operation, ...(hasWarning && { hasWarning }) })
      }
    }
  }

  /**
   * Responds to an operator command. In a multi-instance setup, success is reported only after the command has been
   * replicated to etcd.
   */
  async #respondToOrder(response: OrderResponse): Promise<void> {
    const resolve = this.#responseCallbacks.shift()
    const { leadership } = this.#deps
    const replication = response.ok && leadership !== undefined ? await leadership.permit() : undefined
    resolve?.(replication?.ok === false ? notReplicatedFailure(replication) : response)
  }

  /**
   * Captures the current leadership term and returns a function that reports whether the term is unchanged. Results of
   * commands and actions from an earlier term must be ignored, because another leader may have reused their IDs.
   */
  #createTermCheck(): () => boolean {
    const { leadership } = this.#deps
    const term = leadership?.term
    return () => leadership?.term === term
  }

  /**
   * Lets the pending messages leave before a cut that could stop the watchdog. It delays the operation's first command, so
   * the reading of the outlet, the final probe and the guards all come after the wait.
   */
  async #announceAndSend(command: Command, committed: boolean): Promise<void> {
    const { flushAlerts } = this.#deps
    const operation = this.state.operations[command.operation]
    if (flushAlerts && operation && command.attempt === 1 && mayCutWatchdog(this.state, operation)) {
      const isInTerm = this.#createTermCheck()
      await flushAlerts(getMessageWaitMs(this.state, operation))
      if (!isInTerm() || this.#closing.signal.aborted) return
      this.dispatch({ kind: 'cut-announced', operation: operation.id })
    }
    this.#sendCommand(command, committed)
  }

  /**
   * Sends a command to a power device. A command that can cut power is sent only if the decision that issued it was
   * committed to disk. A power-on is sent even if the commit failed, because the outlet must not stay off.
   */
  #sendCommand(command: Command, committed: boolean): void {
    const cutsPower = command.op === 'off' || command.op === 'arm'
    const refusal = cutsPower ? this.#preparePowerOff(command, committed) : undefined
    const { queues, leadership } = this.#deps
    const isInTerm = this.#createTermCheck()
    const permit = leadership && (async () => (isInTerm() ? leadership.authorizeCommand(command) : NO_LONGER_LEADER))
    const isWanted = () => !this.#closing.signal.aborted && isInTerm() && this.#isStillWanted(command)
    const running = refusal === undefined ? queues.run(command, isWanted, permit) : Promise.resolve(refusal)
    void running.then((result) => isInTerm() && this.dispatch({ kind: 'command-result', command: command.id, result }))
  }

  /**
   * Reports whether a command that cuts power should still be executed. Its power operation may have been aborted while
   * the command was queued or in flight.
   */
  #isStillWanted({ id, operation: operationId, outletIndex, op }: Command): boolean {
    const operation = this.state.operations[operationId]
    const outlet = operation?.outlets[outletIndex]
    return (
      operation?.aborted === undefined &&
      outlet?.command === id &&
      outlet.step === (op === 'arm' ? 'arming' : 'turning-off')
    )
  }

  #preparePowerOff(command: Command, committed: boolean): CommandResult | undefined {
    if (!committed)
      return notSentResult('store-unavailable', 'Could not write to the state database, so the command was not sent.')
    const operation = this.state.operations[command.operation]
    if (command.op !== 'off' || operation?.kind !== 'cycle') return undefined
    const writeResult = this.#deps.breadcrumbs.put({
      operation: operation.id,
      target: operation.target,
      device: command.ref.device,
      outlet: command.ref.outlet,
      deviceId: this.state.pins[command.ref.device]?.deviceId,
      reason: operation.reason,
      offAtWallMs: this.now().wallMs,
      bootId: this.now().bootId,
      offAtMonoMs: this.now().monoMs,
      holdMs: operation.holdMs,
    })
    if (writeResult.ok) return undefined
    return notSentResult(
      'breadcrumb-failed',
      `Outlet ${outletKey(command.ref)} was not turned off. ${writeResult.sentence}`,
    )
  }

  /**
   * Runs an action. An update's action must have been committed to disk, because the watchdog would otherwise not know
   * after a restart that it had been started. The power failure plan cannot wait for the disk, and runs from memory.
   */
  async #runAction(action: PlanAction | UpdateAction | RepairAction, mayRun: boolean): Promise<void> {
    const isInTerm = this.#createTermCheck()
    const result: ActionResult = !mayRun
      ? failedActionResult('store-unavailable', 'Could not write to the state database, so the action was not started.')
      : await this.#run(action)
    if (isInTerm()) this.dispatch({ kind: 'action-result', action: action.id, result })
  }

  async #run(action: PlanAction | UpdateAction | RepairAction): Promise<ActionResult> {
    const { actions, leadership } = this.#deps
    const permit = leadership && (await leadership.permit())
    if (permit?.ok === false) return failedActionResult(permit.code, permit.sentence)
    return (
      actions?.run(action) ?? failedActionResult('not-configured', 'No Proxmox cluster is configured for this action.')
    )
  }

  /** Sends a Wake-on-LAN packet. Like a power-on command, it is sent even if the state could not be committed. */
  async #wakeOnLan(host: string, target: WakeOnLan): Promise<void> {
    const { leadership } = this.#deps
    if (leadership !== undefined && !(await leadership.permit()).ok) return
    const sent = await this.#deps.wakeOnLan?.(target)
    if (sent?.ok === false) this.dispatch({ kind: 'noted', code: 'wake-on-lan-failed', sentence: sent.sentence, host })
  }

  async #probe(hosts: readonly string[]): Promise<void> {
    const deadlineMs = this.state.policy.intervalMs * 0.9
    const evidence = await this.#prober.runRound(0, deadlineMs, this.#closing.signal, hosts)
    this.dispatch({ kind: 'probed', evidence })
  }

  #removeBreadcrumbs(): void {
    const operations = this.#breadcrumbsToRemove
    this.#breadcrumbsToRemove = []
    for (const operation of operations) {
      if (!this.#deps.breadcrumbs.remove(operation).ok) this.#breadcrumbsToRemove.push(operation)
    }
    if (this.#breadcrumbsToRemove.length > 0) this.#storeRetryTimer.scheduleIn(STORE_RETRY_MS)
  }

  #recordStoreHealth(ok: boolean, sentence: string): void {
    if (ok) this.#removeBreadcrumbs()
    else this.#storeRetryTimer.scheduleIn(STORE_RETRY_MS)
    this.#storeOk = ok
    if (getRoundState(this.state).storeOk !== ok) this.#inputQueue.push({ kind: 'store', ok, sentence })
  }

  #retryStore(): void {
    const { outcome, incoming } = this.#stateKeeper.retry()
    if (!outcome.ok) return this.#storeRetryTimer.scheduleIn(STORE_RETRY_MS)
    if (incoming.length > 0) this.#deps.onInboxItems?.(incoming, true)
    this.#removeBreadcrumbs()
    this.#reportStoreHealth(true, 'The state database is writable again.')
  }

  #reportStoreHealth(ok: boolean, sentence: string): void {
    this.#storeOk = ok
    if (getRoundState(this.state).storeOk !== ok) this.dispatch({ kind: 'store', ok, sentence })
  }
}

/**
 * Reports whether the input is an operator command with a lasting effect. Commands that switch power are excluded,
 * because they are executed or refused immediately.
 */
function isPersistentOperatorCommand(input: Input): boolean {
  return input.kind === 'update-order' || (input.kind === 'operator' && input.order.order !== 'switch')
}

/** Adds a warning to a successful response, saying that the command is in effect but has not been stored. */
function withNotStoredWarning(effect: Effect): Effect {
  if (effect.kind !== 'answer' || !effect.ok) return effect
  const sentence = `${effect.sentence} The change is in effect but was not stored, because the state database is not writable. Free up disk space. If the watchdog restarts before the change is stored, repeat the command.`
  return { ...effect, code: 'not-stored', sentence }
}

function notSentResult(code: string, sentence: string): CommandResult {
  return { outcome: 'not-sent', code, sentence }
}

function failedActionResult(code: string, sentence: string): ActionResult {
  return { outcome: 'failed', code, sentence }
}
