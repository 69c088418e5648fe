import { describeFreeSpace } from '../../alert-catalog/worsening.ts'
import type { StorageModel } from '../../cluster/model-types.ts'
import { findBackupServer } from '../../cluster/server-storages.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { buildMetricSamples } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { storageAbsenceReason } from '../nodes/planned-downtime.ts'
import {
  findStoragesBySubject,
  isActiveOrRemoved,
  listStorageSeries,
  storageResolutionMessage,
  toStorageSubject,
  unreadBackupServerReason,
} from './storages.ts'

const STORAGE_USAGE_THRESHOLD: Threshold = {
  key: 'storageFull',
  unit: 'percent',
  default: 90,
  scope: ['storage', 'node'],
  description: 'PveStorageFull fires when storage usage exceeds this percentage.',
}

/** Returns the usage threshold of a storage in percent. Per-node overrides do not apply to a shared storage. */
function getUsageLimit({ storage, node, shared }: StorageModel, { threshold }: ClusterContext): number {
  return threshold(STORAGE_USAGE_THRESHOLD, shared ? { storage } : { storage, node })
}

/** A storage on an S3 datastore reports the size of the Backup Server's local cache, which is normally almost full. */
function isInS3({ storage, type }: StorageModel, { model, evidence }: ClusterContext): boolean {
  return type === 'pbs' && findBackupServer(storage, model, evidence.backupServers).datastore?.isInS3 === true
}

function computeUsedRatio(entry: StorageModel, context: ClusterContext): number | undefined {
  const { active, usedBytes, totalBytes } = entry
  return active === true && totalBytes > 0 && !isInS3(entry, context) ? usedBytes / totalBytes : undefined
}

/**
 * Returns the storages without duplicates. The model lists a shared storage once per node. This function keeps one of
 * those entries, preferably an active one.
 */
function distinctStorages({ model }: ClusterContext): readonly StorageModel[] {
  const storages = new Map<string, StorageModel>()
  for (const entry of model.storages) {
    if (storages.get(toStorageSubject(entry))?.active !== true) storages.set(toStorageSubject(entry), entry)
  }
  return [...storages.values()]
}

const storageFull: CheckAlert = {
  severity: 'warning',
  subjectKind: 'storage',
  description: 'A storage is more than 90 % full (`thresholds.storageFull`).',
  firstStep: 'Delete data that you no longer need, such as old snapshots and backups, or enlarge the storage.',
  forMs: 5 * MINUTE,
  keepFiringMs: 5 * MINUTE,
  summary: (subjectName, _labels, { isFull }) => `Storage ${subjectName} is ${isFull ? '' : 'nearly '}full`,
  findProblems: (context) =>
    distinctStorages(context).flatMap((entry) => {
      const ratio = computeUsedRatio(entry, context) ?? 0
      if (ratio <= getUsageLimit(entry, context) / 100) return []
      const name = entry.shared ? `Shared storage ${entry.storage}` : `Storage ${entry.storage} on ${entry.node}`
      return [
        {
          subject: toStorageSubject(entry),
          sentence: `${name} is ${Math.floor(ratio * 100)} % full.`,
          facts: describeFreeSpace(ratio),
          series: listStorageSeries(context.model, toStorageSubject(entry)),
          suppressedBy: unreadBackupServerReason(entry, context),
        },
      ]
    }),
  isKnown(context, subject) {
    // A storage that is disabled only while its server sleeps is still as full as it was.
    const isDisabled = findStoragesBySubject(context.model, subject).length === 0
    return isActiveOrRemoved(context.model, subject) && !(isDisabled && storageAbsenceReason(subject, context))
  },
  describeResolution(subject, context) {
    const [storage] = findStoragesBySubject(context.model, subject)
    if (storage !== undefined && isInS3(storage, context))
      return `Storage ${subject} is in S3. Only its local cache was nearly full, which is normal.`
    const limit = storage === undefined ? STORAGE_USAGE_THRESHOLD.default : getUsageLimit(storage, context)
    return storageResolutionMessage(`no longer over ${limit} % full`)(subject, context)
  },
}

export const storageSpace: Check = {
  name: 'storage-full',
  title: 'Storage',
  area: 'storage',
  sections: ['resources', 'storage'],
  thresholds: [STORAGE_USAGE_THRESHOLD],
  alerts: { PveStorageFull: storageFull },
  metrics: {
    proxmox_watchdog_cluster_storage_used_ratio: {
      help: 'Fraction of storage capacity in use, from 0 to 1.',
      labels: ['node', 'storage'],
      samples: (context) =>
        buildMetricSamples(context.model.storages, (entry) => [
          { node: entry.node, storage: entry.storage },
          computeUsedRatio(entry, context),
        ]),
    },
  },
  rows: (context) =>
    distinctStorages(context).map((entry) => {
      const ratio = computeUsedRatio(entry, context)
      const row = {
        subject: toStorageSubject(entry),
        name: entry.shared ? entry.storage : `${entry.storage} on ${entry.node}`,
      }
      const type = { label: 'Type', text: entry.type }
      const isExcused = () => isInS3(entry, context) || storageAbsenceReason(entry.storage, context) !== undefined
      if (ratio === undefined) return { ...row, state: isExcused() ? 'not-applicable' : 'unknown', values: [type] }
      return { ...row, values: [type, { label: 'Used', ratio }, { label: 'Size', bytes: entry.totalBytes }] }
    }),
}
