import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { DEFAULT_ALERTING, DEFAULT_POLICY } from '../../test/support/config/defaults.ts'
import { sampleBreadcrumb } from '../../test/support/store/samples.ts'
import type { AlertingConfiguration } from '../config/alerting.ts'
import type { Configuration } from '../config/configuration.ts'
import type { Policy } from '../core/state/policy.ts'
import type { Event } from '../core/state/types.ts'
import { RoundProber } from '../engine/probe-rounds.ts'
import type { OutletReading, PowerDevice } from '../ports/power-device.ts'
import { formatBreadcrumb, openBreadcrumbFolder } from '../store/breadcrumbs.ts'
import { openStore } from '../store/open.ts'
import type { DaemonComponents } from './assemble.ts'
import { type DaemonDeps, RunningDaemon } from './daemon.ts'
import { SystemClock } from './system-clock.ts'

/** No notification channel is configured. */
const NO_ALERTING: AlertingConfiguration = {
  channels: [],
  alerts: {
    ...DEFAULT_ALERTING.alerts,
    groupWaitMs: 0,
    groupBy: [],
    remindEveryMs: 0,
    expireAfterMs: 60_000,
    drill: { everyMs: 0 },
  },
  heartbeats: [],
  expectations: [],
}

/** The daemon reads from the configuration only what the policy does not contain. */
const NOTHING_ELSE = {
  alerting: NO_ALERTING,
  proxmox: [],
  pbs: [],
  hosts: [],
  references: [],
  powerDevices: [],
  http: {},
} as unknown as Configuration

const POLICY: Policy = {
  ...DEFAULT_POLICY,
  mode: 'act',
  intervalMs: 1_000,
  startupGraceMs: 0,
  cycleSpacingMs: 0,
  standbyWatts: 0,
  hosts: [],
  references: [],
  devices: [{ name: 'strip', driver: 'fake', slowestCommandMs: 100, outlets: [{ outlet: '0', protected: false }] }],
}

/** A power strip with one outlet that switches immediately. */
class PromptStrip implements PowerDevice {
  readonly name = 'strip'
  readonly driver = 'fake'
  on = true

  #reading(): OutletReading {
    return { outlet: '0', state: this.on ? 'on' : 'off' }
  }
  async identify() {
    return { ok: true, value: { deviceId: 'ID', model: 'M', outlets: [this.#reading()] } } as const
  }
  async readAll() {
    return { ok: true, value: [this.#reading()] } as const
  }
  async read() {
    return { ok: true, value: this.#reading() } as const
  }
  turnOff() {
    this.on = false
    return this.read()
  }
  turnOn() {
    this.on = true
    return this.read()
  }
  async close() {}
}

const temporary = () => mkdtempSync(join(tmpdir(), 'watchdog-daemon-'))

function daemonOn(strip: PowerDevice, part: Partial<DaemonDeps> = {}, directory = temporary()): RunningDaemon {
  const clock = new SystemClock()
  const opened = openStore({ directory, now: () => clock.now() })
  if (!opened.ok) throw new Error(opened.sentence)
  const prober = new RoundProber({ targets: [], probes: {}, clock, instanceName: 'here' })
  const components: DaemonComponents = { policy: POLICY, prober, devices: [strip], configuration: NOTHING_ELSE }
  const daemon = new RunningDaemon({
    info: { version: '0', startedAt: clock.now(), pid: 1, configuration: 'test', stateDirectory: directory },
    clock,
    store: opened.store,
    breadcrumbs: openBreadcrumbFolder(directory),
    components,
    reloadComponents: async () => ({
      ok: true,
      components,
      markConfigurationApplied: () => ({ ok: true, sentence: 'Reloaded.' }),
    }),
    onFatal: () => {},
    log: () => {},
    ...part,
  })
  daemon.start(undefined)
  daemon.watch()
  onTestFinished(async () => {
    const hurry = new AbortController()
    hurry.abort()
    await daemon.stop(hurry.signal)
    opened.store.close()
    rmSync(directory, { recursive: true })
  })
  return daemon
}

function reports(daemon: RunningDaemon, code: string): Promise<Event> {
  return new Promise((resolve) => {
    const stop = daemon.subscribe((event) => {
      if (event.code !== code) return
      stop()
      resolve(event)
    })
  })
}

test('a listener that throws blocks neither the effects of an order nor its response', async () => {
  const strip = new PromptStrip()
  const daemon = daemonOn(strip)
  await reports(daemon, 'identity-pinned')
  daemon.subscribe(() => {
    throw new Error('a full disk under the log')
  })
  const isOff = reports(daemon, 'outlets-off')
  const order = { by: 'test', order: 'switch', target: 'strip/0', reason: 'test', protected: false } as const
  expect(await daemon.order({ ...order, goal: 'off', untilMs: 'release' })).toMatchObject({ code: 'turning-off' })
  await isOff
  expect(strip.on).toBe(false)
  expect(await daemon.order({ ...order, goal: 'on' })).toMatchObject({ code: 'turning-on' })
})

test('a reload that hits an internal error is rejected, and the watchdog keeps running', async () => {
  const daemon = daemonOn(new PromptStrip(), {
    reloadComponents: () => {
      throw new TypeError('clumsy')
    },
  })
  const refused = reports(daemon, 'configuration-refused')
  expect(await daemon.reload()).toMatchObject({ ok: false, sentence: expect.stringContaining('clumsy') })
  await refused
})

test('hundreds of breadcrumbs are all processed while monitoring continues', async () => {
  const directory = temporary()
  const breadcrumbs = openBreadcrumbFolder(directory)
  const folder = join(directory, 'breadcrumbs')
  mkdirSync(folder)
  for (let index = 0; index < 120; index++) {
    const left = sampleBreadcrumb({ operation: `cycle-${index}`, device: 'strip', outlet: '0', offAtWallMs: index })
    writeFileSync(join(folder, `i-cycle-${index}.x.json`), formatBreadcrumb(left))
  }
  const strip = new PromptStrip()
  strip.on = false
  const daemon = daemonOn(strip, {}, directory)
  expect(strip.on).toBe(false)
  await expect.poll(() => breadcrumbs.names(), { timeout: 120_000 }).toEqual([])
  await expect.poll(() => Object.keys(daemon.state().operations), { timeout: 120_000 }).toEqual([])
  expect(strip.on).toBe(true)
  expect(daemon.state().outlets['strip/0']?.manuallyOffSince).toBeUndefined()
})
