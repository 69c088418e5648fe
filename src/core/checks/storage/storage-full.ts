import type { StorageModel } from '../../cluster/model-types.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { samplesOf } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import {
  isActiveOrRemoved,
  seriesOfStorage,
  storageResolutionMessage,
  storageSubjectOf,
  storagesOfSubject,
} from './storages.ts'

const STORAGE_FULL: Threshold = {
  key: 'storageFull',
  unit: 'percent',
  default: 90,
  per: ['storage', 'node'],
  describe: 'PveStorageFull fires when storage usage exceeds this percentage.',
}

/** A shared storage has one limit for all nodes. */
function limitOf({ storage, node, shared }: StorageModel, { threshold }: ClusterContext): number {
  return threshold(STORAGE_FULL, shared ? { storage } : { storage, node })
}

function usedRatioOf({ active, usedBytes, totalBytes }: StorageModel): number | undefined {
  return active === true && totalBytes > 0 ? usedBytes / totalBytes : undefined
}

/**
 * Returns the storages without duplicates. For a shared storage, it prefers the entry of a node on which the storage is
 * active.
 */
function distinctStorages({ model }: ClusterContext): readonly StorageModel[] {
  const storages = new Map<string, StorageModel>()
  for (const each of model.storages) {
    if (storages.get(storageSubjectOf(each))?.active !== true) storages.set(storageSubjectOf(each), each)
  }
  return [...storages.values()]
}

const storageFull: CheckAlert = {
  severity: 'warning',
  about: 'storage',
  means: 'A storage is more than 90 % full (`thresholds.storageFull`).',
  firstStep: 'Delete data that you no longer need, such as old snapshots and backups, or enlarge the storage.',
  forMs: 5 * MINUTE,
  keepFiringMs: 5 * MINUTE,
  summary: (what) => `Storage ${what} is nearly full`,
  failing: (context) =>
    distinctStorages(context).flatMap((each) => {
      const ratio = usedRatioOf(each) ?? 0
      if (ratio <= limitOf(each, context) / 100) return []
      const name = each.shared ? `Shared storage ${each.storage}` : `Storage ${each.storage} on ${each.node}`
      return [
        {
          subject: storageSubjectOf(each),
          sentence: `${name} is ${Math.floor(ratio * 100)} % full.`,
          series: seriesOfStorage(context.model, storageSubjectOf(each)),
        },
      ]
    }),
  isKnown: ({ model }, subject) => isActiveOrRemoved(model, subject),
  resolution(subject, context) {
    const [storage] = storagesOfSubject(context.model, subject)
    const limit = storage === undefined ? STORAGE_FULL.default : limitOf(storage, context)
    return storageResolutionMessage(`no longer over ${limit} % full`)(subject, context)
  },
}

export const storageSpace: Check = {
  name: 'storage-full',
  title: 'Storage',
  area: 'storage',
  sections: ['resources', 'storage'],
  thresholds: [STORAGE_FULL],
  alerts: { PveStorageFull: storageFull },
  metrics: {
    proxmox_watchdog_cluster_storage_used_ratio: {
      help: 'Fraction of storage capacity in use, from 0 to 1.',
      labels: ['node', 'storage'],
      samples: ({ model }) =>
        samplesOf(model.storages, (each) => [{ node: each.node, storage: each.storage }, usedRatioOf(each)]),
    },
  },
  rows: (context) =>
    distinctStorages(context).map((each) => {
      const ratio = usedRatioOf(each)
      const row = {
        subject: storageSubjectOf(each),
        name: each.shared ? each.storage : `${each.storage} on ${each.node}`,
      }
      const type = { label: 'Type', text: each.type }
      if (ratio === undefined) return { ...row, state: 'unknown', values: [type] }
      return { ...row, values: [type, { label: 'Used', ratio }, { label: 'Size', bytes: each.totalBytes }] }
    }),
}
