import type { ActionResult, PlanAction } from '../../../src/core/state/features/cluster-actions.ts'
import type { GuestSpec, HostSpec, WorldSpec } from './world-spec.ts'

type Host = HostSpec & {
  state: 'up' | 'going-down' | 'off' | 'booting' | 'hung' | 'no-power'
  sinceS: number
  outlet: boolean
  bootedAtS: number
  /** Whether the host was running when a blackout came, in which case its firmware starts it again. */
  resumes?: boolean
  /** Whether the host's LRM holds the watchdog, which it does once it has had services and quorum since boot. */
  holding: boolean
  /** The time since which the LRM has had quorum but no services. It releases the watchdog a fixed time after that. */
  idleSinceS?: number | undefined
}
type Guest = Omit<GuestSpec, 'lock'> & {
  running: boolean
  stopsAtS?: number
  startsAtS?: number
  lock: string | undefined
  /** Whether the owner starts the guest once its host is up again. */
  startedByHand?: boolean
}
type Unit = {
  mains: boolean
  chargeS: number
  fsd: boolean
  heard: boolean
  connection: number
  switchedOnS?: number
  batteryS?: number
  overloaded?: true
  hidesRuntime?: boolean
  /** Whether the UPS reports that its output is off. */
  reportsOff?: boolean
  /** Whether the UPS supplies no power and does not respond until mains is back. */
  dark?: boolean
}

const BASE = 0.2
/** Two machines that are switched on within this many seconds trip the UPS. */
const INRUSH_S = 10
/** The duration of two UPS polls. */
const SEEN_S = 10
/** The power draw in standby, while running, and while booting with all fans and disks spinning up. */
const WATTS = { off: 3, up: 120, booting: 200 } as const
const FENCE_AFTER_S = 60
/**
 * The manager takes one round to drop ignored services. An LRM without services releases its watchdog after more than
 * 60 rounds of 10 s, or after one round if HA is disarmed (PVE/HA/LRM.pm).
 */
const MANAGER_ROUND_S = 10
const LRM_IDLE_S = 610
const DISARM_S = 15
const PAUSE_KILLS_S = 30

/** Simulates hosts, guests, HA and batteries in virtual seconds, and records every violated invariant. */
export class PowerWorld {
  nowS = 0
  dropsPacketsUntilS = 0
  /** When mains last failed. */
  mainsFailedS = 0
  readonly hosts: Record<string, Host> = {}
  readonly guests: Record<string, Guest> = {}
  readonly units: Record<string, Unit> = {}
  readonly spec: WorldSpec
  /** Whether HA manages its services, ignores each of them, or is disarmed as a whole. */
  ha: 'managing' | 'ignoring' | 'disarmed' = 'managing'
  readonly cephFlags = new Set<string>()
  readonly broken: string[] = []
  #noQuorumSinceS: number | undefined
  #pausedSinceS: number | undefined

  constructor(spec: WorldSpec) {
    this.spec = spec
    for (const host of spec.hosts) {
      this.hosts[host.name] = { ...host, state: 'up', sinceS: 0, bootedAtS: -86_400, outlet: true, holding: true }
      const unit = host.unit ?? 'rack'
      this.units[unit] ??= { mains: true, chargeS: this.#capacityS, fsd: false, heard: true, connection: 1 }
    }
    for (const guest of spec.guests ?? []) this.guests[guest.id] = { lock: undefined, ...guest, running: true }
  }

  get haArmed(): boolean {
    return this.ha === 'managing'
  }

  /** Hosts whose LRM holds its watchdog. */
  holding(): readonly string[] {
    return this.nodes().flatMap(({ name, state, holding }) => (state === 'up' && holding ? [name] : []))
  }

  get #capacityS(): number {
    return this.spec.batteryS ?? 3_600
  }

  hasHa(): boolean {
    return (this.spec.guests ?? []).some(({ ha }) => ha === true)
  }

  quorum(): { readonly present: number; readonly needed: number } {
    const all = this.nodes().length + (this.spec.qdevice === true ? 1 : 0)
    const qdeviceVotes = this.spec.qdevice === true && this.serves('qdevice') ? 1 : 0
    const present = this.nodes().filter(({ state }) => isMember(state)).length + qdeviceVotes
    return { present, needed: Math.floor(all / 2) + 1 }
  }

  nodes(): readonly Host[] {
    return Object.values(this.hosts).filter(({ isNas }) => isNas !== true)
  }

  /** Reports whether a service is available. It stops as soon as the node of its guest begins to shut down. */
  serves(service: GuestSpec['provides']): boolean {
    const guest = Object.values(this.guests).find(({ provides }) => provides === service)
    return guest === undefined || (guest.running && this.lives(guest.host))
  }

  #hasStorage({ storage }: Guest): boolean {
    if (storage === 'ceph') return this.nodes().filter(({ name }) => this.lives(name)).length >= 2
    const isNasDown = Object.values(this.hosts).some(({ isNas, name }) => isNas === true && !this.lives(name))
    return storage === undefined || (this.serves('storage') && !isNasDown)
  }

  step(): void {
    this.nowS += 1
    for (const name of Object.keys(this.units)) this.#drain(name)
    for (const host of Object.values(this.hosts)) this.#follow(host)
    for (const guest of Object.values(this.guests)) this.#followGuest(guest)
    this.#followLrms()
    this.#fence()
    this.#starve()
  }

  /**
   * Records a violation if Ceph stays paused for half a minute while a guest runs, because the guest would not survive.
   */
  #starve(): void {
    const reads = Object.values(this.guests).find(({ running }) => running)
    if (!this.cephFlags.has('pause') || reads === undefined) this.#pausedSinceS = undefined
    else this.#pausedSinceS ??= this.nowS
    if (this.#pausedSinceS === undefined || this.nowS - this.#pausedSinceS !== PAUSE_KILLS_S) return
    this.broken.push(`all reads and writes of Ceph stand still while ${reads?.id} runs at ${this.nowS} s`)
  }

  mains(on: boolean, only?: string): void {
    for (const [name, unit] of Object.entries(this.units)) {
      if (only !== undefined && name !== only) continue
      unit.mains = on
      if (!on) this.mainsFailedS = this.nowS
      if (on) unit.dark = false
      if (on) for (const host of this.#on(name)) if (host.state === 'no-power' && host.outlet) this.#powered(host)
    }
  }

  /** Mains and every battery fail at once. Owners later start the running guests that `isRestored` does not cover. */
  blackout(isRestored: (guest: string) => boolean): void {
    for (const guest of Object.values(this.guests)) guest.startedByHand ||= !isRestored(guest.id)
    for (const unit of Object.values(this.units)) Object.assign(unit, { mains: false, fsd: false, dark: true })
    for (const host of Object.values(this.hosts)) {
      host.resumes ||= host.state === 'up' || host.state === 'booting'
      this.#cut(host)
    }
  }

  runtimeS(name: string): number {
    const unit = this.units[name]
    return unit === undefined ? 0 : Math.round(unit.chargeS / Math.max(this.#load(name), 0.05))
  }

  chargePercent(name: string): number {
    return Math.round(((this.units[name]?.chargeS ?? 0) / this.#capacityS) * 100)
  }

  switchOutlet(name: string, on: boolean): void {
    const host = this.hosts[name]
    if (host === undefined || host.outlet === on) return
    host.outlet = on
    if (!on) this.#cut(host)
    else if (this.#isFed(host)) this.#powered(host)
  }

  wattsOf(name: string): number {
    const host = this.hosts[name]
    if (host === undefined || !host.outlet || host.state === 'no-power') return 0
    return host.state === 'off' ? WATTS.off : WATTS.up
  }

  lives(name: string): boolean {
    const state = this.hosts[name]?.state
    return state === 'up' || (state === 'going-down' && this.nowS - (this.hosts[name]?.sinceS ?? 0) < 5)
  }

  /** Starts an action. Returns its duration in seconds and a function that completes it. */
  executeAction(action: PlanAction): { readonly afterS: number; readonly end: () => ActionResult } {
    const done: ActionResult = { outcome: 'done', code: 'done', sentence: 'It is done.' }
    const failed = (sentence: string): ActionResult => ({ outcome: 'failed', code: 'refused', sentence })
    switch (action.do) {
      case 'quiet-ha':
        return {
          afterS: action.method === 'disarm' ? DISARM_S : MANAGER_ROUND_S,
          end: () => {
            if (!this.#quorate()) return failed('no quorum')
            return this.#setHa(action.method === 'disarm' ? 'disarmed' : 'ignoring', done)
          },
        }
      case 'arm-ha':
        return { afterS: 15, end: () => (this.#quorate() ? this.#setHa('managing', done) : failed('no quorum')) }
      case 'ceph-flags':
        return {
          afterS: 2,
          end: () => {
            for (const flag of action.flags) action.set ? this.cephFlags.add(flag) : this.cephFlags.delete(flag)
            return done
          },
        }
      case 'stop-guest':
        return this.#stopGuest(action, done)
      case 'start-guest': {
        const guest = this.guests[action.guest]
        const host = guest === undefined ? undefined : this.hosts[guest.host]
        if (guest === undefined || host?.state !== 'up') return { afterS: 1, end: () => failed('the node is away') }
        if (guest.lock !== undefined) return { afterS: 1, end: () => failed(`VM is locked (${guest.lock})`) }
        if (!this.#hasStorage(guest)) this.broken.push(`${guest.id} was started before its storage`)
        return { afterS: 3, end: () => Object.assign(guest, { running: host.state === 'up' }) && done }
      }
      case 'shutdown-node': {
        const host = this.hosts[action.host]
        if (host?.state !== 'up') return { afterS: 1, end: () => failed('no answer') }
        if (host.refuses === true && action.by === 'api') return { afterS: 1, end: () => failed('permission denied') }
        return { afterS: 1, end: () => this.#shutDown(host, done) }
      }
      case 'wake': {
        if (!Object.values(this.hosts).some(({ state }) => state === 'up'))
          return { afterS: 3, end: () => failed('no node is up to send the packet') }
        this.wake(action.host)
        return { afterS: 1, end: () => done }
      }
      case 'replicate':
        return { afterS: 1, end: () => done }
    }
  }

  wake(name: string): void {
    const host = this.hosts[name]
    if (host?.state !== 'off' || host.wakes !== true || !host.outlet || this.nowS < this.dropsPacketsUntilS) return
    this.rush(name)
    this.#set(host, 'booting')
  }

  #setHa(ha: PowerWorld['ha'], done: ActionResult): ActionResult {
    this.ha = ha
    if (ha === 'disarmed') for (const host of Object.values(this.hosts)) host.holding = false
    return done
  }

  #stopGuest(
    action: Extract<PlanAction, { do: 'stop-guest' }>,
    done: ActionResult,
  ): { afterS: number; end: () => ActionResult } {
    const guest = this.guests[action.guest]
    const timeoutS = action.force === true ? 1 : action.timeoutMs / 1_000
    if (guest === undefined || !guest.running) return { afterS: 1, end: () => done }
    const takesS = guest.ignores === true ? timeoutS : Math.min(timeoutS, guest.stopS ?? 20)
    const host = this.hosts[guest.host]
    if (guest.lock !== undefined) {
      const sentence = `The task ended with: VM is locked (${guest.lock}).`
      return { afterS: 1, end: () => ({ outcome: 'failed', code: 'not-stopped', sentence }) }
    }
    if (guest.busy === true && action.force !== true) {
      const sentence = "The task ended with: can't lock file: got timeout."
      return { afterS: 10, end: () => ({ outcome: 'failed', code: 'not-stopped', sentence }) }
    }
    if (host?.state === 'hung')
      return { afterS: 10, end: () => ({ ...done, outcome: 'failed', sentence: 'no answer' }) }
    return {
      afterS: takesS,
      end: () => {
        guest.running = false
        return done
      },
    }
  }

  #shutDown(host: Host, done: ActionResult): ActionResult {
    if (host.state === 'up') this.#set(host, 'going-down')
    return done
  }

  #follow(host: Host): void {
    const lastedS = this.nowS - host.sinceS
    if (host.state === 'booting' && lastedS >= (host.bootS ?? 90)) {
      this.#set(host, 'up')
      for (const guest of this.#guestsOf(host)) {
        const starts = guest.onboot !== false || guest.startedByHand === true
        if (starts && guest.lock === undefined) guest.startsAtS = this.nowS + 30
      }
    }
    if (host.state !== 'going-down') return
    if (host.hangs === true && lastedS >= 10) {
      this.#set(host, 'hung')
      return
    }
    if (lastedS < (host.downS ?? 40)) return
    for (const guest of this.#guestsOf(host)) guest.running = false
    this.#set(host, 'off')
  }

  #followGuest(guest: Guest): void {
    if (guest.running && this.hosts[guest.host]?.state === 'up' && !this.#hasStorage(guest)) {
      this.broken.push(`${guest.id} lost its storage at ${this.nowS} s`)
      guest.running = false
    }
    if (guest.startsAtS === undefined || this.nowS < guest.startsAtS) return
    guest.startsAtS = undefined
    if (this.hosts[guest.host]?.state === 'up' && this.#hasStorage(guest)) guest.running = true
  }

  /** With quorum, an LRM holds its watchdog while it has services, and counts idle rounds while it has none. */
  #followLrms(): void {
    for (const host of Object.values(this.hosts)) {
      if (host.state !== 'up' || !this.#quorate()) continue
      if (this.ha === 'managing' && this.hasHa()) Object.assign(host, { holding: true, idleSinceS: undefined })
      else if (host.holding) host.idleSinceS ??= this.nowS
      if (host.idleSinceS === undefined || this.nowS - host.idleSinceS < LRM_IDLE_S) continue
      Object.assign(host, { holding: false, idleSinceS: undefined })
    }
  }

  /** Without quorum, every remaining node whose LRM holds the watchdog resets itself. */
  #fence(): void {
    if (this.#quorate()) {
      this.#noQuorumSinceS = undefined
      return
    }
    this.#noQuorumSinceS ??= this.nowS
    if (this.nowS - this.#noQuorumSinceS < FENCE_AFTER_S) return
    for (const host of this.nodes()) {
      if (host.state !== 'up' || !host.holding) continue
      this.broken.push(`${host.name} fenced itself at ${this.nowS} s`)
      for (const guest of this.#guestsOf(host)) guest.running = false
      this.#set(host, 'booting')
    }
  }

  #quorate(): boolean {
    const { present, needed } = this.quorum()
    return present >= needed
  }

  /** Returns the load of a UPS. A machine draws the most power while it boots. */
  wattsOn(name: string): number {
    return this.#on(name).reduce((all, { state }) => {
      return all + (state === 'no-power' ? 0 : state === 'off' || state === 'booting' ? WATTS[state] : WATTS.up)
    }, 0)
  }

  /** Reports whether the host's UPS has been visibly on battery for long enough that the watchdog must have noticed. */
  drains(name: string): boolean {
    const unit = this.units[this.hosts[name]?.unit ?? 'rack']
    return unit !== undefined && !unit.mains && (unit.batteryS ?? 0) > SEEN_S
  }

  /** Records that the watchdog switches a host on, which causes a brief inrush current. */
  rush(name: string): void {
    const unit = this.units[this.hosts[name]?.unit ?? 'rack']
    if (unit === undefined) return
    if (this.nowS - (unit.switchedOnS ?? Number.NEGATIVE_INFINITY) < INRUSH_S) {
      this.broken.push(`${name} was switched on together with another one at ${this.nowS} s`)
    }
    unit.switchedOnS = this.nowS
  }

  #drain(name: string): void {
    const unit = this.units[name]
    if (unit === undefined) return
    if (this.wattsOn(name) > (this.spec.nominalWatts ?? Number.POSITIVE_INFINITY) && !unit.overloaded) {
      unit.overloaded = true
      this.broken.push(`${name} was overloaded at ${this.nowS} s`)
    }
    unit.batteryS = unit.mains ? 0 : (unit.batteryS ?? 0) + (unit.heard ? 1 : 0)
    if (unit.mains) {
      unit.chargeS = Math.min(this.#capacityS, unit.chargeS + 0.5)
      return
    }
    if (unit.chargeS <= 0) return
    unit.chargeS = Math.max(0, unit.chargeS - this.#load(name))
    if (unit.chargeS > 0) return
    for (const host of this.#on(name)) {
      if (host.state === 'up' || host.state === 'going-down' || host.state === 'booting') {
        this.broken.push(`${host.name} lost its power while it ran at ${this.nowS} s`)
      }
      this.#cut(host)
    }
  }

  #cut(host: Host): void {
    for (const guest of this.#guestsOf(host)) guest.running = false
    this.#set(host, 'no-power')
  }

  #powered(host: Host): void {
    this.#set(host, host.firmware === 'stay-off' && host.resumes !== true ? 'off' : 'booting')
    host.resumes = false
  }

  #load(name: string): number {
    const on = this.#on(name)
    const running = on.filter(({ state }) => state !== 'off' && state !== 'no-power').length
    return BASE + ((1 - BASE) * running) / Math.max(1, on.length)
  }

  #isFed(host: Host): boolean {
    const unit = this.units[host.unit ?? 'rack']
    return unit !== undefined && (unit.mains || (unit.chargeS > 0 && unit.dark !== true))
  }

  #on(unit: string): Host[] {
    return Object.values(this.hosts).filter((host) => (host.unit ?? 'rack') === unit)
  }

  #guestsOf(host: Host): Guest[] {
    return Object.values(this.guests).filter((guest) => guest.host === host.name)
  }

  #set(host: Host, state: Host['state']): void {
    host.state = state
    host.sinceS = this.nowS
    if (state === 'booting') host.bootedAtS = this.nowS
    if (state !== 'going-down') Object.assign(host, { holding: false, idleSinceS: undefined })
  }
}

function isMember(state: Host['state']): boolean {
  return state === 'up'
}
