import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { missingRelease } from '../../../../released/unpack.ts'
import { deepTest } from '../../../../support/sampling.ts'
import { FIXED_STORIES } from '../fixed-stories.ts'
import { findDifference, findExactDifference } from './differences.ts'
import { readStory } from './given-story.ts'
import { varyAlertSettings } from './variants.ts'

const CALM = {
  findings: [],
  outcome: { kind: 'whole' },
  stillDown: [],
  outages: [],
  ownerUpAtMs: 30 * 60_000,
  cuts: [],
  starts: [],
  posts: [],
  arrivals: [],
}
const DOWN = { outcome: { kind: 'broken' }, stillDown: ['wiki'] }
const FOUND = { findings: [{ kind: 'cut while healthy', subject: 'pve1' }] }
const ringAt = (minute) => ({
  posts: [{ how: 'post', atMs: minute * 60_000, text: '🔴 CRITICAL down', message: { title: `down ${minute}` } }],
})
const outage = (subject, from, to) => ({ subject, fromMs: from * 60_000, toMs: to && to * 60_000 })
const downFor = (minutes) => ({ outages: [outage('wiki', 5, 5 + minutes)] })
const compare = (before, now) => findDifference({ ...CALM, ...before }, { ...CALM, ...now })

const SETBACKS = [
  ['breaks a rule', {}, FOUND],
  ['is no longer whole', {}, DOWN],
  ['leaves another guest down', DOWN, { ...DOWN, stillDown: ['wiki', 'shop'] }],
  ['saves a cut, but stays down', { cuts: ['pve1'] }, DOWN],
  ['loses the ring for what stays down', { ...DOWN, ...ringAt(5) }, DOWN],
  ['cuts twice', { cuts: ['pve1'] }, { cuts: ['pve1', 'pve1'] }],
  ['repairs two minutes later', downFor(4), downFor(6)],
  ['rings later', { ...DOWN, ...ringAt(5) }, { ...DOWN, ...ringAt(9) }],
  ['rings needlessly', {}, ringAt(5)],
]

test.each(SETBACKS)('a night that %s is worse, and the reverse is better', (_, before, now) => {
  expect([compare(before, now).verdict, compare(now, before).verdict]).toEqual(['worse', 'better'])
})

test('graver setbacks are listed first, and better nights last', () => {
  const nights = [...SETBACKS, ['different', {}, { starts: ['wiki'] }], ['better', DOWN, {}]]
  expect(nights.map(([, before, now]) => compare(before, now).rank)).toEqual([0, 1, 1, 1, 2, 3, 4, 5, 6, 7, 8])
})

test('a gain does not hide a setback', () => {
  expect(compare(FOUND, DOWN).verdict).toBe('worse')
})

test('a reworded ring, a minute’s drift and the order of starts are no difference', () => {
  expect(compare({ ...ringAt(5), starts: ['a', 'b'] }, { ...ringAt(6), starts: ['b', 'a'] })).toBeUndefined()
})

test('an outage that is longer by less than two minutes is no difference', () => {
  expect(compare(downFor(4), downFor(5.9))).toBeUndefined()
})

test('the outages of one guest add up, and a shorter one of another does not make up for them', () => {
  const before = { outages: [outage('wiki', 5, 8), outage('shop', 5, 20)] }
  const now = { outages: [outage('wiki', 5, 8), outage('wiki', 10, 13), outage('shop', 5, 8)] }
  expect(compare(before, now).lines).toEqual([
    'something is down for longer',
    'downtime of wiki: 3.0 min -> 6.0 min',
    'downtime of shop: 15.0 min -> 3.0 min',
  ])
})

test('what stays down is not down for longer only because the night ends later', () => {
  const staysDown = { ...DOWN, outages: [outage('wiki', 5)] }
  expect(compare(staysDown, { ...staysDown, ownerUpAtMs: 50 * 60_000 })).toBeUndefined()
  expect(compare(staysDown, { ...staysDown, outages: [outage('wiki', 2)] }).verdict).toBe('worse')
})

test('a repair that comes after the end of the other night counts in full', () => {
  const { lines } = compare(downFor(24), { ...downFor(40), ownerUpAtMs: 50 * 60_000 })
  expect(lines).toContain('downtime of wiki: 24.0 min -> 40.0 min')
})

const MESSAGE = { severity: 'warning', isSilent: true }
const POST = { channel: 'discord', how: 'post', post: 1, atMs: 65_000, text: 'pve1 is down', message: MESSAGE }
const EDIT = { ...POST, how: 'edit', atMs: 300_000, text: 'pve1 is back' }
const compareExactly = (before, now) => findExactDifference({ ...CALM, arrivals: before }, { ...CALM, arrivals: now })

test.each([
  ['time', { atMs: 300_001 }],
  ['text', { text: 'pve1 is up' }],
  ['severity', { message: { ...MESSAGE, severity: 'info' } }],
  ['silence', { message: { severity: 'warning' } }],
  ['way of sending', { how: 'post' }],
  ['edited post', { post: 2 }],
  ['channel', { channel: 'slack' }],
])('an exact comparison notices another %s', (_, change) => {
  expect(compareExactly([POST, EDIT], [POST, { ...EDIT, ...change }]).verdict).toBe('different')
})

test('an exact comparison names a message that is lost, and one that is added', () => {
  expect(compareExactly([POST, EDIT], [POST]).lines.at(-1)).toBe('  now:    nothing')
  expect(compareExactly([POST], [POST, EDIT]).lines.at(-2)).toBe('  before: nothing')
})

test('an exact comparison prints only the earliest difference, whatever its channel', () => {
  const onSlack = { ...POST, channel: 'slack' }
  const now = [POST, { ...onSlack, message: { severity: 'warning' } }, { ...EDIT, text: 'pve1 is up' }]
  expect(compareExactly([POST, onSlack, EDIT], now).lines).toEqual([
    'the first message that differs:',
    '  before: post 1 on slack at 1:05.000, warning, silent: "pve1 is down"',
    '  now:    post 1 on slack at 1:05.000, warning, not silent: "pve1 is down"',
  ])
})

test('an exact comparison ignores which of two channels is served first', () => {
  const onSlack = { ...POST, channel: 'slack' }
  expect(compareExactly([POST, onSlack], [onSlack, POST])).toBeUndefined()
})

test('an exact comparison still lists a night as worse, with or without a changed message', () => {
  expect(findExactDifference(CALM, { ...CALM, ...DOWN }).verdict).toBe('worse')
  const { verdict, lines } = findExactDifference(CALM, { ...CALM, ...DOWN, arrivals: [POST] })
  expect([verdict, lines[0], lines.at(-2)]).toEqual(['worse', 'more stays down', '  before: nothing'])
})

test.each([
  [{}, 30],
  [{ ring: 'critical', quietMinutes: 60 }, 60],
])('an exact comparison plays the site %j in both modes, with and without quiet hours', (site, quietMinutes) => {
  const nights = varyAlertSettings(new Map([['Seed 1', { site: { ...site, nodes: '1' }, episodes: [] }]]))
  expect([...nights].map(([name, night]) => [name, night.site])).toEqual([
    ['Seed 1 (ring: when-needed)', { nodes: '1' }],
    ['Seed 1 (ring: when-needed, quiet hours)', { nodes: '1', quietMinutes }],
    ['Seed 1 (ring: critical)', { nodes: '1', ring: 'critical' }],
    ['Seed 1 (ring: critical, quiet hours)', { nodes: '1', ring: 'critical', quietMinutes }],
  ])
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

deepTest(
  'compare --exact plays four nights, and fails although 0.6.0 only worded their posts differently',
  ({ skip }) => {
    const missing = missingRelease('ccb64a9')
    if (missing !== undefined) skip(missing)
    const story = JSON.stringify({ site: { nodes: '1' }, episodes: [[0, 'hang', 'pve1']] })
    const { status, stdout } = run('ccb64a9', '--exact', '--story', story)
    expect(stdout).toContain('The story (ring: critical, quiet hours) is different:\n  the first message that differs:')
    expect(stdout).toContain('0 worse, 4 different, 0 better, 0 the same')
    expect(status).toBe(1)
  },
)

test('compare refuses an unknown commit', () => {
  expect(run('no-such-commit')).toMatchObject({ status: 2, stderr: expect.stringContaining('not in this clone') })
})
