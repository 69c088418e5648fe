import { expect, test } from 'vitest'
import { LAB_UPSD_USER } from '../../src/lab/servers/index.ts'
import { homeLabWithUps } from '../../src/lab/world/index.ts'
import { openSite, PATIENT_TIMING } from './site/lab-site.ts'
import { configurePower, NODES } from './site/power-site.ts'

/** The number of lab seconds per real second. */
const PACE = 20
/** The events after which the process is killed, during the shutdown and during the restart. */
const DOWN = [
  'power-outage-begun',
  'power-stage-begun',
  'power-ha-quiet',
  'power-guest-stopped',
  'power-node-shutting-down',
  'power-node-off',
] as const
const BACK = ['power-mains-back', 'power-returning', 'power-node-starting', 'outlets-off', 'power-node-back'] as const

test('a watchdog that is killed at every step of a power failure still shuts everything down and restarts it', async (context) => {
  const spec = homeLabWithUps()
  // HA takes ten minutes to release its watchdogs. A normal battery would be low by then, and every node would shut
  // down.
  const upses = spec.upses?.map((ups) => ({ ...ups, capacityWattHours: 20 * ups.capacityWattHours }))
  const site = await openSite(context, { spec: { ...spec, upses }, timeScale: PACE, timing: PATIENT_TIMING })
  const { upsd } = site.lab.state()
  if (upsd === undefined) throw new Error('the lab has no upsd')
  configurePower(site, { server: upsd.address, port: upsd.port, ...LAB_UPSD_USER }, '20m')
  const ran = () =>
    site.lab
      .state()
      .clusters[0]?.guests.filter(({ running }) => running)
      .map(({ name }) => name)
  const before = ran()
  let daemon = await site.startWatching()
  const killedAfter = async (code: string) => {
    // The previous kill may fall between storing a guest's shutdown and sending it. The guest is then left to its node.
    if (code === 'power-guest-stopped')
      await expect
        .poll(() => daemon.codes(), { interval: 200 })
        .toContainEqual(expect.toBeOneOf([code, 'power-guest-left']))
    else await daemon.reports(code)
    await daemon.kill()
    daemon = site.start()
    await daemon.sees(() => true, `life after ${code}`)
  }

  await site.lab.applyAction({ kind: 'mains-off' })
  for (const code of DOWN) await killedAfter(code)
  for (const host of ['pve3', 'pve4']) await daemon.reports('power-node-off', (event) => event.host === host)
  await site.lab.applyAction({ kind: 'mains-on' })
  for (const code of BACK) await killedAfter(code)
  for (const host of ['pve3', 'pve4']) await daemon.reports('power-node-back', (event) => event.host === host)
  await daemon.reports('power-ha-armed')

  const { hosts, strips, clusters, cuts, violations } = site.lab.state()
  expect(hosts.filter(({ name }) => NODES.includes(name)).map(({ state }) => state)).toEqual(NODES.map(() => 'up'))
  expect(strips[0]?.outlets.every(({ on }) => on)).toBe(true)
  expect(clusters[0]?.armed).not.toBe('disarmed')
  // Only hosts that were already down were cut, each of them once.
  expect(cuts.map(({ host, previousHostState }) => `${host} ${previousHostState}`).sort()).toEqual([
    'pve3 standby',
    'pve4 standby',
  ])
  await expect.poll(() => site.breadcrumbs()).toEqual([])
  expect(violations).toEqual([])
  const begun = (await daemon.events()).filter(({ code }) => code === 'power-outage-begun')
  expect(begun).toHaveLength(1)
  await expect.poll(ran, { interval: 200 }).toEqual(before)
})
