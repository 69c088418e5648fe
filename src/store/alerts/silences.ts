import type { SQLInputValue } from 'node:sqlite'
import type { Silence } from '../../core/alert-catalog/types.ts'
import { isAcceptedRisk, isSilencedProblem } from '../../core/alerts/routing/muting.ts'
import { parseJsonObject } from '../../core/json.ts'
import type { AlertRows, WithoutId } from '../../ports/alert-store.ts'
import type { AlertSql } from './sql.ts'
import { type DecodeFailure, insertStatement, parseJsonColumn, type Row, toSqlBoolean, updateStatement } from './sql.ts'

const COLUMNS = ['matchers', 'starts_ms', 'ends_ms', 'made_by', 'comment', 'is_ignore_rule', 'risk', 'problem']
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
  const { matchers, startsMs, endsMs, by, comment, isIgnoreRule = false, risk, problem } = silence
  const details = [risk, problem].map((value) => (value === undefined ? null : JSON.stringify(value)))
  return [JSON.stringify(matchers), startsMs, endsMs, by, comment, toSqlBoolean(isIgnoreRule), ...details]
}

function decodeSilence(row: Row): Silence | DecodeFailure {
  const matchers = parseJsonColumn(row.matchers)
  if ('unreadable' in matchers) return matchers
  if (!isStringArray(matchers.value)) return { unreadable: 'matchers' }
  const risk = row.risk === null ? undefined : parseJsonObject(String(row.risk))
  if (row.risk !== null && !isAcceptedRisk(risk)) return { unreadable: 'risk' }
  const problem = row.problem === null ? undefined : parseJsonObject(String(row.problem))
  if (row.problem !== null && !isSilencedProblem(problem)) return { unreadable: 'problem' }
  return {
    id: row.id as number,
    matchers: matchers.value,
    startsMs: row.starts_ms as number,
    endsMs: row.ends_ms as number,
    by: row.made_by as string,
    comment: row.comment as string,
    ...(row.is_ignore_rule === 1 && { isIgnoreRule: true }),
    ...(isAcceptedRisk(risk) && { risk }),
    ...(isSilencedProblem(problem) && { problem }),
  }
}

function isStringArray(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string')
}
