import type { Overview, OverviewSections } from '../../api/page.ts'
import type { Status } from '../../api/status.ts'
import { formatDurationText } from '../../api/text/format.ts'
import { describeInstances } from '../../api/text/pair.ts'
import { describePowerRequests } from '../../api/text/power.ts'
import { formatDryRunNotice } from '../../api/text/status.ts'
import { countApplications } from '../../core/checks/guests/application-results.ts'
import type { DisarmRow } from '../../core/state/features/disarm.ts'
import { isSingleNode } from '../../core/state/single-node.ts'
import type { Instant } from '../../core/time.ts'
import { configuredChannels } from '../../ports/alerting.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { toAlertingSummary } from '../views/alerts.ts'
import { checkCurrentClusters, getCheckContext, type WatchedClusterModel } from '../views/cluster-models.ts'
import { toEventsView } from '../views/events.ts'
import { buildGuestSections } from '../views/guest-tiles.ts'
import { assessSite, MAX_PAGE_ALERTS } from '../views/headline.ts'
import { listOutletViews } from '../views/power.ts'
import { findProblemRequest, getReleaseAction } from '../views/problem-rows.ts'
import { listPastReboots } from '../views/problems.ts'
import { compareByTone, toStableTimestamp } from '../views/row-values.ts'
import { buildStatusView, STATUS_EVENT_COUNT } from '../views/status.ts'
import { mapDefined, msUntilDue } from '../views/timestamps.ts'
import { findApplicationRemedy, findRestartOffer } from './applications.ts'
import { listDownAfterOffers } from './down-after.ts'
import { buildHostRows } from './hosts.ts'
import { buildPowerFailureSection, buildUpsSection } from './power-failure.ts'
import { buildRiskRows, describeAutomaticRecovery } from './risks.ts'
import { buildAlertRows, buildClusterRow, buildDeviceRows, fitToSingleNode, listDeliveryWarnings } from './rows.ts'
import { describeWayToShell } from './shell-hint.ts'
import { buildSilenceRows } from './silencing.ts'
import { buildPatchingSection, buildPendingUpdates, buildUpdatesSection } from './updates.ts'

/**
 * How long the overview is cached while the state is unchanged. Displayed ages and the stale flag can lag by this much.
 */
const OVERVIEW_CACHE_TTL_MS = 5_000
const STALE_AFTER_INTERVALS = 3

/**
 * Returns a function that builds the overview for the web page. Some sections are expensive to build for many hosts, so
 * they are cached.
 */
export function createOverviewBuilder(daemon: Daemon): () => Promise<Overview> {
  let cached:
    | {
        readonly sources: readonly unknown[]
        readonly at: Instant
        readonly site: ReturnType<typeof buildSiteOverview>
      }
    | undefined
  return async () => {
    const { events } = toEventsView(await daemon.events({ limit: STATUS_EVENT_COUNT }))
    const now = daemon.now()
    const { channels, ...alerting } = buildAlertingSections(daemon, now)
    const sources = [
      daemon.state(),
      daemon.health().live,
      JSON.stringify([alerting.firing, alerting.alerts, alerting.silences]),
      ...(daemon.clusters?.() ?? []).map((watch) => watch.views()),
    ]
    const isUnchanged = sources.every((source, index) => source === cached?.sources[index])
    if (cached === undefined || !isUnchanged || Math.abs(now.wallMs - cached.at.wallMs) >= OVERVIEW_CACHE_TTL_MS) {
      const site = checkCurrentClusters(daemon).then((clusters) => buildSiteOverview(daemon, clusters, alerting.alerts))
      cached = { sources, at: now, site }
    }
    const { watchdog, requests, pastReboots, ...site } = await cached.site
    const disarmRows = daemon.nodeWatchdogs?.()?.rows() ?? []
    return {
      ...site,
      ...alerting,
      alerts: alerting.alerts.map((row) => (pastReboots.includes(row.id) ? { ...row, severity: 'info' } : row)),
      patching: buildPatchingSection(daemon, now),
      watchdog: { ...watchdog, channels },
      requests: [...requests, ...disarmRows.map((row) => toDisarmRequestRow(row, now))],
      events: events.toReversed(),
    }
  }
}

async function buildSiteOverview(daemon: Daemon, clusters: readonly WatchedClusterModel[], alerts: Overview['alerts']) {
  const now = daemon.now()
  const state = daemon.state()
  const status = buildStatusView(daemon, [], clusters)
  const { version, started, round, health } = status
  const models = clusters.map(({ model }) => model)
  const hosts = buildHostRows(daemon, status, models, now)
  const { headline, problems, guests } = await assessSite(daemon, status, clusters, alerts)
  const shownRequests = new Set(problems.map((problem) => findProblemRequest(problem, status.requests)))
  return {
    headline,
    problems,
    pastReboots: listPastReboots(status.problems, alerts),
    risks: buildRiskRows(status),
    protection: status.protection,
    mode: buildModeSection(status),
    watchdog: {
      version,
      started: toStableTimestamp(started, now),
      intervalMs: round.intervalMs,
      lastRound: mapDefined(health.lastRound, (at) => toStableTimestamp(at, now)),
      stale: (health.lastRound ?? started).agoMs > STALE_AFTER_INTERVALS * round.intervalMs,
      shellHint: describeWayToShell(state, daemon.info.container),
    },
    powerFailure: buildPowerFailureSection(state, now),
    ups: buildUpsSection(state, now),
    updates: buildUpdatesSection(daemon, now),
    pendingUpdates: buildPendingUpdates(models),
    pair: buildPairSection(status),
    // Omit the power requests that belong to the power failure plan or to an update. The page shows them separately.
    requests: status.requests
      .filter((request) => request.purpose !== 'ups' && request.purpose !== 'update' && !shownRequests.has(request))
      .flatMap((request) =>
        describePowerRequests([request]).map((sentence) => ({
          id: request.id,
          sentence,
          end: getReleaseAction(request),
        })),
      ),
    hosts,
    ...buildGuestSections(guests),
    unansweredApplications: countApplications(models.map(getCheckContext))?.unanswered ?? 0,
    devices: buildDeviceRows(status, listOutletViews(state, now)),
    clusters: clusters
      .map(({ model, watch }) => ({
        ...buildClusterRow(model, hosts, isSingleNode(state, model.cluster)),
        url: watch.endpoints().find(({ ok }) => ok)?.endpoint,
      }))
      .sort(compareByTone),
  }
}

function buildPairSection({ pair }: Status): OverviewSections['pair'] {
  if (pair === undefined) return null
  const url = pair.role === 'leader' ? undefined : pair.leader?.url
  return {
    instances: describeInstances(pair).map(({ isHealthy, sentence }) => ({
      tone: isHealthy ? 'ok' : 'warning',
      sentence,
    })),
    // Allow only HTTP and HTTPS, because the URL is read from etcd and the page renders it as a link.
    leaderUrl: url !== undefined && /^https?:\/\//.test(url) ? url : undefined,
  }
}

function buildModeSection(status: Status): OverviewSections['mode'] {
  const holds = status.requests.filter(({ target, goal }) => target === '*' && goal === 'hands-off')
  const resumable = holds.some(({ purpose }) => purpose === 'operator') || status.dryRunForced !== undefined
  const [dryRunText] = formatDryRunNotice(status, 'Dry-run')
  if (dryRunText !== undefined) return { state: 'dry-run', sentence: dryRunText, resumable }
  if (holds.length > 0) return { state: 'paused', sentence: 'Automatic recovery is paused.', resumable }
  return { state: 'armed', sentence: describeAutomaticRecovery(status), resumable }
}

function toDisarmRequestRow(
  { cluster, node, goal, by, rearmAt, note }: DisarmRow,
  now: Instant,
): OverviewSections['requests'][number] {
  const id = `node-watchdog ${cluster}/${node}`
  if (goal === 'armed') return { id, sentence: `The node watchdog on ${node} is being re-armed. ${note}` }
  const duration = rearmAt === undefined ? 'permanently' : `for another ${formatDurationText(msUntilDue(rearmAt, now))}`
  return {
    id,
    sentence: `The node watchdog on ${node} is disarmed ${duration} (requested by ${by}). ${note}`,
    end: { order: 'arm', cluster, node },
  }
}

type AlertingSections = Pick<Overview, 'undelivered' | 'alerts' | 'firing' | 'silences'> & {
  readonly channels: string[]
}

const ALERTING_UNAVAILABLE: AlertingSections = {
  undelivered: [
    { tone: 'critical', sentence: 'Alerts could not be loaded, and notifications may not be sent. See the log.' },
  ],
  alerts: [],
  firing: 0,
  silences: [],
  channels: [],
}

/**
 * Returns the alerting part of the overview. It never throws, so that the page still works while alerting is broken.
 */
function buildAlertingSections(daemon: Daemon, now: Instant): AlertingSections {
  try {
    const { alerting } = daemon
    if (alerting === undefined) return ALERTING_UNAVAILABLE
    const status = alerting.status()
    const alerts = buildAlertRows(alerting.list({ status: 'firing', limit: MAX_PAGE_ALERTS }), (incident) => ({
      remedy: findApplicationRemedy(daemon, incident),
      restart: findRestartOffer(daemon, incident),
      downAfterOffers: listDownAfterOffers(daemon, incident),
    }))
    const firingCount = Object.values(status.firing).reduce((sum, count) => sum + count, 0)
    return {
      undelivered: listDeliveryWarnings(toAlertingSummary(status, now)),
      alerts: alerts.map((row) => fitToSingleNode(daemon.state(), row)),
      firing: alerts.length < MAX_PAGE_ALERTS ? alerts.length : Math.max(firingCount, alerts.length),
      silences: buildSilenceRows(daemon, alerting.silences()),
      channels: configuredChannels(status).map(({ channel }) => channel),
    }
  } catch {
    return ALERTING_UNAVAILABLE
  }
}
