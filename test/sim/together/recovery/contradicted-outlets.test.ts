import { expect, test } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { isRing } from '../sites/arrivals.ts'

test('a reboot on swapped cables warns the owner once, and a later hang rings instead of cutting the neighbour', async () => {
  const audience = new Audience()
  const { site, wait, cuts } = await openSite({ mapping: 'swapped' }, undefined, audience, 7)
  const listPosts = () => audience.on('slack', 'post').filter(({ text }) => /pve[23]/.test(text))
  site.act({ kind: 'reboot', host: 'pve3' })
  await wait(10)
  expect(listPosts().map(({ text }) => text)).toEqual([expect.stringMatching(/WARNING.*wrong outlet.*outlets verify/s)])
  site.act({ kind: 'hang', host: 'pve2' })
  await wait(3)
  expect(cuts()).toEqual([])
  expect(
    listPosts()
      .filter(isRing)
      .map(({ message }) => message.title),
  ).toEqual([expect.stringContaining('pve2')])
})

test.each(['prompt', 'slow'] as const)(
  'a node on the right outlet is recovered after a reboot during which its neighbour was busy (%s meters)',
  async (meter) => {
    const { site, wait, cuts, stateOf } = await openSite({ meter, bootSeconds: '120' }, undefined, undefined, 11)
    site.act({ kind: 'reboot', host: 'pve3' })
    await wait(2, () => stateOf('pve3') === 'booting')
    site.act({ kind: 'set-load', host: 'pve2', watts: 60, forMs: 120_000 })
    await wait(8)
    site.act({ kind: 'hang', host: 'pve3' })
    await wait(3)
    expect(cuts()).toEqual(['pve3'])
  },
)
