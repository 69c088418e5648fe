import { BACKUP_STATE_LABELS, type BackupState, type Backups } from '../../api/backups.ts'
import type { CheckResult } from '../../api/checks.ts'
import { listBackupAdvice } from '../../api/text/backups.ts'
import {
  formatByteSize,
  formatDurationText,
  formatLocalTime,
  formatPercentage,
  roundFillLevel,
} from '../../api/text/format.ts'
import type { FutureTime, PastTime } from '../../api/values.ts'
import { formatGuestName } from '../../core/format.ts'
import { wrap } from '../../core/layout.ts'
import { MINUTE_MS } from '../../core/time.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'
import { type Cell, renderTable } from '../text/table.ts'

const GUEST_COLUMNS = [
  { title: 'GUEST' },
  { title: 'CLUSTER', dropPriority: 2 },
  { title: 'NODE', dropPriority: 1 },
  { title: 'STATE' },
  { title: 'LAST GOOD', alignRight: true },
  { title: 'NEXT', alignRight: true, dropPriority: 3 },
  { title: 'STORAGE', dropPriority: 4 },
  { title: 'REMARKS', isFreeText: true },
] as const

const JOB_COLUMNS = [
  { title: 'JOB' },
  { title: 'CLUSTER', dropPriority: 2 },
  { title: 'SCHEDULE' },
  { title: 'STORAGE', dropPriority: 1 },
  { title: 'GUESTS', alignRight: true, dropPriority: 4 },
  { title: 'STATE' },
  { title: 'LAST RUN', alignRight: true },
  { title: 'NEXT', alignRight: true, dropPriority: 3 },
] as const

const TONE_STYLES = { ok: 'green', warning: 'yellow', dim: 'dim' } as const

function stateCell(state: BackupState): Cell {
  const { text, tone } = BACKUP_STATE_LABELS[state]
  return { text, style: TONE_STYLES[tone] }
}

const formatApproximateDuration = (ms: number) =>
  formatDurationText(ms < MINUTE_MS ? ms : Math.floor(ms / MINUTE_MS) * MINUTE_MS)
const formatPastTime = (time?: PastTime) => (time === undefined ? '-' : `${formatApproximateDuration(time.agoMs)} ago`)
const formatFutureTime = (time?: FutureTime) => (time === undefined ? '' : `in ${formatApproximateDuration(time.inMs)}`)

/** Renders the guests, the jobs and each Backup Server. Guests that need attention are listed first. */
export function renderBackups({ guests, jobs, checks }: Backups & { checks: CheckResult[] }, canvas: Canvas): string {
  const hasMultipleClusters = new Set([...guests, ...jobs].map(({ cluster }) => cluster)).size > 1
  const rank = ({ state }: Backups['guests'][number]) => Number(BACKUP_STATE_LABELS[state].tone !== 'warning')
  const guestRows = guests
    .toSorted((a, b) => rank(a) - rank(b))
    .map((guest) => [
      formatGuestName(guest),
      hasMultipleClusters ? guest.cluster : '',
      guest.node,
      stateCell(guest.state),
      formatPastTime(guest.lastGood),
      formatFutureTime(guest.next),
      [...new Set(guest.jobs.flatMap(({ storage }) => storage ?? []))].join(', '),
      guest.sentence ?? '',
    ])
  const jobRows = jobs.map((job): Cell[] => [
    job.id,
    hasMultipleClusters ? job.cluster : '',
    job.schedule ?? '',
    job.storage ?? '',
    job.enabled ? String(job.guests) : '',
    job.enabled ? stateCell(job.state) : { text: 'disabled', style: 'dim' },
    formatPastTime(job.lastRun),
    formatFutureTime(job.next),
  ])
  const clusterChecks = checks.filter(({ sourceKind }) => sourceKind === 'cluster')
  const durationChecks = clusterChecks.filter(({ name }) => name === 'backup-duration')
  const serverChecks = checks.filter(({ sourceKind, name }) => sourceKind !== 'cluster' && name !== 'blind-spots')
  const sections = [
    guests.length > 0
      ? [...renderTable(GUEST_COLUMNS, guestRows, canvas), ...warningLines(listBackupAdvice(guests), canvas)]
      : clusterChecks.slice(0, 1).map(() => 'No guests found.'),
    jobs.length > 0 ? renderTable(JOB_COLUMNS, jobRows, canvas) : [],
    warningLines(
      [...durationChecks.flatMap(listFindingMessages), ...clusterChecks.flatMap(describeSkippedChecks)],
      canvas,
    ),
    ...serverChecks.map((check) => serverSection(check, canvas)),
  ]
  return sections.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n')
}

const listFindingMessages = ({ findings }: CheckResult) => findings.map(({ sentence }) => sentence)
const describeSkippedChecks = ({ unwatched }: CheckResult) =>
  unwatched.map(({ what, why }) => `Cannot check ${what}. ${why}`)

function warningLines(messages: readonly string[], { paint, columns }: Canvas): string[] {
  return [...new Set(messages)].map((sentence) => paint('yellow', wrap(sanitizeLine(sentence), columns, '  ')))
}

function serverSection(check: CheckResult, canvas: Canvas): string[] {
  const { source, title, state, rows } = check
  if (state === 'not-applicable') return []
  const labels = [...new Set(rows.flatMap(({ values }) => values.map(({ label }) => label)))]
  const columns = ['NAME', 'STATE', ...labels].map((label, index) => ({
    title: label.toUpperCase(),
    ...(index > 2 && { dropPriority: index }),
  }))
  const cells = rows.map((row): Cell[] => [
    row.name,
    row.state === 'failing'
      ? { text: 'warning', style: 'yellow' }
      : stateCell(row.state === 'not-applicable' ? 'exempt' : row.state),
    ...labels.map((label) => formatCheckValue(row.values.find((value) => value.label === label))),
  ])
  const notes = warningLines([...listFindingMessages(check), ...describeSkippedChecks(check)], canvas)
  return [
    canvas.paint('bold', sanitizeLine(`${title} on ${source}`)),
    ...(rows.length > 0 ? renderTable(columns, cells, canvas) : notes.length > 0 ? [] : ['No data yet.']),
    ...notes,
  ]
}

function formatCheckValue({
  text = '',
  ratio,
  bytes,
  timeMs,
}: Partial<CheckResult['rows'][number]['values'][number]> = {}) {
  if (ratio !== undefined) return formatPercentage(roundFillLevel(ratio))
  if (bytes !== undefined) return formatByteSize(bytes)
  return timeMs === undefined ? text : formatLocalTime(new Date(timeMs).toISOString())
}
