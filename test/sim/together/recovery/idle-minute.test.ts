import { expect, test } from 'vitest'
import { countIdleMinute, IDLE_MINUTE_LIMITS } from '../idle-cost.ts'

test('an idle minute on a single node with an open warning needs few connections and evaluations', async () => {
  const counts = await countIdleMinute()
  expect(counts.firing.warning).toBeGreaterThan(0)
  for (const [name, limit] of Object.entries(IDLE_MINUTE_LIMITS)) expect(counts[name], name).toBeLessThanOrEqual(limit)
  expect(counts).toMatchObject({ journal: 4, problemEvaluations: 1 })
  expect(counts.clusterEvaluations).toBeGreaterThanOrEqual(4)
})
