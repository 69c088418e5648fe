import type { GuestCondition } from '../../alert-catalog/guest-conditions.ts'
import type { CheckAlertName } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { type AssessedGuest, assessGuest, isWaived, listTroubledGuests } from '../../assessment/assess.ts'
import { indexGuestsById } from '../../cluster/guest-state.ts'
import type { ClusterModel, GuestModel, NodeModel } from '../../cluster/model-types.ts'
import { markGuest, type Words } from '../../words.ts'
import type { CheckAlert, ClusterContext, Finding, Sample } from './check.ts'

/** Reports whether a node with quorum has recently reported the state of the cluster. */
export function hasTrustedView({ model }: ClusterContext): boolean {
  return model.trusted
}

export function findGuestById({ guests }: ClusterModel, id: string): GuestModel | undefined {
  return indexGuestsById(guests).get(id)
}

/**
 * Reports whether the guest list is current and comes from a node with quorum. If so, any guest missing from the list
 * has been removed.
 */
export function isGuestListFresh({ model }: ClusterContext): boolean {
  return model.trusted && model.sections.resources?.fresh === true
}

/** Lists the guests that are in a condition, except those that their owner does not expect to work. */
export function listGuestsIn(context: ClusterContext, condition: GuestCondition): AssessedGuest[] {
  return listTroubledGuests(context).filter((each) => each.condition === condition && !isWaived(each))
}

/** Reports whether an alert about a guest's failure may end. One that has fired goes on until the guest works. */
export function hasRecovered(alert: CheckAlertName, guest: GuestModel, context: ClusterContext): boolean {
  const { condition } = assessGuest(guest, context)
  if (condition === 'working') return true
  const isFiring = context.open(alert).some(({ subject, firing }) => subject === guest.id && firing)
  return !isFiring && guest.running === true && condition !== 'stopped'
}

/** Returns a `describeResolution` function for a guest alert. `describe` is called only if the guest still exists. */
export function guestResolutionMessage(
  describe: (name: Words, guest: GuestModel, context: ClusterContext) => Words,
): CheckAlert['describeResolution'] {
  return (id, context) => {
    const guest = findGuestById(context.model, id)
    if (guest !== undefined) return describe(markGuest(guest), guest, context)
    return isGuestListFresh(context)
      ? `Guest ${id} was removed.`
      : `The problem with guest ${id} is no longer reported.`
  }
}

/**
 * Returns a `describeResolution` function for a node alert. `describe` is called only if the node is still in the
 * cluster, and `describeUnknown` if that is not known.
 */
export function nodeResolutionMessage(
  describe: (node: NodeModel, context: ClusterContext) => string,
  describeUnknown = (name: string) => `This no longer applies to ${name}.`,
): CheckAlert['describeResolution'] {
  return (name, context) => {
    const node = context.model.nodes.find((candidate) => candidate.name === name)
    if (node?.nodeId !== undefined) return describe(node, context)
    // Only a node with quorum can tell that another one was removed.
    return context.model.trusted ? `${name} was removed from the cluster.` : describeUnknown(name)
  }
}

/** Returns a finding for each node for which the callback returns a description. */
export function findingsPerNode(
  nodes: readonly NodeModel[],
  describe: (node: NodeModel) => string | undefined,
): Finding[] {
  return nodes.flatMap((node) => {
    const sentence = describe(node)
    return sentence === undefined ? [] : [{ subject: node.name, sentence }]
  })
}

export const findNodeByName = ({ nodes }: ClusterModel, name: string) => nodes.find((node) => node.name === name)

/**
 * Builds an `isKnown` function for a node alert. The function returns true if the node has recently reported `field`,
 * or has been removed from the cluster.
 */
export function createFreshnessPredicate(field: 'updates' | 'certificates'): NonNullable<CheckAlert['isKnown']> {
  return ({ model }, subject) => {
    const node = findNodeByName(model, subject)
    return node === undefined ? model.trusted : node[field]?.fresh === true
  }
}

/** Returns a sample for each item whose value is known. A boolean becomes 0 or 1. */
export function buildMetricSamples<T>(
  items: readonly T[],
  sample: (item: T) => readonly [labels: Labels, value: number | boolean | undefined],
): Sample[] {
  const samples: Sample[] = []
  for (const item of items) {
    const [labels, value] = sample(item)
    if (value !== undefined) samples.push({ labels, value: Number(value) })
  }
  return samples
}

/** Returns `cluster NAME`, or the name of the site's only node. */
export function nameCluster({ source, evidence }: ClusterContext): string {
  return evidence.onlyNode ?? `cluster ${source}`
}
