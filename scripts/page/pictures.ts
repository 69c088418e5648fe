// `npm run pictures` takes the three screenshots in docs/pictures/, using the lab of `npm start`.
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import type { Page } from 'playwright-core'
import { buildTourLab } from '../../src/app/lab/tour.ts'
import { OCCASIONS } from '../../src/app/setup/proposals.ts'
import { findMeasuredBootMs } from '../../src/core/queries/boot-time.ts'
import { SqliteHostDayStore } from '../../src/store/host-days.ts'
import { Writer } from '../../src/store/writer.ts'
import { until } from '../../test/e2e/site/until.ts'
import { launchBrowser, openTab, SCREENS } from '../../test/page/browser.ts'
import { PASSWORD, PageSite } from '../../test/page/page-site.ts'
import { missingPeers } from '../../test/peers/find-peer.ts'
import { installThirdPartyPrograms } from '../peers.ts'

async function takeScreenshot(page: Page, name: string): Promise<void> {
  const path = `docs/pictures/${name}.png`
  await page.screenshot({ path: join(import.meta.dirname, '../..', path), animations: 'disabled' })
  console.log(`${path} written.`)
}

/** Adds a month of history for the simulated hosts, with one short outage and one night of updates. */
async function addHistory(site: PageSite): Promise<void> {
  const DAY_MS = 86_400_000
  const { info } = site.daemon
  const today = Math.floor(site.daemon.now().wallMs / DAY_MS)
  const days = site.daemon.state().policy.hosts.flatMap(({ name: host }) =>
    Array.from({ length: 29 }, (_, index) => {
      const downMs = host === 'pve2' && index === 17 ? 240_000 : 0
      const plannedMs = host !== 'nas' && index === 8 ? 300_000 : 0
      const upMs = DAY_MS - downMs - plannedMs
      return { host, day: today - 29 + index, upMs, downMs, plannedMs, lastSeenMs: 0, samples: new Float32Array() }
    }),
  )
  await site.stop()
  const file = join(info.stateDirectory, 'state.sqlite')
  const writer = new Writer(new DatabaseSync(file), file)
  new SqliteHostDayStore(writer).save(days, 0)
  writer.close()
  await site.start()
  await site.seesAllUp()
}

if (missingPeers('chromium') !== undefined) await installThirdPartyPrograms((line) => console.error(line))
await using browser = await launchBrowser()
await using site = await PageSite.open({ spec: buildTourLab(), occasions: OCCASIONS, pace: 10 })
const { page: desktop } = await openTab(browser, { colorScheme: 'light', viewport: { width: 1280, height: 1090 } })
const { page: phone } = await openTab(browser, { ...SCREENS.phone, colorScheme: 'dark', deviceScaleFactor: 1.5 })
const healthy = desktop.getByRole('heading', { name: /^5 hosts, \d+ guests and \d+ applications are up/ })
await addHistory(site)
await site.addUser('admin')
await phone.request.post(`${site.url}api/v1/session/login`, { data: { name: 'admin', password: PASSWORD } })
await desktop.goto(site.url)
await phone.goto(site.url)

await desktop.getByText('CPU').first().waitFor()
await phone.getByRole('button', { name: /pve2 on/ }).click()
await phone.getByLabel('Off for').selectOption({ label: '30 seconds' })
await phone.getByText('kept off for 30 s').waitFor()
await phone.getByText('Warnings').waitFor()
await takeScreenshot(phone, 'action')
await phone.getByRole('button', { name: 'Cancel' }).click()

// A watchdog that has run for a month has timed a boot. Without one, it would predict the return from a guess.
await site.lab.applyAction({ kind: 'reboot', host: 'pve3' })
await until(() => findMeasuredBootMs(site.daemon.state(), 'pve3') !== undefined)
await site.lab.applyAction({ kind: 'guest-start', guest: 'c3' })
await desktop.getByText('4 running').waitFor()
await healthy.waitFor()
await site.lab.applyAction({ kind: 'hang', host: 'pve3' })
await desktop.getByText('Power-cycling it').waitFor()
await desktop.getByText('pve3 offline').waitFor()
await desktop.getByText('off', { exact: true }).waitFor()
await takeScreenshot(desktop, 'overview')

// The lost guest has to be back first, or it would be shown beside the power failure.
await site.reports('guest-started')
await healthy.waitFor()
await site.lab.applyAction({ kind: 'mains-off' })
await phone.getByRole('timer').waitFor()
await phone.getByText('power failed 1 min ago').waitFor()
await phone.evaluate(() => scrollTo(0, 0))
// On a busy machine the lab's nodes may briefly be too slow to report.
await phone.getByText('Needs attention').waitFor({ state: 'hidden' })
await takeScreenshot(phone, 'power-failure')
