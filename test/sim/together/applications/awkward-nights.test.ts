import { expect, test } from 'vitest'
import { isRebootOutstanding } from '../../../../src/core/guests/applications/reboot.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { AS_CONTAINER } from '../guest-night.ts'
import { CHECKED, OTHER_ADDRESS, open as openNight } from './night.ts'

const withRestart = (fields = {}) => ({ guests: [{ ...CHECKED, restart: true, ...fields }] })
const RESTART = withRestart()

async function open(applications, options = undefined) {
  const night = await openNight(applications, options)
  const { site, daemon } = night
  const findAlert = (name) =>
    daemon()
      .alerting.list({ status: 'firing', limit: 50 })
      .find(({ labels }) => labels.alertname === name)
  const openConsole = (minutes) =>
    site.atThisMoment(() =>
      addTask(site.world, site.cluster, { node: 'pve1', type: 'vncproxy', id: '103', forMs: minutes * MINUTE }),
    )
  return { ...night, openConsole, acknowledge: (name) => daemon().alerting.acknowledge(findAlert(name).id, 'anna', '') }
}

test.each(['when-needed', 'critical'])(
  'an acknowledged outage gets no restart when the console closes (%s)',
  async (ring) => {
    const { wait, act, requests, openConsole, acknowledge } = await open(RESTART, { alerts: { ring } })
    openConsole(12)
    act('application-die')
    await wait(10)
    acknowledge('PveApplicationDown')
    await wait(11)
    expect(requests()).toEqual([])
  },
)

deepTest('a restart that follows a ring is announced by a post', async () => {
  const { wait, act, requests, openConsole, posts } = await open(RESTART)
  openConsole(10)
  act('application-die')
  await wait(20, () => requests().length > 0)
  expect(posts().join()).toMatch(/will be restarted/)
})

test('a last check that keeps failing rings, and does not announce again and again', async () => {
  const { site, wait, act, levels } = await open(RESTART)
  expect(site.act({ kind: 'task-log-fail', host: 'pve1' })).toBe(true)
  act('application-die')
  await wait(32)
  expect(levels()).toEqual(['WARNING', 'CRITICAL'])
})

test('a VM that our reboot has left off gets no all-clear', async () => {
  const { wait, act, levels, guest } = await open(RESTART, { guest: { shutdownMs: 47 * MINUTE } })
  act('application-die')
  await wait(80)
  expect([guest.running, levels().at(-1)]).not.toEqual([false, 'RESOLVED'])
})

test('a dead application rings when a silence has ended', async () => {
  const { wait, act, levels, daemon } = await open(RESTART)
  act('application-die')
  await wait(9)
  daemon().alerting.createSilence({ matchers: ['cluster=main'], forMs: 5 * MINUTE, by: 'anna', comment: 'x' })
  await wait(25)
  expect(levels()).toContain('CRITICAL')
})

deepTest('a restart that has cured the essential application is not said to have failed', async () => {
  const ports = [{ port: 8096, essential: true }, { port: 81 }]
  const { site, wait, act } = await open(withRestart({ checks: ports }), { guest: { applications: ports } })
  act('application-remove', { port: 81 })
  await wait(8)
  act('application-die', { port: 8096 })
  await wait(28)
  expect(site.diary.filter((line) => /not helped/.test(line))).toEqual([])
})

test('a guest that has lost its lease and keeps a public IPv6 address rings', async () => {
  const { wait, act, levels } = await open({ guests: [CHECKED] })
  act('guest-addresses', { addresses: ['2001:db8::5'] })
  await wait(20)
  expect(levels()).toContain('CRITICAL')
})

deepTest('a URL does not ring while the guest of its proxy is backed up', async () => {
  const { wait, act, levels } = await open({ guests: [{ vmid: 103, checks: [{ url: `http://${OTHER_ADDRESS}/` }] }] })
  act('backup-start', { guest: 'postgres', forMs: 10 * MINUTE })
  act('application-die', { guest: 'postgres' })
  await wait(9)
  expect(levels()).toEqual([])
})

test('a container is not killed while the watchdog is away', async () => {
  const { site, wait, act, guest, requests } = await open(RESTART, {
    guest: { ...AS_CONTAINER, shutdownMs: 25 * MINUTE },
  })
  act('application-die')
  await wait(15, () => requests().length > 0)
  await wait(8)
  const { reboot } = guest
  site.watchdog.kill(13 * MINUTE)
  await wait(14)
  expect(reboot.hasKilled).not.toBe(true)
})

test('a cancelled restart stays cancelled when one of its applications returns, although its new failure rings', async () => {
  const ports = [{ port: 8096 }, { port: 81 }]
  const { wait, act, requests, acknowledge, levels } = await open(withRestart({ checks: ports }), {
    guest: { applications: ports },
  })
  act('application-die')
  await wait(9)
  acknowledge('PveApplicationRestart')
  await wait(1)
  act('application-revive', { port: 81 })
  await wait(3)
  act('application-die', { port: 81 })
  await wait(15)
  expect([requests(), levels()]).toEqual([[], ['WARNING', 'CRITICAL']])
})

test('a guest is not restarted while the other that failed with it is hung', async () => {
  const { wait, act, requests } = await open({ guests: [...RESTART.guests, { vmid: 101, checks: [{ port: 80 }] }] })
  act('guest-hang', { guest: 'postgres' })
  act('application-die', { how: 500, survivesRestart: true })
  await wait(16)
  expect(requests()).toEqual([])
})

deepTest('a stopping container that is listed as running with an uptime of 0 is still wanted', () => {
  const guest = { running: true, node: 'pve1', vmid: 103, type: 'lxc', row: { uptimeS: 0 }, ageMs: 4_000 }
  const model = { nodes: [], tasks: [], at: { wallMs: 1_900_000 } }
  expect(isRebootOutstanding({ guest, record: { rebootRequestedS: 1_000 }, uptimeMs: 4_000 }, { model })).toBe(true)
})

deepTest('an application that answers 9 minutes after the reboot does not ring with HTTP 200', async () => {
  const { wait, act, levels } = await open(RESTART, { guest: { applications: [{ port: 8096, startMs: 9 * MINUTE }] } })
  act('application-die')
  await wait(25)
  expect(levels()).toEqual(['WARNING', 'RESOLVED'])
})

test('a guest that crashes with a dead application gets no all-clear', async () => {
  const { wait, act, levels } = await open({ guests: [CHECKED] })
  act('application-die')
  await wait(8)
  act('guest-stop')
  await wait(18)
  expect(levels()).toEqual(['CRITICAL', 'CRITICAL'])
})

test('a pair stops the reboot of a container after a takeover, and starts it', async () => {
  const options = { spec: { nodes: '1', watchdog: 'pair' }, guest: { ...AS_CONTAINER, shutdownMs: 13 * MINUTE } }
  const { site, wait, act, requests } = await open(RESTART, options)
  act('application-die')
  await wait(14)
  site.watchdog.kill(60 * MINUTE)
  await wait(16)
  expect(requests()).toEqual(['reboot', 'DELETE', 'start'])
})
