import type { StorageModel } from '../../cluster/model-types.ts'
import { classifyAbsence } from '../../cluster/storage-absences.ts'
import { listMountSources } from '../../cluster/storage-folders.ts'
import { clusterSettingsReading } from '../cluster/failover-readings.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, MINUTE } from '../frame/check.ts'
import { buildMetricSamples, isGuestListFresh } from '../frame/subjects.ts'
import { storageAbsenceReason } from '../nodes/planned-downtime.ts'
import {
  findStoragesBySubject,
  isActiveOrRemoved,
  listStorageSeries,
  storageResolutionMessage,
  unreadBackupServerReason,
} from './storages.ts'

const storageInactive: CheckAlert = {
  severity: 'critical',
  stake: 'protection',
  disruptiveIf: 'a guest may need the storage',
  subjectKind: 'storage',
  description: 'An enabled storage is inactive, although its node has been up for at least ten minutes.',
  firstStep: 'Run `pvesm status` on the node to see the error.',
  forMs: 2 * MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `Storage ${subjectName} is not active`,
  findProblems(context) {
    const { model } = context
    const findings = new Map<string, Finding>()
    const known = new Map(context.open('PveStorageInactive').map(({ subject, facts }) => [subject, facts]))
    for (const entry of model.storages) {
      if (entry.active !== false || storageAbsenceReason(entry.storage, context) !== undefined) continue
      const isInactiveEverywhere =
        entry.shared && findStoragesBySubject(model, entry.storage).every(({ active }) => active !== true)
      const subject = isInactiveEverywhere ? entry.storage : `${entry.node}/${entry.storage}`
      const sentence = isInactiveEverywhere
        ? describeSharedAbsence(entry.storage, context)
        : `Storage ${entry.storage} is inactive on ${entry.node}.`
      const affectedStorages = isInactiveEverywhere ? findStoragesBySubject(model, entry.storage) : [entry]
      findings.set(subject, {
        subject,
        sentence,
        facts: findings.get(subject)?.facts ?? {
          isDisruptive: isNeededByGuest(entry, context) ?? known.get(subject)?.isDisruptive ?? true,
        },
        series: listStorageSeries(model, subject),
        suppressedBy:
          unreadBackupServerReason(entry, context) ?? explainExpectedInactivity(entry, affectedStorages, context),
      })
    }
    return [...findings.values()]
  },
  isKnown: (context, subject) => isActiveOrRemoved(context.model, subject) || !!findAbsenceReason(subject, context),
  describeResolution: (subject, context) =>
    storageResolutionMessage(findAbsenceReason(subject, context) ?? 'active again')(subject, context),
}

function describeSharedAbsence(storage: string, { evidence }: ClusterContext): string {
  const sentence = `Shared storage ${storage} is inactive on every responding node.`
  const isInBackup = classifyAbsence(evidence.storageAbsences?.[storage]) === 'in-backup'
  return isInBackup
    ? `${sentence} It went away during a backup, which can fail or freeze its guest for that reason.`
    : sentence
}

/** Reports whether a guest has a disk, an ISO image or a folder on a storage. Returns undefined if that is not known. */
function isNeededByGuest({ storage, node, shared, type }: StorageModel, context: ClusterContext): boolean | undefined {
  if (type === 'pbs') return false
  const { model } = context
  const folders = context.listKnownValues(clusterSettingsReading)[0]?.value.folders
  const isOffline = (name: string) => model.nodes.some((each) => each.name === name && each.online === false)
  const answers = model.guests
    .filter((guest) => !guest.template && (shared || guest.node === node))
    .map(({ needs, hostPaths, node: guestNode }) => {
      // The guests of a spare node that is kept off may never be read.
      if (needs === undefined) return isOffline(guestNode) ? false : undefined
      if (needs.includes(storage) || hostPaths === undefined) return needs.includes(storage)
      return folders && listMountSources(hostPaths, guestNode, folders, () => true).some((on) => on.storage === storage)
    })
  if (answers.includes(true)) return true
  return answers.includes(undefined) || !isGuestListFresh(context) ? undefined : false
}

function findAbsenceReason(subject: string, context: ClusterContext): string | undefined {
  const storages = findStoragesBySubject(context.model, subject)
  return storages[0] && !storages.some(({ active }) => active)
    ? storageAbsenceReason(storages[0].storage, context)
    : undefined
}

/**
 * How long a storage may stay inactive after its node boots. A file server or a pool may become available later than
 * the node.
 */
const STORAGE_GRACE_S = 600

/** Explains why a storage is expected to be inactive: its node is in maintenance, shutting down or booting. */
function explainExpectedInactivity(
  { node, shared }: StorageModel,
  affectedStorages: readonly StorageModel[],
  { model: { nodes }, presence }: ClusterContext,
): string | undefined {
  const isStoppingOrBooting = (name: string): boolean =>
    presence(name).stop !== undefined ||
    (nodes.find((entry) => entry.name === name)?.uptimeS ?? STORAGE_GRACE_S) < STORAGE_GRACE_S
  if (affectedStorages.every((entry) => isStoppingOrBooting(entry.node)))
    return `${node} is shutting down or has just booted.`
  if (shared) return undefined
  const isInMaintenance = nodes.some(({ name, inMaintenance }) => name === node && inMaintenance)
  return isInMaintenance ? `${node} is in maintenance.` : presence(node).reason
}

export const storageAvailability: Check = {
  name: 'storage-inactive',
  title: 'Storage availability',
  area: 'storage',
  sections: ['resources', 'storage'],
  alerts: { PveStorageInactive: storageInactive },
  metrics: {
    proxmox_watchdog_cluster_storage_active: {
      help: 'Whether the storage can be used on the node; absent if unknown.',
      labels: ['node', 'storage'],
      samples: ({ model }) =>
        buildMetricSamples(model.storages, ({ node, storage, active }) => [{ node, storage }, active]),
    },
  },
}
