import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { HOUR_MS } from '../../src/core/time.ts'
import { accessibilityProblems } from './accessibility.ts'
import { SCREENS } from './browser.ts'
import { button, card, dialog, link, shows, textOf, topBar, useSite } from './visits.ts'

const { site, visit, showsLater } = useSite({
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
    await showsLater(main(page), says)
    expect.soft(await accessibilityProblems(page), page.url()).toEqual([])
  }
  await check(/Pool tank is degraded\. for \d.*Acknowledge Silence.*Not protected yet.*Accept risk/)
  await link(card(page, 'Status'), 'Details').tap()
  await check(/^Pool tank is degraded for \d.*Acknowledge Silence What happened(?!.*Who was notified discord)/)
  await showsLater(
    card(page, 'The newest message'),
    /Delivered by discord\. It rang because its severity is critical\./,
  )
  await card(page, 'Details').locator('summary').tap()
  await check(/Who was notified discord (?:delivered|sent).*\d.*Timeline/)
  for (const [tab, says] of [
    ['Alerts', /Channels.*discord/],
    ['Guests', /web1 \(100\) disk \d+ % · pve1 · HA · backup \d.* ago running.*db1/],
    ['Backups', /\d of \d guests ha(?:s|ve) a successful backup.*web1 \(100\).*Backup jobs backup-nightly/],
  ] as const) {
    await link(page.getByRole('navigation'), tab).tap()
    await check(says)
  }
  for (const [screen, says] of [
    ['Storage', /Storage and disks.*local on pve1.*Used \d+ %/],
    ['UPS', /How long each host stays up.*pve1/],
    ['Events', /The watchdog started/],
    ['Audit', /Notifications have no fallback.*is the only notification channel/],
  ] as const) {
    await link(page.getByRole('navigation'), 'More').tap()
    await link(main(page), screen).tap()
    await check(says)
  }
  await page.goto(`${site().url}#/guest/100`)
  await check(/web1 \(100\) running.*Node pve1/)
  const inProxmox = () => link(page, 'Open in Proxmox').getAttribute('href')
  expect(await inProxmox()).toMatch(/^https:\/\/127[\d.]+:\d+\/#v1:0:=qemu%2F100$/)
  await page.goto(`${site().url}#/hosts/pve2`)
  await check(
    /pve2 up for \d+ d.*If pve2 fails now.*db1.*Last 30 days.*Cause of last reboot.*armed Disarm.*All \d+ guards/,
  )
  expect(await inProxmox()).toMatch(/\/#v1:0:=node%2Fpve2$/)
  expect(await textOf(main(page))).not.toContain('peers-see-it')
  await page.getByText(/All \d+ guards/).tap()
  await shows(card(page, 'Guards'), /The other nodes still see pve2.*peers-see-it/)
  await button(page, 'Power-cycle').tap()
  await shows(dialog(page), 'strip/1')
  expect(await accessibilityProblems(page)).toEqual([])
  await button(page, 'Cancel').tap()
  await button(page, 'Log out').tap()
  await link(page, 'Log in').tap()
  await check(/Password/)
})

test('the overview shows what needs a person, what is in progress, the hosts, and one line for each kind of notice', async () => {
  for (const node of ['pve1', 'pve2', 'pve3', 'pve4'])
    await site().fire({ title: `${node} has mail`, severity: 'info', labels: { alertname: 'Mail', node } })
  for (const title of ['Fan 1 failed', 'Fan 2 failed']) await site().fire({ title, severity: 'warning' })
  await site().daemon.order({ order: 'maintenance', host: 'nas', forMs: 3_600_000, by: 'test', reason: 'fan' })
  const page = await visit('', SCREENS.phone)
  await shows(main(page), /Needs attention.*Fan 2 failed.*In progress nas is in maintenance.*Hosts \d of 5 up.*Notices/)
  await shows(card(page, 'Notices'), /^Notices pve1 has mail and 3 more like it$/)
  await card(page, 'Notices').locator('summary').tap()
  await shows(card(page, 'Notices'), /pve4 has mail.*Silence/)
  expect(await accessibilityProblems(page)).toEqual([])
  await site().daemon.order({ order: 'maintenance-end', host: 'nas', by: 'test' })
})

test.each(['events', 'audit', 'more'])('on a phone, the tab More is marked on the screen %s', async (screen) => {
  const page = await visit(`#/${screen}`, SCREENS.phone)
  await shows(page.getByRole('navigation').locator('[aria-current]:visible'), /^More$/)
})

test('the mode stays visible at the end of a long page', async () => {
  const page = await visit('', SCREENS.narrow)
  // The page is short until the overview has arrived and is painted.
  await card(page, 'Hosts').waitFor()
  await page.getByRole('contentinfo').scrollIntoViewIfNeeded()
  expect(await page.evaluate(() => scrollY)).toBeGreaterThan(SCREENS.narrow.viewport.height)
  expect((await topBar(page).getByText('Dry-run').boundingBox())?.y).toBeGreaterThanOrEqual(0)
})

test('the script for graphs is fetched when a host is opened, and draws all four', async () => {
  const page = await visit()
  const pve1 = link(card(page, 'Hosts'), 'pve1')
  await pve1.waitFor()
  await Promise.all([page.waitForRequest(/assets\/plot-.*\.js$/), pve1.click()])
  for (const name of ['Response time', 'Power draw', 'CPU', 'Memory']) {
    await card(page, 'Graphs').getByRole('img', { name }).locator('canvas').waitFor()
  }
  await Promise.all([page.waitForRequest(/history\?range=week$/), page.getByRole('radio', { name: 'week' }).check()])
  await showsLater(card(page, 'Graphs'), /CPU \S+ % at \d{4}-/)
})

test('the table of guests is sorted by a column, in both directions', async () => {
  const page = await visit('#/guests')
  const names = page.getByRole('row').getByRole('link')
  await shows(names, /^web1.*template/)
  await button(page, 'Guest').click()
  await shows(names, /^app3.*web1 \(100\)$/)
  await button(page, 'Guest').click()
  await shows(names, /^web1.*app3 \(102\)$/)
})

test('a successful backup of the last 24 hours is counted even if a later one has failed', async () => {
  const guests = [2, 30].map((hours, index) => {
    const lastGood = { agoMs: hours * HOUR_MS }
    return { cluster: 'home', id: `qemu/${index}`, vmid: index, name: 'web', state: 'failed', lastGood, runs: [] }
  })
  const page = await visit()
  await page.route('**/api/v1/backups', (route) => route.fulfill({ json: { guests, jobs: [] } }))
  await link(page.getByRole('navigation'), 'Backups').click()
  await shows(card(page, 'Last 24 hours'), '1 of 2 guests has a successful backup 2 failed')
})

test('a runbook link opens at its alert on a phone', async () => {
  const page = await visit('runbook#proxmoxoutletnoton', SCREENS.narrow)
  const top = async () => (await page.getByRole('heading', { name: 'ProxmoxOutletNotOn' }).boundingBox())?.y
  await expect.poll(top).toBeLessThan(SCREENS.narrow.viewport.height / 2)
  expect(await top()).toBeGreaterThan((await topBar(page).boundingBox())!.height)
  expect(await accessibilityProblems(page)).toEqual([])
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

test('the filters of the event log survive a reload, keep offering the other codes, and find a date', async () => {
  const page = await visit('#/events')
  const events = main(page).getByRole('listitem')
  const codes = page.getByRole('combobox', { name: 'Code' })
  await shows(events, 'pve1')
  const offered = await codes.getByRole('option').allInnerTexts()
  const [day = ''] = (await textOf(main(page))).match(/\d{4}-\d\d-\d\d/) ?? []
  await codes.selectOption('host-up')
  await shows(events, /^(?!.*started).*host-up/)
  expect(await codes.getByRole('option').allInnerTexts()).toEqual(expect.arrayContaining(offered))
  await page.getByRole('combobox', { name: 'Host' }).selectOption('nas')
  await page.getByLabel('Search').pressSequentially(day)
  await page.reload()
  await shows(events, /^(?!.*pve1).*nas.*host-up/)
  expect([await codes.inputValue(), await page.getByLabel('Search').inputValue()]).toEqual(['host-up', day])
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
  await expect.poll(ink).toBeGreaterThan(128)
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
  ['#/hosts/gone', 'no host named gone'],
  ['#/hosts/%E0%A4%A', 'no host named'],
  ['#/guest/main%2Fqemu%2F999', 'There is no guest'],
  ['#/alerts/99999', /no alert/i],
  ['#/nowhere', 'Page not found'],
])('an old or broken link such as %s shows an explanation', async (where, says) => {
  const page = await visit(where)
  await shows(main(page), says)
})

test('on a phone, a guest’s screen says whether it would be brought back, and how to exempt it', async () => {
  const page = await visit('#/guest/103', { ...SCREENS.phone, as: 'admin' })
  await showsLater(
    card(page, 'Would it be brought back?'),
    /After a crash of pve\d.*After a kill.*no The watchdog would not.*tag it no-recover/i,
  )
  expect(await accessibilityProblems(page)).toEqual([])
})
