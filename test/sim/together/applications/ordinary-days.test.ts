import { expect, test } from 'vitest'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { HOUR, MINUTE } from '../../setup.ts'
import { CHECKED, OTHER_CHECKED, open } from './night.ts'

const WATCHED = { guests: [CHECKED] }
const startTask = (site, type, id, forMs = 9 * HOUR) =>
  site.atThisMoment(() => addTask(site.world, site.cluster, { node: 'pve1', type, id, forMs }))

test('a VM that crashes while others are backed up is reported, and its own backup is not taken for its return', async () => {
  const { site, wait, act, guest, guestPosts } = await open(WATCHED, { guest: { onboot: true } })
  startTask(site, 'vzdump', '')
  await wait(1)
  act('guest-stop')
  await wait(5)
  expect(guestPosts()).toEqual([expect.stringMatching(/CRITICAL minecraft \(103\) is down/)])
  act('guest-lock', { lock: 'backup' })
  Object.assign(guest, { running: true, sinceMs: site.time.nowMs }).system.haltReason = 'prelaunch'
  await wait(3)
  expect(guestPosts()).toHaveLength(1)
})

async function openWithBackupShare({ isAwayBefore = false, check = {}, target = '' } = {}) {
  const share = { name: 'dumps', type: 'nfs', content: 'backup', shared: true, path: '/mnt/pve/dumps' }
  const prepare = ({ cluster: { storages } }) =>
    storages.push({ ...storages[0], ...share, serverHost: isAwayBefore ? 'nowhere' : undefined })
  const night = await open({ guests: [{ ...CHECKED, checks: [{ port: 8096, ...check }], restart: true }] }, { prepare })
  night.act('backup-start', { forMs: 9 * HOUR })
  if (target !== '')
    night.site.cluster.tasks.at(-1).lines = [`INFO: starting new backup job: vzdump 103 --storage ${target}`]
  await night.wait(2)
  night.site.cluster.storages.at(-1).serverHost = 'nowhere'
  night.act('application-die', { how: 'timeout' })
  return night
}

test('an application that a dead backup storage has frozen rings after 15 minutes, through a restart of the watchdog', async () => {
  const { site, wait, act, guestPosts, requests } = await openWithBackupShare()
  await wait(8)
  site.watchdog.kill()
  await wait(6)
  expect(guestPosts()).toEqual([])
  await wait(4)
  expect(guestPosts()).toEqual([expect.stringMatching(/CRITICAL.*storage dumps went away/s)])
  act('application-revive')
  await wait(3)
  expect(guestPosts().at(-1)).toMatch(/RESOLVED.* is responding again/)
  expect(requests()).toEqual([])
})

test.each([
  ['dumps', 1],
  ['local', 0],
])('the loss of the storage dumps during a backup to %s causes %i rings', async (target, count) => {
  const { wait, guestPosts } = await openWithBackupShare({ target })
  await wait(18)
  expect(guestPosts().filter((text) => text.includes('CRITICAL'))).toHaveLength(count)
})

deepTest('a backup storage that was away before the backup rings for nothing', async () => {
  const { wait, guestPosts } = await openWithBackupShare({ isAwayBefore: true })
  await wait(20)
  expect(guestPosts()).toEqual([])
})

deepTest('an application that a dead backup storage has frozen may be off for its downAfter', async () => {
  const { wait, guestPosts } = await openWithBackupShare({ check: { downAfter: '25m' } })
  await wait(22)
  expect(guestPosts()).toEqual([])
  await wait(6)
  expect(guestPosts()).toEqual([expect.stringContaining('CRITICAL')])
})

test('an application that keeps failing gets no all-clear from its third failure on, and rings if it stays down', async () => {
  const { wait, act, levels } = await open(WATCHED)
  // The fourth failure is too short for an alert, and comes just before the cooldown would end.
  for (const [downMinutes, upMinutes] of [
    [8, 7],
    [8, 7],
    [8, 29],
    [4, 5],
  ]) {
    act('application-die')
    await wait(downMinutes)
    act('application-revive')
    await wait(upMinutes)
  }
  expect(levels()).toEqual(['CRITICAL', 'RESOLVED', 'CRITICAL', 'RESOLVED', 'CRITICAL'])
  act('application-die')
  await wait(58)
  expect(levels()).toHaveLength(5)
  await wait(4)
  expect(levels().slice(5)).toEqual(['CRITICAL'])
})

async function openAfterThreeFailures() {
  const night = await open(WATCHED, { guest: { onboot: false } })
  for (let round = 0; round < 3; round++) {
    night.act('application-die')
    await night.wait(8)
    night.act('application-revive')
    await night.wait(7)
  }
  return night
}

test('an application that keeps failing gets no all-clear while it is dead in a backup', async () => {
  const { wait, act, levels } = await openAfterThreeFailures()
  await wait(8)
  act('backup-start', { forMs: 40 * MINUTE })
  await wait(1)
  act('application-die')
  await wait(20)
  expect(levels().slice(4)).toEqual(['CRITICAL'])
})

deepTest('a backup does not end the alert of an application that keeps failing', async () => {
  const { wait, act, levels } = await openAfterThreeFailures()
  act('application-die')
  await wait(4)
  act('backup-start', { forMs: HOUR })
  await wait(40)
  expect(levels().slice(4)).toEqual(['CRITICAL'])
})

deepTest.each([10, 20])(
  'an application that kept failing does not answer again, %i minutes after its guest was shut down',
  async (minutes) => {
    const { wait, act, guestPosts } = await openAfterThreeFailures()
    await wait(25 - minutes)
    act('guest-shutdown')
    await wait(minutes + 10)
    expect(guestPosts().slice(5)).toEqual([expect.stringMatching(/is stopped, so|is down again/)])
  },
)

deepTest('a dead application whose guest the owner shuts down has not recovered', async () => {
  const { wait, act, guestPosts } = await open(WATCHED, { guest: { onboot: false } })
  act('application-die')
  await wait(8)
  act('guest-shutdown')
  await wait(20)
  expect(guestPosts().slice(1)).toEqual([expect.stringContaining('is stopped, so its applications are not checked')])
})

test.each([
  ['is closed', 12, 15],
  ['stays open', 540, 31],
])('the ring for an application waits for its console, which %s', async (_, openMinutes, ringMinute) => {
  const { site, wait, act, levels } = await open(WATCHED)
  startTask(site, 'vncproxy', '103', openMinutes * MINUTE)
  await wait(0.2)
  act('application-die')
  await wait(ringMinute - 3)
  expect(levels()).toEqual(['WARNING'])
  await wait(4)
  expect(levels()).toEqual(['WARNING', 'CRITICAL'])
})

async function failAtConsole(applications, openMinutes, options = {}) {
  const night = await open(applications, options)
  startTask(night.site, 'vncproxy', '103', openMinutes * MINUTE)
  await night.wait(0.2)
  night.act('application-die', { survivesRestart: true })
  await night.wait(9)
  return night
}

test('a backup does not hold the ring that has waited for a console beyond half an hour', async () => {
  const { wait, act, levels } = await failAtConsole(WATCHED, 12)
  act('backup-start', { forMs: 3 * HOUR })
  await wait(23)
  expect(levels()).toEqual(['WARNING', 'CRITICAL'])
})

test('the announcement of a restart sounds, although the post before it was silent for a console', async () => {
  const audience = new Audience()
  const { wait, requests } = await failAtConsole({ guests: [{ ...CHECKED, restart: true }] }, 15, { audience })
  await wait(20, () => requests().length > 0)
  const announcement = audience.on('slack', 'post').find(({ text }) => text.includes('will be restarted'))
  expect(announcement.message.isSilent).toBe(false)
})

test('a restart that has not helped does not prolong the half hour of a console', async () => {
  const { site, wait, act, levels, requests } = await open({ guests: [{ ...CHECKED, restart: true }] })
  act('application-die', { survivesRestart: true })
  await wait(14)
  expect(requests()).toEqual(['reboot'])
  startTask(site, 'vncproxy', '103')
  await wait(14)
  expect(levels()).not.toContain('CRITICAL')
  await wait(4)
  expect(levels()).toContain('CRITICAL')
})

deepTest('a console that has been open for more than an hour holds no ring', async () => {
  const { site, wait, act, levels } = await open(WATCHED)
  startTask(site, 'vncproxy', '103')
  await wait(61)
  act('application-die')
  await wait(8)
  expect(levels()).toEqual(['CRITICAL'])
})

test('a console that is opened after the failure holds the ring, and so does the next one', async () => {
  const { site, wait, act, levels } = await open(WATCHED)
  act('application-die')
  await wait(3)
  startTask(site, 'vncproxy', '103', 5 * MINUTE)
  await wait(6)
  startTask(site, 'vncproxy', '103')
  await wait(19)
  expect(levels()).toEqual(['WARNING'])
  await wait(4)
  expect(levels()).toEqual(['WARNING', 'CRITICAL'])
})

test('a console that is opened after the ring causes no post, and neither does its end', async () => {
  const { site, wait, act, levels } = await open(WATCHED)
  act('application-die')
  await wait(8)
  startTask(site, 'vncproxy', '103', 5 * MINUTE)
  await wait(10)
  expect(levels()).toEqual(['CRITICAL'])
})

test('the all-clear of two applications leaves out the one that is failing again', async () => {
  const { site, wait, act, posts } = await open({ guests: [CHECKED, OTHER_CHECKED] })
  const actOnOther = (kind) => site.act({ kind, guest: 'postgres' })
  act('application-die')
  actOnOther('application-die')
  await wait(8)
  act('application-revive')
  await wait(3)
  act('application-die')
  actOnOther('application-revive')
  await wait(3)
  expect(posts().at(-1)).toMatch(/^\S+ RESOLVED The application in postgres \(101\) is/)
  expect(posts().at(-1)).not.toContain('minecraft')
})

test('an all-clear that has waited for quiet hours is none if its application is down again', async () => {
  const alerts = { quietHours: { from: '07:00', to: '08:24', timeZone: 'UTC' } }
  const { site, wait, act, guestPosts } = await open(WATCHED, { alerts })
  startTask(site, 'vncproxy', '103')
  await wait(0.2)
  act('application-die')
  await wait(8)
  act('application-revive')
  await wait(9)
  act('application-die')
  await wait(5)
  expect(guestPosts()).toEqual([expect.stringMatching(/WARNING An application in minecraft .* is down again/)])
})

deepTest('the ring for an application names the full disk of its guest', async () => {
  const { wait, act, posts, daemon } = await open(WATCHED)
  act('guest-disk-full')
  await wait(90, () => daemon().state().alerts['PveGuestDiskFull/main/qemu/103'] !== undefined)
  act('application-die')
  await wait(8)
  expect(posts().at(-1)).toMatch(/CRITICAL.*% full.*probes of/s)
})
