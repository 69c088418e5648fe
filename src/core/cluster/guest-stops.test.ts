import { expect, test } from 'vitest'
import { buildRebootVerdict } from '../../../test/support/core/cluster/fixtures.ts'
import {
  ago,
  buildClusterViews,
  guest,
  NOW,
  NOW_S,
  nodeStatus,
  timedReading,
} from '../../../test/support/core/cluster/lab.ts'
import { POLICY } from '../../../test/support/engine/fakes.ts'
import { EMPTY_SNAPSHOT, initialState } from '../state/initial.ts'
import { explainStop } from './guest-stops.ts'
import { buildClusterModel } from './model.ts'

const view = { own: timedReading(nodeStatus({ uptimeS: 300 })) }
const model = buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve3', { status: 'stopped' })], view }), NOW)
const SHUTDOWN = { cluster: 'home', node: 'pve3', shutdownAt: ago(3_000), offAt: ago(2_900) }

test.each([
  ['as the plan began to shut it down', 'power-failure', { agoS: 3_005 }],
  ['just before the plan saw it off', 'power-failure', { agoS: 2_910 }],
  ['before the plan shut it down', 'node-stop', { agoS: 3_060 }],
  ['after the plan saw it off', 'node-stop', { agoS: 2_840 }],
  ['long after a shutdown that was never confirmed', 'node-stop', { agoS: 600, host: { offAt: undefined } }],
  ['without an order of the plan', 'node-stop', { host: { shutdownAt: undefined } }],
  ['while the plan shut down another node', 'node-stop', { host: { node: 'pve2' } }],
  ['while the plan shut down its namesake in another cluster', 'node-stop', { host: { cluster: 'office' } }],
  ['in dry-run', 'node-stop', { dryRun: true }],
])('after a power failure, a guest that stopped with its node %s has the cause %s', (_, cause, options) => {
  const { agoS = 2_990, host, dryRun = false } = options
  const outage = { phase: 'over', dryRun, hosts: { pve3: { ...SHUTDOWN, ...host } } }
  const state = { ...initialState(EMPTY_SNAPSHOT, POLICY, NOW), powerOutages: { outage } }
  const history = { node: 'pve3', seenS: NOW_S - 4_000, task: { kind: 'node-stop', startS: NOW_S - agoS } }
  const evidence = { state, model, tasks: [], missedGuestIds: new Set(), oomKills: [] }
  expect(explainStop(model.guests[0], history, evidence).cause).toBe(cause)
})

test('a lost guest is still lost after a clean reboot, even if no task shows the boot in between', () => {
  const state = initialState(EMPTY_SNAPSHOT, POLICY, NOW)
  const reboots = { pve3: { at: ago(300), verdict: buildRebootVerdict('clean-reboot') } }
  const evidence = { state, model, tasks: [], missedGuestIds: new Set(), oomKills: [], reboots }
  const update = (stop) => explainStop(model.guests[0], { node: 'pve3', seenS: NOW_S - 4_000, stop }, evidence)
  expect(update(update({ cause: 'node-failure', atS: NOW_S - 3_000 })).cause).toBe('node-failure')
})
