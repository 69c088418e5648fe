import { expect, test } from 'vitest'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { MINUTE } from '../../setup.ts'
import { connectBackupServers } from '../backup-server.ts'
import { openSite } from '../open-faults/known-failure.ts'

async function open(spec, prepare = undefined) {
  const audience = new Audience()
  const night = await openSite(spec, prepare, audience)
  const posts = (pattern = /./) => audience.on('slack', 'post').filter(({ text }) => pattern.test(text))
  return { ...night, audience, posts, rings: () => posts(/^\S+ CRITICAL/).map(({ text }) => text) }
}

/** Returns a node whose mirror has rung for its disk sdb. */
async function openDegradedMirror(furtherDisks) {
  const night = await open({ nodes: '1' }, ({ cluster: { nodes } }) => {
    const { disks } = nodes[0].health
    for (const name of furtherDisks) disks.push({ ...disks.at(-1), name })
  })
  const failDisk = (disk) => night.site.act({ kind: 'disk-fail', host: 'pve1', disk })
  failDisk('sdb')
  await night.wait(8)
  return { ...night, failDisk }
}

test('a second failing disk rings once, and its pool gets a warning', async () => {
  const { failDisk, wait, rings, posts } = await openDegradedMirror(['sdc'])
  failDisk('sda')
  await wait(7)
  expect(rings().slice(1)).toEqual([expect.stringContaining('Disk sda on pve1 is failing')])
  expect(posts(/WARNING.*Worse than before: ZFS pool tank/s)).toHaveLength(1)
})

test('a pool that loses a second disk rings, and the later report of smartd gets a warning', async () => {
  const { site, failDisk, wait, rings, posts } = await openDegradedMirror(['sdc'])
  site.cluster.nodes[0].health.disks.find(({ name }) => name === 'sda').condition = 'failed'
  await wait(6)
  failDisk('sda')
  await wait(2)
  expect(rings().slice(1)).toEqual([expect.stringContaining('Worse than before: ZFS pool tank')])
  expect(posts(/WARNING Disk sda on pve1 is failing/)).toHaveLength(1)
})

test('a pool that loses a third disk rings although the second has just rung', async () => {
  const { site, failDisk, wait, rings } = await openDegradedMirror(['sdc', 'sdd'])
  failDisk('sda')
  await wait(7)
  site.cluster.nodes[0].health.disks.find(({ name }) => name === 'sdc').condition = 'failed'
  await wait(6)
  expect(rings().slice(1)).toEqual([expect.stringContaining('Disk sda'), expect.stringContaining('Worse than before')])
})

test('a second failing disk rings just after its pool has, if the pool has not lost it', async () => {
  const { site, wait, rings } = await open({ nodes: '1' })
  const { world, cluster } = site
  const [node] = cluster.nodes
  for (const disk of node.health.disks) disk.condition = { sda: 'errors', sdb: 'failed' }[disk.name] ?? 'ok'
  await wait(6)
  const line = 'Device: /dev/sda [SAT], FAILED SMART self-check. BACK UP DATA NOW!'
  site.atThisMoment(() => appendJournal(world, cluster, node, 'smartd', line))
  await wait(2)
  expect(rings()).toEqual([expect.stringContaining('ZFS pool tank'), expect.stringContaining('Disk sda')])
})

test('a pool that stops rings although its last disk has just rung', async () => {
  const { failDisk, wait, rings } = await openDegradedMirror([])
  failDisk('sda')
  await wait(7)
  expect(rings().slice(1)).toEqual([expect.stringContaining('Disk sda'), expect.stringContaining('is SUSPENDED')])
})

async function openBackupServer(storage) {
  const faults = new Set()
  const night = await open({ nodes: '1' }, (site) => {
    const { storages, backupJobs } = site.cluster
    storages.push({ ...storages[0], name: 'pbs', type: 'pbs', content: 'backup', shared: true })
    backupJobs.push({ id: 'nightly', schedule: '03:00', storage: 'pbs' })
    const token = { id: 'watchdog@pbs!lab', secret: { env: 'TOKEN' } }
    site.watchdog.sections = { pbs: [{ name: 'vault', url: 'https://192.0.2.240', token, storages: ['pbs'] }] }
    connectBackupServers(site, { vault: { storage, faults } })
  })
  faults.add('verify-fail')
  return { ...night, faults }
}

deepTest('a failed verify job shares the post about the backup that it found damaged', async () => {
  const { wait, posts } = await openBackupServer('pbs')
  await wait(18)
  expect(posts(/damaged|Verify job/).map(({ text }) => text)).toEqual([
    expect.stringMatching(/WARNING A backup of guest \d+ on vault is damaged.*Verify job v-daily on vault failed/s),
  ])
})

deepTest('a failed verify job is posted by itself if no backup of a guest is damaged', async () => {
  const { wait, posts } = await openBackupServer('elsewhere')
  await wait(18)
  expect(posts(/damaged|Verify job/).map(({ text }) => text)).toEqual([expect.stringContaining('WARNING Verify job')])
})

deepTest('a failed verify job is posted although its server goes off before the snapshots are read', async () => {
  const { faults, wait, posts } = await openBackupServer('pbs')
  await wait(4)
  faults.add('off')
  await wait(14)
  expect(posts(/damaged|Verify job/).map(({ text }) => text)).toEqual([expect.stringContaining('Verify job')])
})

/** Hangs two nodes at once, of which pve4 is silenced and never boots again. */
async function hangBesideSilencedHost(otherBootMs = undefined) {
  const night = await open({ nodes: '5' })
  const { site } = night
  const [, , , silenced, other] = site.world.hosts
  for (const matcher of ['host=pve4', 'node=pve4'])
    site.watchdog.daemon.alerting.createSilence({ matchers: [matcher], forMs: 18 * MINUTE, by: 'anna', comment: '' })
  silenced.bootMs = 60 * MINUTE
  other.bootMs = otherBootMs ?? other.bootMs
  for (const { name } of [silenced, other]) site.act({ kind: 'hang', host: name })
  await night.wait(17.5)
  return night
}

test('a silenced host that failed with another rings only when its silence ends', async () => {
  const { wait, rings } = await hangBesideSilencedHost()
  expect(rings()).toEqual([])
  await wait(2)
  expect(rings()).toEqual([expect.stringContaining('pve4')])
})

test('a host that stays down rings although it failed with a silenced one', async () => {
  const { rings } = await hangBesideSilencedHost(60 * MINUTE)
  expect(rings()).toEqual([expect.stringContaining('pve5')])
})

/** Returns a pair whose leader has a machine of its own. The follower runs on pve3. */
async function openPair(spec = {}) {
  const night = await open({ watchdog: 'pair', on: { watchdog: 'pve3' }, ...spec }, ({ watchdog }) =>
    watchdog.kill(MINUTE),
  )
  return { ...night, leader: night.site.watchdogs[1] }
}

deepTest('a new leader does not take a power cycle that an operator has ordered for an unexpected reboot', async () => {
  const { site, leader, wait, cuts, posts } = await openPair()
  const order = {
    order: 'switch',
    target: 'pve2',
    goal: 'cycle',
    holdMs: 30_000,
    protected: false,
    reason: '',
    by: 'anna',
  }
  void site.ask('outlets cycle pve2', (daemon) => daemon.order(order), leader)
  expect(await wait(8, () => posts(/DONE pve2/).length > 0)).toBe(true)
  leader.kill(60 * MINUTE)
  await wait(1.5)
  expect([cuts(), site.watchdog.daemon.state().liveRound.now.pair.role]).toEqual([['pve2'], 'leader'])
  expect(posts(/unexpected/)).toEqual([])
})

deepTest.each([
  ['while it boots, and is back before it', 'booting', 1],
  ['just as it is back', 'up', 3],
])('the return of a host is posted once if the leader dies %s', async (_, state, minutes) => {
  const { site, leader, wait, cuts, stateOf, posts, rings, audience } = await openPair()
  site.act({ kind: 'hang', host: 'pve2' })
  await wait(9, () => cuts().length > 0 && stateOf('pve2') === state)
  leader.kill(minutes * MINUTE)
  await wait(4.5)
  expect([posts(/pve2 is back/).length, posts(/unexpected/), rings()]).toEqual([1, [], []])
  expect(audience.screen('discord')[0].text).toContain('Another watchdog instance has taken this problem over')
  expect(audience.screen('discord').filter(({ message }) => message.status === 'firing')).toEqual([])
})

deepTest('a new leader that restarts still posts the summary that has waited for the end of quiet hours', async () => {
  const { site, leader, wait, cuts, stateOf, posts } = await openPair({ quietMinutes: 14 })
  site.act({ kind: 'hang', host: 'pve2' })
  await wait(9, () => cuts().length > 0 && stateOf('pve2') === 'booting')
  leader.kill(60 * MINUTE)
  await wait(4.5)
  expect(posts(/pve2 is back/)).toEqual([])
  site.watchdog.kill(5_000)
  await wait(6)
  expect(posts(/pve2 is back/)).toHaveLength(1)
})
