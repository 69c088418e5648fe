import { writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import type { DaemonProcess } from './site/daemon-process.ts'
import { type Configuration, type LabSite, openSite } from './site/lab-site.ts'
import { until } from './site/until.ts'

/** The hold must outlast what the test does during it. */
const HOLD = '4s'
/** A reload reads the file in a separate process, which has to start first. */
const HOLD_OVER_RELOAD = '15s'

async function cutsPower(context: Parameters<typeof openSite>[0], timers: boolean, hold = HOLD) {
  const site = await openSite(context)
  site.configure(holding(hold))
  await site.lab.applyAction({ kind: 'set-timers', strip: 'strip', supported: timers })
  const daemon = await site.startWatching()
  await site.lab.applyAction({ kind: 'hang', host: 'pve2' })
  await daemon.sees(({ operations }) => operations[0]?.barrier === 'holding', 'the hold')
  return { site, daemon }
}

const holding = (offHold: string) => (configuration: Configuration) => ({
  ...configuration,
  recovery: { ...configuration.recovery, offHold },
})

async function rests(site: LabSite, daemon: DaemonProcess): Promise<void> {
  await daemon.sees(
    ({ operations, hosts }) => operations.length === 0 && hosts.every(({ verdict }) => verdict === 'up'),
    'rest',
  )
  expect(site.lab.state().violations).toEqual([])
  expect(site.breadcrumbs()).toEqual([])
}

describe.concurrent('SIGTERM in mid-cycle', () => {
  test('on SIGTERM in mid-cycle the daemon exits immediately if the strip’s timer is armed, and the next start takes over', async (context) => {
    const { site, daemon } = await cutsPower(context, true)
    expect(await daemon.stop()).toEqual({ code: 0, signal: null })
    expect(daemon.stdout).toMatch(
      /The watchdog is stopping while \S+ is still off\. The power device’s timer will turn the host back on/,
    )
    expect(site.outlet(1)).toMatchObject({ on: false, timer: { on: true, fired: false } })
    expect(site.breadcrumbs()).toHaveLength(1)
    const next = site.start()
    await next.reports('cycle-done')
    await rests(site, next)
    expect(site.lab.state().cuts).toHaveLength(1)
  })

  test('on SIGTERM in mid-cycle without a timer, the daemon turns the outlet on and then exits with 0', async (context) => {
    const { site, daemon } = await cutsPower(context, false)
    expect(await daemon.stop()).toEqual({ code: 0, signal: null })
    expect(daemon.stdout).toMatch(/pve2 is being turned on now because the watchdog is stopping/)
    expect(site.outlet(1)?.on).toBe(true)
    expect(site.breadcrumbs()).toEqual([])
    const next = site.start()
    await rests(site, next)
    expect(site.lab.state().cuts).toHaveLength(1)
  })

  test('on SIGTERM during startup the daemon finishes starting, and turns on an outlet that an earlier run left off', async (context) => {
    const { site, daemon } = await cutsPower(context, false)
    daemon.signal('SIGKILL')
    await daemon.exited
    const next = site.start()
    await next.logs('watchdog-started')
    expect(await next.stop()).toEqual({ code: 0, signal: null })
    expect(site.outlet(1)?.on).toBe(true)
    expect(site.breadcrumbs()).toEqual([])
  })

  test('a later SIGTERM forces an exit with an outlet off, a duplicated one does not, and the next start turns it on', async (context) => {
    const { site, daemon } = await cutsPower(context, false)
    await site.lab.applyAction({ kind: 'strip-offline', strip: 'strip' })
    daemon.signal('SIGTERM')
    await daemon.logs('is being turned on now because the watchdog is stopping')
    daemon.signal('SIGTERM')
    const { round } = await daemon.status()
    expect(round.number).toBeGreaterThan(0)
    const insisting = () => {
      daemon.signal('SIGTERM')
      return !daemon.running
    }
    expect(await until(insisting)).toBe(true)
    expect(await daemon.exited).toEqual({ code: 4, signal: null })
    expect(site.outlet(1)?.on).toBe(false)
    expect(site.breadcrumbs()).toHaveLength(1)
    await site.lab.applyAction({ kind: 'strip-online', strip: 'strip' })
    const next = site.start()
    await rests(site, next)
    expect(site.outlet(1)?.on).toBe(true)
    expect(site.lab.state().cuts).toHaveLength(1)
  })
})

describe.concurrent('SIGHUP', () => {
  test('SIGHUP applies a valid file, and rejects an invalid one with the error position while keeping the old configuration', async (context) => {
    const site = await openSite(context)
    const daemon = await site.startWatching()
    site.configure((configuration) => ({ ...configuration, mode: 'dry-run' }))
    daemon.signal('SIGHUP')
    await daemon.sees(({ mode }) => mode === 'dry-run', 'mode dry-run')
    const wrong = ['mode: act\nhosts: {', 'mode: sometimes\n', '', 'mode: act\nhosts: []\n']
    for (const [index, text] of wrong.entries()) {
      writeFileSync(site.configurationFile, text)
      daemon.signal('SIGHUP')
      await daemon.reportsTimes('configuration-refused', index + 1)
    }
    const { sentence } = await daemon.reports('configuration-refused', (reported) =>
      reported.sentence.includes('sometimes'),
    )
    expect(sentence).toMatch(/the old one remains active: .*proxmox-watchdog\.yaml:1:7/)
    expect(await daemon.status()).toMatchObject({ mode: 'dry-run', hosts: [{}, {}, {}] })
    site.configure()
    daemon.signal('SIGHUP')
    await daemon.sees(({ mode }) => mode === 'act', 'mode act')
  })

  test.for<[string, (configuration: Configuration) => object]>([
    ['to another outlet', (configuration) => remap(configuration, [{ device: 'strip', outlet: 3 }])],
    ['to nothing, the strip gone from the file', (configuration) => ({ ...unmapped(configuration), powerDevices: [] })],
    [
      'to another address of the strip',
      (configuration) => ({
        ...configuration,
        powerDevices: configuration.powerDevices.map((device) => ({
          ...device,
          address: '127.0.0.9',
          port: 9,
          legacyPort: 10,
        })),
      }),
    ],
  ])(
    'if a SIGHUP remaps the host %s in mid-cycle, the ON still goes to the old outlet',
    async ([, change], context) => {
      const { site, daemon } = await cutsPower(context, false, HOLD_OVER_RELOAD)
      site.configure((configuration) => change(holding(HOLD_OVER_RELOAD)(configuration) as Configuration))
      const loaded = (await daemon.codes()).filter((code) => code === 'configuration-loaded').length
      daemon.signal('SIGHUP')
      await daemon.reportsTimes('configuration-loaded', loaded + 1)
      expect(site.outlet(1)?.on).toBe(false)
      await daemon.reports('cycle-done')
      await rests(site, daemon)
      expect(site.lab.state().relayChanges.map(({ outlet, on }) => [outlet, on])).toEqual([
        [1, false],
        [1, true],
      ])
    },
  )
})

const remap = (configuration: Configuration, power: object[]) => ({
  ...configuration,
  hosts: configuration.hosts.map((host) => (host.name === 'pve2' ? { ...host, power } : host)),
})

const unmapped = (configuration: Configuration) => ({
  ...configuration,
  hosts: configuration.hosts.map(({ power: _, ...host }) => host),
})
