import type { GuestModel } from '../cluster/model-types.ts'
import { shellQuote } from '../escape.ts'
import { formatDurationText } from '../format.ts'
import type { Result } from '../result.ts'
import type { Instant } from '../time.ts'

export type GuestSnapshot = { readonly name: string; readonly description: string }
/** A backup of a guest. Only backups on a Proxmox Backup Server can be verified. */
export type StoredBackup = { readonly volume: string; readonly createdS: number; readonly verified: boolean }

export const SNAPSHOT_DESCRIPTION = 'Taken by proxmox-watchdog before patching; removed after a successful run.'

/** Returns a name such as `patching-20260301-030000`. It uses UTC, so that the names sort by age. */
export function snapshotName(isoTime: string): string {
  return `patching-${isoTime.slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-')}`
}

/**
 * Returns the names of the snapshots that were taken before patching, oldest first. Snapshots with an edited
 * description are excluded, so a user can keep a snapshot by editing its description.
 */
export function patchingSnapshotNames(snapshots: readonly GuestSnapshot[]): string[] {
  return snapshots
    .filter(
      ({ name, description }) => /^patching-\d{8}-\d{6}$/.test(name) && description.trim() === SNAPSHOT_DESCRIPTION,
    )
    .map(({ name }) => name)
    .sort()
}

/** Returns the newest backup that is verified and recent enough, or explains why there is none. */
export function findUsableBackup(
  backups: readonly StoredBackup[],
  maxAgeMs: number,
  now: Instant,
): Result<{ volume: string }> {
  if (backups.length === 0) {
    return {
      ok: false,
      sentence: 'No backups were found (the API token needs VM.Backup and Datastore.AllocateSpace to list backups).',
    }
  }
  const [newest] = backups.filter(({ verified }) => verified).sort((a, b) => b.createdS - a.createdS)
  if (newest === undefined)
    return { ok: false, sentence: 'None of its backups has been verified by Proxmox Backup Server.' }
  const ageMs = now.wallMs - newest.createdS * 1000
  if (ageMs <= maxAgeMs) return { ok: true, volume: newest.volume }
  return {
    ok: false,
    sentence: `Its newest verified backup is ${formatDurationText(ageMs)} old, and the limit is ${formatDurationText(maxAgeMs)}.`,
  }
}

/**
 * Returns a command line that stops a guest, waits until it has stopped, and then runs `command`. For an HA guest,
 * `qm stop` and `pct stop` only queue a request and return at once.
 */
function withGuestStopped({ type, vmid }: GuestModel, command: string): string {
  if (type === 'qemu') return `qm stop ${vmid} && qm wait ${vmid} && ${command}`
  // pct has no `wait`. `pct stop` fails if the container is already stopped, so `command` runs even after a failure.
  return `pct stop ${vmid} && while pct status ${vmid} | grep -q running; do sleep 1; done; ${command}`
}

/**
 * Returns the rollback command, to be run as root on the guest's node. A rollback stops the guest without telling HA,
 * which then tries to start the locked guest and gives up on it after about a minute. An HA guest is therefore stopped
 * first. Other guests are not, so that they keep running if Proxmox refuses the rollback.
 */
export function rollbackCommand(guest: GuestModel, snapshot: string): string {
  const rollback = `${guest.type === 'lxc' ? 'pct' : 'qm'} rollback ${guest.vmid} ${snapshot} --start 1`
  return guest.ha === undefined ? rollback : withGuestStopped(guest, rollback)
}

/** Returns the restore command, to be run as root on the guest's node. Without `--storage`, pct restores to `local`. */
export function restoreCommand(guest: GuestModel, volume: string): string {
  const { type, vmid, needs } = guest
  const archive = /^[\w./:-]+$/.test(volume) ? volume : shellQuote(volume)
  if (type === 'qemu') return withGuestStopped(guest, `qmrestore ${archive} ${vmid} --force 1 && qm start ${vmid}`)
  const storage = needs?.length === 1 ? needs[0] : 'STORAGE'
  return withGuestStopped(guest, `pct restore ${vmid} ${archive} --force 1 --storage ${storage} && pct start ${vmid}`)
}
