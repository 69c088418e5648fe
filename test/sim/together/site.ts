import type { RunningDaemon } from '../../../src/app/daemon.ts'
import type { Event } from '../../../src/core/state/types.ts'
import type { Lab } from '../../../src/lab/servers/lab.ts'
import { NodeWallClock } from '../../../src/lab/servers/pve/node-wall-clock.ts'
import { PveApi } from '../../../src/lab/servers/pve/pve-api.ts'
import { SimulatedNodes } from '../../../src/lab/servers/simulated-nodes.ts'
import { scheduleClusterSteps } from '../../../src/lab/world/cluster/schedule.ts'
import type { Cluster, Strip, Ups } from '../../../src/lab/world/index.ts'
import { type Action, advanceTo, applyLabAction, createWorld, type World } from '../../../src/lab/world/index.ts'
import { seededRandom } from '../../e2e/site/seeded-random.ts'
import { EtcdModel } from '../pair/etcd-model.ts'
import { Timeline } from '../pair/machine.ts'
import { Coverage } from './coverage.ts'
import { Judge } from './judge.ts'
import { type Layout, type Surroundings, usualSurroundings } from './layout.ts'
import { Network } from './network.ts'
import { Sockets } from './sockets.ts'
import { Watchdog } from './watchdog.ts'

export const MINUTE_MS = 60_000
/** How long after a boot the storage `slow` is mounted. */
const MOUNT_MS = 90_000

/** A change is stored and about to leave, or it has been made and its reply is on the way. */
export type Moment = 'before-change' | 'before-reply'

/** Follows a night. `inspect` is called after each change of the world, and `change` as the watchdog sends one. */
export type Observer = { inspect(): void; change(change: string): void; event?(code: string, host?: string): void }

/** The guards that have held the power cycle of a host at the same time. */
export type Refusal = { readonly host: string | undefined; readonly guards: readonly string[] }

/** A cluster with its power and its network, and the watchdogs that guard it. */
export class Site {
  readonly time = new Timeline()
  readonly layout: Layout
  readonly surroundings: Surroundings
  readonly world: World
  readonly cluster: Cluster
  readonly strip: Strip
  readonly ups: Ups
  readonly api: PveApi
  /** How often each target was probed, such as `http://192.0.2.20:8096/` or `tcp://192.0.2.20:1883`. Pings are left out. */
  readonly probed = new Map<string, number>()
  /** The start pages that were read for their titles, such as `http://192.0.2.20:8096/`. */
  readonly titleRequests: string[] = []
  readonly nodes: SimulatedNodes
  readonly network = new Network(this)
  readonly etcd = new EtcdModel(() => this.time.nowMs)
  readonly sockets: Sockets
  readonly watchdogs: readonly Watchdog[]
  /** The first watchdog, which is the only one on most sites. */
  readonly watchdog: Watchdog
  readonly judge: Judge
  observer: Observer
  /** The time on the wall clock at which the night began. */
  readonly epochMs: number
  readonly coverage = new Coverage(this)
  readonly diary: string[] = []
  readonly faults: string[] = []
  readonly refusals: Refusal[] = []
  /** Every change that a watchdog has sent, such as `wake pve1`. */
  readonly changes: string[] = []
  /** The last time at which a watchdog has read the journal of each node. */
  readonly journalReadAtMs = new Map<string, number>()
  readonly #watchers: (() => void)[] = []
  readonly #pendingWork: (() => Promise<void>)[] = []
  readonly #traps = new Map<Moment, () => void>()

  constructor(layout: Layout, seed: number) {
    this.surroundings = layout.surroundings ?? usualSurroundings(layout)
    const world = createWorld(this.surroundings.world)
    this.layout = layout
    this.world = world
    this.cluster = world.clusters[0] as Cluster
    this.strip = world.strips[0] as Strip
    this.ups = world.upses[0] as Ups
    this.judge = new Judge(this)
    this.observer = this.judge
    const lab = {
      world,
      nowMs: () => this.time.nowMs,
      advanceToNow: () => this.#catchUp(),
      onWorldChange: () => this.#changed(),
      applyAction: async (action: Action) => applyLabAction(world, action),
      onChange: (watcher: () => void) => this.onChange(watcher),
    }
    this.nodes = new SimulatedNodes(lab as unknown as Lab)
    this.sockets = new Sockets(seededRandom(seed))
    this.watchdogs = this.surroundings.homes.map((home) => new Watchdog(this, home))
    this.watchdog = this.watchdogs[0] as Watchdog
    this.epochMs = this.watchdog.machine.now().wallMs
    this.nodes.epochMs = this.epochMs
    const wallClock = new NodeWallClock(this.epochMs, 0, 1)
    this.api = new PveApi(
      { ...lab, wallClock },
      { delays: { loginFailureDelayMs: 0, unreachableNodeDelayMs: 0, proxyTimeoutMs: 0, lockMs: 0 } },
    )
  }

  /** Advances time by `ms`, or until `isOver` holds. Returns whether it holds. */
  async pass(ms: number, isOver = () => false): Promise<boolean> {
    const endMs = this.time.nowMs + ms
    const findDue = () => this.watchdogs.find(({ isStartDue }) => isStartDue)
    const hasWork = () => findDue() !== undefined || this.#pendingWork.length > 0
    const mustStop = () => this.atThisMoment(() => this.faults.length > 0 || hasWork() || isOver())
    while ((await this.time.pass(endMs - this.time.nowMs, mustStop)) && hasWork())
      await (findDue()?.start() ?? this.#pendingWork.shift()?.())
    return isOver()
  }

  /** Runs work that takes real time, while virtual time stands still. */
  standStill(work: () => Promise<void>): void {
    this.#pendingWork.push(work)
  }

  /** Sleeps in virtual time on behalf of a person, so killing the watchdog does not cancel it. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.time.after(Math.round(ms), resolve))
  }

  /** Advances the world to the present before `work` reads or changes it. */
  atThisMoment<T>(work: () => T): T {
    this.#catchUp()
    return work()
  }

  /** Calls `watcher` after each change of the world, before the observer or a watchdog can see that change. */
  onChange(watcher: () => void): void {
    this.#watchers.push(watcher)
  }

  act(action: Action): boolean {
    const result = this.atThisMoment(() => applyLabAction(this.world, action))
    if (result.ok) this.note(`WORLD ${result.sentence}`)
    this.#changed()
    return result.ok
  }

  /** Changes the world in a way for which the lab has no action. */
  change(sentence: string, work: () => void): void {
    this.atThisMoment(work)
    scheduleClusterSteps(this.world)
    this.note(`WORLD ${sentence}`)
    this.#changed()
  }

  /** Sends a request once the watchdog is running. Returns undefined if it is killed before it responds. */
  async ask<T>(
    what: string,
    question: (daemon: RunningDaemon) => Promise<T> | undefined,
    watchdog = this.watchdog,
  ): Promise<T | undefined> {
    while (watchdog.daemon === undefined) await this.sleep(5_000)
    const { daemon } = watchdog
    this.note(`PERSON ${what}`)
    let answer: { value: T | undefined } | undefined
    void Promise.resolve(watchdog.inProcess(() => question(daemon))).then((value) => (answer = { value }))
    while (answer === undefined && watchdog.daemon === daemon) await this.sleep(500)
    this.note(`ANSWER to ${what}: ${JSON.stringify(answer?.value)}`)
    return answer?.value
  }

  kill(forMs: number): void {
    this.note(`KILL for ${forMs / 1000} s`)
    this.coverage.acted('kill')
    this.watchdog.kill(forMs)
  }

  /** Runs `strike` once, when the watchdog next reaches this moment. Passing undefined cancels it. */
  at(moment: Moment, strike: (() => void) | undefined): void {
    if (strike === undefined) this.#traps.delete(moment)
    else this.#traps.set(moment, strike)
  }

  reach(moment: Moment): void {
    const strike = this.#traps.get(moment)
    this.#traps.delete(moment)
    strike?.()
  }

  sent(change: string): void {
    this.note(`SENT ${change}`)
    this.changes.push(change)
    this.observer.change(change)
    this.coverage.note(change)
  }

  reported({ code, sentence, host, guards }: Event): void {
    if (guards !== undefined) this.refusals.push({ host, guards })
    this.note(`${code}: ${sentence}`)
    this.observer.event?.(code, host)
    this.coverage.note(code)
  }

  note(sentence: string): void {
    const seconds = Math.floor(this.time.nowMs / 1000)
    this.diary.push(`${Math.floor(seconds / 60)}:${`${seconds % 60}`.padStart(2, '0')} ${sentence}`)
  }

  fault(sentence: string): void {
    this.note(`FAULT ${sentence}`)
    this.faults.push(sentence)
  }

  #catchUp(): void {
    if (advanceTo(this.world, this.time.nowMs) > 0) this.#changed()
  }

  #changed(): void {
    for (const watcher of this.#watchers) watcher()
    this.#mountLate()
    this.observer.inspect()
    for (const watchdog of this.watchdogs) watchdog.followMachine()
  }

  /** A node starts its guests before it has mounted the storage `slow`, so it misses the guest on it. */
  #mountLate(): void {
    const storage = this.cluster.storages.find(({ name }) => name === 'slow')
    if (storage === undefined) return
    storage.unmountedAtMsByNode ??= {}
    const unmounted = storage.unmountedAtMsByNode
    for (const { name, state, bootMs } of this.world.hosts) {
      if (state !== 'booting' || unmounted[name] !== undefined) continue
      unmounted[name] = this.time.nowMs
      this.time.after(bootMs + MOUNT_MS, () => delete unmounted[name])
    }
  }
}
