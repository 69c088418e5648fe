import { expect, test } from 'vitest'
import { text } from '../../../tidy/files.ts'
import { PLAIN_FAILURES } from './failures.ts'
import { parseTable, type Row, selectNights } from './table.ts'
import { isWorseThanPrepared } from './worse.ts'

const rows = [...parseTable(text('test/sim/together/ordinary/table.md')).values()]

/** Returns the patterns of the page's list, leaving out any row that gives no reason. */
function readListedPatterns(): string[] {
  const sections = text('docs/ordinary-nights.md').split('\n## ')
  const section = sections.find((each) => each.startsWith('Nights that are worse')) ?? ''
  return [...section.matchAll(/^\| `([^|]+)` \| [^|]+\. \|$/gm)].flatMap(([, cell = '']) => cell.split('`, `'))
}

test('the method lists exactly the nights that are worse than with the prepared Proxmox, each with a reason', () => {
  const listed = selectNights(readListedPatterns().join(',')).map(({ name }) => name)
  expect(listed).toEqual(rows.filter(isWorseThanPrepared).map(({ night }) => night))
})

test('every pattern in the list of worse nights matches a night', () => {
  expect(readListedPatterns().filter((pattern) => selectNights(pattern).length === 0)).toEqual([])
})

test.each([
  ['whole', 'NO', '29.0', true],
  ['whole', 'NO', 'NO', false],
  ['whole', '9.0', 'NO', false],
  ['whole', '2.2', '1.2', false],
  ['whole', '2.3', '1.2', true],
  ['down', '2.2', '1.2', false],
  ['down', '2.3', '1.2', true],
  ['hard stops', '1', '0', true],
  ['hard stops', '1', '1', false],
])('"%s" of %s against %s with the prepared Proxmox is worse: %s', (column, watched, prepared, isWorse) => {
  const row = { [column]: watched, [`${column}, prepared`]: prepared } as Row
  expect(isWorseThanPrepared(row)).toBe(isWorse)
})

test('on the plain sites, seven minutes on battery cost nothing, and no UPS night needs more than four minutes', () => {
  const nights = rows.filter(
    ({ night }) => PLAIN_FAILURES.some(({ name }) => name === night) && night.startsWith('ups-'),
  )
  expect(nights.filter(({ night, down }) => night.startsWith('ups-7min') && down !== '0.0')).toEqual([])
  expect(nights.filter((row) => row['hard stops'] !== '0')).toEqual([])
  // In this night the battery runs low, and the site has no NUT primary.
  expect(nights.filter(({ whole }) => !(Number(whole) <= 4))).toMatchObject([{ night: 'ups-25min lone/container' }])
})
