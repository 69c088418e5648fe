import { asBoolean, asRow, asRows, asText, numberOrZero, type Row } from '../../../core/lenient-parse.ts'
import type { StoredBackup } from '../../../core/patching/restore-point.ts'
import { failure } from '../../../core/result.ts'
import type { ApiOutcome, GuestLocation } from '../../../ports/cluster.ts'
import type { WritableRestorePoints } from '../../../ports/write-access.ts'
import type { ApiRequest } from '../api/request.ts'
import { sendWriteRequest, waitForTask } from './actions.ts'
import type { ClusterClient } from './cluster-client.ts'

/** The timeout is long because taking a snapshot of a large qcow2 image on NFS takes minutes. */
const SNAPSHOT_TASK_TIMEOUT_MS = 1_800_000
/**
 * The timeout multiplier for list requests. Listing backups is slow, because a backup server reads the manifest of each
 * backup.
 */
const LIST_TIMEOUT_FACTOR = 3

/**
 * Manages the snapshots of a guest and lists its backups. See PVE/API2/LXC/Snapshot.pm (pve-container 6.1.10),
 * PVE/API2/Qemu.pm (qemu-server 9.2.6) and PVE/API2/Storage/Content.pm (pve-storage 9.1).
 */
export function createRestorePointApi(
  cluster: ClusterClient,
  { type, vmid, node }: GuestLocation,
  signal?: AbortSignal,
): WritableRestorePoints {
  const basePath = `/nodes/{node}/${type}/{vmid}/snapshot`
  const list = async (path: string, params: ApiRequest['params']): Promise<ApiOutcome<readonly Row[]>> => {
    const outcome = await cluster.request('read', node, (endpoint) =>
      endpoint.call(
        { method: 'GET', path, params: { node, ...params } },
        { section: 'action', timeoutFactor: LIST_TIMEOUT_FACTOR, signal },
      ),
    )
    if (!outcome.ok) return outcome
    const value = asRows(outcome.value.data)
    return value === undefined
      ? failure('malformed-answer', `The response to GET ${path} is not a list.`)
      : { ok: true, value }
  }
  const runTask = async (method: 'POST' | 'DELETE', path: string, params: ApiRequest['params']) => {
    const startResult = await sendWriteRequest(
      cluster,
      node,
      { method, path, params: { node, vmid, ...params } },
      signal,
    )
    return startResult.ok
      ? waitForTask(cluster, String(startResult.value), SNAPSHOT_TASK_TIMEOUT_MS, signal)
      : startResult
  }
  return {
    createSnapshot: (snapname, description) => runTask('POST', basePath, { snapname, description }),
    remove: (snapname) => runTask('DELETE', `${basePath}/{snapname}`, { snapname }),
    rollBack: (snapname) => runTask('POST', `${basePath}/{snapname}/rollback`, { snapname, start: true }),
    async snapshots() {
      const found = await list(basePath, { vmid })
      if (!found.ok) return found
      return {
        ok: true,
        value: found.value.map((snapshot) => ({
          name: asText(snapshot.name),
          description: asText(snapshot.description),
        })),
      }
    },
    async backups() {
      const storages = await list('/nodes/{node}/storage', { content: 'backup' })
      if (!storages.ok) return storages
      const value: StoredBackup[] = []
      let firstFailure: ApiOutcome<never> | undefined
      for (const { storage } of storages.value.filter(({ active }) => asBoolean(active))) {
        const found = await list('/nodes/{node}/storage/{storage}/content', {
          storage: asText(storage),
          content: 'backup',
          vmid,
        })
        // Backups are filtered by guest type, because a container may have reused the ID of a VM.
        if (found.ok)
          value.push(...found.value.filter(({ subtype }) => (subtype ?? type) === type).map(parseStoredBackup))
        else firstFailure ??= found
      }
      return value.length === 0 && firstFailure !== undefined ? firstFailure : { ok: true, value }
    },
  }
}

function parseStoredBackup({ volid, ctime, verification }: Row): StoredBackup {
  return { volume: asText(volid), createdS: numberOrZero(ctime), verified: asRow(verification)?.state === 'ok' }
}
