import { expect, test } from 'vitest'
import { buildClusterViews, NOW, timedReading } from '../../../test/support/core/cluster/lab.ts'
import { createClusterContext } from '../checks/frame/context.ts'
import { buildClusterModel } from '../cluster/model.ts'
import { areServicesDue } from './failed-services.ts'

function isDue(ageS: number, { firing }: { readonly firing: boolean }): boolean {
  const services = timedReading([{ name: 'cron', state: 'dead', unitState: 'enabled' }], ageS)
  const model = buildClusterModel(buildClusterViews({ view: { services } }), NOW)
  const open = [{ name: 'PveServiceDown', subject: 'home/pve1/cron', firing }]
  return areServicesDue(createClusterContext(model, { open }))
}

test('a stopped service is read again only every two minutes, and only until its alert fires', () => {
  expect(isDue(119, { firing: false })).toBe(false)
  expect(isDue(120, { firing: false })).toBe(true)
  expect(isDue(120, { firing: true })).toBe(false)
})
