import { isHaManaged } from '../../../../src/lab/world/cluster/guests.ts'
import { findAddressOwner, isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import {
  type ClusterNode,
  type Guest,
  type HostState,
  type PowerCut,
  readUps,
} from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { runsOnlyForBackup } from './backups.ts'
import { BootLog } from './boot-log.ts'
import { NAS } from './build.ts'
import { Choices } from './choices.ts'
import { GuestLog } from './guest-log.ts'
import { WitnessLog } from './witness-log.ts'

/** pvestatd and the watchdog each take up to ten seconds to see that a guest has stopped. */
const GUEST_POLL_MS = 20_000

export type Cause = 'owner' | 'watchdog' | 'fault' | 'power'

/** Why a node or guest is not running. It lasts until that runs again. */
export type Absence = {
  readonly by: Cause
  readonly atMs: number
  readonly isOnBattery: boolean
  /** Whether a node was shut down in order to stay off. */
  readonly isShutdown?: boolean
  readonly isAsleep?: boolean
  /** Whether a node had failed before its owner turned it off. */
  readonly hadFailed?: boolean
  /** Whether no watchdog was running when a node began to go down. */
  readonly isUnwatched?: boolean
  /** Whether a node hung in its first boot after the plan had shut it down. */
  readonly isAfterPlan?: boolean
  /** Whether a guest went down with its node. */
  readonly isWithNode?: boolean
  /** Whether a guest was stopped by a reboot or shutdown of its node that the owner ordered on mains power. */
  readonly isInOwnersShutdown?: boolean
  /** Whether the node of a guest failed before a poll could show that the guest had stopped. */
  readonly isStopUnseen?: boolean
}

/** A node as it was before the latest change of the world. */
export type Before = {
  readonly state: HostState
  readonly sinceMs: number
  readonly guests: readonly string[]
  readonly carriesWatchdog: boolean
  readonly isCutOff: boolean
}

export type Cut = { readonly node: ClusterNode; readonly by: PowerCut['by']; readonly before: Before }

/** Records who took each node and guest down, and what the owner has ordered. It sees only the world. */
export class Chronicle {
  /** The time until which each node is in maintenance, and the time until which the watchdog is paused. */
  readonly maintenanceUntilMs = new Map<string, number>()
  /** The failed nodes that the owner has restarted in the morning, too quickly for a meter to see. */
  readonly resetInMorning = new Set<string>()
  /** The times at which an episode began or ended, or the owner got up. */
  readonly episodeTimesMs: number[] = []
  /** The nodes whose outlets the owner has turned off. */
  readonly switchedOff = new Set<string>()
  /** The guests that the owner has told to stop, until they run again or Proxmox is due to start them at boot. */
  readonly stoppedGuests = new Map<Guest, { readonly isThroughProxmox: boolean; readonly atMs: number }>()
  /** The nodes that an update has rebooted, until they are up again. */
  readonly rebootedByUpdate = new Set<string>()
  /** The nodes that reboot by themselves after a panic, until they are up again or lose power. */
  readonly panicked = new Set<string>()
  /** The nodes whose button the owner has pressed before the plan started them, until that boot ends. */
  readonly startedAheadOfPlan = new Set<string>()
  /** The wedged nodes that have reset themselves, until that boot ends. */
  readonly resetWhileWedged = new Set<string>()
  /** The nodes whose outlet had just been turned off when another node hung. */
  readonly cutBeforeOtherHang = new Set<string>()
  /** The nodes whose configured outlets the meters have contradicted. */
  readonly contradictedOutlets = new Set<string>()
  /** The repairs that the owner had to make during the night. */
  readonly repairs: string[] = []
  /** How many passing faults of the network, the devices and the watchdog's machine are under way. */
  disturbanceCount = 0
  /** Whether the database was damaged, and the owner has not run `resume` since. */
  isResumeDue = false
  /** Whether `status` said in the evening that the site may stay off after a power failure. */
  isPredictedToStayOff = false
  /** The guests about which the owner has acknowledged an alert, until they work again. */
  readonly acknowledged = new Set<string>()
  readonly choices = new Choices()
  readonly guests: GuestLog
  readonly boots: BootLog
  readonly witnesses: WitnessLog
  pausedUntilMs = 0
  wasDamagedInPowerFailure = false
  mainsChangedAtMs = 0
  mainsFailedAtMs = 0
  nasUpAtMs = 0
  /** When no node last had its address. */
  withoutAddressAtMs = Number.NEGATIVE_INFINITY
  /** When each node last had quorum. */
  readonly quorateAtMs = new Map<string, number>()
  /** Whether a UPS has reported a low battery in this night. */
  wasBatteryLow = false
  wasUpsdSilentOnBattery = false
  readonly #site: Site
  readonly #absences = new Map<ClusterNode | Guest, Absence>()
  readonly #before = new Map<ClusterNode, Before>()
  /** The time at which the owner shut down or rebooted each node that is still away. */
  readonly #stoppedAtMs = new Map<ClusterNode, number>()
  #actor: Cause | undefined
  #cutCount = 0

  constructor(site: Site) {
    this.#site = site
    this.guests = new GuestLog(site, this)
    this.boots = new BootLog(site, this)
    this.witnesses = new WitnessLog(site)
  }

  /** Whether the mains are off, or have come back so recently that the plan may still be starting the site. */
  get isPowerFailure(): boolean {
    const { mainsOn, nowMs } = this.#site.world
    return !mainsOn || (this.mainsChangedAtMs > 0 && nowMs - this.mainsChangedAtMs < 30 * MINUTE_MS)
  }

  /** Attributes whatever `work` takes down to this cause. */
  as<T>(actor: Cause, work: () => T): T {
    return this.#site.atThisMoment(() => {
      this.#actor = actor
      const result = work()
      this.#actor = undefined
      return result
    })
  }

  absenceOf(subject: ClusterNode | Guest | undefined): Absence | undefined {
    return subject && this.#absences.get(subject)
  }

  /** Returns the absence of the guest or node that has an address. */
  absenceAt(address: string): Absence | undefined {
    const { node, guest } = findAddressOwner(this.#site.cluster, address)
    return this.absenceOf(guest ?? node)
  }

  /** Reports whether a guest has been started since it went down, but has not got through its boot. */
  isStuck(guest: Guest): boolean {
    const { atMs = Number.POSITIVE_INFINITY } = this.absenceOf(guest) ?? {}
    return guest.running && guest.sinceMs > atMs && !runsOnlyForBackup(guest)
  }

  noteStop(guest: Guest, isThroughProxmox: boolean): void {
    this.stoppedGuests.set(guest, { isThroughProxmox, atMs: this.#site.time.nowMs })
  }

  /** Returns what has held back the start at boot on a guest's node, unless HA has the guest or it has run since. */
  findAutostartHold(guest: Guest): 'masked' | 'stopped' | 'gated' | undefined {
    const { cluster } = this.#site
    const node = cluster.nodes.find(({ name }) => name === guest.node)
    const absence = this.absenceOf(guest)
    if (!node?.running || absence === undefined || absence.atMs > node.bootedMs) return undefined
    return isHaManaged(cluster, guest) ? undefined : node.autostartHold?.kind
  }

  /** Returns the guests that have the same MAC address and UUID, or the same fixed address. */
  listCopies(guest: Guest): Guest[] {
    const identityOf = ({ seed, id }: Guest) => seed ?? id
    const isCopy = (other: Guest) =>
      identityOf(other) === identityOf(guest) || other.addresses.some((address) => guest.addresses.includes(address))
    return this.#site.cluster.guests.filter((other) => other !== guest && isCopy(other))
  }

  findRunningCopy(guest: Guest): Guest | undefined {
    return this.listCopies(guest).find((copy) => isGuestServing(this.#site.cluster, copy))
  }

  isInMaintenance(node: string): boolean {
    return this.#site.time.nowMs < (this.maintenanceUntilMs.get(node) ?? 0)
  }

  isHeld(node: string): boolean {
    return this.isInMaintenance(node) || this.#site.time.nowMs < this.pausedUntilMs
  }

  /** Reports whether neither the watchdog nor another node can hear a node, even if it runs. */
  isCutOff(node: ClusterNode): boolean {
    const { cluster, network } = this.#site
    const isHeard = cluster.nodes.some(
      (peer) => peer !== node && peer.running && network.hasRoute(peer.address) && peer.peers[node.name]?.member,
    )
    return node.host.isNetworkDown || (network.lostAddresses.has(node.address) && !isHeard)
  }

  /** Reports whether the owner has shut a node down or rebooted it, and no watchdog has read which in its journal. */
  hasLeftUnannounced(node: ClusterNode | undefined): boolean {
    if (node === undefined) return false
    const stoppedAtMs = this.#stoppedAtMs.get(node)
    return stoppedAtMs !== undefined && (this.#site.journalReadAtMs.get(node.name) ?? 0) <= stoppedAtMs
  }

  /** Reports whether a node was shut down unannounced, and no peer that saw it leave is still running. */
  isShutdownUnseen(node: ClusterNode | undefined): boolean {
    const { isShutdown, atMs = 0 } = this.absenceOf(node) ?? {}
    const hasWitness = this.#site.cluster.nodes.some(({ host }) => host.state === 'up' && host.sinceMs < atMs)
    return isShutdown === true && this.hasLeftUnannounced(node) && !hasWitness
  }

  /** Reports whether a node was shut down on battery, so that the plan has to start it again. */
  isLeftToPlan(node: ClusterNode): boolean {
    const { isOnBattery, isShutdown, by } = this.absenceOf(node) ?? {}
    return isOnBattery === true && (by === 'watchdog' || (by === 'owner' && !isShutdown))
  }

  /** Catches up with the world. `onCut` is called for each loss of power, while the chronicle is still as before it. */
  update(onCut: (cut: Cut) => void): void {
    const { world, cluster, watchdogs } = this.#site
    const cuts = world.cuts.slice(this.#cutCount)
    this.#cutCount = world.cuts.length
    if (world.hosts.some(({ name, state }) => name === NAS.name && state === 'up')) this.nasUpAtMs = world.nowMs
    const { lostAddresses } = this.#site.network
    if (cluster.nodes.every(({ address }) => lostAddresses.has(address))) this.withoutAddressAtMs = world.nowMs
    for (const { name, quorate } of cluster.nodes) if (quorate) this.quorateAtMs.set(name, world.nowMs)
    this.wasBatteryLow ||= !world.mainsOn && world.upses.some((ups) => readUps(world, ups).status.includes('LB'))
    this.wasUpsdSilentOnBattery ||= !world.mainsOn && world.upses.some(({ fault }) => fault === 'silent')
    for (const node of cluster.nodes) {
      const [before, by] = [this.#before.get(node), cuts.find(({ host }) => host === node.name)?.by]
      if (before !== undefined && by !== undefined) onCut({ node, by, before })
      if (node.host.state === 'up' || by !== undefined) this.panicked.delete(node.name)
      if (node.host.state !== 'booting') this.resetWhileWedged.delete(node.name)
      else if (before?.state === 'wedged') this.resetWhileWedged.add(node.name)
      if (node.host.state !== 'booting') this.startedAheadOfPlan.delete(node.name)
      else if (before?.state === 'standby' && this.#actor === 'owner' && this.absenceOf(node)?.by === 'watchdog')
        this.startedAheadOfPlan.add(node.name)
      this.boots.update(node, before?.state, this.#actor === 'owner')
      if (node.host.state === 'up') this.#notePresence(node)
      else if (node.host.state !== before?.state) this.#noteAbsence(node, before?.state, by)
    }
    for (const guest of cluster.guests) this.#followGuest(guest)
    this.guests.update()
    this.witnesses.update()
    for (const node of cluster.nodes) {
      const guests = cluster.guests.filter((guest) => guest.node === node.name && !this.#absences.has(guest))
      const { state, sinceMs } = node.host
      const carriesWatchdog = watchdogs.some(({ guest, isRunning }) => isRunning && guest?.node === node.name)
      const isCutOff = this.isCutOff(node)
      this.#before.set(node, { state, sinceMs, guests: guests.map(({ name }) => name), carriesWatchdog, isCutOff })
    }
  }

  #followGuest(guest: Guest): void {
    const { world, cluster } = this.#site
    const node = cluster.nodes.find(({ name }) => name === guest.node)
    const service = cluster.ha.services.find((each) => each.guest === guest.id)
    const isServing = isGuestServing(cluster, guest)
    const isBack = isServing && this.#absences.delete(guest)
    const isDueAtBoot = node?.host.state === 'booting' && guest.onboot
    // HA remembers the owner's stop across boots.
    const isHeldByHa = service !== undefined && this.stoppedGuests.get(guest)?.isThroughProxmox === true
    if ((isBack || isDueAtBoot) && !isHeldByHa) this.stoppedGuests.delete(guest)
    if (isServing) return
    const absence = this.absenceOf(guest)
    const wasStarted = absence?.by === 'watchdog' || (absence?.by === 'owner' && !this.stoppedGuests.has(guest))
    if (wasStarted && this.isStuck(guest)) this.#absences.set(guest, { ...absence, by: 'fault' })
    if (absence !== undefined) {
      this.#noteLaterNodeStop(guest, absence, this.absenceOf(node))
      return this.#noteKeptOff(guest, absence)
    }
    const wasKilled = cluster.harmfulStarts.some(
      (start) => start.harm === 'oom-kill' && start.victim === guest.name && start.atMs === guest.sinceMs,
    )
    const actor = wasKilled ? 'fault' : (this.#actor ?? 'watchdog')
    const by = this.stoppedGuests.has(guest) ? 'owner' : (this.absenceOf(node)?.by ?? actor)
    const isWithNode = node?.host.state !== 'up'
    const isOnMains = world.mainsOn && !this.absenceOf(node)?.isOnBattery
    const isInOwnersShutdown = by === 'owner' && node?.host.state === 'shutting-down' && isOnMains
    this.#absences.set(guest, {
      by,
      atMs: world.nowMs,
      isOnBattery: !world.mainsOn,
      isWithNode,
      isInOwnersShutdown,
    })
  }

  #noteLaterNodeStop(guest: Guest, absence: Absence, nodeAbsence: Absence | undefined): void {
    if (nodeAbsence === undefined || nodeAbsence.atMs < absence.atMs) return
    const { by, atMs, isOnBattery, hadFailed } = nodeAbsence
    if (absence.by === 'owner' && (by === 'fault' || by === 'power') && atMs - absence.atMs < GUEST_POLL_MS)
      this.#absences.set(guest, { ...absence, isStopUnseen: true })
    // The owner's shutdown ends the run of a hung VM like any other, so without "Start at boot" it must stay off.
    const wasHung = absence.by === 'fault' && !absence.isWithNode && !guest.running && guest.sinceMs >= atMs
    if (wasHung && !guest.onboot && by === 'owner' && !isOnBattery && !hadFailed)
      this.#absences.set(guest, { ...absence, by, isInOwnersShutdown: true })
  }

  /** Whatever took a guest down, it is the owner's doing once they have prevented its start. */
  #noteKeptOff(guest: Guest, absence: Absence): void {
    const hold = this.findAutostartHold(guest)
    const isKeptOff = hold === 'masked' || hold === 'stopped' || this.stoppedGuests.has(guest)
    if (isKeptOff && absence.by !== 'owner') this.#absences.set(guest, { ...absence, by: 'owner' })
  }

  #notePresence(node: ClusterNode): void {
    this.#stoppedAtMs.delete(node)
    if (this.#absences.delete(node)) this.rebootedByUpdate.delete(node.name)
  }

  #noteHang(node: ClusterNode, isUnwatched: boolean): void {
    const { cuts, nowMs, mainsOn } = this.#site.world
    const isAfterPlan = this.isLeftToPlan(node)
    this.#absences.set(node, { by: 'fault', atMs: nowMs, isUnwatched, isAfterPlan, isOnBattery: !mainsOn })
    for (const { host, by, atMs } of cuts)
      if (by === 'command' && host !== node.name && nowMs - atMs < MINUTE_MS) this.cutBeforeOtherHang.add(host)
  }

  #noteAbsence(node: ClusterNode, previous: HostState | undefined, cutBy: PowerCut['by'] | undefined): void {
    const { world, watchdogs } = this.#site
    const isUnwatched = !watchdogs.some(({ isRunning }) => isRunning)
    const { state, bootAfterShutdown } = node.host
    const atMs = world.nowMs
    const note = (by: Cause, isShutdown = false, hadFailed = false) =>
      void this.#absences.set(node, { by, atMs, isShutdown, hadFailed, isUnwatched, isOnBattery: !world.mainsOn })
    const absence = this.absenceOf(node)
    if (state === 'off' && this.#actor === 'owner') return note('owner', true, absence?.by === 'fault')
    const isPutToSleep = state === 'standby' && previous === 'up' && !node.host.isNetworkDown
    if (isPutToSleep && this.#actor === 'owner')
      return void this.#absences.set(node, {
        by: 'owner',
        atMs,
        isShutdown: true,
        isAsleep: true,
        isOnBattery: !world.mainsOn,
      })
    if (state === 'hung' || state === 'wedged')
      return absence?.by === 'fault' ? undefined : this.#noteHang(node, isUnwatched)
    if (state === 'shutting-down') {
      if (this.#actor === 'owner') this.#stoppedAtMs.set(node, atMs)
      // The manual gives a shutdown during a power failure to the plan, unless the node is in maintenance.
      const isThePlans = !world.mainsOn && !this.isInMaintenance(node.name)
      return note(this.#actor ?? 'watchdog', !bootAfterShutdown && !isThePlans)
    }
    if (cutBy !== undefined && cutBy !== 'command' && ['up', 'booting'].includes(previous ?? '')) return note('power')
    if (previous === 'up') return note(cutBy === 'command' ? 'watchdog' : 'fault')
    if (state === 'booting' && absence !== undefined) this.#absences.set(node, { ...absence, isShutdown: false })
  }
}
