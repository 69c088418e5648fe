import type { DatabaseSync } from 'node:sqlite'
import { parseJson, parseJsonObject } from '../../core/json.ts'
import { convertMatchers } from '../../core/migration/alerts.ts'
import {
  convertAnnotations,
  convertEvent,
  FILING_NOTES,
  LOOPED_BACK_NOTES,
  listGuestNodes,
  NO_CHANNEL_ERROR,
} from '../../core/migration/history.ts'
import type { FindAlert } from '../../core/migration/problems.ts'
import { convertRecord } from '../../core/migration/records.ts'
import { convertRow } from '../../core/migration/state.ts'
import type { Edit } from './edit.ts'
import { removeOldSecrets } from './secrets.ts'

// This file applies the converter in core/migration to the tables. A row that it cannot read stays as it is, and is
// quarantined by its reader.

/** Lists the edits that follow 0005-one-shape.sql. Throws SQLite errors. */
export function planSchema5(database: DatabaseSync): Edit[] {
  const addFacts: Edit[] = hasFactsColumn(database) ? [] : [['alter table event add column facts text']]
  return [
    ...addFacts,
    ...planEntities(database),
    ...planSilences(database),
    ...planRecords(database),
    ...planHistory(database),
    ...(hasFactsColumn(database) ? planGuestHosts(database) : []),
  ]
}

/**
 * Lets a read-only connection see the state and the events of an older schema as they are stored today. Temporary tables
 * are in memory, and hide those of the same name. Throws SQLite errors.
 */
export function overlaySchema5(database: DatabaseSync): void {
  const rows = readEntities(database)
  const facts = hasFactsColumn(database) ? '' : ', null as facts'
  database.exec(`pragma temp_store = memory;
    create temp view event as select *, intent as operation${facts} from main.event;
    create temp table entity (collection, key, value)`)
  const insert = database.prepare('insert into temp.entity values (?, ?, ?)')
  for (const { collection, key, json } of rows) insert.run(collection, key, json)
}

/** Schema 4 got this column on its first use. */
function hasFactsColumn(database: DatabaseSync): boolean {
  return database.prepare("select 1 from pragma_table_info('event') where name = 'facts'").get() !== undefined
}

type EntityRow = { readonly collection: string; readonly key: string; readonly json: string }

function readEntities(database: DatabaseSync): (EntityRow & { readonly old: EntityRow })[] {
  const rows = database.prepare('select collection, key, value as json from entity').all() as EntityRow[]
  return rows.map((old) => {
    const { collection, value } = convertRow(old.collection, parseJson(removeOldSecrets(old.collection, old.json)))
    return { collection, key: old.key, json: JSON.stringify(value) ?? old.json, old }
  })
}

function planEntities(database: DatabaseSync): Edit[] {
  const changed = readEntities(database).filter(
    ({ collection, json, old }) => collection !== old.collection || json !== old.json,
  )
  return [
    ...changed.map(({ old }): Edit => ['delete from entity where collection = ? and key = ?', old.collection, old.key]),
    ...changed.map(({ collection, key, json }): Edit => ['insert into entity values (?, ?, ?)', collection, key, json]),
  ]
}

function planSilences(database: DatabaseSync): Edit[] {
  const rows = database.prepare('select id, matchers as json from silence').all() as { id: number; json: string }[]
  return rows.flatMap(({ id, json }): Edit[] => {
    const oldMatchers = parseJson(json)
    if (!Array.isArray(oldMatchers) || oldMatchers.some((matcher) => typeof matcher !== 'string')) return []
    const { matchers, isIgnoreRule, risk } = convertMatchers(oldMatchers)
    const sql = 'update silence set matchers = ?, is_ignore_rule = 1, risk = ? where id = ?'
    return isIgnoreRule ? [[sql, JSON.stringify(matchers), JSON.stringify(risk) ?? null, id]] : []
  })
}

function planRecords(database: DatabaseSync): Edit[] {
  const select = database.prepare("select labels, annotations from incident where id = ? and source = 'own'")
  const findAlert: FindAlert = (id) => {
    const { labels, annotations } = select.get(id) ?? {}
    const name = parseJsonObject(String(labels))?.alertname
    const summary = parseJsonObject(String(annotations))?.summary
    return typeof name === 'string' && typeof summary === 'string' ? { name, summary } : undefined
  }
  const rows = database.prepare('select id, kind, key, value as json from kept').all()
  return (rows as { id: number; kind: string; key: string; json: string }[]).flatMap(({ id, kind, key, json }) =>
    planJson('update kept set value = ? where id = ?', id, json, (value) => convertRecord(kind, key, value, findAlert)),
  )
}

function planGuestHosts(database: DatabaseSync): Edit[] {
  const readings = database.prepare("select key, value from kept where kind = 'reading'").all()
  const nodes = new Map(readings.flatMap(({ key, value }) => listGuestNodes(String(key), parseJson(String(value)))))
  const events = database.prepare("select id, facts ->> 'guest' as guest from event where json_valid(facts)").all() as {
    id: number
    guest: string
  }[]
  const sql = "update event set facts = json_set(facts, '$.guestHost', ?) where id = ?"
  return events.flatMap(({ id, guest }): Edit[] => {
    const node = nodes.get(guest)
    return node === undefined ? [] : [[sql, node, id]]
  })
}

/** The history can be large, so only the rows that may change are read. */
function planHistory(database: DatabaseSync): Edit[] {
  const namesGuest = (column: string) => `(instr(${column}, '(qemu/') > 0 or instr(${column}, '(lxc/') > 0)`
  const incidents = database
    .prepare(`select id, annotations as json from incident where source = 'own' and ${namesGuest('annotations')}`)
    .all() as { id: number; json: string }[]
  const events = database
    .prepare(
      `select id, code, host, sentence from event where ${hasFactsColumn(database) ? 'facts is null' : 'true'}
       and (code = 'update-progress' or ${namesGuest('sentence')})`,
    )
    .all() as { id: number; code: string; host: string | null; sentence: string }[]
  const { channel, oldBeginning, newCode } = NO_CHANNEL_ERROR
  return [
    ...incidents.flatMap(({ id, json }) =>
      planJson('update incident set annotations = ? where id = ?', id, json, convertAnnotations),
    ),
    ...events.flatMap((event): Edit[] => {
      const { sentence, facts } = convertEvent(event)
      if (sentence === event.sentence && facts === undefined) return []
      return [
        ['update event set sentence = ?, facts = ? where id = ?', sentence, JSON.stringify(facts) ?? null, event.id],
      ]
    }),
    [
      "update timeline set sentence = ? where kind = 'note' and sentence = ?",
      LOOPED_BACK_NOTES.new,
      LOOPED_BACK_NOTES.old,
    ],
    ...FILING_NOTES.map(
      (note): Edit => ["update timeline set kind = 'filed' where kind = 'note' and sentence like ?", note],
    ),
    [
      'update delivery set error_code = ? where channel = ? and instr(error_sentence, ?) = 1',
      newCode,
      channel,
      oldBeginning,
    ],
  ]
}

/** `sql` takes the new JSON and the ID. A value that does not change is not written. */
function planJson(sql: string, id: number, json: string, convert: (value: unknown) => unknown): Edit[] {
  const converted = JSON.stringify(convert(parseJson(json))) ?? json
  return converted === json ? [] : [[sql, converted, id]]
}
