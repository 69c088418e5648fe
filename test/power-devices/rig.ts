import type { TestContext } from 'vitest'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { lookUpDriver, REGISTRIES } from '../../src/app/registry.ts'
import type { Configuration } from '../../src/config/configuration.ts'
import { toPolicy } from '../../src/config/policy.ts'
import { formatProblems } from '../../src/config/problem.ts'
import type { EventCode } from '../../src/core/codes.ts'
import { decide } from '../../src/core/decide.ts'
import type { WakeOnLan } from '../../src/core/state/features/starts.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../src/core/state/initial.ts'
import type { Effect, Event, Input, OperatorRequest, State } from '../../src/core/state/types.ts'
import type { Instant } from '../../src/core/time.ts'
import { DeviceQueues } from '../../src/engine/device-queues.ts'
import type { Login, SwitchEnvironment, SwitchServer } from '../../src/lab/servers/switches/switch-server.ts'
import {
  type Action,
  advanceTo,
  applyLabAction,
  createWorld,
  type HostSpec,
  type Strip,
  type World,
} from '../../src/lab/world/index.ts'
import { OFF_COMMAND_SEND_DEADLINE_MS, type PowerDevice } from '../../src/ports/power-device.ts'
import { probe } from '../sim/prober.ts'
import { reserveSubnet } from '../support/lab/network.ts'
import { type Emulator, LOGIN, type Subject, served } from './subjects.ts'

export const HOLD_MS = 120_000
const MAX_WAIT_MS = 3_600_000
const NETWORK = await reserveSubnet()
export const ADDRESS = `${NETWORK}.205`

let opened = 0
/** Concurrent rigs use different addresses, so that none takes a port that another has closed temporarily. */
const nextAddress = () => `${NETWORK}.${1 + (opened++ % 200)}`

/**
 * Creates a world with pve1 on outlet 0 of a strip and another host on outlet 1. Time passes only when it is advanced.
 */
export function createSite(pve1: Partial<HostSpec> = {}): SwitchEnvironment {
  const world = createWorld({
    strips: [{ name: 'strip', deviceId: 'A1'.repeat(20), outletCount: 2, aliases: ['pve1', 'nas'] }],
    hosts: [
      { name: 'pve1', supplies: [{ strip: 'strip', outlet: 0 }], ...pve1 },
      { name: 'nas', supplies: [{ strip: 'strip', outlet: 1 }] },
    ],
  })
  return { world, strip: world.strips[0] as Strip, advanceToNow: () => {}, onChange: () => {} }
}

export type RigOptions = {
  /** The device timeout in real time. The default is never reached, however busy the machine is. */
  readonly timeout?: string
  readonly site?: SwitchEnvironment
  readonly address?: string
  /** Additional configuration keys of pve1 and of its device. */
  readonly host?: object
  readonly device?: object
}

/**
 * Runs the real core, queue and driver against an emulator on real sockets. Time is virtual, and stands still while a
 * command is in flight.
 */
export class Rig {
  readonly world: World
  readonly emulator: Emulator
  readonly device: PowerDevice
  readonly events: Event[] = []
  /** The failures of commands and device checks. */
  readonly failures: { readonly code: string; readonly sentence: string }[] = []
  state: State
  onWakeOnLan: ((to: WakeOnLan) => Promise<void>) | undefined
  readonly #queues: DeviceQueues
  readonly #effects: Effect[] = []
  #wakeMs = Number.POSITIVE_INFINITY
  #nextRoundMs = 0
  #round = 0

  private constructor(world: World, emulator: Emulator, configuration: Configuration, devices: PowerDevice[]) {
    this.world = world
    this.emulator = emulator
    this.device = devices[0] as PowerDevice
    // Virtual time stands still during a command, so the queue's real five seconds must not run out on a busy machine.
    const turnOff = this.device.turnOff.bind(this.device)
    this.device.turnOff = (outlet, signal, withinMs, onAfterSeconds) =>
      turnOff(outlet, signal, withinMs === OFF_COMMAND_SEND_DEADLINE_MS ? 60_000 : withinMs, onAfterSeconds)
    this.state = initialState(EMPTY_SNAPSHOT, toPolicy(configuration), this.now())
    this.#queues = new DeviceQueues(devices, { now: () => this.now(), pace: 1, sleep: () => new Promise(() => {}) })
  }

  /** Resolves when the device is pinned and pve1 is known to be up. */
  static async open(
    context: TestContext,
    subject: Pick<Subject, 'open' | 'missing'>,
    options: RigOptions = {},
  ): Promise<Rig> {
    if (subject.missing !== undefined) context.skip(subject.missing)
    const site = options.site ?? createSite()
    const emulator = await subject.open(site, options.address ?? nextAddress())
    context.onTestFinished(() => emulator.stop())
    const configuration = configure(emulator, options)
    const devices = configuration.powerDevices.map(({ name, driver, settings }) =>
      lookUpDriver(REGISTRIES.drivers, driver).create(name, settings),
    )
    const rig = new Rig(site.world, emulator, configuration, await Promise.all(devices))
    context.onTestFinished(() => rig.#queues.close())
    rig.dispatch({ kind: 'started', breadcrumbs: [] })
    do await rig.check()
    while (rig.state.liveDevices.strip?.lastError?.code === 'timeout' && !context.signal.aborted)
    await rig.until(() => rig.state.liveHosts.pve1?.verdict === 'up')
    return rig
  }

  now(): Instant {
    return { wallMs: 1.7e12 + this.world.nowMs, bootId: 'boot', monoMs: this.world.nowMs }
  }

  /** Every movement of a relay, such as `0 off by command`. */
  get relayChanges(): string[] {
    return this.world.relayChanges.map(({ outlet, on, by }) => `${outlet} ${on ? 'on' : 'off'} by ${by}`)
  }

  get codes(): EventCode[] {
    return this.events.map(({ code }) => code)
  }

  dispatch(input: Input): void {
    const { state, events, effects, wakeAt } = decide(this.state, input, this.now())
    this.state = state
    this.events.push(...events)
    this.#effects.push(...effects)
    this.#wakeMs = wakeAt?.monoMs ?? Number.POSITIVE_INFINITY
  }

  order(goal: 'on' | 'off' | 'cycle', more: Partial<Extract<OperatorRequest, { order: 'switch' }>> = {}): void {
    const order = { order: 'switch', target: 'pve1', goal, by: 'test', reason: 'test', protected: false } as const
    this.dispatch({ kind: 'operator', order: { ...order, ...more } })
  }

  async act(action: Action): Promise<void> {
    const result = applyLabAction(this.world, action)
    if (!result.ok) throw new Error(result.sentence)
    await this.emulator.follow()
  }

  /** Runs the device check that the daemon performs every minute. */
  async check(): Promise<void> {
    await this.emulator.follow()
    for (const device of this.#queues.names()) {
      const look = await this.#queues.inspect(device)
      if (!look.ok) this.failures.push(look)
      this.dispatch(look.ok ? { kind: 'device-read', device, ...look } : { kind: 'device-failed', device, ...look })
    }
  }

  async until(wanted: EventCode | (() => boolean)): Promise<void> {
    const isSo = typeof wanted === 'string' ? () => this.codes.includes(wanted) : wanted
    const endMs = this.world.nowMs + MAX_WAIT_MS
    while (!isSo()) {
      if (this.world.nowMs > endMs) {
        const story = [...this.events, ...this.failures.slice(-3)].map(({ sentence }) => sentence)
        throw new Error(`waited in vain for ${wanted}:\n${story.join('\n')}`)
      }
      await this.#step()
    }
  }

  pass(ms: number): Promise<void> {
    const endMs = this.world.nowMs + ms
    return this.until(() => this.world.nowMs >= endMs)
  }

  async #step(): Promise<void> {
    const effect = this.#effects.shift()
    if (effect === undefined) return this.#advance()
    if (effect.kind === 'probe') this.dispatch({ kind: 'probed', evidence: this.#probe(effect.hosts) })
    if (effect.kind === 'wake-on-lan') await this.onWakeOnLan?.(effect)
    if (effect.kind !== 'command') return
    await this.emulator.follow()
    const result = await this.#queues.run(effect.command, () => true)
    if (result.outcome !== 'ok' && result.code !== 'not-supported') this.failures.push(result)
    this.dispatch({ kind: 'command-result', command: effect.command.id, result })
  }

  #advance(): void {
    advanceTo(this.world, Math.max(this.world.nowMs + 1, Math.min(this.#wakeMs, this.#nextRoundMs)))
    if (this.world.nowMs < this.#nextRoundMs) return this.dispatch({ kind: 'wake' })
    this.#nextRoundMs = this.world.nowMs + this.state.policy.intervalMs
    this.#round += 1
    this.dispatch({ kind: 'round', round: this.#round, evidence: this.#probe() })
  }

  #probe(hosts?: readonly string[]) {
    return probe(this.world, this.state.policy, hosts, this.#round, [], this.now())
  }
}

/** Opens a rig and also returns its emulator. `traits` are set on the emulator before the first request. */
export async function rigWith<Server extends SwitchServer>(
  context: TestContext,
  Kind: new (site: SwitchEnvironment, login: Login) => Server,
  traits: Partial<Server> = {},
  options: RigOptions = {},
): Promise<{ rig: Rig; server: Server }> {
  const site = options.site ?? createSite()
  const server = Object.assign(new Kind(site, LOGIN), traits)
  return { server, rig: await Rig.open(context, { open: served(() => server) }, { ...options, site }) }
}

/**
 * The core reads every two seconds while an OFF may still land. With the long timeout that would be hundreds of reads.
 */
const SLOWEST_COMMAND_MS = 6_000

function configure({ settings, outlet }: Emulator, options: RigOptions): Configuration {
  const { shape } = lookUpDriver(REGISTRIES.drivers, String(settings.driver)).schema
  const timing = { timeout: options.timeout ?? '60s', ...('verifyWithin' in shape ? { verifyWithin: '0s' } : {}) }
  const power = [{ device: 'strip', outlet: outlet || undefined }]
  const text = JSON.stringify({
    mode: 'act',
    recovery: { offHold: `${HOLD_MS}ms`, bootGrace: '10m' },
    references: [{ name: 'gateway', address: '127.0.0.1' }],
    powerDevices: [{ name: 'strip', ...timing, ...settings, ...options.device }],
    hosts: [{ name: 'pve1', address: '127.0.0.2', probes: ['icmp'], power, ...options.host }],
  })
  const loaded = loadConfiguration({ file: 'contract.yaml', text, env: {} })
  if (!loaded.ok) throw new Error(formatProblems(loaded.problems))
  const { configuration } = loaded
  const powerDevices = configuration.powerDevices.map((each) => ({ ...each, slowestCommandMs: SLOWEST_COMMAND_MS }))
  return { ...configuration, powerDevices }
}
