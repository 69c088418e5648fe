import { expect, test } from 'vitest'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { Wires } from '../wires.ts'

const BACKUP_SHARE = { name: 'dumps', type: 'nfs', content: 'backup', shared: true, path: '/mnt/pve/dumps' }

async function open(spec = {}, prepare = undefined) {
  const audience = new Audience()
  const { site, wait } = await openSite({ nodes: '1', ...spec }, prepare, audience)
  const isAboutSetUp = ({ message }) => /^Pve(Updates|GuestNotBackedUp)/.test(message.alerts[0]?.labels.alertname)
  const posts = () => audience.on('slack', 'post').filter((post) => !isAboutSetUp(post))
  return {
    ...{ site, wait, posts },
    act: (kind, fields = {}) => expect(site.act({ kind, ...fields })).toBe(true),
    titles: () => posts().map(({ text }) => text.split('\n')[0].replace(/^\S+ /, '')),
    listFiring: () =>
      Object.values(site.watchdog.daemon.state().alerts).flatMap(({ name, state }) => (state === 'firing' ? name : [])),
  }
}

async function openWithShare(spec = {}, prepare = undefined) {
  const night = await open(spec, (site) => {
    site.cluster.storages.push({ ...site.cluster.storages[0], ...BACKUP_SHARE })
    prepare?.(site.cluster.guests.find(({ name }) => name === 'minecraft'))
  })
  const share = night.site.cluster.storages.at(-1)
  return { ...night, setAway: (isAway) => Object.assign(share, { serverHost: isAway ? 'nowhere' : undefined }) }
}

deepTest('a plug that is away for eight minutes fires its alert, and causes no post', async () => {
  const { act, wait, titles, listFiring } = await open()
  act('strip-offline', { strip: 'strip' })
  await wait(8)
  expect(listFiring()).toContain('PowerDeviceUnreachable')
  act('strip-online', { strip: 'strip' })
  await wait(6)
  expect(titles()).toEqual([])
})

test('a plug that stays away gets a warning, and its host rings with the reason once it hangs', async () => {
  const { site, act, wait, titles, posts } = await open()
  act('strip-offline', { strip: 'strip' })
  await wait(9.9)
  expect(titles()).toEqual([])
  await wait(3)
  expect(titles()).toEqual(['WARNING The power device strip is not responding'])
  expect(posts()[0].text).toContain('Its address may have changed')
  expect(site.watchdog.daemon.checkHealth()).toMatchObject({ isHealthy: true })
  act('hang', { host: 'pve1' })
  await wait(5)
  expect(posts().at(-1).text).toMatch(/CRITICAL.*pve1.*power device/s)
})

deepTest('plugs that are away together share one warning', async () => {
  const { site, act, wait, titles, posts } = await open({ nodes: '2', upses: 'two' })
  for (const { name } of site.world.strips) act('strip-offline', { strip: name })
  await wait(13)
  expect(titles()).toEqual(['WARNING 2 power devices are not responding'])
  for (const { name } of site.world.strips)
    expect(posts()[0].text).toContain(`The power device ${name} is not responding`)
})

deepTest('outlets that were counted from the wrong number share one warning', async () => {
  const { titles } = await open({ nodes: '3', mapping: 'counted from 1, named' })
  expect(titles()).toContain('WARNING 3 outlets have different names on their power devices')
})

deepTest.each([
  ['auto-off', 'CRITICAL', 0],
  ['locked', 'WARNING', 9],
])('an outlet with the fault %s is posted as %s', async (kind, label, minutes) => {
  const { wait, titles } = await open({}, (site) => {
    const strip = site.sockets.replace(Wires.prototype, 'strip', function (...args) {
      const device = strip.apply(this, args)
      const readAll = async () => {
        const { value } = await device.readAll()
        return { ok: true, value: value.map((outlet) => ({ ...outlet, faults: [{ kind, cause: 'it is set so' }] })) }
      }
      return { ...device, readAll }
    })
  })
  await wait(minutes)
  expect(titles()).toEqual([expect.stringMatching(`^${label} Outlet .* cannot be used to recover its host`)])
})

test('with `ring: critical`, an absent plug rings at once and fails the heartbeat', async () => {
  const { site, act, wait, titles } = await open({ ring: 'critical' })
  act('strip-offline', { strip: 'strip' })
  await wait(4)
  expect(titles()).toEqual(['CRITICAL The power device strip is not responding'])
  await wait(8)
  expect(site.watchdog.daemon.checkHealth().reasons).toEqual([expect.stringContaining('power device strip')])
})

deepTest('a share that no guest needs fires its alert, and gets one silent post after ten minutes', async () => {
  const { site, setAway, wait, titles, posts, listFiring } = await openWithShare()
  setAway(true)
  await wait(5)
  expect(listFiring()).toContain('PveStorageInactive')
  setAway(false)
  await wait(3)
  setAway(true)
  await wait(9.9)
  expect(titles()).toEqual([])
  await wait(2)
  // A new process does not know at first which storages the guests need.
  site.kill(0)
  await wait(2)
  expect(listFiring()).toContain('PveStorageInactive')
  expect(titles()).toEqual(['WARNING Storage dumps is not active'])
  expect(posts()[0].message.isSilent).toBe(true)
})

test.each([
  ['an ISO image', { devices: { ide2: 'dumps:iso/debian.iso,media=cdrom' } }],
  ['a folder', { type: 'lxc', id: 'lxc/103', devices: { mp0: '/mnt/pve/dumps/media,mp=/media' } }],
])('a share rings at once if a guest has %s there', async (_, fields) => {
  const { setAway, wait, titles } = await openWithShare({}, (guest) => Object.assign(guest, fields))
  setAway(true)
  await wait(4)
  expect(titles()).toEqual(['CRITICAL Storage dumps is not active'])
})

deepTest('a full storage is posted again whenever its free space has halved, also after a restart', async () => {
  const { site, wait, posts } = await open()
  const [storage] = site.cluster.storages
  const fill = (percent, minutes) => {
    storage.usedBytes = Math.ceil((storage.totalBytes * percent) / 100)
    return wait(minutes)
  }
  await fill(92, 7)
  await fill(95, 2)
  site.kill(0)
  for (const percent of [95, 96, 99, 100]) await fill(percent, 2)
  expect(posts().map(({ text }) => /WARNING.*is (\d+) % full/s.exec(text)?.[1])).toEqual(['92', '96', '99'])
})

test('a RAID rings for each member that it loses', async () => {
  const { site, wait, posts } = await open()
  const { world, cluster } = site
  for (const disk of ['sdb', 'sdc']) {
    const line = `md/raid:md0: Disk failure on ${disk}, disabling device.`
    site.atThisMoment(() => appendJournal(world, cluster, cluster.nodes[0], 'kernel', line))
    await wait(2)
  }
  expect(posts().map(({ text }) => /CRITICAL.*has lost (\w+) member/s.exec(text)?.[1])).toEqual(['a', '2'])
})

deepTest(
  'a lost internet connection in which a drill fails makes no sound afterwards, and the drill is repeated at once',
  async () => {
    const { site, wait, posts } = await open()
    site.network.isInternetDown = true
    void site.ask('a drill', (daemon) => daemon.alerting.drill(undefined))
    await wait(20)
    site.network.isInternetDown = false
    await wait(6)
    expect(posts().filter(({ message }) => !message.isSilent)).toEqual([])
    expect(posts().map(({ text }) => text)).toContainEqual(expect.stringContaining('The drill passed'))
    expect(site.watchdog.daemon.checkHealth().reasons).toEqual([])
  },
)

deepTest('a router that restarts three times in a day gets a warning afterwards, and never a ring', async () => {
  const { act, wait, posts } = await open()
  // The first two return between two rounds, just before a message is tried.
  for (const minutes of [2, 2, 3]) {
    act('gateway-down')
    await wait(minutes)
    act('gateway-up')
    await wait(7 - minutes)
  }
  const sounding = posts().filter(({ message }) => !message.isSilent)
  expect(sounding.map(({ text }) => text)).toEqual([expect.stringMatching(/^\S+ WARNING.*failure number 3/s)])
})

test.each([
  ['by day', undefined],
  ['in quiet hours', { from: '07:00', to: '12:00', timeZone: 'UTC' }],
])(
  'a watchdog that has lost its references %s, but can still post, rings a minute after a silent post',
  async (_, quietHours) => {
    const { site, wait, titles, posts } = await open({}, ({ surroundings }) => {
      const { configure } = surroundings
      surroundings.configure = (home) => {
        const configuration = configure(home)
        return { ...configuration, alerts: { ...configuration.alerts, quietHours } }
      }
    })
    site.network.hiddenFromFirstWatchdog.add(site.surroundings.gateway)
    await wait(4)
    expect(titles()).toEqual(['WARNING', 'CRITICAL'].map((label) => `${label} The watchdog has lost its network`))
    expect(posts().map(({ text }) => text.includes('Action required'))).toEqual([false, true])
  },
)

deepTest('the plugs of a hub whose guest was shut down are not said to have a new address', async () => {
  const { site, act, wait, posts } = await open({ hub: 'guest' })
  const hub = site.cluster.guests.find(({ name }) => name === 'hass')
  act('guest-shutdown', { guest: hub.id })
  await wait(13)
  expect(posts().at(-1).text).toMatch(/WARNING The power device .*Its hub is guest hass .*, which is stopped/s)
})

deepTest('the reboot of the node that runs an unwatched name server makes no sound', async () => {
  const { site, act, wait, posts, listFiring } = await open({ nodes: '3', nameServer: 'guest' })
  const request = { cluster: 'main', guest: 'lxc/111', by: 'anna' }
  const choice = { do: 'stop-watching', id: '53/udp' }
  expect(site.watchdog.daemon.applicationChoices().choose(request, choice).ok).toBe(true)
  site.world.hosts[0].bootMs = 7 * 60_000
  act('reboot', { host: 'pve1' })
  expect(await wait(10, () => listFiring().includes('WatchdogDnsFailing'))).toBe(true)
  await wait(7)
  expect(posts().filter(({ message }) => !message.isSilent)).toEqual([])
})
