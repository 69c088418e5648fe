import { expect, test } from 'vitest'
import { ROUTES } from '../../../../src/api/routes.ts'
import { createSocketApp } from '../../../../src/http/apps.ts'
import { createMetrics } from '../../../../src/http/metrics/metrics.ts'
import { loadProblemReport } from '../../../../src/http/page/problem-report.ts'
import { ask, CHECKED, OTHER_CHECKED, open } from '../applications/night.ts'

// The API and Alertmanager get an alert's own description, and the page that of its problem. Both must stay true.

async function openWithTexts(guests, { discover = false, guest = {} } = {}) {
  const night = await open({ guests, discover }, { guest })
  await night.wait(5)
  const findAlert = (name: string) =>
    night
      .daemon()
      .alerting.list({ limit: 99 })
      .find(({ labels }) => labels.alertname === name && labels.guest === 'qemu/103')
  async function readTexts(name = 'PveApplicationDown'): Promise<string[]> {
    const { id, annotations } = findAlert(name)
    const { lines } = await ask(night, () => loadProblemReport(night.daemon(), id))
    return [annotations.description, lines.join(' ')]
  }
  const waitForAnnouncement = () => night.wait(15, () => findAlert('PveApplicationRestart') !== undefined)
  return { ...night, findAlert, readTexts, waitForAnnouncement }
}

const RESTARTED = { ...CHECKED, restart: true }
const both = (pattern: RegExp) => [expect.stringMatching(pattern), expect.stringMatching(pattern)]
const WITHOUT_DENIAL = both(/^(?!.*(?:is not being restarted|qm unlock)).*in minecraft \(103\) is down/s)

test('an alert stops saying why its guest is not restarted as soon as the restart is announced', async () => {
  const { act, wait, posts, requests, readTexts, waitForAnnouncement } = await openWithTexts([RESTARTED, OTHER_CHECKED])
  act('application-die', { survivesRestart: true })
  act('application-die', { guest: 'postgres' })
  await wait(20, () => posts().length > 0)
  expect(await readTexts()).toEqual(both(/is not being restarted. Another guest has failed too/))
  act('application-revive', { guest: 'postgres' })
  await waitForAnnouncement()
  expect(await readTexts()).toEqual(WITHOUT_DENIAL)
  await wait(7)
  expect(requests()).toEqual(['reboot'])
  expect(await readTexts()).toEqual(WITHOUT_DENIAL)
  await wait(15)
  expect(await readTexts()).toEqual(both(/^(?!.*is not being restarted).*A restart/s))
})

test('the same holds if the reason has changed since the alert fired', async () => {
  const { act, wait, posts, readTexts, waitForAnnouncement } = await openWithTexts([RESTARTED, OTHER_CHECKED])
  act('application-die')
  act('application-die', { guest: 'postgres' })
  await wait(20, () => posts().length > 0)
  act('guest-lock', { lock: 'snapshot' })
  act('application-revive', { guest: 'postgres' })
  await wait(10)
  expect(await readTexts()).toEqual(both(/is not being restarted. It is locked/))
  act('guest-unlock')
  await waitForAnnouncement()
  expect(await readTexts()).toEqual(WITHOUT_DENIAL)
})

test('the failed restart for another application neither hides the reason nor keeps it', async () => {
  const checks = [8096, 81].map((port) => ({ port, essential: true }))
  const guest = { applications: [{ port: 8096 }, { port: 81 }] }
  const { act, wait, findAlert } = await openWithTexts([{ ...RESTARTED, checks }, OTHER_CHECKED], { guest })
  const readLatest = () => findAlert('PveApplicationDown').annotations.description
  act('application-die', { port: 8096, survivesRestart: true })
  await wait(30)
  act('application-die', { port: 81 })
  act('application-die', { guest: 'postgres' })
  await wait(10)
  expect(readLatest()).toMatch(/\(port 81\).*is not being restarted/)
  act('application-revive', { guest: 'postgres' })
  await wait(5)
  expect(readLatest()).toMatch(/^(?!.*is not being restarted).*\(port 81\)/)
})

test('the old reason does not return if the owner cancels the restart', async () => {
  const night = await openWithTexts([RESTARTED, OTHER_CHECKED])
  const { act, wait, posts, daemon, findAlert, readTexts, waitForAnnouncement } = night
  act('application-die')
  act('application-die', { guest: 'postgres' })
  await wait(20, () => posts().length > 0)
  act('application-revive', { guest: 'postgres' })
  await waitForAnnouncement()
  daemon().alerting.acknowledge(findAlert('PveApplicationRestart').id, 'anna', '')
  await wait(3)
  expect(daemon().state().guestApplications['main/qemu/103'].restart.stage).toBe('cancelled')
  expect(await readTexts()).toEqual(both(/^(?!.*Another guest has failed).*in minecraft \(103\) is down/s))
})

test('an alert stops saying why its guest is not restarted once the owner orders a restart', async () => {
  const night = await openWithTexts([RESTARTED, OTHER_CHECKED])
  const { act, wait, posts, daemon, requests, readTexts } = night
  act('application-die', { survivesRestart: true })
  act('application-die', { guest: 'postgres' })
  await wait(20, () => posts().length > 0)
  const metrics = createMetrics(daemon())
  const app = createSocketApp({ daemon: daemon(), metrics, closeSignal: new AbortController().signal })
  const body = JSON.stringify({ cluster: 'main', guest: 'qemu/103', by: 'anna' })
  await ask(night, async () => app.request(ROUTES.restartGuest.path, { method: 'POST', body }))
  metrics.close()
  expect(requests()).toEqual(['reboot'])
  expect(await readTexts()).toEqual([WITHOUT_DENIAL[0], expect.stringContaining('The guest is being restarted')])
})

test('the warning about an application that was only found drops the reason too', async () => {
  const { act, wait, readTexts, waitForAnnouncement } = await openWithTexts([{ vmid: 103, restart: true }], {
    discover: true,
  })
  await wait(65)
  act('application-die')
  act('guest-lock', { lock: 'snapshot' })
  await wait(12)
  expect(await readTexts('PveApplicationMissing')).toEqual(both(/is not being restarted. It is locked/))
  act('guest-unlock')
  await waitForAnnouncement()
  await wait(1)
  expect(await readTexts('PveApplicationMissing')).toEqual(both(/^(?!.*is not being restarted).*stopped responding/s))
})

test('a suppressed finding does not replace the text, which would call the lock of a running backup a leftover', async () => {
  const { act, wait, readTexts } = await openWithTexts([])
  act('guest-lock', { lock: 'snapshot' })
  await wait(40)
  act('guest-unlock')
  act('backup-start', { forMs: 600_000 })
  await wait(3)
  expect(await readTexts('PveGuestLockStuck')).toEqual(both(/is locked \(snapshot\)/))
})
