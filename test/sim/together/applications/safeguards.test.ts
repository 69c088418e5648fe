import { expect, test } from 'vitest'
import { cancelGuestReboot } from '../../../../src/lab/world/cluster/guest-reboot.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { MINUTE } from '../../setup.ts'
import { AS_CONTAINER } from '../guest-night.ts'
import { CHECKED, open } from './night.ts'

const RESTART = { guests: [{ ...CHECKED, restart: true }] }

async function waitForAnnouncement({ act, wait, posts }) {
  act('application-die')
  await wait(9, () => posts().length > 0)
  expect(posts()).toEqual([expect.stringContaining('will be restarted')])
}

test('a silence cancels an announced restart', async () => {
  const night = await open(RESTART)
  await waitForAnnouncement(night)
  await night.wait(1)
  night.daemon().alerting.createSilence({ matchers: ['cluster=main'], forMs: 60 * MINUTE, by: 'anna', comment: 'work' })
  await night.wait(6)
  expect(night.requests()).toEqual([])
})

test('turning restarts off stops an announced restart', async () => {
  const night = await open({ guests: [CHECKED] })
  night.choose({ do: 'allow-restart', isAllowed: true })
  await waitForAnnouncement(night)
  night.choose({ do: 'allow-restart', isAllowed: false })
  await night.wait(7)
  expect(night.requests()).toEqual([])
})

test('an application that refuses connections after a 503 causes no restart, even if the watchdog has restarted', async () => {
  const { site, wait, act, posts, requests } = await open(RESTART)
  act('application-die', { how: 503 })
  await wait(2)
  act('application-die', { how: 'refuse' })
  site.watchdog.kill()
  await wait(12)
  expect([posts(), requests()]).toEqual([[expect.stringContaining('responded with 503')], []])
})

test('a reboot that the owner has begun in place of the watchdog’s is not stopped', async () => {
  const { site, wait, act, guest, requests } = await open(RESTART, {
    guest: { ...AS_CONTAINER, shutdownMs: 25 * MINUTE },
  })
  act('application-die')
  await wait(15)
  site.atThisMoment(() => {
    cancelGuestReboot(site.world, site.cluster, guest, guest.reboot.task)
    addTask(site.world, site.cluster, { node: 'pve1', type: 'vzreboot', id: '103', forMs: Infinity })
  })
  await wait(9)
  expect(requests()).toEqual(['reboot'])
})

test('a guest is not restarted if the last check cannot read the tasks of its node', async () => {
  const night = await open(RESTART)
  await waitForAnnouncement(night)
  expect(night.site.act({ kind: 'task-log-fail', host: 'pve1' })).toBe(true)
  await night.wait(7)
  expect(night.requests()).toEqual([])
})
