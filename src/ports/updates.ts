import type { DecisionStep } from '../core/decide.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { RunOptions, UpdateOrder } from '../core/state/features/updates.ts'
import type { UpdateForecast } from '../core/updates/forecast/types.ts'

export type PlanAnswer = Result<{ forecast: UpdateForecast }, CodedFailure>

/** The operator's controls for rolling updates. Current and past runs are in the state. No method throws. */
export interface UpdatesControl {
  /** Submits an order and resolves after the commit. */
  order(order: UpdateOrder): Promise<OrderAnswer>
  /** Runs `apt-get update` on the hosts and changes nothing else. It can take minutes if a mirror hangs. */
  plan(options: RunOptions): Promise<PlanAnswer>
  /** Returns the time until the next update window, or 0 if a window is open or none is configured. */
  windowOpensInMs(): number
}

/** The rolling update logic that the engine uses once it has been loaded. */
export interface UpdatesModule {
  readonly step: DecisionStep
}

/**
 * The response to an order. `code` is stable. `intent` is the ID of the power operation that executes the order, if it
 * exists yet.
 */
export type OrderAnswer = {
  readonly ok: boolean
  readonly code: string
  readonly sentence: string
  readonly intent?: string
}
