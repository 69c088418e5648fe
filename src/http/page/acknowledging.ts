import { isApplicationAlert } from '../../core/alert-catalog/guest-conditions.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { quoteAlerts } from '../../core/alerts/incidents/reach.ts'
import { findRestartStage } from '../../core/guests/remedies.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { previewRestartCancellation } from './applications.ts'
import { type PreviewDetails, refusedPreview } from './preview-order.ts'

// This file says what an acknowledgement and its undo will change.

/** A dialog has room for more names than a reply. */
export const MAX_DIALOG_ALERTS = 12

const STAYS_CANCELLED =
  'The restart that was cancelled will stay cancelled for this outage, which then rings unless you have chosen “Only warn”.'

export function previewAcknowledge(daemon: Daemon, id: number): PreviewDetails {
  const reach = daemon.alerting?.listReach(id) ?? []
  const refusal = refuseUnlessFiring(reach, id)
  if (refusal !== undefined) return refusal
  const targets = reach.filter(({ acknowledged }) => acknowledged === undefined)
  if (targets.length === 0)
    return refusedPreview(
      'already-acknowledged',
      `${reach[0]?.acknowledged?.by} has already acknowledged ${quoteAlerts(reach)}.`,
    )
  const state = daemon.state()
  const restarts = targets.map((target) => previewRestartCancellation(state, target))
  const preventsRestart = targets.some(
    (each) => isAboutApplication(each) && findRestartStage(state, each) === undefined,
  )
  return {
    will: [
      ...new Set(restarts.flatMap(({ will }) => will)),
      `There will be no more reminders or escalations for ${quoteAlerts(targets, MAX_DIALOG_ALERTS)}.`,
      ...(preventsRestart ? ['The watchdog will not restart a guest for these applications in this outage.'] : []),
      'The problem will stay on this page until it is resolved, and you will be told if it gets worse.',
    ],
    against: [...new Set(restarts.flatMap(({ against = [] }) => against))],
    facts: [targets.map((target) => target.id), restarts.map(({ facts }) => facts)],
  }
}

export function previewUnacknowledge(daemon: Daemon, id: number): PreviewDetails {
  const reach = daemon.alerting?.listReach(id) ?? []
  const refusal = refuseUnlessFiring(reach, id)
  if (refusal !== undefined) return refusal
  const targets = reach.filter(({ acknowledged }) => acknowledged !== undefined)
  if (targets.length === 0)
    return refusedPreview('not-acknowledged', `${quoteAlerts(reach.slice(0, 1))} is not acknowledged.`)
  const stages = targets.filter(isAboutApplication).map((target) => findRestartStage(daemon.state(), target))
  return {
    will: [
      `Reminders will come again for ${quoteAlerts(targets, MAX_DIALOG_ALERTS)}.`,
      ...(stages.includes('cancelled') ? [STAYS_CANCELLED] : []),
      ...(stages.includes(undefined) ? ['If you have allowed restarts of the guest, one may be announced.'] : []),
    ],
    facts: [targets.map((target) => target.id), stages],
  }
}

function refuseUnlessFiring([named]: readonly Incident[], id: number): PreviewDetails | undefined {
  if (named === undefined) return refusedPreview('unknown-alert', `There is no alert with ID ${id}.`)
  if (named.status === 'firing') return undefined
  return refusedPreview('not-firing', `${quoteAlerts([named])} has already been resolved.`)
}

const isAboutApplication = ({ source, labels }: Incident) => source === 'own' && isApplicationAlert(labels.alertname)
