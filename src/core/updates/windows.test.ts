import { expect, test } from 'vitest'
import type { UpdateWindow } from '../state/features/updates.ts'
import { isRunDue, msUntilNextWindow, parseWeekday, parseWindow } from './windows.ts'

const at = (day: string, hour: number, minute = 0) => (parseWeekday(day) * 24 + hour) * 60 + minute
const windows = (text: string) => [parseWindow(text) as UpdateWindow]

test.each([
  ['saturday 02:00-05:00', at('sat', 1, 59), 1],
  ['saturday 02:00-05:00', at('sat', 2), 0],
  ['saturday 02:00-05:00', at('sat', 5), 165 * 60],
  ['Sunday 23:00-01:00', at('mon', 0, 59), 0],
  ['fri-mon 2:00-3:00', at('sun', 4), 22 * 60],
  ['fri-mon 2:00-3:00', at('tue', 2), 72 * 60],
  ['tue, thu 02:00-03:00', at('wed', 2), 24 * 60],
  ['daily 00:00-24:00', at('wed', 23, 59), 0],
])('the window %s, at minute %i of the week, opens in %i minutes', (text, minute, expected) => {
  expect(msUntilNextWindow(windows(text), minute)).toBe(expected * 60_000)
})

test.each([
  '',
  'saturday',
  '02:00-05:00',
  'caturday 02:00-05:00',
  'sat 02:00-02:00',
  'sat 2:00-24:01',
  'sat, 2:00-3:00',
])('“%s” is rejected as an update window', (text) => expect(parseWindow(text)).toBeUndefined())

test('a window starts only one run, even on the night when the clocks go back', () => {
  const sunday = windows('sunday 02:00-05:00')
  expect(isRunDue(sunday, at('sun', 2), 86_400_000)).toBe(true)
  expect(isRunDue(sunday, at('sun', 2), 3_600_000)).toBe(false)
  expect(isRunDue(sunday, at('sun', 5), 86_400_000)).toBe(false)
})
