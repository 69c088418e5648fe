import { expect, test } from 'vitest'
import { disarmRowFixture } from '../../../test/support/core/node-watchdog/observations.ts'
import type { State } from '../state/types.ts'
import { decideWhetherToRevert, listSettingOwners, type SharedSetting } from './shared-settings.ts'

const outage = (phase: string, progress?: object, step = 'running') => ({
  powerOutages: {
    one: { phase, hosts: { pve1: { cluster: 'home', step } }, clusters: progress ? { home: progress } : {} },
  },
})
const update = (marks: object) => ({
  updateRuns: { one: { kind: 'update', hosts: [{ host: 'pve1', cluster: 'home', step: 'rebooting', ...marks }] } },
})
const disarm = (more = {}) => ({
  disarms: { 'home/pve2': disarmRowFixture({ node: 'pve2', mustRearmHa: true, ...more }) },
})
const stateOf = (...parts: object[]): State =>
  Object.assign({ disarms: {}, powerOutages: {}, updateRuns: {} }, ...parts)

const QUIET = { ha: 'quiet', haMethod: 'disarm', ceph: 'set' }
const RELEASED = { haRelease: { method: 'disarm' } }

test.each<[string, SharedSetting, string, State, string]>([
  ['the last owner undoes it', 'ha-disarmed', 'ups', stateOf(outage('returning', QUIET)), 'undo'],
  [
    'the plan leaves HA to a later disarm',
    'ha-disarmed',
    'ups',
    stateOf(outage('returning', QUIET), disarm()),
    'leave',
  ],
  ['the plan arms HA if that disarm is over', 'ha-disarmed', 'ups', stateOf(disarm({ goal: 'armed' })), 'undo'],
  ['a disarm of another cluster is no owner', 'ha-disarmed', 'ups', stateOf(disarm({ cluster: 'other' })), 'undo'],
  [
    'a deadline waits for a plan that has set nothing',
    'ha-disarmed',
    'disarm/pve2',
    stateOf(outage('on-battery')),
    'wait',
  ],
  [
    'a deadline waits until the nodes are back',
    'ha-disarmed',
    'disarm/pve2',
    stateOf(outage('returning', {}, 'off')),
    'wait',
  ],
  [
    'a deadline leaves HA to the plan that disarmed it',
    'ha-disarmed',
    'disarm/pve2',
    stateOf(outage('on-battery', QUIET)),
    'leave',
  ],
  ['a deadline leaves HA to an update of two nodes', 'ha-disarmed', 'disarm/pve2', stateOf(update(RELEASED)), 'leave'],
  ['an update leaves HA to a later disarm', 'ha-disarmed', 'update', stateOf(update(RELEASED), disarm()), 'leave'],
  ['the plan leaves noout to an update', 'noout', 'ups', stateOf(update({ noout: 'set' })), 'leave'],
  [
    'the plan clears noout if an update may have done its own clearing',
    'noout',
    'ups',
    stateOf(update({ noout: 'set', step: 'returning-guests' })),
    'undo',
  ],
  ['the plan clears noout beside an update without it', 'noout', 'ups', stateOf(update({ maintenance: true })), 'undo'],
])('when an owner releases a shared setting, %s', (_, setting, self, state, expected) => {
  expect(decideWhetherToRevert(listSettingOwners(state, 'home', setting, self)).action).toBe(expected)
})

test('a setting that no feature has applied has no owner that would undo it', () => {
  const state = stateOf(outage('on-battery', { ha: 'free', ceph: 'clear' }), disarm({ mustRearmHa: false }), update({}))
  for (const setting of ['ha-disarmed', 'ha-maintenance', 'noout'] as const) {
    expect(listSettingOwners(state, 'home', setting).filter(({ mustRevertSetting }) => mustRevertSetting)).toEqual([])
  }
})
