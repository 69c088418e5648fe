import type { GuestForUpdate, NodeForUpdate, Volume } from '../state/features/update-observation.ts'

const COPYABLE_STORAGE_TYPES = ['dir', 'btrfs', 'zfspool', 'lvmthin', 'lvm']
/** The storage types that can transfer a volume together with its snapshots. Only these types support replication. */
const SNAPSHOT_STORAGE_TYPES = ['zfspool', 'btrfs']

/**
 * Returns why this volume prevents a running guest from migrating at all, or undefined if it does not. Proxmox's
 * migration precheck reports none of these problems. For a container, Proxmox detects most of them only after it has
 * shut the container down.
 *
 * The rules come from `prepare` and `scan_local_volumes` in PVE/QemuMigrate.pm, and from `prepare` and `phase1` in
 * PVE/LXC/Migrate.pm.
 */
export function findVolumeMigrationBlocker(
  guest: GuestForUpdate,
  volume: Volume,
  source: NodeForUpdate,
): string | undefined {
  const { id, storage } = volume
  const found = source.storages.find((candidate) => candidate.storage === storage)
  if (found === undefined) return undefined
  const { type = '', content = '', shared } = found
  if (content !== '' && !content.split(',').includes(volume.content)) {
    return `storage ${storage} does not allow the content type ${volume.content}, which ${id} needs`
  }
  if (shared || volume.content === 'iso') return undefined
  const [kind, vmid] = guest.guest.split('/')
  const name = id.slice(storage.length + 1)
  const base = /(base(?:vol)?-\d+-[^/]*)\//.exec(name)?.[1]
  if (base !== undefined) return `its local disk ${id} is a linked clone of ${base}`
  // Extract the ID of the guest that owns the volume. It is the folder name on a directory storage, and part of the
  // volume name on other storages.
  const owner = /^(?:(?:vm|base|subvol|basevol)-)?(\d+)[-/]/.exec(name)?.[1]
  if (owner !== undefined && owner !== vmid) return `its local disk ${id} belongs to guest ${owner}`
  if (type !== '' && !COPYABLE_STORAGE_TYPES.includes(type))
    return `Proxmox cannot copy ${id} from a local storage of type ${type}`
  if (!volume.hasSnapshot) return undefined
  const canSendSnapshots = SNAPSHOT_STORAGE_TYPES.includes(type)
  if (kind === 'lxc') {
    return canSendSnapshots
      ? undefined
      : `its local disk ${id} has a snapshot, which Proxmox can move only on ZFS or Btrfs`
  }
  if (canSendSnapshots && volume.replicates && guest.replicatedTo.length > 0) return undefined
  return `its local disk ${id} has a snapshot and is not replicated, so Proxmox cannot migrate it live`
}
