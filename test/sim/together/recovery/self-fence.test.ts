import { expect, test } from 'vitest'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { isRing } from '../sites/arrivals.ts'
import type { SiteSpec } from '../sites/traits.ts'

const HA = { ha: 'yes', storage: 'ceph 3/2' } as const

async function cutOffLastNode(spec: SiteSpec) {
  const audience = new Audience()
  const { site, wait } = await openSite(spec, undefined, audience)
  site.act({ kind: 'partition', host: 'pve3' })
  return { site, wait, posts: () => audience.on('slack'), hasRung: () => audience.on('slack').some(isRing) }
}

deepTest('a node that fences itself is one silent problem, even if it boots slowly and has no outlet', async () => {
  const { site, wait, posts, hasRung } = await cutOffLastNode({ ...HA, outlets: 'none', bootSeconds: '240' })
  await wait(1.5)
  site.act({ kind: 'rejoin', host: 'pve3' })
  await wait(12, () => posts().length > 1)
  expect(posts().map(({ text }) => text)).toEqual([
    expect.stringMatching(/pve3 has dropped out of its cluster.*Being handled/s),
    expect.stringContaining('pve3 is back'),
  ])
  expect(hasRung()).toBe(false)
})

test.each<[string, SiteSpec]>([
  ['has no active HA', {}],
  ['runs the watchdog', { ...HA, watchdog: 'guest', on: { watchdog: 'pve3' } }],
  ['runs the router', { ...HA, router: 'guest', on: { router: 'pve3' } }],
])('a node that loses corosync rings at once if it %s', async (_, spec) => {
  const { wait, hasRung } = await cutOffLastNode(spec)
  expect(await wait(1, hasRung)).toBe(true)
})

test('a node that loses corosync rings at once if the others lose their quorum too', async () => {
  const { site, wait, hasRung } = await cutOffLastNode(HA)
  site.act({ kind: 'partition', host: 'pve2' })
  expect(await wait(1, hasRung)).toBe(true)
})

test('a node that stays out of its cluster after its reset rings within 15 minutes', async () => {
  const { wait, hasRung } = await cutOffLastNode(HA)
  expect(await wait(2, hasRung)).toBe(false)
  expect(await wait(13, hasRung)).toBe(true)
})
