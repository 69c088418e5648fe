import { expect, it } from 'vitest'
import type { NightOptions } from '../../../../test/sim/power/power-night.ts'
import { haTwo, MINUTE, night } from '../../../../test/sim/power/story.ts'
import { LRM_IDLE_MS } from '../../node-watchdog/holding.ts'
import type { UpsPolicy } from '../policy.ts'
import { budgetOf } from './budget.ts'

const needMs = (batteryS: number, haWay: 'disarm' | 'ignore', more: Partial<NightOptions> = {}) => {
  const { state, policy } = night({ world: { ...haTwo, batteryS, haWay }, ...more })
  return budgetOf(state, policy.ups as UpsPolicy, 'rack')?.needMs ?? 0
}

it('an HA that only ignores its services takes ten minutes more, where a stage has to wait for it', () => {
  const disarmed = needMs(120 * MINUTE, 'disarm')
  expect(needMs(120 * MINUTE, 'ignore')).toBe(disarmed + LRM_IDLE_MS)
  const stages = [{ name: 'all', afterMs: 60_000, shedTags: [], hosts: ['pve1', 'pve2'] }]
  expect(needMs(120 * MINUTE, 'ignore', { ups: { stages } })).toBe(needMs(120 * MINUTE, 'disarm', { ups: { stages } }))
})

it('a battery without these ten minutes is not called too small: the nodes go together', () => {
  expect(needMs(15 * MINUTE, 'ignore')).toBe(needMs(15 * MINUTE, 'disarm'))
})
