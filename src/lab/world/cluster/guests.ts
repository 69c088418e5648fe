import type { World } from '../types.ts'
import { handleFailedStart, missingOnNode } from './ha-recovery.ts'
import { appendJournal } from './journal.ts'
import { isStorageActive } from './storage.ts'
import { addTask } from './tasks.ts'
import { scheduleStepAt } from './touch.ts'
import type { Cluster, Guest, Node } from './types.ts'

/** The delay before a booted node begins to start its onboot guests, one after the other. */
export const AUTOSTART_DELAY_MS = 10_000
const AUTOSTART_SPACING_MS = 5_000
export const GUEST_START_MS = 5_000

/** Starts the guests that are due to start, whether because of their `onboot` option, HA or an API request. */
export function stepGuests(world: World, cluster: Cluster): void {
  for (const node of cluster.nodes) startOnbootGuests(world, cluster, node)
  for (const guest of cluster.guests) {
    startIfHaRequests(world, cluster, guest)
    if (guest.startsAtMs === undefined) continue
    if (world.nowMs < guest.startsAtMs) scheduleStepAt(world, cluster, guest.startsAtMs)
    else completeGuestStart(world, cluster, guest)
  }
}

/**
 * Starts the guests that have `onboot` set, in `startup` order. This happens once per boot and only with quorum.
 * HA-managed guests are skipped.
 */
function startOnbootGuests(world: World, cluster: Cluster, node: Node): void {
  if (!canRunGuests(node) || !node.quorate || node.autostarted === node.bootCount) return
  const atMs = Math.max(node.bootedMs, node.quorumSinceMs) + AUTOSTART_DELAY_MS
  if (world.nowMs < atMs) return scheduleStepAt(world, cluster, atMs)
  node.autostarted = node.bootCount
  const waiting = cluster.guests
    .filter((guest) => guest.node === node.name && guest.onboot && !guest.template && !isHaManaged(cluster, guest))
    .toSorted((a, b) => startupOrder(a) - startupOrder(b) || a.vmid - b.vmid)
  const lines: string[] = []
  waiting.forEach((guest, index) => {
    if (guest.running) return
    guest.startsAtMs = world.nowMs + GUEST_START_MS + index * AUTOSTART_SPACING_MS
    guest.startsWithNode = true
    lines.push(`Starting ${guestLabel(guest)}`)
  })
  const forMs = GUEST_START_MS + waiting.length * AUTOSTART_SPACING_MS
  addTask(world, cluster, { node: node.name, type: 'startall', id: '', forMs, lines })
  cluster.changed = true
}

const guestLabel = ({ type, vmid }: Guest) => `${type === 'lxc' ? 'CT' : 'VM'} ${vmid}`

/** Reports whether a node can run guests. A node that is down or shutting down cannot. */
export function canRunGuests(node: Node | undefined): node is Node {
  return node?.running === true && node.stopping === undefined
}

function startupOrder(guest: Guest): number {
  const order = /(?:^|,)order=(\d+)/.exec(guest.startup ?? '')?.[1]
  return order === undefined ? Number.MAX_SAFE_INTEGER : Number(order)
}

/** Reports whether HA manages a guest. No guest is managed while HA is disarmed in `ignore` mode. */
export function isHaManaged(cluster: Cluster, guest: Guest): boolean {
  if (cluster.ha.mode === 'ignore') return false
  return cluster.ha.services.some((service) => service.guest === guest.id && service.requested !== 'ignored')
}

function startIfHaRequests(world: World, cluster: Cluster, guest: Guest): void {
  const service = cluster.ha.services.find((one) => one.guest === guest.id)
  if (service?.state !== 'started' || service.requested !== 'started') return
  if (guest.running || guest.startsAtMs !== undefined) return
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (!canRunGuests(node) || node.lrm.state !== 'active') return
  guest.startsAtMs = world.nowMs + GUEST_START_MS
  appendJournal(world, cluster, node, 'pve-ha-lrm', `starting service ${service.sid}`)
}

function completeGuestStart(world: World, cluster: Cluster, guest: Guest): void {
  guest.startsAtMs = undefined
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (!canRunGuests(node) || guest.running) return
  const trouble = startErrorOf(world, cluster, node, guest)
  const user = isHaManaged(cluster, guest) || guest.startsWithNode ? 'root@pam' : 'watchdog@pve'
  const type = guest.type === 'qemu' ? 'qmstart' : 'vzstart'
  addTask(world, cluster, { node: node.name, type, id: `${guest.vmid}`, user, forMs: 0, endsAs: trouble ?? 'OK' })
  if (guest.startsWithNode && trouble !== undefined) {
    const all = cluster.tasks.findLast((task) => task.type === 'startall' && task.node === node.name)
    all?.lines.push(`Starting ${guestLabel(guest)} failed: ${trouble}`)
  }
  guest.startsWithNode = false
  cluster.changed = true
  const service = cluster.ha.services.find((one) => one.guest === guest.id)
  if (trouble !== undefined) {
    if (service?.state === 'started') handleFailedStart(world, cluster, service, guest, node)
    return
  }
  if (service !== undefined) service.failedNodes = undefined
  guest.running = true
  guest.sinceMs = world.nowMs
}

/** Returns the error of a task that fails because the guest is locked (`check_lock` in PVE/AbstractConfig.pm). */
export function lockedMessage({ type, lock }: Guest): string {
  return `${type === 'qemu' ? 'VM' : 'CT'} is locked (${lock})`
}

/** Returns the reason why the guest cannot start on this node, or undefined if it can. */
export function startErrorOf(world: World, cluster: Cluster, node: Node, guest: Guest): string | undefined {
  // HA starts guests with --skiplock, and a hibernated guest resumes despite its lock.
  if (guest.lock !== undefined && guest.lock !== 'suspended' && !isHaManaged(cluster, guest))
    return lockedMessage(guest)
  const storage = cluster.storages.find(({ name }) => name === guest.storage)
  if (storage !== undefined && !isStorageActive(world, storage, node)) return `storage '${storage.name}' is not online`
  return missingOnNode(cluster, node, guest)
}
