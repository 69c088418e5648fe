import { expect, test } from 'vitest'
import { buildClusterViews, guest, NOW } from '../../../../test/support/core/cluster/lab.ts'
import { POLICY } from '../../../../test/support/engine/fakes.ts'
import { createClusterContext } from '../../checks/frame/context.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../state/initial.ts'
import { findAlertStanding } from './guest-alerts.ts'

test.each([{ cause: 'person', user: 'anna@pve' }, { cause: 'person', isKeptOff: true }, { cause: 'node-stop' }])(
  'the stop %j is intended only if it came after the boot of the node',
  (stop) => {
    const model = buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1', { status: 'stopped' })] }), NOW)
    const state = initialState(EMPTY_SNAPSHOT, POLICY, NOW)
    const labels = { alertname: 'PveGuestDown', cluster: model.cluster, guest: 'qemu/100' }
    const assess = (afterBootS: number) => {
      const atS = getNodeTimes(model, 'pve1').bootedS + afterBootS
      const guestRuns = { 'qemu/100': { node: 'pve1', stop: { ...stop, atS } } }
      const getCheckContext = () => createClusterContext(model, { evidence: { guestRuns } })
      return findAlertStanding({ state, now: NOW, clusters: [model], getCheckContext }, labels, NOW.wallMs).guestState
    }
    expect([-5, 5].map(assess)).toEqual([undefined, 'intended'])
  },
)
