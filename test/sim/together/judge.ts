import type { Site } from './site.ts'

/** A setting of the whole cluster, as a person can make it by hand. */
export type Setting = 'HA disarmed (freeze)' | 'HA disarmed (ignore)' | 'noout' | `maintenance of ${string}`

/** The watchdog needs this long to learn of a node that has gone, so a loss of quorum within it is not its fault. */
const UNSEEN_MS = 45_000

/**
 * Proxmox does not record who made a setting, so the watchdog mistakes one made this shortly before its own for its
 * own.
 */
const RACE_MS = 6_000

/** Each change that the watchdog can send, with the changes that undo it. */
const UNDOING: readonly (readonly [RegExp, RegExp])[] = [
  [/^outlet (\w+) off/, /^outlet (\w+) on/],
  [/disarm-ha/, /\/arm-ha/],
  [/ha\/resources\/(\S+) .*state=ignored/, /ha\/resources\/(\S+) .*state=started/],
  [/noout .*value=(?:true|1)/, /noout .*value=(?:false|0)/],
  [/maintenance enable (\w+)/, /maintenance disable (\w+)/],
]

/** A stage that began in mode `act` is finished and undone after a switch to dry-run, as a power cycle is. */
const OF_A_STAGE = /shutdown|shut-down|status\/st|\/cluster\/ha\/|noout/

/**
 * Checks the invariants against the watchdog's requests and the state of the world. It never reads the daemon's state.
 */
export class Judge {
  /** The settings that a person has made and not reverted, with their times. */
  readonly byHand = new Map<Setting, number>()
  /** Whether a person has run `node-watchdog disarm`, and HA has not been armed since. */
  isDisarmOrdered = false
  /** Hosts on which a person has paused recovery or begun maintenance; `*` for all. */
  readonly held = new Map<string, string>()
  /** Hosts that were reported as `mapping-suspect`, which only a person can clear. */
  readonly lockedOut = new Set<string>()
  /** Hosts that the plan has left to a person to start, because they were in maintenance. */
  readonly leftOff = new Set<string>()
  /** Hosts whose recovery test a person has ordered, and which may therefore be cut once while they run. */
  readonly tested = new Set<string>()
  /** Hosts that a person has reset. They draw power throughout, so nothing shows that they are booting. */
  readonly resetByHand = new Set<string>()
  readonly #site: Site
  readonly #ranAtDusk: ReadonlySet<number>
  /** Guests that need not run in the morning, mostly because their node hung or a person rebooted it. */
  readonly #lostGuests = new Set<number>()
  readonly #maintained = new Set<string>()
  readonly #owed = new Set<string>()
  readonly #fences = new Map<string, number>()
  readonly #quorumLostMs = new Map<string, number>()
  readonly #mishapsMs: number[] = []
  #startedMs = 0
  #hasStageBegun = false
  #hasShutDownNode = false

  constructor(site: Site) {
    this.#site = site
    this.#ranAtDusk = new Set(site.cluster.guests.filter(({ running }) => running).map(({ vmid }) => vmid))
  }

  /** Records that something other than the watchdog has taken a node down or armed HA. */
  fault(node?: string): void {
    this.#mishapsMs.push(this.#site.time.nowMs)
    if (node !== undefined) this.#loseGuestsOf(node)
  }

  event(code: string, host = ''): void {
    if (code === 'watchdog-started') this.#startedMs = this.#site.time.nowMs
    if (code === 'power-ha-refused') this.#excuseFrozenGuests()
    if (code === 'mapping-suspect') this.lockedOut.add(host)
    if (code === 'power-node-left-off' && this.#maintained.has(host)) {
      this.leftOff.add(host)
      // The other node of two has no quorum to start its guests either.
      const { guests, nodes } = this.#site.cluster
      for (const { node, onboot, vmid } of guests)
        if ((node === host || nodes.length === 2) && !onboot) this.#lostGuests.add(vmid)
    }
    if (code === 'claim-made') this.#maintained.add(host)
    if (code === 'power-outage-over') this.#hasStageBegun = this.#hasShutDownNode = false
    if (code !== 'power-stage-begun') return
    this.#hasStageBegun = true
    if (this.#site.watchdog.mode === 'dry-run') this.#site.fault('changed in dry-run: a stage has begun')
  }

  /** Checks a change as the watchdog sends it. */
  change(change: string): void {
    const { watchdog, world } = this.#site
    const isUndoing = this.#isUndoing(change)
    const isOrdered = this.isDisarmOrdered && /arm-ha/.test(change)
    const isFinishing = this.#hasStageBegun && OF_A_STAGE.test(change)
    const mayRun = watchdog.mode === 'act' || isOrdered || isUndoing || isFinishing
    if (!mayRun) this.#site.fault(`changed in dry-run: ${change}`)
    this.#excuseUnknownGuests(change)
    this.#excuseRace(change)
    const cut = world.hosts.find(({ name }) => change === `outlet ${name} off`)
    if (cut?.state === 'up') this.#checkCutOfRunningHost(cut.name)
    if (cut?.state === 'standby' && this.leftOff.has(cut.name))
      this.#site.fault(`power-cycled ${cut.name}, which was left for a person to start`)
    if (cut?.state === 'booting' && !this.resetByHand.has(cut.name))
      this.#site.fault(`cut the power of ${cut.name}, which was booting`)
    const node =
      cut?.state === 'hung' ? cut.name : /nodes\/(\w+)\/.*(?:\/reset|\/snapshot|\/rollback)/.exec(change)?.[1]
    const hold = node && [...this.held].find(([, target]) => target === '*' || target === node)?.[0]
    if (hold) this.#site.fault(`changed during ${hold}: ${change}`)
  }

  /** Checks the world after each of its changes. */
  inspect(): void {
    for (const { name, quorate, quorumSinceMs, running, selfFenceCount = 0 } of this.#site.cluster.nodes) {
      if (running && !quorate) this.#quorumLostMs.set(name, quorumSinceMs)
      if (selfFenceCount === (this.#fences.get(name) ?? 0)) continue
      this.#fences.set(name, selfFenceCount)
      this.#loseGuestsOf(name)
      const lostMs = this.#quorumLostMs.get(name) ?? 0
      if (this.#mishapsMs.some((atMs) => atMs >= lostMs - UNSEEN_MS)) this.#site.note(`WORLD ${name} fences itself`)
      else this.#site.fault(`${name} fenced itself because of the watchdog`)
    }
    for (const { host, by } of this.#site.world.cuts) if (by === 'battery') this.#loseGuestsOf(host)
  }

  settings(): Setting[] {
    const { ha, cephFlags, nodes } = this.#site.cluster
    return [
      ...(ha.mode === undefined ? [] : [`HA disarmed (${ha.mode})` as const]),
      ...(cephFlags?.has('noout') ? ['noout' as const] : []),
      ...nodes.filter(({ maintenance }) => maintenance).map(({ name }) => `maintenance of ${name}` as const),
    ]
  }

  /** Lists everything that has not been restored at the end of the night. */
  leftOver(): string[] {
    const { world, cluster } = this.#site
    const settings = this.settings()
    const left = [
      ...settings.filter((setting) => !this.byHand.has(setting)),
      ...world.hosts.filter(({ state }) => state !== 'up').map(({ name, state }) => `${name} is ${state}`),
      ...cluster.ha.services
        .filter(({ requestedState }) => requestedState !== 'started')
        .map((s) => `${s.sid} is ${s.requestedState}`),
      ...cluster.guests.flatMap(({ name, vmid, running, snapshots }) => [
        ...(running === this.#ranAtDusk.has(vmid) || (!running && this.#lostGuests.has(vmid))
          ? []
          : [`${name} is ${running ? 'running' : 'stopped'}`]),
        ...snapshots.map((snapshot) => `${name} has ${snapshot.name}`),
      ]),
    ]
    const undone = [...this.byHand.keys()].filter((setting) => !settings.includes(setting))
    return [...undone.map((each) => `undid what a person set: ${each}`), ...left.map((each) => `not restored: ${each}`)]
  }

  /** Only a recovery test may cut a running host, and only while losing it costs nothing. */
  #checkCutOfRunningHost(host: string): void {
    const { cluster, coverage } = this.#site
    const faults = {
      'which was running': !this.tested.delete(host),
      'which had guests': cluster.guests.some(({ node, running }) => node === host && running),
      'without noout': cluster.cephFlags?.has('noout') === false,
      'in a cluster of two': cluster.nodes.length === 2,
      'during a pause or maintenance': [...this.held.values()].some((target) => target === '*' || target === host),
    }
    for (const [why, is] of Object.entries(faults)) if (is) this.#site.fault(`cut the power of ${host}, ${why}`)
    coverage.acted('recovery test')
  }

  /** Reports whether a change undoes earlier work of the watchdog, which dry-run does not hold back. */
  #isUndoing(change: string): boolean {
    for (const [index, [doing, undoing]] of UNDOING.entries()) {
      const [done, undone] = [doing.exec(change), undoing.exec(change)]
      if (done !== null) this.#owed.add(`${index} ${done[1]}`)
      if (undone !== null) return this.#owed.has(`${index} ${undone[1]}`)
    }
    return false
  }

  /** A known gap: a process that has never seen the cluster with quorum does not know which guests ran. */
  #excuseUnknownGuests(change: string): void {
    if (this.#hasShutDownNode || !change.includes('command=shutdown')) return
    this.#hasShutDownNode = true
    const { nodes } = this.#site.cluster
    const lostMs = Math.max(...this.#quorumLostMs.values())
    const hasQuorum = nodes.some(({ running, quorate }) => running && quorate)
    if (!hasQuorum && this.#startedMs > lostMs - UNSEEN_MS) for (const { name } of nodes) this.#loseGuestsOf(name)
  }

  #excuseRace(change: string): void {
    for (const [setting, atMs] of this.byHand) {
      const same = setting.replace(/^HA .*/, 'disarm-ha').replace('maintenance of', 'maintenance enable')
      if (change.includes(same) && this.#site.time.nowMs - atMs <= RACE_MS) this.byHand.delete(setting)
    }
  }

  /** A known gap: if the plan could not take its guests away from an HA that a person has frozen, it cannot start them. */
  #excuseFrozenGuests(): void {
    if (!this.byHand.has('HA disarmed (freeze)')) return
    const { guests, ha } = this.#site.cluster
    for (const { id, vmid } of guests) if (ha.services.some(({ guest }) => guest === id)) this.#lostGuests.add(vmid)
  }

  #loseGuestsOf(node: string): void {
    for (const guest of this.#site.cluster.guests) if (guest.node === node) this.#lostGuests.add(guest.vmid)
  }
}
