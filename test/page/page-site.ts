import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'
import { addUser } from '../../src/app/access/manage-accounts.ts'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { createGuestAccess } from '../../src/app/lab/guest-access.ts'
import { seedHistory } from '../../src/app/lab/history.ts'
import { LabChannel } from '../../src/app/lab/lab-channel.ts'
import { renderLabConfiguration } from '../../src/app/lab/lab-configuration.ts'
import { type LabPaths, labPaths } from '../../src/app/lab/lab-directory.ts'
import { createLog } from '../../src/app/log.ts'
import type { Occasion } from '../../src/app/setup/proposals.ts'
import { type StartedDaemon, startDaemon } from '../../src/app/start.ts'
import { PacedClock } from '../../src/app/system-clock.ts'
import type { EventCode } from '../../src/core/codes.ts'
import type { Event } from '../../src/core/state/types.ts'
import { LAB_API_TOKEN, LAB_CREDENTIALS, LAB_UPSD_USER, type Lab, startLab } from '../../src/lab/servers/index.ts'
import { homeLabWithUps, type WorldSpec } from '../../src/lab/world/index.ts'
import type { ContainerKind } from '../../src/ports/daemon.ts'
import { paceFor } from '../e2e/site/slowness.ts'
import { SteadyClock } from '../e2e/site/steady-clock.ts'
import { until } from '../e2e/site/until.ts'
import { EPHEMERAL_PORTS, reserveSubnet } from '../support/lab/network.ts'

export const PASSWORD = 'password-of-the-test'
const HOOK_TOKEN = 'hook-token-of-the-test'
const PORT = 8000
/** The real timeouts of probes and devices are at least those of a lab with this pace, which are above a second. */
const MAX_PACE_FOR_TIMEOUTS = 8

type Section = Record<string, unknown>
export type Configuration = Section & { http: Section; recovery: Section; hosts: Section[]; powerDevices: Section[] }

export type SiteOptions = {
  /** The number of lab seconds per real second, if the machine is fast enough. */
  readonly pace?: number
  /** With `buildTourLab()` or `singleNodeLab()` and all `OCCASIONS`, the site has applications and a month of history. */
  readonly spec?: WorldSpec
  /** Which of the proposals of `setup` apply. By default a cut stays long, so that a test has time to look at it. */
  readonly occasions?: readonly Occasion[]
  /** The container in which the watchdog believes that it runs. */
  readonly container?: ContainerKind
  readonly configure?: (configuration: Configuration, site: PageSite) => void | Promise<void>
}

/** Runs the lab of `npm start` and a complete watchdog on a separate network, with the page at `url`. */
export class PageSite {
  readonly lab: Lab
  readonly channel: LabChannel
  readonly url: string
  readonly events: Event[] = []
  /** Changes to the configuration take effect at the next start or reload. */
  readonly configuration: Configuration
  readonly #clock: PacedClock
  readonly #baseClock: SteadyClock
  readonly #paths: LabPaths
  #container: ContainerKind | undefined
  #started: StartedDaemon | undefined

  private constructor(
    lab: Lab,
    channel: LabChannel,
    clock: PacedClock,
    baseClock: SteadyClock,
    address: string,
    occasions: readonly Occasion[],
  ) {
    const paths = labPaths(mkdtempSync(join(tmpdir(), 'watchdog-page-')))
    writeFileSync(paths.password, LAB_CREDENTIALS.password, { mode: 0o600 })
    writeFileSync(paths.apiTokenFile, LAB_API_TOKEN.secret, { mode: 0o600 })
    writeFileSync(paths.upsPasswordFile, LAB_UPSD_USER.password, { mode: 0o600 })
    channel.writeWebhookUrlFile(paths.webhook)
    this.#clock = clock
    this.#baseClock = baseClock
    this.#paths = paths
    this.lab = lab
    this.channel = channel
    this.url = `http://${address}:${PORT}/`
    this.configuration = {
      alerts: { ring: 'critical' },
      ...parse(renderLabConfiguration(lab, paths, PORT, Math.min(clock.pace, MAX_PACE_FOR_TIMEOUTS), occasions)),
      http: { listen: address, port: PORT, url: this.url },
      hooks: { token: this.secret('hook-token', HOOK_TOKEN) },
    }
  }

  /** Starts the site, and resolves when every host is up. */
  static async open({
    pace = 15,
    spec = homeLabWithUps(),
    occasions = ['restarts-offered'],
    container,
    configure,
  }: SiteOptions = {}): Promise<PageSite> {
    const network = await reserveSubnet()
    const baseClock = new SteadyClock()
    // A site with a pace of 1 must keep the browser's time, so it skips no stalls.
    const clock = pace === 1 ? new PacedClock(1) : new PacedClock(Math.ceil(await paceFor(pace)), baseClock)
    const time = { timeScale: clock.pace, realNowMs: pace === 1 ? undefined : baseClock.nowMs }
    const proxmox = { getWallClockStartMs: () => clock.now().wallMs, wallClockScale: 1 }
    const lab = await startLab({ spec, ...time, network, ports: EPHEMERAL_PORTS, proxmox })
    const channel = await LabChannel.open(`${network}.250`)
    const site = new PageSite(lab, channel, clock, baseClock, `${network}.2`, occasions)
    site.#container = container
    try {
      await configure?.(site.configuration, site)
      if (lab.applications().length > 0) site.#seedHistory()
      await site.start()
      await site.seesAllUp()
      return site
    } catch (error) {
      await site.close()
      throw error
    }
  }

  #seedHistory(): void {
    const seeded = seedHistory(this.lab, this.#paths.state, this.#clock.now())
    if (!seeded.ok) throw new Error(seeded.sentence)
  }

  get daemon(): StartedDaemon['daemon'] {
    if (this.#started === undefined) throw new Error('the watchdog is not running')
    return this.#started.daemon
  }

  async start(): Promise<void> {
    const file = this.#paths.configuration
    const load = () => loadConfiguration({ file, text: stringify(this.configuration), env: {} })
    const applications = this.lab.applications()
    const guestAccess = applications.length > 0 ? createGuestAccess(applications) : undefined
    const started = await startDaemon({
      load,
      guestAccess,
      container: this.#container,
      clock: this.#clock,
      log: createLog('silent'),
      onFatal: console.error,
    })
    if (!started.ok) throw new Error(JSON.stringify(started))
    started.daemon.subscribe((event) => this.events.push(event))
    this.#started = started
  }

  async stop(): Promise<void> {
    await this.#started?.stop(AbortSignal.abort())
    this.#started = undefined
  }

  /**
   * Runs the lab and the watchdog in real time from now on, except during `fastForward`. A state that lasts a minute
   * would otherwise pass in seconds, which a busy browser can miss. It also takes a fraction of the CPU time.
   */
  slowDown(): void {
    this.#baseClock.speed = 1 / this.#clock.pace
  }

  /** Runs the site at its full pace during `wait`. */
  async fastForward<Value>(wait: () => Promise<Value>): Promise<Value> {
    const { speed } = this.#baseClock
    this.#baseClock.speed = 1
    try {
      return await wait()
    } finally {
      this.#baseClock.speed = speed
    }
  }

  /** Fast-forwards until the condition holds, and throws if it never does. */
  async runUntil(
    isSo: () => boolean | Promise<boolean>,
    explain = () => `the site never came to ${isSo}`,
  ): Promise<void> {
    if (!(await this.fastForward(() => until(isSo)))) throw new Error(explain())
  }

  /** Writes a secret to a file, and returns the reference to use in the configuration. */
  secret(name: string, value: string): { file: string } {
    const file = join(this.#paths.directory, name)
    writeFileSync(file, value, { mode: 0o600 })
    return { file }
  }

  /** Adds a user whose password is `PASSWORD`. */
  async addUser(name: string, role: 'operator' | 'viewer' = 'operator'): Promise<void> {
    const added = await addUser(this.#paths.state, { name, role, password: PASSWORD })
    if (!added.ok) throw new Error(added.sentence)
  }

  /** Posts an alert to the generic hook, as another program would. */
  async fire(alert: Section & { readonly title: string }): Promise<void> {
    const answer = await fetch(`${this.url}hooks/generic`, {
      method: 'POST',
      headers: { authorization: `Bearer ${HOOK_TOKEN}`, 'content-type': 'application/json' },
      body: JSON.stringify({ status: 'firing', ...alert }),
    })
    if (!answer.ok) throw new Error(`the alert was refused: ${await answer.text()}`)
  }

  async seesAllUp(): Promise<void> {
    const isSo = () => {
      const { policy, liveHosts, liveDevices } = this.daemon.state()
      return (
        policy.hosts.every(({ name }) => liveHosts[name]?.verdict === 'up') &&
        policy.devices.every(({ name }) => liveDevices[name]?.reachable === true)
      )
    }
    await this.runUntil(isSo, () => 'not every host and device came up')
  }

  async reports(code: EventCode, host?: string): Promise<void> {
    const isSo = () => this.events.some((event) => event.code === code && (host === undefined || event.host === host))
    await this.runUntil(isSo, () => `no ${code} among ${this.events.map((event) => event.code).join(', ')}`)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async close(): Promise<void> {
    await this.stop()
    await this.channel.stop()
    await this.lab.stop()
    rmSync(this.#paths.directory, { recursive: true, force: true })
  }
}
