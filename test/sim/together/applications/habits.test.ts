import { expect, test } from 'vitest'
import { deepTest } from '../../../support/sampling.ts'
import { CHECKED, open } from './night.ts'

const allow = (id: string) => ({ do: 'set-down-after', id, downAfterMs: 20 * 60_000 })

test('the restart of a guest waits for its downAfter, also across a restart of the watchdog', async () => {
  const { site, wait, act, posts, requests } = await open({ guests: [{ ...CHECKED, restart: true, downAfter: '20m' }] })
  await wait(2)
  act('application-die')
  await wait(10)
  site.watchdog.kill()
  await wait(9)
  expect(posts()).toEqual([])
  await wait(9)
  expect(posts()[0]).toContain('more than the 20 min that you allow')
  expect(requests()).toEqual(['reboot'])
})

test.each([
  ['a ring', false, 'CRITICAL'],
  ['an announced restart', true, 'WARNING'],
])('more time ends %s without saying that all is well, until that time is over', async (_, restart, level) => {
  const { wait, act, choose, guestPosts, requests } = await open({ discover: true, guests: [{ vmid: 103, restart }] })
  await wait(2)
  choose({ do: 'confirm', id: '8096' })
  await wait(2)
  act('application-die')
  await wait(9)
  choose(allow('8096'))
  await wait(9)
  expect(guestPosts().at(-1)).toContain('is still off')
  expect(requests()).toEqual([])
  await wait(5)
  expect(guestPosts().at(-1)).toContain(level)
})

deepTest('a guest that is killed comes back at once, however long its applications may be off', async () => {
  const { wait, act, requests } = await open({ guests: [{ ...CHECKED, downAfter: '1d' }] })
  act('guest-oom')
  await wait(4)
  expect(requests()).toEqual(['start'])
})
