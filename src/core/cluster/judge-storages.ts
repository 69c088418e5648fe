import { readingOfNode, type TrustedReading, type ViewContext } from './believed.ts'
import type { StorageModel } from './model-types.ts'
import type { Resources, StorageRow, StorageStatus } from './types.ts'

export type StorageSources = {
  readonly asked: ViewContext
  readonly resources: TrustedReading<Resources> | undefined
  readonly isOnline: (node: string) => boolean
}

/** Builds the storages of each node from its own recent report, or else from the cluster's resource rows. */
export function buildStorageModels(sources: StorageSources): readonly StorageModel[] {
  const found = new Map<string, StorageModel>()
  for (const row of sources.resources?.value.storages ?? []) {
    found.set(`${row.node}/${row.storage}`, fromResourceRow(row, sources))
  }
  for (const view of Object.values(sources.asked.views.views)) {
    const reading = readingOfNode(sources.asked, view, 'storage')
    if (reading?.fresh !== true || !sources.isOnline(view.node)) continue
    for (const status of reading.value) {
      const key = `${view.node}/${status.storage}`
      if (status.enabled) found.set(key, fromNodeStatus(view.node, status, reading.ageMs, found.get(key)))
      else found.delete(key)
    }
  }
  return [...found.values()].sort((a, b) => (storageSortKey(a) < storageSortKey(b) ? -1 : 1))
}

const storageSortKey = ({ storage, node }: StorageModel) => `${storage}/${node}`

function fromResourceRow(row: StorageRow, { resources, isOnline }: StorageSources): StorageModel {
  const known = resources?.fresh === true && isOnline(row.node) && row.status !== 'unknown'
  return {
    storage: row.storage,
    node: row.node,
    type: row.pluginType,
    content: row.content,
    shared: row.shared,
    active: known ? row.status === 'available' : undefined,
    usedBytes: row.usedBytes,
    totalBytes: row.totalBytes,
    ageMs: resources?.ageMs ?? 0,
  }
}

/** Proxmox reports the size of an inactive storage as 0, so the last known size is kept. */
function fromNodeStatus(
  node: string,
  status: StorageStatus,
  ageMs: number,
  row: StorageModel | undefined,
): StorageModel {
  const { storage, type, content, shared, active, totalBytes } = status
  const sized = totalBytes > 0 || row === undefined ? status : row
  return {
    storage,
    node,
    type,
    content,
    shared,
    active,
    usedBytes: sized.usedBytes,
    totalBytes: sized.totalBytes,
    ageMs,
  }
}
