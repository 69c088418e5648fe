import type { PatchRunResponse } from '../../api/patching.ts'
import { formatDurationText, formatLocalTime } from '../../api/text/format.ts'
import { formatPatchDetails, formatPatchState } from '../../api/text/patching.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'
import { renderTable } from '../text/table.ts'

const NO_RUNS_MESSAGE = 'No guests have been patched yet: see docs/automated-patching-guide.md.'

const STATE_STYLES = {
  waiting: 'dim',
  running: 'yellow',
  updated: 'green',
  succeeded: 'green',
  unchanged: undefined,
  failed: 'red',
  'rolled-back': 'red',
  skipped: 'yellow',
  unknown: 'red',
} as const

export function renderPatchRun(run: PatchRunResponse | undefined, canvas: Canvas): string {
  if (run === undefined) return NO_RUNS_MESSAGE
  const { id, playbook, started, sentence, guests } = run
  const title = `Run ${id}${playbook === undefined ? '' : ` of ${playbook}`}, started ${formatDurationText(started.agoMs)} ago`
  const rows = guests.map((guest) => [
    guest.name,
    { text: formatPatchState(guest, run), style: STATE_STYLES[guest.state] },
    formatPatchDetails(guest),
  ])
  const columns = [{ title: 'GUEST' }, { title: 'STATE' }, { title: 'DETAILS', isFreeText: true }] as const
  return [
    canvas.paint('bold', sanitizeLine(title)),
    sanitizeLine(sentence),
    ...(rows.length === 0 ? [] : ['', ...renderTable(columns, rows, canvas)]),
  ].join('\n')
}

export function renderPatchRuns(runs: readonly PatchRunResponse[], canvas: Canvas): string {
  if (runs.length === 0) return NO_RUNS_MESSAGE
  const rows = runs.map(({ started, state, sentence }) => [
    formatLocalTime(started.at),
    { text: state, style: STATE_STYLES[state] },
    sentence,
  ])
  return renderTable(
    [{ title: 'STARTED' }, { title: 'STATE' }, { title: 'SUMMARY', isFreeText: true }],
    rows,
    canvas,
  ).join('\n')
}
