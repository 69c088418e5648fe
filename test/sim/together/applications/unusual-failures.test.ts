import { expect, test } from 'vitest'
import { buildApplicationList } from '../../../../src/http/page/application-rows.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import { addTask, finishTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { MINUTE } from '../../setup.ts'
import { ADDRESS, CHECKED, open } from './night.ts'

// The table of pairs has no event for these failures, or does not read the words that are tested here.

const WATCHED = { guests: [CHECKED] }
const RESTART = { guests: [{ ...CHECKED, restart: true }] }
const IPV6 = 'fd12:3456:789a::103'

const listTitles = ({ guestPosts }) => guestPosts().map((text) => text.split('\n')[0])

function runTask({ site }, type, forMs = 2_000) {
  site.atThisMoment(() => addTask(site.world, site.cluster, { node: 'pve1', type, id: '103', forMs }))
}

function hangQemu({ act, guest }) {
  act('guest-hang')
  getGuestSystem(guest).haltReason = 'blocked'
}

test.each([true, false])('a hung QEMU process is not rebooted for its application, with agent: %s', async (agent) => {
  const guest = { agent, configuredAddresses: [ADDRESS] }
  const night = await open(
    { guests: [{ vmid: 103, restart: true, checks: [{ url: `http://${ADDRESS}:8096/` }] }] },
    { guest },
  )
  await night.wait(10)
  hangQemu(night)
  await night.wait(25)
  expect(night.guestPosts()).toEqual([
    expect.stringMatching(/CRITICAL VM minecraft \(103\) does not respond.*qm stop 103/s),
  ])
  const { problems } = await createOverviewBuilder(night.daemon())()
  expect(problems.flatMap(({ restarts = [] }) => restarts)).toEqual([])
  expect(problems.flatMap(({ remedy }) => remedy?.order ?? [])).toEqual(['reset-guest'])
  expect(night.requests()).toEqual([])
})

test('a reboot whose task fails rings at once, and is no longer said to be under way', async () => {
  const night = await open(RESTART, { guest: { shutdownMs: 5 * MINUTE } })
  night.act('application-die')
  const { site, guest } = night
  await night.wait(14, () => night.requests().length > 0)
  await night.wait(0.5)
  site.atThisMoment(() => finishTask(site.world, site.cluster, guest.reboot.task, 'VM quit/powerdown failed'))
  await night.wait(1.5)
  expect(night.posts().at(-1)).toMatch(/CRITICAL.*has failed with "VM quit\/powerdown failed"/s)
  expect(night.posts().at(-1)).not.toContain('is being restarted')
})

test.each([[[IPV6]], [['169.254.7.7', IPV6]]])('a guest that is left with %s gets one warning', async (addresses) => {
  const night = await open(RESTART, { guest: { addresses: [ADDRESS, IPV6] } })
  await night.wait(3)
  night.act('guest-addresses', { addresses })
  await night.wait(14)
  expect(listTitles(night)).toEqual([])
  await night.wait(30)
  night.act('guest-addresses', { addresses: [ADDRESS, IPV6] })
  await night.wait(5)
  expect(listTitles(night)).toEqual([
    expect.stringMatching(/WARNING.*has lost its IPv4 address/),
    expect.stringContaining('RESOLVED'),
  ])
  expect(night.requests()).toEqual([])
})

test('the eighth boot within an hour gets one warning, which names the user', async () => {
  const night = await open(WATCHED)
  const { act, wait } = night
  const countWarnings = () => night.guestPosts().filter((text) => text.includes('WARNING')).length
  for (let boot = 1; boot <= 10; boot += 1) {
    runTask(night, 'qmstop')
    act('guest-stop')
    await wait(0.1)
    act('guest-start')
    await wait(5)
    expect(countWarnings()).toBe(boot < 8 ? 0 : 1)
  }
  expect(night.guestPosts()[0]).toMatch(/keeps rebooting.*started by root@pam/s)
  await wait(60)
  expect(night.guestPosts().at(-1)).toMatch(/RESOLVED.*has stopped rebooting/s)
})

test('after "Only warn", a restart that does not help gives a warning, as the row has said', async () => {
  const night = await open({ discover: true })
  await night.wait(1)
  night.choose({ do: 'unconfirm', id: '8096' })
  night.choose({ do: 'allow-restart', isAllowed: true })
  const { guests } = await buildApplicationList(night.daemon())
  expect(guests.flatMap(({ applications }) => applications.map(({ outlook }) => outlook.label))).toContain(
    'Restarts guest, then warns',
  )
  night.act('application-die', { survivesRestart: true })
  await night.wait(30)
  expect([night.requests(), night.levels()]).toEqual([['reboot'], ['WARNING', 'WARNING']])
})

test('"Let it ring" undoes "Only warn", so a failure rings as the row has said', async () => {
  const night = await open({ discover: true })
  await night.wait(1)
  night.choose({ do: 'unconfirm', id: '8096' })
  night.choose({ do: 'confirm', id: '8096' })
  const { guests } = await buildApplicationList(night.daemon())
  expect(guests.flatMap(({ applications }) => applications.map(({ outlook }) => outlook.label))).toContain('Rings')
  night.act('application-die')
  await night.wait(30)
  expect(night.levels()).toContain('CRITICAL')
})

test('a restart that a mute has prevented is not blamed on a channel', async () => {
  const night = await open(RESTART)
  night.daemon().alerting.createSilence({ matchers: ['guest="qemu/103"'], forMs: 20 * MINUTE, by: 'anna', comment: '' })
  night.act('application-die')
  await night.wait(25)
  expect(night.posts()).toEqual([expect.stringContaining('because you had muted the warning')])
})

test('the all-clear and the history name an application that a restart has cured', async () => {
  const night = await open({ guests: [{ vmid: 103, restart: true, checks: [{ port: 8096, name: 'Films in 4K' }] }] })
  night.act('application-die')
  await night.wait(20)
  expect(night.posts().at(-1)).toContain(
    'Films in 4K (port 8096) in minecraft (103) is responding again, after a restart',
  )
  const { problems } = await loadPastProblems(night.daemon())
  expect(problems.map(({ sentence }) => sentence)).toContainEqual(expect.stringMatching(/^Films in 4K in minecraft/))
})

/** Stops and starts the VM through Proxmox, and lets it hang at once. */
async function restartIntoHang(night) {
  runTask(night, 'qmstop')
  night.act('guest-stop')
  await night.wait(0.5)
  night.act('guest-start')
  await night.wait(2, () => night.guest.running)
  night.act('guest-hang')
}

const countRings = (night) => listTitles(night).filter((title) => title.includes('CRITICAL')).length

test('a VM that hangs behind its console, and again at once after a stop and a start, rings', async () => {
  const night = await open(WATCHED)
  runTask(night, 'vncproxy', 10 * MINUTE)
  await night.wait(2)
  night.act('guest-hang')
  await night.wait(8)
  await restartIntoHang(night)
  await night.wait(14)
  expect(countRings(night)).toBe(0)
  await night.wait(5)
  expect(countRings(night)).toBe(1)
})

test.each([true, false])('a VM that waits at a boot prompt rings only if it should run: %s', async (onboot) => {
  const night = await open({}, { guest: { onboot } })
  await restartIntoHang(night)
  await night.wait(25)
  expect(countRings(night)).toBe(Number(onboot))
})

test('what the owner has done at the console does not count towards the third failure', async () => {
  const night = await open(RESTART)
  runTask(night, 'vncproxy', 45 * MINUTE)
  for (let round = 0; round < 2; round += 1) {
    await night.wait(10)
    night.act('application-die')
    await night.wait(8)
    night.act('application-revive')
  }
  await night.wait(80)
  night.act('application-die')
  await night.wait(20)
  expect([night.requests(), countRings(night)]).toEqual([['reboot'], 0])
})

test('a removed application does not keep the failure of another one going', async () => {
  const night = await open({ discover: true }, { guest: { applications: [{ port: 8096 }, { port: 8123 }] } })
  await night.wait(1)
  night.choose({ do: 'confirm', id: '8123' })
  night.act('application-remove', { port: 8096 })
  night.act('application-die', { port: 8123 })
  await night.wait(10)
  night.act('application-revive', { port: 8123 })
  await night.wait(40)
  runTask(night, 'vncproxy', 30 * MINUTE)
  await night.wait(2)
  night.act('guest-hang')
  await night.wait(20)
  expect(countRings(night)).toBe(1)
})

test('"Only warn" ends the reminders of an application that has rung', async () => {
  const night = await open({ discover: true })
  await night.wait(1)
  night.choose({ do: 'confirm', id: '8096' })
  night.act('application-die')
  await night.wait(10)
  night.choose({ do: 'unconfirm', id: '8096' })
  await night.wait(250)
  expect(countRings(night)).toBe(1)
})

test('the reset of a hung VM that its owner orders does not ring', async () => {
  const night = await open(WATCHED)
  night.act('guest-hang')
  await night.wait(9)
  const request = { cluster: 'main', guest: 'qemu/103', by: 'anna' }
  void night.site.ask('a reset', (daemon) => daemon.guestOrderService().reset(request))
  await night.wait(10)
  expect([night.requests(), countRings(night)]).toEqual([['reset'], 1])
})

test('a restart of the watchdog does not ring for an application whose owner is at the console', async () => {
  const night = await open(WATCHED)
  runTask(night, 'vncproxy', 60 * MINUTE)
  await night.wait(1)
  night.act('application-die')
  await night.wait(8)
  night.site.watchdog.kill(1_000)
  await night.wait(10)
  expect(night.levels()).toEqual(['WARNING'])
})
