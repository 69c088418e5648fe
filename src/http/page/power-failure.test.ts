import { expect, test } from 'vitest'
import { MINUTE, night, three } from '../../../test/sim/power/story.ts'
import type { StagePolicy } from '../../core/state/ups-policy.ts'
import { buildPowerFailureSection, buildUpsSection } from './power-failure.ts'

test.each<[Partial<StagePolicy>, string]>([
  [{ afterMs: 300_000 }, 'after 5 min'],
  [{ chargeBelowPercent: 70 }, 'below 70 % charge'],
  [{ runtimeBelowMs: 2_400_000 }, 'with less than 40 min left'],
  [{}, 'as late as the battery allows'],
])('the countdown to a stage with %o ends when the stage really begins', (when, words) => {
  const stages = [{ name: 'all', shedTags: [], hosts: ['pve1', 'pve2', 'pve3'], ...when }]
  const site = night({ world: { ...three, batteryS: 3_000 }, ups: { stages } })
  const banner = () => buildPowerFailureSection(site.state, site.now())
  expect(buildUpsSection(site.state, site.now())?.plan).toEqual([`Stage all, ${words}: pve1, pve2 and pve3 shut down.`])
  expect(banner()).toBeNull()
  site.world.mains(false)
  site.run(2 * MINUTE)
  const due = banner()?.next?.due ?? Number.NaN
  site.until(() => site.outage()?.stages[0]?.begunAt !== undefined, 3_000)
  expect(Math.abs(site.now().wallMs - due)).toBeLessThan(30_000)
  expect(banner()?.next).toBeUndefined()
})

test.each([
  ['keeps its countdown', 1_200_000, true],
  ['has no countdown if it may have to wait', 70_000, false],
])('during an earlier shutdown, a stage that goes by the clock %s', (_title, afterMs, hasCountdown) => {
  const stages = [
    { name: 'first', shedTags: [], hosts: ['pve3'], afterMs: 60_000 },
    { name: 'rest', shedTags: [], hosts: ['pve1', 'pve2'], afterMs },
  ]
  const site = night({ world: { ...three, batteryS: 3_000 }, ups: { stages } })
  site.world.mains(false)
  site.until(() => site.outage()?.stages[0]?.begunAt !== undefined, 3_000)
  const next = buildPowerFailureSection(site.state, site.now())?.next
  expect(next?.sentence).toContain('“rest”')
  expect(next?.due !== undefined).toBe(hasCountdown)
})

test('in dry-run the banner promises no shutdown', () => {
  const site = night({ mode: 'dry-run' })
  site.world.mains(false)
  site.run(2 * MINUTE)
  expect(buildPowerFailureSection(site.state, site.now())).toMatchObject({
    next: { sentence: expect.stringContaining('would be') },
  })
})
