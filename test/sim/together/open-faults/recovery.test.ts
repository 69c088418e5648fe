import os from 'node:os'
import { describe, expect, test } from 'vitest'
import { mapDependencies } from '../../../../src/core/dependencies/detect.ts'
import { runsWatchdog } from '../../../../src/core/dependencies/queries.ts'
import { activePowerOutage } from '../../../../src/core/queries/supply.ts'
import { failure } from '../../../../src/core/result.ts'
import { SqliteStore } from '../../../../src/store/store.ts'
import { realCore } from '../../core.ts'
import { night as powerNight } from '../../power/story.ts'
import { ProofNight } from '../../proofs/proof-night.ts'
import { operationOf, untilCut, site as watchedSite, withPolicy } from '../../scenarios/scenario.ts'
import { MINUTE, SECOND } from '../../setup.ts'
import { Simulation } from '../../simulation.ts'
import { FIXED, openSite } from './known-failure.ts'

// Each title states the right behaviour. The assertions with `FIXED` hold today's wrong result, and fail once it is fixed.

describe('recovery', () => {
  test('a host that a person turns on in its off period keeps its mapping, however fast it replies', () => {
    const sim = watchedSite({ core: realCore }, withPolicy({ deviceCheckMs: 45 * SECOND }))
    sim.applyAction({ kind: 'set-boot-time', host: 'pve1', bootMs: 10 * SECOND })
    untilCut(sim)
    sim.runFor(2 * MINUTE)
    // Every 90 s, the strip is polled halfway between two rounds. The person acts a second later.
    sim.runUntil(Math.ceil(sim.nowMs / (90 * SECOND)) * 90 * SECOND + 46 * SECOND)
    expect(operationOf(sim, 'pve1')?.phase).toBe('holding')
    sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: true })
    sim.runFor(2 * MINUTE)
    expect(sim.hostState('pve1')).toBe('up')
    expect(sim.has('mapping-suspect', 'pve1')).toBe(false)
  })

  test('a host without a meter that hangs in a short power failure is cut soon after mains returns', async () => {
    const { site, wait, cuts, stateOf } = await openSite({ upses: 'one', timing: 'clock', outlets: 'unmetered' })
    site.act({ kind: 'mains-off' })
    await wait(1)
    site.act({ kind: 'hang', host: 'pve3' })
    await wait(2)
    site.act({ kind: 'mains-on' })
    expect([site.world.cuts, stateOf('pve2'), stateOf('pve3')]).toEqual([[], 'up', 'hung'])
    await wait(9, () => cuts().length > 0)
    expect(cuts()).toEqual(['pve3'])
  })
})

describe('a site that depends on itself', () => {
  /** Returns whether a healthy host behind the router is cut when the router crashes. A printer still replies. */
  function isCutBehindCrashedRouter(subnet: string, gateway: string, printer: string, address: string): boolean {
    const references = Object.entries({ gateway, printer }).map(([name, at]) => ({ name, address: at }))
    const setup = withPolicy({ references: references.map((each) => ({ ...each, channels: ['icmp'] })) }, { address })
    const policy = { ...setup.policy, hosts: setup.policy.hosts.slice(0, 1) }
    const sim = new Simulation({ setup: { ...setup, policy } })
    const services = [
      { kind: 'gateway', name: gateway, addresses: [gateway] } as const,
      ...references.map(({ name, address }) => ({ kind: 'reference', name, addresses: [address] }) as const),
    ]
    const value = mapDependencies({ services, subnets: [subnet] }, { hosts: [], clusters: [] })
    sim.start()
    sim.rewrite({ collection: 'dependencies', key: 'site', value })
    sim.runFor(5 * MINUTE)
    sim.lies.push({ host: 'reference:gateway', says: 'silence' }, { host: 'pve1', says: 'silence' })
    return sim.runUntilTrue(() => !sim.isOn('strip', 0), 10 * MINUTE)
  }

  test('a healthy host in another IPv6 subnet is not cut when the router crashes', () => {
    expect(isCutBehindCrashedRouter('192.0.2.50/24', '192.0.2.1', '192.0.2.9', '198.51.100.7')).toBe(false)
    expect(isCutBehindCrashedRouter('2001:db8::50/64', '2001:db8::1', '2001:db8::9', '2001:db8:1::7')).toBe(false)
    // A host in the watchdog's own subnet does not need the router.
    expect(isCutBehindCrashedRouter('2001:db8::50/64', '2001:db8::1', '2001:db8::9', '2001:db8::7')).toBe(true)
  })

  test('Docker inside an LXC container does not rule out the node that carries it', async () => {
    const { site } = await openSite({ watchdog: 'guest', on: { watchdog: 'pve3' } }, ({ sockets, watchdog }) => {
      // Inside Docker, `setup` cannot find the ID of the container.
      watchdog.sections = { runsIn: undefined }
      // Only the kernel's name shows that Docker runs on a Proxmox node.
      Object.assign(sockets.files, { '/run/systemd/container': '', '/.dockerenv': '' })
      sockets.replace(os, 'release', () => '6.14.8-2-pve')
      const eth0 = [{ address: '172.17.0.2', cidr: '172.17.0.2/16', mac: '02:42:ac:11:00:02', internal: false }]
      sockets.replace(os, 'networkInterfaces', () => ({ eth0 }) as never)
    })
    const { daemon, guest } = site.watchdog
    expect(guest).toMatchObject({ type: 'lxc', node: 'pve3' })
    expect(daemon && runsWatchdog(daemon.state(), 'pve3')).toBe('unknown')
  })
})

describe('a power failure', () => {
  test('known failure: a node on mains does not fence itself when the nodes of a small UPS must go', () => {
    const names = ['pve1', 'pve2', 'pve3']
    const hosts = names.map((name) => ({ name, unit: name === 'pve1' ? 'large' : 'small' }))
    const guests = names.map((host, index) => ({ id: `qemu/10${index}`, host, ha: true }))
    const night = powerNight({ world: { hosts, guests, batteryS: 8 * 60, haMethod: 'ignore' } })
    night.world.mains(false, 'small')
    night.run(12 * 60)
    expect([night.has('power-node-off', 'pve2'), night.has('power-node-off', 'pve3')]).toEqual([true, true])
    expect(night.world.broken, FIXED).toEqual([expect.stringMatching(/pve1.*fenc/)])
  })

  test('known failure: a plan that began on a full disk survives a restart, as an operator’s command does', async () => {
    const { site, wait, stateOf } = await openSite({ upses: 'one', timing: 'clock' })
    const findPlan = () => site.watchdog.daemon && activePowerOutage(site.watchdog.daemon.state())
    // Only the database is full. The space that `orders.reserve` has set aside can still be written.
    site.sockets.replace(SqliteStore.prototype, 'commit', () => failure('full', 'The disk is full.'))
    site.act({ kind: 'mains-off' })
    expect(await wait(9, () => stateOf('pve2') === 'standby')).toBe(true)
    site.act({ kind: 'mains-on' })
    await wait(0.5)
    expect(findPlan()).toBeDefined()
    site.kill(5 * SECOND)
    await wait(0.5)
    expect(site.watchdog.isRunning).toBe(true)
    expect(findPlan(), FIXED).toBeUndefined()
  })
})

describe('the test of a hardware timer', () => {
  test('known failure: one of two nodes without a QDevice can be tested if updates may disarm HA', () => {
    const night = new ProofNight(realCore, { nodes: 2, guests: [], updates: { twoNodes: 'disarm-ha' } })
    const codes = night.planProof({ timer: true }).objections.map(({ code }) => code)
    expect(codes, FIXED).toContain('quorum-cost')
  })
})
