import { forecastUpdate, type UpdateForecastInput } from '../../src/core/updates/forecast/forecast.ts'
import { createUpdateRun } from '../../src/core/updates/orders.ts'
import { realCore } from '../../test/sim/core.ts'
import { UpdateNight } from '../../test/sim/updates/update-night.ts'
import { memoizeBySize, type ScalingBenchmark } from './measure.ts'

/**
 * Returns the data that `updates plan` reads from three nodes with `count` guests, a fifth of which are managed by HA.
 */
const cachedForecastInput = memoizeBySize((count): UpdateForecastInput => {
  const guests = Array.from({ length: count }, (_, index) => ({
    vmid: 100 + index,
    name: `vm${index}`,
    node: `pve${1 + (index % 3)}`,
    memoryMiB: 4,
    ...(index % 5 === 0 ? { ha: 'started' as const } : {}),
  }))
  const scenario = new UpdateNight(realCore, { guests })
  const { state } = scenario.sim
  const now = scenario.sim.now()
  const result = createUpdateRun(state, {}, 'plan', now)
  if (!result.ok) throw new Error(result.sentence)
  const packages = { securityOnly: false }
  const observation = scenario.inspect(
    result.run.hosts.map(({ host, cluster }) => ({ host, cluster, packages, migrationConstraints: true })),
  )
  return { ...result, state, observation, now }
})

export const UPDATE_PLAN_BENCHMARK: ScalingBenchmark = {
  name: 'the plan of a rolling update',
  itemName: 'guests',
  typicalCount: 200,
  prepare: (guests) => {
    const input = structuredClone(cachedForecastInput(guests))
    return { run: () => forecastUpdate(input) }
  },
}
