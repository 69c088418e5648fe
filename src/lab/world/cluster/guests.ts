import type { World } from '../types.ts'
import { findMissingResourceError, handleFailedStart } from './ha-recovery.ts'
import { appendJournal } from './journal.ts'
import { scheduleStepAt } from './schedule.ts'
import { isStorageActive } from './storage.ts'
import { addTask } from './tasks.ts'
import type { Cluster, Guest, Node } from './types.ts'

/** The delay before a node starts its first `onboot` guest, measured from when the node has booted and has quorum. */
export const AUTOSTART_DELAY_MS = 10_000
const AUTOSTART_SPACING_MS = 5_000
export const GUEST_START_MS = 5_000

/** Starts the guests that are due to start. A start is triggered by the `onboot` option, by HA or by an API request. */
export function stepGuests(world: World, cluster: Cluster): void {
  for (const node of cluster.nodes) startOnbootGuests(world, cluster, node)
  for (const guest of cluster.guests) {
    startHaGuestIfRequested(world, cluster, guest)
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
  if (!canRunGuests(node) || !node.quorate || node.lastAutostartBootCount === node.bootCount) return
  const atMs = Math.max(node.bootedMs, node.quorumSinceMs) + AUTOSTART_DELAY_MS
  if (world.nowMs < atMs) return scheduleStepAt(world, cluster, atMs)
  node.lastAutostartBootCount = node.bootCount
  const onbootGuests = cluster.guests
    .filter((guest) => guest.node === node.name && guest.onboot && !guest.template && !isHaManaged(cluster, guest))
    .toSorted((a, b) => parseStartupOrder(a) - parseStartupOrder(b) || a.vmid - b.vmid)
  const lines: string[] = []
  onbootGuests.forEach((guest, index) => {
    if (guest.running) return
    guest.startsAtMs = world.nowMs + GUEST_START_MS + index * AUTOSTART_SPACING_MS
    guest.isAutostarting = true
    lines.push(`Starting ${guestLabel(guest)}`)
  })
  const forMs = GUEST_START_MS + onbootGuests.length * AUTOSTART_SPACING_MS
  addTask(world, cluster, { node: node.name, type: 'startall', id: '', forMs, lines })
  cluster.changed = true
}

const guestLabel = ({ type, vmid }: Guest) => `${type === 'lxc' ? 'CT' : 'VM'} ${vmid}`

/** Reports whether a node can run guests. A node that is down or shutting down cannot. */
export function canRunGuests(node: Node | undefined): node is Node {
  return node?.running === true && node.stopping === undefined
}

export function parseStartupOrder(guest: Guest): number {
  const order = /(?:^|,)order=(\d+)/.exec(guest.startup ?? '')?.[1]
  return order === undefined ? Number.MAX_SAFE_INTEGER : Number(order)
}

/** Reports whether HA manages a guest. No guest is managed while HA is disarmed in `ignore` mode. */
export function isHaManaged(cluster: Cluster, guest: Guest): boolean {
  if (cluster.ha.mode === 'ignore') return false
  return cluster.ha.services.some((service) => service.guest === guest.id && service.requestedState !== 'ignored')
}

function startHaGuestIfRequested(world: World, cluster: Cluster, guest: Guest): void {
  const service = cluster.ha.services.find((candidate) => candidate.guest === guest.id)
  if (service?.state !== 'started' || service.requestedState !== 'started') return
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
  const startError = findGuestStartError(world, cluster, node, guest)
  const user = isHaManaged(cluster, guest) || guest.isAutostarting ? 'root@pam' : 'watchdog@pve'
  const type = guest.type === 'qemu' ? 'qmstart' : 'vzstart'
  addTask(world, cluster, {
    node: node.name,
    type,
    id: `${guest.vmid}`,
    user,
    forMs: 0,
    finalStatus: startError ?? 'OK',
  })
  if (guest.isAutostarting && startError !== undefined) {
    const startAllTask = cluster.tasks.findLast((task) => task.type === 'startall' && task.node === node.name)
    startAllTask?.lines.push(`Starting ${guestLabel(guest)} failed: ${startError}`)
  }
  guest.isAutostarting = false
  cluster.changed = true
  const service = cluster.ha.services.find((candidate) => candidate.guest === guest.id)
  if (startError !== undefined) {
    if (service?.state === 'started') handleFailedStart(world, cluster, service, guest, node)
    return
  }
  if (service !== undefined) service.failedNodes = undefined
  guest.running = true
  guest.sinceMs = world.nowMs
}

/** Returns the error of a task that fails because the guest is locked (`check_lock` in PVE/AbstractConfig.pm). */
export function guestLockedMessage({ type, lock }: Guest): string {
  return `${type === 'qemu' ? 'VM' : 'CT'} is locked (${lock})`
}

/** Returns the reason why the guest cannot start on this node, or undefined if it can. */
export function findGuestStartError(world: World, cluster: Cluster, node: Node, guest: Guest): string | undefined {
  // A lock prevents the start, with two exceptions: HA starts guests with --skiplock, and a hibernated guest can
  // resume.
  if (guest.lock !== undefined && guest.lock !== 'suspended' && !isHaManaged(cluster, guest))
    return guestLockedMessage(guest)
  const storage = cluster.storages.find(({ name }) => name === guest.storage)
  if (storage !== undefined && !isStorageActive(world, storage, node)) return `storage '${storage.name}' is not online`
  return findMissingResourceError(cluster, node, guest)
}
