import { expect, test } from 'vitest'
import { addUser } from '../../src/app/access/manage-accounts.ts'
import { startTestServer } from '../faces/serving.ts'
import { UpdatingDaemon } from '../faces/updating-daemon.ts'
import { missingPeers } from '../peers/find-peer.ts'
import { accessibilityProblems } from './accessibility.ts'
import { launchBrowser, openTab } from './browser.ts'
import { PASSWORD } from './page-site.ts'
import { act, button, card, confirm, dialog, logIn, shows } from './visits.ts'

test('an update is planned, started, followed, paused, resumed and aborted on the page', async ({
  skip,
  onTestFinished,
}) => {
  const missing = missingPeers('chromium')
  skip(missing !== undefined, missing)
  const daemon = new UpdatingDaemon()
  const served = await startTestServer(daemon)
  onTestFinished(() => served.close())
  await addUser(served.directory, { name: 'admin', role: 'operator', password: PASSWORD })
  const browser = await launchBrowser()
  onTestFinished(() => browser.close())
  const { page, faults } = await openTab(browser)
  await page.goto(served.url)
  await shows(card(page, 'Guest patching'), '1 of 2 guests done. web: Reboot, 3 packages')

  const updates = card(page, 'Host updates')
  await button(updates, 'Plan').click()
  await logIn(dialog(page), 'admin')
  expect(await confirm(page, 'Plan')).toMatch(/An update of 3 hosts.*gpu/)
  expect(daemon.state().updateRuns).toEqual({})
  expect(await act(updates, 'Start update', 'update')).toContain('has started')
  expect(daemon.night.installs('pve2').run.by).toContain('admin')
  await shows(card(page, 'Status'), /Rolling update: 1 of 3 hosts done.*Installing updates on pve2, done in about/)
  await shows(updates, /1 of 3 hosts done.*pve1 updated.*pve2 upgrading for .*pve3 pending/i)
  expect(await accessibilityProblems(page)).toEqual([])

  await act(updates, 'Pause update')
  await shows(updates, /paused.*still to be reverted/i)
  await act(updates, 'Resume update')
  await act(updates, 'Abort update')
  daemon.night.finishes()
  await shows(updates, /aborted.*pve3 not updated.*Start update/i)
  expect(faults).toEqual([])
})
