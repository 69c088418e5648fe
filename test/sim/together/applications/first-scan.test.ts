import { expect, onTestFinished, test, vi } from 'vitest'
import { ROUTES } from '../../../../src/api/routes.ts'
import { renderStatus } from '../../../../src/cli/render/status.ts'
import { createSocketApp } from '../../../../src/http/apps.ts'
import { createMetrics } from '../../../../src/http/metrics/metrics.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { deepTest } from '../../../support/sampling.ts'
import { switchMode } from '../episodes.ts'
import { open } from './night.ts'

/** Opens a site whose watchdog has just started for the first time. */
async function install(options = {}) {
  const night = await open({ discover: true }, { settleMinutes: 0.01, ...options })
  const { wait, daemon } = night
  async function call(name, body?) {
    const { path, method, response } = ROUTES[name]
    const metrics = createMetrics(daemon())
    onTestFinished(() => metrics.close())
    const app = createSocketApp({ daemon: daemon(), metrics, closeSignal: new AbortController().signal })
    return response.parse(await (await app.request(path, { method, body: JSON.stringify(body) })).json())
  }
  return {
    ...night,
    call,
    look: () => createOverviewBuilder(daemon())(),
    /** Waits as `setup` does, and returns the guests with an unanswered application. */
    async waitForScan(minutes = 1) {
      await wait(minutes, () => daemon()?.applicationChoices() && !daemon().applicationChoices().getFirstScan())
      const { firstScan, guests } = await call('applications')
      expect(firstScan).toBeUndefined()
      return guests.filter(({ applications }) => applications.some(({ isUnanswered }) => isUnanswered))
    },
  }
}

function denyAgents({ api }) {
  const serve = api.serve.bind(api)
  return vi.spyOn(api, 'serve').mockImplementation(async (host, request, response, ...rest) => {
    if (!request.url.includes('/agent/')) return serve(host, request, response, ...rest)
    response.writeHead(403, 'Permission check failed (/vms, VM.GuestAgent.Audit)', {})
    response.end(Buffer.from('{"data":null}'))
  })
}

const JELLYFIN = { cluster: 'main', guest: 'qemu/103', id: '8096' }
const OTHER = { cluster: 'main', guest: 'qemu/101', id: '80' }

test('an application that dies while its owner reads the first list rings, and its guest can be restarted', async () => {
  const { site, call, look, waitForScan, wait, act, posts, levels, requests } = await install()
  expect((await call('applications')).firstScan).toEqual({ scannedGuests: 0, totalGuests: 0 })
  const { headline, protection } = await look()
  expect(headline).toMatchObject({ tone: 'info', note: expect.stringContaining('Next') })
  expect(protection[0].sentence).toContain('first data')
  expect((await waitForScan()).map(({ restart }) => restart.canBeAllowed)).toEqual([true, true])
  act('application-die')
  await wait(2)
  await call('confirmApplications', { by: 'anna', answers: [{ ...JELLYFIN, rings: true }] })
  await wait(6)
  expect(levels()).toEqual(['CRITICAL'])
  expect(posts()[0]).toMatch(/Jellyfin.* is down\nThe probes of [^\n]*refused\.\nCheck .*"Restart guest"/)
  void site.ask('a restart', (daemon) => daemon.applicationChoices().restart({ ...JELLYFIN, by: 'anna' }))
  await wait(1)
  expect(requests()).toEqual(['reboot'])
})

deepTest('the overview, the status and the report say what would not ring, until the owner has answered', async () => {
  const { call, look, waitForScan, wait } = await install()
  async function listReminders() {
    await wait(0.1)
    const status = renderStatus(await call('status'), { paint: (_, text) => text, columns: 0 })
    const texts = [status, JSON.stringify(await call('report'))]
    return [(await look()).unansweredApplications, ...texts.map((text) => /would not ring.*setup act/.test(text))]
  }
  const answer = (...answers) => call('confirmApplications', { by: 'anna', answers })
  await waitForScan()
  expect(await answer({ ...OTHER, rings: true }, { ...JELLYFIN, id: '81', rings: true })).toMatchObject({ ok: false })
  expect(await listReminders()).toEqual([2, true, true])
  await answer({ ...OTHER, rings: false })
  expect((await call('confirmApplications', { by: 'anna' })).sentence).toBe('anna let 1 application ring.')
  expect(await listReminders()).toEqual([0, false, false])
})

deepTest('a dozen guests are scanned within a minute, also across a reload', async () => {
  const prepare = ({ cluster: { guests } }) => {
    const original = guests.find(({ vmid }) => vmid === 103)
    for (let vmid = 150; vmid < 160; vmid += 1)
      guests.push({ ...structuredClone(original), vmid, id: `qemu/${vmid}`, addresses: [`192.0.2.${vmid}`] })
  }
  const { site, wait, daemon, look, waitForScan } = await install({ prepare, spec: { nodes: '1', watchdog: 'guest' } })
  await wait(0.75, () => daemon().applicationChoices().getFirstScan().scannedGuests > 0)
  expect((await look()).headline.sentence).toMatch(/^Looking for applications: \d+ of 15 guests/)
  void switchMode(site, 'act', 'reload')
  expect((await waitForScan(0.25)).filter(({ restart }) => restart.canBeAllowed)).toHaveLength(12)
})

deepTest('the first scan waits for privileges that are granted seconds later', async () => {
  const { site, wait, waitForScan } = await install()
  const denial = denyAgents(site)
  await wait(0.5)
  denial.mockRestore()
  expect(await waitForScan()).toHaveLength(2)
})

deepTest('the first scan ends without privileges, and goes on after the installer’s grant and restart', async () => {
  const { site, waitForScan } = await install()
  const denial = denyAgents(site)
  expect(await waitForScan(1.5)).toEqual([])
  denial.mockRestore()
  site.watchdog.kill()
  expect(await waitForScan()).toHaveLength(2)
})

deepTest(
  'after a restart, what the first scan has found can be answered, and a new port is learned as usual',
  async () => {
    const { site, guest, waitForScan } = await install()
    await waitForScan()
    guest.applications.push({ port: 8123 })
    site.watchdog.kill()
    const [, { applications }] = await waitForScan()
    expect(applications.map(({ state }) => state)).toEqual(['up', 'learning'])
  },
)

test('the words of the first run do not return if the watchdog restarts after its first scan', async () => {
  const { site, wait, daemon, look, waitForScan } = await install({ alerts: { disable: ['PveGuestNotBackedUp'] } })
  expect((await look()).headline.sentence).toContain('is reading your guests')
  await waitForScan()
  const earlier = daemon()
  site.watchdog.kill()
  await wait(1, () => daemon() !== earlier && daemon()?.applicationChoices()?.getFirstScan() !== undefined)
  expect(daemon().applicationChoices().getFirstScan()).toBeDefined()
  expect(JSON.stringify((await look()).headline)).not.toContain('Next,')
})

deepTest('the first scan ends on a node without guests', async () => {
  const { site, waitForScan } = await install()
  site.cluster.guests.splice(0)
  site.watchdog.kill()
  expect(await waitForScan()).toEqual([])
})

deepTest('a guest that has just booted is learned as usual, while the others are watched at once', async () => {
  const { site, act, call, wait, waitForScan } = await install({
    prepare: (site) => site.act({ kind: 'guest-stop', guest: JELLYFIN.guest }),
  })
  act('guest-start')
  // Without privileges, the other guests keep their turn until this one is old enough to be scanned.
  const denial = denyAgents(site)
  await wait(15)
  denial.mockRestore()
  site.watchdog.kill()
  expect(await waitForScan()).toMatchObject([{ guest: OTHER.guest }])
  const { guests } = await call('applications')
  expect(guests.find(({ guest }) => guest === JELLYFIN.guest).applications).toMatchObject([{ state: 'learning' }])
})
