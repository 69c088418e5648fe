import { expect, test } from 'vitest'
import { ROUTES } from '../../../../src/api/routes.ts'
import { createSocketApp } from '../../../../src/http/apps.ts'
import { createMetrics } from '../../../../src/http/metrics/metrics.ts'
import { ask, CHECKED, open } from '../applications/night.ts'

// The owner of two nodes without a QDevice shuts pve1 down. The guests of pve2 go on running without quorum.

async function loseQuorum(sections = {}, guest = {}) {
  const night = await open({ guests: [{ ...CHECKED, restart: true }] }, { spec: { nodes: '2' }, sections, guest })
  await night.wait(5)
  night.site.act({ kind: 'shutdown', host: 'pve1' })
  await night.wait(6)
  return night
}

async function orderRestart(daemon) {
  const metrics = createMetrics(daemon)
  const app = createSocketApp({ daemon, metrics, closeSignal: new AbortController().signal })
  const body = JSON.stringify({ cluster: 'main', guest: 'qemu/103', by: 'anna' })
  const response = await app.request(ROUTES.restartGuest.path, { method: 'POST', body })
  metrics.close()
  return response.json()
}

test('an application that dies on a node without quorum rings, gets no restart, and has its all-clear', async () => {
  const night = await loseQuorum()
  const { act, wait, posts, levels, requests } = night
  act('application-die')
  await wait(15)
  expect([levels(), requests()]).toEqual([['CRITICAL'], []])
  expect(posts()[0]).toContain('pve2 has no quorum')
  const order = await ask(night, orderRestart)
  expect([order.code, requests()]).toEqual(['cluster-unknown', []])
  act('application-revive')
  await wait(5)
  expect(levels()).toEqual(['CRITICAL', 'RESOLVED'])
})

test.each([true, false])(
  'a hung VM on a node without quorum is reported, and not reset (recover: %s)',
  async (recover) => {
    const { act, wait, guestPosts, requests } = await loseQuorum({ guests: { recover } })
    act('guest-hang')
    await wait(15)
    expect([guestPosts().at(-1), requests()]).toEqual([
      expect.stringMatching(/CRITICAL VM minecraft \(103\) is hung/),
      [],
    ])
  },
)

test('a guest that is killed on a node without quorum is not started', async () => {
  const { act, wait, guestPosts, requests } = await loseQuorum()
  act('guest-oom')
  await wait(10)
  expect([guestPosts()[0], requests()]).toEqual([expect.stringContaining('was killed'), []])
})

test('a guest that stops by itself on a node without quorum rings once, and has its all-clear', async () => {
  const { site, act, wait, guestPosts, requests } = await loseQuorum({}, { onboot: true })
  act('guest-stop')
  await wait(5)
  const listRings = () => guestPosts().filter((text) => text.includes('CRITICAL'))
  expect(listRings()).toEqual([expect.stringMatching(/is stopped on pve2.*until pve2 has quorum/s)])
  site.act({ kind: 'press-power-button', host: 'pve1' })
  await wait(8)
  act('guest-start')
  await wait(5)
  expect([listRings().length, requests()]).toEqual([1, []])
  expect(guestPosts().at(-1)).toContain('RESOLVED minecraft (103) is running again')
})

test.each([
  ['shuts it down', ({ act }) => act('guest-shutdown')],
  ['reboots its node', ({ site }) => expect(site.act({ kind: 'reboot', host: 'pve2' })).toBe(true)],
])('a guest on a node without quorum is not reported as down if its owner %s', async (_, stop) => {
  const night = await loseQuorum({}, { onboot: true })
  stop(night)
  await night.wait(9)
  expect([night.guest.running, night.guestPosts().filter((text) => text.includes('is stopped'))]).toEqual([false, []])
})
