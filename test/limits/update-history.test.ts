import { expect, test } from 'vitest'
import { realCore } from '../sim/core.ts'
import { UpdateNight } from '../sim/updates/update-night.ts'

test('the last 20 rolling updates are kept', () => {
  const night = new UpdateNight(realCore)
  const ids = Array.from({ length: 22 }, () => {
    night.sim.runFor(1_000)
    return night.order('run').order('abort').run.id
  })
  expect(Object.keys(night.sim.durable.updateRuns)).toEqual(ids.slice(2))
})
