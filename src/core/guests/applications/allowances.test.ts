import { expect, test } from 'vitest'
import { addPort, choose, GUEST, JELLYFIN } from '../../../../test/support/core/guest-applications.ts'
import { addMs, DAY_MS, HOUR_MS, MINUTE_MS } from '../../time.ts'
import { findAllowanceMs } from './allowances.ts'
import { findLatestFailureMs, isOverdue, recordExcuse, recordReplies, updateRecord } from './health.ts'

const { id } = JELLYFIN
const allow = (guest, downAfterMs?: number) => choose(guest, { do: 'set-down-after', id, downAfterMs })
const ALLOWED = allow(GUEST, HOUR_MS)
const isDown = ({ record }) => record.down.length > 0

/** Plays one probe a minute: `+` is an answer, and `-` a failure. */
function play(start, probes: string) {
  const guest = { ...start }
  for (const probe of probes) {
    guest.now = addMs(guest.now, MINUTE_MS)
    const replies = new Map([[id, { outcome: probe === '+' ? 'answered' : 'failed' }]])
    guest.observations = { ...recordReplies(guest, replies), network: { at: guest.now } }
    guest.record = updateRecord(guest, new Set())
  }
  return guest
}
const off = (minutes: number) => '-'.repeat(minutes)

test.each([
  ['59 minutes off', off(59), false],
  ['62 minutes off', off(62), true],
  ['two absences with one answer in between', `${off(50)}+${off(50)}`, false],
  ['a short use every half hour', `++${off(30)}`.repeat(8), false],
  ['a restart loop of 40 minutes', '+---'.repeat(10), false],
  ['a restart loop of 80 minutes', '+---'.repeat(20), true],
  ['one answer in an outage', `${off(62)}+-`, true],
  ['a new absence after an outage', `${off(62)}+++${off(30)}`, false],
])('whether an application that may be off for an hour is down after %s', (_, probes, expected) => {
  expect(isDown(play(ALLOWED, probes))).toBe(expected)
})

test.each([
  ['a restart of the watchdog', () => GUEST.observations],
  ['an excuse', (observations) => recordExcuse(observations, { code: 'locked' })],
])('after %s the wait goes on, but a report needs six minutes of fresh failures', (_, interrupt) => {
  const guest = play(ALLOWED, off(58))
  guest.observations = interrupt(guest.observations)
  expect([5, 7].map((minutes) => isDown(play(guest, off(minutes))))).toEqual([false, true])
})

test('an allowed absence justifies no restart, prevents none of another guest, and is stored once', () => {
  const guest = play(ALLOWED, off(50))
  expect([isOverdue(guest, id), findLatestFailureMs(guest)]).toEqual([false, undefined])
  expect(guest.record.absences).toEqual(play(ALLOWED, off(7)).record.absences)
})

test('an allowance that is chosen in an outage counts from its start, and can be taken back', () => {
  const guest = play(allow(play(GUEST, off(30)), HOUR_MS), off(1))
  expect([guest, play(guest, off(31)), play(allow(guest), off(1))].map(isDown)).toEqual([false, true, true])
})

test('a check’s downAfter outranks its guest’s, which outranks the page', () => {
  const policy = { ...GUEST.policy, downAfterMs: DAY_MS }
  const checks = [{ ...JELLYFIN, downAfterMs: 6 * MINUTE_MS }]
  expect(findAllowanceMs({ ...ALLOWED, policy }, id)).toBe(DAY_MS)
  expect(findAllowanceMs({ ...ALLOWED, policy: { ...policy, checks } }, id)).toBeUndefined()
  expect(() => allow({ ...GUEST, policy }, HOUR_MS)).toThrow('in the configuration')
})

/** Returns the guest as the watchdog finds it after being stopped for some hours. */
const resume = (guest, hours: number) => ({
  ...guest,
  observations: GUEST.observations,
  now: addMs(guest.now, hours * HOUR_MS),
})

test.each([1, 16])('with %i h allowed, two absences with an unwatched day in between are not one', (hours) => {
  const guest = resume(play(allow(GUEST, hours * HOUR_MS), off(20)), 24)
  expect([-2, 2].map((minutes) => isDown(play(guest, off(hours * 60 + minutes))))).toEqual([false, true])
})

test('a gap ends no outage, and a long backup at the end of a day’s wait does not begin that wait again', () => {
  expect(isDown(play(resume(play(ALLOWED, off(62)), 24), off(1)))).toBe(true)
  expect(isDown(play(resume(play(allow(GUEST, DAY_MS), off(23 * 60)), 5), off(7)))).toBe(true)
})

test.each(['delete', 'stop-watching'])('"%s" ends an absence', (choice) => {
  const guest = play(allow(choose(GUEST, addPort(8096)), HOUR_MS), off(50))
  expect(choose(guest, { do: choice, id }).record.absences).toEqual([])
})
