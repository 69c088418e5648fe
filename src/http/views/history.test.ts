import { expect, test } from 'vitest'
import { largeViews } from '../../../test/faces/cluster-situation.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { startTestServer } from '../../../test/faces/serving.ts'

test('the history of a cluster covers more nodes than can be queried concurrently', async ({ onTestFinished }) => {
  const served = await startTestServer()
  onTestFinished(() => served.close())
  const cluster = new FakeCluster(largeViews(20, 1))
  served.daemon.watched = [cluster]
  await fetch(`${served.url}/api/v1/history?metric=cpu`)
  expect(cluster.asked).toHaveLength(20)
})
