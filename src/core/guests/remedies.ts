import { isAlert } from '../alert-catalog/names.ts'
import type { Incident } from '../alert-catalog/types.ts'
import { assessGuest } from '../assessment/assess.ts'
import type { GuestFacts } from '../assessment/types.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import type { State } from '../state/types.ts'
import type { OrderWarning } from './order-warnings.ts'
import { findApplicableGuestOrder, type GuestOrder } from './orders.ts'
import { isResetOffered } from './reset-order.ts'

// This file chooses the order that the page and the phone offer for a guest. Its own checks may still refuse it.

export type GuestRemedy = GuestOrder | 'reset' | 'restart'

/** A restart is only for a guest that works, because any other cannot shut down. */
export function chooseGuestRemedy(guest: GuestModel, facts: GuestFacts, state: State): GuestRemedy | undefined {
  const { model, evidence } = facts
  const { condition, applications, report } = assessGuest(guest, facts)
  if (condition === 'stopped' || condition === 'frozen') {
    const order = findApplicableGuestOrder(guest, evidence.guestRuns)
    if (order !== undefined || condition === 'stopped') return order
  }
  // A panic or a watchdog device freezes a VM, and is reported as a hang too.
  if (guest.running && isResetOffered(state, guest, model)) return 'reset'
  const isRestartDue = applications.length > 0 && report?.restart?.stage !== 'sent'
  return condition === 'working' && isRestartDue ? 'restart' : undefined
}

export function findPauseWarning({ row }: GuestModel): OrderWarning | undefined {
  if (row.status !== 'paused') return undefined
  return { code: 'paused-vm', sentence: 'Someone may have paused this VM on purpose.' }
}

export function findRestartStage(state: State, { source, labels }: Incident) {
  return source === 'own' ? state.guestApplications[`${labels.cluster}/${labels.guest}`]?.restart?.stage : undefined
}

/** Reports whether an incident announces a restart that can still be cancelled. */
export function isCancellable(state: State, incident: Incident): boolean {
  const isAnnouncement = isAlert(incident.labels.alertname, 'PveApplicationRestart')
  return isAnnouncement && findRestartStage(state, incident) === 'announced' && incident.acknowledged === undefined
}

export function announcesCancelledRestart(state: State, incident: Incident): boolean {
  return (
    isAlert(incident.labels.alertname, 'PveApplicationRestart') && findRestartStage(state, incident) === 'cancelled'
  )
}
