import type { Labels } from '../../alert-catalog/types.ts'
import type { BootsByNode } from '../boots.ts'
import type { CleanStopIndicators } from '../clean-stops.ts'
import type { ExternalFacts } from '../external-facts.ts'
import { guestName } from '../guest-duty.ts'
import type { ClusterModel, GuestModel, NodeModel } from '../model-types.ts'

/** All inputs that a rule may use. */
export type RuleContext = {
  readonly model: ClusterModel
  readonly boots: BootsByNode
  readonly stops: CleanStopIndicators
  readonly clues: ExternalFacts
}

/** A condition that is currently true for one subject. The subject is empty for the cluster itself. */
export type ActiveCondition = {
  readonly subject: string
  /** The description for users. It must not contain ages, so that it changes only when the facts do. */
  readonly sentence: string
  /** Additional labels that cannot be derived from the subject. */
  readonly labels?: Labels
  /** The reason to suppress a new alert, such as a running backup. An alert that is already firing continues. */
  readonly suppressedBy?: string
  /** Identifies the occurrence. A new value makes the alert fire again even if it never resolved. */
  readonly episode?: string
}

/**
 * A rule that evaluates one alert against the current state of the cluster, for all nodes, guests or other subjects.
 */
export type Rule = {
  readonly name: string
  holding(context: RuleContext): readonly ActiveCondition[]
  /**
   * Reports whether there is fresh data to show that the condition is false for a subject that `holding` did not
   * return. If there is none, the alert stays unchanged.
   */
  isKnown(context: RuleContext, subject: string): boolean
  /** Describes how the alert ended. It is called only if fresh data shows that the condition is false. */
  over(subject: string, context: RuleContext): string
}

export function findGuestById({ guests }: ClusterModel, id: string): GuestModel | undefined {
  return guests.find((guest) => guest.id === id)
}

/**
 * Reports whether the guest list is current and from a quorate node, so that an unlisted guest must have been removed.
 */
function isGuestListFresh({ model }: RuleContext): boolean {
  return model.trusted && model.sections.resources?.fresh === true
}

/** Builds the function that describes how a guest alert ended. `describe` is called only if the guest still exists. */
export function guestResolutionMessage(describe: (name: string, guest: GuestModel) => string): Rule['over'] {
  return (id, context) => {
    const guest = findGuestById(context.model, id)
    if (guest !== undefined) return describe(guestName(guest), guest)
    return isGuestListFresh(context)
      ? `Guest ${id} was removed.`
      : `The problem with guest ${id} is no longer reported.`
  }
}

/**
 * Builds the function that describes how a node alert ended. `describe` is called only if the node is still in the
 * cluster.
 */
export function nodeResolutionMessage(describe: (node: NodeModel, context: RuleContext) => string): Rule['over'] {
  return (name, context) => {
    const node = context.model.nodes.find((each) => each.name === name)
    return node?.nodeId === undefined ? `${name} was removed from the cluster.` : describe(node, context)
  }
}
