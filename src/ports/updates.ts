import type { CodedFailure, Result } from '../core/result.ts'
import type { Slice } from '../core/state/decide.ts'
import type { UpdateForecast } from '../core/updates/forecast/types.ts'
import type { RunOptions, UpdateOrder } from '../core/updates/types.ts'
import type { OrderAnswer } from './daemon.ts'

export type PlanAnswer = Result<{ forecast: UpdateForecast }, CodedFailure>

/** What people may ask about rolling updates. Runs, live and ended, are in the state. Nothing here throws. */
export interface UpdatesControl {
  /** Answers after the commit. */
  order(order: UpdateOrder): Promise<OrderAnswer>
  /** Runs `apt-get update` on the hosts and changes nothing else. Takes minutes where a mirror hangs. */
  plan(options: RunOptions): Promise<PlanAnswer>
  /** 0 while a window is open, and where none is configured. */
  windowOpensInMs(): number
}

/** What the engine needs for updates, once that code is loaded. */
export interface UpdatesPart {
  readonly step: Slice
}
