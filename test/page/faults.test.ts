import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { homeLab } from '../../src/lab/world/index.ts'
import { accessibilityProblems } from './accessibility.ts'
import { SCREENS } from './browser.ts'
import { ReverseProxy } from './reverse-proxy.ts'
import { act, button, card, confirm, dialog, headline, link, shows, textOf, topBar, useSite } from './visits.ts'

const MARKUP = `<img src=x onerror="alert(1)"></p><script>alert(2)</script>&amp;`
const DAY_MS = 86_400_000

// The site runs in real time, because the page compares the watchdog's clock with its own.
const { site, visit } = useSite({
  pace: 1,
  spec: homeLab(),
  configure: async (configuration, site) => {
    configuration.rounds = { interval: '10s' }
    configuration.deviceCheck = '10s'
    configuration.powerDevices[0]!.outlets = [{ outlet: 3, label: MARKUP }]
    await site.addUser('admin')
  },
})

/** Triggers a new event at the watchdog, and asserts that the page shows it without being stale. */
async function staysCurrent(page: Page, title: string): Promise<void> {
  await site().fire({ title, severity: 'critical' })
  await shows(headline(page), new RegExp(`^${title}`))
  await site().fire({ title, severity: 'critical', status: 'resolved' })
  await shows(headline(page), new RegExp(`^(?!${title}|Last known).`))
}

test('labels, alert texts and reasons full of markup stay text, and a long word breaks no layout', async () => {
  const script = 'javascript:alert(3)'
  const alert = {
    title: MARKUP,
    description: `${MARKUP} ${'w'.repeat(500)}`,
    labels: { disk: MARKUP },
    link: script,
    runbookUrl: script,
  }
  await site().fire(alert)
  const page = await visit('', { ...SCREENS.narrow, as: 'admin' })
  const madeOfMarkup = page.locator('body').locator('img, script, [href^=javascript]')
  await button(page, 'Pause').tap()
  await page.getByLabel('Reason').fill(MARKUP)
  await confirm(page, 'Pause')
  await shows(headline(page), MARKUP.slice(0, -1))
  for (const name of ['Status', 'Power device strip', 'In progress']) await shows(card(page, name), MARKUP)
  expect(await madeOfMarkup.count()).toBe(0)
  await act(card(page, 'Recovery'), 'Resume')
  await link(card(page, 'Status'), 'Details').tap()
  await card(page, 'Details').locator('summary').tap()
  await shows(card(page, 'Details').locator('dl'), MARKUP)
  expect(await madeOfMarkup.count()).toBe(0)
  expect(await accessibilityProblems(page)).toEqual([])
  await site().fire({ ...alert, status: 'resolved' })
})

test('changes reach a page by server-sent events', async () => {
  const page = await visit()
  const devtools = await page.context().newCDPSession(page)
  let streamed = ''
  devtools.on('Network.eventSourceMessageReceived', ({ data }) => {
    streamed += data
  })
  await devtools.send('Network.enable')
  await page.reload()
  // A page on a busy machine polls for a while, and tries its stream again later.
  await expect.poll(() => staysCurrent(page, 'Streamed').then(() => streamed)).toContain('Streamed')
})

test('a restart of the watchdog is shown, and the page reconnects without losing the login or the uptime of a host', async () => {
  const page = await visit('', { as: 'admin' })
  await card(page, 'Hosts').waitFor()
  const upSinceMs = site().daemon.archive.upSinceMs('nas')
  await site().stop()
  try {
    await shows(topBar(page), /Connection lost.*This data is \d.* old/)
    await shows(headline(page), /^Last known/)
    expect(await accessibilityProblems(page)).toEqual([])
  } finally {
    await site().start()
  }
  await staysCurrent(page, 'After the restart')
  await site().seesAllUp()
  expect(upSinceMs).toBeTypeOf('number')
  await expect.poll(() => site().daemon.archive.upSinceMs('nas')).toBe(upSinceMs)
  await act(card(page, 'Recovery'), 'Pause')
  await act(card(page, 'Recovery'), 'Resume')
})

test('an audit that is left open runs again after a restart of the watchdog, so its risks can be accepted', async () => {
  const page = await visit('#/audit', { as: 'admin' })
  const finding = page.getByRole('article').filter({ hasText: 'Notifications have not been tested recently' })
  await finding.waitFor()
  await site().stop()
  const rerun = page.waitForResponse((response) => response.url().endsWith('/api/v1/audit') && response.ok())
  await site().start()
  await rerun
  await act(finding, 'Accept risk')
  await shows(finding, /Accepted$/)
})

test('behind a proxy that buffers events, under a sub-path, the page stays current and can act', async () => {
  await using proxy = await ReverseProxy.before(site().url)
  proxy.mode = 'buffering'
  const page = await visit(proxy.url, { as: 'admin' })
  await staysCurrent(page, 'Buffered')
  await act(card(page, 'Recovery'), 'Pause')
  await act(card(page, 'Recovery'), 'Resume')
})

test('a connection that dies without closing is shown as lost, and what was missed arrives later', async () => {
  await using proxy = await ReverseProxy.before(site().url)
  const page = await visit(proxy.url, { as: 'admin' })
  await card(page, 'Hosts').waitFor()
  proxy.mode = 'dead'
  await site().fire({ title: 'Missed' })
  await shows(headline(page), /^Last known/)
  proxy.mode = 'passing'
  await shows(headline(page), /^Missed/)
  await site().fire({ title: 'Missed', status: 'resolved' })
})

test.each([-3, 3])('a phone whose clock is off by %i days shows ages by the clock of the watchdog', async (days) => {
  const page = await visit('', SCREENS.phone)
  await page.clock.setSystemTime(Date.now() + days * DAY_MS)
  await page.reload()
  const title = `Off by ${days}`
  await site().fire({ title, startsAt: new Date(Date.now() - 2 * DAY_MS).toISOString() })
  await shows(page.getByRole('main'), new RegExp(`${title}\\.? for 2 d`))
  await shows(headline(page), /^(?!Last known)./)
  await site().fire({ title, status: 'resolved' })
})

test('an order whose response arrives after a page reload is carried out once, and shown', async () => {
  const page = await visit('#/hosts/pve1', { as: 'admin' })
  let orders = 0
  await page.route('**/api/v1/orders', async (route) => {
    await route.fetch()
    orders += 1
  })
  await button(page, 'Start maintenance').click()
  await button(dialog(page), 'Start maintenance').click()
  await expect.poll(() => orders).toBe(1)
  await shows(dialog(page), 'Waiting for the response')
  await page.reload()
  await button(page, 'End maintenance').waitFor()
  await shows(card(page, 'Events'), 'admin')
  expect([orders, await textOf(dialog(page))]).toEqual([1, ''])
})

test('an order whose response is lost is not reported as a failure', async () => {
  const page = await visit('#/hosts/pve2', { as: 'admin' })
  await page.route('**/api/v1/orders', async (route) => {
    await route.fetch()
    await route.abort('connectionreset')
  })
  expect(await act(card(page, 'State'), 'Start maintenance')).toContain('may have been carried out')
  await button(page, 'End maintenance').waitFor()
})

test('a long list draws the rows near the screen, and its last ones when they are scrolled to', async () => {
  await Promise.all(
    Array.from({ length: 10 }, (_, rack) => rack).map(async (rack) => {
      for (let disk = 0; disk < 12; disk += 1) await site().fire({ title: `Disk ${rack}.${disk} failed` })
    }),
  )
  const firing = async () => (await (await fetch(`${site().url}api/v1/page/overview`)).json()).sections.firing
  await expect.poll(firing).toBeGreaterThanOrEqual(120)
  const page = await visit('#/alerts', SCREENS.phone)
  const alerts = card(page, 'Firing alerts')
  const end = alerts.locator('ul').last()
  await shows(alerts, 'Disk')
  expect(await textOf(end)).toBe('')
  await end.scrollIntoViewIfNeeded()
  await shows(end, 'Acknowledge')
  expect(await alerts.getByRole('listitem').count()).toBeLessThan(120)
})
