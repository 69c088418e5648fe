import type { DatabaseSync } from 'node:sqlite'
import { isRecord, parseJsonObject } from '../core/json.ts'
import { concealName } from '../io/dns/concealed-names.ts'

/**
 * Conceals the host names of channels and heartbeats in the JSON of a stored dependency map. Version 0.3.0 stored them
 * as they are, and took the Pushover user key in a short URL for one. Returns `json` itself if there are none.
 */
export function concealLegacyNames(json: string): string {
  const map = parseJsonObject(json)
  if (!Array.isArray(map?.services)) return json
  const services = map.services.map((service: unknown) => {
    if (!isRecord(service) || !Array.isArray(service.hostNames)) return service
    return { ...service, hostNames: service.hostNames.map((name) => concealName(String(service.kind), String(name))) }
  })
  return JSON.stringify(services) === JSON.stringify(map.services) ? json : JSON.stringify({ ...map, services })
}

/**
 * Applies `concealLegacyNames` to the database, and reports whether a row changed. If so, the caller must vacuum the
 * database, because SQLite leaves old content in its free pages. Throws SQLite errors.
 */
export function scrubLegacyNames(database: DatabaseSync): boolean {
  let hasChanged = false
  const tables = database.prepare("select name from sqlite_schema where name in ('entity', 'quarantine')").all()
  for (const { name: table } of tables) {
    const isMap = "collection = 'dependencies'"
    const update = database.prepare(`update ${table} set value = ? where ${isMap} and value = ?`)
    for (const { value } of database.prepare(`select value from ${table} where ${isMap}`).all()) {
      const concealed = concealLegacyNames(String(value))
      if (concealed === String(value)) continue
      update.run(concealed, String(value))
      hasChanged = true
    }
  }
  return hasChanged
}
