import type { Problem } from '../../api/problems.ts'
import type { RiskResponse } from '../../api/risks.ts'
import type { AlertingSummary, Host, Status, StatusResponse } from '../../api/status.ts'
import { appendDeadline, formatDurationText } from '../../api/text/format.ts'
import { describeInstances } from '../../api/text/pair.ts'
import {
  describePowerRequests,
  formatOutletName,
  formatOutletNotes,
  formatOutletState,
  formatWatts,
} from '../../api/text/power.ts'
import { describePresence } from '../../api/text/presence.ts'
import { formatRisk, listOpenRisks, MAX_SHOWN_RISKS } from '../../api/text/risks.ts'
import {
  formatDryRunNotice,
  formatIsolationNotice,
  getShownSeverity,
  hostSortRank,
  listDeliveryProblems,
  listHostWarnings,
  listMonitoringProblems,
} from '../../api/text/status.ts'
import { SEVERITIES_BY_URGENCY } from '../../core/alert-catalog/severity.ts'
import { summarizeApplications } from '../../core/checks/guests/application-results.ts'
import { sanitizeLine } from '../../core/escape.ts'
import { formatCount, formatList, limitLines, stripFinalPeriod } from '../../core/format.ts'
import { adviseOnUnanswered } from '../../core/guests/applications/wording.ts'
import { maxValue } from '../../core/large-arrays.ts'
import { wrap } from '../../core/layout.ts'
import { formatProgressText, stripTitlePrefix } from '../../core/problems/format.ts'
import { DAY_MS } from '../../core/time.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Paint, SEVERITY_STYLE, type Style, VERDICT_STYLE } from '../text/paint.ts'
import { type Cell, renderTableRows } from '../text/table.ts'
import { eventLine } from './events.ts'
import { deviceLines, operationLines } from './power.ts'

export type { Canvas } from '../text/canvas.ts'

/** The maximum number of problems shown at the top of the output. `status --json` and the web UI list all problems. */
const MAX_SHOWN_PROBLEMS = 5
const MAX_SHOWN_CONSEQUENCES = 5

/**
 * Renders the output of the `status` command. The headline and the problems come first, and details about healthy components are omitted.
 */
export function renderStatus(status: StatusResponse, canvas: Canvas, showsAllRisks = false): string {
  const { paint } = canvas
  const sections = [
    [
      ...siteProblemLines(status, canvas),
      ...watchdogHealthLines(status, canvas),
      ...applicationLines(status, canvas),
      ...protectionLines(status, canvas),
    ],
    renderHostTable(status, canvas),
    status.operations.flatMap((operation) => operationLines(operation, canvas)),
    renderSection('Instances', instanceStatusLines(status, paint), canvas),
    renderSection('Requests', describePowerRequests(status.requests), canvas),
    renderSection('References', renderUnresponsiveReferences(status, paint), canvas),
    renderSection('Power devices', deviceLines(status.devices.filter(needsAttention), { paint, columns: 0 }), canvas),
    renderSection('Other outlets', unmappedOutletLines(status, paint), canvas),
    renderSection('Not protected yet', riskLines(status, paint, showsAllRisks), canvas),
    renderSection('Found by earlier checks', inspectedRiskLines(status, paint, showsAllRisks), canvas),
    renderSection('Accepted risks', showsAllRisks ? acceptedRiskLines(status) : [], canvas),
  ].filter((lines) => lines.length > 0)
  const usedRows = sections.reduce((sum, lines) => sum + lines.join('\n').split('\n').length + 1, 0)
  const events = renderSection('Recent events', recentEventLines(status, canvas, usedRows), canvas)
  return [...sections, events]
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

type Headline = StatusResponse['headline']

const HEADLINE_STYLES: Readonly<Partial<Record<Headline['tone'], Style>>> = {
  ok: 'green',
  unknown: 'yellow',
  warning: 'yellow',
  critical: 'red',
}

/** Renders the headline, and below it the problems and the planned work. The headline stands in for its problem's title. */
function siteProblemLines(status: StatusResponse, canvas: Canvas): string[] {
  const { paint, columns } = canvas
  const { headline, problems } = status
  const visibleProblems = problems.filter(
    ({ severity, planned, hasRingReason }) => severity !== 'info' || planned || hasRingReason,
  )
  const topProblem = problems.find(({ id }) => id === headline.problem)
  const otherProblems = visibleProblems.filter((problem) => problem !== topProblem)
  const isolation = formatIsolationNotice(status).filter((sentence) => sentence !== headline.sentence)
  return [
    headlineText(headline, canvas),
    ...(topProblem === undefined ? [] : topProblemLines(topProblem, canvas)),
    ...isolation.map((sentence) => paint('red', wrap(sentence, columns, '  '))),
    ...limitLines(
      otherProblems.map((problem) => problemLines(problem, canvas).join('\n')),
      MAX_SHOWN_PROBLEMS,
    ),
  ]
}

function headlineText({ tone, sentence, note }: Headline, { paint, columns }: Canvas): string {
  const text = note === undefined ? sentence : `${sentence} ${note}`
  return paint(HEADLINE_STYLES[tone], wrap(sanitizeLine(text), columns, '  '))
}

function topProblemLines(problem: Problem, canvas: Canvas): string[] {
  const summary = summarizeProblem(problem)
  return indentLines([...(summary.length === 0 ? [] : [summary.join(' ')]), ...listProblemDetails(problem)], canvas)
}

function problemLines(problem: Problem, canvas: Canvas): string[] {
  const title = `${problem.planned ? 'In progress: ' : ''}${stripFinalPeriod(problem.title)}.`
  const text = wrap(sanitizeLine([title, ...summarizeProblem(problem)].join(' ')), canvas.columns, '  ')
  return [
    canvas.paint(SEVERITY_STYLE[getShownSeverity(problem)], text),
    ...indentLines(listProblemDetails(problem), canvas),
  ]
}

/** Returns the sentences that follow a problem's title. */
function summarizeProblem({ planned, kind, title, detail, doing, due, silenced, acknowledgedBy }: Problem): string[] {
  return [
    // Omit the details of a host problem, because the host table already shows them. Details of planned work are always
    // shown.
    ...(detail === undefined || (kind === 'host' && !planned) ? [] : [stripTitlePrefix(detail, title)].filter(Boolean)),
    ...(doing === undefined ? [] : [formatProgressText(doing, due?.what, due?.at.inMs)]),
    ...(silenced ? ['(silenced)'] : []),
    ...(acknowledgedBy === undefined ? [] : [`(acknowledged by ${acknowledgedBy})`]),
  ]
}

function listProblemDetails({ action, consequences }: Problem): string[] {
  const sentences = consequences.map(({ sentence }) => sentence)
  return [
    ...(action === undefined ? [] : [`Action required: ${action}`]),
    ...limitLines(sentences, MAX_SHOWN_CONSEQUENCES).map((line) => `- ${line}`),
  ]
}

function indentLines(lines: readonly string[], { columns }: Canvas): string[] {
  return lines.map((line) => `  ${wrap(sanitizeLine(line), columns === 0 ? 0 : columns - 2, '    ')}`)
}

/** Renders the health of the watchdog itself and of alert delivery. */
function watchdogHealthLines(status: Status, { paint, columns }: Canvas): string[] {
  const { round, health, version, started, mode } = status
  const lastRoundText =
    round.started === undefined ? 'no checks yet' : `last check ${formatDurationText(round.started.agoMs)} ago`
  const state = health.live
    ? health.ready
      ? paint('green', 'healthy')
      : paint('yellow', 'starting')
    : paint('red', 'UNHEALTHY')
  const healthProblems = [...health.reasons, ...listMonitoringProblems(status)]
  return [
    wrap(
      `Watchdog ${state}, mode ${mode}, ${lastRoundText}, up ${formatDurationText(started.agoMs)} (${version})`,
      columns,
      '  ',
    ),
    ...healthProblems.map((sentence) => paint('red', wrap(`! ${sentence}`, columns, '  '))),
    ...formatDryRunNotice(status).map((sentence) => paint('yellow', wrap(sentence, columns, '  '))),
    ...(health.alerting === undefined
      ? []
      : [wrap(alertSummaryLine(health.alerting, paint, status.pastReboots), columns, '  ')]),
  ]
}

function applicationLines({ applications }: Status, { paint, columns }: Canvas): string[] {
  if (applications === undefined) return []
  const { down, unanswered } = applications
  return [
    paint(down > 0 ? 'yellow' : undefined, wrap(summarizeApplications(applications), columns, '  ')),
    ...(unanswered ? [paint('yellow', wrap(adviseOnUnanswered(unanswered), columns, '  '))] : []),
  ]
}

/** Says in one line what is protected. Areas with the same state and command are named together. */
function protectionLines({ protection }: Status, { columns }: Canvas): string[] {
  if (protection.length === 0) return []
  const groups = Map.groupBy(protection, ({ state, command }) =>
    command === undefined ? state : `${state} (\`${command.replace(/^(sudo )?proxmox-watchdog /, '')}\`)`,
  )
  const parts = [...groups].map(([text, rows]) => `${formatList(rows.map(({ area }) => area))} ${text}`)
  return [wrap(sanitizeLine(`Protection: ${parts.join('; ')}.`), columns, '  ')]
}

function instanceStatusLines({ pair }: Status, paint: Paint): string[] {
  if (pair === undefined) return []
  return describeInstances(pair).map(({ isHealthy, sentence }) => (isHealthy ? sentence : paint('yellow', sentence)))
}

const HOST_COLUMNS = [
  { title: 'HOST' },
  { title: 'CLUSTER', dropPriority: 4 },
  { title: 'ADDRESS', dropPriority: 5 },
  { title: 'VERDICT' },
  { title: 'SINCE', alignRight: true },
  { title: 'FAILS', alignRight: true, dropPriority: 3 },
  { title: 'CYCLES', alignRight: true, dropPriority: 2 },
  { title: 'OUTLETS', dropPriority: 1 },
  { title: 'POWER', alignRight: true, dropPriority: 3 },
  { title: 'VERIFIED', alignRight: true, dropPriority: 3 },
] as const

function renderHostTable(status: Status, canvas: Canvas): string[] {
  if (status.hosts.length === 0) return []
  const hasMultipleClusters = !status.isSingleNode && new Set(status.hosts.map(({ cluster }) => cluster)).size > 1
  const notesByHost = new Map(status.hosts.map((host) => [host, hostNoteLines(host, canvas)]))
  const sortedHosts = status.hosts.toSorted(
    (a, b) => hostSortRank(a, listHostWarnings(a)) - hostSortRank(b, listHostWarnings(b)),
  )
  const rows = sortedHosts.map((host): Cell[] => [
    host.name,
    hasMultipleClusters ? host.cluster : '',
    host.address,
    { text: host.verdict, style: VERDICT_STYLE[host.verdict] },
    host.since === undefined ? '' : formatDurationText(host.since.agoMs),
    host.failures === 0 ? '' : { text: String(host.failures), style: 'yellow' },
    cycleCountCell(host),
    host.outlets.map((outlet) => `${formatOutletName(outlet)} ${formatOutletState(outlet)}`).join(', '),
    powerCell(host),
    host.recoveryProof === undefined ? '' : `${formatDurationText(host.recoveryProof.proved.agoMs)} ago`,
  ])
  const [titles = [], ...groups] = renderTableRows(HOST_COLUMNS, rows, canvas)
  return [
    ...titles,
    ...groups.flatMap((lines, index) => [...lines, ...(notesByHost.get(sortedHosts[index] as Host) ?? [])]),
  ]
}

function cycleCountCell({ watchedOnly, outage, lockout, maxCycles }: Host): Cell {
  if (watchedOnly || (outage === undefined && lockout === undefined)) return ''
  const cycleCount = outage?.cycles ?? 0
  const style: Style | undefined = cycleCount > 0 ? 'yellow' : undefined
  return { text: `${cycleCount}/${maxCycles}`, style: lockout === undefined ? style : 'red' }
}

function powerCell(host: Host): Cell {
  const meteredOutlets = host.outlets.filter((outlet) => outlet.watts !== undefined)
  if (meteredOutlets.length === 0) return ''
  const total = meteredOutlets.reduce((sum, outlet) => sum + (outlet.watts ?? 0), 0)
  return { text: formatWatts(total), style: meteredOutlets.some(({ overLimit }) => overLimit) ? 'red' : undefined }
}

/** Renders the lines below a host's row: its warnings, and the watchdog's next action if the host is not up. */
function hostNoteLines(host: Host, { paint, columns }: Canvas): string[] {
  const lines = [
    ...describePresence(host),
    ...listHostWarnings(host),
    ...(host.selfReset === undefined ? [] : [host.selfReset]),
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
 * Lists the reference targets that are not responding. The watchdog probes these addresses, such as the gateway, to
 * test its own network connection.
 */
function renderUnresponsiveReferences(status: Status, paint: Paint): string[] {
  const unresponsiveReferences = status.references.filter(({ answers }) => answers !== true)
  const width = maxValue(unresponsiveReferences.map(({ name }) => name.length))
  return unresponsiveReferences.map(({ name, address, answers, probes }) => {
    const state = answers === null ? paint('yellow', 'not checked yet') : paint('red', 'no reply')
    const details = probes.map((probe) => (probe.detail === undefined ? probe.name : `${probe.name} ${probe.detail}`))
    return `${name.padEnd(width)}  ${state}  ${address}  ${details.join(', ')}`
  })
}

function needsAttention({ reachable, identityOk, faults }: Status['devices'][number]): boolean {
  return reachable !== true || identityOk === false || faults !== undefined
}

/** Lists the outlets that are not mapped to a host and need attention. `outlets list` shows all outlets. */
function unmappedOutletLines(status: Status, paint: Paint): string[] {
  const flaggedOutlets = status.otherOutlets.flatMap((outlet) => {
    const says = formatOutletNotes({ ...outlet, protected: false })
    return says === '' ? [] : [{ outlet, says }]
  })
  const width = maxValue(flaggedOutlets.map(({ outlet }) => formatOutletName(outlet).length))
  return flaggedOutlets.map(({ outlet, says }) => {
    const { label, alias, state, overLimit } = outlet
    const parts = [formatOutletName(outlet).padEnd(width), label ?? alias ?? '', state, formatWatts(outlet.watts)]
    return `${parts.filter((part) => part !== '').join('  ')}  ${paint(overLimit ? 'red' : 'dim', says)}`
  })
}

/** Lists the gravest risks with their remedies, and counts the rest. */
function riskLines(status: Status, paint: Paint, showsAll: boolean): string[] {
  const risks = listOpenRisks(status)
  if (risks.length === 0) return []
  const shown = showsAll ? risks : risks.slice(0, MAX_SHOWN_RISKS)
  const rest = shown.length === risks.length ? '' : `\`status --all\` lists ${risks.length - shown.length} more. `
  return [
    ...shown.flatMap((risk) => remedyLines(risk, paint)),
    paint('dim', `${rest}To accept a risk, run \`proxmox-watchdog alerts ignore NAME\`.`),
  ]
}

/** These risks may have been fixed since they were found, so the short status only counts the grave ones. */
function inspectedRiskLines({ inspectedRisks = [] }: Status, paint: Paint, showsAll: boolean): string[] {
  const risks = inspectedRisks.filter(({ accepted, severity }) => !accepted && (showsAll || severity !== 'info'))
  if (risks.length === 0) return []
  if (!showsAll) return [paint('dim', `${formatCount(risks.length, 'risk')}, which \`status --all\` lists.`)]
  return [
    ...risks.flatMap((risk) => remedyLines(risk, paint)),
    paint('dim', 'To check these again, run `reload`, `audit` and `report`.'),
  ]
}

function remedyLines(risk: RiskResponse, paint: Paint): string[] {
  return [
    `${sanitizeLine(formatRisk(risk))} ${paint('dim', `[${sanitizeLine(risk.id)}]`)}`,
    ...(risk.command === undefined ? [] : [`  ${paint('dim', sanitizeLine(risk.command))}`]),
  ]
}

function acceptedRiskLines({ risks, inspectedRisks = [] }: Status): string[] {
  return [...risks, ...inspectedRisks].flatMap(({ accepted, sentence, id }) =>
    accepted ? sanitizeLine(`${sentence} [${id}]`) : [],
  )
}

/** The number of terminal lines reserved for the section title and the shell prompt. */
const RESERVED_LINES = 2

/**
 * Renders the latest events. On a terminal, the newest event comes first and the list is truncated to fit the screen.
 */
function recentEventLines({ at, events }: Status, { paint, columns, rows = 0 }: Canvas, usedRows: number): string[] {
  const canvas = { paint, columns: columns === 0 ? 0 : columns - 2 }
  const hasOldEvent = events.some((event) => Date.parse(at) - Date.parse(event.at) >= DAY_MS)
  const lines = events.map((event) => eventLine(event, canvas, hasOldEvent ? 'dated' : 'clock'))
  if (columns === 0) return lines
  let remainingRows = rows === 0 ? Number.POSITIVE_INFINITY : rows - usedRows - RESERVED_LINES
  return lines.reverse().filter((line) => {
    remainingRows -= line.split('\n').length
    return remainingRows >= 0
  })
}

function renderSection(title: string, lines: readonly string[], { paint, columns }: Canvas): string[] {
  if (lines.length === 0) return []
  const innerWidth = columns === 0 ? 0 : columns - 2
  return [
    paint('bold', title),
    ...lines.flatMap((line) => line.split('\n').flatMap((part) => `  ${wrap(part, innerWidth, '      ')}`)),
  ]
}

/** Summarizes the firing alerts and any delivery problems in one line. */
export function alertSummaryLine(all: AlertingSummary, paint: Paint, pastReboots = 0): string {
  const summary = { ...all, firing: { ...all.firing, critical: (all.firing.critical ?? 0) - pastReboots } }
  const past = pastReboots > 0 ? [`${formatCount(pastReboots, 'unexpected reboot')} in the last hour`] : []
  const problems = listDeliveryProblems(summary)
  const isWarning = problems.length > 0 || firingAlertCount(summary) > (summary.ignored ?? 0)
  return paint(
    isWarning ? 'yellow' : undefined,
    `Alerts: ${[describeFiringAlerts(summary), ...past, ...problems].join('; ')}.`,
  )
}

export function firingAlertCount({ firing }: AlertingSummary): number {
  return Object.values(firing).reduce((sum, count) => sum + count, 0)
}

function describeFiringAlerts(summary: AlertingSummary): string {
  const counts = SEVERITIES_BY_URGENCY.flatMap((severity) =>
    (summary.firing[severity] ?? 0) > 0 ? [`${summary.firing[severity]} ${severity}`] : [],
  )
  return counts.length === 0 ? 'none' : `${counts.join(', ')}${summary.ignored ? ` (${summary.ignored} ignored)` : ''}`
}
