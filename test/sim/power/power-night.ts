import type { ActionResult, PlanAction } from '../../../src/core/state/features/cluster-actions.ts'
import type { DependencyMap, Provider, Service, ServiceKind } from '../../../src/core/state/features/dependencies.ts'
import type { Evidence } from '../../../src/core/state/features/evidence.ts'
import type { Command, CommandResult } from '../../../src/core/state/features/power.ts'
import type { PowerOutage } from '../../../src/core/state/features/ups.ts'
import type { PowerPlanCluster, UpsReading } from '../../../src/core/state/features/ups-observation.ts'
import { EMPTY_SNAPSHOT } from '../../../src/core/state/initial.ts'
import type { HostPolicy, Policy } from '../../../src/core/state/policy.ts'
import type { ClusterPeerStatus, Effect, Event, Input, Snapshot, State } from '../../../src/core/state/types.ts'
import type { UpsHostPolicy, UpsPolicy } from '../../../src/core/state/ups-policy.ts'
import { addMs, type Instant } from '../../../src/core/time.ts'
import { POLICY } from '../../faces/situation.ts'
import { UPS } from '../../faces/ups-situation.ts'
import { DEFAULT_HOST } from '../../support/config/defaults.ts'
import { type Core, realCore } from '../core.ts'
import { judgeAction } from './judge.ts'
import { PowerWorld } from './power-world.ts'
import type { WorldSpec } from './world-spec.ts'

const SECOND = 1_000
export const MINUTE = 60 * SECOND

export type NightOptions = {
  readonly world: WorldSpec
  readonly ups?: Partial<UpsPolicy>
  readonly fed?: Partial<Record<string, Partial<UpsHostPolicy>>>
  readonly runsHere?: string
  readonly mode?: 'act' | 'dry-run'
  /** With 0, the meter cannot distinguish a host in standby from a running one. */
  readonly standbyWatts?: number
  /** Chooses the fault for an action, given its sequence number. */
  readonly fault?: (action: PlanAction, number: number) => 'none' | 'lost' | 'unclear' | 'failed'
  /** A mutant to use instead of the real core. */
  readonly core?: Core
}

/** Simulates the power failure plan on a small site, one virtual second at a time. */
export class PowerNight {
  readonly world: PowerWorld
  readonly events: Event[] = []
  readonly actions: PlanAction[] = []
  readonly broken: string[] = []
  policy: Policy
  durable: Snapshot = EMPTY_SNAPSHOT
  state: State
  storeOk = true
  /** Whether fault injection for actions has ended. */
  healed = false
  readonly #options: NightOptions
  readonly #core: Core
  #boot = 1
  #bootedS = 0
  #round = 0
  #wakeAtMs: number | undefined
  #process = 1
  #later: { atS: number; process: number; input: () => Input }[] = []
  /** The uptime that each host last reported to this process. */
  #boots: Record<string, { at: Instant; readAt: Instant }> = {}
  wallJumpMs = 0
  stripResponds = true
  /** Hosts that the probes cannot reach, regardless of their state. */
  readonly unreached = new Set<string>()
  /** Returns overrides for the cluster's view. */
  peersSay: () => Partial<ClusterPeerStatus> = () => ({})
  #away = false
  /** The time of the last blackout, and the times at which mains, the watchdog's machine and upsd come back. */
  #blackout: { atS: number; mainsAtS: number; watchdogAtS?: number; upsdAtS: number } | undefined

  constructor(options: NightOptions) {
    this.#options = options
    this.#core = options.core ?? realCore
    this.world = new PowerWorld(options.world)
    this.policy = policyOf(options)
    this.state = this.#core.initialState(this.durable, this.policy, this.now())
    this.deliver({ kind: 'started', breadcrumbs: [] })
    this.deliver({ kind: 'fed', feeds: { peers: {}, peersConfigured: ['main'] } })
    this.#devices()
    this.#sites()
    const value = dependenciesOf(options.world)
    this.deliver({ kind: 'service-changes', changes: [{ collection: 'dependencies', key: 'site', value }] })
  }

  now(): Instant {
    const monoMs = (this.world.nowS - this.#bootedS) * SECOND
    return {
      wallMs: 1_700_000_000_000 + this.world.nowS * SECOND + this.wallJumpMs,
      bootId: `boot-${this.#boot}`,
      monoMs,
    }
  }

  /** Starts a new process on the same state. With `reboot`, the machine reboots too. */
  restart({ reboot = false } = {}): void {
    this.#process += 1
    this.#boots = {}
    if (reboot) {
      this.#boot += 1
      this.#bootedS = this.world.nowS
    }
    for (const unit of Object.values(this.world.units)) unit.connection += 1
    this.state = this.#core.initialState(this.durable, this.policy, this.now())
    this.deliver({ kind: 'started', breadcrumbs: [] })
    this.deliver({ kind: 'fed', feeds: { peers: {}, peersConfigured: ['main'] } })
  }

  /** Restarts the process on the state that an earlier version would have left. */
  upgrade(left: (outage: PowerOutage) => PowerOutage): void {
    const outages = Object.entries(this.durable.powerOutages).map(([id, outage]) => [id, left(outage)] as const)
    this.durable = { ...this.durable, powerOutages: Object.fromEntries(outages) }
    this.restart()
  }

  /**
   * Cuts all power for `lastsS`. The watchdog and upsd start the given number of seconds after mains returns. Without
   * `watchdogS` the watchdog has its own supply.
   */
  blackout({ lastsS, watchdogS, upsdS = 0 }: { lastsS: number; watchdogS?: number; upsdS?: number }): void {
    const guests = Object.values(this.durable.powerOutages).flatMap((each) =>
      each.phase === 'over' ? [] : Object.values(each.guests),
    )
    this.world.blackout((id) => guests.some(({ guest, step }) => guest === id && step !== 'running'))
    const atS = this.world.nowS
    const mainsAtS = atS + lastsS
    const watchdogAtS = watchdogS === undefined ? undefined : mainsAtS + watchdogS
    this.#blackout = { atS, mainsAtS, watchdogAtS, upsdAtS: mainsAtS + upsdS }
    if (watchdogS !== undefined) this.#later = []
  }

  run(seconds: number): void {
    for (let passed = 0; passed < seconds; passed += 1) this.#second()
  }

  /** Runs until the condition holds, for at most `seconds`. Returns whether it holds. */
  until(holds: () => boolean, seconds: number): boolean {
    for (let passed = 0; passed < seconds && !holds(); passed += 1) this.#second()
    return holds()
  }

  has(code: string, host?: string): boolean {
    return this.events.some((each) => each.code === code && (host === undefined || each.host === host))
  }

  when(code: string, host?: string): number {
    const found = this.events.find((each) => each.code === code && (host === undefined || each.host === host))
    return found === undefined ? Number.NaN : (found.at.wallMs - 1_700_000_000_000) / SECOND
  }

  outage(): PowerOutage | undefined {
    return Object.values(this.state.powerOutages).find(({ phase }) => phase !== 'over')
  }

  /** Requests a postponement as an operator, and returns the response. */
  postpone(seconds: number): Extract<Effect, { kind: 'answer' }> {
    const effects = this.deliver({ kind: 'operator', order: { by: 'op', order: 'postpone', forMs: seconds * SECOND } })
    const answer = effects.find((effect) => effect.kind === 'answer')
    if (answer === undefined) throw new Error('the order was not answered')
    return answer
  }

  deliver(input: Input): readonly Effect[] {
    const before = this.state
    const decision = this.#core.decide(this.state, input, this.now())
    this.state = this.#core.apply(this.state, decision.changes)
    if (this.storeOk) this.durable = this.#core.snapshotOf(this.state)
    this.events.push(...decision.events)
    const holding = this.world.holding()
    if (holding.length > 0 && decision.events.some(({ code }) => code === 'power-ha-quiet')) {
      this.broken.push(`HA was called quiet while ${holding.join(', ')} held the watchdog at ${this.world.nowS} s`)
    }
    for (const effect of decision.effects) this.#act(effect)
    this.#wakeAtMs = decision.wakeAt?.monoMs
    const live = Object.values(this.state.powerOutages).filter(({ phase }) => phase !== 'over')
    if (live.length > 1) this.broken.push('two power failures at once')
    if (before.policy !== this.state.policy) this.broken.push('the policy was changed')
    return decision.effects
  }

  /** Reports whether the watchdog's machine is down. It shuts down and boots like any other host. */
  #isAway(): boolean {
    const { mainsAtS, watchdogAtS = -1 } = this.#blackout ?? {}
    if (this.world.nowS === mainsAtS) this.world.mains(true)
    if (this.world.nowS < watchdogAtS) return true
    if (this.world.nowS === watchdogAtS) this.restart({ reboot: true })
    const own = this.#options.runsHere
    const isUp = own === undefined ? this.world.serves('watchdog') : this.world.lives(own)
    if (isUp && this.#away) this.restart({ reboot: true })
    this.#away = !isUp
    return this.#away
  }

  #second(): void {
    this.world.step()
    if (this.#isAway()) return
    const { nowS } = this.world
    const due = this.#later.filter(({ atS }) => atS <= nowS)
    this.#later = this.#later.filter(({ atS }) => atS > nowS)
    for (const { process, input } of due) {
      const made = input()
      if (process === this.#process) this.deliver(made)
    }
    if (nowS % 5 === 0) this.#units()
    if (nowS % 15 === 0) this.#sites()
    if (nowS % 30 === 0) this.#rounds()
    if (nowS % 60 === 0) this.#devices()
    for (let turns = 0; this.#isWakeDue(); turns += 1) {
      if (turns > 20) throw new Error('it wakes itself for ever')
      this.deliver({ kind: 'wake' })
    }
  }

  #isWakeDue(): boolean {
    return this.#wakeAtMs !== undefined && this.#wakeAtMs <= this.now().monoMs
  }

  #units(): void {
    const readings = Object.entries(this.world.units).map(([name, unit]): UpsReading => {
      const base = { ups: name, at: this.now(), connection: unit.connection }
      if (!unit.heard || !this.world.serves('upsd') || this.world.nowS < (this.#blackout?.upsdAtS ?? 0))
        return { ...base, hearing: 'unreachable', status: [], sentence: 'No answer.' }
      const runtimeS = this.world.runtimeS(name)
      const chargePercent = this.world.chargePercent(name)
      const { nominalWatts, lowChargePercent } = this.world.spec
      const low = !unit.mains && (runtimeS < 120 || chargePercent < (lowChargePercent ?? 0)) ? ['LB'] : []
      const off = unit.reportsOff === true ? ['OFF'] : []
      const status = [unit.mains ? 'OL' : 'OB', ...off, ...low, ...(unit.fsd ? ['FSD'] : [])]
      const runtimeMs = unit.hidesRuntime === true ? undefined : runtimeS * SECOND
      const heard = { ...base, hearing: 'heard' as const, status, chargePercent, lowChargePercent, runtimeMs }
      return nominalWatts === undefined
        ? { ...heard, watts: 300 }
        : { ...heard, watts: this.world.wattsOn(name), nominalWatts }
    })
    this.deliver({ kind: 'ups-read', readings })
  }

  #sites(): void {
    const { world } = this
    const { present, needed } = world.quorum()
    if (!Object.values(world.hosts).some(({ state }) => state === 'up')) return
    const site: PowerPlanCluster = {
      cluster: 'main',
      at: this.now(),
      trusted: present >= needed,
      qdeviceNode: world.spec.guests?.find(({ provides }) => provides === 'qdevice')?.host,
      nodes: world.nodes().map(({ name, state, wakeable }) => ({
        node: name,
        host: name,
        wakeable,
        online: state === 'up',
        votes: 1,
      })),
      guests: Object.values(world.guests).map((guest) => ({
        guest: guest.id,
        name: guest.id.replace('qemu/', 'vm'),
        node: guest.host,
        // Without quorum the state of a guest is unknown.
        ...(world.hosts[guest.host]?.state === 'up' && present >= needed ? { running: guest.running } : {}),
        tags: guest.tags ?? [],
        storages: [guest.storage ?? 'local'],
        onboot: guest.onboot !== false,
        ...(guest.order === undefined ? {} : { order: guest.order }),
        ha: guest.ha === true && world.ha !== 'ignoring',
        locked: guest.lock !== undefined,
        ...(guest.lock === undefined ? {} : { lock: guest.lock }),
      })),
      ha: {
        quiet: world.holding().length === 0 && (!world.haArmed || !world.hasHa()),
        holding: world.holding(),
        disarmed: world.ha === 'disarmed',
        way: world.spec.haMethod ?? 'disarm',
        ...(world.spec.haMethod === 'none' ? { why: 'Sys.Console is missing' } : {}),
        services: Object.values(world.guests)
          .filter(({ ha }) => ha === true && world.ha !== 'ignoring')
          .map(({ id }) => ({ sid: id.replace('qemu/', 'vm:'), request: 'started' })),
      },
      quorum: { present, needed, qdeviceVotes: world.spec.qdevice === true ? 1 : 0 },
      ceph: world.spec.ceph === true,
      cephFlags: [...world.cephFlags],
      replication: [],
    }
    for (const { name, state, bootedAtS } of Object.values(world.hosts)) {
      if (state === 'up')
        this.#boots[name] = { at: addMs(this.now(), (bootedAtS - world.nowS) * SECOND), readAt: this.now() }
    }
    this.deliver({ kind: 'power-site', site })
    this.deliver({ kind: 'fed', feeds: { peers: { main: this.#peers() }, peersConfigured: ['main'] } })
  }

  #peers(): ClusterPeerStatus {
    const hosts = this.world.nodes()
    const { present, needed } = this.world.quorum()
    return {
      at: this.now(),
      quorate: present >= needed,
      nodes: hosts.map(({ name }) => name),
      members: hosts.filter(({ state }) => state === 'up').map(({ name }) => name),
      fencedNodes: [],
      costsQuorum: [],
      tasks: {},
      cleanStops: {},
      inMaintenance: [],
      watchdogHosts: [],
      boots: { ...this.#boots },
      ...this.peersSay(),
    }
  }

  #rounds(): void {
    this.#round += 1
    this.deliver({ kind: 'round', round: this.#round, evidence: this.#evidence(this.#round) })
  }

  #evidence(round: number, hosts?: readonly string[]): readonly Evidence[] {
    const names = hosts ?? [...Object.keys(this.world.hosts), 'reference:gateway']
    const at = this.now()
    return names.map((host) => {
      const isAlive = host.startsWith('reference:')
        ? this.world.serves('gateway')
        : this.world.lives(host) && !this.unreached.has(host)
      const says = isAlive ? ('life' as const) : ('silence' as const)
      const proves = isAlive ? ('userland' as const) : ('none' as const)
      return { host, vantage: 'here', channel: 'icmp', round, says, proves, sentAt: at, receivedAt: at, detail: says }
    })
  }

  #devices(): void {
    if (!this.stripResponds) {
      this.deliver({ kind: 'device-failed', device: 'strip', code: 'unreachable', sentence: 'No answer.' })
      return
    }
    const readings = Object.fromEntries(Object.keys(this.world.hosts).map((name) => [name, this.#reading(name)]))
    this.deliver({ kind: 'device-read', device: 'strip', identity: { deviceId: 'ID', model: 'M' }, readings })
  }

  #reading(name: string) {
    const on = this.world.hosts[name]?.outlet === true
    return { state: on ? ('on' as const) : ('off' as const), watts: this.world.wattsOf(name), at: this.now() }
  }

  #act(effect: Effect): void {
    if (effect.kind === 'action') return this.#action(effect.action)
    if (effect.kind === 'wake-on-lan') {
      if (this.outage()?.phase === 'on-battery') this.broken.push(`${effect.host} was woken before mains was stable`)
      return this.world.wake(effect.host)
    }
    if (effect.kind === 'probe') {
      return this.#soon(1, () => ({ kind: 'probed', evidence: this.#evidence(0, effect.hosts) }))
    }
    if (effect.kind === 'command') {
      const { command } = effect
      this.#soon(1, () => ({ kind: 'command-result', command: command.id, result: this.#command(command) }))
    }
  }

  #action(action: PlanAction): void {
    const answer = (result: ActionResult): Input => ({ kind: 'action-result', action: action.id, result })
    this.actions.push(action)
    const wrong = judgeAction(action, this.state, this.storeOk ? this.durable : this.state, this.world)
    if (wrong !== undefined) this.broken.push(`${wrong} at ${this.world.nowS} s`)
    if (this.#hitsFreshBoot(action)) this.broken.push(`${action.do} on mains after a blackout at ${this.world.nowS} s`)
    const fault = this.healed ? 'none' : (this.#options.fault?.(action, this.actions.length) ?? 'none')
    if (fault === 'lost' || fault === 'failed') {
      const outcome = fault === 'lost' ? 'unclear' : 'failed'
      return this.#soon(fault === 'lost' ? action.limitMs / SECOND : 2, () =>
        answer({ outcome, code: fault, sentence: `The action was ${fault}.` }),
      )
    }
    const { afterS, end } = this.world.executeAction(action)
    this.#soon(afterS, () => {
      const result = end()
      return answer(fault === 'unclear' ? { ...result, outcome: 'unclear' } : result)
    })
  }

  /**
   * Reports whether the action shuts down something that has booted since a blackout, although mains has not failed
   * again.
   */
  #hitsFreshBoot(action: PlanAction): boolean {
    if (this.#blackout === undefined || (action.do !== 'shutdown-node' && action.do !== 'stop-guest')) return false
    const host = this.world.hosts[action.node]
    return host?.state === 'up' && host.bootedAtS > this.#blackout.atS && this.world.mainsFailedS <= this.#blackout.atS
  }

  #isFirstBoot(name: string): boolean {
    const host = this.world.hosts[name]
    return host?.state === 'booting' && host.bootedAtS === this.#blackout?.mainsAtS
  }

  #command({ op, ref }: Command): CommandResult {
    if (op === 'off') {
      if (this.world.lives(ref.outlet)) this.broken.push(`${ref.outlet} was cut while it lived`)
      if (this.#isFirstBoot(ref.outlet)) this.broken.push(`${ref.outlet} was cut while it booted after a blackout`)
      if (this.outage()?.phase === 'on-battery' || this.world.drains(ref.outlet))
        this.broken.push(`${ref.outlet} was cut during a power failure`)
      this.world.switchOutlet(ref.outlet, false)
    }
    if (op === 'on') {
      if (this.world.hosts[ref.outlet]?.outlet === false) this.world.rush(ref.outlet)
      this.world.switchOutlet(ref.outlet, true)
    }
    return { outcome: 'ok', reading: this.#reading(ref.outlet), identity: { deviceId: 'ID', model: 'M' } }
  }

  #soon(afterS: number, input: () => Input): void {
    this.#later.push({ atS: this.world.nowS + Math.max(1, Math.round(afterS)), process: this.#process, input })
  }
}

function dependenciesOf({ hosts, guests = [] }: WorldSpec): DependencyMap {
  const service = (kind: ServiceKind, provider: Omit<Provider, 'knownBy'>): Service => ({
    ...{
      kind,
      name: kind === 'storage' ? 'tank' : kind === 'power-device' ? 'strip' : kind,
      addresses: [],
      unknownHosts: [],
    },
    cluster: kind === 'storage' || kind === 'qdevice' ? 'main' : undefined,
    providers: [{ ...provider, knownBy: 'tag' }],
  })
  const nodeOf = (host: string) => ({ host, node: host, cluster: 'main', knownBy: 'name' as const })
  const inGuests = guests.flatMap(({ id, host, provides, ha = false, storage = 'local' }) => {
    const guest = {
      id,
      vmid: 0,
      name: id.replace('qemu/', 'vm'),
      isStopped: false,
      isManagedByHa: ha,
      hasRun: true,
      storages: [storage],
    }
    return provides === undefined ? [] : [service(provides, { ...nodeOf(host), guest })]
  })
  return {
    ...{ key: 'site', subnets: [], hostAddresses: {} },
    services: [...inGuests, ...hosts.flatMap(({ name, isNas }) => (isNas ? [service('storage', { host: name })] : []))],
    cephStorages: [{ cluster: 'main', name: 'ceph', providers: hosts.map(({ name }) => nodeOf(name)), spareCount: 1 }],
  }
}

function policyOf({ world, ups, fed, runsHere, mode = 'act', standbyWatts = 5 }: NightOptions): Policy {
  const names = world.hosts.map(({ name }) => name)
  const hosts = world.hosts.map(({ name, isNas }): HostPolicy => {
    return {
      ...DEFAULT_HOST,
      name,
      address: '192.0.2.1',
      cluster: isNas === true ? 'nas' : 'main',
      channels: [{ name: 'icmp', proves: 'userland' }],
      levels: [[{ device: 'strip', outlet: name }]],
      mappingHash: name,
      runsHere: name === runsHere,
    }
  })
  const units = [...new Set(world.hosts.map(({ unit }) => unit ?? 'rack'))]
  const [first = '', ...rest] = names
  return {
    ...POLICY,
    mode,
    standbyWatts,
    hosts,
    references: [{ name: 'gateway', address: '192.0.2.254', channels: ['icmp'] }],
    devices: [
      {
        name: 'strip',
        driver: 'kasa',
        slowestCommandMs: 5 * SECOND,
        outlets: names.map((outlet) => ({ outlet, protected: false })),
      },
    ],
    ups: {
      ...UPS,
      units: units.map((name) => ({ name, deadMs: 15 * SECOND })),
      hosts: world.hosts.map(({ name, unit, wakes }) => ({
        host: name,
        mac: wakes === true ? 'bc:24:11:00:00:01' : undefined,
        units: [unit ?? 'rack'],
        onBatteryWhen: 'any',
        shutdownBy: ['api', 'ssh'],
        startBy: ['firmware', 'wake', 'outlet'],
        ...fed?.[name],
      })),
      stages: [
        { name: 'secondaries', afterMs: 5 * MINUTE, shedTags: [], hosts: rest },
        { name: 'last', afterMs: 15 * MINUTE, shedTags: [], hosts: [first] },
      ],
      ...ups,
    },
  }
}
