import type { Slice } from '../core/decide.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { RunOptions, UpdateOrder } from '../core/state/features/updates.ts'
import type { UpdateForecast } from '../core/updates/forecast/types.ts'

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

/** `code` is stable; `intent` is the power operation that carries the order out, where it is already made. */
export type OrderAnswer = {
  readonly ok: boolean
  readonly code: string
  readonly sentence: string
  readonly intent?: string
}
