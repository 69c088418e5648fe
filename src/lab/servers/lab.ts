import {
  type Action,
  advanceTo,
  applyLabAction,
  type Host,
  isWebPortClosed,
  type LabActionResult,
  nextDueMs,
  simulateGatewayProbe,
  type World,
} from '../world/index.ts'
import type { ApplicationServer } from './application-server.ts'
import type { StripServer } from './kasa/strip-server.ts'
import type { LabClock } from './lab-clock.ts'
import { LabError } from './lab-error.ts'
import type { Listener, ListenerMode } from './listener.ts'
import type { PbsServer } from './pbs/pbs-server.ts'
import type { PveApi } from './pve/pve-api.ts'
import { describeLab, type LabServers, type LabState } from './state.ts'
import type { SwitchServer } from './switches/switch-server.ts'
import type { UpsdServer } from './upsd/upsd-server.ts'

/** Timer delays are capped because `setTimeout` cannot handle delays above 2^31 - 1 ms. */
const MAX_TIMER_DELAY_MS = 60_000

type AllLabServers = LabServers & {
  readonly switches: ReadonlyMap<string, SwitchServer>
  readonly applications: readonly ApplicationServer[]
  readonly gateway: Listener
  readonly pve: PveApi
  readonly upsd?: UpsdServer
  readonly pbs?: PbsServer
}

/** Exposes the simulated world on real sockets. Simulated time advances until `stop` is called. */
export class Lab {
  readonly world: World
  readonly #clock: LabClock
  readonly #servers: AllLabServers
  #timer: NodeJS.Timeout | undefined
  #stopped = false
  #stopPromise: Promise<void> | undefined
  #pendingSync: Promise<void> = Promise.resolve()
  #syncErrors: LabError[] = []
  readonly #watchers = new Set<() => void>()

  constructor(world: World, clock: LabClock, servers: AllLabServers) {
    this.world = world
    this.#clock = clock
    this.#servers = servers
  }

  /** Returns the simulated time in milliseconds. */
  nowMs(): number {
    return this.#clock.nowMs()
  }

  /** Runs all simulated events that are due. */
  advanceToNow(): void {
    if (this.#stopped) return
    const eventCount = advanceTo(this.world, Math.max(this.world.nowMs, this.#clock.nowMs()))
    if (eventCount > 0) this.notifyChanged()
  }

  /** Updates the sockets and sets a timer for the next event. Call this after every change to the simulated world. */
  notifyChanged(): void {
    if (this.#stopped) return
    const socketSync = Promise.all([...this.#syncSockets()]).then(() => {})
    this.#pendingSync = Promise.all([
      this.#pendingSync,
      socketSync.catch((error: unknown) => this.#recordSyncError(error)),
    ]).then(() => {})
    this.#scheduleNextEvent()
    for (const watcher of this.#watchers) watcher()
  }

  /**
   * Applies an action to the simulated world and resolves when the sockets have been updated to match. Throws
   * `LabError` if they cannot be updated.
   */
  async applyAction(action: Action): Promise<LabActionResult> {
    this.advanceToNow()
    const result = applyLabAction(this.world, action)
    if (result.ok) this.notifyChanged()
    await this.waitUntilSynced()
    return result
  }

  /** Resolves when all sockets match the simulated world. */
  async waitUntilSynced(): Promise<void> {
    await this.#pendingSync
    const syncError = this.#syncErrors.shift()
    if (syncError !== undefined) throw syncError
  }

  state(): LabState {
    this.advanceToNow()
    return describeLab(this.world, this.#servers, this.#clock.scale)
  }

  /** Returns a strip's emulator, which gives access to its transport, faults and request log. */
  strip(name: string): StripServer {
    const server = this.#servers.strips.get(name)
    if (server === undefined) throw new RangeError(`the lab has no strip ${name}`)
    return server
  }

  /** Returns the emulator of a non-Kasa power strip, or undefined if there is none with this name. */
  switchServer(name: string): SwitchServer | undefined {
    return this.#servers.switches.get(name)
  }

  /** Returns the Proxmox API emulator, which gives access to its faults and request log. */
  proxmox(): PveApi {
    return this.#servers.pve
  }

  applications(): readonly ApplicationServer[] {
    return this.#servers.applications
  }

  backupServer(): PbsServer | undefined {
    return this.#servers.pbs
  }

  /**
   * Waits until `predicate` returns true, and reports whether it did. Gives up after `realTimeoutMs` of real time, or
   * when the lab stops. The predicate is evaluated after each action, request and scheduled event, not continuously.
   */
  async waitUntil(predicate: (state: LabState) => boolean, realTimeoutMs: number): Promise<boolean> {
    if (predicate(this.state())) return true
    return new Promise((resolve) => {
      const finish = (isMet: boolean) => {
        clearTimeout(deadline)
        this.#watchers.delete(checkCondition)
        resolve(isMet)
      }
      const checkCondition = () => {
        if (this.#stopped) finish(false)
        else if (predicate(describeLab(this.world, this.#servers, this.#clock.scale))) finish(true)
      }
      const deadline = setTimeout(() => finish(predicate(this.state())), realTimeoutMs)
      this.#watchers.add(checkCondition)
    })
  }

  /** Calls `watcher` after each change to the simulated world, for as long as the lab runs. */
  onChange(watcher: () => void): void {
    this.#watchers.add(watcher)
  }

  /** Closes all sockets and stops all child processes. It is safe to call this more than once. */
  stop(): Promise<void> {
    this.#stopped = true
    this.#stopPromise ??= this.#stop()
    return this.#stopPromise
  }

  async #stop(): Promise<void> {
    clearTimeout(this.#timer)
    this.#servers.pve.stop()
    for (const watcher of [...this.#watchers]) watcher()
    const { hosts, strips, switches, gateway, upsd } = this.#servers
    const servers = [
      ...hosts.values(),
      ...strips.values(),
      ...switches.values(),
      ...this.applications(),
      gateway,
      ...(upsd === undefined ? [] : [upsd]),
    ]
    await Promise.all([...servers, this.#servers.pbs].map((server) => server?.stop()))
  }

  *#syncSockets(): Generator<Promise<void>> {
    const { hosts, strips, switches, gateway, upsd } = this.#servers
    for (const host of this.world.hosts) {
      const server = hosts.get(host.name)
      if (server !== undefined) yield server.set(listenerModeForHost(this.world, host))
    }
    yield gateway.set(simulateGatewayProbe(this.world).says === 'life' ? 'answering' : 'silent')
    for (const strip of [...strips.values(), ...switches.values()]) yield strip.follow()
    for (const application of this.applications()) yield application.follow()
    if (upsd !== undefined) yield upsd.follow()
  }

  #scheduleNextEvent(): void {
    clearTimeout(this.#timer)
    const dueMs = nextDueMs(this.world)
    if (dueMs === undefined) return
    const waitMs = Math.min(MAX_TIMER_DELAY_MS, Math.ceil(this.#clock.realMsUntil(dueMs)))
    this.#timer = setTimeout(() => {
      this.advanceToNow()
      this.#scheduleNextEvent()
    }, waitMs)
  }

  #recordSyncError(error: unknown): void {
    if (!(error instanceof LabError)) throw error
    process.emitWarning(error.message)
    // Keep only the first few errors, which are enough to diagnose the problem.
    if (this.#syncErrors.length < 10) this.#syncErrors.push(error)
  }
}

/**
 * Returns the listener mode that matches the host's current state. While the firmware or kernel is booting, connection
 * attempts time out.
 */
function listenerModeForHost(world: World, host: Host): ListenerMode {
  if (world.isWatchdogIsolated || host.isNetworkDown) return 'silent'
  if (host.state === 'up') return isWebPortClosed(host) ? 'closed' : 'answering'
  return host.state === 'wedged' ? 'accepting' : 'silent'
}
