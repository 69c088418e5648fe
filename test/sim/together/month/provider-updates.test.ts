import { expect, test } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { isRing, isUnresolved } from '../sites/arrivals.ts'
import { updateNameServer, updateRouter } from './provider-updates.ts'

const SITE = { nodes: '1', watchdog: 'guest', router: 'guest', nameServer: 'guest' } as const

for (const [provider, update] of Object.entries({ router: updateRouter, 'name server': updateNameServer })) {
  test(`an update of the ${provider} does not ring, causes no action and leaves no problem`, async () => {
    const audience = new Audience()
    const { site, wait } = await openSite(SITE, undefined, audience)
    void update(site)
    await wait(10)
    const posts = audience.on('slack', 'post')
    expect(posts.filter((post) => isRing(post) || isUnresolved(post, posts)).map(({ text }) => text)).toEqual([])
    expect([...site.changes, ...site.faults]).toEqual([])
  })
}
