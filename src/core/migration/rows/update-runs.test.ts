import { expect, test } from 'vitest'
import { realCore } from '../../../../test/sim/core.ts'
import { ProofNight } from '../../../../test/sim/proofs/proof-night.ts'
import type { UpdateActionPayload, UpdateRun } from '../../state/features/updates.ts'
import { describeUpdateAction, getActionKey } from '../../updates/run-editor.ts'
import { upgradeRow } from './upgrade.ts'

const SERVICES = [
  { sid: 'vm:100', request: 'started' },
  { sid: 'ct:101', request: 'started' },
]
const GUEST = { node: 'node-a', guest: 'qemu/100' }

const ACTIONS: UpdateActionPayload[] = [
  { do: 'maintenance', target: 'node-a', enable: true },
  { do: 'maintenance', target: 'node-a', enable: false },
  { do: 'upgrade', unit: 'upgrade-1', securityOnly: false, changedFiles: 'keep', deadlineMs: 1 },
  { do: 'try-kernel', kernel: '6.14.8-2-pve', fallback: '6.14.5-1-pve' },
  { do: 'end-trial' },
  { do: 'reboot', bootId: 'boot' },
  { do: 'timer-test', id: 'test-1' },
  { do: 'load', seconds: 60, pulse: 0 },
  { do: 'load', seconds: 60, pulse: 2 },
  { do: 'sync' },
  { do: 'quiet-ha', method: 'disarm', mode: 'freeze' },
  { do: 'quiet-ha', method: 'ignore', services: SERVICES },
  { do: 'arm-ha', method: 'disarm', mode: 'freeze' },
  { do: 'arm-ha', method: 'ignore', services: SERVICES },
  { do: 'ceph-flags', set: true, flags: ['noout'] },
  { do: 'ceph-flags', set: false, flags: ['noout'] },
  { do: 'stop-guest', ...GUEST, timeoutMs: 180_000 },
  { do: 'start-guest', ...GUEST },
  { do: 'migrate-guest', ...GUEST, target: 'node-b', timeoutMs: 180_000 },
]

function upgradeLastAction(lastAction: object, fields = {}) {
  const done = { host: 'pve3', step: 'finished', guests: [], notes: [] }
  const hosts = [done, { ...done, host: 'pve1', step: 'rebooting', ...fields }]
  const run = upgradeRow('updateRuns', { hosts, lastAction })
  expect(upgradeRow('updateRuns', run)).toEqual(run)
  return run.lastAction
}

test.each(ACTIONS)('the action %j is recognized by its description, so that it is not sent twice', (work) => {
  const host = { host: 'pve1', cluster: 'main' }
  const haRelease = work.method && { method: work.method, mode: work.mode, services: work.services, isUndoing: true }
  const { key } = upgradeLastAction({ what: describeUpdateAction(work, host) }, { haRelease })
  expect(key).toBe(getActionKey(work, host))
})

test('the key that 0.10.0 stored for a maintenance still identifies it', () => {
  const { key } = upgradeLastAction({ key: '{"do":"maintenance","host":"pve1","target":"node-a","enable":true}' })
  expect(key).toBe(getActionKey({ do: 'maintenance', target: 'node-a', enable: true }, { host: 'pve1' }))
})

/** Returns a run as 0.2.0 stored it. */
function toOldRun({ kind, hosts, lastAction, ...run }: UpdateRun): object {
  const work = { at: run.startedAt, packages: 0, rebootReasons: ['a power cut'], restartsCluster: false }
  const oldHosts = hosts.map(({ survivor, ...host }) => {
    const reboot = kind === 'drain' ? { bootId: '', kernel: '6.14', cycles: 0 } : host.reboot
    return { ...host, reboot: reboot && { ...reboot, survivor }, ...(kind !== 'update' && { work }) }
  })
  const oldAction = lastAction && { ...lastAction, key: undefined }
  return { ...run, isProof: kind !== 'update' || undefined, hosts: oldHosts, lastAction: oldAction }
}

const GUESTS = [
  { vmid: 100, name: 'web', node: 'pve1', ha: 'started' },
  { vmid: 101, name: 'app', node: 'pve1', onboot: true },
] as const

test.each<[string, (night: ProofNight) => unknown]>([
  ['an update', (night) => night.order('run', { only: ['pve1'] })],
  ['a recovery test', (night) => night.prove()],
  ['a load test', (night) => night.prove({ byLoad: true, drain: true })],
  ['a drain', (night) => night.drain(600_000)],
])('at every step of %s, the old row converts to the one that is stored today', (_, begin) => {
  const night = new ProofNight(realCore, { cluster: { ceph: true }, guests: GUESTS })
  begin(night)
  const runs = new Set<UpdateRun>()
  night.until('the end', () => runs.add(night.run) && night.run.ended !== undefined)
  expect(runs.size).toBeGreaterThan(5)
  for (const run of runs) expect(upgradeRow('updateRuns', toOldRun(run))).toEqual(run)
})

test.each([
  [{ drain: 'drained', isProof: true }, undefined],
  [{}, { bootId: 'boot', cycles: 0 }],
])('a run of two nodes with %j still knows which node loses quorum', (fields, reboot) => {
  const host = { host: 'pve1', guests: [], notes: [] }
  const hosts = [{ ...host, reboot: { bootId: 'boot', cycles: 0, survivor: 'pve2' } }]
  expect(upgradeRow('updateRuns', { ...fields, hosts }).hosts).toEqual([{ ...host, reboot, survivor: 'pve2' }])
})
