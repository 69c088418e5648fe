import type { PowerPlan } from '../../api/page.ts'
import { activePowerOutage } from '../../core/queries/supply.ts'
import type { Result } from '../../core/result.ts'
import type { State } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import { runInSubprocess } from '../../io/process/run-in-child.ts'
import type { Daemon } from '../../ports/daemon.ts'

export type ForecastInput = { readonly state: State; readonly at: At }
type ForecastResult = Result<{ plan: PowerPlan }>

const FORECAST_SCRIPT_URL = new URL('./forecasting.ts', import.meta.url)
export const MAX_FORECAST_MS = 60_000
const MAX_HEAP_MIB = 256
const CACHE_MS = 10_000

/**
 * Returns a function that computes the power failure forecast, one computation at a time. Concurrent callers share the
 * result, which is also reused for later callers while it is up to date.
 */
export function createForecaster(
  daemon: Pick<Daemon, 'state' | 'now'>,
  closing: AbortSignal,
): () => Promise<ForecastResult> {
  let last: { readonly state: State; readonly planned: Promise<ForecastResult>; endedMs?: number } | undefined
  const isOutdated = (state: State) =>
    last?.endedMs !== undefined &&
    (performance.now() - last.endedMs > CACHE_MS ||
      state.policy !== last.state.policy ||
      activePowerOutage(state)?.phase !== activePowerOutage(last.state)?.phase)
  return async () => {
    const state = daemon.state()
    if (last === undefined || isOutdated(state))
      last = { state, planned: forecastInChildProcess({ state, at: daemon.now() }, closing) }
    const shared = last
    const planned = await shared.planned
    shared.endedMs ??= performance.now()
    return planned
  }
}

/**
 * Computes a forecast in a child process. It simulates hours of decisions, which would otherwise delay probe rounds.
 */
async function forecastInChildProcess(question: ForecastInput, signal: AbortSignal): Promise<ForecastResult> {
  const asked = await runInSubprocess<PowerPlan>(FORECAST_SCRIPT_URL, question, {
    timeoutMs: MAX_FORECAST_MS,
    heapMib: MAX_HEAP_MIB,
    signal,
  })
  if (asked.ok) return { ok: true, plan: asked.answer }
  return { ok: false, sentence: `The forecast ${asked.sentence}. Try \`proxmox-watchdog ups plan\`.` }
}
