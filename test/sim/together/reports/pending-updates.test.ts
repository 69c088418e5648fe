import { assert, expect, test } from 'vitest'
import { buildPendingUpdates } from '../../../../src/http/page/updates.ts'
import { currentClusters } from '../../../../src/http/views/cluster-models.ts'
import { openSite } from '../open-faults/known-failure.ts'

test('a node has no pending updates as soon as it has been updated', async () => {
  const { site, wait } = await openSite({ nodes: '3', storage: 'nas' })
  const { daemon } = site.watchdog
  assert(daemon !== undefined)
  const listPending = () => buildPendingUpdates(currentClusters(daemon).map(({ model }) => model))
  expect(listPending().find(({ node }) => node === 'pve3')?.packages).toBeGreaterThan(0)
  void site.watchdog.inProcess(() => daemon.updates?.()?.order({ order: 'run', by: 'anna', only: ['pve3'], now: true }))
  assert(await wait(45, () => site.diary.some((line) => line.includes(' update-ended: '))))
  await wait(1)
  expect(listPending().find(({ node }) => node === 'pve3')).toMatchObject({ packages: 0, needsReboot: false })
})
