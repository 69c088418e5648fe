import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createComponents, type DaemonComponents } from '../../../src/app/assemble.ts'
import { loadConfiguration } from '../../../src/app/configuration/load.ts'
import { RunningDaemon } from '../../../src/app/daemon.ts'
import { PairService } from '../../../src/app/pair/pair-service.ts'
import type { Recorder } from '../../../src/app/support/recorder.ts'
import type { Configuration } from '../../../src/config/configuration.ts'
import { isGuestServing } from '../../../src/lab/world/cluster/serving.ts'
import type { Guest } from '../../../src/lab/world/index.ts'
import { openBreadcrumbFolder } from '../../../src/store/breadcrumbs.ts'
import { openStore } from '../../../src/store/open.ts'
import { stateFilePath } from '../../../src/store/state-directory.ts'
import type { Store } from '../../../src/store/store.ts'
import { Machine } from '../pair/machine.ts'
import { type Home, type Mode, SECRETS } from './layout.ts'
import type { Site } from './site.ts'
import type { Sockets } from './sockets.ts'
import { Wires } from './wires.ts'
// The daemon loads these on demand, which takes real time only once. A night would then depend on those before it.
import '../../../src/app/proxmox/clients.ts'
import '../../../src/app/proxmox/cluster-service.ts'
import '../../../src/app/report/schedule.ts'
import '../../../src/app/unprotected-hosts.ts'
import '../../../src/app/updates/update-service.ts'
import '../../../src/app/ups/ups-service.ts'
import '../../../src/clients/nut/watch.ts'
import '../../../src/clients/ssh/updates/host-updater.ts'
import '../../../src/clients/wake-on-lan/magic-packet.ts'
import '../../../src/engine/patching/patching-service.ts'

const PING_TIMEOUT_MS = 3_000
/** How long a process has to end by itself after SIGTERM. */
const STOP_TIMEOUT_MS = 15_000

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
  /** While this is set, an error in the log is no fault. */
  isDiskFull = false
  /** Unset by default, because a recorder writes its files in real time. */
  createRecorder?: (stateDirectory: string) => Recorder
  /** Called when the machine or guest starts or stops. */
  onMachineChange?: (isOn: boolean) => void
  /** The time at which the running process started. */
  startedAtMs = 0
  readonly machine: Machine
  readonly home: Home
  readonly #site: Site
  readonly #directory = mkdtempSync(join(tmpdir(), 'together-'))
  #wires!: Wires
  #store: Store | undefined
  #startsAtMs = 0
  #isMachineOn = true
  #isDamaged = false

  constructor(site: Site, home: Home) {
    this.#site = site
    this.home = home
    this.machine = new Machine(site.time, `boot${home.address ?? ''}`, 3_600_000, 0)
  }

  /** The guest that the watchdog runs in, if any. */
  get guest(): Guest | undefined {
    return this.#site.cluster.guests.find(({ vmid }) => vmid === this.home.vmid)
  }

  get isRunning(): boolean {
    return this.daemon !== undefined
  }

  get isStartDue(): boolean {
    return this.daemon === undefined && this.#isMachineOn && this.#site.time.nowMs >= this.#startsAtMs
  }

  /** Virtual time must stand still until this resolves, because it loads code. */
  async start(): Promise<void> {
    if (this.daemon !== undefined) return
    this.#wires = new Wires(this.#site, this.machine.process(), this.home)
    await this.inProcess(() => this.#start(this.#wires))
  }

  inProcess<T>(work: () => T): T {
    return this.#site.sockets.runAs(this.#wires, work)
  }

  /** Kills the process as `kill -9` would. Its timers, its pending responses and its buffered rows are lost. */
  kill(forMs = 0): void {
    this.#startAfter(forMs)
    if (this.daemon === undefined) return
    this.daemon = undefined
    this.#wires.isAlive = false
    this.machine.endProcess()
    if (this.#store !== undefined) closeWithoutFlush(this.#store)
  }

  /** Stops the process as systemd would. It starts again after `forMs` if its machine is still on. */
  async terminate(forMs = 2_000): Promise<void> {
    const { daemon } = this
    if (daemon === undefined) return
    const hasStopped = await Promise.race([
      this.inProcess(() => daemon.stop(new AbortController().signal)).then(() => true),
      this.#site.sleep(STOP_TIMEOUT_MS),
    ])
    if (this.daemon !== daemon) return
    if (hasStopped) this.#store?.close()
    this.kill(forMs)
  }

  /** Crashes the process and overwrites its database, as a failing SD card does. */
  damageDatabase(): void {
    this.kill(10_000)
    const file = stateFilePath(this.#directory)
    for (const suffix of ['-wal', '-shm']) rmSync(`${file}${suffix}`, { force: true })
    writeFileSync(file, 'not a database '.repeat(600))
    this.#isDamaged = true
  }

  /** Stops the process with its guest or machine, and starts it when that is back. */
  followMachine(): void {
    const { cluster, world } = this.#site
    const { guest, home } = this
    const hasPower = home.hasOwnBattery === true || (world.upses[0]?.output ?? world.mainsOn)
    const isOn = guest === undefined ? hasPower : isGuestServing(cluster, guest)
    if (isOn === this.#isMachineOn) return
    this.#isMachineOn = isOn
    this.#site.note(`WORLD the machine of the watchdog ${isOn ? 'starts' : 'stops'}`)
    this.onMachineChange?.(isOn)
    if (isOn) {
      this.kill(home.bootMs)
      return this.machine.reboot()
    }
    const host = cluster.nodes.find(({ name }) => name === guest?.node)?.host
    if (host?.state === 'up' || host?.state === 'shutting-down') void this.terminate()
    else this.kill()
  }

  /** Reads the configuration file. */
  configuration(): Configuration {
    const { layout, surroundings } = this.#site
    const text = JSON.stringify({
      ...layout.settings,
      ...surroundings.configure(this.home),
      ...{ mode: this.configuredMode, stateDirectory: this.#directory },
      ...this.sections,
    })
    const loaded = loadConfiguration({ file: 'simulated.yaml', text, env: SECRETS })
    if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
    return loaded.configuration
  }

  /** Replaces a part of the program until `close`. Returns the real one. */
  readonly replace: Sockets['replace'] = (owner, key, value) => this.#site.sockets.replace(owner, key, value)

  close(): void {
    this.remove()
    this.#site.sockets.restore()
  }

  /** Ends the process and deletes its state, while the site goes on. */
  remove(): void {
    this.kill()
    rmSync(this.#directory, { recursive: true, force: true })
  }

  #startAfter(ms: number): void {
    this.#startsAtMs = this.#site.time.nowMs + ms
    this.#site.time.after(ms, () => {})
  }

  async #start(wires: Wires): Promise<void> {
    const stateDirectory = this.#directory
    const { clock } = wires
    const opened = openStore({ directory: stateDirectory, now: () => clock.now() })
    assert(opened.ok && opened.found.unreadable.length === 0, 'the state cannot be read back')
    assert.equal(opened.found.recovered !== undefined, this.#isDamaged, 'the state is damaged')
    this.#isDamaged = false
    this.#store = opened.store
    const daemon = new RunningDaemon({
      info: { version: '0.0.0', startedAt: clock.now(), pid: 1, configuration: 'simulated', stateDirectory },
      clock,
      store: opened.store,
      breadcrumbs: openBreadcrumbFolder(stateDirectory),
      nodeAccess: wires.ssh(),
      recorder: this.createRecorder?.(stateDirectory),
      PairService,
      components: await this.#assemble(wires),
      reloadComponents: async () => ({
        ok: true,
        components: await this.#assemble(wires),
        markConfigurationApplied: () => ({ ok: true, sentence: '' }),
      }),
      onFatal: (sentence) => this.#site.fault(`the watchdog gave up: ${sentence}`),
      log: (level, sentence) => {
        if (level === 'error' && wires.isAlive && !this.isDiskFull) this.#site.fault(`error in the log: ${sentence}`)
      },
    })
    this.daemon = daemon
    this.startedAtMs = this.#site.time.nowMs
    this.mode = this.configuredMode
    daemon.subscribe((event) => wires.isAlive && this.#site.reported(event))
    daemon.start(opened.found.recovered && opened.found.sentence)
    await daemon.patching()
    daemon.watch()
  }

  async #assemble(wires: Wires): Promise<DaemonComponents> {
    const { clock } = wires
    const assembly = await createComponents(this.configuration(), clock)
    const { prober } = assembly
    const ask = prober.runRound.bind(prober)
    prober.runRound = async (...question) => {
      const evidence = await ask(...question)
      return clock.arrive(evidence.every(({ says }) => says === 'life') ? 10 : PING_TIMEOUT_MS, () => evidence)
    }
    const devices = this.#site.surroundings.devices.map((device) => wires.strip(device))
    // The messages must not depend on the programs of the machine that runs the tests.
    return { ...assembly, devices, policy: { ...assembly.policy, lacksSudo: false } }
  }
}

/** Releases the database as the kernel does for a killed process, which writes nothing more. */
function closeWithoutFlush(store: Store): void {
  for (const buffer of [store.alerts, store.journalTails]) Object.assign(buffer, { flush: () => ({ ok: true }) })
  store.close()
}
