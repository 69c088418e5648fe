import type { Labels } from '../../alert-catalog/types.ts'
import type { ClusterModel, StorageModel } from '../../cluster/model-types.ts'
import type { CheckAlert } from '../frame/check.ts'

/** Returns the alert subject for a storage. A shared storage has one subject for all nodes. */
export function storageSubjectOf({ storage, node, shared }: StorageModel): string {
  return shared ? storage : `${node}/${storage}`
}

export function storagesOfSubject({ storages }: ClusterModel, subject: string): readonly StorageModel[] {
  return storages.filter(
    (storage) => storageSubjectOf(storage) === subject || `${storage.node}/${storage.storage}` === subject,
  )
}

/**
 * Builds the function that describes how a storage alert ended. `recovered` is the text for a storage that is active.
 */
export function storageResolutionMessage(recovered: string): CheckAlert['resolution'] {
  return (subject, { model }) => {
    const storages = storagesOfSubject(model, subject)
    if (storages.length === 0) return `Storage ${subject} is no longer enabled.`
    return `Storage ${subject} is ${recovered}.`
  }
}

/**
 * Reports whether a storage is known to be active, or is no longer listed by any node. A storage alert resolves only in
 * these cases.
 */
export function isActiveOrRemoved(model: ClusterModel, subject: string): boolean {
  if (!model.trusted || model.sections.resources?.fresh !== true) return false
  const those = storagesOfSubject(model, subject)
  return those.length === 0 || those.some(({ active }) => active === true)
}

/**
 * Returns one series for each node that reports the storage's state, so Prometheus raises one alert per node for a
 * shared storage.
 */
export function seriesOfStorage(model: ClusterModel, subject: string): readonly Labels[] {
  return storagesOfSubject(model, subject).flatMap(({ node, active }) => (active === undefined ? [] : [{ node }]))
}
