import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { missingRelease } from '../../../../released/unpack.ts'
import { deepTest } from '../../../../support/sampling.ts'
import { FIXED_STORIES } from '../fixed-stories.ts'
import { findDifference } from './differences.ts'
import { readStory } from './given-story.ts'

const CALM = { findings: [], outcome: { kind: 'whole' }, stillDown: [], cuts: [], starts: [], posts: [] }
const DOWN = { outcome: { kind: 'broken' }, stillDown: ['wiki'] }
const FOUND = { findings: [{ kind: 'cut while healthy', subject: 'pve1' }] }
const ringAt = (minute) => ({
  posts: [{ how: 'post', atMs: minute * 60_000, text: '🔴 CRITICAL down', message: { title: `down ${minute}` } }],
})
const compare = (before, now) => findDifference({ ...CALM, ...before }, { ...CALM, ...now })

const SETBACKS = [
  ['breaks a rule', {}, FOUND],
  ['is no longer whole', {}, DOWN],
  ['leaves another guest down', DOWN, { ...DOWN, stillDown: ['wiki', 'shop'] }],
  ['saves a cut, but stays down', { cuts: ['pve1'] }, DOWN],
  ['loses the ring for what stays down', { ...DOWN, ...ringAt(5) }, DOWN],
  ['cuts twice', { cuts: ['pve1'] }, { cuts: ['pve1', 'pve1'] }],
  ['rings later', { ...DOWN, ...ringAt(5) }, { ...DOWN, ...ringAt(9) }],
  ['rings needlessly', {}, ringAt(5)],
]

test.each(SETBACKS)('a night that %s is worse, and the reverse is better', (_, before, now) => {
  expect([compare(before, now).verdict, compare(now, before).verdict]).toEqual(['worse', 'better'])
})

test('graver setbacks are listed first, and better nights last', () => {
  const nights = [...SETBACKS, ['different', {}, { starts: ['wiki'] }], ['better', DOWN, {}]]
  expect(nights.map(([, before, now]) => compare(before, now).rank)).toEqual([0, 1, 1, 1, 2, 3, 4, 5, 6, 7])
})

test('a gain does not hide a setback', () => {
  expect(compare(FOUND, DOWN).verdict).toBe('worse')
})

test('a reworded ring, a minute’s drift and the order of starts are no difference', () => {
  expect(compare({ ...ringAt(5), starts: ['a', 'b'] }, { ...ringAt(6), starts: ['b', 'a'] })).toBeUndefined()
})

test.each([
  ['{"site":', '--story needs JSON'],
  ['{"site":{"node":"1"},"episodes":[]}', '"node"'],
  ['{"site":{"nodes":1},"episodes":[]}', 'site.nodes'],
  ['{"site":{},"episodes":[["soon","hang","pve1"]]}', 'episodes[0][0]'],
  ['{"site":{},"episodes":[[0,"hang","pve9"]]}', 'must name one of pve1'],
  ['{"site":{},"episodes":[[0,"blackout"]]}', 'needs its minutes'],
])('the mistyped story %s is refused', (text, words) => {
  expect(() => readStory(text)).toThrow(words)
})

test('every fixed story can be given to compare', () => {
  for (const { broke, ...story } of Object.values(FIXED_STORIES))
    expect(readStory(JSON.stringify(story))).toEqual(story)
})

const run = (...args) => spawnSync(process.execPath, [`${import.meta.dirname}/main.ts`, ...args], { encoding: 'utf8' })

deepTest('compare shows that 0.6.0 did not ring for a VM that sticks in its boot', ({ skip }) => {
  const missing = missingRelease('ccb64a9')
  if (missing !== undefined) skip(missing)
  const episodes = [
    [0, 'guest sticks', 'wiki'],
    [1, 'panic', 'pve1'],
  ]
  const story = JSON.stringify({ site: { nodes: '1', agent: 'wiki' }, episodes })
  const { status, stdout } = run('ccb64a9', '--story', story, '--diaries')
  expect(stdout).toMatch(/with ccb64a9\n.*EPISODE.*with this source\n.*EPISODE.*is better:.*rings: none -> "/s)
  expect(status).toBe(0)
})

test('compare refuses an unknown commit', () => {
  expect(run('no-such-commit')).toMatchObject({ status: 2, stderr: expect.stringContaining('not in this clone') })
})
