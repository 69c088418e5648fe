import { expect, test } from 'vitest'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import { GUEST } from '../../../../test/support/core/guest-applications.ts'
import { addMs, HOUR_MS, MINUTE_MS } from '../../../core/time.ts'
import { FirstScan } from './first-scan.ts'

/** Each round is that of a new process, and returns the guests that skip their learning. */
function openCluster(fields = {}) {
  const state = { ...healthySiteState() }
  const site = { ...GUEST, hasWatched: false, guests: [{ id: 'lxc/100', running: true }], ...fields }
  const deps = {
    watch: { cluster: 'main' },
    clock: { now: () => site.now },
    state: () => state,
    applications: { policy: () => site.policy },
    dispatch: ({ changes }) => (state.meta = { meta: changes[0].value }),
  }
  return function beginRound(changes = {}) {
    const { guests, now } = Object.assign(site, changes)
    const scan = new FirstScan(deps, { get: (guest) => ({ ...site, guest }), hasWatchedBefore: () => site.hasWatched })
    const ids = scan.beginRound({ model: { guests, at: now, trusted: true, sections: { resources: { fresh: true } } } })
    site.hasWatched = true
    return [...ids]
  }
}

test('no guest skips its learning in a cluster that has been searched before', () => {
  expect(openCluster({ hasWatched: true })()).toEqual([])
})

test('a guest that has run for less than an hour does not skip its learning, then or later', () => {
  const beginRound = openCluster({ uptimeMs: 59 * MINUTE_MS })
  expect([beginRound(), beginRound({ uptimeMs: 61 * MINUTE_MS })]).toEqual([[], []])
})

test.each([
  ['an hour has passed', { now: addMs(GUEST.now, HOUR_MS) }],
  ['it has booted', { uptimeMs: 5 * MINUTE_MS }],
])('a guest keeps its turn in the first scan across a restart, until %s', (_, change) => {
  const beginRound = openCluster()
  expect([beginRound(), beginRound(), beginRound(change)]).toEqual([['lxc/100'], ['lxc/100'], []])
})

test.each([
  ['the token sees no guests', { guests: [] }],
  ['only configured applications are watched', { policy: { discovers: false, checks: [] } }],
])('the first scan is not used up while %s', (_, fields) => {
  const beginRound = openCluster(fields)
  expect(beginRound()).toEqual([])
  expect(beginRound({ policy: GUEST.policy, guests: [{ id: 'lxc/100', running: true }] })).toEqual(['lxc/100'])
})

test('the first scan waits for the settings of the guests and for the token’s privileges, but only for a minute', () => {
  const state = healthySiteState()
  let { now } = GUEST
  const applications = { policy: () => GUEST.policy }
  const deps = { watch: { cluster: 'main' }, clock: { now: () => now }, state: () => state, applications }
  const scan = new FirstScan(deps, { hasWatchedBefore: () => false })
  const waits = (configAgeMs, privileges) => {
    const model = { guests: [{ running: true, configAgeMs }], trusted: true, sections: { resources: { fresh: true } } }
    return scan.holdsRound({ state, model, facts: { privileges } })
  }
  expect([waits(undefined, {}), waits(0, undefined), waits(0, {})]).toEqual([true, true, false])
  now = addMs(now, MINUTE_MS)
  expect(waits(undefined, undefined)).toBe(false)
})
