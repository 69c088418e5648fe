import assert from 'node:assert/strict'
import { applyLabAction } from '../../../src/lab/world/index.ts'
import { ALONE_MS, HOLD_MS, type Moment, type Site, SLOWEST_MS, type Story } from './site.ts'

const SWITCH = { order: 'switch', by: 'anna', target: 'pve1', reason: 'test', protected: false } as const
const OFF = { ...SWITCH, goal: 'off', untilMs: 'release' } as const

async function assertFullHold(site: Site): Promise<void> {
  await site.until('the ON', 2 * HOLD_MS, () => site.world.relayChanges.length > 1)
  const [off, on] = site.world.relayChanges
  const heldMs = (on?.atMs ?? 0) - (off?.atMs ?? 0)
  assert(heldMs >= HOLD_MS - 1_000 && heldMs < HOLD_MS + 7_000, `held for ${heldMs} ms`)
}

async function strikeAt(site: Site, moment: Moment, strike: () => void): Promise<void> {
  await site.open()
  site.hang()
  await site.until(moment, 120_000, site.at(moment, strike))
}

/** Stories about turning outlets off and on. */
export const POWER_STORIES = {
  async 'only the leader cycles a dead host and raises its alerts'(site) {
    await site.open()
    await site.holding()
    await site.endsWell()
    assert.deepEqual(
      site.commands.map(({ by, op }) => `${by} ${op}`),
      ['a arm', 'a off', 'a on'],
    )
    assert.equal(site.a.fired('ProxmoxHostDown').length, 1)
    assert.deepEqual([...site.b.alerts, ...site.c.alerts], [])
  },
  async 'a successor ends the hold on time, although its clock is hours off'(site) {
    await site.open()
    await site.holding()
    site.a.kill()
    const next = await site.successor()
    assert.equal(next.state.hosts.pve1?.outage?.cycles, 1)
    assert(next.events.some(({ code }) => code === 'pair-failover'))
    await assertFullHold(site)
    await site.endsWell()
    assert.deepEqual(site.senders('on'), [next.name])
  },
  async 'a leader that dies as it sends an OFF has already recorded that OFF'(site) {
    await strikeAt(site, 'off-sent', () => site.a.kill())
    await site.until('the ON', 100_000, () => site.outlet().on)
    await site.endsWell()
  },
  async 'an OFF that lands after the takeover is awaited, and not sent again'(site) {
    site.offLandsMs = SLOWEST_MS - 100
    await strikeAt(site, 'off-permitted', () => {
      site.a.machine.pause(false)
      site.etcd.depose()
      site.time.after(4_200, () => site.a.machine.resume())
    })
    await site.until(
      'the OFF',
      5_000,
      site.at('off-sent', (a) => a.kill()),
    )
    await assertFullHold(site)
    await site.endsWell()
  },
  async 'a machine that was paused before its OFF sends nothing when it wakes'(site) {
    await strikeAt(site, 'arm-sent', () => site.a.machine.pause(true))
    await site.until('the recovery', 200_000, () => site.world.hosts[0]?.state === 'up')
    site.a.etcdMs = 50
    site.a.machine.resume()
    await site.pass(5_000)
    await site.endsWell()
    assert.deepEqual(
      site.commands.filter(({ by }) => by === 'a').map(({ op }) => op),
      ['arm'],
    )
  },
  async 'a leader whose lease was revoked sends no OFF, even before anybody else leads'(site) {
    site.b.settings = { ...site.b.settings, observer: true }
    site.c.settings = { ...site.c.settings, observer: true }
    await strikeAt(site, 'arm-sent', () => site.etcd.depose())
    await site.pass(100)
    assert.deepEqual(site.senders('off'), [])
    assert.equal(site.a.breadcrumbs.files.size, 0)
  },
  async 'OFFs for two supplies that etcd has not allowed leave no pending ON'(site) {
    const levels = [['0', '1'].map((outlet) => ({ device: 'strip', outlet }))]
    site.policy = { ...site.policy, hosts: site.policy.hosts.slice(0, 1).map((host) => ({ ...host, levels })) }
    await strikeAt(site, 'arm-sent', () => site.at('arm-sent', (a) => a.cutFrom.add('etcd')))
    await site.until('the breadcrumb', 1_000, () => site.a.breadcrumbs.files.size > 0)
    await site.until('the end of the term', 20_000, () => site.a.role === 'detached')
    assert.equal(site.a.breadcrumbs.files.size, 0)
  },
  async 'a process that was stopped after etcd permitted an OFF lets the permit expire'(site) {
    await strikeAt(site, 'off-permitted', () => site.a.machine.pause(false))
    await site.pass(40_000)
    await site.endsWell()
    assert(!site.senders('off').includes('a'))
  },
  async 'an OFF that cannot be prevented, from a machine paused after etcd permitted it, is undone'(site) {
    await strikeAt(site, 'off-permitted', () => site.a.machine.pause(true))
    await site.until('the recovery', 400_000, () => site.world.hosts[0]?.state === 'up')
    site.a.cutFrom.add('etcd')
    site.a.machine.resume()
    await site.until(
      'the leader to blame a person',
      20_000,
      () => site.leader?.state.outlets['strip/0']?.manuallyOffSince !== undefined,
    )
    site.heal()
    await site.until('the ON', 10_000, () => site.outlet().on)
  },
  async 'a machine that was paused before its ON does not turn on an outlet that an operator has turned off since'(
    site,
  ) {
    await site.open()
    await site.holding()
    await site.until('the end of the hold', HOLD_MS, () =>
      site.a.events.some(({ code }) => code === 'outlets-turning-on'),
    )
    await site.pass(100)
    site.a.machine.pause(true)
    await site.pass(90_000)
    assert((await site.leader?.order(OFF))?.ok)
    await site.pass(5_000)
    site.a.etcdMs = 50
    site.a.machine.resume()
    await site.pass(20_000)
    assert(!site.outlet().on)
    assert.equal(site.a.breadcrumbs.files.size, 0)
  },
  async 'an isolated leader sends its pending ON once and on time, and no new OFF starts on that outlet before'(site) {
    await site.open()
    await site.holding()
    site.a.cutFrom.add('etcd')
    const next = await site.successor()
    assert.equal((await next.order(OFF)).code, 'former-leader')
    site.b.kill()
    site.c.kill()
    await assertFullHold(site)
    await site.pass(500)
    applyLabAction(site.world, { kind: 'person-switches', strip: 'strip', outlet: 0, on: false })
    await site.pass(20_000)
    site.a.kill()
    site.a.start()
    await site.pass(20_000)
    assert.deepEqual(site.senders('on'), ['a'])
  },
  async 'a cycle that ended while etcd was gone is not repeated when it is back'(site) {
    await strikeAt(site, 'off-sent', () => (site.etcd.isDown = true))
    await assertFullHold(site)
    await site.endsWell()
  },
  async 'a successor that is isolated in turn sends the ON that it inherited'(site) {
    await site.open()
    await site.holding()
    site.a.kill()
    await site.successor()
    site.etcd.isDown = true
    await assertFullHold(site)
  },
  async 'a former leader that is stopped without etcd turns the outlet on first'(site) {
    await site.open()
    await site.holding()
    site.etcd.isDown = true
    await site.pass(20_000)
    await site.a.stop()
    assert(site.outlet().on)
  },
  async 'if the leader and etcd are gone, the other instances alert a person about the outlet'(site) {
    await site.open()
    await site.holding()
    site.a.kill()
    site.etcd.isDown = true
    await site.until('the alert', 200_000, () => site.b.fired('ProxmoxOutletNotOn').length > 0)
    site.a.machine.reboot()
    site.a.start()
    await site.until('the ON', 10_000, () => site.outlet().on)
  },
  async 'a host that answers another instance is not cut'(site) {
    site.c.settings = { ...site.c.settings, observer: true }
    await site.open()
    site.a.cutFrom.add('pve1')
    site.b.cutFrom.add('pve1')
    await site.pass(40_000)
    assert.deepEqual(site.a.guards('pve1'), ['seen-elsewhere'])
    assert.deepEqual(site.commands, [])
  },
  async 'without a witness the leader waits, and then decides alone'(site) {
    await site.open()
    site.b.kill()
    site.c.cutFrom.add('reference:gateway')
    site.hang()
    await site.pass(ALONE_MS)
    assert.deepEqual([site.a.guards('pve1'), site.commands], [['alone'], []])
    await site.until('the OFF', 30_000, () => !site.outlet().on)
    await site.until('the alert', 60_000, () => site.a.fired('WatchdogPairDegraded').length > 0)
    assert.equal(
      site.a.fired('WatchdogPairDegraded')[0]?.annotations.description,
      'b is not responding. c cannot reach any reference target.',
    )
  },
  async 'with whenAlone: hold the leader waits for a witness'(site) {
    site.a.settings = { ...site.a.settings, whenAlone: 'hold', aloneForMs: 0 }
    site.a.start()
    site.hang()
    await site.pass(60_000)
    assert.deepEqual(site.a.guards('pve1'), ['alone'])
    await site.endsWell()
  },
  async 'a leader that cannot reach the strip hands over, although no instance can reach another device'(site) {
    const dead = { name: 'bmc', driver: 'simulated', slowestCommandMs: SLOWEST_MS, outlets: [] }
    site.policy = { ...site.policy, devices: [...site.policy.devices, dead] }
    await site.open()
    site.a.cutFrom.add('strip')
    site.hang()
    await site.until('the OFF', 90_000, () => !site.outlet().on)
  },
} satisfies Record<string, Story>
