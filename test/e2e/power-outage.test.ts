import { describe, expect, type TestContext, test } from 'vitest'
import { homeLabWithCluster } from '../../src/lab/world/index.ts'
import { SECONDARY, Upsd, upsdMissing } from '../peers/upsd.ts'
import { openSite, PATIENT_TIMING } from './site/lab-site.ts'
import { configurePower } from './site/power-site.ts'
import { until } from './site/until.ts'

const reason = upsdMissing()
if (reason !== undefined) console.warn(`skipped: a power failure with a real upsd: ${reason}`)

/** The number of lab seconds per real second. */
const PACE = 20

async function begin(context: TestContext, lastAfter = '20m', ownHost?: string) {
  const upsd = await Upsd.start()
  context.onTestFinished(() => upsd.stop())
  const site = await openSite(context, { spec: homeLabWithCluster(), timeScale: PACE, timing: PATIENT_TIMING })
  configurePower(site, { server: '127.0.0.1', port: upsd.port, ...SECONDARY }, lastAfter, ownHost)
  return { upsd, site }
}

describe.skipIf(reason)('a power failure', () => {
  test('a power failure with a real upsd, a cluster API and a strip shuts everything down in order and restores it', async (context) => {
    const { upsd, site } = await begin(context)
    const daemon = await site.startWatching()
    await upsd.set('ups.status=OB DISCHRG')
    await daemon.reports('power-outage-begun')
    await daemon.reports('power-stage-begun')
    for (const host of ['pve3', 'pve4']) await daemon.reports('power-node-off', (event) => event.host === host)
    expect(site.lab.state().hosts.find(({ name }) => name === 'pve1')?.state).toBe('up')
    await upsd.set('ups.status=OL CHRG')
    await daemon.reports('power-returning')
    for (const host of ['pve3', 'pve4']) await daemon.reports('power-node-back', (event) => event.host === host)
    // The final report waits three minutes for the guests to start by themselves, so the test does not wait for it.
    await daemon.reports('power-ha-armed')
  })

  test('the watchdog’s node stays up until the battery is low, and then lets a real upsmon on it go first', async (context) => {
    const { upsd, site } = await begin(context, '4s', 'pve1')
    const hasPrimaryShutDown = upsd.startPrimary()
    const daemon = await site.startWatching()
    const stateOf = (host: string) => site.lab.state().hosts.find(({ name }) => name === host)?.state
    await upsd.set('ups.status=OB DISCHRG')
    await daemon.reports('power-node-staying-up', (event) => event.host === 'pve1')
    await daemon.reports('power-node-off', (event) => event.host === 'pve2')
    expect(site.lab.world.clusters[0].guests.filter(({ running }) => running)).toEqual([])
    expect(hasPrimaryShutDown()).toBe(false)

    // upsmon gets no further than FSD until the watchdog has logged out for every host.
    await upsd.set('ups.status=OB DISCHRG LB')
    expect(await until(hasPrimaryShutDown)).toBe(true)
    expect(stateOf('pve1')).toBe('up')

    // This upsmon shuts nothing down, so the watchdog does that in the end.
    await daemon.reports('power-node-shutting-down', (event) => event.host === 'pve1')
  })
})
