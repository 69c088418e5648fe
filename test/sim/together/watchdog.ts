import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createComponents, type DaemonComponents } from '../../../src/app/assemble.ts'
import { loadConfiguration } from '../../../src/app/configuration/load.ts'
import { RunningDaemon } from '../../../src/app/daemon.ts'
import { UpsPoller } from '../../../src/clients/nut/ups-poller.ts'
import { Endpoint } from '../../../src/clients/proxmox/api/endpoint.ts'
import { icmp } from '../../../src/drivers/probes/icmp.ts'
import { openBreadcrumbFolder } from '../../../src/store/breadcrumbs.ts'
import { openStore } from '../../../src/store/open.ts'
import { Machine } from '../pair/machine.ts'
import { configurationOf, type Mode } from './layout.ts'
import type { Site } from './site.ts'
import { Wires } from './wires.ts'

const PING_TIMEOUT_MS = 3_000

/** The real daemon with its real store, on virtual time. Only its sockets are replaced. */
export class Watchdog {
  /** Undefined while no process runs. */
  daemon: RunningDaemon | undefined
  /** The mode that is in force. */
  mode: Mode = 'act'
  /** The mode in the configuration file. */
  configuredMode: Mode = 'act'
  /** Sections that replace those of the usual configuration at the next start or reload. */
  sections: object = {}
  readonly machine: Machine
  readonly #site: Site
  readonly #directory = mkdtempSync(join(tmpdir(), 'together-'))
  readonly #undo: (() => void)[] = []
  #wires!: Wires
  #closeStore = () => {}

  constructor(site: Site, random: () => number) {
    this.#site = site
    this.machine = new Machine(site.time, 'boot', 3_600_000, 0)
    // An object keeps the wires of the process that first used it, so a killed process cannot use those of the next.
    const owners = new WeakMap<object, Wires>()
    const wiresOf = (user: object) => owners.get(user) ?? (owners.set(user, this.#wires).get(user) as Wires)
    this.replace(Endpoint.prototype, 'callText', function (this: Endpoint, request, options) {
      return wiresOf(this).call(this.name, request, options)
    })
    this.replace(UpsPoller.prototype, 'inspect', function (this: object) {
      return wiresOf(this).readUps()
    })
    this.replace(icmp, 'create', async () => this.#wires.icmp())
    this.replace(Math, 'random', random)
    // A start would wait for the first commands to the strip, and those need virtual time.
    this.replace(AbortSignal, 'timeout', () => AbortSignal.abort())
    // The daemon's intervals only prune the store and count dead letters, on real time.
    this.replace(globalThis, 'setInterval', (() => undefined) as never)
  }

  /** Virtual time must stand still until this resolves, because it loads code. */
  async start(): Promise<void> {
    if (this.daemon !== undefined) return
    const stateDirectory = this.#directory
    const wires = new Wires(this.#site, this.machine.process())
    const { clock } = wires
    this.#wires = wires
    const opened = openStore({ directory: stateDirectory, now: () => clock.now() })
    assert(opened.ok && opened.found.unreadable.length === 0, 'the state cannot be read back')
    this.#closeStore = () => opened.store.close()
    const daemon = new RunningDaemon({
      info: { version: '0.0.0', startedAt: clock.now(), pid: 1, configuration: 'simulated', stateDirectory },
      clock,
      store: opened.store,
      breadcrumbs: openBreadcrumbFolder(stateDirectory),
      nodeAccess: wires.ssh(),
      components: await this.#assemble(),
      reloadComponents: async () => ({
        ok: true,
        components: await this.#assemble(),
        markConfigurationApplied: () => ({ ok: true, sentence: '' }),
      }),
      onFatal: (sentence) => this.#site.fault(`the watchdog gave up: ${sentence}`),
      log: (level, sentence) => level === 'error' && wires.isAlive && this.#site.fault(`error in the log: ${sentence}`),
    })
    this.daemon = daemon
    this.mode = this.configuredMode
    daemon.subscribe((event) => wires.isAlive && this.#site.reported(event))
    daemon.start(undefined)
    await daemon.patching()
    daemon.watch()
  }

  /** Kills the process as `kill -9` would, so that its timers and pending responses are never delivered. */
  kill(): void {
    if (this.daemon === undefined) return
    this.daemon = undefined
    this.#wires.isAlive = false
    this.machine.endProcess()
    this.#closeStore()
  }

  /** Replaces a part of the program until `close`. Returns the real one. */
  replace<Owner, Key extends keyof Owner>(owner: Owner, key: Key, value: Owner[Key]): Owner[Key] {
    const real = owner[key]
    if (real === undefined)
      throw new TypeError(`the program no longer has ${String(key)}, which the simulation replaces`)
    owner[key] = value
    this.#undo.push(() => (owner[key] = real))
    return real
  }

  close(): void {
    this.kill()
    for (const undo of this.#undo.toReversed()) undo()
    rmSync(this.#directory, { recursive: true, force: true })
  }

  async #assemble(): Promise<DaemonComponents> {
    const text = JSON.stringify({
      ...configurationOf(this.#site.layout, this.configuredMode, this.#directory),
      ...this.sections,
    })
    const loaded = loadConfiguration({ file: 'simulated.yaml', text, env: { TOKEN: 'unused' } })
    if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
    const assembly = await createComponents(loaded.configuration, this.#wires.clock)
    const { prober } = assembly
    const ask = prober.runRound.bind(prober)
    const { clock } = this.#wires
    prober.runRound = async (...question) => {
      const evidence = await ask(...question)
      return clock.arrive(evidence.every(({ says }) => says === 'life') ? 10 : PING_TIMEOUT_MS, () => evidence)
    }
    return { ...assembly, devices: [this.#wires.strip()], wakeOnLan: undefined }
  }
}
