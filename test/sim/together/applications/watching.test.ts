import { expect, test } from 'vitest'
import { summarizeApplications } from '../../../../src/core/checks/guests/application-results.ts'
import { countAllApplications, listApplicationViews } from '../../../../src/http/views/applications.ts'
import { deepTest, sample } from '../../../support/sampling.ts'
import { STRIP } from '../layout.ts'
import { ADDRESS, CHECKED, OTHER_ADDRESS, OTHER_CHECKED, open } from './night.ts'

const DISCOVER = { discover: true }
const WATCH = { guests: [CHECKED] }

test('no port of a guest is probed without consent', async () => {
  const { wait, probedAt } = await open(undefined)
  await wait(5)
  expect(probedAt(ADDRESS)).toEqual([])
})

deepTest('a found application gets one warning, and none again once the owner has stopped watching it', async () => {
  const { site, wait, act, posts, levels, choose, probedAt } = await open(DISCOVER, { alerts: { remindEvery: '10m' } })
  await wait(63)
  act('application-die')
  await wait(40)
  expect(posts()).toEqual([expect.stringMatching(/WARNING Jellyfin.*minecraft \(103\) has stopped.*Stop watching/s)])
  expect(choose({ do: 'stop-watching', id: '8096' }).ok).toBe(true)
  await wait(3)
  expect(levels()).toEqual(['WARNING', 'RESOLVED'])
  expect(posts()[1]).toContain('no longer watched')
  site.probed.clear()
  site.watchdog.kill()
  await wait(5)
  expect(probedAt(ADDRESS)).toContain(`http://${ADDRESS}:80/`)
  expect(probedAt(ADDRESS)).not.toContain(`http://${ADDRESS}:8096/`)
})

deepTest('a port that opens after the first scan, and has answered for less than an hour, is not watched', async () => {
  const { site, guest, wait, act, posts } = await open(DISCOVER, { guest: { applications: [] } })
  guest.applications = [{ port: 8096 }]
  site.watchdog.kill()
  await wait(50)
  act('application-remove')
  await wait(25)
  expect(posts()).toEqual([])
})

test.each([
  { do: 'confirm', id: '8096' },
  { do: 'add', protocol: 'http', port: 8096, path: '/health' },
])('an application rings after the owner’s choice to $do it', async (choice) => {
  const { wait, act, levels, choose } = await open(DISCOVER)
  await wait(2)
  expect(choose(choice).ok).toBe(true)
  await wait(2)
  act('application-die')
  await wait(9)
  expect(levels()).toEqual(['CRITICAL'])
})

test.each(sample(['refuse', 'timeout', 'drop', 502]))(
  'a failure (%s) rings after six minutes, and ends when it responds',
  async (how) => {
    const { wait, act, posts, levels, requests } = await open(WATCH, {
      guest: { applications: [{ port: 8096, status: 404 }] },
    })
    act('application-die', { how })
    await wait(6)
    expect(posts()).toEqual([])
    await wait(2)
    expect(levels()).toEqual(['CRITICAL'])
    await wait(8)
    act('application-revive')
    await wait(4)
    expect(levels()).toEqual(['CRITICAL', 'RESOLVED'])
    expect(posts()[1]).toMatch(/is responding again.*lasted about 16 min/s)
    expect(requests()).toEqual([])
  },
)

deepTest('applications that fail together in two guests are one ring, and each guest’s return is told', async () => {
  const { wait, act, posts, levels } = await open({ guests: [CHECKED, OTHER_CHECKED] })
  for (const guest of ['minecraft', 'postgres']) act('application-die', { guest })
  await wait(9)
  expect(posts()).toEqual([expect.stringMatching(/CRITICAL Applications in .* and .* are down/)])
  act('application-revive')
  await wait(5)
  expect(posts().slice(1)).toEqual([expect.stringMatching(/INFO.*minecraft \(103\) is responding again\nStill open/)])
  act('application-revive', { guest: 'postgres' })
  await wait(5)
  expect(levels()).toEqual(['CRITICAL', 'INFO', 'RESOLVED'])
})

test('a later failure has a problem of its own', async () => {
  const { wait, act, levels } = await open({ guests: [CHECKED, OTHER_CHECKED] })
  act('application-die')
  await wait(10)
  act('application-die', { guest: 'postgres' })
  await wait(10)
  act('application-revive', { guest: 'postgres' })
  await wait(5)
  expect(levels()).toEqual(['CRITICAL', 'CRITICAL', 'RESOLVED'])
})

test('neither a backup, a reboot nor a restart of the watchdog ends the alert of a dead application', async () => {
  const { site, wait, act, levels } = await open(WATCH)
  act('application-die', { survivesRestart: true })
  await wait(9)
  for (const kind of ['backup-start', 'guest-reboot']) {
    act(kind, { forMs: 180_000 })
    await wait(4)
  }
  site.watchdog.kill()
  await wait(20)
  expect(levels()).toEqual(['CRITICAL'])
})

test('the six minutes begin again after a backup', async () => {
  const { wait, act, levels } = await open(WATCH)
  act('application-die')
  await wait(3)
  act('backup-start', { forMs: 600_000 })
  await wait(15)
  expect(levels()).toEqual([])
  await wait(3)
  expect(levels()).toEqual(['CRITICAL'])
})

deepTest.each([
  ['guest-shutdown', {}],
  ['guest-pause', {}],
  ['guest-hang', {}],
  ['hang', { host: 'pve1' }],
  ['isolate-watcher', {}],
])('nothing is said about applications after %s', async (kind, fields) => {
  const { wait, act, posts } = await open(WATCH)
  act(kind, fields)
  await wait(20)
  if (kind === 'isolate-watcher') act('rejoin-watcher')
  await wait(3)
  expect(posts()).toEqual([])
})

deepTest('an application has 15 minutes to come up after a boot', async () => {
  const { wait, act, levels } = await open(WATCH)
  act('application-die', { survivesRestart: true })
  act('guest-reboot')
  await wait(14)
  expect(levels()).toEqual([])
  await wait(4)
  expect(levels()).toEqual(['CRITICAL'])
})

deepTest('the address is read again before a report, and a new one is followed', async () => {
  const { wait, act, posts } = await open(WATCH)
  act('application-die')
  await wait(4)
  act('guest-addresses', { addresses: ['192.0.2.204'] })
  act('application-revive')
  await wait(15)
  expect(posts()).toEqual([])
})

test('a guest that loses its address is reported', async () => {
  const { wait, act, posts } = await open(WATCH)
  act('guest-addresses', { addresses: [] })
  await wait(9)
  expect(posts()).toEqual([expect.stringContaining('has lost its address')])
})

test('of all the addresses that a guest claims, only one of its own is probed', async () => {
  const foreign = ['127.1.2.3', '169.254.7.7', '8.8.8.8', 'fe80::1', OTHER_ADDRESS]
  const { site, wait, guest, probedAt } = await open(DISCOVER, {
    guest: { addresses: [], internalAddresses: ['172.17.0.1'] },
  })
  const { hosts } = site.watchdog.configuration()
  const reserved = [hosts[0].address, STRIP.address]
  guest.addresses = [...foreign, ...reserved, '10.9.9.9', '10.9.9.10']
  site.probed.clear()
  site.watchdog.kill()
  await wait(5)
  const scanned = [...guest.addresses, '172.17.0.1'].filter((address) =>
    probedAt(address).includes(`http://${address}:80/`),
  )
  expect(scanned).toEqual(['10.9.9.9'])
})

test('an address on a card that is not in the configuration is not probed, and the owner learns that a check cannot run', async () => {
  const { wait, posts, probedAt } = await open(WATCH, { guest: { addresses: [], internalAddresses: ['172.17.0.1'] } })
  await wait(40)
  expect(probedAt('172.17.0.1')).toEqual([])
  expect(posts()).toEqual([expect.stringContaining('virtual network cards has an address')])
})

test('the watchdog’s own guest is not probed', async () => {
  const { site, wait, probedAt } = await open(DISCOVER, { spec: { nodes: '1', watchdog: 'guest' } })
  await wait(3)
  expect(probedAt(ADDRESS)).not.toEqual([])
  expect(probedAt(site.watchdog.home.address)).toEqual([])
})

test('a new guest with the same ID inherits no choice', async () => {
  const { wait, guest, choose, daemon } = await open(DISCOVER)
  choose({ do: 'allow-restart', isAllowed: true })
  expect(daemon().state().guestApplications['main/qemu/103'].mayRestart).toBe(true)
  Object.assign(guest, { name: 'other', seed: 'another' })
  await wait(3)
  expect(daemon().state().guestApplications['main/qemu/103']?.mayRestart).toBeUndefined()
})

test('a login or a wrong protocol costs one request, also across a restart while the ports are being learned', async () => {
  const applications = [
    { port: 5006 },
    { port: 8000, protocol: 'https', plainStatus: 400 },
    { port: 8090, protocol: 'https', status: 401 },
    { port: 9091, status: 401 },
  ]
  const { site, wait, choose, daemon } = await open(DISCOVER, { guest: { applications, sinceMs: 0 } })
  await wait(3)
  site.watchdog.kill()
  await wait(4)
  choose({ do: 'confirm', id: '9091' })
  await wait(3)
  const count = (protocol, port) => site.probed.get(`${protocol}://${ADDRESS}:${port}/`)
  expect([count('https', 5006), count('http', 8000), count('https', 8090), count('http', 9091)]).toEqual([1, 1, 1, 1])
  expect(listApplicationViews(daemon()).find(({ address }) => address === ADDRESS).applications).toMatchObject([
    { protocol: 'http', detail: 'HTTP 200' },
    { protocol: 'https', detail: 'HTTP 200' },
    { state: 'learning', detail: 'connected; only the port is watched' },
    { state: 'up', detail: 'connected; only the port is watched' },
  ])
  expect(summarizeApplications(countAllApplications(daemon()))).toContain('2 watched (only the port of 1)')
})
