import type { AlertNote, AlertSource, AlertUpdate, Incident, TimelineEntry } from '../../alert-catalog/types.ts'
import { type IncidentStep, type Line, loudness, newIncident, overAfter, summaryOf } from './incident.ts'

/** What is known of a fingerprint: the incident that fires, and the newest, whatever became of it. */
export type Known = {
  readonly firing: Incident | undefined
  readonly last: Incident | undefined
  /** Whether somebody was notified of it, or is to be: of a notice that came before the last one. */
  readonly wasNotified: () => boolean
  /** An Alertmanager is given alerts, and may bring them back. */
  readonly mayReturn?: boolean
  /** The newest lines of an incident's story; asked for only where they matter. */
  readonly story: (incident: number) => readonly TimelineEntry[]
}

/**
 * What a source says of an alert, against what is known of it. Taking the same twice is taking it once, since a payload
 * may be sent again by one who did not hear our answer.
 */
export function takeUpdate(update: AlertUpdate, known: Known, nowMs: number): readonly IncidentStep[] {
  const { firing, last } = known
  const ours = firing ?? last
  if (isReturn(update, ours, known.mayReturn)) return [takeReturn(update, ours, known.story(ours.id))]
  switch (update.status) {
    case 'firing':
      return takeFiring(update, firing, last, nowMs)
    case 'resolved':
      return takeResolved(update, firing, last, nowMs)
    case 'notice':
      if (last?.status === 'notice' && isSameNotice(update, last, known)) return []
      return [
        {
          incident: newIncident(update, 'notice', nowMs),
          lines: [{ kind: 'fired', sentence: summaryOf(update) }],
          events: ['notice'],
        },
      ]
  }
}

/** One who did not hear our answer sends it again, perhaps after another one of the same kind. */
function isSameNotice({ startsMs }: AlertUpdate, last: Incident, { wasNotified }: Known): boolean {
  return startsMs === last.startsMs || (startsMs < last.startsMs && wasNotified())
}

/**
 * Sources that say when an alert began, and of which an end may have been lost. What is decided here comes whole and in
 * its order; others only send again what they sent.
 */
const MAY_BEGIN_AGAIN: readonly AlertSource[] = ['alertmanager']

/** An alert fires. */
function takeFiring(
  update: AlertUpdate,
  firing: Incident | undefined,
  last: Incident | undefined,
  nowMs: number,
): readonly IncidentStep[] {
  if (firing === undefined) return [opened({ ...update, startsMs: beginAfter(last, update.startsMs) }, nowMs)]
  if (update.startsMs <= firing.startsMs || !MAY_BEGIN_AGAIN.includes(update.source)) {
    return [goesOn(firing, update, nowMs)]
  }
  const endsMs = Math.max(firing.startsMs, Math.min(update.startsMs, nowMs))
  const unnoticed = `Its end was not reported; it is firing again. ${overAfter(firing.startsMs, endsMs)}`
  return [
    {
      incident: { ...firing, status: 'resolved', endsMs, updatedMs: nowMs },
      lines: [{ kind: 'resolved', sentence: unnoticed }],
      events: ['resolved'],
    },
    opened(update, nowMs),
  ]
}

/** The end of something that was never heard of: it is sent whole, since nothing may be lost. */
function openedAndOver(update: AlertUpdate, endsMs: number, nowMs: number): IncidentStep {
  const { incident, lines, events } = opened(update, nowMs)
  return {
    incident: { ...incident, status: 'resolved', endsMs },
    lines: [...lines, { kind: 'resolved', sentence: overAfter(update.startsMs, endsMs) }],
    events: [...events, 'resolved'],
  }
}

function opened(update: AlertUpdate, nowMs: number): IncidentStep {
  return {
    incident: newIncident(update, 'firing', nowMs),
    lines: [{ kind: 'fired', sentence: summaryOf(update) }],
    events: ['firing'],
  }
}

/**
 * What fires after its end with a begin from before it (an Alertmanager that lost sight of it for a while sends the old
 * begin again) is a new incident all the same. It begins after that end, or it would pass for one that was sent.
 */
function beginAfter(last: Incident | undefined, startsMs: number): number {
  const endedMs = last?.status === 'resolved' ? last.endsMs : undefined
  return endedMs !== undefined && startsMs <= endedMs ? endedMs + 1 : startsMs
}

/** The same again: what it says is kept, and only a higher severity notifies. */
function goesOn(firing: Incident, update: AlertUpdate, nowMs: number): IncidentStep {
  const { severity, annotations, labels, link, extra } = update
  const incident: Incident = {
    ...firing,
    // An alert of ours that was first heard of by another way is ours: only we end it.
    source: update.source === 'own' ? 'own' : firing.source,
    severity,
    annotations,
    labels,
    ...(link === undefined ? {} : { link }),
    ...(extra === undefined ? {} : { extra }),
    updatedMs: nowMs,
  }
  const louder = loudness(severity) - loudness(firing.severity)
  if (louder === 0) return { incident, lines: [], events: [] }
  const change = `It was ${firing.severity} and is ${severity} now.`
  if (louder < 0) return { incident, lines: [{ kind: 'changed', sentence: change }], events: ['update'] }
  const { acknowledged, ...unacknowledged } = incident
  const line: Line = { kind: 'escalated', sentence: `${change}${acknowledged === undefined ? '' : ` ${AGAIN}`}` }
  return { incident: unacknowledged, lines: [line], events: ['escalated'] }
}

const AGAIN = 'It was acknowledged at a lower severity and must be acknowledged again.'

/** An alert is over. */
function takeResolved(
  update: AlertUpdate,
  firing: Incident | undefined,
  last: Incident | undefined,
  nowMs: number,
): readonly IncidentStep[] {
  const endsMs = Math.max(update.startsMs, update.endsMs ?? nowMs)
  if (firing === undefined) {
    return isOldNews(update, endsMs, last) ? [] : [openedAndOver(update, endsMs, nowMs)]
  }
  if (isOfEarlier(update, endsMs, firing)) return []
  const over = Math.max(firing.startsMs, endsMs)
  const { annotations, link } = update
  return [
    {
      incident: {
        ...firing,
        status: 'resolved',
        endsMs: over,
        // Prometheus keeps the annotations of the last firing; other sources send none with an end.
        annotations: { ...firing.annotations, ...annotations },
        ...(link === undefined ? {} : { link }),
        updatedMs: nowMs,
      },
      lines: [{ kind: 'resolved', sentence: overAfter(firing.startsMs, over) }],
      events: ['resolved'],
    },
  ]
}

/**
 * The end of an earlier firing that was long on its way. What is decided here comes in its order, whatever the clock was
 * set to meanwhile.
 */
function isOfEarlier({ source, startsMs }: AlertUpdate, endsMs: number, firing: Incident): boolean {
  if (source === 'own' || source === 'deadman') return false
  return startsMs < firing.startsMs && endsMs < firing.startsMs
}

/**
 * The end that is known already, reported again; or one without a begin of its own, which a source that always says that all
 * is fine sends again and again.
 */
function isOldNews(update: AlertUpdate, endsMs: number, last: Incident | undefined): boolean {
  if (last?.status !== 'resolved') return false
  return update.startsMs <= Math.max(last.startsMs, last.endsMs ?? 0) || endsMs <= update.startsMs
}

const RETURNED = 'It came back by Alertmanager.'

/**
 * An alert of ours that went to Alertmanager and came back by its hook. It is no second incident and changes nothing:
 * only we know whether it still holds. What it says is offered to the receivers again, and those that have it already
 * do not take it twice.
 */
export function takeReturn(update: AlertUpdate, own: Incident, story: readonly TimelineEntry[]): IncidentStep {
  const noted = story.some(({ kind, sentence }) => kind === 'note' && sentence === RETURNED)
  const agrees = update.status === own.status && update.startsMs === own.startsMs
  return {
    incident: own,
    lines: noted ? [] : [{ kind: 'note', sentence: RETURNED }],
    events: !agrees ? [] : update.status === 'resolved' ? ['resolved'] : ['firing'],
  }
}

/**
 * `mayReturn`: an Alertmanager is given alerts. It then brings back those of scripts and of Proxmox as well, and that it takes
 * one for resolved only says that it heard nothing of us for a while.
 */
function isReturn(update: AlertUpdate, known: Incident | undefined, mayReturn = false): known is Incident {
  if (known === undefined || update.source === known.source) return false
  if (known.source === 'own') return true
  const isSame = known.status === 'firing' || known.startsMs === update.startsMs
  return mayReturn && update.source === 'alertmanager' && isSame
}

/** A line for the story of each incident of ours that fires and is about the same; messages of it are edited. */
export function takeNote(note: AlertNote, about: readonly Incident[]): readonly IncidentStep[] {
  return about.map((incident) => ({
    incident,
    lines: [{ kind: 'note', sentence: note.sentence }],
    events: ['update'],
  }))
}
