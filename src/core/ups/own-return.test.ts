import { expect, test } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { Draft } from '../state/draft.ts'
import { addMs, MINUTE_MS } from '../time.ts'
import { OutageEditor } from './outage-editor.ts'
import { hasReturnedBefore, recordOwnReturn } from './own-return.ts'

test('a return proves nothing once the watchdog has moved', () => {
  const outage = { units: { ups: {} }, hosts: { pve1: { host: 'pve1', hostPlan: { units: ['ups'] } } } }
  const isProven = (ownHosts) =>
    hasReturnedBefore({ ...healthySiteState(), upsUnits: { ups: { unaidedReturn: { ownHosts } } } }, outage)
  expect([[], ['pve2']].map(isProven)).toEqual([true, false])
})

test.each([
  [5, true],
  [30, false],
])('if a host has booted %i minutes before the watchdog, whether the return was unaided: %s', (minutes, isUnaided) => {
  const healthy = healthySiteState()
  const now = { ...NOON, monoMs: 0 }
  const boots = { pve1: { at: addMs(now, -minutes * MINUTE_MS) } }
  const feeds = { feeds: { peers: { [healthy.policy.hosts[0].cluster]: { boots } } } }
  const draft = new Draft({ ...healthy, feeds, upsUnits: { ups: { unit: 'ups' } } }, now)
  const outage = {
    startedAt: addMs(now, -60 * MINUTE_MS),
    hasBootedWithMains: true,
    units: { ups: {} },
    hosts: { pve1: { host: 'pve1', hostPlan: { units: ['ups'] } } },
  }
  recordOwnReturn(new OutageEditor(draft, {}, outage), true)
  expect(hasReturnedBefore(draft.state, outage)).toBe(isUnaided)
})
