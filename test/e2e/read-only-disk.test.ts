import { spawnSync } from 'node:child_process'
import { tmpdir } from 'node:os'
import { expect, test } from 'vitest'
import { LAB_UPSD_USER } from '../../src/lab/servers/index.ts'
import { homeLabWithUps } from '../../src/lab/world/index.ts'
import { openAlertSite } from './site/alert-site.ts'
import { openSite, PATIENT_TIMING } from './site/lab-site.ts'
import { configurePower } from './site/power-site.ts'
import { withReadOnly } from './site/small-disk.ts'

const [program = '', ...line] = withReadOnly(tmpdir())
const canMount = spawnSync(program, [...line, 'true']).status === 0

test('a daemon that starts on a read-only disk shuts the nodes down on battery, and remembers a maintenance', async (context) => {
  context.skip(!canMount, 'a folder cannot be made read-only in a namespace here')
  const spec = homeLabWithUps()
  // A normal battery lasts about a real minute at this pace.
  const upses = spec.upses?.map((ups) => ({ ...ups, capacityWattHours: 20 * ups.capacityWattHours }))
  const site = await openSite(context, { spec: { ...spec, upses }, timeScale: 20, timing: PATIENT_TIMING })
  const { upsd } = site.lab.state()
  if (upsd === undefined) throw new Error('the lab has no upsd')
  configurePower(site, { server: upsd.address, port: upsd.port, ...LAB_UPSD_USER }, '20m')
  const first = await site.startWatching()
  await first.order({ order: 'maintenance', host: 'pve3', forMs: 3_600_000, by: 'anna', reason: 'a disk' })
  await first.stop()

  const daemon = site.start({ wrapper: withReadOnly(site.stateDirectory), ownMounts: true })
  await daemon.logs(/file system is read-only/)
  await site.lab.applyAction({ kind: 'mains-off' })
  await daemon.logs(/The power failure plan cannot be saved/)
  await daemon.logs('pve3 was confirmed to be off')
  expect((await daemon.get('/api/v1/status')).text).toContain('a disk')
  expect(site.lab.state().relayChanges).toEqual([])
  expect(await daemon.stop()).toEqual({ code: 0, signal: null })
})

test('a daemon without a UPS that starts on a read-only disk tells its owner what to do', async (context) => {
  context.skip(!canMount, 'a folder cannot be made read-only in a namespace here')
  const site = await openAlertSite(context)
  await (await site.start()).stop()

  const daemon = await site.start({ wrapper: withReadOnly(site.stateDirectory), ownMounts: true })
  const advice = /read-only\. Repair or replace the disk, and then restart the watchdog/
  await site.arrives((arrival) => advice.test(JSON.stringify(arrival)), 'the alert about the disk')
  expect(JSON.stringify(site.arrivals())).not.toContain('resume')
  expect((await daemon.get('/healthz')).status).toBe(503)
})

test('a second daemon refuses to start if either sees the disk read-only, until the first is killed', async (context) => {
  context.skip(!canMount, 'a folder cannot be made read-only in a namespace here')
  const site = await openSite(context, { spec: homeLabWithUps(), timeScale: 20 })
  const { upsd } = site.lab.state()
  if (upsd === undefined) throw new Error('the lab has no upsd')
  configurePower(site, { server: upsd.address, port: upsd.port, ...LAB_UPSD_USER }, '20m')
  const readOnly = { wrapper: withReadOnly(site.stateDirectory), ownMounts: true }
  const expectRefusal = async (options = {}) => {
    const second = site.start(options)
    await expect.poll(() => !second.running || second.output.includes('The watchdog started')).toBe(true)
    expect([second.running, second.output]).toEqual([false, expect.stringContaining('is already using the state')])
  }
  const writer = await site.startWatching()
  await expectRefusal(readOnly)
  await writer.stop()

  const first = site.start(readOnly)
  await first.logs('The watchdog started')
  await expectRefusal(readOnly)
  await expectRefusal()
  await first.kill()
  await site.start(readOnly).logs('The watchdog started')
})
