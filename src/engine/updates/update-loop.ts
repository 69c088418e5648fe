import { activeUpdateRun } from '../../core/queries/live-update.ts'
import { failure } from '../../core/result.ts'
import type { ProofOptions } from '../../core/state/features/proofs.ts'
import type { RunOptions, UpdateOrder } from '../../core/state/features/updates.ts'
import { sinceStartMs } from '../../core/state/since.ts'
import type { Input, State } from '../../core/state/types.ts'
import { forecastUpdate, type UpdateForecastInput } from '../../core/updates/forecast/forecast.ts'
import { newProofRun, newRun } from '../../core/updates/orders.ts'
import { observationForProof, planProof } from '../../core/updates/proof/plan.ts'
import { nextObservationRequest, stepUpdates } from '../../core/updates/step.ts'
import { isRunDue, msUntilNextWindow } from '../../core/updates/windows.ts'
import type { LeaderGate } from '../../ports/pair.ts'
import type { OrderAnswer, PlanAnswer, UpdatesControl, UpdatesModule } from '../../ports/updates.ts'
import { UpdateObserver, type UpdateObserverParts } from './observer.ts'

export type UpdateLoopParts = UpdateObserverParts & {
  readonly state: () => State
  readonly gate?: LeaderGate
  /**
   * Computes an update plan on another thread, so that it does not delay the probes. If this is undefined, the caller's
   * thread is used.
   */
  readonly forecast?: (question: UpdateForecastInput, signal: AbortSignal) => Promise<PlanAnswer>
  readonly feed: (input: Input) => void
  readonly order: (order: UpdateOrder) => Promise<OrderAnswer>
}

const POLL_INTERVAL_MS = 5_000
/** The poll interval while no update is running, and during the pause after the first (canary) host. */
const IDLE_POLL_INTERVAL_MS = 30_000
const FIRST_RUN_DELAY_MS = 2 * 60_000

/** Feeds observations to the active update run, and starts automatic runs. */
export class UpdateLoop implements UpdatesModule, UpdatesControl {
  readonly step = stepUpdates
  readonly #parts: UpdateLoopParts
  readonly #observer: UpdateObserver
  readonly #closing = new AbortController()
  #sleepAbort = new AbortController()
  #loopPromise: Promise<void> | undefined
  #planInProgress: Promise<PlanAnswer> | undefined
  /**
   * The time at which an update was last started automatically. It ensures that a refused start is reported only once
   * per update window.
   */
  #scheduledWallMs = 0

  constructor(parts: UpdateLoopParts) {
    this.#parts = parts
    this.#observer = new UpdateObserver(parts)
  }

  start(): void {
    this.#loopPromise ??= this.#loop()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#sleepAbort.abort()
    await this.#loopPromise
  }

  async order(order: UpdateOrder): Promise<OrderAnswer> {
    const answer = await this.#parts.order(order)
    this.#observer.forget()
    this.#sleepAbort.abort()
    return answer
  }

  windowOpensInMs(): number {
    return msUntilNextWindow(this.#parts.state().policy.updates?.windows ?? [], this.#parts.minuteOfWeek())
  }

  /** Computes an update plan. Only one plan runs at a time, because apt locks its package lists. */
  async plan(options: RunOptions): Promise<PlanAnswer> {
    if (this.#planInProgress !== undefined) {
      return failure('update-in-progress', 'Another update plan is being computed. Try again in a minute.')
    }
    this.#planInProgress = this.#plan(options).finally(() => {
      this.#planInProgress = undefined
    })
    return this.#planInProgress
  }

  async #plan(options: RunOptions): Promise<PlanAnswer> {
    const { state, clock } = this.#parts
    const made = newRun(state(), options, 'plan', clock.now())
    if (!made.ok) return made
    const { run, policy } = made
    const packages = { securityOnly: run.securityOnly }
    const wanted = run.hosts.map(({ host, cluster }) => ({ host, cluster, packages, mobility: true }))
    this.#observer.forget()
    const observation = await this.#observer.look(wanted, this.#closing.signal)
    const question = { state: state(), policy, run, observation, now: clock.now() }
    return this.#parts.forecast?.(question, this.#closing.signal) ?? { ok: true, forecast: forecastUpdate(question) }
  }

  async planProof(options: ProofOptions): ReturnType<UpdatesControl['planProof']> {
    const { state, clock } = this.#parts
    const seen = await this.#observeForProof(options)
    return seen.ok ? { ok: true, plan: planProof({ ...seen, options, state: state(), now: clock.now() }).plan } : seen
  }

  async prove(options: ProofOptions, by: string): Promise<OrderAnswer> {
    const seen = await this.#observeForProof(options)
    return seen.ok ? this.order({ ...options, order: 'prove', by, observation: seen.observation }) : seen
  }

  async #observeForProof(options: ProofOptions) {
    const { state, clock } = this.#parts
    const made = newProofRun(state(), options.host, 'plan', clock.now())
    if (!made.ok) return made
    this.#observer.forget()
    return {
      ...made,
      observation: await this.#observer.look(observationForProof(made.run, options), this.#closing.signal),
    }
  }

  async #loop(): Promise<void> {
    const { state, clock, feed } = this.#parts
    const { signal } = this.#closing
    // Wake the engine first, so that it renews the lease of an interrupted update before the first poll, which may be
    // slow.
    feed({ kind: 'wake' })
    while (!signal.aborted) {
      this.#sleepAbort = new AbortController()
      await Promise.allSettled([this.#planInProgress])
      // Only the leader polls the hosts, because doing so runs apt on them.
      const leads = this.#parts.gate?.refusal() === undefined
      if (leads) await this.#startIfDue()
      const run = activeUpdateRun(state())
      const wanted = run && leads ? nextObservationRequest(state(), run, clock.now()) : undefined
      if (run !== undefined && wanted !== undefined) {
        const observation = await this.#observer.look(wanted, signal)
        if (signal.aborted) return
        feed({ kind: 'update-observation', run: run.id, turn: run.turn, observation })
        if (activeUpdateRun(state())?.turn !== run.turn) continue
      }
      const isIdle = run === undefined || run.waiting?.code === 'canary'
      await clock.sleep(isIdle ? IDLE_POLL_INTERVAL_MS : POLL_INTERVAL_MS, this.#sleepAbort.signal)
    }
  }

  async #startIfDue(): Promise<void> {
    const { clock, minuteOfWeek, order } = this.#parts
    const state = this.#parts.state()
    const policy = state.policy.updates
    // The first automatic update is delayed, because the watchdog only knows which host it runs on after it has read
    // the cluster's state.
    if (policy?.automatic !== true || sinceStartMs(state, clock.now()) < FIRST_RUN_DELAY_MS) return
    const { wallMs } = clock.now()
    // Finished tests are ignored, so that a test in this window does not count as the window's scheduled update.
    const runs = Object.values(state.updateRuns).filter(({ isProof, ended }) => !isProof || ended === undefined)
    const ends = runs.map(({ ended }) => ended?.at.wallMs ?? wallMs)
    if (!isRunDue(policy.windows, minuteOfWeek(), wallMs - Math.max(this.#scheduledWallMs, ...ends))) return
    this.#scheduledWallMs = wallMs
    await order({ order: 'run', by: 'schedule' })
  }
}
