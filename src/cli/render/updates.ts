import type { UpdatePlan, UpdateRunResponse, Updates } from '../../api/updates.ts'
import { durationText, localTime } from '../../api/words/format.ts'
import {
  describeChangesToUndo,
  describePlannedGuests,
  describePlannedHost,
  hostDetails,
  hostState,
  isBeingUpdated,
  NOT_CONFIGURED,
  planVerdict,
  progressOf,
  RUN_TONES,
  runTitle,
  scheduleSentence,
} from '../../api/words/updates.ts'
import { withGuestTitles } from '../../core/phrase.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Style, sanitizeLine } from '../text/paint.ts'
import { table, wrap } from '../text/table.ts'

const STYLES = { ok: 'green', unknown: 'dim', warning: 'yellow', critical: 'red' } as const
const NO_RUNS_MESSAGE = 'No update has run yet. `proxmox-watchdog updates plan` shows what one would do.'
const RESUME_OR_ABORT_HINT =
  'Continue with `proxmox-watchdog updates resume`, or cancel it with `proxmox-watchdog updates abort`.'
const MAX_LISTED_PACKAGES = 8

export function renderUpdates({ schedule, run }: Updates, canvas: Canvas): string {
  const when = schedule === undefined ? NOT_CONFIGURED : sanitizeLine(scheduleSentence(schedule))
  if (run !== undefined) return `${renderUpdateRun(run, canvas)}\n\n${when}`
  return schedule === undefined ? when : `${NO_RUNS_MESSAGE}\n${when}`
}

export function renderUpdateRun(run: UpdateRunResponse, canvas: Canvas): string {
  const { paint } = canvas
  const { state, started, by, sentence, hosts } = run
  const title = paint('bold', runTitle(run))
  const rows = hosts.map((host) => {
    const { text, tone } = hostState(host, run)
    const ms = isBeingUpdated(host, run) ? host.since.agoMs : host.tookMs
    return [host.host, { text, style: STYLES[tone] }, ms === undefined ? '' : durationText(ms), hostDetails(host)]
  })
  const columns = [
    { title: 'HOST' },
    { title: 'STATE' },
    { title: 'TIME', right: true },
    { title: 'DETAILS', prose: true },
  ] as const
  const remarks = [
    ...hosts.flatMap(({ notes }) => notes).filter((note) => !sentence.includes(note)),
    ...(state === 'paused' || state === 'stopped' ? [...describeChangesToUndo(run), RESUME_OR_ABORT_HINT] : []),
  ]
  return [
    `${title} ${paint(STYLES[RUN_TONES[state]], state)}: ${progressOf(run)}. Started ${durationText(started.agoMs)} ago by ${sanitizeLine(by)}.`,
    sanitizeLine(sentence),
    '',
    ...table(columns, rows, canvas),
    ...(remarks.length === 0 ? [] : ['', ...remarks.map(sanitizeLine)]),
  ].join('\n')
}

export function renderUpdateHistory(runs: readonly UpdateRunResponse[], canvas: Canvas): string {
  if (runs.length === 0) return NO_RUNS_MESSAGE
  const columns = [
    { title: 'STARTED' },
    { title: 'BY', spare: 1 },
    { title: 'STATE' },
    { title: 'TOOK', right: true, spare: 2 },
    { title: 'REPORT', prose: true },
  ] as const
  const rows = runs.map(({ started, ended, by, state, sentence }) => [
    localTime(started.at),
    by,
    { text: state, style: STYLES[RUN_TONES[state]] },
    ended === undefined ? '' : durationText(started.agoMs - ended.agoMs),
    sentence,
  ])
  return table(columns, rows, canvas).join('\n')
}

export function renderUpdatePlan(plan: UpdatePlan, allPackages: boolean, { paint, columns }: Canvas): string {
  const line = (text: string, style?: Style) => paint(style, wrap(`  ${sanitizeLine(text)}`, columns, '    '))
  const against = (objections: UpdatePlan['objections']) =>
    objections.map(({ sentence, lasting }) =>
      line(`${lasting === true ? 'Blocks the update' : 'Delays the update'}: ${sentence}`, 'red'),
    )
  const verdict = planVerdict(plan)
  const hosts = plan.hosts.flatMap((host) => [
    '',
    paint('bold', sanitizeLine(describePlannedHost(host))),
    ...against(host.objections),
    ...host.warnings.map((sentence) => line(`Warning: ${sentence}`, 'yellow')),
    ...packageLines(host.packages ?? [], allPackages).map((text) => line(text, 'dim')),
    ...describePlannedGuests(host).map((sentence) => line(sentence)),
    ...host.steps.map(({ atMs, what }) =>
      line(`${`+${durationText(atMs)}`.padEnd(12)} ${withGuestTitles(what, host.guests)}`),
    ),
    ...(host.ifRebootHangs === undefined ? [] : [line(host.ifRebootHangs)]),
  ])
  return [paint(STYLES[verdict.tone], verdict.sentence), ...against(plan.objections), ...hosts].join('\n')
}

function packageLines(packages: NonNullable<UpdatePlan['hosts'][number]['packages']>, all: boolean): string[] {
  if (all || packages.length === 0) return packages.map(({ name, from = 'new', to }) => `${name} ${from} -> ${to}`)
  const names = packages.slice(0, MAX_LISTED_PACKAGES).map(({ name }) => name)
  const more = packages.length - names.length
  return [`Packages: ${names.join(', ')}${more > 0 ? ` and ${more} more (--packages)` : ''}`]
}
