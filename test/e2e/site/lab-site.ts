import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'vitest'
import { stringify } from 'yaml'
import { LAB_CREDENTIALS, type Lab, type LabOptions, startLab } from '../../../src/lab/servers/index.ts'
import type { WorldSpec } from '../../../src/lab/world/index.ts'
import { EPHEMERAL_PORTS, reserveSubnet } from '../../support/lab/network.ts'
import { type DaemonOptions, DaemonProcess } from './daemon-process.ts'
import { slowness } from './slowness.ts'

/** Returns a lab with three quickly booting hosts on one strip. Outlet 3 is unused. Durations are in real time. */
export function smallLab(): WorldSpec {
  const host = (name: string, outlet: number) => ({
    name,
    supplies: [{ strip: 'strip', outlet }],
    bootMs: 300,
    kernelBootMs: 200,
  })
  return {
    strips: [
      { name: 'strip', deviceId: '8006A1B2C3D4E5F60718293A4B5C6D7E8F901234', outletCount: 4, bootDurationMs: 1_000 },
    ],
    hosts: [host('pve1', 0), host('pve2', 1), host('pve3', 2)],
  }
}

/** The interval can be short because everything is on loopback. A probe has to finish within it. */
const QUICK_TIMING = { intervalMs: 500, probeTimeoutMs: 300, holdMs: 1_500 }
/**
 * With this timing, a short stall of the lab makes no host look dead, and a test has time to act while an outlet is
 * off. The hold adds little to a cycle, which waits for the slowest command anyway. The interval is much longer than the
 * timeout, because a cut is cancelled if the last probe was sent more than two intervals ago.
 */
export const PATIENT_TIMING = { intervalMs: 2_500, probeTimeoutMs: 1_000, holdMs: 8_000 }
export const HOLD_MS = QUICK_TIMING.holdMs
/** After an OFF, an ON is trusted only once the slowest command has ended. With this timeout that takes about 10 s. */
const STRIP_TIMEOUT_MS = 300

type Timing = typeof QUICK_TIMING
export type SiteOptions = Partial<LabOptions> & { readonly timing?: Timing }

type Section = Record<string, unknown>
export type Configuration = Record<string, unknown> & {
  readonly hosts: Section[]
  readonly powerDevices: Section[]
  readonly recovery: Section
}

/** A lab on real sockets, and a directory for a daemon that watches it. */
export class LabSite {
  readonly lab: Lab
  readonly directory: string
  readonly stateDirectory: string
  readonly configurationFile: string
  readonly passwordFile: string
  readonly #slowness: number
  /** The durations that suit this machine, or those that the test has asked for if they are longer. */
  readonly timing: Timing
  /** The address on which the daemon serves HTTP. */
  readonly address: string
  readonly #daemons: DaemonProcess[] = []

  private constructor(lab: Lab, network: string, directory: string, slow: number, timing: Timing) {
    this.lab = lab
    this.#slowness = slow
    this.timing = {
      intervalMs: Math.max(timing.intervalMs, this.here(QUICK_TIMING.intervalMs)),
      probeTimeoutMs: Math.max(timing.probeTimeoutMs, this.here(QUICK_TIMING.probeTimeoutMs)),
      holdMs: Math.max(timing.holdMs, this.here(QUICK_TIMING.holdMs)),
    }
    this.directory = directory
    this.address = `${network}.2`
    this.stateDirectory = join(directory, 'state')
    this.configurationFile = join(directory, 'proxmox-watchdog.yaml')
    this.passwordFile = join(directory, 'strip-password')
  }

  static async open({ timing = QUICK_TIMING, ...options }: SiteOptions = {}): Promise<LabSite> {
    const network = await reserveSubnet()
    const lab = await startLab({ spec: smallLab(), ports: EPHEMERAL_PORTS, network, ...options })
    const site = new LabSite(lab, network, mkdtempSync(join(tmpdir(), 'watchdog-e2e-')), await slowness(), timing)
    mkdirSync(site.stateDirectory)
    writeFileSync(site.passwordFile, `${(options.credentials ?? LAB_CREDENTIALS).password}\n`, { mode: 0o600 })
    site.configure()
    return site
  }

  /** Scales a duration that suits an idle machine to the speed of this one. */
  here(ms: number): number {
    return Math.round(ms * this.#slowness)
  }

  /** Returns a configuration for watching this lab, with short durations. */
  configuration(): Configuration {
    const { hosts, strips, gateway } = this.lab.state()
    const { intervalMs, probeTimeoutMs, holdMs } = this.timing
    const time = (ms: number) => `${this.here(ms)}ms`
    return {
      mode: 'act',
      stateDirectory: this.stateDirectory,
      http: { listen: this.address, port: 8000 },
      rounds: { interval: `${intervalMs}ms`, failureThreshold: 2 },
      recovery: { offHold: `${holdMs}ms`, bootGrace: time(5_000), startupGrace: time(1_000), cycleSpacing: '0s' },
      deviceCheck: time(1_000),
      references: [
        {
          name: 'gateway',
          address: gateway.address,
          probes: [{ tcp: { port: gateway.port, timeout: `${probeTimeoutMs}ms` } }],
        },
      ],
      powerDevices: strips.map(({ name, address, ports }) => ({
        name,
        driver: 'kasa',
        address,
        port: ports.klap,
        legacyPort: ports.legacy,
        username: LAB_CREDENTIALS.username,
        password: { file: this.passwordFile },
        timeout: time(STRIP_TIMEOUT_MS),
      })),
      hosts: hosts.map(({ name, address, cluster, supplies, bannerPort, httpsPort }) => ({
        name,
        address,
        cluster,
        probes: [
          { tcp: { port: bannerPort, banner: 'SSH-2.0-', timeout: `${probeTimeoutMs}ms` } },
          { https: { port: httpsPort, timeout: `${probeTimeoutMs}ms` } },
        ],
        power: supplies.map((supply) => ({ device: supply.split('/')[0], outlet: Number(supply.split('/')[1]) })),
      })),
    }
  }

  /** Writes the configuration file after applying `change` to it. */
  configure(change: (configuration: Configuration) => object = (configuration) => configuration): void {
    writeFileSync(this.configurationFile, stringify(change(this.configuration())))
  }

  start(options: DaemonOptions = {}): DaemonProcess {
    const daemon = DaemonProcess.start(this, options)
    this.#daemons.push(daemon)
    return daemon
  }

  /** Starts a daemon, and waits until it sees every host up and can reach the strip. */
  async startWatching(options: DaemonOptions = {}): Promise<DaemonProcess> {
    const daemon = this.start(options)
    await daemon.sees(() => true, 'its first round')
    await daemon.sees(({ hosts }) => hosts.every(({ verdict }) => verdict === 'up'), 'every host up')
    await daemon.sees(({ devices }) => devices.every(({ reachable }) => reachable === true), 'the strip')
    return daemon
  }

  outlet(number: number) {
    return this.lab.state().strips[0]?.outlets[number]
  }

  /** Returns the breadcrumbs of the outlets that still have to be turned on. */
  breadcrumbs(): string[] {
    const folder = join(this.stateDirectory, 'breadcrumbs')
    return existsSync(folder) ? readdirSync(folder) : []
  }

  async close(): Promise<void> {
    for (const daemon of this.#daemons) await daemon.kill()
    await this.lab.stop()
    rmSync(this.directory, { recursive: true, force: true })
  }
}

/** Opens a site that is closed when the test ends. */
export async function openSite({ onTestFinished }: TestContext, options?: SiteOptions): Promise<LabSite> {
  const site = await LabSite.open(options)
  onTestFinished(() => site.close())
  return site
}
