import { expect, test } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { buildClusterViews, NOW, storage, timedReading } from '../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../cluster/model.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { buildPeerViewFromModel } from '../cluster/peer-view.ts'
import { getDependencies } from '../dependencies/queries.ts'
import { Draft } from '../state/draft.ts'
import type { HostPolicy } from '../state/policy.ts'
import { listPowerCutHolds } from './evaluate.ts'

const NODES = ['pve1', 'pve2', 'pve3']

/** Reports whether an error of Ceph holds pve3, which has this guest. Ceph is known to run on `cephNodes`. */
function isHeld(guest: Partial<GuestModel>, cephNodes: readonly string[] | undefined): boolean {
  const views = buildClusterViews({
    storages: NODES.map((node) => storage(node, 'pool', { pluginType: 'rbd', shared: true })),
    view: { ceph: timedReading({ health: 'HEALTH_ERR', checks: [] }) },
  })
  const model = { ...buildClusterModel(views, NOW), guests: [{ node: 'pve3', ...guest } as GuestModel] }
  const hosts = NODES.map((name) => ({ name, address: '' }))
  const view = buildPeerViewFromModel(model, hosts, [], { views })
  const draft = new Draft(healthySiteState(), NOON)
  const host = draft.state.policy.hosts.find(({ name }) => name === 'pve3') as HostPolicy
  const { cluster } = host
  const peers = view && { [cluster]: { ...view, at: NOON, words: undefined } }
  draft.put('feeds', 'feeds', { key: 'feeds', peers: peers ?? {}, peersConfigured: [cluster] })
  const providers = cephNodes?.map((name) => ({ host: name, knownBy: 'name' as const }))
  const cephStorages = providers && [{ cluster, name: 'pool', providers, spareCount: 1 }]
  draft.put('dependencies', 'site', { ...getDependencies(draft.state), cephStorages })
  return listPowerCutHolds(draft.state, host, 'recovery', NOON).some(({ code }) => code === 'storage-hold')
}

test('an error of Ceph does not hold a node that neither runs nor uses Ceph', () => {
  expect(isHeld({ needs: ['local'] }, ['pve1', 'pve2'])).toBe(false)
})

test.each<[string, Partial<GuestModel>, readonly string[] | undefined]>([
  ['runs Ceph', { needs: ['local'] }, NODES],
  ['may run Ceph', { needs: ['local'] }, undefined],
  ['has a guest with a disk on Ceph', { needs: ['local', 'pool'] }, ['pve1', 'pve2']],
  ['has a guest with a bind mount', { needs: ['local'], hostPaths: ['/srv'] }, ['pve1', 'pve2']],
  ['has a guest whose settings have not been read', {}, ['pve1', 'pve2']],
])('an error of Ceph holds a node that %s', (_, guest, cephNodes) => {
  expect(isHeld(guest, cephNodes)).toBe(true)
})
