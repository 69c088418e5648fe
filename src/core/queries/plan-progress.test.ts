import { expect, test } from 'vitest'
import { MINUTE, night } from '../../../test/sim/power/story.ts'
import { powerPlanActiveMessage } from './plan-progress.ts'

test('the power failure plan is active from the first stopped guest until everything is back', () => {
  const site = night()
  const atWork = () => powerPlanActiveMessage(site.state, 'main') !== undefined
  site.world.mains(false)
  site.run(3 * MINUTE)
  expect(atWork()).toBe(false)
  site.run(3 * MINUTE)
  expect(atWork()).toBe(true)
  expect(powerPlanActiveMessage(site.state, 'other')).toBeUndefined()
  site.run(20 * MINUTE)
  site.world.mains(true)
  site.run(6 * MINUTE)
  expect(atWork()).toBe(true)
  site.until(() => site.outage() === undefined, 7_200)
  expect(atWork()).toBe(false)
})

test('in dry-run mode, the power failure plan is not active and suppresses nothing', () => {
  const site = night({ mode: 'dry-run' })
  site.world.mains(false)
  site.run(20 * MINUTE)
  expect(powerPlanActiveMessage(site.state, 'main')).toBeUndefined()
})
