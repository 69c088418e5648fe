import type { Overview, OverviewSections } from '../../api/page.ts'
import type { Status } from '../../api/status.ts'
import { durationText } from '../../api/words/format.ts'
import { instanceLines } from '../../api/words/pair.ts'
import { requestLines } from '../../api/words/power.ts'
import { dryRunNotice } from '../../api/words/status.ts'
import type { DisarmRow } from '../../core/state/features/disarm.ts'
import type { At } from '../../core/time.ts'
import { configuredChannels } from '../../ports/alerting.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { alertingSummaryOf } from '../views/alerts.ts'
import { currentClusters } from '../views/cluster-models.ts'
import { eventsOf } from '../views/events.ts'
import { mapDefined, msUntilDue } from '../views/moments.ts'
import { outletsOf } from '../views/power.ts'
import { STATUS_EVENT_COUNT, statusOf } from '../views/status.ts'
import { hostRows } from './hosts.ts'
import { powerFailureOf, upsSection } from './power-failure.ts'
import { actionToEndRequest, headlineOf, problemRows, requestShownBy } from './problems.ts'
import { alertRows, clusterRow, compareByTone, deliveryWarnings, deviceRows, toStableTimestamp } from './rows.ts'
import { patchingSection, pendingUpdatesOf, updatesSection } from './updates.ts'

/** The page lists at most this many of the newest alerts. The others are only counted. */
export const MAX_PAGE_ALERTS = 200
/**
 * How long the overview is cached while the state is unchanged. Displayed ages and the stale flag can lag by this much.
 */
const SITE_CACHE_MS = 5_000
const STALE_AFTER_INTERVALS = 3

/**
 * Returns a function that builds the overview for the web page. The part whose size depends on the number of hosts is
 * cached until its inputs change.
 */
export function createOverviewBuilder(daemon: Daemon): () => Promise<Overview> {
  let last:
    | { readonly sources: readonly unknown[]; readonly at: At; readonly site: ReturnType<typeof buildSiteOverview> }
    | undefined
  return async () => {
    const { events } = eventsOf(await daemon.events({ limit: STATUS_EVENT_COUNT }))
    const now = daemon.now()
    const { channels, ...alerting } = alertingOf(daemon, now)
    const sources = [
      daemon.state(),
      daemon.health().live,
      JSON.stringify([alerting.firing, alerting.alerts]),
      ...(daemon.clusters?.() ?? []).map((watch) => watch.views()),
    ]
    const isSame = sources.every((source, index) => source === last?.sources[index])
    if (last === undefined || !isSame || Math.abs(now.wallMs - last.at.wallMs) >= SITE_CACHE_MS) {
      last = { sources, at: now, site: buildSiteOverview(daemon, alerting, now) }
    }
    const { watchdog, requests, ...site } = last.site
    const disarmed = daemon.nodeWatchdogs?.()?.rows() ?? []
    return {
      ...site,
      ...alerting,
      patching: patchingSection(daemon, now),
      watchdog: { ...watchdog, channels },
      requests: [...requests, ...disarmed.map((row) => disarmRequestRow(row, now))],
      events: events.toReversed(),
    }
  }
}

function buildSiteOverview(daemon: Daemon, { alerts, firing }: Pick<Overview, 'alerts' | 'firing'>, now: At) {
  const state = daemon.state()
  const status = statusOf(daemon, [])
  const { version, started, round, health } = status
  const models = currentClusters(daemon).map(({ model }) => model)
  const problems = problemRows(status, models, alerts, now)
  const hosts = hostRows(daemon, status, models, now)
  const shownRequests = new Set(problems.map((problem) => requestShownBy(problem, status.requests)))
  return {
    headline: headlineOf(status, problems, firing - alerts.length),
    problems,
    unprotected: (status.unprotected ?? []).map(({ sentence, command }) => ({ sentence, command })),
    mode: modeOf(status),
    watchdog: {
      version,
      started: toStableTimestamp(started, now),
      intervalMs: round.intervalMs,
      lastRound: mapDefined(health.lastRound, (at) => toStableTimestamp(at, now)),
      stale: (health.lastRound ?? started).agoMs > STALE_AFTER_INTERVALS * round.intervalMs,
    },
    powerFailure: powerFailureOf(state, now),
    ups: upsSection(state, now),
    updates: updatesSection(daemon, now),
    pendingUpdates: pendingUpdatesOf(models),
    pair: pairSection(status),
    // Requests made by the power failure plan or by an update are omitted, because the page shows those separately.
    requests: status.requests
      .filter((request) => request.purpose !== 'ups' && request.purpose !== 'update' && !shownRequests.has(request))
      .flatMap((request) =>
        requestLines([request]).map((sentence) => ({ id: request.id, sentence, end: actionToEndRequest(request) })),
      ),
    hosts,
    devices: deviceRows(status, outletsOf(state, now)),
    clusters: models.map((model) => clusterRow(model, hosts)).sort(compareByTone),
  }
}

function pairSection({ pair }: Status): OverviewSections['pair'] {
  if (pair === undefined) return null
  const url = pair.role === 'leader' ? undefined : pair.leader?.url
  return {
    instances: instanceLines(pair).map(({ isHealthy, sentence }) => ({ tone: isHealthy ? 'ok' : 'warning', sentence })),
    // The URL comes from etcd and becomes a link, so its scheme is checked.
    leaderUrl: url !== undefined && /^https?:\/\//.test(url) ? url : undefined,
  }
}

function modeOf(status: Status): OverviewSections['mode'] {
  const holds = status.requests.filter(({ target, goal }) => target === '*' && goal === 'hands-off')
  const resumable = holds.some(({ purpose }) => purpose === 'operator') || status.dryRunForced !== undefined
  const [dry] = dryRunNotice(status)
  if (dry !== undefined) return { state: 'dry-run', sentence: dry.replace('DRY RUN', 'Dry-run'), resumable }
  if (holds.length > 0) return { state: 'paused', sentence: 'Recovery of all hosts is paused.', resumable }
  return {
    state: 'armed',
    sentence: 'A host that stops responding is power-cycled automatically, if that is safe.',
    resumable,
  }
}

function disarmRequestRow(
  { cluster, node, goal, by, rearmAt, note }: DisarmRow,
  now: At,
): OverviewSections['requests'][number] {
  const id = `node-watchdog ${cluster}/${node}`
  if (goal === 'armed') return { id, sentence: `The watchdog of ${node} is being armed again. ${note}` }
  const long = rearmAt === undefined ? 'permanently' : `for another ${durationText(msUntilDue(rearmAt, now))}`
  return {
    id,
    sentence: `The watchdog of ${node} is disarmed ${long} (requested by ${by}). ${note}`,
    end: { order: 'arm', cluster, node },
  }
}

type AlertingSections = Pick<Overview, 'undelivered' | 'alerts' | 'firing' | 'silences'> & {
  readonly channels: string[]
}

const NO_ALERTING: AlertingSections = {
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
function alertingOf(daemon: Daemon, now: At): AlertingSections {
  try {
    const { alerting } = daemon
    if (alerting === undefined) return NO_ALERTING
    const status = alerting.status()
    const alerts = alertRows(alerting.list({ status: 'firing', limit: MAX_PAGE_ALERTS }))
    const counted = Object.values(status.firing).reduce((sum, each) => sum + each, 0)
    return {
      undelivered: deliveryWarnings(alertingSummaryOf(status, now)),
      alerts,
      firing: alerts.length < MAX_PAGE_ALERTS ? alerts.length : Math.max(counted, alerts.length),
      silences: alerting
        .silences()
        .map(({ id, matchers, endsMs, by, comment }) => ({ id, matchers, ends: endsMs, by, comment })),
      channels: configuredChannels(status).map(({ channel }) => channel),
    }
  } catch {
    return NO_ALERTING
  }
}
