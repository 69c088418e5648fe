import { expect, test } from 'vitest'
import { openSite } from './site/lab-site.ts'

test('the daemon and a running power cycle continue when the reader of the log exits', async (context) => {
  const site = await openSite(context)
  // The reader exits after one line, so later writes hit a broken pipe.
  const daemon = await site.startWatching({ wrapper: ['bash', '-c', 'exec "$@" > >(head -n 1 >/dev/null)', '_'] })
  await site.lab.applyAction({ kind: 'hang', host: 'pve2' })
  await daemon.reports('cycle-done')
  expect(daemon.running).toBe(true)
  expect(site.breadcrumbs()).toEqual([])
})
