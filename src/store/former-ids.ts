import type { DatabaseSync } from 'node:sqlite'
import { withoutConfiguredWords } from '../process/configured-words.ts'

/** What a text holds that may hold a former id. */
const FORMER_ID_SIGNS = ['command [', 'fence_'] as const

/** Replaces the former ids in a value of a column, also inside the JSON that it may be. */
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
 * Earlier versions gave a command as a power device an id of all its words, a password among them, and showed it in
 * events and alerts. They are replaced in every text of `tables`, and the file is written again, since SQLite leaves what
 * was replaced in its free pages. Throws SQLite's error.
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
    // A row that only looks like one may be written differently and mean the same.
    if (now === text || !mayHoldWords(text)) continue
    update.run(now, text)
    renewed += 1
  }
  return renewed
}

const mayHoldWords = (text: string): boolean => text.includes('command [') || /fence_[^"]*[@?]/.test(text)
