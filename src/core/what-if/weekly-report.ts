import { highestSeverity } from '../alert-catalog/severity.ts'
import type { Incident, Silence } from '../alert-catalog/types.ts'
import { computeFingerprint } from '../alerts/fingerprint.ts'
import { getAlertSummary } from '../alerts/incidents/incident.ts'
import { createIgnoreFilter } from '../alerts/routing/ignoring.ts'
import type { buildBackupReport } from '../checks/backups/report.ts'
import { checkAlertLabels } from '../checks/catalog.ts'
import type { buildCheckResult } from '../checks/frame/results.ts'
import { type ApplicationCounts, summarizeApplications } from '../checks/guests/application-results.ts'
import type { NodeModel } from '../cluster/model-types.ts'
import type { EventCode } from '../codes.ts'
import { formatCount, formatDurationText, stripFinalPeriod, withoutFigures } from '../format.ts'
import { adviseOnUnanswered } from '../guests/applications/wording.ts'
import { summarizeContainers } from '../images/containers.ts'
import type { CheckedContainer } from '../images/types.ts'
import { getPresence } from '../power/presence/presence.ts'
import { findLingeringAlerts, indexFlappingAlerts } from '../problems/grouping/alerts.ts'
import type { Problem } from '../problems/types.ts'
import { describeSelfReset, findTimerProof } from '../queries/hardware-timer.ts'
import { findLatestRecoveryProof } from '../queries/proofs.ts'
import type { RiskCode } from '../risk-catalog/catalog.ts'
import { createRisk, describeRisk, getRiskId, groupRisks, type Risk } from '../risk-catalog/risk.ts'
import type { Event, Meta, State } from '../state/types.ts'
import { DAY_MS, type Instant } from '../time.ts'
import { summarizeReturn } from '../ups/return-risks.ts'
import { computeBatteryBudget } from '../ups/timing/budget.ts'
import { formatTruncatedNames } from './guests.ts'
import { WHAT_IF_SEVERITIES, type WhatIfLine, type WhatIfResult } from './types.ts'

export const REPORTED_EVENT_CODES = [
  'host-down',
  'host-wedged',
  'host-recovered',
  'ups-on-battery',
  'guest-hung',
  'guest-recovering',
  'guest-watchdog-expired',
  'guest-started',
  'guest-restarting',
  'guest-restart-failed',
  'node-rebooted',
  'trouble-observed',
] as const satisfies readonly EventCode[]

export type WeeklyReportInput = {
  readonly state: State
  readonly now: Instant
  /** The ISO week number. */
  readonly week: number
  readonly predictions: readonly WhatIfResult[]
  readonly risks: readonly Risk[]
  /** The result of `listPredictedRisks`. */
  readonly predictedRisks: readonly Risk[]
  /** The findings of the last audit since the watchdog started. */
  readonly auditedRisks?: readonly Risk[]
  readonly checks: readonly ReturnType<typeof buildCheckResult>[]
  readonly backups: ReturnType<typeof buildBackupReport>['guests']
  readonly nodes: readonly NodeModel[]
  readonly applications?: ApplicationCounts
  readonly containers?: readonly CheckedContainer[]
  readonly firing: readonly Incident[]
  /** The current problems, which say which of the firing alerts have one cause. */
  readonly problems: readonly Pick<Problem, 'title' | 'planned' | 'alerts'>[]
  readonly silences?: readonly Silence[]
  readonly disabledAlerts: readonly string[]
  /** Further things that are not known, as sentences. */
  readonly caveats: readonly string[]
  /** The events of the last seven days with one of `REPORTED_EVENT_CODES`, oldest first, with their local weekday. */
  readonly events: readonly (Event & { readonly day: string })[]
}

/** `attention` is ordered by severity, and `summary` counts the entries of `unknown` and `ignored`. */
export type WeeklyReport = {
  readonly title: string
  /** The entries of `attention` that are risks, each with the name under which it can be accepted. */
  readonly risks: readonly { readonly id: string; readonly sentence: string }[]
  /** The same risks, with what the message needs to shorten them in later weeks. */
  readonly recurring: readonly Reminder[]
} & Readonly<Record<'attention' | 'unknown' | 'ignored' | 'summary' | 'riskIds', readonly string[]>>

/** `fingerprint` changes if the risk does. `reminder` is the short form of `sentence`. */
type Reminder = Readonly<Record<'fingerprint' | 'sentence' | 'reminder', string>>

type ToldRisks = NonNullable<Meta['toldRisks']>

type Concern = { readonly severity: string; readonly sentence: string }

const MAX_LISTED_EVENTS = 3
const MAX_UNPROVED_NAMES = 3
/** A reboot that is noticed this soon after a host's recovery belongs to the same failure. */
const SAME_FAILURE_MS = 10 * 60_000
/** These losses of a guest follow from an event of its host or from its restart, and are not listed separately. */
const SECONDARY_LOSSES: readonly unknown[] = ['node-failure', 'power-failure', 'boot-start', 'restart', 'reset']
const MAX_MESSAGE_CONCERNS = 4
const MAX_MESSAGE_CONCERNS_LENGTH = 900
/** This many messages give a risk in full. Later ones only remind of it. */
const WEEKS_IN_FULL = 2

/** Says whether the site would get through a failure now. Whatever is unknown or ignored is counted. */
export function buildWeeklyReport(input: WeeklyReportInput): WeeklyReport {
  const { state, disabledAlerts } = input
  const riskAlerts = new Set(input.risks.flatMap(({ alerts = [] }) => alerts.map(({ alertname }) => alertname)))
  const [lingering, flapping] = [findLingeringAlerts(state), indexFlappingAlerts(state)]
  const isOver = ({ fingerprint }: Incident) => lingering.has(fingerprint) && !flapping.has(fingerprint)
  const firing = input.firing.filter((incident) => !riskAlerts.has(incident.labels.alertname) && !isOver(incident))
  // A finding has no alert while the alert's delay runs, or if the alert is disabled.
  const firingNames = new Set(firing.map(({ labels }) => labels.alertname))
  const isIgnored = createIgnoreFilter(input.silences ?? [])
  const isUnwanted = ({ alert, source, subject }: (typeof findings)[number]) =>
    disabledAlerts.includes(alert) ||
    isIgnored({ alertname: alert, ...checkAlertLabels(alert, `${source}/${subject}`) })
  const findings = input.checks
    .flatMap(({ source, findings }) => findings.map((finding) => ({ ...finding, source })))
    .filter(({ alert, suppressedBy }) => suppressedBy === undefined && !firingNames.has(alert))
  const {
    accepted = [],
    minor = [],
    open = [],
  } = Object.groupBy([...groupRisks(input.risks), ...input.predictedRisks], ({ isAccepted, severity }) =>
    isAccepted ? 'accepted' : severity === 'info' ? 'minor' : 'open',
  )
  const downHosts = state.policy.hosts.filter(({ name }) =>
    ['down', 'wedged'].includes(state.liveHosts[name]?.verdict ?? ''),
  )
  const awayHosts = downHosts.filter((host) => getPresence(state, host, input.now).excuse !== undefined)
  const outlook = summarizeReturn(state, input.risks)
  const { unanswered } = input.applications ?? {}
  const concerns = [
    ...downHosts
      .filter((host) => !awayHosts.includes(host))
      .map(({ name }) => ({ severity: 'critical', sentence: `${name} is down.` })),
    ...listAlertConcerns({ ...input, firing }),
    ...findings.filter((finding) => !isUnwanted(finding)),
    ...(unanswered ? [{ severity: 'warning', sentence: adviseOnUnanswered(unanswered) }] : []),
    ...open.map((risk) => ({ severity: risk.severity, sentence: describeRisk(risk) })),
    ...listAuditConcerns(input),
  ]
  const attention = toSentences(
    ['emergency', 'critical', 'warning'].flatMap((level) => concerns.filter(({ severity }) => severity === level)),
  )
  const ignored = [
    ...firing.filter(({ muted }) => muted?.by === 'silence').map(toConcern),
    ...findings.filter(isUnwanted),
  ].map(({ sentence }) => sentence)
  const unknown = listUnknowns(input)
  const summary = [
    [
      unknown.length > 0 && `${formatCount(unknown.length, 'thing')} could not be checked.`,
      ignored.length > 0 && `${formatCount(ignored.length, 'alert is', 'alerts are')} ignored or silenced.`,
      minor.length > 0 && `The status lists ${formatCount(minor.length, 'minor risk')}.`,
      accepted.length > 0 && `${formatCount(accepted.length, 'risk is', 'risks are')} accepted.`,
      awayHosts.length > 0 && `Expected to be off: ${formatTruncatedNames(awayHosts)}.`,
    ],
    [describeProofs(state), describeUnrecoverableHosts(input), describeTimers(input), ...describeBatteries(state)],
    outlook?.sentences.slice(0, 1) ?? [],
    [describeBackups(input), describeUpdates(input.nodes), summarizeContainers(input.containers)],
    // The report has to stay short, so only `status` and the page point out redirects and login prompts.
    [input.applications && summarizeApplications({ ...input.applications, redirectOrLoginOnly: undefined })],
    [`This week: ${describeEvents(input.events)}.`],
  ].flatMap((sentences) => sentences.filter(Boolean).join(' ') || [])
  const verdict =
    attention.length > 0
      ? `${formatCount(attention.length, 'thing needs', 'things need')} attention`
      : unknown.length > 0
        ? 'no problem was found, but not everything could be checked'
        : `nothing ${minor.length > 0 ? 'serious ' : ignored.length + accepted.length > 0 ? 'else ' : ''}needs attention`
  return {
    title: `Week ${input.week}: ${verdict}.`,
    attention,
    unknown,
    ignored: [...ignored, ...toSentences(accepted)],
    summary,
    risks: open.map((risk) => ({ id: getRiskId(risk), sentence: describeRisk(risk) })),
    recurring: open.map(toReminder),
    riskIds: [...new Set(open.map(getRiskId))],
  }
}

/** Returns the lines below the title. They leave out whole entries, so that they fit on the screen of a phone. */
export function toMessageLines(report: WeeklyReport, told: ToldRisks = {}): readonly string[] {
  const listed = listMessageConcerns(report, told)
  const omittedCount = report.attention.length - listed.length
  return [
    ...listed.map(({ text }) => `- ${text}`),
    ...(omittedCount > 0 ? [`- ${omittedCount} more: run \`proxmox-watchdog report\`.`] : []),
    ...report.summary,
  ]
}

/** Returns what has been told once the message about `report` is delivered. A risk that has changed or ended is forgotten. */
export function countToldRisks(report: WeeklyReport, told: ToldRisks): ToldRisks {
  const listed = new Set(listMessageConcerns(report, told).map(({ fingerprint }) => fingerprint))
  return Object.fromEntries(
    report.recurring.flatMap(({ fingerprint }) => {
      const count = Math.min(WEEKS_IN_FULL, (told[fingerprint] ?? 0) + (listed.has(fingerprint) ? 1 : 0))
      return count === 0 ? [] : [[fingerprint, count]]
    }),
  )
}

/** Picks the most severe concerns that fit into the message. The first is listed however long it is. */
function listMessageConcerns({ attention, recurring }: WeeklyReport, told: ToldRisks) {
  const concerns = attention.slice(0, MAX_MESSAGE_CONCERNS).map((sentence) => {
    const risk = recurring.find((each) => each.sentence === sentence)
    const isOld = risk !== undefined && (told[risk.fingerprint] ?? 0) >= WEEKS_IN_FULL
    return { text: isOld ? risk.reminder : sentence, fingerprint: risk?.fingerprint }
  })
  let length = 0
  return concerns.filter(({ text }, index) => {
    length += text.length
    return index === 0 || length <= MAX_MESSAGE_CONCERNS_LENGTH
  })
}

function toReminder(risk: Risk): Reminder {
  const id = getRiskId(risk)
  // Figures such as a battery's runtime differ every week.
  const text = withoutFigures(risk.sentence)
  const fingerprint = computeFingerprint({
    id,
    severity: risk.severity,
    subjects: risk.subjects.toSorted().join(),
    text,
  })
  const [mainClause = ''] = risk.sentence.split(/\. |, (?:because|so) /)
  const reminder = `Unchanged: ${stripFinalPeriod(mainClause)}. To accept it, run \`proxmox-watchdog alerts ignore ${id}\`.`
  return { fingerprint, sentence: describeRisk(risk), reminder }
}

function toSentences(concerns: readonly Concern[]): string[] {
  return [...new Set(concerns.map(({ sentence }) => sentence))]
}

function formatNames(names: readonly string[]): string {
  return formatTruncatedNames(names.map((name) => ({ name })))
}

function toConcern(incident: Incident): Concern {
  return { severity: incident.severity, sentence: `${stripFinalPeriod(getAlertSummary(incident))}.` }
}

/** Lists the firing alerts. Several alerts of one problem are listed once, under its title. */
function listAlertConcerns({ firing, problems }: WeeklyReportInput): Concern[] {
  const problemsByAlert = new Map(
    problems.flatMap((problem) => (problem.planned ? [] : problem.alerts.map((id) => [id, problem] as const))),
  )
  const unmuted = firing.filter(({ muted }) => muted === undefined)
  return [...Map.groupBy(unmuted, ({ id }) => problemsByAlert.get(id))].flatMap(([problem, incidents]) => {
    if (problem === undefined || incidents.length === 1) return incidents.map(toConcern)
    const severity = highestSeverity(incidents.map((incident) => incident.severity))
    return { severity, sentence: `${stripFinalPeriod(problem.title)}.` }
  })
}

/** Counts the open risks that only the audit finds. They are not listed, because they may have been fixed since. */
function listAuditConcerns({ auditedRisks = [], risks }: WeeklyReportInput): Concern[] {
  const listedIds = new Set(risks.map(getRiskId))
  const { length } = groupRisks(auditedRisks).filter(
    (risk) => risk.severity !== 'info' && !risk.isAccepted && !listedIds.has(getRiskId(risk)),
  )
  const sentence = `The last audit found ${formatCount(length, 'more risk')}. To check again, run \`proxmox-watchdog audit\`.`
  return length === 0 ? [] : [{ severity: 'warning', sentence }]
}

/** Keeps the most severe line about each cause, unless the list of risks has it. `what-if` shows them all. */
function pickMainLines(
  { host, lines, quorum, recovery }: WhatIfResult,
  isListed: (code: RiskCode, host: string) => boolean,
) {
  const rank = ({ severity }: WhatIfLine) => WHAT_IF_SEVERITIES.indexOf(severity)
  const findCause = (line: WhatIfLine) => {
    if (line.topic === 'watchdog' || (line.topic === 'power' && recovery.outcome === 'blocked')) return 'watchdog'
    return quorum === 'lost' && ['quorum', 'guests'].includes(line.topic) ? 'quorum' : line
  }
  return [...Map.groupBy(lines, findCause)].flatMap(([cause, group]) => {
    const line = group.reduce((a, b) => (rank(b) > rank(a) ? b : a))
    const codes = line.risk !== undefined ? [line.risk] : typeof cause === 'string' ? RISKS_BY_CAUSE[cause] : []
    const isDryRun = line.topic === 'power' && recovery.outcome === 'blocked' && isListed('dry-run', '')
    return isDryRun || codes.some((code) => isListed(code, host)) ? [] : line
  })
}

const RISKS_BY_CAUSE = {
  watchdog: ['unrecoverable-host', 'runs-here', 'no-reset', 'no-power-device'],
  quorum: ['next-loss-fences', 'next-loss-costs-quorum'],
} as const

/** Returns the risks that only a full prediction finds. A consequence that several hosts share is listed once. */
export function listPredictedRisks(predictions: readonly WhatIfResult[], listed: readonly Risk[]): Risk[] {
  const keys = new Set(listed.flatMap(({ code, subjects }) => ['', ...subjects].map((subject) => `${code} ${subject}`)))
  const running = predictions.filter(({ recovery }) => recovery.outcome !== 'already-down')
  const lines = running.flatMap((result) =>
    pickMainLines(result, (code, host) => keys.has(`${code} ${host}`)).map((line) => ({ ...line, result })),
  )
  return [...Map.groupBy(lines, ({ sentence }) => sentence).values()].flatMap((group) =>
    group.slice(0, 1).flatMap(({ topic, severity, sentence, result }) => {
      if (severity === 'ok' || severity === 'info') return []
      const hosts = group.map((line) => ({ name: line.result.host }))
      const guests =
        topic === 'guests' ? result.guests.filter(({ outcome }) => outcome !== 'restarts' && outcome !== 'waits') : []
      const subjects = [...hosts, ...guests].map(({ name }) => name)
      const who = group.length > 1 && group.length === running.length ? 'any host' : formatTruncatedNames(hosts, 'or')
      return createRisk('host-failure', `If ${who} failed: ${sentence}`, { severity, subjects, cause: topic })
    }),
  )
}

function listUnknowns({ state, checks, predictions, backups, nodes, caveats }: WeeklyReportInput): string[] {
  const sentences = [
    ...caveats,
    ...predictions.flatMap(({ unseen }) => unseen),
    ...checks.flatMap(({ title, source, state: checkState, unwatched }) => {
      if (checkState !== 'unknown' && unwatched.length === 0) return []
      return `${title} (${source}): ${unwatched[0]?.why ?? 'There is no current data.'}`
    }),
    ...backups.flatMap(({ guest, state: backupState }) =>
      backupState === 'unknown' ? `The backups of ${guest.name ?? guest.id} are unknown.` : [],
    ),
    ...nodes.flatMap((node) => (countUpdates(node) === undefined ? `The updates of ${node.name} are unknown.` : [])),
    ...(state.policy.ups?.units ?? []).flatMap(({ name }) =>
      state.liveUps[name]?.heard?.runtimeMs === undefined ? `The runtime of UPS ${name} is unknown.` : [],
    ),
  ]
  return [...new Set(sentences)]
}

/** A proof from the past must not read as an all-clear, even if the owner has accepted the risk. */
function describeUnrecoverableHosts({ risks }: WeeklyReportInput): string | undefined {
  const { size } = new Set(risks.flatMap(({ code, subjects }) => (code === 'unrecoverable-host' ? subjects : [])))
  return size === 0 ? undefined : `${formatCount(size, 'host')} would not be power-cycled now.`
}

function describeProofs(state: State): string | undefined {
  const { hosts } = state.policy
  const unproved = hosts
    .filter((host) => !findLatestRecoveryProof(state, host) && !findTimerProof(state, host.name))
    .map(({ name }) => name)
  if (hosts.length === 0) return undefined
  if (unproved.length === 0) return 'Recovery is proved for every host.'
  if (unproved.length === hosts.length) return 'Recovery is not proved for any host.'
  const names = unproved.length > MAX_UNPROVED_NAMES ? '' : ` (not ${formatNames(unproved)})`
  return `Recovery is proved for ${hosts.length - unproved.length} of ${hosts.length} hosts${names}.`
}

function describeTimers({ state, now }: WeeklyReportInput): string | undefined {
  const hosts = state.policy.hosts.filter(({ name }) => findTimerProof(state, name))
  if (hosts.length > 1) return `${formatTruncatedNames(hosts)} reset themselves within 1 min.`
  return hosts[0] && `${hosts[0].name} ${describeSelfReset(state, hosts[0].name, now.wallMs)}.`
}

function describeBatteries(state: State): string[] {
  const { ups } = state.policy
  return (ups?.units ?? []).flatMap(({ name }) => {
    const budget = ups && computeBatteryBudget(state, ups, name)
    if (budget === undefined) return []
    const subject = ups?.units.length === 1 ? 'The battery' : `The battery of ${name}`
    const lasts =
      budget.runtimeMs === undefined ? 'for an unknown time' : `${Math.floor(budget.runtimeMs / 60_000)} min`
    return `${subject} lasts ${lasts}; the plan needs ${Math.ceil(budget.requiredMs / 60_000)} min.`
  })
}

const BACKUP_STATE_LABELS = {
  ...{ failed: 'failed', overdue: 'overdue', skipped: 'skipped', unknown: 'unknown', running: 'running now' },
  ...{ waiting: 'not due yet', 'no-job': 'in no job', exempt: 'exempt' },
}

function describeBackups({ backups, now }: WeeklyReportInput): string | undefined {
  if (backups.length === 0) return undefined
  const count = (wanted: string) => backups.filter(({ state }) => state === wanted).length
  const others = Object.entries(BACKUP_STATE_LABELS).flatMap(([state, label]) =>
    count(state) > 0 ? `${count(state)} ${label}` : [],
  )
  if (others.length > 0)
    return `Backups are current for ${count('ok')} of ${formatCount(backups.length, 'guest')} (${others.join(', ')}).`
  const isRecent = backups.every((guest) =>
    guest.backups.some(({ ok, endS }) => ok && now.wallMs - endS * 1000 < DAY_MS),
  )
  const subject = backups.length === 1 ? 'The only guest was' : `All ${backups.length} guests were`
  return `${subject} backed up ${isRecent ? 'in the last 24 hours' : 'on schedule'}.`
}

function countUpdates({ updates }: NodeModel): number | undefined {
  return updates?.value.pendingUnknown === true ? undefined : updates?.value.pending.length
}

function describeUpdates(nodes: readonly NodeModel[]): string | undefined {
  const counts = nodes.map(countUpdates).filter((count): count is number => Boolean(count))
  const isPartial = nodes.some(({ updates }) => updates?.value.isPartial)
  const none = isPartial ? 'Proxmox’s own packages are up to date.' : 'No updates are pending.'
  if (counts.length === 0) return nodes.length > 0 && nodes.every((node) => countUpdates(node) === 0) ? none : undefined
  const total = counts.reduce((sum, count) => sum + count)
  return `${isPartial ? 'At least ' : ''}${formatCount(total, 'update is', 'updates are')} pending on ${formatCount(counts.length, 'node')}.`
}

function describeEvents(events: WeeklyReportInput['events']): string {
  const downHosts = new Set<string | undefined>()
  const recoveredAtMs = new Map<string | undefined, number>()
  const powerClauses = events.flatMap(({ code, day }) =>
    code === 'ups-on-battery' ? `the power failed on ${day}` : [],
  )
  const otherClauses = events.flatMap(({ code, severity, host, at, day, facts }, index) => {
    if (code === 'ups-on-battery' || code === 'trouble-observed' || code === 'guest-hung') return []
    if (code === 'guest-started')
      return SECONDARY_LOSSES.includes(facts?.loss) ? [] : `a failed guest was started on ${day}`
    if (code === 'guest-restarting') return `a guest with a dead application was restarted on ${day}`
    if (code === 'guest-restart-failed') return `a guest’s restart failed or did not help on ${day}`
    if (code === 'guest-recovering' || code === 'guest-watchdog-expired') return `a hung VM was reset on ${day}`
    if (code === 'host-recovered' && downHosts.delete(host)) recoveredAtMs.set(host, at.wallMs)
    // A host that is down on purpose is recorded with the severity `info`.
    if (code === 'host-recovered' || severity === 'info' || downHosts.has(host)) return []
    // The reboot is the only trace of a failure that was brief, or that stopped the watchdog too.
    if (code === 'node-rebooted') {
      const isListed = at.wallMs - (recoveredAtMs.get(host) ?? 0) < SAME_FAILURE_MS
      return isListed ? [] : `${host ?? 'a node'} rebooted unexpectedly on ${day}`
    }
    downHosts.add(host)
    const back = events.find((event, later) => later > index && event.code === 'host-recovered' && event.host === host)
    const downMs = back && Math.max(1, Math.round((back.at.wallMs - at.wallMs) / 60_000)) * 60_000
    return `${host} went down on ${day}${downMs === undefined ? '' : ` and was back after ${formatDurationText(downMs)}`}`
  })
  const [power, others] = [countRepeats(powerClauses), countRepeats(otherClauses)]
  // A power failure affects the whole site, so the failures of single hosts do not crowd it out.
  const latestPower = power.slice(others.length === 0 ? -MAX_LISTED_EVENTS : 1 - MAX_LISTED_EVENTS)
  const listed = [...latestPower, ...others.slice(latestPower.length - MAX_LISTED_EVENTS)]
  const omittedCount = power.length + others.length - listed.length
  if (listed.length > 0) return [...listed, ...(omittedCount > 0 ? [`and ${omittedCount} more`] : [])].join('; ')
  // One hang has an event for each reason that keeps its VM from being reset.
  const hangs = new Set(
    events.flatMap(({ code, day, facts }) => (code === 'guest-hung' ? `${day} ${facts?.guest}` : [])),
  )
  const alertCount =
    hangs.size + events.filter(({ code, severity }) => code === 'trouble-observed' && severity !== 'info').length
  return alertCount === 0
    ? 'no failures were recorded'
    : `${formatCount(alertCount, 'alert')} fired, but no host was seen to fail`
}

function countRepeats(clauses: readonly string[]): string[] {
  return [...Map.groupBy(clauses, (clause) => clause)].map(([clause, { length }]) =>
    length === 1 ? clause : `${clause} (${length} times)`,
  )
}
