import type { DatabaseSync } from 'node:sqlite'
import { withoutConfiguredWords } from '../process/configured-words.ts'

/** Any text that contains a legacy device ID contains one of these strings. */
const FORMER_ID_SIGNS = ['command [', 'fence_'] as const

/** Replaces the legacy device IDs in a column value, including inside JSON. */
export function renewIds(text: string): string {
  if (!FORMER_ID_SIGNS.some((word) => text.includes(word))) return text
  if (!/^\s*[[{"]/.test(text)) return withoutConfiguredWords(text)
  try {
    return JSON.stringify(renewIn(JSON.parse(text)))
  } catch {
    return withoutConfiguredWords(text)
  }
}

function renewIn(value: unknown): unknown {
  if (typeof value === 'string') return renewIds(value)
  if (Array.isArray(value)) return value.map(renewIn)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, renewIn(each)]))
}

/**
 * Scrubs legacy device IDs from every text column of `tables`. Earlier versions built the ID of a command device from
 * its whole command line, which could include a password, and showed it in events and alerts. The file is then
 * vacuumed, because SQLite leaves old content in its free pages. Throws SQLite errors.
 */
export function forgetFormerIds(database: DatabaseSync, tables: readonly string[]): void {
  let renewed = 0
  database.exec('pragma secure_delete = on; begin immediate')
  try {
    for (const table of tables) {
      const columns = database.prepare(`select name from pragma_table_info('${table}')`).all()
      for (const { name } of columns) renewed += renewColumn(database, table, String(name))
    }
    database.exec('commit')
  } finally {
    if (database.isTransaction) database.exec('rollback')
    database.exec('pragma secure_delete = off')
  }
  if (renewed > 0) database.exec('vacuum; pragma wal_checkpoint(truncate)')
}

function renewColumn(database: DatabaseSync, table: string, column: string): number {
  const found = FORMER_ID_SIGNS.map((word) => `instr("${column}", '${word}') > 0`).join(' or ')
  const texts = database
    .prepare(`select distinct "${column}" as text from "${table}" where typeof("${column}") = 'text' and (${found})`)
    .all()
  const update = database.prepare(`update "${table}" set "${column}" = ? where "${column}" = ?`)
  let renewed = 0
  for (const { text } of texts as { text: string }[]) {
    const now = renewIds(text)
    // Skip false matches, for which re-encoding the JSON only changes the formatting.
    if (now === text || !mayHoldWords(text)) continue
    update.run(now, text)
    renewed += 1
  }
  return renewed
}

const mayHoldWords = (text: string): boolean => text.includes('command [') || /fence_[^"]*[@?]/.test(text)
