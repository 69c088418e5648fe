import { startGuest, stopGuest } from '../../world/cluster/act-on-guest.ts'
import { guestLockedMessage } from '../../world/cluster/guest-options.ts'
import { isStorageActive } from '../../world/cluster/storage.ts'
import type { Guest } from '../../world/index.ts'
import type { ApiCall, RouteHandler } from './api-call.ts'
import { hasPrivilege } from './auth.ts'
import { requireLocalGuest } from './guest-handlers.ts'
import { PveHttpError } from './http-error.ts'
import { startTask } from './power-handlers.ts'

// These handlers follow PVE/API2/LXC/Snapshot.pm of pve-container 6.1.10, PVE/API2/Qemu.pm of qemu-server 9.2.6, and
// PVE/AbstractConfig.pm.

type GuestType = Guest['type']

const SNAPSHOT_STORAGE_TYPES = ['zfspool', 'lvmthin', 'rbd', 'btrfs']
/** File-based storage types. They can snapshot VMs (qcow2 images) but not containers (raw images). */
const FILE_STORAGE_TYPES = ['dir', 'nfs', 'cifs']

export const listSnapshots =
  (type: GuestType): RouteHandler =>
  (call) => {
    const { guest } = requireLocalGuest(call, type)
    const snapshotRows = guest.snapshots.map(({ name, description, atMs }) => ({
      name,
      // Proxmox returns the description with a trailing newline, because it is stored as comment lines in the guest's
      // configuration file.
      description: `${description}\n`,
      snaptime: call.wallClock.toUnixSeconds(atMs),
    }))
    return [
      ...snapshotRows.reverse(),
      { name: 'current', description: 'You are here!', running: Number(guest.running) },
    ]
  }

export const takeSnapshot =
  (type: GuestType): RouteHandler =>
  (call) =>
    runSnapshotTask(call, type, 'snapshot', (guest, name) => {
      const storage = call.cluster.storages.find((candidate) => candidate.name === guest.storage)
      const supportedTypes =
        type === 'qemu' ? [...SNAPSHOT_STORAGE_TYPES, ...FILE_STORAGE_TYPES] : SNAPSHOT_STORAGE_TYPES
      if (hasSnapshot(guest, name)) return `snapshot name '${name}' already used`
      if (storage === undefined || !supportedTypes.includes(storage.type)) return 'snapshot feature is not available'
      if (storage.full) return 'out of space'
      guest.snapshots.push({ name, description: call.parameters.description ?? '', atMs: call.world.nowMs })
      return 'OK'
    })

export const deleteSnapshot =
  (type: GuestType): RouteHandler =>
  (call) =>
    runSnapshotTask(call, type, 'delsnapshot', (guest, name) => {
      if (!hasSnapshot(guest, name)) return `snapshot '${name}' does not exist`
      guest.snapshots = guest.snapshots.filter((snapshot) => snapshot.name !== name)
      return 'OK'
    })

/**
 * Rolls a guest back to a snapshot. The guest is stopped, and is started again only if the `start` parameter is set.
 */
export const rollBackSnapshot =
  (type: GuestType): RouteHandler =>
  (call) => {
    const { world, cluster, caller, parameters } = call
    const shouldStart = parameters.start === '1'
    const path = `/vms/${parameters.vmid}`
    if (shouldStart && type === 'qemu' && !hasPrivilege(caller, path, 'VM.PowerMgmt')) {
      throw new PveHttpError(403, `Permission check failed (${path}, VM.PowerMgmt)`)
    }
    return runSnapshotTask(call, type, 'rollback', (guest, name) => {
      if (!hasSnapshot(guest, name)) return `snapshot '${name}' does not exist`
      if (guest.running) stopGuest(world, cluster, guest)
      if (shouldStart) startGuest(world, cluster, guest)
      return 'OK'
    })
  }

const hasSnapshot = (guest: Guest, name: string) => guest.snapshots.some((snapshot) => snapshot.name === name)

/**
 * Runs `work` as a task. The request succeeds even if the work fails; only the task's exit status shows the failure.
 */
function runSnapshotTask(
  call: ApiCall,
  type: GuestType,
  verb: string,
  work: (guest: Guest, name: string) => string,
): string {
  const { guest } = requireLocalGuest(call, type)
  const lockError = guest.lock === undefined ? undefined : guestLockedMessage(guest)
  const error = call.node.quorate ? lockError : 'cluster not ready - no quorum?'
  const status = error ?? work(guest, call.parameters.snapname ?? '')
  return startTask(call, `${type === 'qemu' ? 'qm' : 'vz'}${verb}`, `${guest.vmid}`, 0, status)
}

/**
 * Lists backups, silently omitting those that the caller may not access (`check_volume_access` of pve-storage 9.1.7).
 */
export const listStorageContent: RouteHandler = ({ world, cluster, node, caller, parameters, wallClock }) => {
  const storage = cluster.storages.find(({ name }) => name === parameters.storage)
  if (storage === undefined) throw new PveHttpError(500, `storage '${parameters.storage}' does not exist`)
  if (!isStorageActive(world, storage, node)) throw new PveHttpError(500, `storage '${storage.name}' is not online`)
  if ((parameters.content ?? 'backup') !== 'backup') return []
  const path = `/storage/${storage.name}`
  const canAccessBackups = ({ vmid }: Guest) =>
    hasPrivilege(caller, path, 'Datastore.Allocate') ||
    (hasPrivilege(caller, path, 'Datastore.AllocateSpace') && hasPrivilege(caller, `/vms/${vmid}`, 'VM.Backup'))
  const guests = cluster.guests.filter(
    (guest) => canAccessBackups(guest) && Number(parameters.vmid ?? guest.vmid) === guest.vmid,
  )
  return guests.flatMap(({ vmid, type, backups }) =>
    backups
      .filter((backup) => backup.storage === storage.name)
      .map(({ ageMs, verification }) => {
        const ctime = wallClock.toUnixSeconds(0) - Math.round(ageMs / 1000)
        const kind = type === 'qemu' ? 'vm' : 'ct'
        const volid = `${storage.name}:backup/${kind}/${vmid}/${new Date(ctime * 1000).toISOString().slice(0, 19)}Z`
        const verificationStatus = verification && {
          state: verification,
          upid: 'UPID:pbs:1:1:1:1:verificationjob:lab:root@pam:',
        }
        return {
          volid,
          vmid,
          ctime,
          content: 'backup',
          format: `pbs-${kind}`,
          subtype: type,
          size: 2 ** 30,
          verification: verificationStatus,
        }
      }),
  )
}
