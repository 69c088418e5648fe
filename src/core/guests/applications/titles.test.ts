import { expect, test } from 'vitest'
import { choose, GUEST, JELLYFIN } from '../../../../test/support/core/guest-applications.ts'
import { addMs, DAY_MS, MINUTE_MS } from '../../time.ts'
import { listWatched } from './health.ts'
import { listTitlesToRead, recordTitle } from './titles.ts'

const { id, port } = JELLYFIN
const ANSWER = { outcome: 'answered', detail: 'HTTP 200', httpStatus: 200 }
const atMinute = (minute: number) => addMs(GUEST.now, minute * MINUTE_MS)

/**
 * Plays a round in each minute of 26 hours. `titles` has what the page shows from each minute on. The application
 * returns from a failure at each of `returns`, and its guest boots at `bootMinute`.
 */
function play(titles, { returns = [], bootMinute = -DAY_MS / MINUTE_MS, start = GUEST } = {}) {
  let watched = { ...start, guest: { name: 'media' } }
  const reads = []
  const names = {}
  for (let minute = 0; minute < 26 * 60; minute += 1) {
    const since = atMinute(returns.findLast((each) => each <= minute) ?? 0)
    const observations = { ...watched.observations, health: { [id]: { reply: ANSWER, since } } }
    const uptimeMs = minute < bootMinute ? DAY_MS : (minute - bootMinute) * MINUTE_MS
    watched = { ...watched, observations, uptimeMs, now: atMinute(minute) }
    if (listTitlesToRead(watched).length === 0) continue
    const [, title] = Object.entries(titles).findLast(([from]) => Number(from) <= minute)
    const changes = recordTitle(watched, port, title)
    const record = { ...watched.record, ...changes.record }
    watched = { ...watched, record, observations: { ...observations, ...changes.observations } }
    reads.push(minute)
    const [{ name }] = listWatched(watched)
    if (name !== Object.values(names).at(-1)) names[minute] = name
  }
  return { reads, names, record: watched.record }
}

test('a title is read once a day, and a new name is taken an hour after it was first read', () => {
  const { reads, names, record } = play({ 0: 'Installation', 10: 'Jellyfin' })
  expect(reads).toEqual([0, 1440, 1500])
  expect(names).toEqual({ 0: 'Installation', 1500: 'Jellyfin' })
  expect(record.formerTitleNames).toEqual(['Installation'])
})

test.each([{ returns: [100] }, { bootMinute: 100 }])('a title is read five minutes after %j', (events) => {
  expect(play({ 0: 'Emby', 100: 'Jellyfin' }, events).names).toEqual({ 0: 'Emby', 165: 'Jellyfin' })
})

test('an application that keeps crashing is asked for its title only once it is stable', () => {
  expect(play({ 0: 'Emby' }, { returns: [10, 13, 16, 19] }).reads).toEqual([0, 24, 1464])
})

test.each([
  ['a passing title', { 100: 'Maintenance', 130: 'Emby' }, [100]],
  ['a title that two outages show within an hour', { 100: 'Maintenance', 130: 'Emby' }, [100, 115]],
  [
    'a title that alternates with the name',
    { 100: 'Maintenance', 110: 'Emby', 200: 'Maintenance', 230: 'Emby' },
    [100, 200],
  ],
  ['a pair of unequal titles', { 100: 'Maintenance', 130: 'Upgrade', 200: 'Emby' }, [100]],
  ['a page that cannot be read', { 100: undefined }, [100]],
])('%s replaces no name', (_, titles, returns) => {
  expect(play({ 0: 'Emby', ...titles }, { returns }).names).toEqual({ 0: 'Emby' })
})

test('the usual name of a port returns once its title names nothing', () => {
  expect(play({ 0: 'Grafana', 10: 'Login' }).names).toEqual({ 0: 'Grafana', 1500: 'Jellyfin or Emby' })
})

test('a start page that asks for a password keeps its name, and is not requested again', () => {
  const { reads, names, record } = play({ 0: 'Emby', 10: { asksForPassword: true } }, { returns: [10, 100] })
  expect([reads, names]).toEqual([[0, 15], { 0: 'Emby' }])
  expect(play({ 0: 'Emby' }, { start: { ...GUEST, record } }).reads).toEqual([])
})

test.each([
  { do: 'rename', id, name: 'Jellyfin or Emby' },
  { do: 'stop-watching', id },
])('no title is read after the choice $do', (choice) => {
  expect(play({ 0: 'Emby' }, { start: choose(GUEST, choice) }).reads).toEqual([])
})
