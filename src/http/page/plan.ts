import type { PowerPlan } from '../../api/page.ts'
import { activePowerOutage } from '../../core/queries/supply.ts'
import type { Result } from '../../core/result.ts'
import type { State } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import { runInSubprocess } from '../../io/process/run-in-child.ts'
import type { Daemon } from '../../ports/daemon.ts'

export type ForecastInput = { readonly state: State; readonly at: Instant }
type ForecastResult = Result<{ plan: PowerPlan }>

const FORECAST_SCRIPT_URL = new URL('./forecasting.ts', import.meta.url)
export const MAX_FORECAST_MS = 60_000
const MAX_HEAP_MIB = 256
const CACHE_MS = 10_000

/**
 * Returns a function that computes the power failure forecast. Concurrent calls share one computation, and the result
 * is cached until it is outdated.
 */
export function createForecaster(
  daemon: Pick<Daemon, 'state' | 'now'>,
  closing: AbortSignal,
): () => Promise<ForecastResult> {
  let lastRun: { readonly state: State; readonly forecast: Promise<ForecastResult>; endedAtMs?: number } | undefined
  const isOutdated = (state: State) =>
    lastRun?.endedAtMs !== undefined &&
    (performance.now() - lastRun.endedAtMs > CACHE_MS ||
      state.policy !== lastRun.state.policy ||
      activePowerOutage(state)?.phase !== activePowerOutage(lastRun.state)?.phase)
  return async () => {
    const state = daemon.state()
    if (lastRun === undefined || isOutdated(state))
      lastRun = { state, forecast: forecastInChildProcess({ state, at: daemon.now() }, closing) }
    const currentRun = lastRun
    const result = await currentRun.forecast
    currentRun.endedAtMs ??= performance.now()
    return result
  }
}

/**
 * Computes a forecast in a child process. A forecast simulates several hours of a power failure, which would delay
 * probe rounds if it ran in the main process.
 */
async function forecastInChildProcess(input: ForecastInput, signal: AbortSignal): Promise<ForecastResult> {
  const result = await runInSubprocess<PowerPlan>(FORECAST_SCRIPT_URL, input, {
    timeoutMs: MAX_FORECAST_MS,
    heapMib: MAX_HEAP_MIB,
    signal,
  })
  if (result.ok) return { ok: true, plan: result.response }
  return { ok: false, sentence: `The forecast ${result.sentence}. Try \`proxmox-watchdog ups plan\`.` }
}
