import type { AlertingSummary } from '../../api/alerts.ts'
import type { Problem } from '../../api/problems.ts'
import type { Host, Status } from '../../api/status.ts'
import { appendDeadline, durationText } from '../../api/words/format.ts'
import { instanceLines } from '../../api/words/pair.ts'
import { formatWatts, outletName, outletRemarks, requestLines } from '../../api/words/power.ts'
import {
  deliveryProblems,
  dryRunNotice,
  healthySentence,
  hostRemarks,
  hostSortRank,
  isolationNotice,
  monitoringProblems,
} from '../../api/words/status.ts'
import { wrap } from '../../core/layout.ts'
import { largest } from '../../core/long-lists.ts'
import { asClause } from '../../core/phrase.ts'
import { progressText } from '../../core/problems/words.ts'
import { sanitizeLine } from '../../core/visible.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Paint, type Style, VERDICT_STYLE } from '../text/paint.ts'
import { type Cell, tableRows } from '../text/table.ts'
import { eventLine } from './events.ts'
import { deviceLines, operationLines } from './power.ts'

export type { Canvas } from '../text/canvas.ts'

/** The maximum number of problems shown at the top of the output. `status --json` and the page list all problems. */
const MAX_SHOWN_PROBLEMS = 5
const MAX_SHOWN_CONSEQUENCES = 5

/**
 * Renders the overview of the site, the watchdog, the hosts and the running operations. Problems come first, and
 * healthy details are omitted.
 */
export function renderStatus(status: Status, canvas: Canvas): string {
  const { paint } = canvas
  const sections = [
    [...siteProblemLines(status, canvas), ...watchdogLines(status, canvas)],
    hostTable(status, canvas),
    status.operations.flatMap((operation) => operationLines(operation, canvas)),
    titledSection('Instances', instanceStatusLines(status, paint), canvas),
    titledSection('Requests', requestLines(status.requests), canvas),
    titledSection('References', referenceLines(status, paint), canvas),
    titledSection('Power devices', deviceLines(status.devices.filter(needsAttention), { paint, columns: 0 }), canvas),
    titledSection('Other outlets', unmappedOutletLines(status, paint), canvas),
  ].filter((lines) => lines.length > 0)
  const taken = sections.reduce((sum, lines) => sum + lines.join('\n').split('\n').length + 1, 0)
  const events = titledSection('Recent events', recentEventLines(status, canvas, taken), canvas)
  return [...sections, events]
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

type ShownProblem = Pick<Problem, 'title' | 'severity'> & Partial<Problem>

const SEVERITY_STYLE = { emergency: 'red', critical: 'red', warning: 'yellow', info: undefined } as const

/** Lists the problems and the planned work, or states that there are none. */
function siteProblemLines(status: Status, canvas: Canvas): string[] {
  const { paint, columns } = canvas
  const { hosts, round } = status
  const problems: readonly ShownProblem[] = status.problems ?? problemsOfOlderVersion(status)
  const all = problems.filter(({ severity, planned }) => severity !== 'info' || planned === true)
  const isolated = isolationNotice(status).map((sentence) => paint('red', wrap(sentence, columns, '  ')))
  const isCalm = isolated.length === 0 && all.every(({ planned }) => planned)
  const isHealthy = isCalm && (all.length === 0 || hosts.every(({ verdict }) => verdict === 'up'))
  return [
    ...isolated,
    ...(isHealthy ? [paint('green', wrap(healthySentence(hosts, round.started !== undefined), columns, '  '))] : []),
    ...all.slice(0, MAX_SHOWN_PROBLEMS).flatMap((problem) => problemLines(problem, canvas)),
    ...(all.length > MAX_SHOWN_PROBLEMS ? [`and ${all.length - MAX_SHOWN_PROBLEMS} more`] : []),
  ]
}

function problemLines(problem: ShownProblem, { paint, columns }: Canvas): string[] {
  const { title, severity, planned, kind, detail, doing, due, action, acknowledgedBy, consequences = [] } = problem
  const more = consequences.length - MAX_SHOWN_CONSEQUENCES
  const head = [
    `${planned === true ? 'In progress: ' : ''}${asClause(title)}.`,
    // The evidence for a failed host is shown in the host table instead.
    ...(detail === undefined || (kind === 'host' && planned !== true) ? [] : [detail]),
    ...(doing === undefined ? [] : [progressText(doing, due?.what, due?.at.inMs)]),
    ...(problem.silenced === true ? ['(silenced)'] : []),
    ...(acknowledgedBy === undefined ? [] : [`(acknowledged by ${acknowledgedBy})`]),
  ]
  const below = [
    ...(action === undefined ? [] : [`Needs you: ${action}`]),
    ...consequences.slice(0, MAX_SHOWN_CONSEQUENCES).map(({ sentence }) => `- ${sentence}`),
    ...(more > 0 ? [`- and ${more} more`] : []),
  ]
  return [
    paint(SEVERITY_STYLE[severity], wrap(sanitizeLine(head.join(' ')), columns, '  ')),
    ...below.map((line) => `  ${wrap(sanitizeLine(line), columns === 0 ? 0 : columns - 2, '    ')}`),
  ]
}

/**
 * Derives the problems from the status of an older watchdog, which sends only sentences or only the state of each host.
 */
function problemsOfOlderVersion({ troubles, hosts }: Status): ShownProblem[] {
  if (troubles !== undefined) return troubles.map(({ severity, sentence }) => ({ severity, title: sentence }))
  return hosts
    .filter(({ verdict }) => verdict !== 'up')
    .map(({ name, verdict }) =>
      verdict === 'unknown'
        ? { severity: 'warning', title: `The state of ${name} is unknown` }
        : { severity: 'critical', title: `${name} is ${verdict}` },
    )
}

/** Renders the health of the watchdog itself and of alert delivery. */
function watchdogLines(status: Status, { paint, columns }: Canvas): string[] {
  const { round, health, version, started, mode } = status
  const turn = round.started === undefined ? 'no checks yet' : `last check ${durationText(round.started.agoMs)} ago`
  const state = health.live
    ? health.ready
      ? paint('green', 'healthy')
      : paint('yellow', 'starting')
    : paint('red', 'UNHEALTHY')
  const troubles = [...health.reasons, ...monitoringProblems(status)]
  return [
    wrap(`Watchdog ${state}, mode ${mode}, ${turn}, up ${durationText(started.agoMs)} (${version})`, columns, '  '),
    ...troubles.map((sentence) => paint('red', wrap(`! ${sentence}`, columns, '  '))),
    ...dryRunNotice(status).map((sentence) => paint('yellow', wrap(sentence, columns, '  '))),
    ...(health.alerting === undefined ? [] : [wrap(alertSummaryLine(health.alerting, paint), columns, '  ')]),
  ]
}

function instanceStatusLines({ pair }: Status, paint: Paint): string[] {
  if (pair === undefined) return []
  return instanceLines(pair).map(({ isHealthy, sentence }) => (isHealthy ? sentence : paint('yellow', sentence)))
}

const COLUMNS = [
  { title: 'HOST' },
  { title: 'CLUSTER', spare: 4 },
  { title: 'ADDRESS', spare: 5 },
  { title: 'VERDICT' },
  { title: 'SINCE', right: true },
  { title: 'FAILS', right: true, spare: 3 },
  { title: 'CYCLES', right: true, spare: 2 },
  { title: 'OUTLETS', spare: 1 },
  { title: 'POWER', right: true, spare: 3 },
  { title: 'PROVED', right: true, spare: 3 },
] as const

function hostTable(status: Status, canvas: Canvas): string[] {
  if (status.hosts.length === 0) return []
  const severalClusters = new Set(status.hosts.map(({ cluster }) => cluster)).size > 1
  const remarksOf = new Map(status.hosts.map((host) => [host, hostRemarkLines(host, canvas)]))
  const ordered = status.hosts.toSorted((a, b) => hostSortRank(a, remarksOf.get(a)) - hostSortRank(b, remarksOf.get(b)))
  const rows = ordered.map((host): Cell[] => [
    host.name,
    severalClusters ? host.cluster : '',
    host.address,
    { text: host.verdict, style: VERDICT_STYLE[host.verdict] },
    host.since === undefined ? '' : durationText(host.since.agoMs),
    host.failures === 0 ? '' : { text: String(host.failures), style: 'yellow' },
    cyclesCell(host),
    host.outlets.map((outlet) => `${outletName(outlet)} ${outlet.state}`).join(', '),
    powerCell(host),
    host.recoveryProof === undefined ? '' : `${durationText(host.recoveryProof.proved.agoMs)} ago`,
  ])
  const [titles = [], ...groups] = tableRows(COLUMNS, rows, canvas)
  return [...titles, ...groups.flatMap((lines, index) => [...lines, ...(remarksOf.get(ordered[index] as Host) ?? [])])]
}

function cyclesCell({ watchedOnly, outage, lockout, maxCycles }: Host): Cell {
  if (watchedOnly || (outage === undefined && lockout === undefined)) return ''
  const done = outage?.cycles ?? 0
  const style: Style | undefined = done > 0 ? 'yellow' : undefined
  return { text: `${done}/${maxCycles}`, style: lockout === undefined ? style : 'red' }
}

function powerCell(host: Host): Cell {
  const metered = host.outlets.filter((outlet) => outlet.watts !== undefined)
  if (metered.length === 0) return ''
  const total = metered.reduce((sum, outlet) => sum + (outlet.watts ?? 0), 0)
  return { text: formatWatts(total), style: metered.some(({ overLimit }) => overLimit) ? 'red' : undefined }
}

/** Returns the remarks on a host that needs attention. A healthy host has none. */
function hostRemarkLines(host: Host, { paint, columns }: Canvas): string[] {
  const lines = [
    ...hostRemarks(host),
    ...(host.verdict === 'up' || host.next === undefined
      ? []
      : [`next: ${appendDeadline(host.next.sentence, host.next.due)}`]),
  ]
  return lines.map((line, index) => {
    const branch = index === lines.length - 1 ? '└' : '├'
    return `  ${paint('dim', branch)} ${wrap(line, columns === 0 ? 0 : columns - 4, '      ')}`
  })
}

/**
 * Lists the reference targets (addresses such as the gateway, which are probed to test the watchdog's own network) that
 * are not responding.
 */
function referenceLines(status: Status, paint: Paint): string[] {
  const odd = status.references.filter(({ answers }) => answers !== true)
  const width = largest(odd.map(({ name }) => name.length))
  return odd.map(({ name, address, answers, probes }) => {
    const state = answers === null ? paint('yellow', 'not checked yet') : paint('red', 'no reply')
    const details = probes.map((each) => (each.detail === undefined ? each.name : `${each.name} ${each.detail}`))
    return `${name.padEnd(width)}  ${state}  ${address}  ${details.join(', ')}`
  })
}

function needsAttention({ reachable, identityOk, faults }: Status['devices'][number]): boolean {
  return reachable !== true || identityOk === false || faults !== undefined
}

/** Lists the outlets that are not mapped to a host and need attention. `outlets list` shows all outlets. */
function unmappedOutletLines(status: Status, paint: Paint): string[] {
  const odd = status.otherOutlets.flatMap((outlet) => {
    const says = outletRemarks({ ...outlet, protected: false })
    return says === '' ? [] : [{ outlet, says }]
  })
  const width = largest(odd.map(({ outlet }) => outletName(outlet).length))
  return odd.map(({ outlet, says }) => {
    const { label, alias, state, overLimit } = outlet
    const parts = [outletName(outlet).padEnd(width), label ?? alias ?? '', state, formatWatts(outlet.watts)]
    return `${parts.filter((part) => part !== '').join('  ')}  ${paint(overLimit ? 'red' : 'dim', says)}`
  })
}

/** The number of terminal lines reserved for the section title and the shell prompt. */
const RESERVED_LINES = 2

/** Renders the latest events. A terminal shows the newest first, and only as many as fit without scrolling. */
function recentEventLines({ events }: Status, { paint, columns, rows = 0 }: Canvas, taken: number): string[] {
  const canvas = { paint, columns: columns === 0 ? 0 : columns - 2 }
  const lines = events.map((event) => eventLine(event, canvas, 'clock'))
  if (columns === 0) return lines
  let free = rows === 0 ? Number.POSITIVE_INFINITY : rows - taken - RESERVED_LINES
  return lines.reverse().filter((line) => {
    free -= line.split('\n').length
    return free >= 0
  })
}

function titledSection(title: string, lines: readonly string[], { paint, columns }: Canvas): string[] {
  if (lines.length === 0) return []
  const inside = columns === 0 ? 0 : columns - 2
  return [
    paint('bold', title),
    ...lines.flatMap((line) => line.split('\n').flatMap((part) => `  ${wrap(part, inside, '      ')}`)),
  ]
}

const SEVERITY_ORDER = ['emergency', 'critical', 'warning', 'info']

/** Summarizes the firing alerts and any delivery problems in one line. */
export function alertSummaryLine(brief: AlertingSummary, paint: Paint): string {
  const trouble = deliveryProblems(brief)
  const grave = trouble.length > 0 || firingAlertCount(brief) > 0
  return paint(grave ? 'yellow' : undefined, `Alerts: ${[describeFiringAlerts(brief), ...trouble].join('; ')}.`)
}

export function firingAlertCount({ firing }: AlertingSummary): number {
  return Object.values(firing).reduce((sum, each) => sum + each, 0)
}

function describeFiringAlerts(brief: AlertingSummary): string {
  const kinds = SEVERITY_ORDER.flatMap((severity) =>
    (brief.firing[severity] ?? 0) > 0 ? [`${brief.firing[severity]} ${severity}`] : [],
  )
  return kinds.length === 0 ? 'none' : `${kinds.join(', ')}`
}
