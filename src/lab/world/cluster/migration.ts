import type { World } from '../types.ts'
import { findLocalBindMount } from './guest-options.ts'
import { canRunGuests, GUEST_START_MS } from './guests.ts'
import { scheduleStepAt } from './schedule.ts'
import { isStorageActive } from './storage.ts'
import type { Cluster, Guest, Node, Task } from './types.ts'

export const MIGRATION_DURATION_MS = 20_000

/**
 * Returns the error with which a migration to `target` would fail, or undefined if it would succeed. The same checks
 * apply to migrations started by HA and by a user (PVE/QemuMigrate.pm, PVE/LXC/Migrate.pm).
 */
export function findMigrationError(world: World, cluster: Cluster, guest: Guest, target: Node): string | undefined {
  const storage = cluster.storages.find(({ name }) => name === guest.storage)
  if (!canRunGuests(target)) return `Can't connect to destination address using public key`
  const bindMount = findLocalBindMount(guest)
  if (bindMount !== undefined) return `cannot migrate local bind mount point '${bindMount}'`
  if (guest.hasPassthrough) return `can't migrate VM which uses local devices: hostpci0`
  if (storage !== undefined && !storage.shared && guest.snapshots.length > 0) {
    const isReplicated = cluster.replications.some((job) => job.guest === guest.id && job.target === target.name)
    if (guest.type === 'qemu' && guest.running && !isReplicated) {
      return `can't migrate local disk: online storage migration not possible if non-replicated snapshot exists`
    }
    if (guest.type === 'lxc' && !['zfspool', 'btrfs'].includes(storage.type)) {
      return `can't migrate local volume: non-migratable snapshot exists`
    }
  }
  if (storage !== undefined && !isStorageActive(world, storage, target))
    return `storage '${storage.name}' is not online`
  return guest.migrationFails ? 'online migrate failure - unable to detect remote migration address' : undefined
}

/**
 * Sets the exit status of a migration task. As in Proxmox, the cause of a failure appears only in the task log
 * (PVE/AbstractMigrate.pm).
 */
function endMigration(task: Task, error: string | undefined): void {
  task.status = 'OK'
  if (error === undefined) return
  task.lines.push(`ERROR: ${error}`)
  task.status = error.startsWith('online migrate failure') ? 'migration problems' : 'migration aborted'
}

/**
 * Moves a guest to the target node and reverses the direction of its replication job. A VM keeps running, whereas a
 * container is restarted.
 */
export function moveGuest(world: World, cluster: Cluster, guest: Guest, target: Node): void {
  for (const job of cluster.replications) {
    if (job.guest === guest.id && job.target === target.name) Object.assign(job, { target: guest.node })
  }
  guest.node = target.name
  guest.migratedAtMs = world.nowMs
  if (guest.type !== 'lxc' || !guest.running) return
  guest.running = false
  guest.startsAtMs = world.nowMs + GUEST_START_MS
}

/**
 * Completes the migrations of non-HA guests that were started through the API. If the source node goes down during a
 * migration, the guest stays locked.
 */
export function stepMigrations(world: World, cluster: Cluster): void {
  for (const guest of cluster.guests) {
    if (guest.migration === undefined) continue
    const { task, target } = guest.migration
    const isInterrupted = !cluster.nodes.some(({ name, running }) => name === task.node && running)
    if (isInterrupted) task.finalStatus = 'migration aborted'
    if (!isInterrupted && world.nowMs < task.endsAtMs) {
      scheduleStepAt(world, cluster, task.endsAtMs)
      continue
    }
    guest.migration = undefined
    cluster.changed = true
    if (isInterrupted) continue
    task.endMs = world.nowMs
    endMigration(task, findMigrationError(world, cluster, guest, target))
    guest.lock = undefined
    if (task.status === 'OK') moveGuest(world, cluster, guest, target)
  }
}
