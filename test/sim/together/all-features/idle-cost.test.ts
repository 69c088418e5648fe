import { expect, test } from 'vitest'
import { countIdleWrites, MAX_IDLE_WRITES_PER_DAY } from '../idle-cost.ts'

test('an idle hour on five nodes stays within its share of the synced writes of a day', async () => {
  const counts = await countIdleWrites(1)
  const total = [...counts.values()].reduce((sum, count) => sum + count, 0)
  expect(total, JSON.stringify([...counts])).toBeLessThanOrEqual(MAX_IDLE_WRITES_PER_DAY / 24)
  expect(counts.get('addresses.json.new')).toBeGreaterThan(0)
})
