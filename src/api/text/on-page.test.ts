import { expect, test } from 'vitest'
import { CHECK_ALERTS } from '../../core/checks/catalog.ts'
import { rewordForPage } from './on-page.ts'

test('on the page, the advice of no alert sends its reader to the web UI', () => {
  const steps = [...CHECK_ALERTS].map(([, { firstStep }]) => rewordForPage(firstStep))
  expect(steps).toContain('Start it here or in Proxmox, or tag it no-recover and no-alert to leave it off.')
  expect(steps.filter((step) => /web UI/i.test(step))).toEqual([])
})
