import { expect, test } from 'vitest'
import { loadGuestDetails } from '../../../../src/http/page/guests.ts'
import { resetGuest } from '../../../../src/lab/world/cluster/guest-system.ts'
import { MINUTE } from '../../setup.ts'
import { AS_CONTAINER, LONE, open } from '../guest-night.ts'

test('a container that reboots every minute is reported, but not for its boots under a mute', async () => {
  const night = await open(LONE, { prepare: (_, guest) => Object.assign(guest('minecraft'), AS_CONTAINER) })
  const { site, wait, messages } = night
  const reboot = async (times: number) => {
    for (let count = 0; count < times; count += 1) {
      site.atThisMoment(() => Object.assign(night.guest('minecraft'), { sinceMs: site.time.nowMs }))
      await wait(65 / 60)
    }
  }
  const mute = { matchers: ['guest="lxc/103"'], forMs: 5 * MINUTE, by: 'anna', comment: '' }
  site.watchdog.daemon.alerting.createSilence(mute)
  await reboot(2)
  await wait(3)
  await reboot(4)
  await wait(2)
  expect(messages()).not.toContain('minecraft')
  await reboot(1)
  await wait(2)
  expect(messages()).toMatch(/keeps rebooting.*at least 5 times within a day.*reboots from inside/s)
  site.kill(0.2 * MINUTE)
  await wait(3)
  expect(messages()).not.toContain('RESOLVED')
})

test('a VM that goes on rebooting behind a console gets no all-clear', async () => {
  const night = await open(LONE, { prepare: (_, guest) => Object.assign(guest('minecraft'), { agent: true }) })
  const { site, wait, messages } = night
  for (let count = 0; count < 22; count += 1) {
    if (count === 9) night.addTask({ type: 'vncproxy', id: '103', forMs: 300 * MINUTE })
    site.atThisMoment(() => resetGuest(site.world, site.cluster, night.guest('minecraft')))
    await wait(5)
  }
  expect(messages()).toContain('keeps rebooting')
  expect(messages()).not.toContain('stopped rebooting')
})

test('the page shows the uptime of a VM since its reboot from inside', async () => {
  const night = await open(LONE, { prepare: (_, guest) => Object.assign(guest('minecraft'), { agent: true }) })
  const { site, wait } = night
  await wait(2)
  site.atThisMoment(() => resetGuest(site.world, site.cluster, night.guest('minecraft')))
  await wait(4)
  const { facts } = await loadGuestDetails(site.watchdog.daemon, '103')
  expect(Object.fromEntries(facts).Uptime).toMatch(/^[1-3] min$/)
})
