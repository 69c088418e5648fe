import { expect, it } from 'vitest'
import { collectGarbage } from '../../../../bench/gc.ts'
import type { NightOptions } from '../../../../test/sim/power/power-night.ts'
import { haTwo, MINUTE, night } from '../../../../test/sim/power/story.ts'
import { LRM_IDLE_MS } from '../../node-watchdog/lrm.ts'
import { Draft } from '../../state/draft.ts'
import type { UpsPolicy } from '../../state/ups-policy.ts'
import { computeBatteryBudget, estimateHostShutdown } from './budget.ts'
import { nodeDurationKey, recordDuration } from './measured-durations.ts'

const needMs = (batteryS: number, haMethod: 'disarm' | 'ignore', more: Partial<NightOptions> = {}) => {
  const { state, policy } = night({ world: { ...haTwo, batteryS, haMethod }, ...more })
  return computeBatteryBudget(state, policy.ups as UpsPolicy, 'rack')?.requiredMs ?? 0
}

it('an HA that can only ignore its services adds ten minutes if a stage has to wait for it', () => {
  const disarmed = needMs(120 * MINUTE, 'disarm')
  expect(needMs(120 * MINUTE, 'ignore')).toBe(disarmed + LRM_IDLE_MS)
  const stages = [{ name: 'all', afterMs: 60_000, shedTags: [], hosts: ['pve1', 'pve2'] }]
  expect(needMs(120 * MINUTE, 'ignore', { ups: { stages } })).toBe(needMs(120 * MINUTE, 'disarm', { ups: { stages } }))
})

it('a battery that cannot cover the LRM wait is not too small, because the nodes shut down together', () => {
  expect(needMs(15 * MINUTE, 'ignore')).toBe(needMs(15 * MINUTE, 'disarm'))
})

it('estimates cached for one cluster report are freed when the next poll replaces it', async () => {
  const { state, policy } = night({ world: haTwo })
  const report = () =>
    estimateHostShutdown({ ...state, powerSites: { ...state.powerSites } }, policy.ups, policy.ups.hosts[0])
  const first = new WeakRef(report())
  report()
  await new Promise(setImmediate)
  collectGarbage()
  expect(first.deref()).toBeUndefined()
  expect(report().host).toBe('pve1')
})

it('a measured duration takes effect at once, even the second time in one decision', () => {
  const { state, policy } = night({ world: haTwo })
  const draft = new Draft(state, state.liveRound.now.at)
  const after = (ms: number) => {
    recordDuration(draft, nodeDurationKey('pve1'), ms)
    return estimateHostShutdown(draft.state, policy.ups, policy.ups.hosts[0]).nodeMs
  }
  expect(after(MINUTE)).toBeLessThan(after(2 * MINUTE))
})
