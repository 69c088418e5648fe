import { expect, test } from 'vitest'
import { playStory } from '../sites/night.ts'
import { FIXED } from './known-failure.ts'

const untrue = (words: string) => expect.objectContaining({ kind: 'untrue', sentence: expect.stringContaining(words) })

test('known failure: a guest that a stopped bulk start left down is said to stay down, and starts after the next crash', async () => {
  const { findings } = await playStory({
    site: { nodes: '1', watchdog: 'guest', outlets: 'none', bootSeconds: '30', address: 'fixed' },
    episodes: [
      [0.433, 'bulk start stopped', 'pve1', 12],
      [1.472, 'panic', 'pve1'],
      [8.266, 'address changed', 'pve1', 12],
      [14.233, 'blackout', '', 2],
    ],
  })
  expect(findings, FIXED).toContainEqual(untrue('will stay down'))
})

test('known failure: an all-clear that is dated from the failed backup of an earlier outage denies its power cycle', async () => {
  const { findings } = await playStory({
    site: { nodes: '1', guestStop: 'slow', application: { guest: 'wiki', restart: false } },
    episodes: [
      [0, 'guest sticks', 'wiki'],
      [0.243, 'backup', 'pve1', 15],
      [6.257, 'hang', 'pve1'],
      [21.317, 'fsck', 'pve1', 25],
    ],
  })
  expect(findings, FIXED).toContainEqual(untrue('did not power-cycle it'))
})
