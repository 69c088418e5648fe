import type { StorageModel } from '../../cluster/model-types.ts'
import { isOnServer } from '../../cluster/server-storages.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, MINUTE } from '../frame/check.ts'
import { samplesOf } from '../frame/subjects.ts'
import { isActiveOrRemoved, seriesOfStorage, storageResolutionMessage, storagesOfSubject } from './storages.ts'

const storageInactive: CheckAlert = {
  severity: 'critical',
  about: 'storage',
  means: 'An enabled storage is inactive, although its node has been up for at least ten minutes.',
  firstStep: 'Run pvesm status on the node to see the error.',
  forMs: 2 * MINUTE,
  keepFiringMs: MINUTE,
  expectedInPowerFailure: true,
  summary: (what) => `Storage ${what} is not active`,
  failing(context) {
    const { model } = context
    const held = new Map<string, Finding>()
    for (const each of model.storages) {
      if (each.active !== false || mayBeOff(each, context)) continue
      const everywhere = each.shared && storagesOfSubject(model, each.storage).every(({ active }) => active !== true)
      const subject = everywhere ? each.storage : `${each.node}/${each.storage}`
      const sentence = everywhere
        ? `Shared storage ${each.storage} is inactive on every responding node.`
        : `Storage ${each.storage} is inactive on ${each.node}.`
      const those = everywhere ? storagesOfSubject(model, each.storage) : [each]
      held.set(subject, {
        subject,
        sentence,
        series: seriesOfStorage(model, subject),
        suppressedBy: suppressionReason(each, those, context),
      })
    }
    return [...held.values()]
  },
  isKnown: (context, subject) => isActiveOrRemoved(context.model, subject) || isExempt(subject, context),
  resolution: (subject, context) =>
    storageResolutionMessage(
      isExempt(subject, context) ? 'on a Backup Server that is allowed to be offline' : 'active again',
    )(subject, context),
}

/** Reports whether the storage is on a Backup Server that is configured with `mayBeOff`. */
function mayBeOff({ storage }: StorageModel, { model, clues }: ClusterContext): boolean {
  const place = model.backups?.value.serverStorages?.find((each) => each.storage === storage)
  return place !== undefined && clues.serversThatMayBeOff?.some((server) => isOnServer(place, server)) === true
}

function isExempt(subject: string, context: ClusterContext): boolean {
  return storagesOfSubject(context.model, subject).some((each) => mayBeOff(each, context))
}

/**
 * How long a storage may stay inactive after its node boots, because a file server or a pool may come up later than the
 * node.
 */
const STORAGE_GRACE_S = 600

/** Explains why a storage is expected to be inactive: its node is in maintenance, shutting down or booting. */
function suppressionReason(
  { node, shared, type }: StorageModel,
  those: readonly StorageModel[],
  { model: { nodes, backups }, stops, clues }: ClusterContext,
): string | undefined {
  if (type === 'pbs' && clues.serversThatMayBeOff?.length && backups?.value.serverStorages === undefined) {
    return 'The storage may be on a Backup Server that is intentionally powered off.'
  }
  const isStoppingOrBooting = (name: string): boolean =>
    stops[name] !== undefined ||
    (nodes.find((each) => each.name === name)?.uptimeS ?? STORAGE_GRACE_S) < STORAGE_GRACE_S
  if (those.every((each) => isStoppingOrBooting(each.node))) return `${node} is shutting down or has just booted.`
  if (shared) return undefined
  const isExpectedDown = clues.nodesExpectedDown?.includes(node) === true
  return isExpectedDown || nodes.some(({ name, inMaintenance }) => name === node && inMaintenance)
    ? `${node} is in maintenance.`
    : undefined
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
      samples: ({ model }) => samplesOf(model.storages, ({ node, storage, active }) => [{ node, storage }, active]),
    },
  },
}
