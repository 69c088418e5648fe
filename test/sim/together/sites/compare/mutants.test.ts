import { afterAll, expect, test } from 'vitest'
import { edit } from '../../../mutant.ts'
import { Player } from '../player.ts'
import { findDifference, findExactDifference } from './differences.ts'

// Each test plants a change that breaks no rule of the judge, and expects the comparison to show it.

const HANG = { site: { nodes: '2', qdevice: 'outside' }, episodes: [[0, 'hang', 'pve2']] }
const DEAD_APPLICATION = {
  site: { nodes: '1', application: { guest: 'wiki', restart: true } },
  episodes: [[0, 'application dies', 'wiki']],
}

const unchanged = new Player()
afterAll(() => unchanged[Symbol.dispose]())

async function playBoth(story, edits) {
  using changed = new Player(edits)
  return await Promise.all([unchanged.play(story), changed.play(story)])
}

test('a night is worse if its host is turned on again two minutes later', async () => {
  const hold = 'holdMs: request.holdMs ?? host?.offHoldMs ?? 0'
  const slower = edit('power/arbiter.ts', hold, 'holdMs: 120_000 + (request.holdMs ?? host?.offHoldMs ?? 0)')
  const { verdict, lines } = findDifference(...(await playBoth(HANG, slower)))
  expect([verdict, lines[0]]).toEqual(['worse', 'something is down for longer'])
  expect(lines).toContainEqual(expect.stringMatching(/^downtime of pve2: /))
  expect(lines).toContainEqual(expect.stringMatching(/^downtime of wiki: /))
})

test('a night is worse if its application is restarted three minutes later', async () => {
  const slower = edit('guests/applications/restart.ts', 'NOTICE_MS = 5 * MINUTE_MS', 'NOTICE_MS = 8 * MINUTE_MS')
  const { lines } = findDifference(...(await playBoth(DEAD_APPLICATION, slower)))
  expect(lines).toEqual([
    'something is down for longer',
    expect.stringMatching(/^downtime of the application of wiki: /),
  ])
})

test('only an exact comparison notices a silent post that sounds', async () => {
  const nights = await playBoth(
    HANG,
    edit('alerts/delivery/compose.ts', 'isSilent: content.isSilent', 'isSilent: false'),
  )
  expect(findDifference(...nights)).toBeUndefined()
  const [, before, now] = findExactDifference(...nights).lines
  expect(before).toContain(', silent: ')
  expect(now).toBe(before.replace('before:', 'now:   ').replace(', silent: ', ', not silent: '))
})

test('only an exact comparison notices a changed word', async () => {
  const reworded = edit('problems/wording/message-lines.ts', 'only if this is not over', 'only if it is not over')
  const nights = await playBoth(HANG, reworded)
  expect(findDifference(...nights)).toBeUndefined()
  const [, before, now] = findExactDifference(...nights).lines
  expect(before).toContain('only if this is not over')
  expect(now).toBe(before.replace('before:', 'now:   ').replace('only if this is', 'only if it is'))
})
