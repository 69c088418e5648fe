import { expect, test } from 'vitest'
import { MINUTE_MS } from '../site.ts'
import { isRing } from '../sites/arrivals.ts'
import { DUSK_MS, type Night, playStory } from '../sites/night.ts'
import type { Story } from '../sites/story.ts'
import { MINI_PC, SUBJECT } from '../sites/traits.ts'

// The alert about a kill for memory stays open for ten minutes after the restart. It does not explain what fails meanwhile.

const play = (...episodes: Story['episodes']) => playStory({ site: { ...MINI_PC, subject: 'vm' }, episodes })
const listStops = ({ diary }: Night) => diary.filter((line) => /trouble-observed: .* is stopped on/.test(line))
const listRings = ({ posts }: Night) => posts.filter(isRing).map(({ text }) => text.split('\n')[0])

test('a shutdown soon after a kill is not blamed on the OOM killer, and the next start does not ring', async () => {
  const night = await play([0, 'guest killed', SUBJECT], [6, 'guest stopped', SUBJECT], [16, 'guest started', SUBJECT])
  expect(listStops(night)).toEqual([expect.stringContaining('It was stopped by root@pam.')])
  expect(listRings(night)).toEqual([])
})

test('a shutdown after two kills is no third failure', async () => {
  const night = await play(
    [0, 'guest killed', SUBJECT],
    [4, 'guest killed', SUBJECT],
    [8, 'guest stopped', SUBJECT],
    [10, 'guest started', SUBJECT],
  )
  expect(listRings(night)).toEqual([])
})

test('a crash after a kill is not counted a second time if its node reboots', async () => {
  const night = await play(
    [0, 'guest stopped', SUBJECT],
    [7, 'guest started', SUBJECT],
    [7.83, 'guest killed', SUBJECT],
    [10.67, 'guest dies', SUBJECT],
    [11.52, 'reboot', 'pve1'],
  )
  expect(listRings(night)).toEqual([])
})

test('a crash soon after a kill rings at once if the guest has no alert of its own for that', async () => {
  const { posts } = await playStory({
    site: {},
    episodes: [
      [0, 'guest killed', 'minecraft'],
      [6, 'guest dies', 'minecraft'],
    ],
  })
  const rings = posts.filter(isRing)
  expect(rings).toHaveLength(1)
  expect(rings[0].atMs - DUSK_MS).toBeLessThan(9 * MINUTE_MS)
})

test('a poweroff soon after a kill rings as a stop, and is not blamed on the OOM killer', async () => {
  const night = await play([0, 'guest killed', SUBJECT], [6, 'guest poweroff', SUBJECT])
  expect(listStops(night)).toEqual([expect.not.stringContaining('OOM')])
  expect(listRings(night)).toEqual([expect.stringContaining('is down but should be running')])
})

test('after the ring for a crash soon after a kill, a start that sticks rings again', async () => {
  const night = await play(
    [0, 'guest killed', SUBJECT],
    [2.5, 'guest dies', SUBJECT],
    [8.5, 'start sticks', SUBJECT, 24],
  )
  expect(listRings(night)).toEqual([expect.stringContaining('is down'), expect.stringContaining('no sign of life')])
})

test('an application whose failure is the third of a day does not make the kill before it ring', async () => {
  const night = await play(
    [0, 'application is away', SUBJECT, 8],
    [11, 'guest killed', SUBJECT],
    [13, 'application is away', SUBJECT, 8],
  )
  expect(listRings(night)).toEqual([expect.stringContaining('port 8080'), expect.stringContaining('port 8080')])
})
