import { findHostPolicy } from '../../core/power/arbiter.ts'
import { activeUpdateRun, isAwaitingMaintenance } from '../../core/queries/active-update.ts'
import { failure } from '../../core/result.ts'
import { processUptimeMs } from '../../core/state/elapsed.ts'
import type { OutletTestOptions } from '../../core/state/features/proofs.ts'
import type { DrainOptions, RunOptions, UpdateOrder } from '../../core/state/features/updates.ts'
import { forecastUpdate, type UpdateForecastInput } from '../../core/updates/forecast/forecast.ts'
import { createOutletTestRun, createUpdateRun } from '../../core/updates/orders.ts'
import { buildTestObservationRequest, planOutletTest } from '../../core/updates/proof/plan.ts'
import { nextObservationRequest, stepUpdates } from '../../core/updates/step.ts'
import { isRunDue, msUntilNextWindow } from '../../core/updates/windows.ts'
import type { LeaderGate } from '../../ports/pair.ts'
import type { OrderResponse, UpdatePlanResult, UpdatesControl, UpdatesModule } from '../../ports/updates.ts'
import { HardwareTimers, type HardwareTimersDeps } from './hardware-timers.ts'
import { UpdateObserver, type UpdateObserverDeps } from './observer.ts'

export type UpdateLoopDeps = UpdateObserverDeps &
  HardwareTimersDeps & {
    readonly gate?: LeaderGate
    /**
     * Computes an update plan on another thread, so that it does not delay the probes. If this is undefined, the caller's
     * thread is used.
     */
    readonly forecast?: (forecastInput: UpdateForecastInput, signal: AbortSignal) => Promise<UpdatePlanResult>
    readonly order: (order: UpdateOrder) => Promise<OrderResponse>
  }

const POLL_INTERVAL_MS = 5_000
/** The poll interval while no update is running, during the pause after the canary host, and during maintenance. */
const IDLE_POLL_INTERVAL_MS = 30_000
const FIRST_RUN_DELAY_MS = 2 * 60_000

/** Feeds observations to the active update run, and starts automatic runs. */
export class UpdateLoop implements UpdatesModule, UpdatesControl {
  readonly step = stepUpdates
  readonly timers: HardwareTimers
  readonly #deps: UpdateLoopDeps
  readonly #observer: UpdateObserver
  readonly #closing = new AbortController()
  #sleepAbort = new AbortController()
  #loopPromise: Promise<void> | undefined
  #packagesCheckedWallMs = Number.POSITIVE_INFINITY
  #planInProgress: Promise<UpdatePlanResult> | undefined
  /**
   * The time of the last attempt to start an automatic update. It limits attempts to one per update window, so that a
   * rejected attempt is not reported repeatedly.
   */
  #scheduledWallMs = 0

  constructor(deps: UpdateLoopDeps) {
    this.#deps = deps
    this.timers = new HardwareTimers(deps)
    this.#observer = new UpdateObserver(deps)
  }

  start(): void {
    this.#loopPromise ??= this.#loop()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#sleepAbort.abort()
    await this.#loopPromise
  }

  async order(order: UpdateOrder): Promise<OrderResponse> {
    const result = await this.#deps.order(order)
    this.#observer.clearCache()
    this.#sleepAbort.abort()
    return result
  }

  msUntilWindowOpens(): number {
    return msUntilNextWindow(this.#deps.state().policy.updates?.windows ?? [], this.#deps.minuteOfWeek())
  }

  /** Computes an update plan. Only one plan is computed at a time, because apt locks its package lists. */
  async plan(options: RunOptions): Promise<UpdatePlanResult> {
    if (this.#planInProgress !== undefined) {
      return failure('update-in-progress', 'Another update plan is being computed. Try again in a minute.')
    }
    this.#planInProgress = this.#plan(options).finally(() => {
      this.#planInProgress = undefined
    })
    return this.#planInProgress
  }

  async #plan(options: RunOptions): Promise<UpdatePlanResult> {
    const { state, clock } = this.#deps
    const created = createUpdateRun(state(), options, 'plan', clock.now())
    if (!created.ok) return created
    const { run, policy } = created
    const packages = { securityOnly: run.securityOnly }
    const request = run.hosts.map(({ host, cluster }) => ({ host, cluster, packages, migrationConstraints: true }))
    this.#observer.clearCache()
    const observation = await this.#observer.inspect(request, this.#closing.signal)
    const forecastInput = { state: state(), policy, run, observation, now: clock.now() }
    return (
      this.#deps.forecast?.(forecastInput, this.#closing.signal) ?? {
        ok: true,
        forecast: forecastUpdate(forecastInput),
      }
    )
  }

  async planProof(options: OutletTestOptions): ReturnType<UpdatesControl['planProof']> {
    const { state, clock } = this.#deps
    const observed = await this.#observeForProof(options)
    return observed.ok
      ? { ok: true, plan: planOutletTest({ ...observed, options, state: state(), now: clock.now() }).plan }
      : observed
  }

  async startOutletTest(options: OutletTestOptions, by: string): Promise<OrderResponse> {
    const observed = await this.#observeForProof(options)
    return observed.ok ? this.order({ ...options, order: 'prove', by, observation: observed.observation }) : observed
  }

  async startDrain(options: DrainOptions, by: string): Promise<OrderResponse> {
    const { host } = options
    const state = this.#deps.state()
    const cluster = state.policy.updates?.hosts.includes(host) ? findHostPolicy(state, host)?.cluster : undefined
    this.#observer.clearCache()
    const request = cluster === undefined ? [] : [{ host, cluster, migrationConstraints: true }]
    const observation = await this.#observer.inspect(request, this.#closing.signal)
    return this.order({ ...options, order: 'drain', by, observation })
  }

  async #observeForProof(options: OutletTestOptions) {
    const { state, clock } = this.#deps
    const created = createOutletTestRun(state(), options.host, 'plan', clock.now())
    if (!created.ok) return created
    this.#observer.clearCache()
    return {
      ...created,
      observation: await this.#observer.inspect(
        buildTestObservationRequest(created.run, options),
        this.#closing.signal,
      ),
    }
  }

  async #loop(): Promise<void> {
    const { state, clock, dispatch } = this.#deps
    const { signal } = this.#closing
    // Wake the engine before the first poll, which may be slow. This lets the engine promptly renew the lease of an
    // interrupted update.
    dispatch({ kind: 'wake' })
    while (!signal.aborted) {
      this.#sleepAbort = new AbortController()
      await Promise.allSettled([this.#planInProgress])
      // Only the leader polls the hosts, because doing so runs apt on them.
      const isLeader = this.#deps.gate?.getRefusalReason() === undefined
      if (isLeader) await this.#startIfDue()
      this.#rereadUpdatedPackages()
      const run = activeUpdateRun(state())
      const request = run && isLeader ? nextObservationRequest(state(), run, clock.now()) : undefined
      if (run !== undefined && request !== undefined) {
        const observation = await this.#observer.inspect(request, signal)
        if (signal.aborted) return
        dispatch({ kind: 'update-observation', run: run.id, turn: run.turn, observation })
        if (activeUpdateRun(state())?.turn !== run.turn) continue
      }
      const isIdle = run === undefined || run.waiting?.code === 'canary' || isAwaitingMaintenance(run)
      if (isLeader) await this.timers.refresh(signal)
      await clock.sleep(isIdle ? IDLE_POLL_INTERVAL_MS : POLL_INTERVAL_MS, this.#sleepAbort.signal)
    }
  }

  /** The pending updates and the running kernel are polled only hourly, but change when a host has been updated. */
  #rereadUpdatedPackages(): void {
    const { state, clock, watches } = this.#deps
    const sinceWallMs = this.#packagesCheckedWallMs
    this.#packagesCheckedWallMs = clock.now().wallMs
    const updated = Object.values(state().updateRuns)
      .flatMap(({ kind, hosts }) => (kind === 'update' ? hosts : []))
      .filter(({ result, finishedAt }) => result === 'updated' && finishedAt && finishedAt.wallMs >= sinceWallMs)
    for (const watch of watches())
      if (updated.some(({ cluster }) => cluster === watch.cluster)) void watch.refresh(['updates'])
  }

  async #startIfDue(): Promise<void> {
    const { clock, minuteOfWeek, order } = this.#deps
    const state = this.#deps.state()
    const policy = state.policy.updates
    // Delay automatic updates after startup. The watchdog must first read the cluster's state to find out which host it
    // is running on.
    if (policy?.automatic !== true || processUptimeMs(state, clock.now()) < FIRST_RUN_DELAY_MS) return
    const { wallMs } = clock.now()
    // Ignore finished tests and drains, which install nothing. Otherwise a test run would be mistaken for this
    // window's scheduled update.
    const runs = Object.values(state.updateRuns).filter(({ kind, ended }) => kind === 'update' || ended === undefined)
    const endTimes = runs.map(({ ended }) => ended?.at.wallMs ?? wallMs)
    if (!isRunDue(policy.windows, minuteOfWeek(), wallMs - Math.max(this.#scheduledWallMs, ...endTimes))) return
    this.#scheduledWallMs = wallMs
    await order({ order: 'run', by: 'schedule' })
  }
}
