import { isAlert } from '../alert-catalog/names.ts'
import type { Incident } from '../alert-catalog/types.ts'
import type { GuestRuns } from '../cluster/guest-runs.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import type { State } from '../state/types.ts'
import { findApplicableGuestOrder, type GuestOrder } from './orders.ts'
import { isResetOffered } from './reset-order.ts'

// This file chooses the order that the page and the phone offer for a guest. Its own checks may still refuse it.

export type GuestRemedy = GuestOrder | 'reset' | 'restart'

/** A restart comes last, because a guest that is frozen or hung cannot shut down. */
export function chooseGuestRemedy(
  guest: GuestModel,
  model: ClusterModel,
  state: State,
  runs: GuestRuns | undefined,
): GuestRemedy | undefined {
  const key = `${model.cluster}/${guest.id}`
  const order = findApplicableGuestOrder(guest, runs)
  if (order !== undefined || !guest.running) return order
  if (isResetOffered(state, key, model.at)) return 'reset'
  const { down = [], restart } = state.guestApplications[key] ?? {}
  return down.length > 0 && restart?.stage !== 'sent' ? 'restart' : undefined
}

export function findPauseWarning({ row }: GuestModel): string | undefined {
  return row.status === 'paused' ? 'Someone may have paused this VM on purpose.' : undefined
}

export function findRestartStage(state: State, { source, labels }: Incident) {
  return source === 'own' ? state.guestApplications[`${labels.cluster}/${labels.guest}`]?.restart?.stage : undefined
}

/** Reports whether an incident announces a restart that can still be cancelled. */
export function isCancellable(state: State, incident: Incident): boolean {
  const isAnnouncement = isAlert(incident.labels.alertname, 'PveApplicationRestart')
  return isAnnouncement && findRestartStage(state, incident) === 'announced' && incident.acknowledged === undefined
}
