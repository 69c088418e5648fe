import { expect, test } from 'vitest'
import { systemDns } from '../../../../src/io/dns/system.ts'
import { SUBJECT_ADDRESS } from '../sites/mini-pc.ts'
import { ADDRESS, open } from './night.ts'
import { openPihole } from './pihole.ts'

/** Opens a site with a name server that the watchdog does not use. Its DNS rings, and may have its guest restarted. */
async function openNameServer(prepare = undefined) {
  const guests = [{ vmid: 103, restart: true, checks: [{ protocol: 'dns', essential: true }] }]
  const night = await open({ guests }, { guest: { applications: [{ port: 53, protocol: 'dns' }] }, prepare })
  const listTitles = () => night.guestPosts().flatMap((text) => (text.includes('DNS') ? text.split('\n')[0] : []))
  return { ...night, listTitles, errors: night.site.network.outsideNameErrors }
}

test('a DNS that stops resolving outside names gets one warning, which outlasts a restart of the watchdog, and an all-clear', async () => {
  const { site, wait, errors, listTitles, requests } = await openNameServer()
  errors.set(ADDRESS, 'ESERVFAIL')
  await wait(6)
  expect(listTitles()).toEqual([])
  await wait(7)
  site.kill(5_000)
  await wait(10)
  expect(listTitles()).toEqual([
    expect.stringMatching(/WARNING The DNS in .*minecraft.* does not resolve outside names/),
  ])
  errors.clear()
  await wait(3)
  expect(listTitles().slice(1)).toEqual([expect.stringMatching(/RESOLVED .* resolves outside names again/)])
  expect(requests()).toEqual([])
})

test.each([
  ['refuses the query', ({ network }) => network.outsideNameErrors.set(ADDRESS, 'EREFUSED')],
  ['has no internet', ({ network }) => (network.isInternetDown = true)],
])('a DNS that %s is not reported', async (_, change) => {
  const { site, wait, daemon } = await openNameServer()
  change(site)
  await wait(14)
  expect(Object.values(daemon().state().alerts).map(({ name }) => name)).not.toContain('PveDnsNotResolving')
})

test.each([
  ['resolves outside names is asked for a channel’s name every five minutes', undefined, 3],
  ['has never resolved one is not reported, and is asked only once an hour', 'ESERVFAIL', 0],
])('a DNS that %s', async (_, code, count) => {
  const prepare = ({ network }) => code && network.outsideNameErrors.set(ADDRESS, code)
  const { site, wait, listTitles } = await openNameServer(prepare)
  const names = []
  const query = site.sockets.replace(systemDns, 'query', (servers, name) => {
    if (name !== 'localhost') names.push(name)
    return query(servers, name)
  })
  await wait(15)
  expect([names, listTitles()]).toEqual([Array(count).fill('chat.example'), []])
})

test('if the watchdog’s only name server resolves no outside name, one warning names its guest', async () => {
  const { site, wait, phone, guest } = await openPihole()
  const { length } = phone.posts
  site.network.outsideNameErrors.set(SUBJECT_ADDRESS, 'ESERVFAIL')
  await wait(14)
  const text = expect.stringMatching(new RegExp(`guest ${guest.name} .* responds, but cannot resolve`))
  expect(phone.posts.slice(length)).toMatchObject([{ severity: 'warning', text }])
})
