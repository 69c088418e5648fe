import { expect, test } from 'vitest'
import { buildClusterViews, NOW, timedReading } from '../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../cluster/model.ts'
import { buildDisarmObservation } from './observation.ts'

test('a reset of one of two nodes costs quorum if that node runs their QDevice', () => {
  const view = { qdevice: timedReading({ state: 'connected', words: '' } as const) }
  const model = buildClusterModel(buildClusterViews({ nodes: ['pve1', 'pve2'], view }), NOW)
  const costsQuorum = (node: string) =>
    buildDisarmObservation(model, { node, now: NOW, isReachable: true, owners: [], qdeviceNode: 'pve1' }).costsQuorum
  expect([costsQuorum('pve1'), costsQuorum('pve2')]).toEqual([true, false])
})
