// `npm run pictures` takes the three screenshots in docs/pictures/, using the lab of `npm start`.
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { buildTourLab } from '../../src/app/lab/tour.ts'
import { OCCASIONS } from '../../src/app/setup/proposals.ts'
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
const { page: desktop } = await openTab(browser, { colorScheme: 'light', viewport: { width: 1280, height: 1110 } })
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

await healthy.waitFor()
await desktop.getByText('the watchdog brought back').waitFor()
await takeScreenshot(desktop, 'overview')

await site.lab.applyAction({ kind: 'mains-off' })
await phone.getByRole('timer').waitFor()
await phone.getByText('power failed 1 min ago').waitFor()
await phone.evaluate(() => scrollTo(0, 0))
// On a busy machine the lab's nodes may briefly be too slow to report.
await phone.getByText('Needs attention').waitFor({ state: 'hidden' })
await takeScreenshot(phone, 'power-failure')
