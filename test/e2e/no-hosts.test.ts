import { expect, test } from 'vitest'
import { openSite } from './site/lab-site.ts'

test('the daemon starts with a configuration without hosts if an outlet still has to be turned on', async (context) => {
  const site = await openSite(context)
  site.configure((configuration) => ({ ...configuration, recovery: { ...configuration.recovery, offHold: '2s' } }))
  await site.lab.applyAction({ kind: 'set-timers', strip: 'strip', supported: false })
  const daemon = await site.startWatching()
  await site.lab.applyAction({ kind: 'hang', host: 'pve2' })
  await daemon.sees(({ operations }) => operations[0]?.barrier === 'holding', 'the hold')
  await daemon.kill()
  site.configure((configuration) => ({ ...configuration, hosts: [] }))
  const next = site.start()
  await next.sees(({ operations }) => operations.length === 0, 'its debt paid')
  expect(site.outlet(1)?.on).toBe(true)
  expect(site.breadcrumbs()).toEqual([])
  await next.stop()
  const last = site.start()
  expect(await last.exited).toMatchObject({ code: 78 })
})
