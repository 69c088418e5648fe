import { expect, test } from 'vitest'
import { formatPercentage, roundFillLevel } from './format.ts'

test.each([
  [0.937, '93 %'],
  [0.996, '99 %'],
  [0.29, '29 %'],
  [0.047, '4.7 %'],
])('a fill level of %d is shown as %s, never above the figure in its alert', (ratio, text) => {
  expect(formatPercentage(roundFillLevel(ratio))).toBe(text)
})
