import type { AlertNote, AlertSource, AlertUpdate, Incident, TimelineEntry } from '../../alert-catalog/types.ts'
import {
  describeResolution,
  getAlertSummary,
  type IncidentChange,
  newIncident,
  severityRank,
  type TimelineLine,
} from './incident.ts'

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
 * Applies an alert update to the stored incidents. This is idempotent, because a sender that missed the response may
 * send its payload again.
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
 * The alert sources whose resolutions can be lost in transit. Such a source may report a firing alert again with a
 * later start time. The watchdog then assumes that it missed a resolution, and opens a new incident.
 *
 * Other sources update the existing incident instead. The watchdog's own alerts are never lost or reordered, and other
 * external sources may repeat an alert with a new start time.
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
 * Handles a resolution for an alert that has no firing incident. Both a firing and a resolved event are emitted, so
 * that the alert does not go unreported.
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
 * Returns the start time for a new incident. If necessary, `startsMs` is moved to just after the end of the previous
 * incident. This is needed because Alertmanager reuses the old start time after it briefly loses an alert. The new
 * incident would then be dropped as a duplicate.
 */
function computeIncidentStartMs(last: Incident | undefined, startsMs: number): number {
  const endedMs = last?.status === 'resolved' ? last.endsMs : undefined
  return endedMs !== undefined && startsMs <= endedMs ? endedMs + 1 : startsMs
}

/** Updates an incident that is already firing. Only an increase in severity triggers a new notification. */
function updateFiringIncident(firing: Incident, update: AlertUpdate, nowMs: number): IncidentChange {
  const { severity, annotations, labels, link, extra } = update
  const incident: Incident = {
    ...firing,
    // A built-in alert may have arrived through another source first. In that case, change the source to `own`, so that
    // other sources cannot resolve the alert.
    source: update.source === 'own' ? 'own' : firing.source,
    severity,
    annotations,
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
  const { annotations, link } = update
  return [
    {
      incident: {
        ...firing,
        status: 'resolved',
        endsMs: resolvedMs,
        // Keep the annotations of the firing alert, because sources other than Prometheus send none when an alert
        // resolves.
        annotations: { ...firing.annotations, ...annotations },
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
 * Reports whether a resolution can be ignored as a duplicate. The last incident must already be resolved, and one of
 * the following must be true:
 * - The resolved alert started before the last incident ended.
 * - The resolved alert has no duration. Some sources send such a resolution every time they report success.
 */
function isDuplicateResolution(update: AlertUpdate, endsMs: number, last: Incident | undefined): boolean {
  if (last?.status !== 'resolved') return false
  return update.startsMs <= Math.max(last.startsMs, last.endsMs ?? 0) || endsMs <= update.startsMs
}

const LOOPED_BACK_NOTE = 'Alertmanager has received it and sent it back.'
/** The text of `LOOPED_BACK_NOTE` in earlier versions, which stored timelines may still contain. */
const FORMER_LOOPED_BACK_NOTE = 'It came back by Alertmanager.'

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
  const hasNote = timeline.some(
    ({ kind, sentence }) => kind === 'note' && [LOOPED_BACK_NOTE, FORMER_LOOPED_BACK_NOTE].includes(sentence),
  )
  const matchesIncident = update.status === existing.status && update.startsMs === existing.startsMs
  return {
    incident: existing,
    lines: hasNote ? [] : [{ kind: 'note', sentence: LOOPED_BACK_NOTE }],
    events: !matchesIncident ? [] : update.status === 'resolved' ? ['resolved'] : ['firing'],
  }
}

/**
 * Reports whether the update is an alert that the watchdog forwarded and has now received back. Built-in alerts are
 * always recognized. Other alerts, such as those from scripts and Proxmox, are recognized only if `mayReturn` is set.
 *
 * A forwarded alert may come back as resolved because it expired in Alertmanager. That does not mean that the problem
 * is fixed.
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

/** Adds a note to the timeline of each given incident, and triggers an edit of its messages. */
export function applyNote(note: AlertNote, incidents: readonly Incident[]): readonly IncidentChange[] {
  return incidents.map((incident) => ({
    incident,
    lines: [{ kind: 'note', sentence: note.sentence }],
    events: ['update'],
  }))
}
