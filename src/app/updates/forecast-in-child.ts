import { failure } from '../../core/result.ts'
import type { UpdateForecastInput } from '../../core/updates/forecast/forecast.ts'
import type { UpdateForecast } from '../../core/updates/forecast/types.ts'
import { runInSubprocess } from '../../io/process/run-in-child.ts'
import type { UpdatePlanResult } from '../../ports/updates.ts'

const CHILD_SCRIPT = new URL('./update-forecasting.ts', import.meta.url)
const PLANNING_TIMEOUT_MS = 120_000
const MAX_HEAP_MIB = 512

/**
 * Computes an update plan in a child process, so that probe rounds, UPS polls and incoming webhooks are not blocked.
 */
export async function forecastInChildProcess(
  input: UpdateForecastInput,
  signal: AbortSignal,
): Promise<UpdatePlanResult> {
  const limits = { timeoutMs: PLANNING_TIMEOUT_MS, heapMib: MAX_HEAP_MIB, signal }
  const result = await runInSubprocess<UpdateForecast>(CHILD_SCRIPT, input, limits)
  if (result.ok) return { ok: true, forecast: result.response }
  return failure('plan-failed', `Computing the plan ${result.sentence}. Try fewer hosts with --only.`)
}
