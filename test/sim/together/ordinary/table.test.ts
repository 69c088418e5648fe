import { readFileSync, writeFileSync } from 'node:fs'
import { beforeAll, expect, test } from 'vitest'
import { HOUR_MS } from '../../../../src/core/time.ts'
import { sample } from '../../../support/sampling.ts'
import { describeFinding } from '../sites/findings.ts'
import { onEveryCore } from '../sites/player.ts'
import { KNOWN_BREACHES, listBreaches } from './breaches.ts'
import type { Comparison } from './measure.ts'
import { formatMessages, formatPosts, parseMessages, QUOTED_NIGHTS } from './messages.ts'
import { ALL_NIGHTS, buildRow, formatTable, parseTable, selectNights } from './table.ts'

const FILE = new URL('table.md', import.meta.url)
const MESSAGES_FILE = new URL('messages.txt', import.meta.url)
const { NIGHTS = '', DIARY, UPDATE_GOLDEN } = process.env

/** CI plays one night of each failure and chore, and those of a single node that are not shifted. */
const CHOSEN = sample(
  selectNights(NIGHTS),
  ({ name, isShifted }) => QUOTED_NIGHTS.includes(name) || (name.includes(' lone/') && !isShifted),
)
if (CHOSEN.length === 0) throw new Error(`NIGHTS=${NIGHTS} matches no night of table.md.`)

const rows = parseTable(readFileSync(FILE, 'utf8'))
const messages = parseMessages(readFileSync(MESSAGES_FILE, 'utf8'))
const comparisons = new Map<string, Comparison>()

beforeAll(async () => {
  await onEveryCore(CHOSEN, async (night, player) => {
    const comparison = await player.measure(night)
    comparisons.set(night.name, comparison)
    const { diary } = DIARY === 'alone' || DIARY === 'prepared' ? comparison[DIARY] : comparison.watched
    if (DIARY) process.stdout.write(`\n${[night.name, ...diary].join('\n')}\n`)
    if (UPDATE_GOLDEN !== '1') return
    rows.set(night.name, buildRow(night, comparison))
    writeFileSync(FILE, formatTable(rows))
    if (!QUOTED_NIGHTS.includes(night.name)) return
    messages.set(night.name, formatPosts(comparison.watched.posts))
    writeFileSync(MESSAGES_FILE, formatMessages(messages))
  })
}, 2 * HOUR_MS)

for (const night of CHOSEN) {
  const known = KNOWN_BREACHES[night.name]
  test(`the night "${night.name}" ends as the table says, and ${known ? 'is a known failure' : 'breaks no rule'}`, () => {
    const comparison = comparisons.get(night.name) as Comparison
    const command = `NIGHTS='${night.name}' npm test -- ordinary/table`
    const posts = formatPosts(comparison.watched.posts)
    const details = [
      ...comparison.watched.findings.map(describeFinding),
      posts,
      `To see the night, run DIARY=1 ${command}`,
    ]
    expect(listBreaches(night, comparison), details.join('\n')).toEqual(known ?? [])
    const hint = `If this is intended, run UPDATE_GOLDEN=1 ${command}`
    expect(buildRow(night, comparison), hint).toEqual(rows.get(night.name))
    if (QUOTED_NIGHTS.includes(night.name)) expect(posts, hint).toBe(messages.get(night.name))
  })
}

test('the table has one row for each night, and totals that follow from them', () => {
  expect(readFileSync(FILE, 'utf8')).toBe(formatTable(rows))
  expect(rows.size).toBe(ALL_NIGHTS.length)
})

test('the messages of one night of each failure and chore are committed', () => {
  expect(readFileSync(MESSAGES_FILE, 'utf8')).toBe(formatMessages(messages))
  expect(messages.size).toBe(QUOTED_NIGHTS.length)
})

test('every known failure is a night of the table', () => {
  expect(ALL_NIGHTS.map(({ name }) => name)).toEqual(expect.arrayContaining(Object.keys(KNOWN_BREACHES)))
})
