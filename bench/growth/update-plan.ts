import { forecastUpdate, type UpdateForecastInput } from '../../src/core/updates/forecast/forecast.ts'
import { newRun } from '../../src/core/updates/orders.ts'
import { realCore } from '../../test/sim/core.ts'
import { UpdateNight } from '../../test/sim/updates/update-night.ts'
import { memoizeBySize, type ScalingBenchmark } from './measure.ts'

/**
 * Returns the data that `updates plan` reads from three nodes with `count` guests, a fifth of which are managed by HA.
 */
const forecastInputForGuestCount = memoizeBySize((count): UpdateForecastInput => {
  const guests = Array.from({ length: count }, (_, index) => ({
    vmid: 100 + index,
    name: `vm${index}`,
    node: `pve${1 + (index % 3)}`,
    memoryMiB: 4,
    ...(index % 5 === 0 ? { ha: 'started' as const } : {}),
  }))
  const night = new UpdateNight(realCore, { guests })
  const { state } = night.sim
  const now = night.sim.now()
  const made = newRun(state, {}, 'plan', now)
  if (!made.ok) throw new Error(made.sentence)
  const packages = { securityOnly: false }
  const observation = night.look(
    made.run.hosts.map(({ host, cluster }) => ({ host, cluster, packages, mobility: true })),
  )
  return { ...made, state, observation, now }
})

export const UPDATE_PLAN_BENCHMARK: ScalingBenchmark = {
  name: 'the plan of a rolling update',
  of: 'guests',
  usual: 200,
  prepare: (guests) => {
    const question = structuredClone(forecastInputForGuestCount(guests))
    return { run: () => forecastUpdate(question) }
  },
}
