import { writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { PacedClock } from '../../src/app/system-clock.ts'
import { LAB_CREDENTIALS } from '../../src/lab/servers/index.ts'
import type { DaemonProcess } from './site/daemon-process.ts'
import { InProcess } from './site/in-process.ts'
import { type LabSite, openSite, PATIENT_TIMING, smallLab } from './site/lab-site.ts'
import { paceFor } from './site/slowness.ts'
import { SteadyClock } from './site/steady-clock.ts'
import { PATIENCE_MS, until } from './site/until.ts'

const OTHER = 'F'.repeat(40)

const callOutletsByHosts = (strip: ReturnType<typeof smallLab>['strips'][number]) => ({
  ...strip,
  aliases: ['PVE1 server', 'PVE2 server', 'PVE3 server', 'Plug 4'],
})

async function rests(site: LabSite, daemon: DaemonProcess): Promise<void> {
  await daemon.sees(
    ({ operations, hosts }) => operations.length === 0 && hosts.every(({ verdict }) => verdict === 'up'),
    'rest',
  )
  const { violations, strips } = site.lab.state()
  expect(violations).toEqual([])
  expect(strips[0]?.outlets.map(({ on }) => on)).toEqual([true, true, true, true])
  expect(site.breadcrumbs()).toEqual([])
}

/**
 * Waits for a guard to refuse pve1 once it is down. On a busy machine the lab may respond late, so any host may be
 * refused as wedged before that.
 */
async function refusedBecause(daemon: DaemonProcess, guard: string): Promise<void> {
  await daemon.reports(
    'refused',
    ({ host, guards = [] }) => host === 'pve1' && guards.includes(guard) && !guards.includes('wedged'),
  )
}

describe.concurrent('a strip that cannot be used', () => {
  test('wrong strip credentials are reported immediately, and nothing is switched until they are corrected', async (context) => {
    const site = await openSite(context, { timing: PATIENT_TIMING })
    // This leaves time for the pauses between handshakes, because a strip that throttles them looks the same.
    site.configure((configuration) => ({
      ...configuration,
      powerDevices: configuration.powerDevices.map((device) => ({ ...device, timeout: '2s' })),
    }))
    writeFileSync(site.passwordFile, 'not-it\n')
    const daemon = site.start()
    const { sentence } = await daemon.reports('power-device-unreachable')
    expect(sentence).toMatch(/strip.*(?:credentials|password|account)/i)
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await refusedBecause(daemon, 'power-device-unreachable')
    expect(site.lab.state().relayChanges).toEqual([])
    expect((await daemon.get('/metrics')).text).toMatch(
      /guard_holding\{host="pve1",cluster="main",guard="power-device-unreachable"\} 1/,
    )
    writeFileSync(site.passwordFile, `${LAB_CREDENTIALS.password}\n`)
    await daemon.reports('power-device-back')
    await rests(site, daemon)
    expect(site.lab.state().cuts).toMatchObject([{ host: 'pve1' }])
  })

  test('a different device at the strip’s address is reported, and nothing is switched until an operator accepts it', async (context) => {
    const site = await openSite(context, { timing: PATIENT_TIMING })
    const daemon = await site.startWatching()
    await site.lab.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: OTHER })
    const { sentence } = await daemon.reports('identity-mismatch')
    expect(sentence).toMatch(new RegExp(`identifies itself as ${OTHER}.*Its outlets will not be switched`))
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await refusedBecause(daemon, 'identity-mismatch')
    expect(site.lab.state().relayChanges).toEqual([])
    expect(await daemon.order({ by: 'test', order: 'accept-device', device: 'strip' })).toMatchObject({ ok: true })
    await refusedBecause(daemon, 'mapping-suspect')
    expect(site.lab.state().relayChanges).toEqual([])
    await site.lab.applyAction({ kind: 'heal', host: 'pve1' })
    await rests(site, daemon)
  })

  test('outlets mistakenly numbered from 1 are reported at the first poll, and no healthy host is cut', async (context) => {
    const spec = { ...smallLab(), strips: smallLab().strips.map(callOutletsByHosts) }
    const site = await openSite(context, { spec, timing: PATIENT_TIMING })
    site.configure((configuration) => ({
      ...configuration,
      hosts: configuration.hosts.map((host, index) => ({ ...host, power: [{ device: 'strip', outlet: index + 2 }] })),
    }))
    const daemon = await site.startWatching()
    const { sentence } = await daemon.reports('outlet-name-mismatch', ({ host }) => host === 'pve1')
    expect(sentence).toContain(
      'is called “PVE3 server” on the device but is configured for pve1; outlets are numbered from 0',
    )
    expect(await daemon.reports('outlet-missing')).toMatchObject({ host: 'pve3', severity: 'critical' })
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await refusedBecause(daemon, 'outlet-name-mismatch')
    expect(site.lab.state().relayChanges).toEqual([])
  })

  test('a device that replaces the strip between OFF and ON is not switched, and the outlet is turned on once the strip is back', async (context) => {
    const site = await openSite(context, { timing: PATIENT_TIMING })
    const daemon = await site.startWatching()
    const { deviceId } = site.lab.state().strips[0]!
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await daemon.reports('outlets-off')
    await site.lab.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: OTHER })
    await daemon.reports('identity-mismatch')
    expect(site.outlet(0)?.on).toBe(false)
    await site.lab.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId })
    await daemon.reports('cycle-done')
    await rests(site, daemon)
    expect(site.lab.state().cuts).toHaveLength(1)
  })

  test('a strip that sends garbled responses is reported, and is not used until it responds properly', async (context) => {
    const site = await openSite(context, { timing: PATIENT_TIMING })
    const daemon = await site.startWatching()
    site.lab
      .strip('strip')
      .scheduleFault({ kind: 'garbage-answer', garbage: 'not-json', count: 100_000, appliesTo: 'any' })
    await daemon.sees(({ devices }) => /JSON/.test(devices[0]?.lastError?.sentence ?? ''), 'what is wrong')
    await daemon.reports('power-device-unreachable')
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await refusedBecause(daemon, 'power-device-unreachable')
    expect(site.lab.state().relayChanges).toEqual([])
    site.lab.strip('strip').clearScheduledFaults()
    await daemon.reports('cycle-done')
    await rests(site, daemon)
    expect(site.lab.state().cuts).toHaveLength(1)
  })

  test('no success is reported if the strip acknowledges every OFF without executing it', async (context) => {
    const site = await openSite(context, { timing: PATIENT_TIMING })
    const daemon = await site.startWatching()
    site.lab.strip('strip').set({ ackWithoutApplying: true })
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    const acknowledged = () =>
      site.lab
        .strip('strip')
        .queries()
        .filter(({ methods }) => methods.includes('set_relay'))
    expect(await until(() => acknowledged().length > 0)).toBe(true)
    expect(await daemon.codes()).not.toContain('outlets-off')
    site.lab.strip('strip').set({ ackWithoutApplying: false })
    await daemon.reports('outlets-off')
    expect(site.outlet(0)?.on).toBe(false)
    await daemon.reports('cycle-done')
    await rests(site, daemon)
    expect(site.lab.state().cuts).toHaveLength(1)
  })

  test('if the replies to OFF and ON are lost, the outlet is read to verify both', async (context) => {
    const site = await openSite(context, { timing: PATIENT_TIMING })
    const daemon = await site.startWatching()
    site.lab.strip('strip').scheduleFault({ kind: 'lose-answer', count: 9 })
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await daemon.reports('outlets-off')
    await daemon.reports('cycle-done')
    await rests(site, daemon)
    expect(site.lab.state().cuts).toHaveLength(1)
  })
})

/** Time is accelerated, so that a quarter of an hour takes seconds. */
const PACE = 40

async function inPacedTime(context: Parameters<typeof openSite>[0], timers: boolean) {
  const pace = await paceFor(PACE)
  const steady = new SteadyClock()
  const site = await openSite(context, { timeScale: pace, realNowMs: steady.nowMs })
  site.configure((configuration) => ({
    ...configuration,
    rounds: { interval: '30s', failureThreshold: 2 },
    recovery: { offHold: '2m', bootGrace: '5m', startupGrace: '60s', cycleSpacing: '0s' },
    deviceCheck: '60s',
  }))
  await site.lab.applyAction({ kind: 'set-timers', strip: 'strip', supported: timers })
  const daemon = await InProcess.start(site, new PacedClock(pace, steady))
  context.onTestFinished(() => daemon.stop())
  await daemon.seesAllUp()
  await site.lab.applyAction({ kind: 'hang', host: 'pve2' })
  await daemon.reports('outlets-off')
  await site.lab.applyAction({ kind: 'strip-offline', strip: 'strip' })
  return { site, daemon }
}

describe.concurrent('a strip that vanishes between OFF and ON', () => {
  test('a strip that vanishes between OFF and ON raises the most urgent alert, and the ON is retried until it is back', async (context) => {
    const { site, daemon } = await inPacedTime(context, false)
    const failed = await daemon.reports('on-failed')
    expect(failed).toMatchObject({
      severity: 'critical',
      host: 'pve2',
      sentence: expect.stringMatching(/will keep trying.*Turn the power on manually/),
    })
    expect(await daemon.reports('on-overdue')).toMatchObject({ severity: 'critical', host: 'pve2' })
    expect(site.outlet(1)?.on).toBe(false)
    expect(site.breadcrumbs()).toHaveLength(1)
    await site.lab.applyAction({ kind: 'strip-online', strip: 'strip' })
    await daemon.reports('cycle-done')
    await daemon.seesAllUp()
    expect(site.lab.state().relayChanges.map(({ on, by }) => [on, by])).toEqual([
      [false, 'command'],
      [true, 'command'],
    ])
    expect(site.breadcrumbs()).toEqual([])
    expect(site.lab.state().violations).toEqual([])
  })

  test('a strip that vanishes between OFF and ON turns the outlet on by its timer, and the daemon notices that later', async (context) => {
    const { site, daemon } = await inPacedTime(context, true)
    expect(await site.lab.waitUntil(({ strips }) => strips[0]?.outlets[1]?.on === true, PATIENCE_MS)).toBe(true)
    await site.lab.applyAction({ kind: 'strip-online', strip: 'strip' })
    // If the test machine stalls for a second, the daemon sees the host up before it sees the outlet on.
    await daemon.reports(['cycle-done', 'cycle-cut-short'])
    await daemon.seesAllUp()
    expect(site.lab.state().relayChanges.map(({ on, by }) => [on, by])).toEqual([
      [false, 'command'],
      [true, 'timer'],
    ])
    expect(site.lab.state().violations).toEqual([])
  })
})
