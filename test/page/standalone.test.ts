import { expect, test } from 'vitest'
import { singleNodeLab } from '../../src/lab/world/cluster/home-cluster.ts'
import { accessibilityProblems } from './accessibility.ts'
import { SCREENS } from './browser.ts'
import { button, card, link, shows, textOf, useSite } from './visits.ts'

const { visit, showsLater } = useSite({
  pace: 5,
  spec: singleNodeLab(),
  container: 'lxc',
  configure: async (configuration, site) => {
    for (const host of configuration.hosts) delete host.power
    configuration.powerDevices = []
    delete configuration.recovery.startFailedServices
    await site.addUser('admin')
  },
})

test('a standalone node without an outlet is shown what is protected, and nothing about clusters or guards', async () => {
  const page = await visit('', { as: 'admin', ...SCREENS.phone })
  await showsLater(card(page, 'Recovery'), /Guests on \d+ guests are restarted.*Services off .*--start-failed-services/)
  await showsLater(card(page, 'Storage of pve1'), /nas/)
  expect(await card(page, 'Cluster main').count()).toBe(0)
  expect(await accessibilityProblems(page)).toEqual([])

  await page.goto(new URL('#/hosts/pve1', page.url()).href)
  await button(card(page, 'State'), 'Pause').waitFor()
  expect(await textOf(page.getByRole('main'))).not.toMatch(/Drain|Arm|Disarm|Guards|quorum|cluster main/)

  const request = { goal: 'disarmed', by: 'anna', reason: '', note: '' }
  await page.route('**/watchdog/work?*', (route) => route.fulfill({ json: { request, steps: [] } }))
  await button(card(page, 'Node watchdog'), 'Arm').waitFor()
})

test('a screen with commands says once how to enter the container, and one without commands does not', async () => {
  const page = await visit('', SCREENS.phone)
  const hints = page.getByText('pct enter')
  await showsLater(card(page, 'Recovery'), /--start-failed-services.*To enter it, run pct enter/)
  expect(await hints.count()).toBe(1)
  await link(page, 'Guests').click()
  await expect.poll(() => hints.count()).toBe(0)
})

test('on a phone of any width, a command wraps only between its words', async () => {
  const page = await visit('', SCREENS.phone)
  await showsLater(card(page, 'Recovery'), /--start-failed-services.*pct enter/)
  const listBrokenWords = (commands: Element[]) =>
    commands.flatMap((command) => {
      const walker = document.createTreeWalker(command, NodeFilter.SHOW_TEXT)
      const broken: string[] = []
      while (walker.nextNode()) {
        for (const { 0: word, index } of walker.currentNode.textContent!.matchAll(/\S+/g)) {
          const range = new Range()
          range.setStart(walker.currentNode, index)
          range.setEnd(walker.currentNode, index + word.length)
          if (range.getClientRects().length > 1) broken.push(word)
        }
      }
      return broken
    })
  for (const width of [360, 390, 420, 450]) {
    await page.setViewportSize({ width, height: 800 })
    expect(await page.locator('code, pre').evaluateAll(listBrokenWords), `${width} px`).toEqual([])
  }
})

test('the guests of a standalone node are listed with their disks, and without HA', async () => {
  const page = await visit('#/guests', SCREENS.desktop)
  await showsLater(card(page, 'Guests'), /CPU Memory Disk Last backup.*immich \(105\) running pve1( \d+ %){3}/i)
  await page.setViewportSize(SCREENS.phone.viewport)
  await shows(card(page, 'Guests'), /immich \(105\) disk \d+ %/)
})
