import { expect, test } from 'vitest'
import { NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState, hostNow } from '../../../../test/faces/situation.ts'
import { addMs, MINUTE_MS } from '../../time.ts'
import { followDown, isOverdue, isWorthStoring, parseDownList } from './records.ts'

/** The wall clock is ahead by `stepMinutes`. */
function follow(before, minutes, verdict, bootId = NOON.bootId, stepMinutes = 0) {
  const state = healthySiteState()
  const ms = minutes * MINUTE_MS
  const now = { bootId, wallMs: NOON.wallMs + ms + stepMinutes * MINUTE_MS, monoMs: NOON.monoMs + ms }
  const pve2 = { ...hostNow('pve2', verdict, verdict === 'down' ? 3 : 0), verdictSince: now }
  return followDown({ state: { ...state, liveHosts: { ...state.liveHosts, pve2 } }, now, clusters: [] }, [], before)
}

const listDeadlines = ({ records }) => records.map(({ deadlineMs }) => (deadlineMs - NOON.wallMs) / MINUTE_MS)
const AFTER_TEN_MINUTES = follow(follow(undefined, 0, 'down'), 10, 'down')

test('a host keeps its clock while its state is unknown, and loses it only when it responds', () => {
  expect(listDeadlines(follow(follow(AFTER_TEN_MINUTES, 11, 'unknown'), 12, 'down'))).toEqual([15])
  expect(listDeadlines(follow(AFTER_TEN_MINUTES, 11, 'up'))).toEqual([])
})

test('a blackout that takes the watchdog down pauses the clock, and does not restart it', () => {
  expect(listDeadlines(follow(AFTER_TEN_MINUTES, 60, 'unknown', 'next boot'))).toEqual([65])
})

test('a watchdog that was stopped for an hour polls before it rings', () => {
  expect(listDeadlines(follow(AFTER_TEN_MINUTES, 60, 'unknown'))).toEqual([62])
})

test.each([45, 0.5, -45])('a clock that is set by %d minutes leaves a host the time that it had', (stepMinutes) => {
  const stepped = follow(AFTER_TEN_MINUTES, 11, 'down', NOON.bootId, stepMinutes)
  expect(listDeadlines(stepped)).toEqual([15 + stepMinutes])
  expect(listDeadlines(follow(stepped, 12, 'down', NOON.bootId, stepMinutes))).toEqual([15 + stepMinutes])
})

test('a boot with a time from before the last save, and the step after it, do not delay a ring', () => {
  const booted = follow(AFTER_TEN_MINUTES, 60, 'unknown', 'next boot', -110)
  expect(listDeadlines(booted)).toEqual([-45])
  expect(listDeadlines(follow(booted, 61, 'down', 'next boot'))).toEqual([65])
})

test('a host that is overdue stays so through a boot with an old time and the step after it', () => {
  const overdue = [12, 13.5, 15].reduce((list, minutes) => follow(list, minutes, 'down'), AFTER_TEN_MINUTES)
  const booted = follow(overdue, 60, 'unknown', 'next boot', -110)
  for (const { records, at } of [booted, follow(booted, 61, 'down', 'next boot')])
    expect(isOverdue(records[0], at.wallMs)).toBe(true)
})

test.each([45, -45])('a step of %d minutes during a pause counts once', (stepMinutes) => {
  const { at, records } = AFTER_TEN_MINUTES
  const paused = { at, records: [{ ...records[0], pausedMs: at.wallMs }] }
  expect(listDeadlines(follow(paused, 11, 'down', NOON.bootId, stepMinutes))).toEqual([16 + stepMinutes])
})

test('a failure from before a step that is first seen after it gets its full time', () => {
  const state = healthySiteState()
  const now = { ...NOON, wallMs: NOON.wallMs + 45 * MINUTE_MS }
  const pve2 = { ...hostNow('pve2', 'down', 3), verdictSince: addMs(NOON, -MINUTE_MS) }
  const site = { state: { ...state, liveHosts: { ...state.liveHosts, pve2 } }, now, clusters: [] }
  expect(listDeadlines(followDown(site, [], undefined))).toEqual([59])
})

test('an unchanged list is stored again only while a clock runs', () => {
  const overdue = [12, 13.5, 15].reduce((list, minutes) => follow(list, minutes, 'down'), AFTER_TEN_MINUTES)
  expect(isWorthStoring(follow(AFTER_TEN_MINUTES, 11, 'down'), AFTER_TEN_MINUTES)).toBe(true)
  expect(isWorthStoring(follow(overdue, 60, 'down'), overdue)).toBe(false)
  expect(isWorthStoring(follow(undefined, 0, 'up'), undefined)).toBe(false)
})

test('a corrupt list is ignored', () => {
  expect(parseDownList({ at: NOON, records: [null] })).toBeUndefined()
})

test('a later pause does not move a deadline that has passed', () => {
  const [record] = AFTER_TEN_MINUTES.records
  const paused = { ...AFTER_TEN_MINUTES, records: [{ ...record, pausedMs: record.deadlineMs + MINUTE_MS }] }
  expect(listDeadlines(follow(paused, 60, 'down'))).toEqual([15])
})

test.each([
  ['battery', true],
  ['mains', false],
])('with one UPS on battery and another on %s, whether the clocks pause: %s', (supply, isPaused) => {
  const { at } = AFTER_TEN_MINUTES
  const healthy = healthySiteState()
  const state = {
    ...healthy,
    policy: { ...healthy.policy, ups: { units: ['a', 'b'].map((name) => ({ name, deadMs: MINUTE_MS, hosts: [] })) } },
    liveHosts: { ...healthy.liveHosts, pve2: hostNow('pve2', 'unknown', 0) },
    upsUnits: { a: { supply: 'battery' }, b: { supply } },
    liveUps: { a: { heard: { at } }, b: { heard: { at } } },
  }
  const [record] = followDown({ state, now: at, clusters: [] }, [], AFTER_TEN_MINUTES).records
  expect(record.pausedMs !== undefined).toBe(isPaused)
})
