import { expect, test } from 'vitest'
import { HOUR_MS } from '../../../../src/core/time.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE_MS } from '../site.ts'
import { HAPPENINGS } from './happenings.ts'
import { HOMES, Home } from './home.ts'
import { Pace } from './pace.ts'

test('a NAS that falls asleep causes no post, although the nodes notice it one by one', async () => {
  const home = new Home(HOMES['three-ha/pi'])
  const { site, audience } = home
  await site.pass(12 * MINUTE_MS)
  HAPPENINGS.nasFallsAsleep.play(home)
  await site.pass(15 * MINUTE_MS)
  expect(site.diary.join('\n')).toContain('Storage nas is inactive on pve1')
  HAPPENINGS.nasWakes.play(home)
  await site.pass(6 * MINUTE_MS)
  await site.watchdog.close()
  expect(audience.on('slack', 'post').filter(({ text }) => /\bnas\b/.test(text))).toEqual([])
})

deepTest('a NAS that stays away is posted after a day', async () => {
  const home = new Home(HOMES['three-ha/pi'])
  const { site, audience } = home
  const pace = new Pace(site, () => {})
  const countPosts = () => audience.on('slack', 'post').filter(({ text }) => text.includes('nas is not active')).length
  await pace.pass(12 * MINUTE_MS)
  HAPPENINGS.nasFallsAsleep.play(home)
  await pace.pass(5 * MINUTE_MS)
  await pace.passUntil(24 * HOUR_MS, 2 * MINUTE_MS)
  const countBefore = countPosts()
  await pace.pass(20 * MINUTE_MS)
  await site.watchdog.close()
  expect([countBefore, countPosts()]).toEqual([0, 1])
})
