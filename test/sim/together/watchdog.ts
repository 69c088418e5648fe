import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Assembly } from '../../../src/app/assemble.ts'
import type { RunningDaemon } from '../../../src/app/daemon.ts'
import type { Endpoint } from '../../../src/proxmox/api/endpoint.ts'
import { Machine } from '../pair/machine.ts'
import { configurationOf, type Mode } from './layout.ts'
import type * as realProgram from './program.ts'
import type { Site } from './site.ts'
import { Wires } from './wires.ts'

export type Program = typeof realProgram

const PING_TIMEOUT_MS = 3_000

/** The real daemon with its real store, on virtual time. Only its sockets are replaced. */
export class Watchdog {
  /** Undefined while no process runs. */
  daemon: RunningDaemon | undefined
  /** The mode that is in force. */
  mode: Mode = 'act'
  /** The mode in the configuration file. */
  configuredMode: Mode = 'act'
  readonly machine: Machine
  readonly #site: Site
  readonly #program: Program
  readonly #directory = mkdtempSync(join(tmpdir(), 'together-'))
  readonly #undo: (() => void)[] = []
  #wires!: Wires
  #closeStore = () => {}

  constructor(site: Site, program: Program, random: () => number) {
    this.#site = site
    this.#program = program
    this.machine = new Machine(site.time, 'boot', 3_600_000, 0)
    // An object keeps the wires of the process that first used it, so a killed process cannot use those of the next.
    const owners = new WeakMap<object, Wires>()
    const wiresOf = (user: object) => owners.get(user) ?? (owners.set(user, this.#wires).get(user) as Wires)
    this.#replace(program.Endpoint.prototype, 'callText', function (this: Endpoint, request, options) {
      return wiresOf(this).call(this.name, request, options)
    })
    this.#replace(program.UnitPoll.prototype, 'look', function (this: object) {
      return wiresOf(this).readUps()
    })
    this.#replace(program.icmp, 'create', async () => this.#wires.icmp())
    this.#replace(Math, 'random', random)
    // A start would wait for the first commands to the strip, and those need virtual time.
    this.#replace(AbortSignal, 'timeout', () => AbortSignal.abort())
    // The daemon's intervals only prune the store and count dead letters, on real time.
    this.#replace(globalThis, 'setInterval', (() => undefined) as never)
  }

  /** Virtual time must stand still until this resolves, because it loads code. */
  async start(): Promise<void> {
    if (this.daemon !== undefined) return
    const { RunningDaemon, openStore, breadcrumbsIn } = this.#program
    const stateDirectory = this.#directory
    const wires = new Wires(this.#site, this.machine.process())
    const { clock } = wires
    this.#wires = wires
    const opened = openStore({ directory: stateDirectory, now: () => clock.now() })
    assert(opened.ok && opened.found.unreadable.length === 0, 'the state cannot be read back')
    this.#closeStore = () => opened.store.close()
    const daemon = new RunningDaemon({
      about: { version: '0.0.0', startedAt: clock.now(), pid: 1, configuration: 'simulated', stateDirectory },
      clock,
      store: opened.store,
      breadcrumbs: breadcrumbsIn(stateDirectory),
      nodeAccess: wires.ssh(),
      assembly: await this.#assemble(),
      reassemble: async () => ({ ok: true, assembly: await this.#assemble(), note: '' }),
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

  /** Like `kill -9`: whatever the process waits for never comes. */
  kill(): void {
    if (this.daemon === undefined) return
    this.daemon = undefined
    this.#wires.isAlive = false
    this.machine.endProcess()
    this.#closeStore()
  }

  close(): void {
    this.kill()
    for (const undo of this.#undo) undo()
    rmSync(this.#directory, { recursive: true, force: true })
  }

  async #assemble(): Promise<Assembly> {
    const { loadConfiguration, assemble } = this.#program
    const text = JSON.stringify(configurationOf(this.#site.layout, this.configuredMode, this.#directory))
    const loaded = loadConfiguration({ file: 'simulated.yaml', text, env: { TOKEN: 'unused' } })
    if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
    const assembly = await assemble(loaded.configuration, this.#wires.clock)
    const { probing } = assembly
    const ask = probing.ask.bind(probing)
    const { clock } = this.#wires
    probing.ask = async (...question) => {
      const evidence = await ask(...question)
      return clock.arrive(evidence.every(({ says }) => says === 'life') ? 10 : PING_TIMEOUT_MS, () => evidence)
    }
    return { ...assembly, devices: [this.#wires.strip()], wakeOnLan: undefined }
  }

  #replace<Owner, Key extends keyof Owner>(owner: Owner, key: Key, value: Owner[Key]): void {
    const real = owner[key]
    assert(typeof real === 'function', `${String(key)} is gone, so the simulation would use real sockets`)
    owner[key] = value
    this.#undo.push(() => (owner[key] = real))
  }
}
