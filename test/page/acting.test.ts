import type { Locator } from 'playwright-core'
import { afterAll, expect, test } from 'vitest'
import { getClusterFeeds } from '../../src/core/state/initial.ts'
import { type OpenIdProvider, startOpenIdProvider } from '../peers/openid-provider.ts'
import { SCREENS } from './browser.ts'
import { ReverseProxy } from './reverse-proxy.ts'
import {
  act,
  button,
  card,
  confirm,
  dialog,
  headline,
  link,
  logIn,
  row,
  shows,
  textOf,
  topBar,
  useSite,
} from './visits.ts'

let provider: OpenIdProvider
afterAll(() => provider?.close())

const { site, visit, showsLater } = useSite({
  pace: 10,
  configure: async ({ http }, site) => {
    const redirectUri = `${site.url}api/v1/session/openid/callback`
    provider = await startOpenIdProvider({ redirectUri, groups: { oncall: ['admins'], outsider: ['family'] } })
    const { issuer, clientId } = provider
    const clientSecret = site.secret('client-secret', provider.clientSecret)
    http.openId = { issuer, clientId, clientSecret, label: 'Lab SSO', operators: ['admins'] }
    await Promise.all([site.addUser('admin'), site.addUser('deputy'), site.addUser('guest', 'viewer')])
  },
})

const cutsOf = (name: string) =>
  site()
    .lab.state()
    .cuts.filter(({ host }) => host === name).length
const members = () => Object.values(getClusterFeeds(site().daemon.state()).peers)[0]?.members
const reported = () =>
  site()
    .events.map(({ sentence }) => sentence)
    .join('\n')

test('an action without a login asks for one, and runs only after the right password and a confirmation', async () => {
  const page = await visit('', SCREENS.phone)
  await button(page, 'Pause').tap()
  await logIn(dialog(page), 'admin', 'a wrong password')
  await shows(dialog(page), 'Incorrect username or password.')
  await logIn(dialog(page), 'admin')
  await shows(dialog(page), /What will happen/i)
  expect(reported()).not.toContain('admin')
  await button(dialog(page), 'Pause').tap()
  // This success has a warning, so its dialog stays.
  await shows(dialog(page).getByRole('status'), /is paused.*does not prevent/)
  await button(dialog(page), 'Close').tap()
  await shows(topBar(page), 'Paused')
  expect(reported()).toContain('admin')
  expect(await page.evaluate(() => document.cookie)).toBe('')
  await act(card(page, 'Recovery'), 'Resume')
  await shows(topBar(page), 'Act mode')
})

test('a failed login says so plainly and returns to the password, and the form says how to reset one', async () => {
  const page = await visit('#/login', SCREENS.phone)
  await logIn(page, 'a'.repeat(300))
  await shows(page.getByRole('alert'), /^Incorrect username or password\.$/)
  await page.getByLabel('Password', { exact: true }).and(page.locator(':focus')).waitFor()
  await page.getByText('Forgot your password?').tap()
  await shows(page.getByRole('main'), 'proxmox-watchdog users password NAME')
})

test('through a proxy nothing is shown before login or after logout, and a viewer is offered no action', async () => {
  await using proxy = await ReverseProxy.before(site().url)
  const page = await visit(`${proxy.url}#/hosts/pve1`)
  await shows(headline(page), 'Log in')
  expect(await page.content()).not.toContain('pve1 ')
  await logIn(page, 'guest')
  await shows(card(page, 'Power'), 'strip/0')
  expect(await page.getByRole('main').getByRole('button').count()).toBe(0)
  await button(page, 'Log out').click()
  await shows(headline(page), 'Log in')
  expect(await textOf(page.locator('body'))).not.toMatch(/pve1|hosts/)
})

test('maintenance is started and ended with the keyboard alone', async () => {
  const page = await visit('#/hosts/pve1', { as: 'admin' })
  const hasFocus = (part: Locator) => part.evaluate((element) => element === document.activeElement)
  const press = async (part: Locator) => {
    await part.and(page.locator(':enabled')).waitFor()
    for (let tabs = 0; !(await hasFocus(part)); tabs += 1) {
      expect(tabs).toBeLessThan(50)
      await page.keyboard.press('Tab')
    }
    await page.keyboard.press('Enter')
  }
  for (const [verb, next] of [
    ['Start maintenance', 'End maintenance'],
    ['End maintenance', 'Start maintenance'],
  ] as const) {
    await press(button(card(page, 'State'), verb))
    await press(button(dialog(page), verb))
    await expect.poll(() => hasFocus(button(card(page, 'State'), next))).toBe(true)
  }
})

test('an alert is acknowledged and silenced in the name of the logged-in user, and a drill reports each channel', async () => {
  await site().fire({ title: 'Pool tank is degraded' })
  const page = await visit('#/alerts', { as: 'deputy' })
  const alert = row(card(page, 'Firing alerts'), 'Pool tank')
  await act(alert, 'Acknowledge')
  await act(alert, 'Silence')
  await shows(alert, 'silenced · acknowledged by web:deputy')
  await shows(card(page, 'Silences'), /Pool tank is degraded.*by web:deputy/)
  await act(alert, 'Undo acknowledgement')
  await button(alert, 'Acknowledge').waitFor()
  await act(card(page, 'Silences'), 'End silence')
  await button(alert, 'Silence').waitFor()
  expect(await act(card(page, 'Channels'), 'Run a drill')).toContain('discord: ok')
})

test('a guest is muted on its screen, and the overview and the alerts name it and can unmute it', async () => {
  const page = await visit('#/guest/102', { ...SCREENS.phone, as: 'deputy' })
  await button(page, 'Mute').click()
  await shows(dialog(page), /Duration 1 hour 1 day 1 week What/i)
  await page.getByLabel('Duration').selectOption('1 day')
  expect(await confirm(page, 'Mute')).toContain('Muted app3 (102) for 24 h')
  await shows(card(page, 'Muted'), /ends in (?:23 h|24 h|1 d).*by web:deputy/)
  await shows(card(await visit('#/alerts', { as: 'deputy' }), 'Silences'), /about app3 \(102\) is sent.*Unmute/)
  const overview = await visit('', { ...SCREENS.phone, as: 'deputy' })
  await button(card(overview, 'Muted'), 'Unmute').click()
  await shows(dialog(overview), 'Alerts about app3 (102) will be sent again')
  await confirm(overview, 'Unmute')
  await button(page, 'Mute').waitFor()
})

test('a problem is ignored for its guest, is listed with who did it, and returns when that is undone', async () => {
  const page = await visit('', { as: 'deputy' })
  await site().lab.applyAction({ kind: 'guest-stop', guest: 'app3' })
  await showsLater(page.getByRole('main'), /app3 \(102\).* is down.*Ignore for this guest/)
  await button(page, 'Ignore for this guest').click()
  await shows(dialog(page), 'Safety checks and updates still take it into account')
  expect(await confirm(page, 'Ignore for this guest')).toMatch(/app3 \(102\).* is now ignored/)
  await shows(page.getByRole('main'), /^(?!.*app3 \(102\).* is down)/)
  await page.goto(`${site().url}#/alerts`)
  const list = card(page, 'Silences and ignored alerts')
  await shows(list, /app3 \(102\).* is down.*ignored · by web:deputy/)
  await button(list, 'Stop ignoring').waitFor()
  await row(card(page, 'Firing alerts'), 'app3').getByRole('link').click()
  await shows(card(page, 'Problem'), /app3 \(102\).* is down.*for \d.* · ignored.*Stop ignoring.*Runbook/)
  await act(card(page, 'Problem'), 'Stop ignoring')
  await button(card(page, 'Problem'), 'Ignore for this guest').waitFor()
  await site().lab.applyAction({ kind: 'guest-start', guest: 'app3' })
})

test('a risk leaves the overview when it is accepted, and returns when that is undone', async () => {
  const page = await visit('', { as: 'deputy' })
  const risks = card(page, 'Not protected yet')
  const sentence = (await risks.getByRole('listitem').first().locator('p').textContent()) ?? ''
  const outcome = await act(row(risks, sentence), 'Accept risk')
  const title = /^The risk “(.*)” is now accepted/.exec(outcome)?.[1] ?? outcome
  expect(sentence).toContain(title)
  await page.getByText(sentence).waitFor({ state: 'detached' })
  await page.goto(`${site().url}#/alerts`)
  expect(await act(row(card(page, 'Silences and ignored alerts'), title), 'Stop ignoring')).toContain(title)
  await page.goto(`${site().url}#/`)
  await page.getByText(sentence).waitFor()
})

test('a long notice covers less than a quarter of a phone', async () => {
  const page = await visit('', { ...SCREENS.phone, as: 'deputy' })
  const reply = { ok: true, sentence: 'This sentence is one of many. '.repeat(20) }
  await page.route('**/api/v1/orders', (route) => route.fulfill({ json: reply }))
  // A success goes away by itself, so the page measures it as soon as it appears.
  const height = page.waitForFunction(() => document.querySelector<HTMLElement>('[aria-label=Outcome]')?.offsetHeight)
  await act(card(page, 'Recovery'), 'Pause')
  expect(await (await height).jsonValue()).toBeLessThan(SCREENS.phone.viewport.height / 4)
})

test('the audit marks a finding as soon as it is accepted', async () => {
  const page = await visit('#/audit', { as: 'deputy' })
  const finding = page.getByRole('article').filter({ hasText: 'Notifications have no fallback' })
  await act(finding, 'Accept risk')
  await shows(finding, /Accepted$/)
  await shows(page.getByRole('main'), '1 of them accepted')
})

test('a login at the identity provider returns to the original screen, with the role of the group', async () => {
  const arrive = async (name: string) => {
    const page = await visit('#/hosts/pve2', { leavesFor: provider.issuer })
    await button(page, 'Pause').click()
    await link(page, /Lab SSO/).click()
    await page.locator('[name=login]').fill(name)
    await button(page, 'Continue').click()
    await topBar(page).waitFor()
    return page
  }
  const page = await arrive('oncall')
  await act(card(page, 'State'), 'Pause')
  expect(site().events).toContainEqual(
    expect.objectContaining({ host: 'pve2', sentence: expect.stringContaining('oncall') }),
  )
  await act(card(page, 'State'), 'Resume')
  await shows((await arrive('outsider')).getByRole('alert'), /group/)
})

test('the page reports an unreachable identity provider, and the local login still works', async () => {
  await provider.close()
  const page = await visit('#/login')
  await link(page, /Lab SSO/).click()
  await shows(page.getByRole('alert'), /Lab SSO|identity provider/)
  await logIn(page, 'admin')
  await shows(page.getByRole('contentinfo'), 'admin (operator)')
})

test('the watchdog of a node is disarmed after its name is typed, and armed again', async () => {
  const page = await visit('#/hosts/pve2', { as: 'admin' })
  const watchdog = card(page, 'Node watchdog')
  expect(await act(watchdog, 'Disarm', 'pve2')).not.toContain('Not done')
  await link(page, 'Overview').click()
  await showsLater(card(page, 'Cluster main'), /HA disarmed/)
  await act(card(page, 'Recovery'), 'Arm')
  await showsLater(card(page, 'Cluster main'), /HA armed/)
})

test('an outlet whose host was moved by a reload while the dialog was open is not switched', async () => {
  const page = await visit('#/hosts/pve3', { as: 'admin' })
  const moveTo = async (outlet: number) => {
    site().configuration.hosts[2]!.power = [{ device: 'strip', outlet }]
    expect(await site().daemon.reload()).toMatchObject({ ok: true })
  }
  await button(page, 'Power-cycle').click()
  await page.getByLabel('Type pve3 to confirm').fill('pve3')
  await moveTo(3)
  await button(dialog(page), 'Power-cycle').click()
  await shows(dialog(page), /Something changed.*strip\/3/)
  expect(await button(dialog(page), 'Power-cycle').isDisabled()).toBe(true)
  expect(site().daemon.state().operations).toEqual({})
  await moveTo(2)
})

test('a protected outlet is refused until that is overridden, and Cancel during the last check sends nothing', async () => {
  const page = await visit('', { as: 'admin' })
  const posted: string[] = []
  page.on('request', (request) => request.method() === 'POST' && posted.push(new URL(request.url()).pathname))
  await button(page, /NAS on/).click()
  await button(dialog(page), 'Check again').waitFor()
  await shows(dialog(page), /^(?!.*--protected).*strip\/4 \(NAS\) is protected/)
  await page.getByLabel('Switch this outlet even though it is protected').check()
  const name = await dialog(page)
    .getByText(/^Type .* to confirm/)
    .locator('b')
    .innerText()
  await page.getByLabel('to confirm').fill(name)
  await page.route(
    '**/preview',
    (route) =>
      button(page, 'Cancel')
        .click()
        .then(() => route.continue()),
    { times: 1 },
  )
  await Promise.all([page.waitForResponse('**/preview'), button(dialog(page), 'Power-cycle').click()])
  // If an order had been sent, it would have left before this next preview returns.
  await button(page, /NAS on/).click()
  await button(dialog(page), 'Check again').waitFor()
  expect(new Set(posted)).toEqual(new Set(['/api/v1/page/preview']))
})

test('cutting power shows the guards and requires the host name, and the outlet then goes off and on', async () => {
  const page = await visit('', { ...SCREENS.phone, as: 'admin' })
  await button(page, /pve4 on/).tap()
  await page.getByLabel('Operation').selectOption('Turn off')
  await shows(dialog(page), /Warnings.*The other nodes still see pve4 as a member/i)
  await page.getByLabel('Type pve4 to confirm').fill('pve3')
  await page.keyboard.press('Enter')
  await dialog(page).locator('[aria-busy=false]').waitFor()
  expect(await button(dialog(page), 'Turn off').isDisabled()).toBe(true)
  await confirm(page, 'Turn off', 'pve4')
  // The next test can wait for the return of pve4 only if the watchdog has seen it leave.
  await site().runUntil(() => site().daemon.state().liveHosts.pve4?.verdict !== 'up' && !members()?.includes('pve4'))
  await button(page, /pve4 off/).tap()
  expect(
    site()
      .lab.state()
      .cuts.map(({ host }) => host),
  ).toEqual(['pve4'])
  expect(site().events).toContainEqual(
    expect.objectContaining({ host: 'pve4', sentence: expect.stringContaining('admin') }),
  )
  await confirm(page, 'Turn on')
  await site().fastForward(() => button(page, /pve4 on/).waitFor())
})

test('two people who cycle one host at once cut its power once, and one of them is told why', async () => {
  // The previous test has left pve4 booting, and the guards may abort a cycle while a node rejoins.
  await site().seesAllUp()
  await site().fastForward(() => expect.poll(members).toContain('pve4'))
  const pages = [await visit('#/hosts/pve3', { as: 'admin' }), await visit('#/hosts/pve3', { as: 'deputy' })]
  // Hold both orders in flight, so that neither page can have seen the other's.
  const bothSent = Promise.withResolvers<void>()
  let sent = 0
  for (const page of pages) {
    await page.route('**/api/v1/orders', async (route) => {
      if (++sent === pages.length) bothSent.resolve()
      await bothSent.promise
      await route.continue()
    })
    await button(page, 'Power-cycle').click()
    await page.getByLabel('Off for').selectOption('30 seconds')
  }
  const outcomes = await Promise.all(pages.map((page) => confirm(page, 'Power-cycle', 'pve3')))
  expect(
    outcomes.filter((outcome) => /already|Not done/.test(outcome)),
    outcomes.join('\n'),
  ).toHaveLength(1)
  await site().reports('cycle-done', 'pve3')
  await site().fastForward(() => expect.poll(() => site().daemon.state().operations).toEqual({}))
  expect(cutsOf('pve3')).toBe(1)
})

test('the power plan is rehearsed, and starts after the name of the UPS is typed', async () => {
  const page = await visit('#/ups', { as: 'admin' })
  expect(await act(card(page, 'UPS'), 'Rehearse')).toMatch(/pve1.*: ok|found no problem/)
  expect(await act(card(page, 'UPS'), 'Shut down ups', 'ups')).not.toContain('Not done')
  await card(page, 'Power failure').waitFor()
})
