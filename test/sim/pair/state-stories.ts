import assert from 'node:assert/strict'
import { HEAD_KEY, ROWS_KEY_PREFIX } from '../../../src/core/pair/records.ts'
import { EMPTY_SNAPSHOT } from '../../../src/core/state/initial.ts'
import type { Instance } from './instance.ts'
import type { Story } from './site.ts'

const PAUSE = { order: 'pause', by: 'anna', target: '*', reason: 'test' } as const
const RESUME = { order: 'resume', by: 'anna', target: '*' } as const
const MAINTENANCE = { order: 'maintenance', by: 'anna', host: 'pve1', forMs: 80_000, reason: 'test' } as const

const requests = ({ state }: Instance) => Object.keys(state.requests).length
const doubt = (instance?: Instance) => instance?.state.meta.meta?.forcedDryRun ?? ''
/** These hosts are not configured, so their rows are kept only for the doubt about their mapping. */
const MANY = Object.fromEntries(
  Array.from({ length: 350 }, (_, at) => [
    `h${at}`,
    { host: `h${at}`, cycleTimes: [], mappingDoubt: 'It did not come back.' },
  ]),
)

/** Stories about replicated rows, leadership, and etcd itself. */
export const STATE_STORIES = {
  async 'an acknowledged request outlives two leaders, and ends on time'(site) {
    await site.open()
    assert.deepEqual(await site.b.order(PAUSE), {
      ok: false,
      code: 'not-leader',
      sentence: 'b is not the leader. Send the request to a.',
      operation: undefined,
    })
    assert((await site.a.order(MAINTENANCE)).ok)
    const endMs = site.time.nowMs + MAINTENANCE.forMs
    site.a.kill()
    const second = await site.successor()
    await site.pass(2_000)
    second.kill()
    const third = await site.successor(second)
    await site.pass(endMs - site.time.nowMs - 1_000)
    assert.equal(requests(third), 1)
    await site.until('the end of the maintenance', 5_000, () => requests(third) === 0)
  },
  async 'after all machines have rebooted, the time that they were off counts'(site) {
    await site.open()
    await site.a.order(MAINTENANCE)
    await site.pass(2_000)
    for (const instance of site.all) instance.kill()
    await site.pass(60_000)
    site.c.machine.reboot()
    site.c.start()
    await site.pass(15_000)
    assert.deepEqual([site.c.role, requests(site.c)], ['leader', 1])
    await site.until('the end of the maintenance', 6_000, () => requests(site.c) === 0)
  },
  async 'changes that a leader could not replicate are discarded'(site) {
    await site.open()
    site.a.cutFrom.add('etcd')
    assert.equal((await site.a.order(PAUSE)).code, 'not-copied')
    await site.successor()
    site.heal()
    await site.pass(6_000)
    assert.deepEqual([site.a.role, ...site.all.map(requests)], ['follower', 0, 0, 0])
  },
  async 'an abandoned transaction cannot be applied after a later one'(site) {
    await site.open()
    site.a.strayMs = 6_000
    await site.a.order(PAUSE)
    assert((await site.a.order(RESUME)).ok)
    await site.pass(5_000)
    assert.equal(site.etcd.read([`${ROWS_KEY_PREFIX}requests/`]).entries.size, 0)
  },
  async 'a leader stays the leader if the response to a transaction is lost'(site) {
    await site.open()
    site.a.strayMs = 1
    await site.a.order(PAUSE)
    await site.pass(4_000)
    assert.deepEqual([site.a.state.meta.meta?.epoch, site.a.role, requests(site.b)], [1, 'leader', 1])
  },
  async 'all rows are replicated even if they do not fit into one transaction'(site) {
    site.a.disk = { ...EMPTY_SNAPSHOT, hosts: MANY }
    await site.open()
    for (const [name, row] of Object.entries(MANY)) assert.deepEqual(site.b.disk.hosts[name], row)
  },
  async 'a partly filled etcd is not trusted'(site) {
    site.a.disk = { ...EMPTY_SNAPSHOT, hosts: MANY }
    site.at('written', () => site.at('written', (a) => a.kill()))
    await site.open()
    assert.match(doubt(await site.successor()), /partly written/)
  },
  async 'without etcd nothing is cut, no budget is spent, and both etcd and the dead host are reported'(site) {
    await site.open()
    site.hang()
    await site.until('the verdict', 20_000, () => site.a.state.liveHosts.pve1?.failures === 1)
    site.etcd.isDown = true
    await site.until('the alert', 10_000, () => site.a.fired('WatchdogEtcdUnavailable').length === 1)
    await site.pass(3_000)
    assert(site.a.guards('pve1').includes('not-leader'))
    await site.pass(10_000)
    assert.deepEqual(
      site.all.map(({ role }) => role),
      ['detached', 'detached', 'detached'],
    )
    await site.until('the alert', 60_000, () => site.b.fired('ProxmoxHostDown').length === 1)
    assert.deepEqual(site.commands, [])
    await site.endsWell()
    assert.equal(site.leader?.state.hosts.pve1?.cycleTimes.length, 1)
  },
  async 'a restored etcd is refilled from a copy, and a person has to check it'(site) {
    await site.open()
    const restore = site.etcd.backUp()
    await site.holding()
    restore()
    await site.until('the ON', 90_000, () => site.outlet().on)
    assert.match(doubt(site.leader), /restored from a backup/)
    assert.equal(site.leader?.fired('WatchdogDryRunForced').length, 1)
    assert.deepEqual(
      site.all.map(({ state }) => state.hosts.pve1?.outage?.cycles),
      [1, 1, 1],
    )
    await site.endsWell()
  },
  async 'a new instance that leads a restored etcd learns that from the others'(site) {
    site.a.start()
    await site.pass(5_000)
    const restore = site.etcd.backUp()
    for (let count = 0; count < 20; count += 1) await site.a.order(PAUSE)
    await site.a.stop()
    restore()
    site.b.start()
    await site.successor()
    site.a.start()
    await site.pass(5_000)
    assert.match(doubt(site.a), /a has seen changes/)
    assert.equal(site.b.fired('WatchdogDryRunForced').length, 1)
  },
  async 'a leader that stops hands over at once, but never to an observer'(site) {
    site.b.settings = { ...site.b.settings, observer: true }
    await site.open()
    await site.a.stop()
    await site.pass(1_500)
    assert.equal(site.leader, site.c)
    await site.c.stop()
    await site.pass(5_000)
    assert.equal(site.etcd.leader, undefined)
  },
  async 'frequent leader changes raise an alert'(site) {
    await site.open()
    const alerts = () => site.all.flatMap((instance) => instance.fired('WatchdogPairFlapping')).length
    for (const expected of [0, 0, 0, 1]) {
      site.etcd.depose()
      await site.pass(5_000)
      assert.equal(alerts(), expected)
    }
  },
  async 'an older version names the newer one, and leaves its rows alone'(site) {
    site.a.about = { version: '2.0.0', settings: {} }
    await site.open()
    assert.match(site.b.pair.status().mismatch ?? '', /a runs version 2.0.0, but b runs 1.0.0/)
    const newer = JSON.stringify({ host: 'pve1', cycleTimes: [], colour: 'red' })
    site.etcd.write({
      expect: {},
      put: [
        [`${ROWS_KEY_PREFIX}later/x`, '{}'],
        [`${ROWS_KEY_PREFIX}hosts/pve1`, newer],
      ],
    })
    await site.a.stop()
    await site.holding()
    const { entries } = site.etcd.read([ROWS_KEY_PREFIX])
    assert.equal(entries.get(`${ROWS_KEY_PREFIX}later/x`), '{}')
    assert.match(entries.get(`${ROWS_KEY_PREFIX}hosts/pve1`) ?? '', /"colour":"red".*"cycles":1/)
  },
  async 'no instance leads if etcd holds a newer format or the keys of another program'(site) {
    site.a.start()
    for (const [text, said] of [
      ['{"format":3}', /Upgrade this instance/],
      ['blue', /Choose another prefix/],
    ] as const) {
      site.etcd.write({ expect: {}, put: [[HEAD_KEY, text]] })
      await site.pass(3_000)
      assert.match(site.a.pair.status().etcdError ?? '', said)
      assert.deepEqual([...site.etcd.read(['']).entries], [[HEAD_KEY, text]])
    }
  },
  async 'a row that cannot be used suspends automatic switching'(site) {
    await site.open()
    site.etcd.write({ expect: {}, put: [[`${ROWS_KEY_PREFIX}hosts/pve1`, '{"host":']] })
    await site.a.stop()
    assert.match(doubt(await site.successor()), /state\/hosts\/pve1 is unreadable/)
  },
} satisfies Record<string, Story>
