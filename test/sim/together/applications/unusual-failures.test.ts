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

function hangQemu({ act, guest }) {
  act('guest-hang')
  getGuestSystem(guest).haltReason = 'blocked'
}

test.each([true, false])('a hung QEMU process is neither rebooted nor reset, with agent: %s', async (agent) => {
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
  expect(problems.filter(({ remedy, restarts }) => remedy ?? restarts?.length)).toEqual([])
  const answers = []
  const order = (daemon) => daemon.guestOrderService().reset({ cluster: 'main', guest: 'qemu/103', by: 'anna' })
  void night.site.ask('a reset', order).then((answer) => answers.push(answer))
  await night.wait(2, () => answers.length > 0)
  expect(answers).toMatchObject([{ ok: false, sentence: expect.stringContaining('A reboot or a reset would fail.') }])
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

test('a guest that keeps only its IPv6 address gets one warning, and an all-clear when IPv4 is back', async () => {
  const night = await open(RESTART, { guest: { addresses: [ADDRESS, IPV6] } })
  await night.wait(3)
  night.act('guest-addresses', { addresses: [IPV6] })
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
  const { site, act, wait } = night
  const countWarnings = () => night.guestPosts().filter((text) => text.includes('WARNING')).length
  for (let boot = 1; boot <= 10; boot += 1) {
    site.atThisMoment(() =>
      addTask(site.world, site.cluster, { node: 'pve1', type: 'qmstop', id: '103', forMs: 2_000 }),
    )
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
  expect(night.posts().at(-1)).toContain('Films in 4K (port 8096) in minecraft (103) answers again, after a restart')
  const { problems } = await loadPastProblems(night.daemon())
  expect(problems.map(({ sentence }) => sentence)).toContainEqual(expect.stringMatching(/^Films in 4K in minecraft/))
})
