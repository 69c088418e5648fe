import { severityRank } from '../../alert-catalog/severity.ts'
import type { AlertNote, AlertSource, AlertUpdate, Incident, TimelineEntry } from '../../alert-catalog/types.ts'
import { describeResolution, getAlertSummary, type IncidentChange, newIncident, type TimelineLine } from './incident.ts'

/** The stored incidents for a fingerprint: the one that is firing, and the most recent one in any state. */
export type StoredIncidents = {
  readonly firing: Incident | undefined
  readonly last: Incident | undefined
  /**
   * Reports whether a notification was already sent or queued for the incoming notice (a one-time event). It is called
   * only if the store holds a newer notice with the same fingerprint.
   */
  readonly wasNotified: () => boolean
  /** True if alerts are forwarded to an Alertmanager, which may send them back. */
  readonly canLoopBack?: boolean
  /** Loads the latest timeline entries of an incident on demand. */
  readonly loadTimeline: (incident: number) => readonly TimelineEntry[]
}

/**
 * Applies an alert update to the stored incidents. This is idempotent, because a sender may retry its webhook request
 * if the response was lost.
 */
export function applyAlertUpdate(
  update: AlertUpdate,
  stored: StoredIncidents,
  nowMs: number,
): readonly IncidentChange[] {
  const { firing, last } = stored
  const existing = firing ?? last
  if (isLoopedBackAlert(update, existing, stored.canLoopBack))
    return [applyLoopedBackAlert(update, existing, stored.loadTimeline(existing.id))]
  switch (update.status) {
    case 'firing':
      return applyFiringUpdate(update, firing, last, nowMs)
    case 'resolved':
      return applyResolvedUpdate(update, firing, last, nowMs)
    case 'notice':
      if (last?.status === 'notice' && isDuplicateNotice(update, last, stored)) return []
      return [
        {
          incident: newIncident(update, 'notice', nowMs),
          lines: [{ kind: 'fired', sentence: getAlertSummary(update) }],
          events: ['notice'],
        },
      ]
  }
}

/**
 * Reports whether the update is a retry of a notice (a one-time event) that was already received. A retry may arrive
 * after a newer notice with the same fingerprint.
 */
function isDuplicateNotice({ startsMs }: AlertUpdate, last: Incident, { wasNotified }: StoredIncidents): boolean {
  return startsMs === last.startsMs || (startsMs < last.startsMs && wasNotified())
}

/**
 * The alert sources whose "resolved" updates can be lost in transit. Suppose that such a source reports a later start
 * time for an alert that is still firing. The watchdog then assumes that it missed the resolution, and opens a new
 * incident.
 *
 * For all other sources, the watchdog updates the existing incident. Its own alerts are never lost or reordered. The
 * other external sources may send a new start time when they merely repeat an alert.
 */
const LOSSY_ALERT_SOURCES: readonly AlertSource[] = ['alertmanager']

/** Handles an update with the status `firing`. */
function applyFiringUpdate(
  update: AlertUpdate,
  firing: Incident | undefined,
  last: Incident | undefined,
  nowMs: number,
): readonly IncidentChange[] {
  if (firing === undefined)
    return [openIncident({ ...update, startsMs: computeIncidentStartMs(last, update.startsMs) }, nowMs)]
  if (update.startsMs <= firing.startsMs || !LOSSY_ALERT_SOURCES.includes(update.source)) {
    return [updateFiringIncident(firing, update, nowMs)]
  }
  const endsMs = Math.max(firing.startsMs, Math.min(update.startsMs, nowMs))
  const message = `The alert fired again, but its source never reported the previous occurrence as resolved. ${describeResolution(firing.startsMs, endsMs)}`
  return [
    {
      incident: { ...firing, status: 'resolved', endsMs, updatedMs: nowMs },
      lines: [{ kind: 'resolved', sentence: message }],
      events: ['resolved'],
    },
    openIncident(update, nowMs),
  ]
}

/**
 * Handles a "resolved" update for an alert that has no firing incident. It emits a firing event and then a resolved
 * event, so that the user still learns about the alert.
 */
function openAndResolveIncident(update: AlertUpdate, endsMs: number, nowMs: number): IncidentChange {
  const { incident, lines, events } = openIncident(update, nowMs)
  return {
    incident: { ...incident, status: 'resolved', endsMs },
    lines: [...lines, { kind: 'resolved', sentence: describeResolution(update.startsMs, endsMs) }],
    events: [...events, 'resolved'],
  }
}

function openIncident(update: AlertUpdate, nowMs: number): IncidentChange {
  return {
    incident: newIncident(update, 'firing', nowMs),
    lines: [{ kind: 'fired', sentence: getAlertSummary(update) }],
    events: ['firing'],
  }
}

/**
 * Returns the start time for a new incident. This is `startsMs`, or 1 ms after the previous incident ended if that is
 * later.
 *
 * Alertmanager can briefly lose an alert and then report it again with the original start time. Without the adjustment,
 * the new incident would be dropped as a duplicate.
 */
function computeIncidentStartMs(last: Incident | undefined, startsMs: number): number {
  const endedMs = last?.status === 'resolved' ? last.endsMs : undefined
  return endedMs !== undefined && startsMs <= endedMs ? endedMs + 1 : startsMs
}

/** Updates an incident that is already firing. Only an increase in severity triggers a new notification. */
function updateFiringIncident(firing: Incident, update: AlertUpdate, nowMs: number): IncidentChange {
  const { severity, annotations, text, labels, link, extra } = update
  const incident: Incident = {
    ...firing,
    // An external source may have reported a built-in alert before the watchdog raised it. Change the source to `own`
    // in that case, so that external sources cannot resolve the alert.
    source: update.source === 'own' ? 'own' : firing.source,
    severity,
    annotations,
    text,
    labels,
    ...(link === undefined ? {} : { link }),
    ...(extra === undefined ? {} : { extra }),
    updatedMs: nowMs,
  }
  const severityDelta = severityRank(severity) - severityRank(firing.severity)
  if (severityDelta === 0) return { incident, lines: [], events: [] }
  const change = `The severity changed from ${firing.severity} to ${severity}.`
  if (severityDelta < 0) return { incident, lines: [{ kind: 'changed', sentence: change }], events: ['update'] }
  const { acknowledged, ...unacknowledged } = incident
  const line: TimelineLine = {
    kind: 'escalated',
    sentence: `${change}${acknowledged === undefined ? '' : ` ${ACKNOWLEDGE_AGAIN_NOTE}`}`,
  }
  return { incident: unacknowledged, lines: [line], events: ['escalated'] }
}

const ACKNOWLEDGE_AGAIN_NOTE = 'It was acknowledged at a lower severity and must be acknowledged again.'

/** Handles an update with the status `resolved`. */
function applyResolvedUpdate(
  update: AlertUpdate,
  firing: Incident | undefined,
  last: Incident | undefined,
  nowMs: number,
): readonly IncidentChange[] {
  const endsMs = Math.max(update.startsMs, update.endsMs ?? nowMs)
  if (firing === undefined) {
    return isDuplicateResolution(update, endsMs, last) ? [] : [openAndResolveIncident(update, endsMs, nowMs)]
  }
  if (belongsToEarlierIncident(update, endsMs, firing)) return []
  const resolvedMs = Math.max(firing.startsMs, endsMs)
  const { annotations, text, link } = update
  return [
    {
      incident: {
        ...firing,
        status: 'resolved',
        endsMs: resolvedMs,
        // Keep the annotations of the firing alert, because sources other than Prometheus send none when an alert
        // resolves.
        annotations: { ...firing.annotations, ...annotations },
        text,
        ...(link === undefined ? {} : { link }),
        updatedMs: nowMs,
      },
      lines: [{ kind: 'resolved', sentence: describeResolution(firing.startsMs, resolvedMs) }],
      events: ['resolved'],
    },
  ]
}

/**
 * Reports whether a resolution arrived late and belongs to an earlier incident than `firing`. Returns false for the
 * watchdog's own alerts. They always arrive in order, although a clock change can make their timestamps go backwards.
 */
function belongsToEarlierIncident({ source, startsMs }: AlertUpdate, endsMs: number, firing: Incident): boolean {
  if (source === 'own' || source === 'deadman') return false
  return startsMs < firing.startsMs && endsMs < firing.startsMs
}

/**
 * Reports whether a "resolved" update is a duplicate and can be ignored. The last incident must already be resolved,
 * and one of the following must be true:
 * - The update's start time is not after the end of the last incident.
 * - The update's start and end times are equal. Some sources send such an update every time they report success.
 */
function isDuplicateResolution(update: AlertUpdate, endsMs: number, last: Incident | undefined): boolean {
  if (last?.status !== 'resolved') return false
  return update.startsMs <= Math.max(last.startsMs, last.endsMs ?? 0) || endsMs <= update.startsMs
}

const LOOPED_BACK_NOTE = 'Alertmanager has received it and sent it back.'

/**
 * Handles an alert that the watchdog forwarded to Alertmanager and then received back by webhook. The incident's state
 * does not change, because the watchdog is the source of truth. If the update's status and start time match the
 * incident, the event is routed again. Deduplication then skips the receivers that were already notified.
 */
export function applyLoopedBackAlert(
  update: AlertUpdate,
  existing: Incident,
  timeline: readonly TimelineEntry[],
): IncidentChange {
  const hasNote = timeline.some(({ kind, sentence }) => kind === 'filed' && sentence === LOOPED_BACK_NOTE)
  const matchesIncident = update.status === existing.status && update.startsMs === existing.startsMs
  return {
    incident: existing,
    lines: hasNote ? [] : [{ kind: 'filed', sentence: LOOPED_BACK_NOTE }],
    events: !matchesIncident ? [] : update.status === 'resolved' ? ['resolved'] : ['firing'],
  }
}

/**
 * Reports whether the watchdog itself forwarded this alert and has now received it back. Built-in alerts are always
 * checked. Alerts from other sources, such as scripts and Proxmox, are checked only if `mayReturn` is true.
 *
 * The check matters because a forwarded alert can expire in Alertmanager. Alertmanager then reports the alert as
 * resolved, although the problem may still exist.
 */
function isLoopedBackAlert(
  update: AlertUpdate,
  incident: Incident | undefined,
  mayReturn = false,
): incident is Incident {
  if (incident === undefined || update.source === incident.source) return false
  if (incident.source === 'own') return true
  const isSameOccurrence = incident.status === 'firing' || incident.startsMs === update.startsMs
  return mayReturn && update.source === 'alertmanager' && isSameOccurrence
}

/** Adds a note to the timeline of each incident, and emits an `update` event to edit the messages already sent. */
export function applyNote(note: AlertNote, incidents: readonly Incident[]): readonly IncidentChange[] {
  return incidents.map((incident) => ({
    incident,
    lines: [{ kind: 'note', sentence: note.sentence }],
    events: ['update'],
  }))
}
