// These tests share one lab and run in order.

import { expect, test, vi } from 'vitest'
import { PAGE_PATHS } from '../../src/api/page.ts'
import { ROUTES } from '../../src/api/routes.ts'
import { COMMON_APPLICATIONS } from '../../src/core/guests/applications/ports.ts'
import { ApplicationProbes } from '../../src/engine/guests/applications/probes.ts'
import type { ApplicationTracker } from '../../src/engine/guests/applications/tracker.ts'
import { GuestProbes } from '../../src/engine/guests/probes.ts'
import { buildApplicationList } from '../../src/http/page/application-rows.ts'
import { findGuests } from '../../src/http/page/guests.ts'
import { getCheckContext } from '../../src/http/views/cluster-models.ts'
import { startPages } from '../../src/io/http-client/start-page.ts'
import { accessibilityProblems } from './accessibility.ts'
import { SCREENS } from './browser.ts'
import { act, button, card, confirm, dialog, link, row, shows, useSite, watchForNotice } from './visits.ts'

const openPorts = new Set([80, 2283, 7000, 8096, 8123])

// The watchdog never probes a guest on loopback, and no test may send beyond it, so these probes open no socket.
vi.spyOn(ApplicationProbes.prototype, 'probe').mockImplementation(async (targets) => {
  const answer = { outcome: 'answered', detail: 'HTTP 200' } as const
  const refusal = { outcome: 'failed', detail: 'connection refused' } as const
  const redirect = { outcome: 'answered', detail: 'HTTP 302', httpStatus: 302 } as const
  const reply = (port: number) => (port === 80 ? redirect : answer)
  return new Map(targets.map((target) => [target, openPorts.has(target.port) ? reply(target.port) : refusal]))
})
vi.spyOn(startPages, 'readTitle').mockResolvedValue('')
vi.spyOn(GuestProbes.prototype, 'probe').mockResolvedValue({ responded: [], unresponsive: [] })

const { site, visit, showsLater } = useSite({
  pace: 20,
  configure: async (configuration, site) => {
    configuration.applications = { discover: true }
    await site.lab.applyAction({ kind: 'guest-addresses', guest: 'c3', addresses: ['192.0.2.103'] })
    await site.addUser('admin')
    await site.addUser('vera', 'viewer')
  },
})

/** Records applications as found, which would otherwise take an hour. */
function skipLearning(...ports: number[]): void {
  const { model, guest } = findGuests(site().daemon, '103')[0]!
  const tracker = getCheckContext(model).evidence.applications as ApplicationTracker
  tracker.commit(guest, { applications: COMMON_APPLICATIONS.filter((each) => ports.includes(each.port)) })
}

async function waitForAlert(name: string): Promise<number | undefined> {
  const find = () =>
    site()
      .daemon.alerting?.list({ status: 'firing', limit: 100 })
      .find(({ labels }) => labels.alertname === name)
  await site().fastForward(() => expect.poll(find).toBeDefined())
  return find()?.id
}

test('a viewer sees the applications and the guests that are not watched, and cannot choose', async () => {
  const page = await visit('#/guests', { as: 'vera' })
  await link(page, 'c3 (103)').waitFor()
  await site().runUntil(() => site().daemon.applicationChoices()?.getFirstScan() === undefined)
  skipLearning(80, 2283, 8096)
  await link(page, 'Applications').click()
  await showsLater(row(page, 'Immich'), /Immich c3 \(103\) up.*Only warns/)
  await showsLater(row(page, 'port 80'), 'only a redirect is watched')
  await row(page, 'Immich')
    .getByRole('img', { name: /last 30 days/ })
    .waitFor()
  expect(await button(page, /Let .* ring/).count()).toBe(0)
  await card(page, 'Not watched').locator('summary').click()
  await shows(card(page, 'Not watched'), /^No application is watched in \d+ guests .*app3 \(102\)/)
  expect(await row(card(page, 'Not watched'), 'old (104)').count()).toBe(0)
  await link(row(page, 'Immich'), 'c3 (103)').click()
  await shows(card(page, 'Applications'), /192.0.2.103.*Immich/)
  await button(page, /Details of Immich/).click()
  expect(await button(card(page, 'Applications'), /^(?!Details)/).count()).toBe(0)
  for (const { path } of [
    ROUTES.chooseApplication,
    ROUTES.confirmApplications,
    ROUTES.allowRestarts,
    ROUTES.restartGuest,
    ROUTES.resetGuest,
  ]) {
    const response = await page.request.post(new URL(path, site().url).href, { data: {} })
    expect(await response.text()).toContain('only operators')
  }
})

test('on a narrow phone, what a failure would lead to stands on one line beside its button', async () => {
  const page = await visit('#/applications', { ...SCREENS.narrow, as: 'admin' })
  const outlook = await row(page, 'Immich').getByText('Only warns').boundingBox()
  expect(outlook?.height).toBeLessThan(30)
})

test('of 1,000 guests, only the rows near the screen are rendered, and a search finds the others', async () => {
  const view = (await buildApplicationList(site().daemon)).guests.find(({ title }) => title === 'c3 (103)')
  const guests = Array.from({ length: 1_000 }, (_, index) => ({ ...view, guest: `lxc/${index}`, title: `ct${index}` }))
  const page = await visit()
  await page.route(`**${PAGE_PATHS.applications}`, (route) => route.fulfill({ json: { guests } }))
  await link(page.getByRole('navigation'), 'Applications').click()
  await link(page, 'ct0').first().waitFor()
  expect(await card(page, 'Applications').locator('li').count()).toBeLessThan(100)
  await page.getByLabel('Find an application').fill('ct999')
  await link(page, 'ct999').first().waitFor()
  expect(await accessibilityProblems(page)).toEqual([])
})

test('"Select all" ticks and unticks every guest whose restarts can be allowed', async () => {
  const { guests: views } = await buildApplicationList(site().daemon)
  const guests = views.map((view, index) => ({ ...view, isConsentOffered: index < 2 }))
  const page = await visit('', { as: 'admin' })
  await page.route(`**${PAGE_PATHS.applications}`, (route) => route.fulfill({ json: { guests } }))
  await link(page.getByRole('navigation'), 'Applications').click()
  await button(page, 'Allow restarts').click()
  const ticked = dialog(page).getByRole('checkbox', { checked: true })
  await page.getByLabel('Select all').check()
  await expect.poll(() => ticked.count()).toBe(3)
  await page.getByLabel('Select all').uncheck()
  await expect.poll(() => ticked.count()).toBe(0)
})

test('on a phone, an operator confirms an application and adds another, but not the port of a printer', async () => {
  const page = await visit('#/guest/103', { ...SCREENS.phone, as: 'admin' })
  const applications = card(page, 'Applications')
  await showsLater(applications, 'Home Assistant')
  await button(row(applications, 'Home Assistant'), 'Let it ring').click()
  await shows(row(applications, 'Home Assistant'), 'Rings')
  await applications.getByText('Add a port or path').click()
  await applications.getByLabel('Port', { exact: true }).fill('9100')
  await button(applications, 'Add').click()
  await shows(applications, 'printers print')
  await applications.getByLabel('Port', { exact: true }).fill('http')
  await button(applications, 'Add').click()
  await shows(applications, 'The port must be a number from 1 to 65535.')
  await applications.getByLabel('Port', { exact: true }).fill('7000')
  await applications.getByLabel('Path').fill('/health?key=hunter2')
  await applications.getByLabel('Name').fill('Wiki')
  expect(await accessibilityProblems(page)).toEqual([])
  await act(applications, 'Add')
  await showsLater(applications, 'Wiki up')
  expect(await link(applications, 'Wiki').getAttribute('href')).toBe('http://192.0.2.103:7000/')
})

test('a DNS check that fails says why, and is added all the same', async () => {
  const page = await visit('#/guest/103', { as: 'admin' })
  const applications = card(page, 'Applications')
  await applications.getByText('Add a port or path').click()
  await applications.getByLabel('Protocol').selectOption('DNS')
  expect([
    await applications.getByLabel('Port', { exact: true }).inputValue(),
    await applications.getByLabel('Path').count(),
  ]).toEqual(['53', 0])
  await applications.getByLabel('Protocol').selectOption('HTTP')
  expect(await applications.getByLabel('Port', { exact: true }).inputValue()).toBe('')
  await applications.getByLabel('Protocol').selectOption('DNS')
  await button(applications, 'Add').click()
  await shows(dialog(page), /DNS \(port 53\/udp\)/)
  await shows(dialog(page), 'The check fails now: connection refused.')
  await confirm(page, 'Add')
  await showsLater(applications, 'DNS failing')
  await row(applications, 'DNS')
    .getByLabel(/^Details/)
    .click()
  await act(row(applications, 'DNS'), 'Delete')
})

test('the link in the message about a missing application leads to "Stop watching", which can be undone', async () => {
  openPorts.delete(2283)
  const page = await visit(`#/alerts/${await waitForAlert('PveApplicationMissing')}`, { ...SCREENS.phone, as: 'admin' })
  await shows(card(page, 'Problem'), /The probes of .* may be off\. Restart guest Stop watching .*More actions$/)
  await page.getByText('More actions').click()
  await shows(card(page, 'Problem'), /It may be off for\s*an hour\s*a day Acknowledge Silence Ignore/)
  const readNotice = await watchForNotice(page)
  await button(page, 'Stop watching').click()
  expect(await readNotice()).toContain('stopped watching Immich')
  openPorts.add(2283)
  await link(page, 'Go to the guest').first().click()
  await button(page, 'Watch again').click()
  await showsLater(row(card(page, 'Applications'), 'Immich'), /Immich up.*Only warns/)
  await button(row(card(page, 'Applications'), 'Immich'), 'Let it ring').click()
  await shows(row(card(page, 'Applications'), 'Immich'), 'Rings')
})

test('on a phone, "Let them ring" and renaming need no dialog, but undoing and allowing downtime do', async () => {
  const page = await visit('', { ...SCREENS.phone, as: 'admin' })
  const reminder = card(page, 'Applications that would not ring')
  await shows(reminder, '2 applications would not ring if they failed.')
  const readNotice = await watchForNotice(page)
  await button(reminder, 'Let them ring').click()
  expect(await readNotice()).toContain('admin let 2 applications ring.')
  await reminder.waitFor({ state: 'detached' })
  await link(page.getByRole('navigation'), 'Applications').click()
  const jellyfin = row(card(page, 'Applications'), 'Jellyfin or Emby')
  await shows(jellyfin, 'Rings')
  await button(jellyfin, /Details/).click()
  await act(jellyfin, 'Only warn')
  await act(jellyfin, 'May be off for an hour')
  await shows(jellyfin, /may be off for an hour.*Only warns/)
  await jellyfin.getByLabel('Name').fill('x'.repeat(61))
  await button(jellyfin, 'Rename').click()
  await shows(card(page, 'Outcome'), /Not done.*at most 60 characters/)
  expect(await accessibilityProblems(page)).toEqual([])
  await jellyfin.getByLabel('Name').fill('Films')
  await button(jellyfin, 'Rename').click()
  await link(page, 'Films').waitFor()
})

test('an operator allows restarts for an essential application, and cancels one on the guest’s screen', async () => {
  const page = await visit('#/guest/103', { as: 'admin' })
  const applications = card(page, 'Applications')
  await button(page, /Details of Wiki/).click()
  await act(row(applications, 'Wiki'), 'Mark as essential')
  await link(page.getByRole('navigation'), 'Applications').click()
  await button(page, 'Allow restarts').click()
  await shows(dialog(page), /What will happen/i)
  expect(await button(dialog(page), 'Allow restarts').isDisabled()).toBe(true)
  await dialog(page).getByRole('checkbox', { name: 'c3 (103)', checked: false }).check()
  expect(await accessibilityProblems(page)).toEqual([])
  expect(await confirm(page, 'Allow restarts')).toContain('turned on restarts for dead applications in c3 (103)')
  expect(await dialog(page).count()).toBe(0)
  await link(page, 'c3 (103)').first().click()
  await button(page, /Details of Wiki/).click()
  await showsLater(row(applications, 'Wiki'), 'Restarts guest, then rings')
  openPorts.delete(7000)
  await waitForAlert('PveApplicationRestart')
  await shows(applications, 'A restart was announced')
  await site().runUntil(async () =>
    (await buildApplicationList(site().daemon)).guests.some(({ restart }) => restart.due),
  )
  await page.setViewportSize(SCREENS.phone.viewport)
  await shows(card(page, 'What is wrong'), /restart in about \d/)
  await button(card(page, 'What is wrong'), 'Cancel the restart').click()
  await shows(dialog(page), /^Cancel the restart of c3 \(103\) What will happen.*Go back Cancel the restart$/i)
  const countLines = (element: Element) => {
    const range = document.createRange()
    range.selectNodeContents(element)
    return range.getClientRects().length
  }
  for (const choice of await dialog(page).getByRole('button').all()) expect(await choice.evaluate(countLines)).toBe(1)
  await confirm(page, 'Cancel the restart')
  await shows(applications, 'The restart was cancelled')
  await act(applications, 'Delete')
  await link(applications, 'Wiki').waitFor({ state: 'detached' })
})

test('on a phone, a guest’s screen begins with its dead application and its button, and then lists its applications', async () => {
  openPorts.delete(2283)
  const alert = await waitForAlert('PveApplicationDown')
  const page = await visit('#/guest/103', { ...SCREENS.phone, as: 'admin' })
  const trouble = card(page, 'What is wrong')
  await shows(page.getByRole('main'), /c3 \(103\) running application down What is wrong Immich.* is down/)
  await shows(page.getByRole('heading', { level: 2 }), /^What is wrong Applications .*Graphs Events$/)
  expect(await link(trouble, /^Immich/).getAttribute('href')).toBe(`#/alerts/${alert}`)
  expect((await button(trouble, 'Restart guest').boundingBox())?.y).toBeLessThan(SCREENS.phone.viewport.height / 2)
  expect(await accessibilityProblems(page)).toEqual([])
})

test('on a phone, the card of a dead application restarts its guest after a warning about what still answers', async () => {
  const page = await visit(`#/alerts/${await waitForAlert('PveApplicationDown')}`, { ...SCREENS.phone, as: 'admin' })
  await shows(card(page, 'Problem'), /as essential.*Restart guest Acknowledge .*More actions$/)
  await shows(card(page, 'The newest message'), /Delivered by \S+ It rang because/)
  expect(await accessibilityProblems(page)).toEqual([])
  await button(card(page, 'Problem'), 'Restart guest').click()
  await shows(dialog(page), /will be rebooted cleanly.*what still responds/)
  expect(await confirm(page, 'Restart guest')).toContain('is being restarted')
  await shows(card(page, 'Problem'), 'The guest is being restarted')
  // The text comes with the problem's report, and the buttons with the feed, which can arrive later.
  await expect.poll(() => button(page, 'Restart guest').count()).toBe(0)
})
