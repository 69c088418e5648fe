import { expect, test } from 'vitest'
import { GUEST, JELLYFIN } from '../../../../test/support/core/guest-applications.ts'
import { addMs } from '../../time.ts'
import { findRelapse, recordExcuse, recordReplies, updateRecord, updateRun } from './health.ts'
import { ROUND_INTERVAL_MS, selectGuestsToCheck } from './schedule.ts'

/** Each character is a round: `x` fails, `t` times out, `o` answers and `-` is excused. Returns the minutes at which outages begin and end. */
function listChanges(rounds: string, guest = { ...GUEST }): number[] {
  return [...rounds].flatMap((round, index) => {
    guest.now = addMs(guest.now, ROUND_INTERVAL_MS)
    guest.uptimeMs += ROUND_INTERVAL_MS
    if (round === '-') guest.observations = recordExcuse(guest.observations, { code: 'task', sentence: '' })
    if (round === '-' || selectGuestsToCheck([guest]).length === 0) return []
    const replies = new Map([
      [JELLYFIN.id, { outcome: round === 'o' ? 'answered' : 'failed', isTimeout: round === 't' }],
    ])
    guest.observations = { ...recordReplies(guest, replies), checkedAt: guest.now, network: { at: guest.now } }
    const downCount = guest.record.down.length
    guest.record = { ...updateRecord(guest, new Set()), run: updateRun(guest) }
    return guest.record.down.length === downCount ? [] : index / 2
  })
}

const failing = (minutes: number) => 'x'.repeat(2 * minutes)
const answering = (minutes: number) => 'o'.repeat(2 * minutes)
const LOOP = failing(3) + answering(2)

test.each([
  ['a loop is down after 15 minutes, until it answers for five', LOOP.repeat(6) + answering(9), [15, 33]],
  ['timeouts alone are no loop', 'ttttttooo'.repeat(12), []],
  ['a loop may have timeouts among its failures', 'xxttttoooo'.repeat(4), [15]],
  ['six minutes of timeouts are an outage', 't'.repeat(14), [6]],
  ['a loop that ends sooner is not down', LOOP.repeat(3) + answering(9), []],
  ['an application that mostly answers is not down', (failing(2) + answering(3)).repeat(30), []],
  ['a slow loop stays down from its second outage', (failing(7) + answering(2)).repeat(5), [6, 8, 15]],
  ['one more restart after a long outage is no loop', `${failing(20)}ooooxx${answering(9)}`, [6, 21]],
  ['the 15 minutes of a loop begin again after an excuse', `${LOOP.repeat(2)}--${LOOP.repeat(4)}`, [26]],
  ['the time of an excuse does not end a loop', `${LOOP.repeat(4)}${'-'.repeat(20)}oo${LOOP}`, [15]],
])('%s', (_, rounds, changes) => {
  expect(listChanges(rounds)).toEqual(changes)
})

test('a slow start is not part of a loop', () => {
  expect(listChanges(failing(13) + answering(1) + LOOP, { ...GUEST, uptimeMs: 0 })).toEqual([])
})

test.each([
  ['a first failure is no relapse', answering(1) + failing(20), undefined],
  ['nor is one that goes on after an excuse', `${answering(1)}${failing(7)}--${failing(7)}`, undefined],
  ['a relapse lasts after six minutes, even if it follows a single answer', `${failing(7)}o${failing(7)}`, true],
  ['those of a restart loop do not last', LOOP.repeat(5) + failing(3), false],
])('%s', (_, rounds, isLasting) => {
  const guest = { ...GUEST }
  listChanges(rounds, guest)
  expect(findRelapse(guest, JELLYFIN.id)?.isLasting).toBe(isLasting)
})
