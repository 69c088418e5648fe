import { expect, onTestFinished, test, vi } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { Wires } from '../wires.ts'
import { open } from './night.ts'

const HOUR_S = 3_600
const DAY_S = 24 * HOUR_S
const [PHOTOS, WIKI] = ['photos.example.com', 'wiki.example.com']

/** Opens a site with one URL in each of two guests. A URL without an entry in `served` refuses connections. */
async function openProxy() {
  const served = new Map<string, object>()
  const { probe } = Wires.prototype
  const spy = vi.spyOn(Wires.prototype, 'probe').mockImplementation(function (this: Wires, kind) {
    const real = probe.call(this, kind)
    const answer = (result, { address }) => {
      if (address !== PHOTOS && address !== WIKI) return result
      const certificate = served.get(address)
      const reply = certificate ? { proves: 'userland', httpStatus: 200, certificate } : { proves: 'kernel' }
      return { id: result.id, outcome: 'life', detail: 'connection refused', ...reply }
    }
    const round = async (targets, ...rest) =>
      (await real.round(targets, ...rest)).map((result, index) => answer(result, targets[index]))
    return { ...real, round }
  })
  onTestFinished(() => spy.mockRestore())
  const audience = new Audience()
  const guests = [
    { vmid: 103, checks: [{ url: `https://${PHOTOS}/` }] },
    { vmid: 101, checks: [{ url: `https://${WIKI}/` }] },
  ]
  const night = await open({ guests }, { audience, alerts: { remindEvery: '10m' } })
  function serve(hosts: string[], lifetimeS: number, leftS: number) {
    const notAfterS = Math.round(night.daemon().now().wallMs / 1000) + leftS
    for (const host of hosts) served.set(host, { notBeforeS: notAfterS - lifetimeS, notAfterS })
  }
  const posts = () => audience.on('slack', 'post').flatMap(({ text }) => (/certificate/.test(text) ? text : []))
  return { ...night, served, serve, posts }
}

test('a shared certificate gets one warning, which outlasts an outage and a restart, and ends with its renewal', async () => {
  const { site, wait, served, serve, posts, guestPosts } = await openProxy()
  serve([PHOTOS, WIKI], 90 * DAY_S, 15 * 60)
  await wait(17)
  expect(posts()).toEqual([expect.stringContaining(`WARNING The certificate of ${PHOTOS} and ${WIKI} needs`)])
  expect(guestPosts()).toEqual([])

  served.clear()
  site.watchdog.kill()
  await wait(8)
  serve([WIKI], 90 * DAY_S, 90 * DAY_S)
  await wait(8)
  expect(posts()).toHaveLength(1)

  serve([PHOTOS], 90 * DAY_S, 90 * DAY_S)
  await wait(8)
  expect(posts().slice(1)).toEqual([expect.stringMatching(/RESOLVED .* is no longer about to expire/)])
})

test('a certificate for 12 hours is not reported before its last quarter, nor while its guest is off', async () => {
  const { wait, serve, posts, act } = await openProxy()
  serve([WIKI], 12 * HOUR_S, 4 * HOUR_S)
  serve([PHOTOS], 12 * HOUR_S, 3 * HOUR_S + 5 * 60)
  await wait(2)
  act('guest-shutdown')
  await wait(16)
  act('guest-start')
  await wait(3)
  serve([PHOTOS], 12 * HOUR_S, 12 * HOUR_S)
  await wait(11)
  expect(posts()).toEqual([])
})

test('a stopped guest keeps a warning open only until another URL shows the renewal', async () => {
  const { wait, serve, posts, act } = await openProxy()
  serve([PHOTOS, WIKI], 90 * DAY_S, -DAY_S)
  await wait(13)
  act('guest-shutdown')
  await wait(2)
  serve([WIKI], 90 * DAY_S, 90 * DAY_S)
  await wait(8)
  expect(posts()).toEqual([expect.stringContaining('has expired'), expect.stringContaining('RESOLVED')])
})

test('certificates that expire together share a warning, which ends when each is renewed or no longer watched', async () => {
  const { wait, serve, posts, act } = await openProxy()
  serve([PHOTOS], 90 * DAY_S, 5 * DAY_S)
  serve([WIKI], 90 * DAY_S, 5 * DAY_S + 7)
  await wait(13)
  expect(posts()).toEqual([expect.stringMatching(/2 certificates need to be renewed.*wiki.*photos/s)])
  act('guest-tags', { tags: ['no-alert'] })
  serve([WIKI], 90 * DAY_S, 90 * DAY_S)
  await wait(8)
  expect(posts().slice(1)).toEqual([expect.stringContaining('RESOLVED')])
})
