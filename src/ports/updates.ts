import type { DecisionStep } from '../core/decide.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { HardwareTimerFacts } from '../core/state/features/hardware-timer.ts'
import type { OutletTestOptions } from '../core/state/features/proofs.ts'
import type { DrainOptions, RunOptions, UpdateOrder } from '../core/state/features/updates.ts'
import type { UpdateForecast } from '../core/updates/forecast/types.ts'
import type { OutletTestPlan } from '../core/updates/proof/plan.ts'

export type UpdatePlanResult = Result<{ forecast: UpdateForecast }, CodedFailure>

export type TimerChange = 'enable' | 'disable'
/** `timer` is undefined without the node package, and `objection` says why the timer cannot be enabled. */
export type TimerResult = Result<{ cluster: string; timer?: HardwareTimerFacts; objection?: string }, CodedFailure>

/**
 * The operator's controls for rolling updates. The status of current and past updates is not available here; read it
 * from the daemon's state. No method throws.
 */
export interface UpdatesControl {
  /** Submits an operator's request, and resolves once the resulting changes are committed. */
  order(order: UpdateOrder): Promise<OrderResponse>
  /**
   * Returns a forecast of what a rolling update would do. It runs `apt-get update` on the hosts but changes nothing
   * else, and can take minutes if a package mirror hangs.
   */
  plan(options: RunOptions): Promise<UpdatePlanResult>
  /** Returns the plan for an outlet test of one host, including anything that blocks the test. Has no side effects. */
  planProof(options: OutletTestOptions): Promise<Result<{ plan: OutletTestPlan }, CodedFailure>>
  /** Rechecks the preconditions of a host's outlet test, and starts the test unless something blocks it. */
  startOutletTest(options: OutletTestOptions, by: string): Promise<OrderResponse>
  /** Puts a host into maintenance and starts to move its guests away, unless something blocks that. */
  startDrain(options: DrainOptions, by: string): Promise<OrderResponse>
  readonly timers: {
    read(host: string): Promise<TimerResult>
    change(host: string, change: TimerChange, by: string): Promise<TimerResult>
  }
  /** Returns the time until the next update window, or 0 if a window is open or none is configured. */
  msUntilWindowOpens(): number
}

/** The interface through which the engine calls the rolling update code, which is loaded separately. */
export interface UpdatesModule {
  readonly step: DecisionStep
}

/**
 * The response to an operator's request. `code` is a stable identifier of the result. `operation` is the ID of the
 * power operation that carries out the request, if one has been created.
 */
export type OrderResponse = {
  readonly ok: boolean
  readonly code: string
  readonly sentence: string
  readonly operation?: string
  readonly hasWarning?: boolean
}
