import { isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import type { ClusterNode, Guest } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'

/** A guest is pinged every five minutes, and in the watchdog's first minutes. */
const LEARNING_MS = { usual: 12 * MINUTE_MS, 'from the start': 2.5 * MINUTE_MS }
/** A guest that has been away from a running node for longer may have lost its address to another machine. */
const MAX_ABSENCE_MS = 5 * MINUTE_MS

type Acquaintance = { readonly node: string; watchedSinceMs: number; isKnown: boolean; absentSinceMs?: number }

/** Records which guests the watchdog could have learned to ask about their node, and whether they would respond. */
export class WitnessLog {
  readonly #site: Site
  readonly #guests = new Map<Guest, Acquaintance>()
  /** Since when a guest of each node has responded without a break. */
  readonly #aliveSinceMs = new Map<ClusterNode, number>()

  constructor(site: Site) {
    this.#site = site
  }

  update(): void {
    const { cluster, network, time } = this.#site
    for (const guest of cluster.guests) this.#follow(guest)
    for (const node of cluster.nodes) {
      const responds = (guest: Guest) =>
        guest.node === node.name && this.#guests.get(guest)?.isKnown && network.reaches(guest.addresses[0] ?? '')
      if (network.lossRate > 0 || !cluster.guests.some(responds)) this.#aliveSinceMs.delete(node)
      else if (!this.#aliveSinceMs.has(node)) this.#aliveSinceMs.set(node, time.nowMs)
    }
  }

  /** Reports whether a guest of the node has responded for at least `forMs`, until the latest change of the world. */
  showsLife(node: ClusterNode, forMs = 0): boolean {
    return this.#site.time.nowMs - (this.#aliveSinceMs.get(node) ?? Infinity) >= forMs
  }

  /** The watchdog has lost what it had learned. */
  forget(): void {
    this.#guests.clear()
  }

  #follow(guest: Guest): void {
    const { cluster, network, time, watchdogs } = this.#site
    const { nowMs } = time
    const node = cluster.nodes.find(({ name }) => name === guest.node)
    if (node === undefined || !this.#isSuitable(guest)) return void this.#guests.delete(guest)
    const before = this.#guests.get(guest)
    const acquaintance =
      before?.node === node.name ? before : { node: node.name, watchedSinceMs: nowMs, isKnown: false }
    this.#guests.set(guest, acquaintance)
    const isListed = network.reaches(node.address)
    const responds = isGuestServing(cluster, guest) && network.reaches(guest.addresses[0] ?? '')
    acquaintance.absentSinceMs = isListed && !responds ? (acquaintance.absentSinceMs ?? nowMs) : undefined
    if (nowMs - (acquaintance.absentSinceMs ?? nowMs) > MAX_ABSENCE_MS) acquaintance.isKnown = false
    const isAtStart = nowMs < MINUTE_MS / 2
    const isWatched = isListed && responds && node.quorate && watchdogs.every(({ isRunning }) => isRunning)
    if (!isWatched && !isAtStart) acquaintance.watchedSinceMs = nowMs
    const learningMs = LEARNING_MS[acquaintance.watchedSinceMs < MINUTE_MS / 2 ? 'from the start' : 'usual']
    if (nowMs - acquaintance.watchedSinceMs >= learningMs) acquaintance.isKnown = true
  }

  /** Proxmox must report its address, and nothing else may be able to reply there. */
  #isSuitable(guest: Guest): boolean {
    const { cluster, surroundings, watchdogs } = this.#site
    const [address = '', ...others] = guest.addresses
    if (address === '' || others.length > 0 || !(guest.agent || guest.type === 'lxc')) return false
    if (cluster.nodes.length > 1 && cluster.ha.services.some((service) => service.guest === guest.id)) return false
    const machines = [...surroundings.devices, ...watchdogs.map(({ home }) => home)]
    if (machines.some((machine) => machine.address === address)) return false
    return !cluster.guests.some((other) => other !== guest && other.addresses.includes(address))
  }
}
