import type { ClusterModel, StorageModel } from '../model-types.ts'
import type { ActiveCondition, Rule, RuleContext } from './rule.ts'

const FULL_RATIO = 0.9

/** Returns the alert subject for a storage. A shared storage has one subject for all nodes. */
function storageSubjectOf({ storage, node, shared }: StorageModel): string {
  return shared ? storage : `${node}/${storage}`
}

function storagesOfSubject({ storages }: ClusterModel, subject: string): readonly StorageModel[] {
  return storages.filter(
    (storage) => storageSubjectOf(storage) === subject || `${storage.node}/${storage.storage}` === subject,
  )
}

const storageLabel = ({ storage, node, shared }: StorageModel) =>
  shared ? `Shared storage ${storage}` : `Storage ${storage} on ${node}`

/**
 * Builds the function that describes how a storage alert ended. `recovered` is the text for a storage that is active.
 */
function storageResolutionMessage(recovered: string): Rule['over'] {
  return (subject, { model }) => {
    const storages = storagesOfSubject(model, subject)
    if (storages.length === 0) return `Storage ${subject} is no longer enabled.`
    return `Storage ${subject} is ${storages.some(({ active }) => active === true) ? recovered : 'inactive'}.`
  }
}

const storageFullRule: Rule = {
  name: 'PveStorageFull',
  holding({ model: { storages } }) {
    const full = new Map<string, ActiveCondition>()
    for (const each of storages) {
      const ratio = each.totalBytes > 0 ? each.usedBytes / each.totalBytes : 0
      if (each.active !== true || ratio <= FULL_RATIO || full.has(storageSubjectOf(each))) continue
      const percent = Math.floor(ratio * 100)
      full.set(storageSubjectOf(each), {
        subject: storageSubjectOf(each),
        sentence: `${storageLabel(each)} is ${percent} % full.`,
      })
    }
    return [...full.values()]
  },
  isKnown: ({ model }, subject) => isStorageStateKnown(model, subject),
  over: storageResolutionMessage('no longer over 90 % full'),
}

const storageInactiveRule: Rule = {
  name: 'PveStorageInactive',
  holding(context) {
    const { model } = context
    const held = new Map<string, ActiveCondition>()
    for (const each of model.storages) {
      if (each.active !== false) continue
      const everywhere = each.shared && storagesOfSubject(model, each.storage).every(({ active }) => active !== true)
      const subject = everywhere ? each.storage : `${each.node}/${each.storage}`
      const sentence = everywhere
        ? `Shared storage ${each.storage} is inactive on every responding node.`
        : `Storage ${each.storage} is inactive on ${each.node}.`
      const those = everywhere ? storagesOfSubject(model, each.storage) : [each]
      held.set(subject, { subject, sentence, suppressedBy: suppressionReason(each, those, context) })
    }
    return [...held.values()]
  },
  isKnown: ({ model }, subject) => isStorageStateKnown(model, subject),
  over: storageResolutionMessage('active again'),
}

/**
 * How long a storage may stay inactive after its node boots, because a file server or a pool may come up later than the
 * node.
 */
const STORAGE_GRACE_S = 600

/** Explains why a storage is expected to be inactive: its node is in maintenance, shutting down or booting. */
function suppressionReason(
  { node, shared }: StorageModel,
  those: readonly StorageModel[],
  { model: { nodes }, stops, clues }: RuleContext,
): string | undefined {
  const isOnTheWay = (name: string): boolean =>
    stops[name] !== undefined ||
    (nodes.find((each) => each.name === name)?.uptimeS ?? STORAGE_GRACE_S) < STORAGE_GRACE_S
  if (those.every((each) => isOnTheWay(each.node))) return `${node} is shutting down or has just booted.`
  if (shared) return undefined
  const isInHands = clues.inHands?.includes(node) === true
  return isInHands || nodes.some(({ name, inMaintenance }) => name === node && inMaintenance)
    ? `${node} is in maintenance.`
    : undefined
}

/** Reports whether some node recently reported the state of a storage, or no node lists it any more. */
function isStorageStateKnown(model: ClusterModel, subject: string): boolean {
  if (!model.trusted || model.sections.resources?.fresh !== true) return false
  const those = storagesOfSubject(model, subject)
  return those.length === 0 || those.some(({ active }) => active !== undefined)
}

export const storageRules: readonly Rule[] = [storageFullRule, storageInactiveRule]
