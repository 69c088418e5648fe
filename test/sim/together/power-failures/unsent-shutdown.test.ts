import { expect, test } from 'vitest'
import { playStory } from '../sites/night.ts'

test('no message speaks of a shutdown whose command was never sent, once mains is back', async () => {
  const { findings, arrivals } = await playStory({
    site: { watchdog: 'guest', upses: 'one', timing: 'clock', primary: 'upsmon', ha: 'yes', on: { watchdog: 'pve2' } },
    episodes: [
      [0, 'blackout', '', 14],
      [1, 'network fails', '', 15],
    ],
  })
  const texts = arrivals.map(({ text }) => text)
  expect(texts.filter((text) => /is stopping too|did not shut down|The watchdog shut down/.test(text))).toEqual([])
  expect(texts.findLast((text) => text.includes('lowest battery charge'))).toContain('pve1 and pve3 went down.')
  expect(findings).toEqual([])
})
