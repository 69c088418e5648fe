import { expect, test } from 'vitest'
import { card, link, shows, useSite } from './visits.ts'

const { site, visit, showsLater } = useSite({ pace: 10 })

test('failed backups have their cause and advice on the overview and under Backups', async () => {
  const page = await visit()
  await site().lab.applyAction({ kind: 'backup-fail' })
  await showsLater(page.getByRole('main'), /backups have failed.*no space left on device\. Check the backup task log\./)
  await link(page.getByRole('navigation'), 'Backups').click()
  await shows(card(page, 'Last 24 hours'), /\d+ failed Failed: Check the backup task log\./)
})

test('the cards of a Backup Server name it, and a row with a question mark says what it means', async () => {
  const row = { subject: 'gc/tank', name: 'Garbage collection of tank', state: 'not-applicable', values: [] }
  const source = { source: 'vault', sourceKind: 'backup-server' }
  const check = { ...source, name: 'pbs-jobs', title: 'Jobs', state: 'ok', findings: [], unwatched: [], rows: [row] }
  const page = await visit()
  await page.route('**/api/v1/checks', (route) => route.fulfill({ json: { checks: [check] } }))
  await link(page.getByRole('navigation'), 'Backups').click()
  await card(page, 'Backup jobs').waitFor()
  const label = await card(page, 'Jobs on vault').getByText('nothing to check').boundingBox()
  expect(label?.width).toBeGreaterThan(20)
})
