import type { SQLInputValue } from 'node:sqlite'
import {
  ALERT_SEVERITIES,
  ALERT_SOURCES,
  type Incident,
  type TimelineEntry,
  type TimelineKind,
} from '../../core/alert-catalog/types.ts'
import { isRecord, parseJson } from '../../core/json.ts'
import type { AlertRows, IncidentQuery, WithoutId } from '../../ports/alert-store.ts'
import { alertTextSchema } from '../words-schema.ts'
import {
  type AlertSql,
  clampPageSize,
  type DecodeFailure,
  decodeEnum,
  encodeIds,
  insertStatement,
  isStringRecord,
  optionalField,
  orNull,
  parseJsonColumn,
  type Row,
  toSqlBoolean,
  updateStatement,
} from './sql.ts'

const COLUMNS = [
  'fingerprint',
  'source',
  'status',
  'severity',
  'labels',
  'annotations',
  'text',
  'extra',
  'link',
  'starts_ms',
  'ends_ms',
  'updated_ms',
  'acknowledged_by',
  'acknowledged_ms',
  'acknowledged_comment',
  'muted_by',
  'muted_by_id',
  'muted_since_ms',
  'told',
  'remind_at_ms',
  'host',
  'device',
]
const INSERT = insertStatement('incident', [...COLUMNS, 'made_ms'])
const UPDATE = updateStatement('incident', COLUMNS)
const REMINDERS_DUE_CLAUSE = `indexed by incident_reminder
  where status = 'firing' and told = 1 and acknowledged_by is null and muted_by is null and remind_at_ms <= ?
  order by remind_at_ms, id limit +?`
const STATUSES = ['firing', 'resolved', 'notice'] as const

type IncidentAccessors = Pick<
  AlertRows,
  | 'findFiringIncident'
  | 'findLatestIncident'
  | 'incidents'
  | 'firingIncidents'
  | 'findWatchdogIncidents'
  | 'listMutedIncidents'
  | 'listIncidentsDueForReminder'
  | 'insertIncident'
  | 'updateIncident'
  | 'countInhibitedBy'
>

export function createIncidentAccessors(sql: AlertSql): IncidentAccessors {
  const select = (clauses: string, ...values: SQLInputValue[]) =>
    sql.readable('incident', decodeIncident, `select * from incident ${clauses}`, ...values)
  const selectOwnByLabel = (label: 'host' | 'device', name: string | undefined) =>
    name === undefined
      ? []
      : select(
          `indexed by incident_own_by_${label} where status = 'firing' and source = 'own' and ${label} = +? order by id`,
          name,
        )
  return {
    findFiringIncident: (fingerprint) =>
      select(`indexed by incident_firing where fingerprint = ? and status = 'firing'`, fingerprint)[0],
    findLatestIncident: (fingerprint) => select('where fingerprint = +? order by id desc limit 1', fingerprint)[0],
    incidents: (ids) => select('where id in (select value from json_each(?)) order by id', encodeIds(ids)),
    firingIncidents: (afterId, limit) =>
      select(`where status = 'firing' and id > ? order by id limit +?`, afterId, clampPageSize(limit)),
    findWatchdogIncidents({ host, device }) {
      const matches = [...selectOwnByLabel('host', host), ...selectOwnByLabel('device', device)]
      return [...new Map(matches.map((incident) => [incident.id, incident])).values()].sort((a, b) => a.id - b.id)
    },
    listMutedIncidents: (afterId, limit) =>
      select(
        `indexed by incident_muted where status = 'firing' and muted_by is not null and id > ? order by id limit +?`,
        afterId,
        clampPageSize(limit),
      ),
    listIncidentsDueForReminder: (nowMs, limit) => select(REMINDERS_DUE_CLAUSE, nowMs, clampPageSize(limit)),
    insertIncident(incident) {
      return { ...incident, id: sql.insert(INSERT, ...toColumnValues(incident), incident.updatedMs) }
    },
    updateIncident(incident) {
      sql.run(UPDATE, ...toColumnValues(incident), incident.id)
    },
    countInhibitedBy: (incident) =>
      sql.selectNumber(
        `select count(*) from incident indexed by incident_folded where status = 'firing' and muted_by = 'inhibition' and muted_by_id = ?`,
        incident,
      ) ?? 0,
  }
}

/** Lists incidents, newest first. */
export function listIncidents(sql: AlertSql, { status, limit, beforeId }: IncidentQuery): readonly Incident[] {
  const idLimit = beforeId ?? Number.MAX_SAFE_INTEGER
  return status === undefined
    ? sql.readable(
        'incident',
        decodeIncident,
        'select * from incident where id < ? order by id desc limit +?',
        idLimit,
        clampPageSize(limit),
      )
    : sql.readable(
        'incident',
        decodeIncident,
        'select * from incident where status = +? and id < ? order by id desc limit +?',
        status,
        idLimit,
        clampPageSize(limit),
      )
}

function toColumnValues(incident: WithoutId<Incident>): SQLInputValue[] {
  const { acknowledged, muted, labels } = incident
  return [
    incident.fingerprint,
    incident.source,
    incident.status,
    incident.severity,
    JSON.stringify(labels),
    JSON.stringify(incident.annotations),
    incident.text === undefined ? null : JSON.stringify(incident.text),
    incident.extra === undefined ? null : JSON.stringify(incident.extra),
    orNull(incident.link),
    incident.startsMs,
    orNull(incident.endsMs),
    incident.updatedMs,
    orNull(acknowledged?.by),
    orNull(acknowledged?.atMs),
    orNull(acknowledged?.comment),
    orNull(muted?.ignored ? 'ignore' : muted?.by),
    orNull(muted?.id),
    orNull(muted?.sinceMs),
    toSqlBoolean(incident.told),
    orNull(incident.remindAtMs),
    orNull(labels.host),
    orNull(labels.device),
  ]
}

function decodeIncident(row: Row): Incident | DecodeFailure {
  const labels = parseJsonColumn(row.labels)
  const annotations = parseJsonColumn(row.annotations)
  const extra = row.extra === null ? { value: undefined } : parseJsonColumn(row.extra)
  if ('unreadable' in labels || !isStringRecord(labels.value)) return { unreadable: 'labels' }
  if ('unreadable' in annotations || !isStringRecord(annotations.value)) return { unreadable: 'annotations' }
  if ('unreadable' in extra || !(extra.value === undefined || isRecord(extra.value))) return { unreadable: 'extra' }
  return {
    id: row.id as number,
    fingerprint: row.fingerprint as string,
    source: decodeEnum(ALERT_SOURCES, row.source, 'generic'),
    status: decodeEnum(STATUSES, row.status, 'firing'),
    severity: decodeEnum(ALERT_SEVERITIES, row.severity, 'critical'),
    labels: labels.value,
    annotations: annotations.value,
    ...optionalField('text', decodeText(row)),
    ...optionalField('extra', extra.value),
    ...optionalField('link', row.link as string | null),
    startsMs: row.starts_ms as number,
    ...optionalField('endsMs', row.ends_ms as number | null),
    updatedMs: row.updated_ms as number,
    ...optionalField('acknowledged', decodeAcknowledgement(row)),
    ...optionalField('muted', decodeMuteState(row)),
    told: row.told === 1,
    ...optionalField('remindAtMs', row.remind_at_ms as number | null),
  }
}

/** An incident whose parts are damaged still has its description. */
function decodeText({ text }: Row): Incident['text'] {
  return typeof text === 'string' ? alertTextSchema.safeParse(parseJson(text)).data : undefined
}

function decodeAcknowledgement(row: Row): Incident['acknowledged'] {
  if (row.acknowledged_by === null) return undefined
  return {
    by: row.acknowledged_by as string,
    atMs: (row.acknowledged_ms ?? 0) as number,
    comment: (row.acknowledged_comment ?? '') as string,
  }
}

function decodeMuteState(row: Row): Incident['muted'] {
  if (row.muted_by === null) return undefined
  return {
    by: decodeEnum(['silence', 'inhibition'], row.muted_by, 'silence'),
    id: (row.muted_by_id ?? 0) as number,
    sinceMs: (row.muted_since_ms ?? 0) as number,
    ...(row.muted_by === 'ignore' && { ignored: true }),
  }
}

/** The timeline of a long-running incident keeps only this many of its newest entries. */
const MAX_TIMELINE_ENTRIES = 1_000
const TIMELINE_KINDS: readonly TimelineKind[] = [
  'fired',
  'changed',
  'escalated',
  'note',
  'filed',
  'muted',
  'unmuted',
  'acknowledged',
  'sent',
  'failed',
  'resolved',
]

/** The stored kind of a `sent` entry that has `isPost`. */
const POST_KIND = 'posted'

export function createTimelineAccessors(
  sql: AlertSql,
): Pick<AlertRows, 'addTimelineEntries' | 'timeline' | 'findNewestPost'> {
  return {
    addTimelineEntries(entries) {
      for (const { incident, atMs, kind, sentence, isPost } of entries) {
        sql.run(
          'insert into timeline (incident, at_ms, kind, sentence) values (?, ?, ?, ?)',
          incident,
          atMs,
          isPost ? POST_KIND : kind,
          sentence,
        )
      }
      for (const incident of new Set(entries.map((entry) => entry.incident))) trimTimeline(sql, incident)
    },
    timeline: (incident, limit) =>
      sql
        .rows('select * from timeline where incident = +? order by id desc limit +?', incident, clampPageSize(limit))
        .map(decodeTimelineEntry)
        .reverse(),
    findNewestPost: (incidents, untilMs = Number.MAX_SAFE_INTEGER) =>
      sql
        .rows(
          'select * from timeline where id = (select max(id) from timeline where incident in (select value from json_each(?)) and kind = +? and at_ms <= ?)',
          encodeIds(incidents),
          POST_KIND,
          untilMs,
        )
        .map(decodeTimelineEntry)[0],
  }
}

function trimTimeline(sql: AlertSql, incident: number): void {
  sql.run(
    'delete from timeline where incident = +? and id <= (select id from timeline where incident = +? order by id desc limit 1 offset ?)',
    incident,
    incident,
    MAX_TIMELINE_ENTRIES,
  )
}

function decodeTimelineEntry(row: Row): TimelineEntry {
  return {
    incident: row.incident as number,
    atMs: row.at_ms as number,
    kind: decodeEnum(TIMELINE_KINDS, row.kind, 'note'),
    sentence: row.sentence as string,
    ...(row.kind === POST_KIND && { kind: 'sent', isPost: true }),
  }
}
