import { expect, test } from 'vitest'
import { realCore } from '../core.ts'
import { HOUR, MINUTE, SECOND } from '../setup.ts'
import { ProofNight, type ProofSiteOptions } from './proof-night.ts'

function drained(options: ProofSiteOptions = {}, forMs?: number): ProofNight {
  const night = new ProofNight(realCore, options)
  expect(night.drain(forMs)).toMatchObject({ ok: true })
  return night.waitsWith('drained')
}

const guestsOnPve1 = (night: ProofNight) =>
  Object.entries(night.runningGuests()).flatMap(([name, node]) => (node === 'pve1' ? [name] : []))

function expectNoAlarm({ sim }: ProofNight): void {
  for (const name of ['UpdateStopped', 'UpdateLeftPaused'] as const) expect(sim.inbox.of(name), name).toEqual([])
}

test('a drained host is empty, may stay off past every deadline, and gets its guests back afterwards', () => {
  const night = drained({ cluster: { ceph: true }, updates: { onHungReboot: 'cycle' } })
  const { sim, proxmox } = night
  expect(night.run.waiting?.sentence).toBe('pve1 is drained, and it is safe to shut it down.')
  expect([guestsOnPve1(night), proxmox.cluster.cephFlags?.has('noout')]).toEqual([[], true])
  sim.applyAction({ kind: 'shutdown', host: 'pve1' })
  sim.runFor(HOUR)
  sim.crash({ downMs: 5 * SECOND })
  sim.runFor(20 * MINUTE)
  expect(night.run.waiting?.code).toBe('host-away')
  sim.applyAction({ kind: 'press-power-button', host: 'pve1' })
  sim.runFor(20 * MINUTE)
  expect(guestsOnPve1(night)).toEqual([])
  night.endMaintenance().finishes()
  expect(night.run.ended?.sentence).toBe('pve1 is back in service after its maintenance.')
  expect(night.actions.filter((what) => /upgrade|reboot/.test(what))).toEqual([])
  expect(sim.world.cuts.filter(({ by }) => by === 'command')).toEqual([])
  expectNoAlarm(night)
})

test('a drained host that has just been shut down is awaited before it is declared down', () => {
  const night = drained()
  night.sim.applyAction({ kind: 'shutdown', host: 'pve1' })
  expect(night.sim.runUntilTrue(() => night.run.waiting?.code === 'host-away', 5 * MINUTE)).toBe(true)
  expect(night.sim.state.liveHosts.pve1?.verdict).toBe('up')
})

const STOPPED_GUESTS = [
  { vmid: 100, name: 'here', node: 'pve1', running: false },
  { vmid: 101, name: 'there', node: 'pve2', running: false },
]

test.each([
  [{ name: 'PveDiskFailing', node: 'pve1' }, true],
  [{ name: 'PveZfsPoolDegraded', node: 'pve1', isIgnored: true }, true],
  [{ name: 'PveStorageInactive', node: 'pve1' }, true],
  [{ name: 'PveNodeRebooted', node: 'pve1' }, true],
  [{ name: 'OutletMissing', host: 'pve1' }, true],
  [{ name: 'PveGuestDown', guest: 'qemu/100' }, true],
  [{ name: 'PveGuestDown', guest: 'qemu/101' }, false],
  [{ name: 'PveDiskFailing', node: 'pve2' }, false],
  [{ name: 'PveDiskFailing', node: 'pve1', cluster: 'other' }, false],
  [{ name: 'PveStorageInactive' }, false],
  [{ name: 'PvePoolStopped', node: 'pve1' }, false],
  [{ name: 'FromAnotherSystem', node: 'pve1' }, false],
])('with the alert %j, a drain of pve1 is accepted: %s', (alert, ok) => {
  const night = new ProofNight(realCore, { guests: STOPPED_GUESTS })
  night.alerts = [{ cluster: 'main', ...alert }]
  expect(night.drain()).toMatchObject(ok ? { ok } : { ok, code: 'blocking-alert' })
})

test('a drain that an alert blocks says how to get past it', () => {
  const night = new ProofNight(realCore, {})
  night.alerts = ['pve1', 'pve2'].map((node) => ({ name: 'PveDiskFailing', cluster: 'main', node }))
  expect(night.drain()?.sentence).toBe(
    "A blocking alert is firing: PveDiskFailing on pve2. If it is safe to go ahead, silence each one, as in `proxmox-watchdog alerts silence 'alertname=PveDiskFailing' 'node=pve2' --for 2h`.",
  )
})

test('if the maintenance expires while the host is off, its guests wait until it is back', () => {
  const night = drained({}, 10 * MINUTE)
  night.sim.applyAction({ kind: 'shutdown', host: 'pve1' })
  const actionCount = night.actions.length
  night.sim.runFor(40 * MINUTE)
  expect([night.run.waiting?.code, night.actions.length]).toEqual(['host-away', actionCount])
  night.sim.applyAction({ kind: 'press-power-button', host: 'pve1' })
  night.finishes()
  expect(night.sim.inbox.of('UpdateStopped')).toEqual([])
})

test('guests do not return to a host that lacks a storage, and a person is told', () => {
  const night = drained()
  const nas = night.proxmox.cluster.storages.find(({ name }) => name === 'nas')
  Object.assign(nas ?? {}, { unmountedAtMsByNode: { pve1: night.sim.nowMs } })
  night.sim.runFor(MINUTE)
  night.endMaintenance().stops('storage')
  expect(guestsOnPve1(night)).toEqual([])
})

test('a drained host is no longer called safe once another node has failed', () => {
  const night = drained()
  night.sim.applyAction({ kind: 'shutdown', host: 'pve3' })
  night.sim.runFor(2 * MINUTE)
  expect(night.run.waiting?.sentence).toMatch(/^Do not shut pve1 down now\. pve3 is offline/)
  expect(night.run.paused).toBeUndefined()
})

test('a guest that starts when the host boots makes it unsafe, until the host is drained again', () => {
  const night = drained({ guests: [{ vmid: 100, name: 'gpu', node: 'pve1', onboot: true, tags: ['update-shutdown'] }] })
  night.sim.applyAction({ kind: 'reboot', host: 'pve1' })
  night.sim.runFor(6 * MINUTE)
  expect(night.run.waiting?.sentence).toMatch(/^Do not shut pve1 down now\. It runs gpu\./)
  night.drain()
  expect(guestsOnPve1(night.waitsWith('drained'))).toEqual([])
  night.endMaintenance().finishes()
})

test('a maintenance that ends while guests are leaving brings them back', () => {
  const night = new ProofNight(realCore)
  night.drain()
  night.reaches('pve1', 'draining').endMaintenance().finishes()
})

test('a pause of the watchdog does not block a drain', () => {
  const night = new ProofNight(realCore)
  night.sim.order({ order: 'pause', target: '*', by: 'anna', reason: 'work' })
  night.drain()
  night.waitsWith('drained').endMaintenance().finishes()
})

test('in a cluster of two nodes, HA is disarmed before the host is called safe, and armed afterwards', () => {
  const night = drained({ nodes: 2, updates: { twoNodes: 'disarm-ha' } })
  expect(night.run.waiting?.sentence).toContain('pve2 will have no quorum')
  night.sim.applyAction({ kind: 'shutdown', host: 'pve1' })
  night.sim.runFor(20 * MINUTE)
  expect(Object.keys(night.runningGuests())).toEqual(Object.keys(night.ranOn))
  night.sim.applyAction({ kind: 'press-power-button', host: 'pve1' })
  night.endMaintenance().finishes()
})

test('a power failure leaves a drained host off, and its guests return later', () => {
  const night = drained({ batteryWattHours: 100 })
  const { sim } = night
  sim.applyAction({ kind: 'shutdown', host: 'pve1' })
  sim.runFor(5 * MINUTE)
  sim.applyAction({ kind: 'ups-mains-off', ups: 'rack' })
  night.until('all guests off', () => Object.keys(night.runningGuests()).length === 0)
  sim.runFor(3 * MINUTE)
  sim.applyAction({ kind: 'ups-mains-on', ups: 'rack' })
  night.until('the end of the power failure', () =>
    Object.values(sim.state.powerOutages).every(({ endedAt }) => endedAt),
  )
  expect(Object.keys(night.runningGuests())).toEqual(Object.keys(night.ranOn))
  expect(sim.world.hosts[0]?.state).not.toBe('up')
  sim.applyAction({ kind: 'press-power-button', host: 'pve1' })
  night.endMaintenance().finishes()
  expectNoAlarm(night)
})

test.each<[string, ProofSiteOptions]>([
  ['quorum-cost', { nodes: 2 }],
  ['guest-unmovable', { guests: [{ vmid: 100, name: 'gpu', node: 'pve1', hasPassthrough: true }] }],
])('a drain that an update would refuse (%s) changes nothing', (code, options) => {
  const night = new ProofNight(realCore, options)
  expect(night.drain()).toMatchObject({ ok: false, code })
  expect([night.sim.durable.updateRuns, night.sim.durable.requests]).toEqual([{}, {}])
})
