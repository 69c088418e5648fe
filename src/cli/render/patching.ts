import type { PatchRunResponse } from '../../api/patching.ts'
import { durationText, localTime } from '../../api/words/format.ts'
import { patchDetailOf, patchStateOf } from '../../api/words/patching.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'
import { table } from '../text/table.ts'

const NO_RUNS_MESSAGE = 'No guests have been patched yet: see docs/automated-patching-guide.md.'

const STYLES = {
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
  const title = `Run ${id}${playbook === undefined ? '' : ` of ${playbook}`}, started ${durationText(started.agoMs)} ago`
  const rows = guests.map((guest) => [
    guest.name,
    { text: patchStateOf(guest, run), style: STYLES[guest.state] },
    patchDetailOf(guest),
  ])
  const columns = [{ title: 'GUEST' }, { title: 'STATE' }, { title: 'DETAILS', prose: true }] as const
  return [
    canvas.paint('bold', sanitizeLine(title)),
    sanitizeLine(sentence),
    ...(rows.length === 0 ? [] : ['', ...table(columns, rows, canvas)]),
  ].join('\n')
}

export function renderPatchRuns(runs: readonly PatchRunResponse[], canvas: Canvas): string {
  if (runs.length === 0) return NO_RUNS_MESSAGE
  const rows = runs.map(({ started, state, sentence }) => [
    localTime(started.at),
    { text: state, style: STYLES[state] },
    sentence,
  ])
  return table([{ title: 'STARTED' }, { title: 'STATE' }, { title: 'SUMMARY', prose: true }], rows, canvas).join('\n')
}
