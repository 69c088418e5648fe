import { MINUTE_MS } from '../site.ts'
import { listBreaches } from './breaches.ts'
import { HARDWARE_FAILURES, PLAIN_FAILURES } from './failures.ts'
import type { Intervention } from './interventions.ts'
import { type Comparison, type Gap, listLeftDown } from './measure.ts'
import type { OrdinaryNight } from './nights.ts'
import { QUIET_NIGHTS } from './quiet-nights.ts'

const SECTIONS = {
  'One failure on plain hardware': PLAIN_FAILURES,
  'One failure on other hardware': HARDWARE_FAILURES,
  'Nothing fails': QUIET_NIGHTS,
}
export const ALL_NIGHTS = Object.values(SECTIONS).flat()

const INTRODUCTION = `# Ordinary nights

A test writes and checks this table. [The method](../../../../docs/ordinary-nights.md) explains the nights and the columns.
Times are in minutes, and "alone" is the same night with Proxmox alone.`

const TOTALS = ['whole', 'whole, alone', 'at boot', 'at boot, alone', 'hard stops', 'hard stops, alone'] as const
const COLUMNS = ['night', ...TOTALS, 'shut down', 'cut', 'started', 'left down', 'judge'] as const
const NEVER = 'NO'

export type Row = Readonly<Record<(typeof COLUMNS)[number], string>>

export function buildRow(night: OrdinaryNight, comparison: Comparison): Row {
  const { watched, alone } = comparison
  // If nothing fails, whatever stays down with Proxmox alone is down because of the owner.
  const meantToBeDown = night.quiet === undefined ? [] : listLeftDown(alone.gaps)
  const isNeeded = ({ name }: Gap) => !meantToBeDown.includes(name)
  const isNeededAtBoot = (gap: Gap) => isNeeded(gap) && !gap.lacksStartAtBoot
  // In a night without a failure, an exception is listed among the breaches.
  const excuses = night.quiet === undefined ? watched.excuses : []
  const exceptions = new Set(excuses.map((name) => `exception: ${name}`))
  return {
    night: night.name,
    whole: formatMinutes(watched.gaps.filter(isNeeded)),
    'whole, alone': formatMinutes(alone.gaps.filter(isNeeded)),
    'at boot': formatMinutes(watched.gaps.filter(isNeededAtBoot)),
    'at boot, alone': formatMinutes(alone.gaps.filter(isNeededAtBoot)),
    'hard stops': `${watched.hardStopCount}`,
    'hard stops, alone': `${alone.hardStopCount}`,
    'shut down': formatSubjects(watched.interventions, 'stop'),
    cut: formatSubjects(watched.interventions, 'cut'),
    started: formatSubjects(watched.interventions, 'start'),
    'left down': listLeftDown(watched.gaps).toSorted().join(', '),
    judge: [...listBreaches(night, comparison), ...exceptions].join('; '),
  }
}

function formatMinutes(gaps: readonly Gap[]): string {
  const longestMs = Math.max(0, ...gaps.map(({ backAfterMs }) => backAfterMs ?? Number.POSITIVE_INFINITY))
  return Number.isFinite(longestMs) ? (longestMs / MINUTE_MS).toFixed(1) : NEVER
}

function formatSubjects(interventions: readonly Intervention[], wanted: Intervention['kind']): string {
  const chosen = interventions.filter(({ kind }) => kind === wanted)
  return [...Map.groupBy(chosen, ({ subject }) => subject)]
    .map(([subject, { length }]) => (length === 1 ? subject : `${subject} ×${length}`))
    .toSorted()
    .join(', ')
}

/** Returns the rows of a file that `formatTable` has written, by night. */
export function parseTable(text: string): Map<string, Row> {
  const rows = new Map<string, Row>()
  for (const line of text.split('\n')) {
    const cells = line.split('|').slice(1, -1)
    const row = Object.fromEntries(COLUMNS.map((column, index) => [column, cells[index]?.trim() ?? ''])) as Row
    if (ALL_NIGHTS.some(({ name }) => name === row.night)) rows.set(row.night, row)
  }
  return rows
}

export function formatTable(rowsByNight: ReadonlyMap<string, Row>): string {
  const sections = Object.entries(SECTIONS).map(([title, nights]) => ({
    title,
    rows: nights.flatMap(({ name }) => rowsByNight.get(name) ?? []),
  }))
  const totals = sections.map(({ title, rows }) => [title, rows.length, ...TOTALS.map((column) => sumUp(rows, column))])
  const toCells = (row: Row) => COLUMNS.map((column) => row[column])
  const details = sections.flatMap(({ title, rows }) => [`## ${title}`, formatMarkdown(COLUMNS, rows.map(toCells))])
  return `${[INTRODUCTION, formatMarkdown(['totals', 'nights', ...TOTALS], totals), ...details].join('\n\n')}\n`
}

/** Adds up the hard stops, or counts the nights that have a time. */
function sumUp(rows: readonly Row[], column: (typeof TOTALS)[number]): number {
  if (column.startsWith('hard stops')) return rows.reduce((sum, row) => sum + Number(row[column]), 0)
  return rows.filter((row) => row[column] !== NEVER).length
}

/** The cells are not padded, so that a night that changes does not move the others in the diff. */
function formatMarkdown(headings: readonly string[], lines: readonly (readonly (string | number)[])[]): string {
  return [headings, headings.map(() => '---'), ...lines].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}
