import type { AlertUpdate } from '../../../src/core/alert-catalog/types.ts'
import { ROWS_KEY_PREFIX } from '../../../src/core/pair/records.ts'
import { failure } from '../../../src/core/result.ts'
import { toDurableSnapshot } from '../../../src/core/state/apply.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../../src/core/state/initial.ts'
import type { Event, OperatorRequest, State } from '../../../src/core/state/types.ts'
import type { PairSettings, ReplicationPosition } from '../../../src/engine/pair/deps.ts'
import { findHost, type Host, readOutlet, simulateProbe } from '../../../src/lab/world/index.ts'
import type { Journal } from '../../../src/ports/journal.ts'
import type { SharedStore, SharedStoreResult } from '../../../src/ports/pair.ts'
import type { DeviceOutcome, OutletReading, PowerDevice } from '../../../src/ports/power-device.ts'
import type { HostProber } from '../../../src/ports/probe.ts'
import type { OrderResponse } from '../../../src/ports/updates.ts'
import { rowValidationError } from '../../../src/store/rows.ts'
import { applyChanges } from '../../support/core/apply-changes.ts'
import { FakeBreadcrumbs } from '../../support/engine/fakes.ts'
import type { Machine } from './machine.ts'
import type { Engine, LeadershipCoordinator } from './program.ts'
import type { Site } from './site.ts'

type Process = ReturnType<Machine['process']>

export const TIMEOUT_MS = 2_000
const DEVICE_MS = 200
export const NO_ANSWER = failure('timeout', 'No answer.')

/** One watchdog, with the real engine and election running on a simulated machine, disk and network. */
export class Instance {
  /**
   * The targets that the instance cannot reach: `etcd`, `strip`, `reference:gateway` or a host. With `answers`, its
   * requests reach etcd but the responses are lost.
   */
  readonly cutFrom = new Set<string>()
  etcdMs = 0
  /** If set, the next write of rows times out but still reaches etcd after this delay. */
  strayMs: number | undefined
  isRunning = false
  settings: PairSettings
  about = { version: '1.0.0', settings: {} }
  readonly events: Event[] = []
  readonly alerts: AlertUpdate[] = []
  readonly breadcrumbs = new FakeBreadcrumbs([])
  readonly machine: Machine
  disk = EMPTY_SNAPSHOT
  position: ReplicationPosition | undefined
  engine!: Engine
  pair!: LeadershipCoordinator
  readonly #site: Site

  constructor(site: Site, machine: Machine, settings: PairSettings) {
    this.#site = site
    this.machine = machine
    this.settings = settings
  }

  get name(): string {
    return this.settings.name
  }

  get state(): State {
    return this.engine.state
  }

  get role() {
    return this.isRunning ? this.state.liveRound.now?.pair?.role : undefined
  }

  start(): void {
    if (this.isRunning) return
    this.isRunning = true
    const { program, policy } = this.#site
    const clock = this.machine.process()
    const prober = this.#probing(clock)
    const shared = {
      clock,
      breadcrumbs: this.breadcrumbs,
      queues: new program.DeviceQueues([this.#strip(clock)], clock),
    }
    this.pair = new program.LeadershipCoordinator({
      ...shared,
      settings: this.settings,
      store: this.#etcd(clock),
      state: () => engine.state,
      dispatch: (input) => engine.dispatch(input),
      validateRow: rowValidationError,
      // No simulated row has a secret, and `compare` plays this file with programs that lack the real function.
      removeOldSecrets: (_collection, json) => json,
      replicatedSilences: { ownsPath: () => false, read: () => undefined, replace: () => {} },
      position: { load: () => this.position, save: (position) => (this.position = position) },
      describeInstance: () => this.about,
      measureReachability: () => ({ loss: 0 }),
      onChange: () => {},
    })
    const engine: Engine = new program.Engine({
      ...shared,
      prober,
      leadership: this.pair,
      journal: this.#journal(),
      actions: {
        run: (action) => {
          const work = 'work' in action ? action.work : 'request' in action ? action.request : action
          this.#site.sent(this, work.do, '')
          return clock.arrive(DEVICE_MS, () => ({ outcome: 'done', code: 'done', sentence: 'Done.' }))
        },
      },
      state: initialState(this.disk, policy, clock.now()),
      onEvent: (event) => {
        this.events.push(event)
        this.#site.note(`${this.name}: ${event.sentence}`)
      },
      onInboxItems: (incoming) => this.alerts.push(...incoming.filter((each) => each.kind === 'alert')),
    })
    this.engine = engine
    engine.start([])
    this.pair.start(undefined)
    void new program.RoundScheduler(engine, clock, prober, () => {}).run()
    void new program.PeriodicDeviceChecker(engine, clock, shared.queues).run()
  }

  kill(): void {
    this.isRunning = false
    this.machine.endProcess()
  }

  async stop(): Promise<void> {
    await this.#site.settled(this.engine.stop(new AbortController().signal))
    this.kill()
  }

  order(order: OperatorRequest): Promise<OrderResponse> {
    return this.#site.settled(this.engine.order(order))
  }

  fired(name: string): AlertUpdate[] {
    return this.alerts.filter(({ labels, status }) => labels.alertname === name && status === 'firing')
  }

  guards(host: string): string[] {
    return this.state.liveHosts[host]?.refusals.map(({ code }) => code) ?? []
  }

  #journal(): Journal {
    return {
      load: () => this.disk,
      commit: (changes) => {
        this.disk = toDurableSnapshot(applyChanges({ ...this.state, ...this.disk }, changes))
        return { ok: true }
      },
      close: () => {},
    }
  }

  #etcd(clock: Process): SharedStore {
    const { etcd, time } = this.#site
    const call = <T>(work: () => SharedStoreResult<T>): Promise<SharedStoreResult<T>> => {
      const arrives = !etcd.isDown && !this.cutFrom.has('etcd')
      if (arrives && !this.cutFrom.has('answers')) return clock.arrive(this.etcdMs, work)
      if (arrives) work()
      return clock.arrive(TIMEOUT_MS, () => NO_ANSWER)
    }
    return {
      grant: () => call(() => etcd.grant()),
      renew: (lease) => call<{ isAlive: boolean }>(() => etcd.renew(lease)),
      revoke: (lease) => call(() => etcd.revoke(lease)),
      read: (folders) => call<{ entries: Map<string, string> }>(() => etcd.read(folders)),
      write: (write) => {
        if (this.strayMs !== undefined && write.put.some(([key]) => key.startsWith(ROWS_KEY_PREFIX))) {
          time.after(this.strayMs, () => etcd.write(write))
          this.strayMs = undefined
          return clock.arrive(TIMEOUT_MS, () => NO_ANSWER)
        }
        return call(() => {
          const done = etcd.write(write)
          this.#site.moment('written', this)
          if (write.put.some(([, text]) => text?.includes('"op":"off"'))) this.#site.moment('off-permitted', this)
          return done
        })
      },
      close: () => {},
    }
  }

  #probing(clock: Process): HostProber {
    const { world } = this.#site
    const all = [...world.hosts.map(({ name }) => name), 'reference:gateway']
    const answers = (name: string) =>
      !this.cutFrom.has(name) &&
      (name.includes(':') || simulateProbe(world, findHost(world, name) as Host, 'icmp').says === 'life')
    return {
      runRound: (round, _deadlineMs, _signal, hosts = all) => {
        const at = clock.now()
        const evidence = hosts.map((host) => {
          const says = answers(host) ? 'life' : 'silence'
          return {
            host,
            vantage: 'here',
            channel: 'icmp',
            round,
            says,
            proves: 'kernel',
            sentAt: at,
            receivedAt: at,
            detail: says,
          } as const
        })
        return clock.arrive(100, () => evidence)
      },
    }
  }

  /** Returns a strip without a timer, so an outlet can only come back on because a watchdog turned it on. */
  #strip(clock: Process): PowerDevice {
    const site = this.#site
    const read = (outlet: string): OutletReading => {
      const { on, watts } = readOutlet(site.world, site.outlet(outlet))
      return { outlet, state: on ? 'on' : 'off', watts }
    }
    const all = () => ['0', '1', '2'].map(read)
    const call = <T>(value: () => T, op?: 'off' | 'on' | 'arm', outlet = ''): Promise<DeviceOutcome<T>> => {
      const error = { code: 'unreachable', sentence: 'No route.', mayHaveTakenEffect: false } as const
      if (this.cutFrom.has('strip')) return clock.arrive(TIMEOUT_MS, () => ({ ok: false, error }))
      if (op !== undefined) site.sent(this, op, outlet)
      return clock.arrive(DEVICE_MS, () => {
        if (op !== undefined) site.moment(`${op}-sent`, this)
        return op === 'arm' ? { ok: false, error: { ...error, code: 'not-supported' } } : { ok: true, value: value() }
      })
    }
    return {
      name: 'strip',
      driver: 'simulated',
      identify: () => call(() => ({ deviceId: 'ID', model: 'strip', outlets: all() })),
      readAll: () => call(all),
      read: (outlet) => call(() => read(outlet)),
      turnOff: (outlet) => call(() => read(outlet), 'off', outlet),
      turnOn: (outlet) => call(() => read(outlet), 'on', outlet),
      arm: (outlet) => call(() => undefined, 'arm', outlet),
      close: async () => {},
    }
  }
}
