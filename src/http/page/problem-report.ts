import { type ProblemReport, SEVERITY_TONE, type TimelineRow } from '../../api/page.ts'
import { isAlert } from '../../core/alert-catalog/names.ts'
import { formatAlertText, joinAlertText } from '../../core/alert-catalog/text.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { hasText } from '../../core/problems/format.ts'
import { findLingeringAlerts, toProblemAlert } from '../../core/problems/grouping/alerts.ts'
import { alertToCause, findLeadingDiskAlert } from '../../core/problems/grouping/causes.ts'
import { findCorrelationRule } from '../../core/problems/grouping/correlation-rules.ts'
import type { ProblemRecord } from '../../core/problems/grouping/record.ts'
import { listAlertHosts } from '../../core/problems/grouping/subjects.ts'
import type { Cause, ProblemContext } from '../../core/problems/grouping/types.ts'
import { getFirstMs, listParts, toProblemKind } from '../../core/problems/grouping/types.ts'
import { withListedWords } from '../../core/problems/list.ts'
import type { ProblemAlert } from '../../core/problems/types.ts'
import { describeSettling } from '../../core/problems/wording/problem.ts'
import { isSameWords, PAGE } from '../../core/words.ts'
import type { Daemon, StoredEvent } from '../../ports/daemon.ts'
import { currentClusters, getCheckContext } from '../views/cluster-models.ts'
import { buildProblemLink } from '../views/problem-rows.ts'
import { toIsoTimestamp } from '../views/timestamps.ts'
import { foldRefusals } from './fold-refusals.ts'
import { buildGuestList, listGuestEvents, MAX_SEARCHED_EVENTS, toTimelineRow } from './guests.ts'

const MAX_TIMELINE_ROWS = 200
/** The starts of many guests must not push the failure itself out of the timeline. */
const MAX_REPAIR_ROWS = 100
/** An alert is dated slightly before or after the event that raised or ended it. */
const SLACK_MS = 2_000
/** The codes of the events that belong to a kind of problem, whichever host they name. */
const EVENT_CODES_BY_KIND: Partial<Record<Cause['kind'], RegExp>> = {
  power: /^(?:ups-|power-(?!device))/,
  update: /^(?:update|proof)-/,
  storm: /^storm/,
}

type History = {
  readonly site: ProblemContext
  readonly causes: readonly Cause[]
  readonly incidents: readonly Incident[]
}

/** Describes the problem that an alert belongs or belonged to. An alert without a stored problem stands for itself. */
export async function loadProblemReport(daemon: Daemon, alertId: number): Promise<ProblemReport | undefined> {
  const { incidents = [], records = [], newestPost } = daemon.alerting?.getProblems?.(alertId) ?? {}
  const clusters = currentClusters(daemon).map(({ model }) => model)
  const site = { state: daemon.state(), now: daemon.now(), clusters, getCheckContext }
  const lingering = findLingeringAlerts(site.state)
  const alerts = incidents.map((incident) => ({
    ...withListedWords(toProblemAlert(incident, site)),
    id: incident.id,
    isLingering: lingering.has(incident.fingerprint),
  }))
  const linked = alerts.find(({ id }) => id === alertId)
  if (linked === undefined) return undefined
  // An alert that outlasted its problem has its own ending, but the earlier problem is still part of its history.
  const record = records.findLast(({ members }) => members.some(({ id, left }) => id === alertId && !left))
  const cause = record?.cause ?? alertToCause(linked)
  const history = { site, incidents, causes: [cause, ...records.map((each) => each.cause)] }
  const state = describeIgnored(linked) ?? describeState(cause, record, linked, alerts)
  const starts = [...history.causes.map(getFirstMs), ...alerts.map((a) => a.startsMs)]
  const [fromMs, toMs] = [
    Math.min(...starts) - SLACK_MS,
    Math.max(record?.ending?.atMs ?? state.ended ?? site.now.wallMs, ...starts) + SLACK_MS,
  ]
  const stored = await daemon.events({ sinceWallMs: fromMs, untilWallMs: toMs, limit: MAX_SEARCHED_EVENTS })
  // These events repeat alerts and their acknowledgements, and the problem's own are listed anyway.
  const events = stored.filter(({ code }) => !code.startsWith('trouble-') && code !== 'alert-order')
  const unlisted = events.filter(({ host }) => host !== (cause.host ?? ''))
  const guestEvents = listGuestEvents(daemon, `${cause.cluster}/${cause.guest}`, unlisted)
  const guestIds = listGuestIds(
    history,
    records.flatMap(({ guests }) => guests),
  )
  // The repair of a guest names no host. That of the cause's own guest is among `guestEvents`.
  const repairs = events.filter(
    ({ facts: { guest = '', loss } = {} }) =>
      loss !== undefined && guestIds.has(guest) && guest !== `${cause.cluster}/${cause.guest}`,
  )
  return {
    ...state,
    id: state.ended === undefined ? (listParts(cause)[0] ?? cause).id : undefined,
    link: buildProblemLink({ ...cause, kind: toProblemKind(cause), runbook: linked.name?.toLowerCase() }),
    runbook: cause.planned ? undefined : (findLeadingDiskAlert(cause, alerts) ?? linked).name?.toLowerCase(),
    guests: (await buildGuestList(daemon)).guests.filter(({ id }) => guestIds.has(id)),
    timeline: [
      ...listChanges(history, events),
      ...repairs
        .toSorted((a, b) => a.id - b.id)
        .slice(-MAX_REPAIR_ROWS)
        .map(toTimelineRow),
      ...guestEvents.filter(({ at }) => Date.parse(at) >= fromMs && Date.parse(at) < toMs),
    ]
      .sort((a, b) => Date.parse(a.at) - Date.parse(b.at))
      .slice(-MAX_TIMELINE_ROWS),
    newestPost: newestPost && {
      at: toIsoTimestamp(newestPost.atMs),
      sentence: newestPost.sentence + describeMute(alerts),
    },
    alerts: alerts.map((alert) => {
      const { id, status, severity } = alert
      return { id, summary: summarizeForHistory(alert), status, severity }
    }),
  }
}

/** The title of an announcement follows its restart, and so would misdate or outlive what it says. */
function summarizeForHistory({ name, guestTitle, summary }: ProblemAlert): string {
  return name === 'PveApplicationRestart' && guestTitle ? `A restart of ${guestTitle} was announced` : summary
}

/** An announcement also ends if its restart is called off, while its applications stay down. */
function describeEnd({ name, summary, text }: ProblemAlert): string {
  return name === 'PveApplicationRestart' ? formatAlertText(text, PAGE) : `Resolved: ${summary}`
}

/** The reason for the loudness of an earlier message does not explain why none has followed. */
function describeMute(alerts: readonly ProblemAlert[]): string {
  const firing = alerts.filter(({ status }) => status === 'firing')
  const isMuted = firing.length > 0 && firing.every(({ muted }) => muted?.by === 'silence')
  if (!isMuted) return ''
  return firing.every(({ muted }) => muted?.ignored)
    ? ' The problem is ignored now, so nothing rings for it.'
    : ' The problem is muted now, so nothing rings for it until the mute ends.'
}

type ReportState = Pick<ProblemReport, 'tone' | 'title' | 'lines' | 'ended' | 'isClosed' | 'ignored'>

/** An ignored alert is in no list of problems, so it stands for itself. */
function describeIgnored({ status, muted, summary, text, startsMs }: ProblemAlert): ReportState | undefined {
  if (status !== 'firing' || !muted?.ignored) return undefined
  const lines = hasText({ text }) ? [formatAlertText(text, PAGE)] : []
  return { tone: 'unknown', title: summary, lines, ignored: { rule: muted.id, since: startsMs } }
}

function describeState(
  cause: Cause,
  { ending, goneMs, key, members = [] }: Partial<ProblemRecord> = {},
  { name, text, status, startsMs, endsMs = startsMs }: ProblemAlert,
  alerts: readonly ProblemAlert[],
): ReportState {
  if (ending !== undefined) {
    const lines = [
      ...ending.lines,
      ...[...(ending.calledDown?.sentences ?? []), ...(ending.stillOpen ?? [])].map(
        (sentence) => `At that time: ${sentence}.`,
      ),
      ...alerts
        .filter((alert) => alert.status === 'firing' && alert.name !== 'PveNodeRebooted')
        .map(({ summary }) => `Still open: ${summary}.`),
    ]
    return { tone: ending.isClean ? 'ok' : 'warning', title: ending.title, lines, ended: ending.overMs, isClosed: true }
  }
  const { title, severity } = cause
  const detail = findDetail(cause, alerts)
  const loaded = members.flatMap(({ id, role }) => alerts.flatMap((alert) => (alert.id === id ? { alert, role } : [])))
  const lines =
    goneMs !== undefined
      ? [`${describeSettling(cause, loaded)}.`]
      : detail === undefined
        ? []
        : [formatAlertText(detail, PAGE)]
  // The cause does not say why one of its consequences, such as a backup, has failed.
  const isConsequence = key !== undefined && status === 'firing' && findCorrelationRule(name)?.role === 'effect'
  const isNews = hasText({ text }) && !isSameWords(joinAlertText(text), detail && joinAlertText(detail))
  if (isConsequence && isNews) lines.push(formatAlertText(text, PAGE))
  const open = { tone: SEVERITY_TONE[severity], title, lines }
  if (key !== undefined || status === 'firing') return open
  return { ...open, ended: endsMs, ...(status === 'resolved' && { tone: 'ok', title: `Resolved: ${title}` }) }
}

/** The stored cause of an announcement has the words of its message, whose five minutes may be over. */
function findDetail({ labels, detail }: Cause, alerts: readonly ProblemAlert[]): Cause['detail'] {
  if (detail === undefined || !isAlert(labels?.alertname, 'PveApplicationRestart')) return detail
  return alerts.findLast(({ name }) => name === 'PveApplicationRestart')?.text ?? detail
}

/** Returns the guests that were on the problem's hosts, that need its storage, or that one of its alerts names. */
function listGuestIds({ site, causes, incidents }: History, recorded: readonly string[]): ReadonlySet<string> {
  const hosts = new Set(recorded.length > 0 ? [] : causes.flatMap((cause) => cause.hosts ?? []))
  const storages = causes.map(({ kind, cluster, storage }) => kind === 'storage' && `${cluster}/${storage}`)
  const affected = site.clusters.flatMap(({ cluster, guests }) =>
    guests.flatMap(({ id, node, needs, template }) => {
      const isOnHost = listAlertHosts(site, { cluster, node }).some((host) => hosts.has(host))
      const needsStorage = needs?.some((storage) => storages.includes(`${cluster}/${storage}`))
      return !template && (isOnHost || needsStorage) ? `${cluster}/${id}` : []
    }),
  )
  return new Set([...recorded, ...affected, ...incidents.map(({ labels }) => `${labels.cluster}/${labels.guest}`)])
}

/** Returns the events of the problem's hosts, without each failed check, and the changes of its alerts. */
function listChanges({ site, causes, incidents }: History, all: readonly StoredEvent[]): TimelineRow[] {
  const hosts = new Set(causes.flatMap(({ hosts, host }) => hosts ?? host ?? []))
  const events = all.filter(
    ({ code, host, device, outlet }) =>
      (code !== 'host-silent' && hosts.has(host ?? `outlet:${device}/${outlet}`)) ||
      causes.some(({ kind }) => EVENT_CODES_BY_KIND[kind]?.test(code)),
  )
  const changes = incidents.flatMap((incident) => {
    const alert = toProblemAlert(incident, site)
    const { name, labels, severity, status, startsMs, endsMs } = alert
    // A host's failure and the steps that follow have events of their own, which say more.
    const rule = findCorrelationRule(name)
    const isShown = events.length > 0 && rule !== undefined && (rule.role === 'step' || hosts.has(labels.host ?? ''))
    const rows = [
      [isShown ? undefined : startsMs, SEVERITY_TONE[severity], summarizeForHistory(alert)],
      [isShown || status !== 'resolved' ? undefined : endsMs, 'ok', describeEnd(alert)],
    ] as const
    return rows.flatMap(([ms, tone, sentence]) => (ms === undefined ? [] : { at: toIsoTimestamp(ms), tone, sentence }))
  })
  // One acknowledgement reaches many alerts, and is listed once.
  const acknowledgers = new Map(incidents.flatMap(({ acknowledged: each }) => (each ? [[each.atMs, each.by]] : [])))
  const acknowledgements = [...acknowledgers].map(
    ([atMs, by]) => ({ at: toIsoTimestamp(atMs), tone: 'info', sentence: `Acknowledged by ${by}` }) as const,
  )
  return [...foldRefusals(events), ...changes, ...acknowledgements]
}
