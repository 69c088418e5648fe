import { flag, number, type Row, row, rows, text } from '../../../core/loose.ts'
import type { StoredBackup } from '../../../core/patching/restore-point.ts'
import { failure } from '../../../core/result.ts'
import type { ApiOutcome, GuestLocation } from '../../../ports/cluster.ts'
import type { WritableRestorePoints } from '../../../ports/write-access.ts'
import type { ApiRequest } from '../api/request.ts'
import { waitForTask, write } from './actions.ts'
import type { ClusterClient } from './cluster-client.ts'

/** The timeout is long because taking a snapshot of a large qcow2 image on NFS takes minutes. */
const SNAPSHOT_TASK_TIMEOUT_MS = 1_800_000
/** The timeout for listing is multiplied by this factor, because a backup server reads the manifest of each backup. */
const LIST_TIMEOUT_FACTOR = 3

/**
 * Manages the snapshots of a guest and lists its backups. See PVE/API2/LXC/Snapshot.pm (pve-container 6.1.10),
 * PVE/API2/Qemu.pm (qemu-server 9.2.6) and PVE/API2/Storage/Content.pm (pve-storage 9.1).
 */
export function restorePoints(
  cluster: ClusterClient,
  { type, vmid, node }: GuestLocation,
  signal?: AbortSignal,
): WritableRestorePoints {
  const base = `/nodes/{node}/${type}/{vmid}/snapshot`
  const list = async (path: string, params: ApiRequest['params']): Promise<ApiOutcome<readonly Row[]>> => {
    const outcome = await cluster.ask('read', node, (endpoint) =>
      endpoint.call(
        { method: 'GET', path, params: { node, ...params } },
        { section: 'action', timeoutFactor: LIST_TIMEOUT_FACTOR, signal },
      ),
    )
    if (!outcome.ok) return outcome
    const value = rows(outcome.value.data)
    return value === undefined
      ? failure('malformed-answer', `The response to GET ${path} is not a list.`)
      : { ok: true, value }
  }
  const task = async (method: 'POST' | 'DELETE', path: string, params: ApiRequest['params']) => {
    const begun = await write(cluster, node, { method, path, params: { node, vmid, ...params } }, signal)
    return begun.ok ? waitForTask(cluster, String(begun.value), SNAPSHOT_TASK_TIMEOUT_MS, signal) : begun
  }
  return {
    take: (snapname, description) => task('POST', base, { snapname, description }),
    remove: (snapname) => task('DELETE', `${base}/{snapname}`, { snapname }),
    rollBack: (snapname) => task('POST', `${base}/{snapname}/rollback`, { snapname, start: true }),
    async snapshots() {
      const found = await list(base, { vmid })
      if (!found.ok) return found
      return {
        ok: true,
        value: found.value.map((each) => ({ name: text(each.name), description: text(each.description) })),
      }
    },
    async backups() {
      const storages = await list('/nodes/{node}/storage', { content: 'backup' })
      if (!storages.ok) return storages
      const value: StoredBackup[] = []
      let failed: ApiOutcome<never> | undefined
      for (const { storage } of storages.value.filter(({ active }) => flag(active))) {
        const found = await list('/nodes/{node}/storage/{storage}/content', {
          storage: text(storage),
          content: 'backup',
          vmid,
        })
        // Backups are filtered by guest type, because a container may have reused the ID of a VM.
        if (found.ok) value.push(...found.value.filter(({ subtype }) => (subtype ?? type) === type).map(backupOf))
        else failed ??= found
      }
      return value.length === 0 && failed !== undefined ? failed : { ok: true, value }
    },
  }
}

function backupOf({ volid, ctime, verification }: Row): StoredBackup {
  return { volume: text(volid), createdS: number(ctime), verified: row(verification)?.state === 'ok' }
}
