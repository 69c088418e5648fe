import type { AlertRecord } from '../alert-catalog/built-in-types.ts'
import { type AlertText, addRemark, toAlertText } from '../alert-catalog/text.ts'
import type { AlertUpdate, Incident } from '../alert-catalog/types.ts'
import { buildFiringUpdate, buildResolvedUpdate } from '../alerts/own/build-update.ts'
import { findAlertCondition } from '../alerts/own/catalog.ts'
import { AlertContext } from '../alerts/own/condition.ts'
import { Draft } from '../state/draft.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../time.ts'
import { LOCAL_ALERTS } from './rows.ts'

// Alert states are replicated between instances, but each instance keeps its own incidents and notification queues.

/** Reports whether the incident belongs to a replicated alert. The leader decides when such an incident is resolved. */
export function isIncidentOwnedByLeader({ source, labels }: Pick<Incident, 'source' | 'labels'>): boolean {
  const { alertname = '' } = labels
  return source === 'own' && findAlertCondition(alertname) !== undefined && !LOCAL_ALERTS.has(alertname)
}

function firingSharedAlerts({ alerts }: State) {
  return Object.values(alerts).flatMap((record) => {
    const { name, state, fired } = record
    return state === 'firing' && fired !== undefined && !LOCAL_ALERTS.has(name) ? [{ fired, record }] : []
  })
}

/** Only the former leader had the description. It can be built again if this instance sees the same condition. */
function describeInherited(state: State, record: AlertRecord, now: Instant): AlertText {
  const context = new AlertContext(new Draft(state, now), state, true)
  const condition = findAlertCondition(record.name)?.condition
  return condition?.evaluate(context, record.subject, record) === 'holds'
    ? toAlertText(condition.describe(context, record.subject, record))
    : { finding: record.raised?.sentence ?? '' }
}

/** A leader that lived this long after an alert fired has sent its notification, or has it in its own queue. */
const NOTIFIED_WITHIN_MS = 2 * MINUTE_MS

function wasReportedForGood({ name, since }: AlertRecord, now: Instant): boolean {
  return findAlertCondition(name)?.alert.isReportedOnce === true && elapsedMs(since, now) > NOTIFIED_WITHIN_MS
}

/**
 * Returns the firing alerts that a new leader must raise again. The former leader may have died before it sent their
 * notifications. An alert that is reported only once is raised again only if it has just fired.
 */
export function raiseInheritedAlerts(state: State, openIncidents: readonly Incident[], now: Instant): AlertUpdate[] {
  const openFingerprints = new Set(openIncidents.filter(isIncidentOwnedByLeader).map(({ fingerprint }) => fingerprint))
  return firingSharedAlerts(state)
    .filter(({ fired, record }) => !openFingerprints.has(fired.fingerprint) && !wasReportedForGood(record, now))
    .map(({ fired, record }) =>
      buildFiringUpdate(
        fired,
        addRemark(describeInherited(state, record, now), 'Another instance may have reported it already.'),
      ),
    )
}

/** Returns updates that resolve local incidents if their alerts are no longer firing on the leader. */
export function resolveEndedAlerts(state: State, openIncidents: readonly Incident[], nowMs: number): AlertUpdate[] {
  const firingFingerprints = new Set(firingSharedAlerts(state).map(({ fired }) => fired.fingerprint))
  return openIncidents
    .filter((incident) => isIncidentOwnedByLeader(incident) && !firingFingerprints.has(incident.fingerprint))
    .map((incident) =>
      buildResolvedUpdate(
        { ...incident, summary: incident.annotations.summary ?? '' },
        'The leader instance no longer reports this alert.',
        nowMs,
      ),
    )
}
