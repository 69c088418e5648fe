import { expect, test } from 'vitest'
import { KILL_MS, requestGuestStop } from '../../../../src/lab/world/cluster/guest-shutdown.ts'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import { Audience } from '../../problems/audience.ts'
import { CHECKED, open } from '../applications/night.ts'

// Two nodes have no QDevice, and minecraft (103) runs on pve2. If the owner shuts pve1 down, the lost quorum is only a warning.

async function openPair(guest, sections = {}) {
  const audience = new Audience()
  const night = await open({ guests: [CHECKED] }, { spec: { nodes: '2' }, guest, sections, audience })
  await night.wait(5)
  return {
    ...night,
    actOn: (host, kind) => expect(night.site.act({ kind, host })).toBe(true),
    rings: () => audience.on('slack').flatMap(({ text }) => (text.includes('CRITICAL') ? text : [])),
  }
}

async function loseQuorum(guest = { onboot: true }) {
  const night = await openPair(guest)
  night.actOn('pve1', 'shutdown')
  await night.wait(3)
  return night
}

/** Returns once the watchdog has sent the stop of the frozen VM. */
async function stopFrozen(onboot) {
  const night = await openPair({ onboot }, { guests: { recover: true } })
  await night.wait(3)
  night.act('guest-hang')
  getGuestSystem(night.guest).haltReason = 'blocked'
  await night.wait(9, () => night.requests().length > 0)
  return night
}

test('a guest that stops without quorum rings although the watchdog has restarted since', async () => {
  const { site, act, wait, rings } = await loseQuorum()
  site.kill(10_000)
  await wait(2)
  act('guest-stop')
  await wait(5)
  expect(rings()).toEqual([expect.stringContaining('minecraft (103) is stopped on pve2')])
})

test('a guest that stops without quorum rings although the watchdog has no record of its run', async () => {
  const { site, act, wait, rings } = await loseQuorum()
  site.watchdog.damageDatabase()
  await wait(4)
  const before = rings().length
  act('guest-stop')
  await wait(5)
  expect(rings().slice(before)).toEqual([expect.stringContaining('minecraft (103) is stopped on pve2')])
})

test('a guest without "Start at boot" that stops without quorum rings for its application', async () => {
  const { act, wait, rings, requests } = await loseQuorum({ onboot: false })
  act('guest-stop')
  await wait(5)
  expect([rings(), requests()]).toEqual([[expect.stringContaining('although it has an application that rings')], []])
})

test('the guests of a node that has rebooted alone ring once after 15 minutes, and have their all-clear', async () => {
  const { actOn, wait, rings, requests, guestPosts } = await loseQuorum()
  actOn('pve2', 'reboot')
  await wait(14)
  expect(rings()).toEqual([])
  await wait(6)
  expect(rings()).toEqual([expect.stringMatching(/minecraft.*until pve2 has quorum/s)])
  actOn('pve1', 'press-power-button')
  await wait(8)
  expect([rings().length, requests()]).toEqual([1, []])
  expect(guestPosts().at(-1)).toContain('RESOLVED')
})

test('a guest that its owner has shut down does not ring with the others after its node has rebooted alone', async () => {
  const { act, actOn, wait, rings } = await loseQuorum()
  act('guest-shutdown')
  await wait(2)
  actOn('pve2', 'reboot')
  await wait(20)
  expect(rings()).toEqual([expect.not.stringContaining('minecraft')])
})

test.each([
  ['before its stop is seen', false, () => true],
  ['after its stop is seen', true, ({ daemon }) => Object.keys(daemon().state().guestRepairs).length > 0],
])('a frozen VM rings once if the quorum is lost %s', async (_, onboot, isDue) => {
  const night = await stopFrozen(onboot)
  const { actOn, wait, rings, requests, guest } = night
  await wait(1, () => isDue(night))
  actOn('pve1', 'shutdown')
  await wait(10)
  expect([requests(), rings()]).toEqual([['stop'], [expect.stringMatching(/minecraft.*had frozen.*has quorum/s)]])
  actOn('pve1', 'press-power-button')
  await wait(8)
  expect([requests(), guest.running, rings().length]).toEqual([['stop', 'start'], true, 1])
})

test('a frozen VM does not ring if the quorum is lost only for the reboot of the other node', async () => {
  const { actOn, wait, rings, requests } = await stopFrozen(false)
  actOn('pve1', 'reboot')
  await wait(10)
  expect([requests(), rings()]).toEqual([['stop', 'start'], []])
})

test('a frozen VM that its owner has stopped too does not ring without quorum', async () => {
  const { site, guest, actOn, wait, rings } = await stopFrozen(false)
  const request = { action: 'stop', user: 'anna@pve', forMs: KILL_MS } as const
  site.change('anna stops it', () => requestGuestStop(site.world, site.cluster, guest, request))
  actOn('pve1', 'shutdown')
  await wait(10)
  expect([guest.running, rings()]).toEqual([false, []])
})
