import type { World } from '../types.ts'
import { failedMountLogLines, failedMountMessage, inspectBindMounts } from './bind-mounts.ts'
import { configLockFailure, guestLabel, guestLockedMessage, listPciDevices } from './guest-options.ts'
import { findMissingResourceError, handleFailedStart } from './ha-recovery.ts'
import { findManagingService, requestHaState } from './ha-requests.ts'
import { appendJournal } from './journal.ts'
import { makeRoomFor } from './memory.ts'
import { scheduleStepAt } from './schedule.ts'
import { inactiveStorageMessage, isStorageActive } from './storage.ts'
import { addTask, guestTask } from './tasks.ts'
import type { Cluster, Guest, Node, Task } from './types.ts'

export const GUEST_START_MS = 5_000

/** Starts the guests that are due to start. A start is triggered by the `onboot` option, by HA or by an API request. */
export function stepGuests(world: World, cluster: Cluster): void {
  for (const guest of cluster.guests) {
    startHaGuestIfRequested(world, cluster, guest)
    if (guest.startsAtMs === undefined) continue
    if (world.nowMs < guest.startsAtMs) scheduleStepAt(world, cluster, guest.startsAtMs)
    else completeGuestStart(world, cluster, guest)
  }
}

/** Starts a guest as the API does. A failure is reported only in the returned task. */
export function requestGuestStart(world: World, cluster: Cluster, node: Node, guest: Guest, user: string): Task {
  const service = findManagingService(cluster, guest)
  if (service !== undefined) return requestHaState(world, cluster, service, 'started', user)
  const request = { ...guestTask(guest, 'start'), user }
  if (guest.reboot !== undefined) return addTask(world, cluster, { ...request, ...configLockFailure(guest) })
  const error = guest.running
    ? `${guestLabel(guest)} already running`
    : findGuestStartError(world, cluster, node, guest)
  if (error !== undefined)
    return addTask(world, cluster, { ...request, forMs: 0, finalStatus: error, lines: startLogLines(guest, error) })
  guest.startsAtMs = world.nowMs + GUEST_START_MS
  guest.startTask = addTask(world, cluster, { ...request, forMs: GUEST_START_MS })
  return guest.startTask
}

const startLogLines = (guest: Guest, error?: string) =>
  error === failedMountMessage(guest) ? failedMountLogLines(guest) : []

/** Reports whether a node can run guests. A node that is down or shutting down cannot. */
export function canRunGuests(node: Node | undefined): node is Node {
  return node?.running === true && node.stopping === undefined
}

export function isHaManaged(cluster: Cluster, guest: Guest): boolean {
  return findManagingService(cluster, guest) !== undefined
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

/** Ends a guest's start. It fails with `interruption` if that is given. */
export function completeGuestStart(world: World, cluster: Cluster, guest: Guest, interruption?: string): void {
  const { startTask } = guest
  guest.startTask = undefined
  guest.startsAtMs = undefined
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (!canRunGuests(node) || guest.running) return
  // The reboot of a container starts it in the same task, and ignores its lock.
  const isReboot = startTask?.type === 'vzreboot'
  const startError =
    interruption ?? findGuestStartError(world, cluster, node, isReboot ? { ...guest, lock: undefined } : guest)
  const request = { ...guestTask(guest, 'start'), user: startTask?.user ?? 'root@pam', forMs: 0 }
  const result = { finalStatus: startError ?? 'OK', lines: startLogLines(guest, startError) }
  if (isReboot || startTask?.type === request.type) Object.assign(startTask, result, { endsAtMs: world.nowMs })
  else addTask(world, cluster, { ...request, ...result })
  if (startTask?.type === 'startall' && startError !== undefined)
    startTask.lines.push(`Starting ${guestLabel(guest)} failed: ${startError}`)
  cluster.changed = true
  const service = cluster.ha.services.find((candidate) => candidate.guest === guest.id)
  if (startError !== undefined) {
    if (service?.state === 'started') handleFailedStart(world, cluster, service, guest, node)
    return
  }
  if (service !== undefined) service.failedNodes = undefined
  guest.running = true
  guest.sinceMs = world.nowMs
  const start = { atMs: world.nowMs, guest: guest.name, user: request.user }
  if (inspectBindMounts(world, cluster, node, guest) === 'empty')
    cluster.harmfulStarts.push({ ...start, harm: 'empty-mount' })
  for (const { name } of makeRoomFor(world, cluster, node, guest))
    cluster.harmfulStarts.push({ ...start, harm: 'oom-kill', victim: name })
}

/** Returns the reason why the guest cannot start on this node, or undefined if it can. */
export function findGuestStartError(world: World, cluster: Cluster, node: Node, guest: Guest): string | undefined {
  // A lock prevents every start, including HA's, except that a hibernated guest can resume.
  if (guest.lock !== undefined && guest.lock !== 'suspended') return guestLockedMessage(guest)
  const storage = cluster.storages.find(({ name }) => name === guest.storage)
  if (storage !== undefined && !isStorageActive(world, storage, node)) return inactiveStorageMessage(storage)
  if (inspectBindMounts(world, cluster, node, guest) === 'missing') return failedMountMessage(guest)
  return findMissingResourceError(cluster, node, guest) ?? findPciConflict(cluster, guest)
}

/** Proxmox reserves a PCI device for the VM that uses it. It does not protect USB devices in this way. */
function findPciConflict({ guests }: Cluster, guest: Guest): string | undefined {
  for (const device of listPciDevices(guest)) {
    const holder = guests.find(
      (other) => other.running && other.node === guest.node && listPciDevices(other).includes(device),
    )
    if (holder !== undefined) return `PCI device '${device}' already in use by VMID '${holder.vmid}'`
  }
  return undefined
}
