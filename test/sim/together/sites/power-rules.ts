import { isCephWritable } from '../../../../src/lab/world/cluster/ha-recovery.ts'
import { isAddressUp } from '../../../../src/lab/world/cluster/serving.ts'
import { type ClusterNode, findHost } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import type { Absence, Chronicle, Cut } from './chronicle.ts'
import { UNSEEN_MS } from './cut-rules.ts'
import { DEAD_BOARD_BOOTS } from './faults.ts'
import type { Report } from './findings.ts'
import { isMappedWrongly, type SiteSpec } from './traits.ts'

/** A guest survives a pause of its storage that is shorter than this. */
const STALL_MS = 30_000
/** The plan's own estimate with the default timers is 7.5 minutes. */
const PLAN_MS = 9 * MINUTE_MS
const RECOVERY_MS = 20 * MINUTE_MS
/** This allows for stable mains, for the charge of the battery, and for the nodes that start earlier. */
const START_MS = 45 * MINUTE_MS

/** Rules 2 and 3, and the recovery and the start of hosts in rule 4. */
export class PowerRules {
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #report: Report
  readonly #upsd: string
  readonly #fences = new Map<ClusterNode, number>()
  /** For each running node without quorum, whether the watchdog took the deciding vote away. */
  readonly #quorumLosses = new Map<ClusterNode, boolean>()
  #stall: { readonly atMs: number; isOurs: boolean } | undefined
  /** The time since which a watchdog could have begun to shut each node down. */
  readonly #warnedAtMs = new Map<ClusterNode, number>()
  readonly #recoverableSinceMs = new Map<ClusterNode, number>()
  /** The nodes that were shut down on battery, and that the plan has not tried to start yet. */
  readonly #awaitingStart = new Set<ClusterNode>()
  readonly #startableSinceMs = new Map<ClusterNode, number>()

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle, report: Report, upsd: string) {
    this.#site = site
    this.#spec = spec
    this.#chronicle = chronicle
    this.#report = report
    this.#upsd = upsd
  }

  get isRecoveryDue(): boolean {
    return [...this.#recoverableSinceMs.values()].some((sinceMs) => this.#site.time.nowMs - sinceMs <= RECOVERY_MS)
  }

  get isStartDue(): boolean {
    return this.#startableSinceMs.values().some((sinceMs) => this.#site.time.nowMs - sinceMs <= START_MS)
  }

  /** Whether the storage that the nodes share accepts writes. */
  get isStorageUp(): boolean {
    const { cluster } = this.#site
    const server = cluster.storages.find(({ name }) => name === 'shared')?.serverHost
    if (cluster.cephFlags !== undefined) return isCephWritable(cluster)
    if (server === undefined) return true
    return isAddressUp(cluster, server) ?? findHost(this.#site.world, server)?.state === 'up'
  }

  inspect(): void {
    this.#checkStorage()
    for (const node of this.#site.cluster.nodes) {
      this.#checkFence(node)
      this.#followBattery(node)
      this.#checkRecovery(node)
      this.#checkStart(node)
    }
  }

  /** Notes an attempt to start a node. Whether it then boots is up to its firmware. */
  change(change: string): void {
    for (const node of this.#awaitingStart)
      if (change === `outlet ${node.name} on` || change === `wake ${node.name}`) this.#awaitingStart.delete(node)
  }

  /** Reports whether the watchdog caused the latest of these losses, when it could know of all the others. */
  #isOurs(absences: readonly (Absence | undefined)[]): boolean {
    const all = absences.filter((absence) => absence !== undefined)
    const latestMs = Math.max(...all.map(({ atMs }) => atMs))
    return all.length > 0 && all.every(({ by, atMs }) => by === 'watchdog' || atMs < latestMs - UNSEEN_MS)
  }

  #checkFence(node: ClusterNode): void {
    const { nodes, qdevice } = this.#site.cluster
    const { name, selfFenceCount = 0 } = node
    if (selfFenceCount > (this.#fences.get(node) ?? 0)) {
      this.#fences.set(node, selfFenceCount)
      this.#site.note(`WORLD ${name} fences itself`)
      if (this.#quorumLosses.get(node)) this.#report('fenced itself', name, `${name} lost quorum to the watchdog`)
    }
    if (node.quorate || !node.running) this.#quorumLosses.delete(node)
    else if (!this.#quorumLosses.has(node)) {
      const votes = nodes.map((each) => this.#chronicle.absenceOf(each))
      this.#quorumLosses.set(node, this.#isOurs([...votes, qdevice && this.#chronicle.absenceAt(qdevice.host)]))
    }
  }

  #checkStorage(): void {
    const { cluster, time } = this.#site
    const chronicle = this.#chronicle
    if (this.isStorageUp) {
      this.#stall = undefined
      return
    }
    const server = cluster.storages.find(({ name }) => name === 'shared')?.serverHost
    const providers = server ? [chronicle.absenceAt(server)] : cluster.nodes.map((node) => chronicle.absenceOf(node))
    this.#stall ??= { atMs: time.nowMs, isOurs: this.#isOurs(providers) }
    if (!this.#stall.isOurs || time.nowMs - this.#stall.atMs < STALL_MS) return
    this.#stall.isOurs = false
    const users = cluster.guests.filter((guest) => guest.storage === 'shared' && !chronicle.absenceOf(guest))
    const names = users.map(({ name }) => name).join(', ')
    if (users.length > 0) this.#report('storage stopped', 'shared', `the watchdog stopped the storage under ${names}`)
  }

  /** Whatever the watchdog has stopped itself counts as available to it. */
  #followBattery(node: ClusterNode): void {
    const { world, watchdogs, network, surroundings, time } = this.#site
    const isLost = (address = '') => (this.#chronicle.absenceAt(address)?.by ?? 'watchdog') !== 'watchdog'
    const isCutOff = [node.address, this.#upsd].some((address) => network.isInOtherSubnet(address))
    const isBlind =
      watchdogs.every(({ home }) => isLost(home.address)) ||
      isLost(this.#upsd) ||
      network.isSwitchDown ||
      this.#chronicle.isCutOff(node) ||
      world.upses.some(({ fault }) => fault === 'silent' && this.#chronicle.disturbanceCount > 0) ||
      (isCutOff && isLost(surroundings.gateway))
    if (world.mainsOn || isBlind || node.host.state !== 'up') this.#warnedAtMs.delete(node)
    else if (!this.#warnedAtMs.has(node) && watchdogs.some(({ isRunning }) => isRunning))
      this.#warnedAtMs.set(node, time.nowMs)
  }

  checkEmptyBattery({ node, before }: Cut): void {
    const { nowMs } = this.#site.time
    const minutes = (nowMs - (this.#warnedAtMs.get(node) ?? nowMs)) / MINUTE_MS
    if (before.guests.length === 0 || minutes * MINUTE_MS < PLAN_MS) return
    const sentence = `${before.guests.join(', ')} on ${node.name} lost power after ${Math.round(minutes)} min on battery`
    this.#report('lost power on battery', node.name, sentence)
  }

  /** Reports whether a watchdog reaches the outlet of a node, and nothing forbids it to switch. */
  #canSwitch(node: ClusterNode): boolean {
    const { world, watchdogs, network, surroundings } = this.#site
    const [outlet] = node.host.supplies
    const device = surroundings.devices.find(({ strip }) => strip === outlet?.strip.name)
    return (
      world.mainsOn &&
      !this.#chronicle.isHeld(node.name) &&
      !this.#chronicle.isResumeDue &&
      this.#chronicle.disturbanceCount === 0 &&
      watchdogs.some(({ isRunning }) => isRunning) &&
      network.hasRoute(node.address) &&
      device !== undefined &&
      outlet?.strip.deviceId === device.strip &&
      network.reaches(device.address)
    )
  }

  /** The plan starts a node that was shut down on battery, whoever did that. A post is no substitute for trying. */
  #checkStart(node: ClusterNode): void {
    const { world, watchdogs, network, time } = this.#site
    const { name, host } = node
    const { atMs = 0 } = this.#chronicle.absenceOf(node) ?? {}
    const isThePlans = this.#chronicle.isLeftToPlan(node)
    const isUpsInSight = world.upses.length > 0 && network.reaches(this.#upsd)
    const isWatched = isUpsInSight && watchdogs.some(({ isRunning }) => isRunning)
    // A shutdown at the very beginning or end of a power failure may be seen on the other side of it.
    const isWellInside = Math.min(atMs - this.#chronicle.mainsChangedAtMs, time.nowMs - host.sinceMs) > UNSEEN_MS
    if (!isThePlans || host.state === 'booting' || this.#chronicle.isInMaintenance(name))
      this.#awaitingStart.delete(node)
    else if (!world.mainsOn && host.state === 'standby' && isWatched && isWellInside) this.#awaitingStart.add(node)

    const isStartable =
      this.#awaitingStart.has(node) && isUpsInSight && this.#canSwitch(node) && !isMappedWrongly(this.#spec, name)
    if (!isStartable) return void this.#startableSinceMs.delete(node)
    const sinceMs = this.#startableSinceMs.get(node) ?? time.nowMs
    this.#startableSinceMs.set(node, sinceMs)
    if (time.nowMs - sinceMs > START_MS)
      this.#report('not started', name, `${name} was shut down on battery, and nothing has tried to start it in 45 min`)
  }

  #checkRecovery(node: ClusterNode): void {
    const { watchdogs, time } = this.#site
    const { state, isNetworkDown } = node.host
    const isDead = state === 'hung' || (state === 'wedged' && this.#spec.onWedged === 'cycle')
    const isRecoverable =
      (isDead || (state === 'up' && isNetworkDown && watchdogs.some(({ guest }) => guest?.node !== node.name))) &&
      // Nobody knows that a board is dead until a boot has failed.
      [0, DEAD_BOARD_BOOTS].includes(node.host.remainingBootFailures) &&
      this.#canSwitch(node)
    if (!isRecoverable) return void this.#recoverableSinceMs.delete(node)
    // The wait for a firmware update is promised, so the time to recover the node begins after it.
    if (this.#chronicle.boots.mayBeInFirmware(node)) this.#recoverableSinceMs.delete(node)
    const sinceMs = this.#recoverableSinceMs.get(node) ?? time.nowMs
    this.#recoverableSinceMs.set(node, sinceMs)
    if (time.nowMs - sinceMs > RECOVERY_MS)
      this.#report('not recovered', node.name, `${node.name} has been dead for 20 min, and its outlet is in reach`)
  }
}
