import { expect, test } from 'vitest'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { SiteSpec } from '../sites/traits.ts'

async function open(spec: SiteSpec) {
  const audience = new Audience()
  const night = await openSite(spec, undefined, audience)
  return { ...night, lastPost: () => audience.on('slack', 'post').at(-1)?.text ?? '' }
}

test('a host whose guests follow it within a minute has the same length in its all-clear and in the history', async () => {
  const { site, wait, lastPost } = await open({ nodes: '2' })
  await wait(10)
  site.act({ kind: 'hang', host: 'pve2' })
  await wait(6)
  const [{ sentence }] = (await loadPastProblems(site.watchdog.daemon)).problems
  const [length] = /back after \d+ min/.exec(sentence)
  expect(lastPost()).toContain(`pve2 is ${length}`)
})

test('a wedged host that falls silent is not called blocked while it is being power-cycled', async () => {
  const { site, wait, cuts, lastPost } = await open({})
  site.act({ kind: 'wedge', host: 'pve2' })
  await wait(20)
  site.act({ kind: 'hang', host: 'pve2' })
  await wait(5, () => cuts().length > 0)
  await wait(0.5)
  expect(lastPost()).toMatch(/pve2 is down.*Power-cycling it/s)
  expect(lastPost()).not.toMatch(/is blocked|Log in|Action required/)
})
