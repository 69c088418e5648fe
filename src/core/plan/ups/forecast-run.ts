import { decide } from '../../decide.ts'
import { runsWatchdog } from '../../dependencies/queries.ts'
import { toDurableSnapshot } from '../../state/apply.ts'
import type { Evidence } from '../../state/features/evidence.ts'
import type { Command, CommandResult, TimedOutletReading } from '../../state/features/power.ts'
import { DEFAULT_STANDBY_WATTS } from '../../state/features/power.ts'
import { getClusterFeeds, getRoundState, initialState } from '../../state/initial.ts'
import type { Effect, Event, Input, State } from '../../state/types.ts'
import type { UpsPolicy } from '../../state/ups-policy.ts'
import { addMs, type Instant, SECOND_MS } from '../../time.ts'
import { BatteryModel } from './battery-model.ts'
import { SiteModel } from './site-model.ts'
import type { ForecastAssumptions } from './types.ts'

const UPS_POLL_INTERVAL_MS = 5 * SECOND_MS
const CLUSTER_POLL_INTERVAL_MS = 15 * SECOND_MS
const OUTLET_SWITCH_MS = 2 * SECOND_MS
const MAX_WAKEUPS_PER_STEP = 50

type ScheduledInput = { readonly atMs: number; readonly input: () => Input }

/** Simulates one power failure in virtual time, running the real decision code against a model of the site. */
export class ForecastRun {
  readonly site: SiteModel
  readonly batteries: readonly BatteryModel[]
  readonly events: (Event & { readonly afterMs: number })[] = []
  state: State
  nowMs = 0
  readonly #startTime: Instant
  readonly #policy: UpsPolicy
  readonly #watchdogHost: string | undefined
  /**
   * The state of the power devices at the start of the simulation. Each host is assumed to draw its initial power for
   * as long as it runs.
   */
  readonly #devices: State['liveDevices']
  #bootedAtMs = 0
  #bootCount = 0
  #isWatchdogDown = false
  #round: number
  #wakeAtMs: number | undefined
  #scheduledInputs: ScheduledInput[] = []
  #periodicTasks: { readonly intervalMs: number; nextEventAtMs: number; readonly run: () => void }[]

  constructor(state: State, policy: UpsPolicy, at: Instant, assumptions: ForecastAssumptions) {
    this.state = state
    this.#startTime = at
    this.#policy = policy
    this.#devices = state.liveDevices
    this.#watchdogHost = state.policy.hosts.find(({ name }) => runsWatchdog(state, name) === 'yes')?.name
    this.#round = getRoundState(state).round
    this.site = new SiteModel(state, policy, assumptions.shutdownRatio)
    // A host that is off has no share in the load that the UPS reports now.
    const loaded = { ...policy, hosts: policy.hosts.filter(({ host }) => this.site.isRunning(host)) }
    this.batteries = policy.units.map(({ name }) => new BatteryModel(state, loaded, name, assumptions.runtimeMs))
    const { intervalMs, deviceCheckMs } = state.policy
    this.#periodicTasks = [
      { intervalMs: UPS_POLL_INTERVAL_MS, nextEventAtMs: 0, run: () => this.#pollUpses() },
      { intervalMs: CLUSTER_POLL_INTERVAL_MS, nextEventAtMs: 0, run: () => this.#pollClusters() },
      // Use intervals of at least one second. Shorter intervals add no accuracy, and a simulated day would take minutes
      // to compute.
      ...[
        { intervalMs: Math.max(SECOND_MS, intervalMs), run: () => this.#runProbeRound() },
        { intervalMs: Math.max(SECOND_MS, deviceCheckMs), run: () => this.#pollPowerDevices() },
      ].map((item) => ({ ...item, nextEventAtMs: item.intervalMs })),
    ]
  }

  /** Whether the watchdog is down because its own host is down. */
  get isWatchdogDown(): boolean {
    return this.#isWatchdogDown
  }

  /** Whether the watchdog is down, or has been. */
  get hasWatchdogStopped(): boolean {
    return this.#isWatchdogDown || this.#bootCount > 0
  }

  get watchdogHost(): string | undefined {
    return this.#watchdogHost
  }

  /** Proxmox starts a guest only once the cluster has quorum, so such a watchdog needs the other nodes too. */
  get isWatchdogInGuest(): boolean {
    return this.state.policy.hosts.some(({ name, runsHere }) => name === this.#watchdogHost && !runsHere)
  }

  simulateMainsFailure(units: readonly string[] | undefined): void {
    for (const battery of this.batteries) battery.onBattery = units === undefined || units.includes(battery.unit)
  }

  restoreMains(): void {
    for (const battery of this.batteries) battery.onBattery = false
    for (const { name } of this.state.policy.hosts) this.site.bootAfterBlackout(name, this.nowMs)
    if (!this.#isWatchdogDown) return
    for (const { host } of this.#policy.hosts) {
      if ((host === this.#watchdogHost || this.isWatchdogInGuest) && !this.site.isRunning(host))
        this.site.boot(host, this.nowMs)
    }
  }

  /** Advances to the next scheduled event and processes it. */
  step(): void {
    const next = Math.min(
      ...this.#periodicTasks.map(({ nextEventAtMs }) => nextEventAtMs),
      ...this.#scheduledInputs.map(({ atMs }) => atMs),
      this.site.nextEventAtMs(),
      this.#wakeAtMs ?? Number.POSITIVE_INFINITY,
    )
    this.#advanceTimeTo(Math.max(next, this.nowMs))
    this.#followWatchdogHost()
    const dueInputs = this.#scheduledInputs.filter(({ atMs }) => atMs <= this.nowMs)
    this.#scheduledInputs = this.#scheduledInputs.filter(({ atMs }) => atMs > this.nowMs)
    for (const { input } of dueInputs) this.#deliverInput(input())
    for (const item of this.#periodicTasks) {
      if (item.nextEventAtMs > this.nowMs) continue
      item.nextEventAtMs = this.nowMs + item.intervalMs
      item.run()
    }
    for (let wakeups = 0; this.#wakeAtMs !== undefined && this.#wakeAtMs <= this.nowMs; wakeups += 1) {
      if (wakeups > MAX_WAKEUPS_PER_STEP) throw new Error('the simulated plan is stuck in a loop of wake-ups')
      this.#wakeAtMs = undefined
      this.#deliverInput({ kind: 'wake' })
    }
  }

  #now(): Instant {
    const at = addMs(this.#startTime, this.nowMs)
    if (this.#bootCount === 0) return at
    return {
      wallMs: at.wallMs,
      bootId: `${this.#startTime.bootId}+${this.#bootCount}`,
      monoMs: this.nowMs - this.#bootedAtMs,
    }
  }

  #advanceTimeTo(toMs: number): void {
    const isRunning = (host: string) => this.site.isRunning(host)
    for (const battery of this.batteries) battery.advance(toMs - this.nowMs, isRunning)
    this.nowMs = toMs
    for (const { host, units } of this.#policy.hosts) {
      const hostBatteries = this.batteries.filter(({ unit }) => units.includes(unit))
      if (hostBatteries.length > 0 && hostBatteries.every(({ isEmpty }) => isEmpty)) this.site.cutPower(host, toMs)
    }
    this.site.advanceTo(toMs)
  }

  /** Stops the simulated watchdog when its host goes down, and restarts it when the host has booted. */
  #followWatchdogHost(): void {
    if (this.#watchdogHost === undefined) return
    const isDown = !this.site.isResponding(this.#watchdogHost, this.nowMs)
    if (this.#isWatchdogDown && !isDown) this.#restart()
    this.#isWatchdogDown = isDown
    if (isDown) this.#scheduledInputs = []
  }

  #restart(): void {
    this.#bootCount += 1
    this.#bootedAtMs = this.nowMs
    this.#isWatchdogDown = false
    const feeds = getClusterFeeds(this.state)
    this.state = initialState(toDurableSnapshot(this.state), this.state.policy, this.#now())
    this.#round = 0
    this.#deliverInput({ kind: 'started', breadcrumbs: [] })
    this.#deliverInput({ kind: 'fed', feeds: { ...feeds, peers: this.site.peers(this.#now(), this.nowMs) } })
  }

  #deliverInput(input: Input): void {
    if (this.#isWatchdogDown) return
    const now = this.#now()
    const decision = decide(this.state, input, now)
    this.state = decision.state
    for (const event of decision.events) this.events.push({ ...event, afterMs: this.nowMs })
    this.#wakeAtMs = decision.wakeAt === undefined ? undefined : this.nowMs + decision.wakeAt.monoMs - now.monoMs
    for (const effect of decision.effects) this.#simulateEffect(effect)
    // Deliver the results of all requested probes in one batch. This keeps the simulation fast when many hosts start.
    const probeTargets = decision.effects.flatMap((effect) => (effect.kind === 'probe' ? effect.hosts : []))
    if (probeTargets.length > 0)
      this.#scheduleInput(SECOND_MS, () => ({ kind: 'probed', evidence: this.#simulateProbeResults(0, probeTargets) }))
  }

  #simulateEffect(effect: Effect): void {
    if (effect.kind === 'action') {
      const { action } = effect
      const { afterMs, complete } = this.site.executeAction(action, this.nowMs)
      this.#scheduleInput(afterMs, () => ({ kind: 'action-result', action: action.id, result: complete() }))
    } else if (effect.kind === 'wake-on-lan') {
      this.site.wake(effect.host, this.nowMs)
    } else if (effect.kind === 'command') {
      const { command } = effect
      this.#scheduleInput(OUTLET_SWITCH_MS, () => ({
        kind: 'command-result',
        command: command.id,
        result: this.#simulateCommand(command),
      }))
    }
  }

  #scheduleInput(afterMs: number, input: () => Input): void {
    this.#scheduledInputs.push({ atMs: this.nowMs + Math.max(SECOND_MS, afterMs), input })
  }

  #pollUpses(): void {
    const isRunning = (host: string) => this.site.isRunning(host)
    this.#deliverInput({
      kind: 'ups-read',
      readings: this.batteries.map((item) => item.reading(this.#now(), isRunning)),
    })
  }

  #pollClusters(): void {
    const feeds = getClusterFeeds(this.state)
    for (const site of this.site.clusterStates(this.#now(), this.nowMs)) {
      if (site.nodes.some(({ online }) => online)) this.#deliverInput({ kind: 'power-site', site })
    }
    this.#deliverInput({ kind: 'fed', feeds: { ...feeds, peers: this.site.peers(this.#now(), this.nowMs) } })
  }

  #runProbeRound(): void {
    this.#round += 1
    this.#deliverInput({ kind: 'round', round: this.#round, evidence: this.#simulateProbeResults(this.#round) })
  }

  #simulateProbeResults(round: number, hostFilter?: readonly string[]): readonly Evidence[] {
    const { hosts, references } = this.state.policy
    const probeTargets = [
      ...hosts.map(({ name, channels }) => ({ name, channels, lives: this.site.isResponding(name, this.nowMs) })),
      ...references.map(({ name, channels }) => ({
        name: `reference:${name}`,
        channels: channels.map((probe) => ({ name: probe, proves: 'userland' as const })),
        lives: true,
      })),
    ].filter(({ name }) => hostFilter === undefined || hostFilter.includes(name))
    const at = this.#now()
    return probeTargets.flatMap(({ name, channels, lives }) =>
      channels.map((probe): Evidence => {
        const says = lives ? 'life' : 'silence'
        const proves = lives ? probe.proves : 'none'
        const evidence = { host: name, vantage: 'forecast', channel: probe.name, round, says, proves } as const
        return { ...evidence, sentAt: at, receivedAt: at, detail: says }
      }),
    )
  }

  /** Polls the power devices that were reachable before the simulation. */
  #pollPowerDevices(): void {
    for (const { device, readings, reachable } of Object.values(this.#devices)) {
      if (reachable !== true) continue
      const now = Object.keys(readings).map((outlet) => [outlet, this.#outletReading(device, outlet)] as const)
      const identity = this.state.pins[device]
      const read = { kind: 'device-read', device, readings: Object.fromEntries(now) } as const
      this.#deliverInput(identity === undefined ? read : { ...read, identity })
    }
  }

  #outletReading(device: string, outlet: string): TimedOutletReading {
    const initialReading = this.#devices[device]?.readings[outlet]
    const host = this.#hostOnOutlet(device, outlet)
    const at = this.#now()
    if (host === undefined) return { ...(initialReading ?? { state: 'unknown' }), at }
    const isOn = this.site.isOutletOn(host)
    if (initialReading?.watts === undefined) return { state: isOn ? 'on' : 'off', at }
    const runningWatts = Math.max(initialReading.watts, (this.state.policy.standbyWatts ?? DEFAULT_STANDBY_WATTS) + 1)
    return { state: isOn ? 'on' : 'off', watts: this.site.isRunning(host) ? runningWatts : 0, at }
  }

  #simulateCommand({ op, ref }: Command): CommandResult {
    const host = this.#hostOnOutlet(ref.device, ref.outlet)
    if (host !== undefined && (op === 'off' || op === 'on')) this.site.switchOutlet(host, op === 'on', this.nowMs)
    const identity = this.state.pins[ref.device]
    const result = { outcome: 'ok', reading: this.#outletReading(ref.device, ref.outlet) } as const
    return identity === undefined ? result : { ...result, identity }
  }

  #hostOnOutlet(device: string, outlet: string): string | undefined {
    const matchesOutlet = (ref: { device: string; outlet: string }) => ref.device === device && ref.outlet === outlet
    return this.state.policy.hosts.find(({ levels }) => levels.some((level) => level.some(matchesOutlet)))?.name
  }
}
