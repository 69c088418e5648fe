import { expect, test } from 'vitest'
import { listTimeZoneNotes } from './time-zones.ts'

test.each([
  ['BST', 1],
  ['ist', 1],
  ['EST', 1],
  ['UTC', 0],
  ['europe/london', 0],
  ['Europe/Kyiv', 0],
  [undefined, 0],
])('update windows in the time zone %s get %i notes', (timeZone, count) => {
  expect(listTimeZoneNotes({ alerting: { alerts: {} }, updates: { timeZone } })).toHaveLength(count)
})
