import assert from 'node:assert/strict'
import { HEAD_KEY, LEADER_KEY, MEMBERS_KEY_PREFIX } from '../../../src/core/pair/records.ts'
import { sendRelayCommand } from '../../../src/lab/world/index.ts'
import { buildManyOldRows, readRecordedEtcd } from '../../support/core/recorded-etcd.ts'
import { LEASE_MS } from './etcd-model.ts'
import { ALONE_MS, Site, type Story } from './site.ts'

const CYCLING = readRecordedEtcd('schema-4-abb7c6a/etcd-cycling.json')
const OLD_MEMBER = JSON.parse([...CYCLING.leased].find(([key]) => key.startsWith(MEMBERS_KEY_PREFIX))?.[1] ?? '')
/** The outlet of pve3, which is off in the recording. */
const OUTLET = '2'

const readHead = (site: Site) => JSON.parse(site.etcd.read([HEAD_KEY]).entries.get(HEAD_KEY) ?? '{}')

/** Fills etcd as 0.10.0 did during a power cycle, and turns that outlet off. */
function restoreCycle(site: Site): void {
  for (const [key, text] of [...CYCLING.lasting, ...buildManyOldRows()])
    site.etcd.write({ expect: {}, put: [[key, text.replace('"deviceId":"strip"', '"deviceId":"ID"')]] })
  sendRelayCommand(site.world, site.outlet(OUTLET), false, {})
}

/** Keeps the lease and the member record of an instance of 0.10.0 alive, as it does even if it cannot read etcd. */
function startOldInstance(site: Site, changes: object = {}) {
  const { etcd, time } = site
  const granted = etcd.grant()
  assert(granted.ok)
  const { lease } = granted
  let isRunning = true
  const renew = () => {
    if (isRunning && etcd.renew(lease).isAlive) time.after(1_000, renew)
  }
  renew()
  const member = JSON.stringify({ ...OLD_MEMBER, name: 'old', ...changes })
  etcd.write({ expect: {}, put: [[`${MEMBERS_KEY_PREFIX}${lease}`, member]], lease })
  const leader = JSON.stringify({ name: 'old', lease })
  return {
    campaign: () => etcd.write({ expect: { [LEADER_KEY]: undefined }, put: [[LEADER_KEY, leader]], lease }),
    kill: () => (isRunning = false),
    stop: () => etcd.revoke(lease),
  }
}

/** Kills the first leader after this many of its transactions, and returns the format that it has left. */
async function interruptConversion(site: Site, transactions: number): Promise<number> {
  restoreCycle(site)
  const lastCount = readHead(site).count + transactions
  let format = 0
  const strike = () =>
    site.at('written', () => {
      if (readHead(site).count < lastCount) return strike()
      format = readHead(site).format
      site.a.kill()
    })
  strike()
  site.a.start()
  await site.until('the interruption', 10_000, () => !site.a.isRunning)
  site.b.start()
  await site.until('the ON', 60_000, () => site.outlet(OUTLET).on)
  assert.deepEqual([site.senders('on'), site.senders('off')], [['b'], []])
  assert.equal(site.b.state.meta.meta?.forcedDryRun, undefined)
  assert.equal(Object.keys(site.b.state.hosts).length, 253)
  assert.equal(site.etcd.read(['rows/']).entries.size, 0)
  return format
}

/** Stories about the upgrade from 0.10.0, whose rows have format 1. */
export const UPGRADE_STORIES = {
  async 'a new instance follows a leader of 0.10.0, and turns on what that one left off'(site) {
    restoreCycle(site)
    const old = startOldInstance(site)
    old.campaign()
    site.a.start()
    await site.pass(2 * LEASE_MS)
    assert.deepEqual([site.a.role, site.a.state.operations['plan-3']?.phase], ['follower', 'holding'])
    assert.deepEqual([readHead(site).format, site.commands], [1, []])
    old.kill()
    await site.until('the ON', 2 * LEASE_MS, () => site.outlet(OUTLET).on)
    assert.deepEqual([readHead(site).format, site.a.state.hosts.pve3?.cycleTimes.length], [2, 1])
  },
  async 'an outlet that 0.10.0 left off is turned on if the first new leader dies at any transaction'({ program }) {
    const formats: number[] = []
    for (const transactions of [0, 1, 2, 3, 4, 5, 6])
      formats.push(await interruptConversion(new Site(program), transactions))
    assert.deepEqual(formats, [1, 1, 1, 2, 2, 2, 2])
  },
  async 'an older instance gets the time to take over, even if it waits for a healthier one'(site) {
    restoreCycle(site)
    const old = startOldInstance(site)
    site.a.start()
    await site.pass(LEASE_MS / 3 + 2_000)
    old.campaign()
    await site.pass(LEASE_MS)
    assert.deepEqual([site.etcd.leader, site.a.role, readHead(site).format], ['old', 'follower', 1])
    old.stop()
    await site.until('the takeover', 2_000, () => site.leader === site.a)
  },
  async 'a new instance takes over within a lease if the older one does not'(site) {
    restoreCycle(site)
    startOldInstance(site)
    site.a.start()
    await site.until('the takeover', LEASE_MS, () => site.leader === site.a)
    await site.until('the ON', 60_000, () => site.outlet(OUTLET).on)
  },
  async 'a new instance does not wait for an older one that only observes or is less healthy'(site) {
    restoreCycle(site)
    startOldInstance(site, { name: 'observer', observer: true })
    startOldInstance(site, { problems: ['cannot reach strip'] })
    site.a.start()
    await site.until('the takeover', 2_000, () => site.leader === site.a)
  },
  async 'nothing is cut until the last older instance has gone'(site) {
    await site.open()
    const old = startOldInstance(site)
    await site.pass(2_000)
    const cycle = { order: 'switch', by: 'anna', target: 'pve2', goal: 'cycle', reason: '', protected: false } as const
    assert.equal((await site.a.order(cycle)).code, 'older-instance')
    site.hang()
    await site.pass(2 * ALONE_MS)
    assert.deepEqual([site.a.guards('pve1'), site.commands], [['older-instance'], []])
    old.stop()
    await site.until('the OFF', 30_000, () => !site.outlet().on)
    await site.endsWell()
  },
} satisfies Record<string, Story>
