import type { DatabaseSync } from 'node:sqlite'
import { redactLegacyDeviceIds } from '../io/process/command-secrets.ts'

/** Any text that contains a legacy device ID contains one of these strings. */
const LEGACY_ID_MARKERS = ['command [', 'fence_'] as const

/** Replaces the legacy device IDs in a column value, including inside JSON. */
export function replaceLegacyIds(text: string): string {
  if (!LEGACY_ID_MARKERS.some((word) => text.includes(word))) return text
  if (!/^\s*[[{"]/.test(text)) return redactLegacyDeviceIds(text)
  try {
    return JSON.stringify(replaceLegacyIdsIn(JSON.parse(text)))
  } catch {
    return redactLegacyDeviceIds(text)
  }
}

function replaceLegacyIdsIn(value: unknown): unknown {
  if (typeof value === 'string') return replaceLegacyIds(value)
  if (Array.isArray(value)) return value.map(replaceLegacyIdsIn)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, replaceLegacyIdsIn(each)]))
}

/**
 * Scrubs legacy device IDs from every text column of `tables`. Earlier versions built the ID of a command device from
 * its whole command line, which could include a password, and showed it in events and alerts. The file is then
 * vacuumed, because SQLite leaves old content in its free pages. Throws SQLite errors.
 */
export function scrubLegacyIds(database: DatabaseSync, tables: readonly string[]): void {
  let renewed = 0
  database.exec('pragma secure_delete = on; begin immediate')
  try {
    for (const table of tables) {
      const columns = database.prepare(`select name from pragma_table_info('${table}')`).all()
      for (const { name } of columns) renewed += scrubColumn(database, table, String(name))
    }
    database.exec('commit')
  } finally {
    if (database.isTransaction) database.exec('rollback')
    database.exec('pragma secure_delete = off')
  }
  if (renewed > 0) database.exec('vacuum; pragma wal_checkpoint(truncate)')
}

function scrubColumn(database: DatabaseSync, table: string, column: string): number {
  const found = LEGACY_ID_MARKERS.map((word) => `instr("${column}", '${word}') > 0`).join(' or ')
  const texts = database
    .prepare(`select distinct "${column}" as text from "${table}" where typeof("${column}") = 'text' and (${found})`)
    .all()
  const update = database.prepare(`update "${table}" set "${column}" = ? where "${column}" = ?`)
  let renewed = 0
  for (const { text } of texts as { text: string }[]) {
    const now = replaceLegacyIds(text)
    // Skip values that contain no legacy ID and differ only because their JSON was reformatted.
    if (now === text || !mayContainArguments(text)) continue
    update.run(now, text)
    renewed += 1
  }
  return renewed
}

const mayContainArguments = (text: string): boolean => text.includes('command [') || /fence_[^"]*[@?]/.test(text)
