import { expect, test } from 'vitest'
import { buildClusterViews, guest, NOW, NOW_S } from '../../../../test/support/core/cluster/lab.ts'
import { POLICY } from '../../../../test/support/engine/fakes.ts'
import { createClusterContext } from '../../checks/frame/context.ts'
import { guestStuck } from '../../checks/guests/guest-stuck.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../state/initial.ts'
import { MINUTE_MS } from '../../time.ts'
import { isAwaitingGuests } from '../grouping/settling.ts'
import { followDown } from './records.ts'

const minutesAgo = (minutes: number) => NOW_S - minutes * 60

/** Returns a site whose guest has shown no sign of life since its failure an hour ago. */
function awaitGuest(pause: object) {
  const model = buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1')] }), NOW)
  const findSignWait = () => ({ sinceS: minutesAgo(60), kinds: ['application'], ...pause })
  const context = createClusterContext(model, { evidence: { findSignWait } })
  return {
    state: initialState(EMPTY_SNAPSHOT, POLICY, NOW),
    now: NOW,
    clusters: [model],
    getCheckContext: () => context,
  }
}

test.each([
  ['is paused', 1, { pausedS: minutesAgo(46) }],
  ['has resumed', 10, { countedFromS: minutesAgo(5) }],
  ['has resumed long ago', -5, { countedFromS: minutesAgo(20) }],
])('a guest whose wait %s is not back, and has %i minutes left', (_, minutes, pause) => {
  const site = awaitGuest(pause)
  const [record] = followDown(site, [], undefined).records
  expect(Math.round((record.deadlineMs - NOW.wallMs) / MINUTE_MS)).toBe(minutes)
  expect(record.pausedMs !== undefined).toBe('pausedS' in pause)
  expect(guestStuck.findProblems(site.getCheckContext())).toHaveLength(minutes < 0 ? 1 : 0)
})

test('a guest that was started just before a step of the clock still gets its time to boot', () => {
  const context = awaitGuest({}).getCheckContext()
  const startedMs = NOW.wallMs - 46 * MINUTE_MS
  const findStuck = (clockStep) => {
    const evidence = { ...context.evidence, guestRuns: { 'qemu/100': { node: 'pve1', startedMs } }, clockStep }
    return guestStuck.findProblems({ ...context, evidence })
  }
  expect(findStuck(undefined)).toHaveLength(1)
  expect(findStuck({ fromMs: startedMs + MINUTE_MS, byMs: 45 * MINUTE_MS })).toEqual([])
})

test('a pause ends the alert about a stuck guest only if that has not fired yet', () => {
  const context = awaitGuest({ pausedS: NOW_S }).getCheckContext()
  const subject = 'qemu/100'
  const isEnded = (firing) => guestStuck.isKnown({ ...context, open: () => [{ subject, firing }] }, subject)
  expect([false, true].map(isEnded)).toEqual([true, false])
})

test.each([
  [600, [], true],
  [600, ['guest'], true],
  [14, ['storage'], true],
  [15, ['storage'], false],
])('whether a paused wait keeps a problem open after %i min with the alerts %j: %s', (minutes, firing, isOpen) => {
  const cause = { id: 'host/pve1', kind: 'host', cluster: 'home', hosts: ['pve1'], sinceMs: 0 }
  const site = { ...awaitGuest({ pausedS: minutesAgo(59) }), previousGuestsByCause: { [cause.id]: ['home/qemu/100'] } }
  const problem = { cause, guests: [], goneMs: NOW.wallMs - minutes * MINUTE_MS }
  const [record] = followDown(site, [], undefined).records
  const down = [{ ...record, alerts: firing.filter((alert) => alert === 'guest') }]
  expect(isAwaitingGuests(site, problem, down, firing)).toBe(isOpen)
})

test.each([
  ['has yet to see', { stoppedMs: NOW.wallMs - 20 * MINUTE_MS }, true],
  ['has seen', { upMs: NOW.wallMs - MINUTE_MS }, false],
])('whether a late start that the record of its guest %s keeps a problem open', (_, run, isOpen) => {
  const cause = { id: 'host/pve1', kind: 'host', cluster: 'home', hosts: ['pve1'], sinceMs: 0 }
  const site = awaitGuest({})
  const context = { ...site.getCheckContext(), evidence: { guestRuns: { 'qemu/100': { node: 'pve1', ...run } } } }
  const started = { ...site, getCheckContext: () => context, previousGuestsByCause: { [cause.id]: ['home/qemu/100'] } }
  expect(isAwaitingGuests(started, { cause, guests: [], goneMs: NOW.wallMs - 7 * MINUTE_MS }, [])).toBe(isOpen)
})
