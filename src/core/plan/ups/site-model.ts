import { LRM_IDLE_MS } from '../../node-watchdog/lrm.ts'
import { findMeasuredBootMs } from '../../queries/boot-time.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import type { ActionResult, PlanAction } from '../../state/features/cluster-actions.ts'
import type { PowerPlanCluster, PowerPlanGuest } from '../../state/features/ups-observation.ts'
import { getClusterFeeds } from '../../state/initial.ts'
import type { ClusterPeerStatus, State } from '../../state/types.ts'
import type { UpsPolicy } from '../../state/ups-policy.ts'
import { addMs, type Instant } from '../../time.ts'
import { guestKey } from '../../ups/guests/progress.ts'
import { listReleaseBlockers } from '../../ups/ha/quorum.ts'
import {
  estimateGuestShutdownMs,
  longestRecentDurationMs,
  nodeDurationKey,
} from '../../ups/timing/measured-durations.ts'

/** The assumed time from power-on to the first probe reply, for a host whose boot time has not been measured. */
export const ASSUMED_BOOT_MS = 3 * 60_000
const COMMAND_DURATION_MS = 1_000
const HA_COMMAND_DURATION_MS = 15_000
const GUEST_START_MS = 10_000
/** Guests with `onboot` start this long after their node responds. */
const ONBOOT_DELAY_MS = 30_000
/** A host still responds for this long after its shutdown begins. */
const TIME_UNTIL_UNRESPONSIVE_MS = 5_000

type SimulatedHost = { state: 'up' | 'going-down' | 'off' | 'booting'; nextTransitionAtMs?: number; outlet: boolean }
type SimulatedGuest = PowerPlanGuest & { running?: boolean; startsAtMs?: number }

export type SimulatedAction = { readonly afterMs: number; readonly complete: () => ActionResult }

const SUCCESS_RESULT: ActionResult = { outcome: 'done', code: 'done', sentence: 'It is done.' }
const GUEST_LOCKED_RESULT: ActionResult = { outcome: 'failed', code: 'not-stopped', sentence: 'It is locked.' }

/** Simulates hosts, guests and HA for a forecast. Actions succeed, and take as long as they did when last measured. */
export class SiteModel {
  readonly #state: State
  readonly #policy: UpsPolicy
  readonly #shutdownRatio: number
  readonly #hosts = new Map<string, SimulatedHost>()
  readonly #sites = new Map<string, PowerPlanCluster>()
  readonly #guests = new Map<string, SimulatedGuest[]>()
  /**
   * The time at which all HA local resource managers (LRMs) have released their watchdog devices, by cluster. A cluster
   * has no entry while HA is managing its services.
   */
  readonly #haReleasedAtMs = new Map<string, number>()
  /** When each host last began to boot in the simulation. */
  readonly #bootedAtMs = new Map<string, number>()
  /** The hosts that were still running when their UPS battery ran out. */
  readonly powerLosses: { readonly host: string; readonly atMs: number }[] = []
  /** The time at which each host finished its first shutdown, whether or not the watchdog was running to see it. */
  readonly offAtMs = new Map<string, number>()

  constructor(state: State, policy: UpsPolicy, shutdownRatio = 1) {
    this.#shutdownRatio = shutdownRatio
    this.#state = state
    this.#policy = policy
    for (const { name } of state.policy.hosts) {
      const isDown = state.liveHosts[name]?.verdict === 'down'
      this.#hosts.set(name, { state: isDown ? 'off' : 'up', outlet: true })
    }
    for (const site of Object.values(state.powerSites)) {
      this.#sites.set(site.cluster, site)
      this.#guests.set(
        site.cluster,
        site.guests.map((guest) => ({ ...guest, running: guest.running ?? this.#guessRunning(site, guest) })),
      )
      if (site.ha.quiet) this.#haReleasedAtMs.set(site.cluster, 0)
    }
  }

  /** A cluster without quorum does not report its guests, so the forecast relies on what the plan has recorded. */
  #guessRunning({ cluster, trusted }: PowerPlanCluster, { guest }: PowerPlanGuest): boolean | undefined {
    const progress = activePowerOutage(this.#state)?.guests[guestKey({ cluster, guest })]
    if (trusted || progress === undefined) return undefined
    return (progress.step === 'running' || progress.step === 'left') && this.isRunning(progress.host ?? '')
  }

  isRunning(host: string): boolean {
    const state = this.#hosts.get(host)?.state
    return state !== undefined && state !== 'off'
  }

  isResponding(host: string, nowMs: number): boolean {
    const simulatedHost = this.#hosts.get(host)
    if (simulatedHost?.state !== 'going-down') return simulatedHost?.state === 'up'
    return nowMs < this.#shutdownStartMs(host, simulatedHost) + TIME_UNTIL_UNRESPONSIVE_MS
  }

  isOutletOn(host: string): boolean {
    return this.#hosts.get(host)?.outlet !== false
  }

  switchOutlet(host: string, on: boolean, nowMs: number): void {
    const simulatedHost = this.#hosts.get(host)
    if (simulatedHost === undefined || simulatedHost.outlet === on) return
    simulatedHost.outlet = on
    if (on) this.boot(host, nowMs)
    else this.#powerOff(host)
  }

  /** Cuts the power of a host whose UPS battery is empty. */
  cutPower(host: string, atMs: number): void {
    if (!this.isRunning(host)) return
    this.powerLosses.push({ host, atMs })
    this.#powerOff(host)
  }

  powerLostAtMs(host: string): number | undefined {
    return this.powerLosses.find((candidate) => candidate.host === host)?.atMs
  }

  /**
   * Boots a host that lost power when its UPS battery ran out. This simulates firmware that powers the host on when
   * mains power returns.
   */
  bootAfterBlackout(host: string, nowMs: number): void {
    if (this.powerLostAtMs(host) !== undefined && !this.isRunning(host)) this.boot(host, nowMs)
  }

  advanceTo(nowMs: number): void {
    for (const [name, host] of this.#hosts) {
      if (host.nextTransitionAtMs === undefined || host.nextTransitionAtMs > nowMs) continue
      host.nextTransitionAtMs = undefined
      if (host.state === 'going-down' && !this.offAtMs.has(name)) this.offAtMs.set(name, nowMs)
      if (host.state === 'going-down') this.#powerOff(name)
      else if (host.state === 'booting') this.#finishBoot(name, host, nowMs)
    }
    for (const guests of this.#guests.values()) {
      for (const guest of guests) {
        if (guest.startsAtMs === undefined || guest.startsAtMs > nowMs) continue
        guest.startsAtMs = undefined
        guest.running = true
      }
    }
  }

  /** Returns the time at which the next host or guest changes state, or infinity if no change is scheduled. */
  nextEventAtMs(): number {
    const hosts = [...this.#hosts.values()].map(
      ({ nextTransitionAtMs = Number.POSITIVE_INFINITY }) => nextTransitionAtMs,
    )
    const guests = [...this.#guests.values()].flat().map(({ startsAtMs = Number.POSITIVE_INFINITY }) => startsAtMs)
    return Math.min(Number.POSITIVE_INFINITY, ...hosts, ...guests)
  }

  executeAction(action: PlanAction, nowMs: number): SimulatedAction {
    switch (action.do) {
      case 'quiet-ha':
      case 'arm-ha':
        return succeedAfter(HA_COMMAND_DURATION_MS, () => this.#setHa(action, nowMs + HA_COMMAND_DURATION_MS))
      case 'stop-guest': {
        const locked = this.#guests.get(action.cluster)?.find(({ guest }) => guest === action.guest)?.locked
        if (locked === true) return { afterMs: COMMAND_DURATION_MS, complete: () => GUEST_LOCKED_RESULT }
        const durationMs = estimateGuestShutdownMs(this.#state, action.cluster, action.guest, action.timeoutMs)
        return succeedAfter(this.#shutdownRatio * Math.min(durationMs, action.timeoutMs), () =>
          this.#setGuest(action.cluster, action.guest, false),
        )
      }
      case 'start-guest':
        return succeedAfter(GUEST_START_MS, () => this.#setGuest(action.cluster, action.guest, true))
      case 'shutdown-node':
        return succeedAfter(COMMAND_DURATION_MS, () => this.#shutDown(action.host, nowMs))
      case 'wake':
        return succeedAfter(COMMAND_DURATION_MS, () => {
          if (this.#canBeWokenByPeer(action.host)) this.wake(action.host, nowMs)
        })
      case 'replicate':
        return succeedAfter(COMMAND_DURATION_MS, () => this.#replicate(action))
      case 'ceph-flags':
        return succeedAfter(COMMAND_DURATION_MS, () => {})
    }
  }

  #replicate({ cluster, job }: Extract<PlanAction, { do: 'replicate' }>): void {
    const site = this.#sites.get(cluster)
    if (site === undefined) return
    const replication = site.replication.map((entry) =>
      entry.job === job ? { ...entry, lastSyncMs: Number.POSITIVE_INFINITY } : entry,
    )
    this.#sites.set(cluster, { ...site, replication })
  }

  /**
   * Reports whether another node can wake the host with Wake-on-LAN. Proxmox needs a running node to send the packet,
   * and the host's MAC address must be configured.
   */
  #canBeWokenByPeer(host: string): boolean {
    const site = [...this.#sites.values()].find(({ nodes }) => nodes.some((node) => node.host === host))
    const targetNode = site?.nodes.find((node) => node.host === host)
    if (targetNode === undefined || targetNode.wakeable === false) return false
    const isNodeUp = (node: PowerPlanCluster['nodes'][number]) =>
      node.host === undefined ? node.online : this.#hosts.get(node.host)?.state === 'up'
    return site?.nodes.some((node) => node !== targetNode && isNodeUp(node)) === true
  }

  /** Returns the simulated state of each cluster. */
  clusterStates(at: Instant, nowMs: number): readonly PowerPlanCluster[] {
    return [...this.#sites.values()].map((site) => this.#simulatedCluster(site, at, nowMs))
  }

  /** Returns the simulated membership and quorum status of each cluster. */
  peers(at: Instant, nowMs: number): Readonly<Record<string, ClusterPeerStatus>> {
    const views: Record<string, ClusterPeerStatus> = {}
    for (const [cluster, view] of Object.entries(getClusterFeeds(this.#state).peers)) {
      const isUp = (host: string) => this.#hosts.get(host)?.state === 'up'
      const site = this.#sites.get(cluster)
      const quorate = site === undefined ? view.quorate : this.#simulatedCluster(site, at, nowMs).trusted
      const members = view.nodes.filter(isUp)
      views[cluster] = { ...view, at, quorate, members, cleanStops: {}, tasks: {}, boots: this.#boots(view, at, nowMs) }
    }
    return views
  }

  /** Returns the boot times that the watchdog would know. It forgets them when its own machine reboots. */
  #boots({ nodes, boots = {} }: ClusterPeerStatus, at: Instant, nowMs: number): ClusterPeerStatus['boots'] {
    const remembered = Object.entries(boots).filter(([, { readAt }]) => readAt.bootId === at.bootId)
    const rebooted = [...this.#bootedAtMs]
      .filter(([host]) => nodes.includes(host) && this.#hosts.get(host)?.state === 'up')
      .map(([host, bootedAtMs]) => [host, { at: addMs(at, bootedAtMs - nowMs), readAt: at }] as const)
    return Object.fromEntries([...remembered, ...rebooted])
  }

  #simulatedCluster(site: PowerPlanCluster, at: Instant, nowMs: number): PowerPlanCluster {
    const isUp = (host: string | undefined, online: boolean) =>
      host === undefined ? online : this.#hosts.get(host)?.state === 'up'
    const nodes = site.nodes.map((node) => ({ ...node, online: isUp(node.host, node.online) }))
    const voteDelta = site.nodes.reduce((sum, node, index) => {
      const isOnline = nodes[index]?.online === true
      const votes = node.votes + (node.node === site.qdeviceNode ? (site.quorum?.qdeviceVotes ?? 0) : 0)
      return sum + (isOnline === node.online ? 0 : isOnline ? votes : -votes)
    }, 0)
    const quorum = site.quorum === undefined ? undefined : { ...site.quorum, present: site.quorum.present + voteDelta }
    const haReleasedAtMs = this.#haReleasedAtMs.get(site.cluster)
    const blockers = site.ha.way === 'ignore' ? listReleaseBlockers(site.ha) : []
    const isBlocked = nodes.some(({ node, online }) => online && blockers.some((blocker) => blocker.node === node))
    const isHaReleased = haReleasedAtMs !== undefined && haReleasedAtMs <= nowMs && !isBlocked
    const trusted =
      quorum === undefined ? site.trusted || nodes.every(({ online }) => online) : quorum.present >= quorum.needed
    return {
      ...site,
      at,
      nodes,
      trusted,
      guests: (this.#guests.get(site.cluster) ?? []).map((guest) => toReportedGuest(guest, trusted ? nodes : [])),
      quorum,
      ha: {
        ...site.ha,
        quiet: isHaReleased,
        holding: isHaReleased ? [] : site.ha.holding,
        disarmed: haReleasedAtMs !== undefined && site.ha.way === 'disarm',
        services: haReleasedAtMs === undefined ? site.ha.services : [],
      },
    }
  }

  #shutdownStartMs(host: string, { nextTransitionAtMs = 0 }: SimulatedHost): number {
    return nextTransitionAtMs - this.#shutdownDurationMs(host)
  }

  #shutdownDurationMs(host: string): number {
    const estimatedMs = longestRecentDurationMs(this.#state, nodeDurationKey(host)) ?? this.#policy.nodeDownMs
    return this.#shutdownRatio * estimatedMs
  }

  #shutDown(host: string, nowMs: number): void {
    const simulatedHost = this.#hosts.get(host)
    if (simulatedHost?.state !== 'up') return
    simulatedHost.state = 'going-down'
    simulatedHost.nextTransitionAtMs = nowMs + COMMAND_DURATION_MS + this.#shutdownDurationMs(host)
  }

  /**
   * Starts booting a host, for example after its outlet is turned on or it receives a Wake-on-LAN packet. The host
   * responds once its boot time has passed.
   */
  boot(host: string, nowMs: number): void {
    const simulatedHost = this.#hosts.get(host)
    if (simulatedHost === undefined) return
    simulatedHost.state = 'booting'
    this.#bootedAtMs.set(host, nowMs)
    simulatedHost.nextTransitionAtMs = nowMs + (findMeasuredBootMs(this.#state, host) ?? ASSUMED_BOOT_MS)
  }

  wake(host: string, nowMs: number): void {
    if (this.#hosts.get(host)?.state === 'off') this.boot(host, nowMs)
  }

  #finishBoot(name: string, host: SimulatedHost, nowMs: number): void {
    host.state = 'up'
    for (const guest of this.#listHostGuests(name)) {
      if (guest.onboot && !guest.ha) guest.startsAtMs = nowMs + ONBOOT_DELAY_MS
    }
  }

  #powerOff(name: string): void {
    const host = this.#hosts.get(name)
    if (host === undefined) return
    host.state = 'off'
    host.nextTransitionAtMs = undefined
    for (const guest of this.#listHostGuests(name)) {
      guest.running = false
      guest.startsAtMs = undefined
    }
  }

  /**
   * Simulates disarming or arming HA. The `ignore` method sets the HA services to `ignored` instead of disarming HA.
   * With that method, the local resource managers (LRMs) take about ten minutes to release their watchdog devices.
   */
  #setHa({ do: actionType, cluster, method }: Extract<PlanAction, { do: 'quiet-ha' | 'arm-ha' }>, nowMs: number): void {
    if (actionType === 'quiet-ha') {
      this.#haReleasedAtMs.set(cluster, nowMs + (method === 'ignore' ? LRM_IDLE_MS : 0))
      return
    }
    this.#haReleasedAtMs.delete(cluster)
    for (const guest of this.#guests.get(cluster) ?? []) if (guest.ha) guest.startsAtMs = nowMs + ONBOOT_DELAY_MS
  }

  #setGuest(cluster: string, id: string, running: boolean): void {
    const guest = this.#guests.get(cluster)?.find((candidate) => candidate.guest === id)
    if (guest !== undefined) Object.assign(guest, { running })
  }

  #listHostGuests(host: string): readonly SimulatedGuest[] {
    const found: SimulatedGuest[] = []
    for (const site of this.#sites.values()) {
      const node = site.nodes.find((candidate) => candidate.host === host)?.node
      for (const guest of this.#guests.get(site.cluster) ?? []) if (guest.node === node) found.push(guest)
    }
    return found
  }
}

function succeedAfter(afterMs: number, apply: () => void): SimulatedAction {
  return {
    afterMs,
    complete: () => {
      apply()
      return SUCCESS_RESULT
    },
  }
}

/**
 * Returns a guest as Proxmox would report it: `running` is omitted while the guest's node is offline or lacks quorum.
 */
function toReportedGuest(
  { startsAtMs: _, running, ...guest }: SimulatedGuest,
  nodes: PowerPlanCluster['nodes'],
): PowerPlanGuest {
  const isUp = nodes.find(({ node }) => node === guest.node)?.online === true
  return isUp && running !== undefined ? { ...guest, running } : guest
}
