import { expect, test } from 'vitest'
import {
  formatCommaList,
  formatDurationText,
  formatGuestName,
  formatGuestOnNode,
  formatList,
  formatShortList,
  limitLines,
  withGuestTitles,
} from './format.ts'

test.each([
  [-5, '0 s'],
  [99, '0 s'],
  [499, '499 ms'],
  [59_400, '59 s'],
  [59_600, '1 min'],
  [95_000, '1 min 35 s'],
  [600_000, '10 min'],
  [3_600_000, '1 h'],
  [7_260_000, '2 h 1 min'],
  [172_800_000, '2 d 0 h'],
  [180_000_000, '2 d 2 h'],
])('a duration of %i ms is formatted as %s', (ms, text) => expect(formatDurationText(ms)).toBe(text))

test.each([
  [[], ''],
  [['a'], 'a'],
  [['a', 'b'], 'a and b'],
  [['a', 'b', 'c'], 'a, b and c'],
])('the list %j is formatted as %s', (words, text) => expect(formatList(words)).toBe(text))

test('a guest has the same name whichever field holds its ID, and an unknown ID is kept', () => {
  const guests = [
    { guest: 'qemu/100', name: 'web' },
    { guest: 'lxc/101', name: '' },
  ]
  expect(withGuestTitles('qemu/100, lxc/101, lxc/102', guests)).toBe('web (100), guest (101), lxc/102')
  expect(['web', '', '100', 'vm:100'].map((name) => formatGuestName({ id: 'vm:100', name }))).toEqual([
    'web (100)',
    'guest (100)',
    'guest (100)',
    'guest (100)',
  ])
})

test('a long list ends with the number of items that it leaves out', () => {
  const items = ['a', 'b', 'c', 'd']
  expect([formatShortList(items, 4), formatShortList(items, 3)]).toEqual(['a, b, c and d', 'a, b, c and 1 more'])
  expect(formatShortList(items, 3, 2, 'or')).toBe('a, b or 2 more')
  expect([formatCommaList(items, 4), formatCommaList(items, 2)]).toEqual(['a, b, c, d', 'a, b and 2 more'])
  expect([limitLines(items, 4), limitLines(items, 1)]).toEqual([items, ['a', 'and 3 more']])
})

test('a guest on a node is called a guest once, with or without a name', () => {
  const phrases = ['pihole', ''].map((name) => formatGuestOnNode({ name, id: 'lxc/105' }, 'pve1'))
  expect(phrases).toEqual(['guest pihole (105) on pve1', 'guest (105) on pve1'])
})
