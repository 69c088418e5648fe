import { expect, test } from 'vitest'
import { formatDurationText, formatList } from './format.ts'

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
