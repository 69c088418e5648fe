import { expect, test } from 'vitest'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { deepTest } from '../../../support/sampling.ts'
import { CHECKED, open } from './night.ts'

const RESTART = { guests: [{ ...CHECKED, restart: true }] }
const alerts = { ring: 'when-needed', remindEvery: '10m' }

test('a lock without a task hides no dead application, but blocks the restart', async () => {
  const { wait, act, posts, requests } = await open(RESTART, { guest: { lock: 'snapshot' } })
  act('application-die')
  await wait(14)
  expect(posts()).toEqual([expect.stringMatching(/CRITICAL.*It is locked \(snapshot\)/s)])
  expect(requests()).toEqual([])
})

test('a restart loop rings once, and restarts nothing', async () => {
  const { wait, act, posts, levels, requests } = await open(RESTART, { alerts: { ring: 'when-needed' } })
  for (let crash = 0; crash < 5; crash++) {
    act('application-die')
    await wait(3.5)
    act('application-revive')
    await wait(1.5)
  }
  expect(posts()).toEqual([expect.stringMatching(/CRITICAL.*restart loop/s)])
  await wait(7)
  expect(levels()).toEqual(['CRITICAL', 'RESOLVED'])
  expect(requests()).toEqual([])
})

deepTest.each([undefined, 'backup'])(
  'a guest whose application rings does so once if it stops without a task (lock: %s)',
  async (lock) => {
    const { wait, act, guest, guestPosts, requests } = await open(RESTART)
    act('guest-stop')
    guest.lock = lock
    await wait(22)
    expect(guestPosts()).toEqual([expect.stringMatching(/CRITICAL minecraft \(103\) is down.*application that rings/s)])
    expect(requests()).toEqual([])
  },
)

deepTest('the stop of a guest whose application may be off only warns, until that time is over', async () => {
  const { wait, act, guestPosts, requests } = await open({ guests: [{ ...CHECKED, downAfter: '30m' }] })
  act('guest-stop')
  await wait(29)
  expect(guestPosts()).toEqual([expect.stringContaining('WARNING minecraft (103) has stopped')])
  await wait(6)
  expect(guestPosts().slice(1)).toEqual([expect.stringContaining('CRITICAL minecraft (103) is down')])
  expect(requests()).toEqual([])
})

deepTest.each([
  ['is shut down in Proxmox', RESTART, 'guest-shutdown', undefined],
  ['is hibernated', RESTART, 'guest-stop', 'suspended'],
  ['has only a found application', { discover: true }, 'guest-stop', undefined],
])('a stopped guest gets no warning if it %s', async (_, applications, kind, lock) => {
  const { wait, act, guest, guestPosts } = await open(applications)
  act(kind)
  guest.lock = lock
  await wait(6)
  expect(guestPosts()).toEqual([])
})

deepTest.each([
  ['when-needed', 25, 'WARNING'],
  ['critical', 5, 'CRITICAL'],
])('a sleeping VM without a confirmed application is one message with ring: %s', async (ring, minutes, level) => {
  const { site, wait, act, guest, guestPosts } = await open(
    { discover: true },
    {
      alerts: { ...alerts, ring },
      guest: { onboot: true },
    },
  )
  act('guest-hang')
  getGuestSystem(guest).haltReason = 'suspended'
  await wait(3)
  site.watchdog.kill()
  await wait(minutes)
  expect(guestPosts()).toEqual([expect.stringContaining(`${level} minecraft (103) has gone to sleep`)])
})

test.each([1, 6])('a start that fails %i min after a shutdown rings with its error', async (minutes) => {
  const { site, wait, act, guestPosts } = await open(undefined, {
    alerts: { ring: 'when-needed' },
    guest: { onboot: true },
  })
  act('guest-shutdown')
  await wait(minutes)
  const start = { node: 'pve1', type: 'qmstart', id: '103', forMs: 0, finalStatus: 'no such volume' }
  site.atThisMoment(() => addTask(site.world, site.cluster, start))
  await wait(5)
  expect(guestPosts().at(-1)).toMatch(/CRITICAL.*no such volume.*Fix the cause of that error/s)
})

deepTest('an application that a backup has frozen is one warning, also across restarts of the watchdog', async () => {
  const { site, wait, act, guestPosts, requests } = await open(RESTART, { alerts: { ...alerts, ring: 'when-needed' } })
  await wait(2)
  act('backup-start', { forMs: 200 * 60_000 })
  act('application-die', { how: 'timeout' })
  await wait(64)
  site.watchdog.kill()
  await wait(20)
  expect(guestPosts()).toEqual([expect.stringMatching(/WARNING.*during its backup/)])
  act('application-revive')
  await wait(6)
  expect(guestPosts().at(-1)).toContain('Port 8096 in minecraft (103) is responding again')
  expect(requests()).toEqual([])
})

deepTest('a backup whose log shows suspend mode may keep an application away', async () => {
  const { site, wait, act, guest, guestPosts } = await open(RESTART)
  await wait(2)
  const backup = { node: 'pve1', type: 'vzdump', id: '', forMs: 200 * 60_000, lines: ['INFO: backup mode: suspend'] }
  site.atThisMoment(() => addTask(site.world, site.cluster, backup))
  guest.lock = 'backup'
  act('application-die', { how: 'timeout' })
  await wait(66)
  expect(guestPosts()).toEqual([])
})
