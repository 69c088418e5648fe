// These tests share one lab and run in order.
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { buildTourLab } from '../../src/app/lab/tour.ts'
import { OCCASIONS } from '../../src/app/setup/proposals.ts'
import type { WorldSpec } from '../../src/lab/world/index.ts'
import { SCREENS } from './browser.ts'
import { card, headline, shows, useSite } from './visits.ts'

const GUEST_COUNT = 20

/** Returns the cluster of `npm start`, filled up with containers. */
function buildFullLab(): WorldSpec {
  const lab = buildTourLab()
  const cluster = lab.clusters![0]!
  const guests = cluster.guests!.filter(({ running, template }) => running !== false && !template)
  for (let vmid = 200; guests.length < GUEST_COUNT; vmid += 1)
    guests.push({ vmid, name: `service-${vmid}`, type: 'lxc', node: `pve${1 + (vmid % 4)}`, onboot: true })
  return { ...lab, clusters: [{ ...cluster, guests }] }
}

const { site, visit, showsLater } = useSite({ spec: buildFullLab(), occasions: OCCASIONS })

async function expectToFit(page: Page): Promise<void> {
  await expect.poll(() => card(page, 'Guests').getByRole('listitem').count()).toBe(GUEST_COUNT)
  const measure = () =>
    page.locator('html').evaluate((root) => ({
      width: root.scrollWidth,
      height: root.scrollHeight,
      isReadable: Number.parseFloat(getComputedStyle(root).fontSize) >= 16,
    }))
  await expect.poll(measure).toEqual({ ...SCREENS.wall.viewport, isReadable: true })
}

test('a wall display of 1920×1080 shows a healthy site with twenty guests without scrolling', async () => {
  const page = await visit('?kiosk', SCREENS.wall)
  await showsLater(headline(page), /^5 hosts, 20 guests and \d+ applications are up/)
  await expectToFit(page)
})

test('a wall display still fits while a host with its guests is down, and a warning is open', async () => {
  await site().fire({ title: 'Pool tank is degraded', severity: 'warning' })
  await site().lab.applyAction({ kind: 'hang', host: 'pve4' })
  await site().reports('cycle-begun')
  const page = await visit('?kiosk', SCREENS.wall)
  await shows(headline(page), /^pve4 is down/)
  await shows(card(page, 'Needs attention'), 'Pool tank is degraded')
  await expectToFit(page)
})
