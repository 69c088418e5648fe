import { expect, test } from 'vitest'
import { DAY_MS, MINUTE_MS } from '../../time.ts'
import { isAtRest } from './rest.ts'

const NOW_MS = 100 * DAY_MS
const OLD_MS = NOW_MS - DAY_MS
const RECENT_MS = NOW_MS - 14 * MINUTE_MS

function judge({ record = {}, alert = {}, down = [] }) {
  return isAtRest({ cause: { kind: 'alert' }, ...record }, [{ alert: { startsMs: OLD_MS, ...alert } }], down, NOW_MS)
}

test('an old warning is at rest, also beside a guest that has long been down', () => {
  expect(judge({})).toBe(true)
  expect(judge({ down: [{ deadlineMs: OLD_MS, retry: {} }] })).toBe(true)
})

test.each([
  ['it follows a host', { record: { cause: { kind: 'host' } } }],
  ['its cause has gone, and it has not ended yet', { record: { goneMs: OLD_MS } }],
  ['it has just ended', { record: { goneMs: OLD_MS, ending: { atMs: RECENT_MS } } }],
  ['an alert of it is new', { alert: { startsMs: RECENT_MS } }],
  ['an alert of it has just ended', { alert: { endsMs: RECENT_MS } }],
  ['something is down, and still has time', { down: [{ deadlineMs: NOW_MS + 1 }] }],
  ['the clock of something that is down is paused', { down: [{ deadlineMs: OLD_MS + 1, pausedMs: OLD_MS }] }],
  ['a guest has been started again', { down: [{ deadlineMs: OLD_MS, retry: { deadlineMs: NOW_MS + 1 } }] }],
])('a problem is not at rest if %s', (_, parts) => {
  expect(judge(parts)).toBe(false)
})
