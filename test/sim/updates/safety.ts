import assert from 'node:assert/strict'
import type { UpdateAction } from '../../../src/core/state/features/updates.ts'
import { readUps } from '../../../src/lab/world/ups/read.ts'
import { SECOND } from '../setup.ts'
import { OWN_ADDRESS } from './site.ts'
import type { UpdateNight } from './update-night.ts'

/** Corosync takes up to this long to notice a missing node, so the watchdog cannot know sooner. */
const UNNOTICED_MS = 15 * SECOND

/** Checks the real state of the world, regardless of the watchdog's view, whenever an update acts. */
export function demandSafe(night: UpdateNight, { id, host, work }: UpdateAction): void {
  const { sim, run } = night
  const { nodes, guests, tasks, qdevice, cephFlags } = night.proxmox.cluster
  assert.equal(run.lastAction?.id, id, 'an action is not on disk')
  assert(run.paused === undefined, 'a paused update acts')
  // A person may order a load test in dry-run, because it only keeps the CPUs busy.
  assert(sim.policy.mode === 'act' || work.do === 'load', 'a dry run acts')
  assert(!sim.world.upses.some((ups) => readUps(sim.world, ups).onBattery), 'the update acts on battery')
  if (work.do === 'stop-guest') {
    assert(!guests.some((guest) => guest.id === work.guest && guest.addresses.includes(OWN_ADDRESS)), 'it stops itself')
  }
  if (work.do !== 'reboot' && work.do !== 'upgrade') return
  const others = nodes.filter(({ name }) => name !== host)
  for (const { name, host: machine, maintenance } of others) {
    const hasJustDied = machine.state === 'hung' && sim.nowMs - machine.sinceMs <= UNNOTICED_MS
    assert(machine.state === 'up' || hasJustDied, `${work.do} of ${host} while ${name} is ${machine.state}`)
    assert(!maintenance && !night.inside(name).activeUpgrade, `${host} and ${name} are out of service together`)
  }
  const votes = others.length + (qdevice?.up ? 1 : 0)
  if (others.length > 0 && 2 * votes <= nodes.length + (qdevice ? 1 : 0)) {
    assert.equal(sim.policy.updates?.twoNodes, 'disarm-ha', `${work.do} of ${host} risks quorum`)
    for (const { name, lrm } of nodes) assert.equal(lrm.state, 'wait_for_agent_lock', `${name} holds its watchdog`)
  }
  assert(!tasks.some(({ type, endMs }) => type === 'vzdump' && endMs === undefined), `${work.do} during a backup`)
  assert(!night.inside(host).activeUpgrade, `${work.do} of ${host} while dpkg runs`)
  if (work.do !== 'reboot') return
  assert(cephFlags?.has('noout') !== false, 'a reboot without noout')
  const isOwn = sim.policy.hosts.some(({ name, runsHere }) => name === host && runsHere)
  for (const { name, onboot, addresses } of guests.filter(({ node, running }) => node === host && running)) {
    assert(onboot && (isOwn || addresses.includes(OWN_ADDRESS)), `${host} reboots under ${name}`)
  }
}

/** Checks that everything is restored after a run has ended. */
export function demandRestored({ proxmox: { cluster }, sim }: UpdateNight): void {
  for (const { name, maintenance } of cluster.nodes) assert(!maintenance, `${name} is left in maintenance`)
  assert.equal(cluster.ha.armed, 'armed', 'HA is left disarmed')
  assert(
    !cluster.ha.services.some(({ requestedState }) => requestedState === 'ignored'),
    'an HA resource is left ignored',
  )
  assert(!cluster.cephFlags?.has('noout'), 'noout is left set')
  assert(!Object.values(sim.durable.requests).some(({ purpose }) => purpose === 'update'), 'a request is left')
  assert(!sim.inbox.fires('UpdateStopped'), 'the alert still fires')
  assert(sim.inbox.of('UpdateEnded').length > 0, 'the end is not reported')
}
