import { activePowerOutage, getPowerSource } from '../../queries/supply.ts'
import type { State } from '../../state/types.ts'
import type { Instant } from '../../time.ts'
import { withOrderedStages } from '../../ups/order.ts'
import { HORIZON_MS, withDryRunDisabled } from './forecast.ts'
import { ForecastRun } from './forecast-run.ts'

/** The times from now at which the rest of a shutdown happens. What does not happen has no entry. */
export type Milestones = {
  /** When each stage begins, by its name. */
  readonly stages: ReadonlyMap<string, number>
  /** When each UPS reports a low battery while it still powers a host. */
  readonly lowBatteries: ReadonlyMap<string, number>
}

/**
 * Continues the current power failure with the real decision code, without a return of mains power. It yields after
 * each step, so that the caller can let other work run.
 */
export function* forecastMilestones(state: State, at: Instant, shutdownRatio: number): Generator<void, Milestones> {
  const milestones = { stages: new Map<string, number>(), lowBatteries: new Map<string, number>() }
  if (state.policy.ups === undefined) return milestones
  const ups = withOrderedStages(state, state.policy.ups)
  const failed = ups.units.filter((unit) => getPowerSource(state, unit, at) === 'battery').map(({ name }) => name)
  const run = new ForecastRun(withDryRunDisabled(state), ups, at, { shutdownRatio })
  run.simulateMainsFailure(failed)
  const isAwaited = (unit: string) =>
    !milestones.lowBatteries.has(unit) &&
    ups.hosts.some(({ host, units }) => units.includes(unit) && run.site.isRunning(host))
  while (run.nowMs < HORIZON_MS && !run.isWatchdogDown && failed.some(isAwaited)) {
    run.step()
    for (const { name, begunAt } of activePowerOutage(run.state)?.stages ?? [])
      if (begunAt !== undefined) milestones.stages.getOrInsert(name, run.nowMs)
    for (const unit of failed)
      if (run.state.upsUnits[unit]?.low && isAwaited(unit)) milestones.lowBatteries.set(unit, run.nowMs)
    yield
  }
  return milestones
}
