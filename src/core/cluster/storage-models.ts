import { isStanding } from './last-answers.ts'
import type { StorageModel } from './model-types.ts'
import { listNodeReadings, type TrustedReading, type TrustedViewContext } from './trusted-readings.ts'
import type { Resources, StorageRow, StorageStatus } from './types.ts'

export type StorageModelInputs = {
  readonly viewContext: TrustedViewContext
  readonly resources: TrustedReading<Resources> | undefined
  readonly isOnline: (node: string) => boolean
}

/**
 * Builds a model of each storage on each node. The data comes from the node's own storage status. If that status is not
 * fresh, the cluster resource list is used instead.
 */
export function buildStorageModels(sources: StorageModelInputs): readonly StorageModel[] {
  const modelsByKey = new Map<string, StorageModel>()
  for (const row of sources.resources?.value.storages ?? []) {
    modelsByKey.set(`${row.node}/${row.storage}`, storageModelFromResourceRow(row, sources))
  }
  for (const { node, fresh, ageMs, value } of listNodeReadings(sources.viewContext, 'storage')) {
    const isCurrent = fresh && sources.isOnline(node)
    if (!isCurrent && !isStanding('storage', ageMs, sources.viewContext.pollMs)) continue
    for (const status of value) {
      const key = `${node}/${status.storage}`
      const row = modelsByKey.get(key)
      if (!isCurrent) {
        if (row !== undefined && row.active === undefined) modelsByKey.set(key, { ...row, lastActive: status.active })
      } else if (status.enabled) modelsByKey.set(key, storageModelFromNodeStatus(node, status, ageMs, row))
      else modelsByKey.delete(key)
    }
  }
  return [...modelsByKey.values()].sort((a, b) => (storageSortKey(a) < storageSortKey(b) ? -1 : 1))
}

const storageSortKey = ({ storage, node }: StorageModel) => `${storage}/${node}`

function storageModelFromResourceRow(row: StorageRow, { resources, isOnline }: StorageModelInputs): StorageModel {
  const isStatusKnown = resources?.fresh === true && isOnline(row.node) && row.status !== 'unknown'
  return {
    storage: row.storage,
    node: row.node,
    type: row.pluginType,
    content: row.content,
    shared: row.shared,
    active: isStatusKnown ? row.status === 'available' : undefined,
    usedBytes: row.usedBytes,
    totalBytes: row.totalBytes,
    ageMs: resources?.ageMs ?? 0,
  }
}

/**
 * Builds a storage model from the status that a node reports. `row` is the storage's entry in the cluster resource
 * list. It provides the size of an inactive storage, because the node reports that size as 0.
 */
function storageModelFromNodeStatus(
  node: string,
  status: StorageStatus,
  ageMs: number,
  row: StorageModel | undefined,
): StorageModel {
  const { storage, type, content, shared, active, totalBytes } = status
  const sizeSource = totalBytes > 0 || row === undefined ? status : row
  return {
    storage,
    node,
    type,
    content,
    shared,
    active,
    isFromNode: true,
    usedBytes: sizeSource.usedBytes,
    totalBytes: sizeSource.totalBytes,
    ageMs,
  }
}
