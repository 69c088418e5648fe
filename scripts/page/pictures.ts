// `npm run pictures` takes the screenshots of the page in docs/pictures/.
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { buildTourLab } from '../../src/app/lab/tour.ts'
import { OCCASIONS } from '../../src/app/setup/proposals.ts'
import { launchBrowser, openTab, SCREENS } from '../../test/page/browser.ts'
import { PASSWORD, PageSite } from '../../test/page/page-site.ts'
import { missingPeers } from '../../test/peers/find-peer.ts'
import { installThirdPartyPrograms } from '../peers.ts'
import { rehearseFirstEvening } from './first-evening.ts'

async function takeScreenshot(page: Page, name: string): Promise<void> {
  const path = `docs/pictures/${name}.png`
  await page.screenshot({ path: join(import.meta.dirname, '../..', path), animations: 'disabled' })
  console.log(`${path} written.`)
}

async function logIn(page: Page, url: string): Promise<void> {
  await page.request.post(`${url}api/v1/session/login`, { data: { name: 'admin', password: PASSWORD } })
  await page.goto(url)
}

/** Shows one node as its owner sees it after the first evening. */
async function photographNode(browser: Browser): Promise<void> {
  await using site = await rehearseFirstEvening(PASSWORD)
  const { page } = await openTab(browser, { colorScheme: 'light', viewport: { width: 1280, height: 875 } })
  await logIn(page, site.url)
  await page.getByRole('heading', { name: /7 applications are up/ }).waitFor()
  await page.getByText('CPU').first().waitFor()
  await takeScreenshot(page, 'overview')
}

/** Shows the cluster of `npm start` on a phone. */
async function photographCluster(browser: Browser): Promise<void> {
  await using site = await PageSite.open({ spec: buildTourLab(), occasions: OCCASIONS, pace: 10 })
  const { page } = await openTab(browser, { ...SCREENS.phone, colorScheme: 'dark', deviceScaleFactor: 1.5 })
  await site.addUser('admin')
  await logIn(page, site.url)

  await page.getByRole('heading', { name: /^5 hosts, 9 guests and \d+ applications are up/ }).waitFor()
  await page.getByRole('button', { name: /pve2 on/ }).click()
  await page.getByLabel('Off for').selectOption({ label: '30 seconds' })
  await page.getByText('kept off for 30 s').waitFor()
  await page.getByText('Warnings').waitFor()
  await takeScreenshot(page, 'action')
  await page.getByRole('button', { name: 'Cancel' }).click()

  await site.lab.applyAction({ kind: 'mains-off' })
  await page.getByRole('timer').waitFor()
  await page.getByText('power failed 1 min ago').waitFor()
  await page.evaluate(() => scrollTo(0, 0))
  // On a busy machine the lab's nodes may briefly be too slow to report.
  await page.getByText('Needs attention').waitFor({ state: 'hidden' })
  await takeScreenshot(page, 'power-failure')
}

if (missingPeers('chromium') !== undefined) await installThirdPartyPrograms((line) => console.error(line))
await using browser = await launchBrowser()
await photographNode(browser)
await photographCluster(browser)
