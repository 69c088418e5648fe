import { failure } from '../../core/result.ts'
import type { UpdateForecastInput } from '../../core/updates/forecast/forecast.ts'
import type { UpdateForecast } from '../../core/updates/forecast/types.ts'
import { runInSubprocess } from '../../io/process/run-in-child.ts'
import type { PlanAnswer } from '../../ports/updates.ts'

const CHILD_SCRIPT = new URL('./update-forecasting.ts', import.meta.url)
const PLANNING_TIMEOUT_MS = 120_000
const MAX_HEAP_MIB = 512

/**
 * Computes an update plan in a child process, so that probe rounds, UPS polls and incoming webhooks are not blocked.
 */
export async function forecastInChildProcess(question: UpdateForecastInput, signal: AbortSignal): Promise<PlanAnswer> {
  const bounds = { timeoutMs: PLANNING_TIMEOUT_MS, heapMib: MAX_HEAP_MIB, signal }
  const asked = await runInSubprocess<UpdateForecast>(CHILD_SCRIPT, question, bounds)
  if (asked.ok) return { ok: true, forecast: asked.answer }
  return failure('plan-failed', `Computing the plan ${asked.sentence}. Try fewer hosts with --only.`)
}
