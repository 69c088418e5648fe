import type { Configuration } from '../../config/configuration.ts'
import { REPORT_DAYS } from '../../config/schema/report.ts'
import type { BuiltInAlertName } from '../../core/alert-catalog/names.ts'
import { createIgnoreFilter } from '../../core/alerts/routing/ignoring.ts'
import { buildBackupReport } from '../../core/checks/backups/report.ts'
import { asClusterContext } from '../../core/checks/frame/context.ts'
import { buildCheckResult } from '../../core/checks/frame/results.ts'
import { countApplications } from '../../core/checks/guests/application-results.ts'
import { describeUncheckedHosts } from '../../core/images/containers.ts'
import type { Risk } from '../../core/risk-catalog/risk.ts'
import { markAccepted } from '../../core/risks/acceptance.ts'
import { DAY_MS } from '../../core/time.ts'
import {
  buildWeeklyReport,
  listPredictedRisks,
  REPORTED_EVENT_CODES,
  type WeeklyReport,
} from '../../core/what-if/weekly-report.ts'
import { predictHostFailure } from '../../core/what-if/what-if.ts'
import { checkCurrentClusters, runClusterChecks } from '../../http/views/cluster-models.ts'
import { loadDryRunRecord } from '../../http/views/dry-run-record.ts'
import { listProblemViews } from '../../http/views/problems.ts'
import { mapInSteps } from '../../io/event-loop.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { buildWhatIfInput } from '../what-if.ts'

const MAX_ALERTS = 2_000
const MAX_EVENTS_PER_CODE = 200
/** The message must fit on a phone. The page and `setup act` list more decisions of dry-run mode. */
const MAX_DECISIONS = 2

/** Collects the facts for the report. It works in small steps, so that a large cluster does not delay a round. */
export async function gatherReport(
  daemon: Daemon,
  configuration: Configuration,
  auditedRisks: readonly Risk[],
  onPredicted: (risks: readonly Risk[]) => void,
): Promise<WeeklyReport> {
  const isIgnored = createIgnoreFilter(daemon.alerting?.silences() ?? [])
  const isGuestIgnored = (cluster: string, guest: string) =>
    isIgnored({ alertname: 'PveHaUnrecoverable' satisfies BuiltInAlertName, cluster, guest })
  // The polled data is used, because a refresh first predicts every failover in one step.
  const input = { ...(await buildWhatIfInput(daemon, configuration, false)), isGuestIgnored }
  const predictions = await mapInSteps(input.state.policy.hosts, (host) => predictHostFailure(input, host))
  const models = (await checkCurrentClusters(daemon)).map(({ model }) => model)
  const clusters = models.map(runClusterChecks)
  const sources = [...clusters, ...(daemon.checkDataProvider?.()?.backupServers() ?? [])]
  const checks = await mapInSteps(
    sources.flatMap((source) => source.checks.map((check) => ({ source, check }))),
    ({ source, check }) => buildCheckResult(source, check),
  )
  const contexts = clusters.flatMap(({ context }) => asClusterContext(context) ?? [])
  const backups = await mapInSteps(contexts, (context) => buildBackupReport(context).guests)
  const now = daemon.now()
  const query = { sinceWallMs: now.wallMs - 7 * DAY_MS, limit: MAX_EVENTS_PER_CODE }
  const events = await Promise.all(await mapInSteps(REPORTED_EVENT_CODES, (code) => daemon.events({ ...query, code })))
  const firing = daemon.alerting?.list({ status: 'firing', limit: MAX_ALERTS }) ?? []
  const imageReport = daemon.images?.()?.report
  const caveats = [
    ...describeUncheckedHosts(configuration.images?.dockerHosts ?? [], imageReport),
    firing.length === MAX_ALERTS && `Only the newest ${MAX_ALERTS} alerts were read.`,
    daemon.pair?.getRefusalReason() !== undefined && 'Only the leader knows all alerts. Ask it for the report.',
  ]
  const record = await loadDryRunRecord(daemon)
  const risks = daemon.risks?.() ?? []
  const predictedRisks = listPredictedRisks(predictions, risks)
  onPredicted(predictedRisks)
  const report = buildWeeklyReport({
    ...{ state: daemon.state(), now, week: getIsoWeek(now.wallMs), predictions, checks, firing },
    risks,
    predictedRisks: markAccepted(predictedRisks, daemon.alerting?.silences() ?? []),
    auditedRisks: markAccepted(auditedRisks, daemon.alerting?.silences() ?? []),
    problems: listProblemViews(daemon),
    backups: backups.flat(),
    nodes: models.flatMap(({ nodes }) => nodes),
    applications: countApplications(contexts),
    containers: imageReport?.containers,
    silences: daemon.alerting?.silences(),
    disabledAlerts: configuration.alerting.alerts.disable,
    caveats: caveats.filter((sentence) => sentence !== false),
    events: events
      .flat()
      .sort((a, b) => a.id - b.id)
      .map((event) => ({ ...event, day: formatWeekday(event.at.wallMs) })),
  })
  if (record === undefined) return report
  return { ...report, summary: [...report.summary, record.summary, ...record.decisions.slice(-MAX_DECISIONS)] }
}

function formatWeekday(wallMs: number): string {
  return (REPORT_DAYS[new Date(wallMs).getDay()] ?? '').replace(/^./, (letter) => letter.toUpperCase())
}

/** Returns the ISO 8601 week of the local date. A week belongs to the year that contains its Thursday. */
export function getIsoWeek(wallMs: number): number {
  const date = new Date(wallMs)
  const thursdayMs = Date.UTC(date.getFullYear(), date.getMonth(), date.getDate() + 4 - (date.getDay() || 7))
  return Math.floor((thursdayMs - Date.UTC(new Date(thursdayMs).getUTCFullYear(), 0, 1)) / (7 * DAY_MS)) + 1
}
