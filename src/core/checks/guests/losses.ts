import type { Present } from '../../alert-catalog/text.ts'
import { assessGuest, isWaived } from '../../assessment/assess.ts'
import { adviseOnLocks } from '../../cluster/guest-locks.ts'
import { findLoss } from '../../cluster/guest-runs.ts'
import { isManagedByHa } from '../../cluster/guest-state.ts'
import { describeStop, SAME_EVENT_S } from '../../cluster/guest-stops.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import { stripFinalPeriod } from '../../format.ts'
import type { RepairOutlook } from '../../state/features/guest-repairs.ts'
import { action, markGuest, type Words, words } from '../../words.ts'
import type { ClusterContext } from '../frame/check.ts'
import { findGuestById, listGuestsIn } from '../frame/subjects.ts'

// This file reads the record of guests for the alerts about those that a failure has stopped.

const OUTLOOK_SENTENCES: Readonly<Record<RepairOutlook['kind'], string>> = {
  off: 'The watchdog will not start it:',
  refused: 'The watchdog will not start it.',
  held: 'The watchdog is not starting it for now.',
  expected: 'The watchdog has not been able to start it yet.',
}

/** Returns undefined if the guest is not lost. */
export function findOutlook(guest: GuestModel, { evidence }: ClusterContext): RepairOutlook | undefined {
  const loss = findLoss(evidence.guestRuns, guest)
  return loss && evidence.predictRepair?.(guest, loss.cause)
}

/** Returns the reason to suppress a new alert about a guest that should be back within minutes. */
export function describePendingRepair(guest: GuestModel, context: ClusterContext): string | undefined {
  return assessGuest(guest, context).excuses.find(({ code }) => code === 'repair')?.sentence
}

/** Reports whether a node with a boot gate has yet to try to start a guest with "Start at boot". */
export function awaitsGatedStart(guest: GuestModel, { model, boots, evidence }: ClusterContext): boolean {
  if (boots[guest.node]?.gate === undefined || !guest.onboot || isManagedByHa(guest)) return false
  const stop = evidence.guestRuns?.[guest.id]?.stop
  const { bootedS = 0 } = getNodeTimes(model, guest.node)
  return stop !== undefined && stop.cause !== 'boot-start' && stop.atS < bootedS + SAME_EVENT_S
}

/** Each repair disables an HA guest for a moment, which must not end an alert that is firing about it. */
export function isAwaitingHaRepair(alert: 'PveHaError' | 'PveGuestDown', id: string, context: ClusterContext): boolean {
  const isFiring = context.open(alert).some(({ subject, firing }) => subject === id && firing)
  const guest = findGuestById(context.model, id)
  return isFiring && guest !== undefined && findLoss(context.evidence.guestRuns, guest)?.cause === 'ha-error'
}

/** Says what keeps a stopped guest down, and how to remove its lock. */
export function explainStillDown(id: string, context: ClusterContext): Present | undefined {
  const guest = findGuestById(context.model, id)
  if (guest?.isStoppedWithoutQuorum) return { remarks: `It cannot be started until ${guest.node} has quorum.` }
  if (guest?.running !== false) return undefined
  const remarks = `${describeObstacles(guest, context)}${adviseOnLocks([guest], context.model)}`.trim()
  return { remarks, firstStep: adviseOnFailedStart(guest, context) }
}

/** Says why the watchdog has not started the guest, and ends with its lock. Each sentence begins with a space. */
export function describeObstacles(guest: GuestModel, context: ClusterContext): string {
  const lockText = guest.lock === undefined ? '' : ` It is locked (${guest.lock}).`
  return describeOutlook(guest, context) + lockText
}

function describeOutlook(guest: GuestModel, context: ClusterContext): string {
  if (isBehindClosedGate(guest, context)) return ` It is waiting for the boot gate of ${guest.node}.`
  const outlook = findOutlook(guest, context)
  const sentences = [outlook && OUTLOOK_SENTENCES[outlook.kind], outlook?.isLocked ? undefined : outlook?.reason]
  return sentences.map((sentence) => (sentence ? ` ${sentence}` : '')).join('')
}

const isBehindClosedGate = (guest: GuestModel, context: ClusterContext) =>
  context.boots[guest.node]?.gate === 'closed' && awaitsGatedStart(guest, context)

export function quoteStartError(guest: GuestModel, context: ClusterContext): string {
  const error = context.evidence.guestRuns?.[guest.id]?.stop?.failure?.error
  return error && !isBehindClosedGate(guest, context) ? ` Its start failed with "${stripFinalPeriod(error)}".` : ''
}

const START = action({ order: 'start', text: 'start the guest', lead: 'press' })

/** Replaces the advice to start a guest if a start has already failed, and the watchdog will not try again. */
export function adviseOnFailedStart(guest: GuestModel, context: ClusterContext): Words | undefined {
  const { kind } = findOutlook(guest, context) ?? {}
  if (kind === 'expected' || kind === 'held') return undefined
  const failure = context.evidence.guestRuns?.[guest.id]?.stop?.failure
  return failure && words`Fix the cause of that error, and then ${START}.`
}

/** Reports whether a failure has stopped a guest that neither HA nor "Start at boot" would start. */
export function isLeftDown(guest: GuestModel, context: ClusterContext): boolean {
  const assessment = assessGuest(guest, context)
  if (assessment.condition !== 'stopped' || assessment.cause !== 'failure' || isWaived(assessment)) return false
  return (guest.onboot ?? context.evidence.guestRuns?.[guest.id]?.onboot) === false && !isManagedByHa(guest)
}

/** Returns those guests, each with a sentence that says what has stopped it. */
export function listGuestsLeftDown(context: ClusterContext) {
  return listGuestsIn(context, 'stopped').flatMap((stopped) => {
    const { guest, stop } = stopped
    if (stop === undefined || !isLeftDown(guest, context)) return []
    return {
      ...stopped,
      sentence: words`${markGuest(guest)} ${describeStop(stop, guest.node)}, and has not run since.`,
    }
  })
}
