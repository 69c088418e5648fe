import { expect, test } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { healthyViews } from '../../../test/faces/cluster-situation.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { buildClusterViews, guest } from '../../../test/support/core/cluster/lab.ts'
import { buildGuestList } from './guests.ts'

test('the list of guests shows the last backup only of a guest whose backup has succeeded', async () => {
  const daemon = Object.assign(new FakeDaemon(healthySiteState()), { watched: [new FakeCluster(healthyViews())] })
  const { guests } = await buildGuestList(daemon)
  expect(guests.filter(({ lastBackup }) => lastBackup !== undefined).map(({ vmid }) => vmid)).toEqual([100])
})

test('the list of guests marks only the failing guest as critical', async () => {
  const guests = [guest(100, 'pve1', { status: 'io-error' }), guest(101, 'pve1')]
  const watched = [new FakeCluster(buildClusterViews({ guests, now: NOON }))]
  const list = await buildGuestList(Object.assign(new FakeDaemon(healthySiteState()), { watched }))
  expect(list.guests.map(({ tone }) => tone)).toEqual(['critical', 'ok'])
})
