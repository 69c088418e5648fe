import { actionRefused, actionSucceeded, type LabActionResult } from '../actions.ts'
import type { World } from '../types.ts'
import { actOnApplication } from './applications.ts'
import type { ClusterAction } from './cluster-actions.ts'
import { CRM_LOOP_INTERVAL_MS } from './crm.ts'
import { requestGuestReboot } from './guest-reboot.ts'
import { haltGuest, requestGuestStop } from './guest-shutdown.ts'
import { getGuestSystem, hangGuest } from './guest-system.ts'
import { canRunGuests, completeGuestStart, findGuestStartError, GUEST_START_MS } from './guests.ts'
import { beginLiveRestore } from './live-restore.ts'
import { logOomKill, makeRoomFor } from './memory.ts'
import { THIN_POOL } from './node-health.ts'
import { isStorageActive } from './storage.ts'
import { addTask, backupLogLines, guestTask, INTERRUPT_MESSAGE } from './tasks.ts'
import type { Cluster, Guest } from './types.ts'
import { findGuest } from './view.ts'

const BACKUP_DURATION_MS = 120_000

type GuestAction = Extract<ClusterAction, { guest: string }>

export function actOnGuest(world: World, action: GuestAction): LabActionResult {
  const found = findGuest(world, action.guest)
  if (found === undefined) return actionRefused('no-such-guest', `there is no guest ${action.guest} in the lab`)
  const { cluster, guest } = found
  switch (action.kind) {
    case 'application-install':
    case 'application-die':
    case 'application-revive':
    case 'application-remove':
      return actOnApplication(world, guest, action)
    case 'guest-addresses':
      guest.addresses = action.addresses
      return actionSucceeded(`${guest.id} has the addresses ${action.addresses.join(', ') || 'none'}`)
    case 'guest-pending':
      getGuestSystem(guest).pendingDevices = action.devices
      return actionSucceeded(`${guest.id} has pending changes`)
    case 'guest-reboot':
      return rebootThroughProxmox(world, cluster, guest)
    case 'guest-stop':
      return stopGuest(world, cluster, guest)
    case 'guest-shutdown':
      return shutDownThroughProxmox(world, cluster, guest, action.user)
    case 'guest-start':
      return startGuest(world, cluster, guest)
    case 'guest-hang':
      return hangGuest(world, guest)
    case 'guest-freeze':
      if (guest.type !== 'qemu' || !guest.running)
        return actionRefused('not-possible-now', `${guest.id} is not a running VM`)
      getGuestSystem(guest).haltReason = action.state ?? 'io-error'
      return actionSucceeded(`${guest.id} is frozen (${getGuestSystem(guest).haltReason})`)
    case 'guest-resume':
      return resumeGuest(world, cluster, guest)
    case 'guest-pause':
      return pauseVm(world, cluster, guest)
    case 'guest-cancel-start':
      return cancelStart(world, cluster, guest)
    case 'guest-memory':
      return setUsedMemory(world, cluster, guest, action.usedMiB)
    case 'guest-restore':
      return restoreCopy(world, cluster, guest, action)
    case 'guest-live-restore':
      if (guest.type !== 'qemu' || guest.running)
        return actionRefused('not-possible-now', `${guest.id} is not a stopped VM`)
      beginLiveRestore(world, cluster, guest, { kind: 'restore', forMs: action.forMs })
      return actionSucceeded(`${guest.id} runs while it is being restored`)
    case 'guest-oom':
      return simulateOomKill(world, cluster, guest)
    case 'guest-disk-full':
    case 'guest-disk-freed':
      if (guest.type !== 'lxc' && !guest.agent)
        return actionRefused(
          'not-possible-now',
          `${guest.id} is a VM without a guest agent, so Proxmox cannot see how full its disk is`,
        )
      guest.diskFull = action.kind === 'guest-disk-full'
      return actionSucceeded(`the root disk of ${guest.id} is ${guest.diskFull ? '97 % full' : 'back to normal'}`)
    case 'guest-lock':
      guest.lock = action.lock
      return actionSucceeded(`${guest.id} is locked (${action.lock})`)
    case 'guest-unlock':
      guest.lock = undefined
      return actionSucceeded(`${guest.id} is not locked`)
    case 'guest-tags':
      guest.tags = action.tags
      return actionSucceeded(`${guest.id} has the tags ${action.tags.join(', ') || 'none'}`)
    case 'backup-start':
      return backUpGuest(world, cluster, guest, action.forMs ?? BACKUP_DURATION_MS)
    case 'migration-fail':
    case 'migration-ok':
      guest.migrationFails = action.kind === 'migration-fail'
      return actionSucceeded(`migrations of ${guest.id} ${guest.migrationFails ? 'fail' : 'work'} from now on`)
    case 'migrate':
      return migrateGuest(world, cluster, guest, action.to)
  }
}

export function stopGuest(world: World, cluster: Cluster, guest: Guest): LabActionResult {
  if (!guest.running) return actionRefused('not-possible-now', `${guest.id} is not running`)
  haltGuest(world, guest)
  const isManaged = cluster.ha.services.some((service) => service.guest === guest.id && service.state === 'started')
  return actionSucceeded(`${guest.id} is stopped${isManaged ? '; HA will start it again' : ''}`)
}

function shutDownThroughProxmox(world: World, cluster: Cluster, guest: Guest, user?: string): LabActionResult {
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (!guest.running || !canRunGuests(node)) return actionRefused('not-possible-now', `${guest.id} is not running`)
  if (guest.lock !== undefined) return actionRefused('not-possible-now', `${guest.id} is locked (${guest.lock})`)
  requestGuestStop(world, cluster, guest, { action: 'shutdown', user, forMs: guest.shutdownMs })
  return actionSucceeded(`${guest.id} is shutting down`)
}

function rebootThroughProxmox(world: World, cluster: Cluster, guest: Guest): LabActionResult {
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (!guest.running || !canRunGuests(node)) return actionRefused('not-possible-now', `${guest.id} is not running`)
  requestGuestReboot(world, cluster, guest)
  return actionSucceeded(`${guest.id} is asked to reboot`)
}

export function startGuest(world: World, cluster: Cluster, guest: Guest): LabActionResult {
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (!canRunGuests(node)) return actionRefused('not-possible-now', `${guest.node} is down or shutting down`)
  if (guest.running) return actionRefused('not-possible-now', `${guest.id} is already running`)
  const startError = findGuestStartError(world, cluster, node, guest)
  if (startError !== undefined) return actionRefused('not-possible-now', startError)
  guest.startsAtMs = world.nowMs + GUEST_START_MS
  return actionSucceeded(`${guest.id} is starting`)
}

function cancelStart(world: World, cluster: Cluster, guest: Guest): LabActionResult {
  // A guest that `startall` has not reached has no task yet.
  if (guest.startsAtMs === undefined || guest.startsAtMs > world.nowMs + GUEST_START_MS)
    return actionRefused('not-possible-now', `${guest.id} is not starting`)
  completeGuestStart(world, cluster, guest, INTERRUPT_MESSAGE)
  return actionSucceeded(`the start of ${guest.id} is cancelled`)
}

function pauseVm(world: World, cluster: Cluster, guest: Guest): LabActionResult {
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (guest.type !== 'qemu' || !guest.running || !canRunGuests(node))
    return actionRefused('not-possible-now', `${guest.id} is not a running VM`)
  getGuestSystem(guest).haltReason ??= 'paused'
  addTask(world, cluster, { ...guestTask(guest, 'pause'), forMs: 0 })
  return actionSucceeded(`${guest.id} is paused`)
}

function setUsedMemory(world: World, cluster: Cluster, guest: Guest, usedMiB: number): LabActionResult {
  const usedBytes = usedMiB * 1024 ** 2
  if (usedBytes > guest.memoryBytes)
    return actionRefused('not-possible-now', `${guest.id} has less than ${usedMiB} MiB`)
  guest.usedMemoryBytes = usedBytes
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (guest.running && canRunGuests(node)) makeRoomFor(world, cluster, node, guest)
  return actionSucceeded(`${guest.id} uses ${usedMiB} MiB`)
}

/** A restore takes time, so the task that starts the guest afterwards has a later date (`create_vm` in PVE/API2/Qemu.pm). */
const RESTORE_MS = 5_000

function restoreCopy(
  world: World,
  cluster: Cluster,
  original: Guest,
  { to, vmid, name, unique, live }: Extract<GuestAction, { kind: 'guest-restore' }>,
): LabActionResult {
  const node = cluster.nodes.find((candidate) => candidate.name === to)
  if (!canRunGuests(node) || !node.quorate) return actionRefused('not-possible-now', `${to} is down or has no quorum`)
  if (cluster.guests.some((guest) => guest.vmid === vmid))
    return actionRefused('not-possible-now', `the VMID ${vmid} is in use`)
  if (live !== undefined && original.type !== 'qemu')
    return actionRefused('not-possible-now', `${original.id} is not a VM`)
  const seed = unique ? undefined : (original.seed ?? original.id)
  const identity = { id: `${original.type}/${vmid}`, vmid, name, seed }
  const storage = cluster.storages[0]?.name ?? original.storage
  const copy = { ...original, ...identity, node: to, storage, lock: undefined, system: undefined, snapshots: [] }
  copy.reboot = undefined
  haltGuest(world, copy)
  cluster.guests.push(copy)
  if (live === undefined) {
    addTask(world, cluster, { ...guestTask(copy, 'restore'), forMs: 0, startedAgoMs: RESTORE_MS })
    completeGuestStart(world, cluster, copy)
  } else beginLiveRestore(world, cluster, copy, live)
  return actionSucceeded(`${original.id} is restored as ${copy.id} on ${to}`)
}

/**
 * Resumes a frozen VM. In some run states, QEMU refuses to resume the VM until it has been reset
 * (`runstate_needs_reset`).
 */
export function resumeGuest(world: World, cluster: Cluster, guest: Guest): LabActionResult {
  if (!guest.running) return actionRefused('not-possible-now', `${guest.id} is not running`)
  const system = getGuestSystem(guest)
  if (system.haltReason === 'internal-error' || system.haltReason === 'guest-panicked') {
    const sentence = `VM ${guest.vmid} qmp command 'cont' failed - Resetting the Virtual Machine is required`
    return actionRefused('not-possible-now', sentence)
  }
  // QEMU repeats the failed write as soon as the VM runs.
  if (system.haltReason === 'io-error' && !canWriteDisk(world, cluster, guest))
    return actionSucceeded(`${guest.id} is frozen again, because storage ${guest.storage} still fails`)
  system.haltReason = undefined
  return actionSucceeded(`${guest.id} is running`)
}

function canWriteDisk(world: World, cluster: Cluster, guest: Guest): boolean {
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  const storage = cluster.storages.find(({ name }) => name === guest.storage)
  if (node === undefined || storage === undefined) return true
  const isPoolStopped = storage.type === 'lvmthin' && node.health.stoppedPools.has(THIN_POOL)
  return !storage.full && !isPoolStopped && isStorageActive(world, storage, node)
}

function simulateOomKill(world: World, cluster: Cluster, guest: Guest): LabActionResult {
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (!guest.running || !canRunGuests(node)) return actionRefused('not-possible-now', `${guest.id} is not running`)
  logOomKill(world, cluster, node, guest)
  return stopGuest(world, cluster, guest)
}

function backUpGuest(world: World, cluster: Cluster, guest: Guest, forMs: number): LabActionResult {
  if (guest.lock !== undefined) return actionRefused('not-possible-now', `${guest.id} is locked (${guest.lock})`)
  guest.lock = 'backup'
  const finalStatus = cluster.shouldFailBackups ? 'job errors' : 'OK'
  const lines = backupLogLines([guest], cluster.shouldFailBackups)
  addTask(world, cluster, { node: guest.node, type: 'vzdump', id: `${guest.vmid}`, forMs, finalStatus, lines })
  return actionSucceeded(`${guest.id} is being backed up`)
}

function migrateGuest(world: World, cluster: Cluster, guest: Guest, to: string): LabActionResult {
  const target = cluster.nodes.find(({ name }) => name === to)
  const source = cluster.nodes.find(({ name }) => name === guest.node)
  if (target === undefined) return actionRefused('no-such-host', `${to} is not a node of ${cluster.name}`)
  if (source === target || !canRunGuests(source) || !canRunGuests(target) || guest.lock !== undefined) {
    return actionRefused('not-possible-now', `${guest.id} cannot be migrated to ${to} now`)
  }
  const service = cluster.ha.services.find((candidate) => candidate.guest === guest.id)
  const type = service === undefined ? 'qmigrate' : 'hamigrate'
  addTask(world, cluster, { node: guest.node, type, id: `${guest.vmid}`, forMs: CRM_LOOP_INTERVAL_MS })
  if (service === undefined) {
    guest.node = to
    guest.migratedAtMs = world.nowMs
    return actionSucceeded(`${guest.id} is on ${to}`)
  }
  guest.lock = 'migrate'
  service.state = 'migrate'
  service.target = to
  service.sinceMs = world.nowMs
  return actionSucceeded(`${guest.id} is being migrated to ${to}`)
}
