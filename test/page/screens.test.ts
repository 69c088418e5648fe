import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { accessibilityProblems } from './accessibility.ts'
import { SCREENS } from './browser.ts'
import { button, card, dialog, link, shows, topBar, useSite } from './visits.ts'

const { site, visit } = useSite({
  pace: 10,
  configure: async (configuration, site) => {
    configuration.mode = 'dry-run'
    await site.addUser('admin')
  },
})

const main = (page: Page) => page.getByRole('main')

test('every screen has a heading, fits 320 px and passes axe-core in both themes', async () => {
  await site().fire({ title: 'Pool tank is degraded', severity: 'critical' })
  const page = await visit('', { ...SCREENS.narrow, as: 'admin' })
  const check = async (says: RegExp) => {
    await shows(main(page), says)
    expect.soft(await accessibilityProblems(page), page.url()).toEqual([])
  }
  await check(/Pool tank is degraded critical · for \d.*Acknowledge Silence/)
  await link(page, 'Pool tank is degraded').tap()
  await check(/Timeline.*Who was notified discord (?:delivered|sent).*\d/)
  for (const [tab, says] of [
    ['Alerts', /Channels.*discord/],
    ['Guests', /web1.*db1/],
    ['UPS', /How long each host runs.*pve1/],
    ['Events', /The watchdog started/],
    ['Audit', /Only one channel is configured/],
  ] as const) {
    await link(page.getByRole('navigation'), tab).tap()
    await check(says)
  }
  await page.goto(`${site().url}#/hosts/pve2`)
  await check(/pve2 has been up.*The other nodes still see pve2.*Why it last rebooted/)
  await button(page, 'Power-cycle').tap()
  await shows(dialog(page), 'strip/1')
  expect(await accessibilityProblems(page)).toEqual([])
  await button(page, 'Cancel').tap()
  await button(page, 'Log out').tap()
  await link(page, 'Log in').tap()
  await check(/Password/)
})

test('the mode stays visible at the end of a long page', async () => {
  const page = await visit('', SCREENS.narrow)
  await page.getByRole('contentinfo').scrollIntoViewIfNeeded()
  expect(await page.evaluate(() => scrollY)).toBeGreaterThan(SCREENS.narrow.viewport.height)
  expect((await topBar(page).getByText('Dry-run').boundingBox())?.y).toBeGreaterThanOrEqual(0)
})

test('the script for graphs is fetched when a host is opened, and draws all four', async () => {
  const page = await visit()
  const pve1 = link(card(page, 'Hosts'), 'pve1')
  await pve1.waitFor()
  await Promise.all([page.waitForRequest(/assets\/plot-.*\.js$/), pve1.click()])
  for (const name of ['Response time', 'Power drawn', 'CPU', 'Memory']) {
    await card(page, 'Graphs').getByRole('img', { name }).locator('canvas').waitFor()
  }
})

test('the event log is filtered by host and by words', async () => {
  const page = await visit('#/events')
  const events = main(page).getByRole('listitem')
  await shows(events, 'pve1')
  await page.getByRole('combobox', { name: 'Host' }).selectOption('nas')
  await shows(events, /^(?!.*pve1).*nas/)
  await page.getByLabel('Search').fill('no event says this')
  await shows(main(page), 'No events.')
})

test('a wall display is larger, and offers no actions even to an operator', async () => {
  const page = await visit('', { ...SCREENS.wall, as: 'admin' })
  const fontPx = () =>
    link(card(page, 'Hosts'), 'pve1').evaluate((name) => Number.parseFloat(getComputedStyle(name).fontSize))
  const usualPx = await fontPx()
  await page.goto(`${site().url}?kiosk`)
  await shows(page.getByRole('contentinfo'), 'admin')
  expect(await fontPx()).toBeGreaterThan(usualPx)
  expect(await main(page).getByRole('button').count()).toBe(0)
  expect(await accessibilityProblems(page)).toEqual([])
})

test('the page follows the theme of the device, and nothing moves where motion is reduced', async () => {
  const page = await visit('', { colorScheme: 'light', reducedMotion: 'reduce' })
  const ink = () => page.evaluate(() => Number(/\d+/.exec(getComputedStyle(document.body).color)))
  await button(page, 'Pause').click()
  expect(await ink()).toBeLessThan(128)
  await page.emulateMedia({ colorScheme: 'dark' })
  expect(await ink()).toBeGreaterThan(128)
  const durations = await page
    .locator('*')
    .evaluateAll((all) =>
      all.map((each) => getComputedStyle(each)).flatMap((style) => [style.animationDuration, style.transitionDuration]),
    )
  expect(new Set(durations)).toEqual(new Set(['0s']))
})

test('Chromium would install the page as an app', async () => {
  const page = await visit()
  const devtools = await page.context().newCDPSession(page)
  expect((await devtools.send('Page.getAppManifest')).errors).toEqual([])
  const { installabilityErrors } = await devtools.send('Page.getInstallabilityErrors')
  // Every tab in these tests is an incognito tab.
  expect(installabilityErrors.map(({ errorId }) => errorId)).toEqual(['in-incognito'])
})

test.each([
  ['#/hosts/gone', 'No host called gone'],
  ['#/hosts/%E0%A4%A', 'No host called'],
  ['#/alerts/99999', /no alert/i],
  ['#/nowhere', 'no such page'],
])('an old or broken link such as %s shows an explanation', async (where, says) => {
  const page = await visit(where)
  await shows(main(page), says)
})
