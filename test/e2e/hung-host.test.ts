import { expect, test } from 'vitest'
import { openSite, PATIENT_TIMING } from './site/lab-site.ts'
import { metric, orderly, story, switchings } from './site/observations.ts'
import { until } from './site/until.ts'

test('the daemon detects a hung host, power-cycles it and sees it recover, over real sockets', async (context) => {
  const site = await openSite(context, { timing: PATIENT_TIMING })
  const daemon = await site.startWatching()
  for (const path of ['/healthz', '/readyz']) {
    expect(await until(async () => (await daemon.get(path)).status === 200)).toBe(true)
  }
  await site.lab.applyAction({ kind: 'hang', host: 'pve2' })

  const holding = await daemon.sees(({ operations }) => operations[0]?.barrier === 'holding', 'the hold')
  expect(holding.operations).toMatchObject([{ target: 'pve2', kind: 'cycle', legs: [{ outlet: '1', owesOn: true }] }])
  expect(site.outlet(1)).toMatchObject({
    on: false,
    timer: { on: true, delaySeconds: Math.ceil(site.timing.holdMs / 1_000) + 60 },
  })
  expect(site.breadcrumbs()).toHaveLength(1)
  expect(await metric(daemon, 'proxmox_watchdog_host_up{host="pve2",cluster="main"}')).toBe(0)

  await daemon.sees(({ operations, hosts }) => operations.length === 0 && hosts[1]?.verdict === 'up', 'the recovery')
  expect(site.lab.state().cuts).toMatchObject([
    { host: 'pve2', by: 'command', byOutlet: 'strip/1', previousHostState: 'hung' },
  ])
  expect(switchings(site)).toEqual(['1 off by command', '1 on by command'])
  expect(site.outlet(1)?.timer).toBeUndefined()
  orderly(site)

  const reported = await story(daemon, 'pve2')
  const steps = [
    'host-up',
    'host-down',
    'cycle-planned',
    'cycle-begun',
    'outlets-off',
    'outlets-turning-on',
    'cycle-done',
  ]
  expect(reported.filter((code) => code !== 'host-recovered')).toEqual(steps)
  expect(reported.indexOf('host-recovered')).toBeGreaterThan(reported.indexOf('outlets-turning-on'))
  expect(await metric(daemon, 'proxmox_watchdog_host_power_cycles_total{host="pve2",cluster="main"}')).toBe(1)
  expect(await metric(daemon, 'proxmox_watchdog_host_power_cycles_total{host="pve1",cluster="main"}')).toBe(0)
  expect(await metric(daemon, 'proxmox_watchdog_host_up{host="pve2",cluster="main"}')).toBe(1)
  expect((await daemon.status()).hosts[1]).toMatchObject({ outage: { cycles: 1, recovered: {} } })
  expect(await daemon.stop()).toEqual({ code: 0, signal: null })
  expect(daemon.stderr).toBe('')
})
