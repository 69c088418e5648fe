import { gunzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'

/** Lets `change` rewrite the data of each reply from Proxmox, for the faults that the lab cannot play. */
function changeReplies({ api }, change) {
  const serve = api.serve.bind(api)
  api.serve = (node, request, response, isResponding) => {
    const path = request.url.replace(/^\/api2\/json|\?.*$/g, '')
    if (!/zfs|\/status$|resources$|storage$/.test(path)) return serve(node, request, response, isResponding)
    let isPacked = false
    const writeHead = (status, reason, headers) => {
      isPacked = 'Content-Encoding' in headers
      response.writeHead(status, reason, {})
    }
    const end = (bytes) => {
      const { data } = JSON.parse(String(isPacked ? gunzipSync(bytes) : bytes))
      response.end(Buffer.from(JSON.stringify({ data: data && change(path, data) })))
    }
    return serve(node, request, { ...response, writeHead, end }, isResponding)
  }
}

async function open(change = (_path, data) => data, spec = { nodes: '1' }) {
  const audience = new Audience()
  const { site, wait } = await openSite(spec, (site) => changeReplies(site, change), audience)
  const posts = () => audience.on('slack', 'post').filter(({ text }) => !/not backed up|updates to install/.test(text))
  return {
    ...{ site, wait },
    texts: () => posts().map(({ text }) => text),
    levels: () => posts().map(({ text }) => text.split(/\s/)[1]),
  }
}

/** `mirror.disks` changes the two members of the pool `tank`, and `mirror.pool` its other fields. */
async function openMirror() {
  const mirror = { disks: [{}, {}], pool: {} }
  const getState = () => (mirror.disks.some(({ state }) => state !== undefined) ? 'DEGRADED' : 'ONLINE')
  const changeMember = (entry, index = 0) =>
    entry.leaf === 1
      ? { ...entry, ...mirror.disks[index] }
      : { ...entry, state: getState(), children: entry.children.map(changeMember) }
  const night = await open((path, data) => {
    if (path.endsWith('/disks/zfs')) return data.map((pool) => ({ ...pool, health: getState() }))
    return path.endsWith('/disks/zfs/tank') ? { ...changeMember(data), ...mirror.pool } : data
  })
  return { ...night, mirror }
}

test('each disk of a mirror rings once, and the second does not end the problem of the first', async () => {
  const { mirror, wait, texts, levels } = await openMirror()
  mirror.disks[1] = { state: 'FAULTED' }
  await wait(7)
  mirror.disks[0] = { state: 'DEGRADED' }
  await wait(10)
  expect(levels()).toEqual(['CRITICAL', 'CRITICAL'])
  expect(texts().join()).not.toContain('resolved')
})

test('a disk that its owner takes offline does not ring, but errors on the other one do', async () => {
  const { mirror, wait, levels } = await openMirror()
  mirror.disks[1] = { state: 'OFFLINE' }
  await wait(7)
  expect(levels()).toEqual(['WARNING'])
  mirror.disks[0] = { cksum: 2 }
  await wait(7)
  expect(levels().filter((level) => level === 'CRITICAL')).toHaveLength(1)
})

deepTest('a disk that has rung does not ring again when its owner takes it offline and pulls it', async () => {
  const { mirror, wait, levels } = await openMirror()
  for (const state of ['FAULTED', 'OFFLINE', 'UNAVAIL']) {
    mirror.disks[1] = { state }
    await wait(7)
  }
  expect(levels().filter((level) => level === 'CRITICAL')).toHaveLength(1)
})

deepTest('a disk that is offline on purpose does not ring when its pool cannot be read for a while', async () => {
  const { mirror, wait, levels } = await openMirror()
  mirror.disks[1] = { state: 'OFFLINE' }
  await wait(7)
  mirror.pool = { state: null }
  await wait(5)
  expect(levels()).not.toContain('CRITICAL')
})

deepTest('a further check of Ceph is posted, and does not ring although Ceph reports an error', async () => {
  const check = { severity: 'HEALTH_ERR', summary: { message: 'is reported', count: 1 }, muted: false }
  const checks = { OSD_SCRUB_ERRORS: check }
  const change = (path, data) => (path.endsWith('ceph/status') ? { health: { status: 'HEALTH_ERR', checks } } : data)
  const { wait, texts } = await open(change, { nodes: '3', storage: 'ceph 3/2' })
  await wait(8)
  checks.OSD_NEARFULL = check
  await wait(8)
  expect(texts().filter((text) => text.includes('OSD_SCRUB_ERRORS'))).toEqual([
    expect.stringContaining('CRITICAL'),
    expect.stringMatching(/WARNING.*OSD_NEARFULL/s),
  ])
})

deepTest('damaged data in a pool that had repaired errors is posted, and does not ring', async () => {
  const { mirror, wait, texts, levels } = await openMirror()
  mirror.disks[1] = { cksum: 2 }
  await wait(7)
  mirror.pool = { errors: "3 data errors, use '-v' for a list" }
  await wait(12)
  expect(levels()).toEqual(['WARNING', 'WARNING'])
  expect(texts().map((text) => /No data is damaged|3 data errors/.exec(text)?.[0])).toEqual([
    'No data is damaged',
    '3 data errors',
  ])
})

deepTest('bad sectors are posted again when they have doubled', async () => {
  const { site, wait, texts } = await open()
  for (const count of [8, 15, 16, 31]) {
    const line = `Device: /dev/sda [SAT], ${count} Currently unreadable (pending) sectors`
    site.atThisMoment(() => appendJournal(site.world, site.cluster, site.cluster.nodes[0], 'smartd', line))
    await wait(3)
  }
  expect(texts().map((text) => /(\d+) Currently/.exec(text)?.[1])).toEqual(['8', '16'])
})

test('a root disk without space rings once, in the problem of its storage, and is not called nearly full', async () => {
  let usedRatio = 0.94
  const fill = (row) =>
    row.storage === 'local' ? { ...row, disk: row.maxdisk * usedRatio, used: row.total * usedRatio } : row
  const { site, wait, texts, levels } = await open((path, data) => {
    if (path === '/cluster/resources' || path === '/nodes/pve1/storage') return data.map(fill)
    if (path !== '/nodes/pve1/status') return data
    const { total } = data.rootfs
    return { ...data, rootfs: { total, used: total * usedRatio, avail: total * (1 - usedRatio) } }
  })
  await wait(8)
  usedRatio = 0.9999
  await wait(18)
  expect(levels()).toEqual(['WARNING', 'WARNING', 'CRITICAL'])
  expect(texts().at(-1)).toMatch(/^\S+ CRITICAL The root disk of pve1 is full/)
  expect(texts().at(-1)).not.toContain('nearly full')
  const titles = site.watchdog.daemon.alerting.list({ status: 'firing', limit: 99 }).map((a) => a.annotations.summary)
  expect(titles).toContainEqual(expect.stringMatching(/^Storage .*local.* is full$/))
  expect(titles.join()).not.toContain('nearly full')
})
