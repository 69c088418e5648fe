import { expect, test } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'

test('an outlet test ends as planned work, although the node responds before it has rejoined its cluster', async () => {
  const audience = new Audience()
  const { site, wait } = await openSite({}, undefined, audience)
  await wait(1.2)
  void site.ask('outlets verify pve2', (daemon) =>
    daemon.order({
      order: 'switch',
      target: 'pve2',
      goal: 'cycle',
      verify: true,
      protected: false,
      reason: '',
      by: 'anna',
    }),
  )
  await wait(5)
  const texts = audience.on('slack').map(({ text }) => text)
  expect(texts).toEqual([expect.stringContaining('on request'), expect.stringContaining('planned work has finished')])
})
