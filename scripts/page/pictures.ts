// `npm run pictures` takes the three screenshots in docs/pictures/, using the lab.
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { launchBrowser, openTab, SCREENS } from '../../test/page/browser.ts'
import { PASSWORD, PageSite } from '../../test/page/page-site.ts'
import { missingPeers } from '../../test/peers/find-peer.ts'
import { installPeers } from '../peers.ts'

async function takeScreenshot(page: Page, name: string): Promise<void> {
  const path = `docs/pictures/${name}.png`
  await page.screenshot({ path: join(import.meta.dirname, '../..', path), animations: 'disabled' })
  console.log(`${path} written.`)
}

if (missingPeers('chromium') !== undefined) await installPeers((line) => console.error(line))
await using browser = await launchBrowser()
await using site = await PageSite.open()
const { page: desktop } = await openTab(browser, { colorScheme: 'light', viewport: { width: 1280, height: 1090 } })
const { page: phone } = await openTab(browser, { ...SCREENS.phone, colorScheme: 'dark', deviceScaleFactor: 1.5 })
await site.addUser('admin')
await phone.request.post(`${site.url}api/v1/session/login`, { data: { name: 'admin', password: PASSWORD } })
await desktop.goto(site.url)
await phone.goto(site.url)

console.error('Waiting a minute for the history bars to fill ...')
await desktop.getByRole('img', { name: 'of the last 30 rounds' }).first().waitFor()
await phone.getByRole('button', { name: /pve2 on/ }).click()
await phone.getByText('Warnings').waitFor()
await takeScreenshot(phone, 'action')
await phone.getByRole('button', { name: 'Cancel' }).click()

await site.lab.act({ kind: 'hang', host: 'pve3' })
await desktop.getByText('it is off, and will be turned on again').waitFor()
await takeScreenshot(desktop, 'overview')

await desktop.getByRole('heading', { name: 'All 5 hosts are up.' }).waitFor()
await site.lab.act({ kind: 'mains-off' })
await phone
  .getByRole('timer')
  .filter({ hasText: /^[1-3]:/ })
  .waitFor()
await phone.evaluate(() => scrollTo(0, 0))
await takeScreenshot(phone, 'power-failure')
