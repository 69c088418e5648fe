import type { DatabaseSync } from 'node:sqlite'
import { concealOldNames, OLD_ID_MARKERS, replaceOldIds, type SafeForms } from '../../core/migration/secrets.ts'
import { concealName } from '../../io/dns/concealed-names.ts'
import { addressWithoutSecrets, computeCommandId } from '../../io/process/command-secrets.ts'
import type { Edit } from './edit.ts'

const SAFE_FORMS: SafeForms = { computeCommandId, addressWithoutSecrets, concealName }

export const replaceOldDeviceIds = (text: string) => replaceOldIds(text, SAFE_FORMS)

/** Returns the JSON of a row without the secrets that old releases stored. */
export function removeOldSecrets(collection: string, json: string): string {
  return replaceOldDeviceIds(collection === 'dependencies' ? concealOldNames(json, SAFE_FORMS) : json)
}

/**
 * Lists the edits that remove those secrets from a database of a released schema. If there are any, the caller must vacuum it
 * afterwards, because SQLite leaves old content in its free pages. Throws SQLite errors.
 */
export function planSecretRemoval(database: DatabaseSync): Edit[] {
  const schema = Number(database.prepare('pragma user_version').get()?.user_version)
  if (schema !== 3 && schema !== 4) return []
  const maps = ['entity', 'quarantine'].flatMap((table) =>
    planColumn(database, table, 'value', "collection = 'dependencies'", (json) => concealOldNames(json, SAFE_FORMS)),
  )
  const columns = database
    .prepare(
      `select tables.name as table_name, columns.name from sqlite_schema as tables, pragma_table_info(tables.name) as columns
       where tables.type = 'table' and tables.name not like 'sqlite%' and lower(columns.type) in ('text', 'any')`,
    )
    .all()
  const ids = columns.flatMap(({ table_name: table, name }) => {
    const condition = OLD_ID_MARKERS.map((marker) => `instr("${name}", '${marker}') > 0`).join(' or ')
    return planColumn(database, String(table), String(name), condition, replaceOldDeviceIds)
  })
  return [...maps, ...ids]
}

function planColumn(
  database: DatabaseSync,
  table: string,
  column: string,
  condition: string,
  replace: (text: string) => string,
): Edit[] {
  const sql = `select distinct "${column}" as text from "${table}" where typeof("${column}") = 'text' and (${condition})`
  return (database.prepare(sql).all() as { text: string }[]).flatMap(({ text }): Edit[] => {
    const replaced = replace(text)
    return replaced === text ? [] : [[`update "${table}" set "${column}" = ? where "${column}" = ?`, replaced, text]]
  })
}
