import { startGuest, stopGuest } from '../../world/cluster/act-on-guest.ts'
import { lockedWords } from '../../world/cluster/guests.ts'
import { storageActive } from '../../world/cluster/storage.ts'
import type { Guest } from '../../world/index.ts'
import { may } from './access.ts'
import type { Answer, Call } from './call.ts'
import { guestHere } from './guest-answers.ts'
import { begin } from './power-answers.ts'
import { Refusal } from './refusal.ts'

// These handlers follow PVE/API2/LXC/Snapshot.pm of pve-container 6.1.10, PVE/API2/Qemu.pm of qemu-server 9.2.6, and
// PVE/AbstractConfig.pm.

type Kind = Guest['type']

const WITH_SNAPSHOTS = ['zfspool', 'lvmthin', 'rbd', 'btrfs']
/** On these storage types, VMs have qcow2 images. Containers have raw images, which cannot be snapshotted. */
const WITH_FILES = ['dir', 'nfs', 'cifs']

export const listSnapshots =
  (type: Kind): Answer =>
  (call) => {
    const { guest } = guestHere(call, type)
    const taken = guest.snapshots.map(({ name, description, atMs }) => ({
      name,
      // Proxmox stores the description as comment lines in the configuration, which adds a newline.
      description: `${description}\n`,
      snaptime: call.wall.s(atMs),
    }))
    return [...taken.reverse(), { name: 'current', description: 'You are here!', running: Number(guest.running) }]
  }

export const takeSnapshot =
  (type: Kind): Answer =>
  (call) =>
    worker(call, type, 'snapshot', (guest, name) => {
      const storage = call.cluster.storages.find((each) => each.name === guest.storage)
      const able = type === 'qemu' ? [...WITH_SNAPSHOTS, ...WITH_FILES] : WITH_SNAPSHOTS
      if (has(guest, name)) return `snapshot name '${name}' already used`
      if (storage === undefined || !able.includes(storage.type)) return 'snapshot feature is not available'
      if (storage.full) return 'out of space'
      guest.snapshots.push({ name, description: call.parameters.description ?? '', atMs: call.world.nowMs })
      return 'OK'
    })

export const deleteSnapshot =
  (type: Kind): Answer =>
  (call) =>
    worker(call, type, 'delsnapshot', (guest, name) => {
      if (!has(guest, name)) return `snapshot '${name}' does not exist`
      guest.snapshots = guest.snapshots.filter((each) => each.name !== name)
      return 'OK'
    })

/** Rolls back to a snapshot. This stops the guest, and it stays stopped unless `start` is set. */
export const rollBack =
  (type: Kind): Answer =>
  (call) => {
    const { world, cluster, caller, parameters } = call
    const starts = parameters.start === '1'
    const path = `/vms/${parameters.vmid}`
    if (starts && type === 'qemu' && !may(caller, path, 'VM.PowerMgmt')) {
      throw new Refusal(403, `Permission check failed (${path}, VM.PowerMgmt)`)
    }
    return worker(call, type, 'rollback', (guest, name) => {
      if (!has(guest, name)) return `snapshot '${name}' does not exist`
      if (guest.running) stopGuest(world, cluster, guest)
      if (starts) startGuest(world, cluster, guest)
      return 'OK'
    })
  }

const has = (guest: Guest, name: string) => guest.snapshots.some((each) => each.name === name)

/**
 * Runs `work` as a task. The request succeeds even if the work fails; only the task's exit status shows the failure.
 */
function worker(call: Call, type: Kind, verb: string, work: (guest: Guest, name: string) => string): string {
  const { guest } = guestHere(call, type)
  const locked = guest.lock === undefined ? undefined : lockedWords(guest)
  const trouble = call.node.quorate ? locked : 'cluster not ready - no quorum?'
  const status = trouble ?? work(guest, call.parameters.snapname ?? '')
  return begin(call, `${type === 'qemu' ? 'qm' : 'vz'}${verb}`, `${guest.vmid}`, 0, status)
}

/**
 * Lists backups, silently omitting those that the caller may not access (`check_volume_access` of pve-storage 9.1.7).
 */
export const storageContent: Answer = ({ world, cluster, node, caller, parameters, wall }) => {
  const storage = cluster.storages.find(({ name }) => name === parameters.storage)
  if (storage === undefined) throw new Refusal(500, `storage '${parameters.storage}' does not exist`)
  if (!storageActive(world, storage, node)) throw new Refusal(500, `storage '${storage.name}' is not online`)
  if ((parameters.content ?? 'backup') !== 'backup') return []
  const path = `/storage/${storage.name}`
  const sees = ({ vmid }: Guest) =>
    may(caller, path, 'Datastore.Allocate') ||
    (may(caller, path, 'Datastore.AllocateSpace') && may(caller, `/vms/${vmid}`, 'VM.Backup'))
  const guests = cluster.guests.filter((guest) => sees(guest) && Number(parameters.vmid ?? guest.vmid) === guest.vmid)
  return guests.flatMap(({ vmid, type, backups }) =>
    backups
      .filter((backup) => backup.storage === storage.name)
      .map(({ ageMs, verification }) => {
        const ctime = wall.s(0) - Math.round(ageMs / 1000)
        const kind = type === 'qemu' ? 'vm' : 'ct'
        const volid = `${storage.name}:backup/${kind}/${vmid}/${new Date(ctime * 1000).toISOString().slice(0, 19)}Z`
        const verified = verification && { state: verification, upid: 'UPID:pbs:1:1:1:1:verificationjob:lab:root@pam:' }
        return {
          volid,
          vmid,
          ctime,
          content: 'backup',
          format: `pbs-${kind}`,
          subtype: type,
          size: 2 ** 30,
          verification: verified,
        }
      }),
  )
}
