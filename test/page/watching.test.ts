// These tests share one lab and run in order. The power failure comes last, because it shuts the nodes down.
import { expect, test } from 'vitest'
import { accessibilityProblems } from './accessibility.ts'
import { SCREENS } from './browser.ts'
import { act, button, card, dialog, HEALTHY, headline, link, row, shows, topBar, useSite } from './visits.ts'

const { site, visit, showsLater } = useSite({
  configure: async ({ recovery }, site) => {
    Object.assign(recovery, { offHold: '2m', maxCyclesPerOutage: 1 })
    await site.lab.applyAction({ kind: 'set-boot-time', host: 'pve3', bootMs: 30_000 })
    // Otherwise its missing backup would replace the healthy headline once the lab has run for an hour.
    await site.lab.applyAction({ kind: 'guest-tags', guest: 'old', tags: ['no-alert'] })
    await site.addUser('admin')
  },
})

test('a healthy site shows its hosts, strip, cluster and UPS without a click or a login', async () => {
  const page = await visit()
  await shows(headline(page), HEALTHY)
  await shows(topBar(page), 'Act mode')
  await showsLater(row(card(page, 'Hosts'), 'pve2'), /up for \d+ d.*2 guests · 60\.0 W.*CPU \d+ %.*Memory \d+ %.*100 %/)
  await row(card(page, 'Hosts'), 'pve2')
    .getByRole('img', { name: 'No unplanned downtime in the last 30 days' })
    .waitFor()
  await showsLater(card(page, 'Power device strip'), /0 pve1 on · 60\.0 W.*3 unused on · 0\.0 W.*5 pve4/)
  await showsLater(card(page, 'Cluster main'), /survives 2 more failures.*QDevice connected.*HA armed.*\d GiB/i)
  await shows(card(page, 'UPS'), /on mains.*100 %.*Runtime.*pve1 shuts down/i)
})

test('a tile opens its guest, and a stopped guest is folded away', async () => {
  const page = await visit()
  const guests = card(page, 'Guests')
  await showsLater(guests, /web1 running pve1 · backup \d.* ago.*1 stopped$/)
  await guests.getByText('1 stopped').click()
  await link(guests, 'old').click()
  await shows(headline(page), 'old (104)')
})

test('a phone follows the tour without a reload: healthy, a hang, the power cycle, the recovery', async () => {
  const page = await visit('', SCREENS.phone)
  const pve3 = row(card(page, 'Hosts'), /^pve3/)
  const colour = () => page.locator('.lead').evaluate((element) => getComputedStyle(element).backgroundColor)
  await shows(headline(page), HEALTHY)
  const calm = await colour()

  await site().lab.applyAction({ kind: 'hang', host: 'pve3' })
  await site().reports('outlets-off', 'pve3')
  await shows(
    page.getByRole('main'),
    /^pve3 is down.*Power-cycling it \(1 of 1\), back in about \d.*c3 \(103\) is down.*Hosts 4 of 5 up pve3 down.*2 pve3 off/,
  )
  await expect.poll(colour).not.toBe(calm)
  const problem = await visit((await link(card(page, 'Status'), 'Details').getAttribute('href'))!, SCREENS.narrow)

  await showsLater(headline(page), HEALTHY)
  await shows(pve3, /up for \d+ (?:s|min)/)
  await pve3.getByRole('img', { name: /^Down for \d/ }).waitFor()
  await shows(card(page, 'Power device strip'), '2 pve3 on')
  await showsLater(card(page, 'Recovery'), /Last verified pve3 \d.*Never verified pve1, pve2 and pve4/)
  expect(
    site()
      .lab.state()
      .cuts.map(({ host }) => host),
  ).toEqual(['pve3'])

  await showsLater(headline(problem), /^pve3 is back after/)
  await shows(card(problem, 'What happened'), /pve3 is down.*being power-cycled.*being turned on.*responding again/)
  await showsLater(card(problem, 'Its guests now'), /c3 \(103\) disk \d+ % · pve3.* running/)
  expect(await accessibilityProblems(problem)).toEqual([])

  await link(pve3, 'pve3').tap()
  await shows(card(page, 'Events'), /pve3 .*again/)
})

test('a host that hangs again with no cycle left is shown as locked out, until a person clears that', async () => {
  const page = await visit('', { as: 'admin' })
  const pve3 = row(card(page, 'Hosts'), /^pve3/)
  await site().lab.applyAction({ kind: 'hang', host: 'pve3' })
  await showsLater(pve3, /down.*locked out/)
  await site().lab.applyAction({ kind: 'heal', host: 'pve3' })
  await showsLater(pve3, /^pve3 up.*locked out/)
  await link(pve3, 'pve3').click()
  await act(card(page, 'State'), 'Clear lockout')
  await page.goBack()
  await shows(pve3, /^(?!.*locked out)pve3 up/)
})

test('a stopped guest that should be running is named once on the overview, and is started from there', async () => {
  const page = await visit('', { as: 'admin' })
  await site().lab.applyAction({ kind: 'guest-stop', guest: 'app3' })
  await showsLater(headline(page), /^app3 \(102\).* is down/)
  expect(await act(card(page, 'Status'), 'Start')).toContain('app3 (102) on pve2 has been started')
  await showsLater(headline(page), HEALTHY)
  await page.goto(`${site().url}#/guest/main%2Fqemu%2F102`)
  await shows(card(page, 'Events'), 'web:admin asked to start app3 (102)')
})

test('a frozen guest cannot be resumed while its storage is full, and is resumed afterwards', async () => {
  const page = await visit('#/guests', { as: 'admin' })
  const web1 = page.getByRole('row', { name: 'web1' })
  // Without the tag, the watchdog would resume the guest before its owner does.
  await site().lab.applyAction({ kind: 'guest-tags', guest: 'web1', tags: ['no-recover'] })
  await site().lab.applyAction({ kind: 'storage-full', storage: 'nas' })
  await site().lab.applyAction({ kind: 'guest-freeze', guest: 'web1', state: 'io-error' })
  await showsLater(page.getByRole('main'), /web1 \(100\) frozen/)
  await button(web1, 'Resume').click()
  await shows(dialog(page), /Storage nas on pve1 is \d+ % full/)
  await button(dialog(page), 'Cancel').click()
  await site().lab.applyAction({ kind: 'storage-freed', storage: 'nas' })
  expect(await act(web1, 'Resume')).toContain('has been resumed')
  await showsLater(web1, 'running')
})

test('a power failure counts down to each stage, and notification failures are shown above it', async () => {
  const page = await visit('', SCREENS.narrow)
  const [banner, undelivered] = [card(page, 'Power failure'), card(page, 'Notification problems')]
  const secondsLeft = async () => {
    const parts = (await page.getByRole('timer').innerText()).split(':')
    return parts.reduce((sum, part) => sum * 60 + Number(part), 0)
  }
  await button(page, 'Pause').waitFor()
  site().channel.applyCommand('discord-down')
  await site().lab.applyAction({ kind: 'mains-off' })
  await site().reports('power-outage-begun')
  await shows(banner, /\d+:\d\d .*stage is “secondaries”: pve2, pve3 and pve4 shut down.*Battery \d+ %/)
  const atFirst = await secondsLeft()
  await expect.poll(secondsLeft).toBeLessThan(atFirst)
  await shows(headline(page), 'Power failure')
  await button(banner, 'Postpone').waitFor()

  await site().runUntil(async () => {
    const { sections } = await (await fetch(`${site().url}api/v1/page/overview`)).json()
    return sections.undelivered.length > 0
  })
  await shows(undelivered, 'discord')
  expect((await undelivered.boundingBox())?.y).toBe(0)
  expect(await accessibilityProblems(page)).toEqual([])

  await link(banner, 'See the plan').tap()
  await site().reports('power-stage-begun')
  await shows(card(page, 'What has happened so far'), /Stage secondaries:? (?!not started)/)
  await shows(banner, 'stage is “last”: pve1')
})
