import type { DatabaseSync } from 'node:sqlite'
import { parseJson } from '../../core/json.ts'
import { convertMatchers } from '../../core/migration/alerts.ts'
import { convertRow } from '../../core/migration/state.ts'
import type { Edit } from './edit.ts'
import { removeOldSecrets } from './secrets.ts'

// This file applies the converter in core/migration to the tables. A row that it cannot read stays as it is, and is
// quarantined by its reader.

/** Lists the edits that follow 0005-one-shape.sql. Throws SQLite errors. */
export function planSchema5(database: DatabaseSync): Edit[] {
  const addFacts: Edit[] = hasFactsColumn(database) ? [] : [['alter table event add column facts text']]
  return [...addFacts, ...planEntities(database), ...planSilences(database)]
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
