import { expect, test } from 'vitest'
import { healthyViews } from '../../../test/faces/cluster-situation.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { buildGuestList } from './guests.ts'

test('the list of guests shows the last backup only of a guest whose backup has succeeded', async () => {
  const daemon = Object.assign(new FakeDaemon(healthySiteState()), { watched: [new FakeCluster(healthyViews())] })
  const { guests } = await buildGuestList(daemon)
  expect(guests.filter(({ lastBackup }) => lastBackup !== undefined).map(({ vmid }) => vmid)).toEqual([100])
})
