import type { DatabaseSync } from 'node:sqlite'
import { redactLegacyDeviceIds } from '../io/process/command-secrets.ts'

/** Every legacy device ID contains one of these strings, so text without them can be skipped. */
const LEGACY_ID_MARKERS = ['command [', 'fence_'] as const

/** Replaces the legacy device IDs in a column value, including inside JSON. */
export function replaceLegacyIds(text: string): string {
  if (!LEGACY_ID_MARKERS.some((marker) => text.includes(marker))) return text
  if (!/^\s*[[{"]/.test(text)) return redactLegacyDeviceIds(text)
  try {
    return JSON.stringify(replaceLegacyIdsDeep(JSON.parse(text)))
  } catch {
    return redactLegacyDeviceIds(text)
  }
}

function replaceLegacyIdsDeep(value: unknown): unknown {
  if (typeof value === 'string') return replaceLegacyIds(value)
  if (Array.isArray(value)) return value.map(replaceLegacyIdsDeep)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, replaceLegacyIdsDeep(child)]))
}

/**
 * Scrubs legacy device IDs from every text column of `tables`. Throws SQLite errors.
 *
 * Earlier versions used the full command line as the ID of a command-based power device. That ID could contain a
 * password, and it appeared in events and alerts. If any row changed, the database is vacuumed, because SQLite leaves
 * old content in its free pages.
 */
export function scrubLegacyIds(database: DatabaseSync, tables: readonly string[]): void {
  let updatedCount = 0
  database.exec('pragma secure_delete = on; begin immediate')
  try {
    for (const table of tables) {
      const columns = database.prepare(`select name from pragma_table_info('${table}')`).all()
      for (const { name } of columns) updatedCount += scrubColumn(database, table, String(name))
    }
    database.exec('commit')
  } finally {
    if (database.isTransaction) database.exec('rollback')
    database.exec('pragma secure_delete = off')
  }
  if (updatedCount > 0) database.exec('vacuum; pragma wal_checkpoint(truncate)')
}

function scrubColumn(database: DatabaseSync, table: string, column: string): number {
  const condition = LEGACY_ID_MARKERS.map((marker) => `instr("${column}", '${marker}') > 0`).join(' or ')
  const texts = database
    .prepare(
      `select distinct "${column}" as text from "${table}" where typeof("${column}") = 'text' and (${condition})`,
    )
    .all()
  const update = database.prepare(`update "${table}" set "${column}" = ? where "${column}" = ?`)
  let updatedCount = 0
  for (const { text } of texts as { text: string }[]) {
    const scrubbed = replaceLegacyIds(text)
    // Skip values without a legacy ID. Comparing the strings is not enough, because `replaceLegacyIds` also reformats
    // JSON.
    if (scrubbed === text || !mayContainCommandArguments(text)) continue
    update.run(scrubbed, text)
    updatedCount += 1
  }
  return updatedCount
}

const mayContainCommandArguments = (text: string): boolean => text.includes('command [') || /fence_[^"]*[@?]/.test(text)
