import { formatDurationText, formatLocalTime } from '../../api/text/format.ts'
import {
  describeChangesToUndo,
  describeHostUpdateState,
  describePlannedGuests,
  describePlannedHost,
  describeRunState,
  describeUpdateSchedule,
  formatHostUpdateDetails,
  formatRunProgress,
  formatRunTitle,
  isBeingUpdated,
  isHostUpdateDone,
  isTestRun,
  summarizeUpdatePlan,
  UPDATES_NOT_CONFIGURED_MESSAGE,
} from '../../api/text/updates.ts'
import type { UpdatePlan, UpdateRunResponse, UpdatesResponse } from '../../api/updates.ts'
import { formatCommaList, withGuestTitles } from '../../core/format.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Style, sanitizeLine } from '../text/paint.ts'
import { renderTable, wrap } from '../text/table.ts'

const TONE_STYLES = { ok: 'green', unknown: 'dim', warning: 'yellow', critical: 'red' } as const
const NO_RUNS_MESSAGE = 'No update has run yet. To preview one, run `proxmox-watchdog updates plan`.'
const RESUME_OR_ABORT_HINT =
  'Continue with `proxmox-watchdog updates resume`, or cancel it with `proxmox-watchdog updates abort`.'
const MAX_LISTED_PACKAGES = 8

export function renderUpdates({ schedule, run }: UpdatesResponse, canvas: Canvas): string {
  const scheduleText =
    schedule === undefined ? UPDATES_NOT_CONFIGURED_MESSAGE : sanitizeLine(describeUpdateSchedule(schedule))
  if (run !== undefined) return `${renderUpdateRun(run, canvas)}\n\n${scheduleText}`
  return schedule === undefined ? scheduleText : `${NO_RUNS_MESSAGE}\n${scheduleText}`
}

function toStateCell(run: UpdateRunResponse) {
  const { text, tone } = describeRunState(run.state, isTestRun(run) || run.hosts.every(isHostUpdateDone))
  return { text, style: TONE_STYLES[tone] }
}

export function renderUpdateRun(run: UpdateRunResponse, canvas: Canvas): string {
  const { paint } = canvas
  const { state, started, by, sentence, hosts } = run
  const title = paint('bold', formatRunTitle(run))
  const stateCell = toStateCell(run)
  const rows = hosts.map((host) => {
    const { text, tone } = describeHostUpdateState(host, run)
    const ms = isBeingUpdated(host, run) ? host.since.agoMs : host.tookMs
    return [
      host.host,
      { text, style: TONE_STYLES[tone] },
      ms === undefined ? '' : formatDurationText(ms),
      formatHostUpdateDetails(host),
    ]
  })
  const columns = [
    { title: 'HOST' },
    { title: 'STATE' },
    { title: 'TIME', alignRight: true },
    { title: 'DETAILS', isFreeText: true },
  ] as const
  const footerLines = [
    ...hosts.flatMap(({ notes }) => notes).filter((note) => !sentence.includes(note)),
    ...(state === 'paused' || state === 'stopped' ? [...describeChangesToUndo(run), RESUME_OR_ABORT_HINT] : []),
  ]
  return [
    `${title} ${paint(stateCell.style, stateCell.text)}: ${formatRunProgress(run)}. Started ${formatDurationText(started.agoMs)} ago by ${sanitizeLine(by)}.`,
    sanitizeLine(sentence),
    '',
    ...renderTable(columns, rows, canvas),
    ...(footerLines.length === 0 ? [] : ['', ...footerLines.map(sanitizeLine)]),
  ].join('\n')
}

export function renderUpdateHistory(runs: readonly UpdateRunResponse[], canvas: Canvas): string {
  if (runs.length === 0) return NO_RUNS_MESSAGE
  const columns = [
    { title: 'STARTED' },
    { title: 'BY', dropPriority: 1 },
    { title: 'STATE' },
    { title: 'TOOK', alignRight: true, dropPriority: 2 },
    { title: 'REPORT', isFreeText: true },
  ] as const
  const rows = runs.map((run) => [
    formatLocalTime(run.started.at),
    run.by,
    toStateCell(run),
    run.ended === undefined ? '' : formatDurationText(run.started.agoMs - run.ended.agoMs),
    run.sentence,
  ])
  return renderTable(columns, rows, canvas).join('\n')
}

export function renderUpdatePlan(plan: UpdatePlan, showAllPackages: boolean, { paint, columns }: Canvas): string {
  const line = (text: string, style?: Style) => paint(style, wrap(`  ${sanitizeLine(text)}`, columns, '    '))
  const objectionLines = (objections: UpdatePlan['objections']) =>
    objections.map(({ sentence, lasting }) =>
      line(`${lasting === true ? 'Blocks the update' : 'Delays the update'}: ${sentence}`, 'red'),
    )
  const verdict = summarizeUpdatePlan(plan)
  const hosts = plan.hosts.flatMap((host) => [
    '',
    paint('bold', sanitizeLine(describePlannedHost(host))),
    ...objectionLines(host.objections),
    ...host.warnings.map((sentence) => line(`Warning: ${sentence}`, 'yellow')),
    ...packageLines(host.packages ?? [], showAllPackages).map((text) => line(text, 'dim')),
    ...describePlannedGuests(host).map((sentence) => line(sentence)),
    ...host.steps.map(({ atMs, what }) =>
      line(`${`+${formatDurationText(atMs)}`.padEnd(12)} ${withGuestTitles(what, host.guests)}`),
    ),
    ...(host.ifRebootHangs === undefined ? [] : [line(host.ifRebootHangs)]),
  ])
  return [paint(TONE_STYLES[verdict.tone], verdict.sentence), ...objectionLines(plan.objections), ...hosts].join('\n')
}

function packageLines(packages: NonNullable<UpdatePlan['hosts'][number]['packages']>, showAll: boolean): string[] {
  if (showAll || packages.length === 0) return packages.map(({ name, from = 'new', to }) => `${name} ${from} -> ${to}`)
  const names = packages.map(({ name }) => name)
  const hint = names.length > MAX_LISTED_PACKAGES ? ' (see --packages)' : ''
  return [`Packages: ${formatCommaList(names, MAX_LISTED_PACKAGES)}${hint}`]
}
