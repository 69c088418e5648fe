import { MINUTE_MS } from '../site.ts'
import { APPLICATION_CHORES, APPLICATION_FAILURES } from './application-nights.ts'
import { listBreaches } from './breaches.ts'
import { HARDWARE_FAILURES, HOMELAB_FAILURES, PLAIN_FAILURES, SELF_FENCES, WORN_BATTERIES } from './failures.ts'
import type { Intervention } from './interventions.ts'
import { type Comparison, type Gap, listLeftDown } from './measure.ts'
import type { OrdinaryNight } from './nights.ts'
import { countRings } from './posts.ts'
import { QUIET_NIGHTS } from './quiet-nights.ts'

const SECTIONS = {
  'One failure on plain hardware': PLAIN_FAILURES,
  'One failure on other hardware': HARDWARE_FAILURES,
  'One failure on a realistic site': HOMELAB_FAILURES,
  'A node fences itself': SELF_FENCES,
  'The battery is worn': WORN_BATTERIES,
  'Nothing fails': QUIET_NIGHTS,
  'An application dies': APPLICATION_FAILURES,
  'The owner works on an application': APPLICATION_CHORES,
}
export const ALL_NIGHTS = Object.values(SECTIONS).flat()

/** Each part of a pattern such as `hang three/, slow-meter` is the name of one night, or words that names must contain. */
export function selectNights(pattern: string): OrdinaryNight[] {
  const names = new Set(ALL_NIGHTS.map(({ name }) => name))
  const matches = (name: string, part: string) =>
    names.has(part) ? name === part : part.split(' ').every((word) => name.includes(word))
  return ALL_NIGHTS.filter(({ name }) => pattern.split(',').some((part) => matches(name, part.trim())))
}

const INTRODUCTION = `# Ordinary nights

A test writes and checks this table. [The method](../../../../docs/ordinary-nights.md) explains the nights and the columns.
Times are in minutes. "Alone" is the same night with Proxmox alone, and "prepared" adds "Start at boot" and upsmon everywhere.`

const TOTALS = [
  'whole',
  'whole, alone',
  'whole, prepared',
  'at boot',
  'at boot, alone',
  'hard stops',
  'hard stops, alone',
  'hard stops, prepared',
  'down',
  'down, prepared',
  'posts',
  'rings',
] as const
const COLUMNS = ['night', ...TOTALS, 'shut down', 'cut', 'started', 'left down', 'judge'] as const
export const NEVER = 'NO'

export type Row = Readonly<Record<(typeof COLUMNS)[number], string>>

export function buildRow(night: OrdinaryNight, comparison: Comparison): Row {
  const { watched, alone, prepared } = comparison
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
    'whole, prepared': formatMinutes(prepared.gaps.filter(isNeeded)),
    'at boot': formatMinutes(watched.gaps.filter(isNeededAtBoot)),
    'at boot, alone': formatMinutes(alone.gaps.filter(isNeededAtBoot)),
    'hard stops': `${watched.hardStopCount}`,
    'hard stops, alone': `${alone.hardStopCount}`,
    'hard stops, prepared': `${prepared.hardStopCount}`,
    down: night.quiet === undefined ? toMinutes(watched.downMs) : '',
    'down, prepared': night.quiet === undefined ? toMinutes(prepared.downMs) : '',
    posts: `${watched.posts.length}`,
    rings: `${countRings(watched.posts)}`,
    'shut down': formatSubjects(watched.interventions, 'stop'),
    cut: formatSubjects(watched.interventions, 'cut'),
    started: formatSubjects(watched.interventions, 'start'),
    'left down': listLeftDown(watched.gaps).toSorted().join(', '),
    judge: [...listBreaches(night, comparison), ...exceptions].join('; '),
  }
}

export const toMinutes = (ms: number) => (ms / MINUTE_MS).toFixed(1)

function formatMinutes(gaps: readonly Gap[]): string {
  const longestMs = Math.max(0, ...gaps.map(({ backAfterMs }) => backAfterMs ?? Number.POSITIVE_INFINITY))
  return Number.isFinite(longestMs) ? toMinutes(longestMs) : NEVER
}

function formatSubjects(interventions: readonly Intervention[], wanted: Intervention['kind']): string {
  const chosen = interventions.filter(({ kind }) => kind === wanted)
  return [...Map.groupBy(chosen, ({ subject }) => subject)]
    .map(([subject, { length }]) => (length === 1 ? subject : `${subject} ×${length}`))
    .toSorted()
    .join(', ')
}

/** Returns the rows of a file that `formatTable` has written, by night. A column that the file lacks is empty. */
export function parseTable(text: string): Map<string, Row> {
  const rows = new Map<string, Row>()
  let headings: string[] = []
  for (const line of text.split('\n')) {
    const cells = line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim())
    if (cells[0] === 'night') headings = cells
    const row = Object.fromEntries(COLUMNS.map((column) => [column, cells[headings.indexOf(column)] ?? ''])) as Row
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

/** Counts the nights that end whole, or adds up any other column. */
export function sumUp(rows: readonly Row[], column: (typeof TOTALS)[number]): number | string {
  const cells = rows.map((row) => row[column])
  if (cells.includes('')) return ''
  if (/^(whole|at boot)/.test(column)) return cells.filter((cell) => cell !== NEVER).length
  return Math.round(cells.reduce((sum, cell) => sum + Number(cell), 0))
}

/** The cells are not padded, so that a night that changes does not move the others in the diff. */
function formatMarkdown(headings: readonly string[], lines: readonly (readonly (string | number)[])[]): string {
  return [headings, headings.map(() => '---'), ...lines].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}
