import type { SQLInputValue } from 'node:sqlite'
import type { Silence } from '../../core/alert-catalog/types.ts'
import type { AlertRows, WithoutId } from '../../ports/alert-store.ts'
import type { AlertSql } from './sql.ts'
import { type DecodeFailure, insertStatement, parseJsonColumn, type Row, updateStatement } from './sql.ts'

const COLUMNS = ['matchers', 'starts_ms', 'ends_ms', 'made_by', 'comment']
const INSERT = insertStatement('silence', COLUMNS)
const UPDATE = updateStatement('silence', COLUMNS)

/** Returns the accessors for silences. A silence is no longer listed once its end time is reached. */
export function createSilenceAccessors(sql: AlertSql): Pick<AlertRows, 'silences' | 'insertSilence' | 'updateSilence'> {
  return {
    silences: (nowMs) =>
      sql
        .readable('silence', decodeSilence, 'select * from silence where ends_ms > ?', nowMs)
        .sort((a, b) => a.id - b.id),
    insertSilence: (silence) => ({ ...silence, id: sql.insert(INSERT, ...toColumnValues(silence)) }),
    updateSilence(silence) {
      sql.run(UPDATE, ...toColumnValues(silence), silence.id)
    },
  }
}

function toColumnValues(silence: WithoutId<Silence>): SQLInputValue[] {
  return [JSON.stringify(silence.matchers), silence.startsMs, silence.endsMs, silence.by, silence.comment]
}

function decodeSilence(row: Row): Silence | DecodeFailure {
  const matchers = parseJsonColumn(row.matchers)
  if ('unreadable' in matchers) return matchers
  if (!isStringArray(matchers.value)) return { unreadable: 'matchers' }
  return {
    id: row.id as number,
    matchers: matchers.value,
    startsMs: row.starts_ms as number,
    endsMs: row.ends_ms as number,
    by: row.made_by as string,
    comment: row.comment as string,
  }
}

function isStringArray(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string')
}
