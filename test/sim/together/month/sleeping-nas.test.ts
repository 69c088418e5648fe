import { expect, test } from 'vitest'
import { MINUTE_MS } from '../site.ts'
import { HAPPENINGS } from './happenings.ts'
import { HOMES, Home } from './home.ts'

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
