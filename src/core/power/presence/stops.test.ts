import { expect, test } from 'vitest'
import { NOW } from '../../../../test/support/core/cluster/lab.ts'
import { POLICY } from '../../../../test/support/engine/fakes.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../state/initial.ts'
import { addMs, HOUR_MS, MINUTE_MS } from '../../time.ts'
import { findFirmwareDeadline } from './stops.ts'

test.each([
  ['its owner has ordered', { by: 'owner' }, addMs(NOW, HOUR_MS)],
  ['an update has ordered', { by: 'update' }, undefined],
  ['has brought it back into its cluster', { by: 'owner', hasRejoined: true }, undefined],
])('the time for a firmware update of a silent node, after a reboot that %s', (_, fields, deadline) => {
  const state = { ...initialState(EMPTY_SNAPSHOT, POLICY, NOW), liveHosts: { pve1: { failures: 30 } } }
  const stop = { kind: 'rebooting', at: NOW, ...fields }
  expect(findFirmwareDeadline(state, POLICY.hosts[0], stop, addMs(NOW, 15 * MINUTE_MS))).toEqual(deadline)
})
