// These tests share one lab and run in order: first in dry-run mode, and then in act mode.
import { readFileSync } from 'node:fs'
import { assert, expect, test } from 'vitest'
import { parseSupportFile } from '../../src/api/support-file.ts'
import { replayDecision } from '../../src/core/support/replay.ts'
import { accessibilityProblems } from './accessibility.ts'
import { SCREENS } from './browser.ts'
import { act, button, card, dialog, headline, link, shows, useSite } from './visits.ts'

const DOWNLOAD = 'Download a support file'

const { site, visit, showsLater } = useSite({
  configure: async (configuration, site) => {
    configuration.mode = 'dry-run'
    await site.addUser('admin')
  },
})

test('the question before a cut names the guests that would lose power', async () => {
  const page = await visit('#/hosts/pve2', { as: 'admin' })
  await button(page, 'Power-cycle').click()
  await shows(dialog(page), /lose power.*db1 \(101\) and app3 \(102\)/)
})

test('in dry-run mode, the overview says what the watchdog would have done', async () => {
  const page = await visit()
  await site().lab.applyAction({ kind: 'hang', host: 'pve3' })
  await showsLater(card(page, 'What it would have done'), /has watched for .* pve3 would have been power-cycled at \d/)
})

test('a problem shows what its power cycle rested on, and an operator downloads a file that replays it', async () => {
  site().configuration.mode = 'act'
  expect(await site().daemon.reload()).toMatchObject({ ok: true })
  await site().reports('cycle-begun')
  const overview = await visit()
  await shows(headline(overview), /^pve3 is down/)
  const problem = (await link(card(overview, 'Status'), 'Details').getAttribute('href'))!

  const page = await visit(problem, { ...SCREENS.phone, as: 'admin' })
  const evidence = card(page, 'The evidence for each action')
  await evidence.getByText('pve3 is being power-cycled').click()
  await shows(
    evidence,
    /being power-cycled.*Probes: .*Other nodes: none saw it.*Meter: 95 W.*UPS ups: on mains.*Guards: none/,
  )
  expect(await accessibilityProblems(page)).toEqual([])

  const error = { code: 'unavailable', sentence: 'This watchdog cannot build a support file.' }
  await page.route(/\/page\/support\?/, (route) => route.fulfill({ status: 503, json: { error } }), { times: 1 })
  await page.getByText(DOWNLOAD).click()
  await shows(card(page, 'Details').getByRole('alert'), `Nothing was downloaded. ${error.sentence}`)

  const [download] = await Promise.all([page.waitForEvent('download'), button(page, DOWNLOAD).click()])
  expect(download.suggestedFilename()).toMatch(/^proxmox-watchdog-support-\d+\.json$/)
  expect(await card(page, 'Details').getByRole('alert').innerText()).toBe('')
  const text = readFileSync(await download.path(), 'utf8')
  expect(text).not.toMatch(/pve\d|db1|admin/)
  const parsed = parseSupportFile(JSON.parse(text))
  assert(parsed.ok)
  const decisions = parsed.file.decisions.map(replayDecision)
  expect(decisions.flatMap(({ replayed }) => replayed.map(({ code }) => code))).toContain('cycle-begun')
  expect(decisions.filter(({ isSame }) => !isSame)).toEqual([])

  const anonymous = await visit(problem)
  await shows(card(anonymous, 'Details'), 'pve3 is down')
  expect(await button(anonymous, DOWNLOAD).count()).toBe(0)
})

test('a problem that has ended is a line on the overview and under Alerts, which opens its screen', async () => {
  await site().fire({ title: 'The scrub failed', severity: 'warning' })
  const alerts = await visit('#/alerts', SCREENS.phone)
  await shows(card(alerts, 'Firing alerts'), 'The scrub failed')
  await site().fire({ title: 'The scrub failed', severity: 'warning', status: 'resolved' })
  await showsLater(
    card(alerts, 'Past problems'),
    /In 30 days.*\w{3} \d\d:\d\d The scrub failed, over after.*Past alerts/,
  )
  expect(await accessibilityProblems(alerts)).toEqual([])

  const page = await visit()
  await card(page, 'Recent problems').getByText('The scrub failed').click()
  await shows(card(page, 'What happened'), 'Resolved: The scrub failed')
})

test('the screen of an alert sets off a command, and does not show its backticks', async () => {
  const title = 'The token is rejected'
  await site().fire({ title, description: 'Run `proxmox-watchdog proxmox check` first.', severity: 'warning' })
  const findAlert = () =>
    site()
      .daemon.alerting?.list({ status: 'firing', limit: 100 })
      .find(({ labels }) => labels.alertname === title)
  await expect.poll(findAlert).toBeDefined()
  const page = await visit(`#/alerts/${findAlert()?.id}`)
  await page.locator('summary', { hasText: title }).click()
  const description = page.locator('details p.prose', { hasText: 'proxmox check' })
  expect(await description.textContent()).toBe('Run proxmox-watchdog proxmox check first.')
})

test('a problem that has had its ending shows that, even while one of its alerts is still listed', async () => {
  const title = 'The node has rebooted'
  await site().fire({ title, severity: 'warning' })
  const findAlert = () =>
    site()
      .daemon.alerting?.list({ status: 'firing', limit: 100 })
      .find(({ labels }) => labels.alertname === title)
  await expect.poll(findAlert).toBeDefined()
  const page = await visit(`#/alerts/${findAlert()?.id}`, { as: 'admin' })
  const acknowledge = button(card(page, 'Problem'), /^Acknowledge/)
  await acknowledge.waitFor()
  await page.route(/\/page\/problem\?/, async (route) => {
    const report = await (await route.fetch()).json()
    await route.fulfill({ json: { ...report, title: 'It is back', tone: 'ok', ended: Date.now(), isClosed: true } })
  })
  await shows(headline(page), 'It is back')
  expect(await acknowledge.count()).toBe(0)
  await page.unrouteAll({ behavior: 'ignoreErrors' })
})

test('the audit drops a finding once its button has fixed it', async () => {
  const page = await visit('#/audit', { as: 'admin' })
  const finding = page.getByRole('article').filter({ hasText: 'Notifications have not been tested recently' })
  await act(finding, 'Run a drill')
  await finding.waitFor({ state: 'detached' })
})
