// `npm run pictures` takes the three screenshots in docs/pictures/, using the lab of `npm start`.
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { buildTourLab } from '../../src/app/lab/tour.ts'
import { OCCASIONS } from '../../src/app/setup/proposals.ts'
import { findMeasuredBootMs } from '../../src/core/queries/boot-time.ts'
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

if (missingPeers('chromium') !== undefined) await installThirdPartyPrograms((line) => console.error(line))
await using browser = await launchBrowser()
await using site = await PageSite.open({ spec: buildTourLab(), occasions: OCCASIONS, pace: 10 })
const { page: desktop } = await openTab(browser, { colorScheme: 'light', viewport: { width: 1280, height: 1090 } })
const { page: phone } = await openTab(browser, { ...SCREENS.phone, colorScheme: 'dark', deviceScaleFactor: 1.5 })
const healthy = desktop.getByRole('heading', { name: /^5 hosts, 9 guests and \d+ applications are up/ })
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
