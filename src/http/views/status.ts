import type { Health, Status } from '../../api/status.ts'
import { getEffectiveMode } from '../../core/state/initial.ts'
import { findSingleNodeCluster, wordForSingleNode } from '../../core/state/single-node.ts'
import type { Daemon, StoredEvent } from '../../ports/daemon.ts'
import { toAlertingSummary } from './alerts.ts'
import type { WatchedClusterModel } from './cluster-models.ts'
import { toEventsView } from './events.ts'
import { createViewContext, isHealthy, toHostView, type ViewContext } from './hosts.ts'
import { toPairView } from './instances.ts'
import { listDeviceViews, listOperationViews, toRequestView } from './power.ts'
import { countPastReboots, listProblemViews } from './problems.ts'
import { listProtectionViews } from './protection.ts'
import { toRiskViews } from './risks.ts'
import { mapDefined, toIsoTimestamp, toPastTime } from './timestamps.ts'

/** The number of recent events that the status includes. */
export const STATUS_EVENT_COUNT = 10

export function buildStatusView(
  daemon: Daemon,
  recentEvents: readonly StoredEvent[],
  clusters?: readonly WatchedClusterModel[],
): Status {
  const context = createViewContext(daemon)
  const { state, now } = context
  const round = state.liveRound.now
  const hosts = state.policy.hosts.map((host) =>
    toHostView(host, isHealthy(host.name, context) ? undefined : daemon.explain(host.name), context),
  )
  const problems = listProblemViews(daemon, clusters)
  const risks = daemon.risks?.()
  return {
    version: daemon.info.version,
    at: toIsoTimestamp(now.wallMs),
    started: toPastTime(daemon.info.startedAt, now),
    configuration: daemon.info.configuration,
    mode: getEffectiveMode(state),
    dryRunForced: state.meta.meta?.forcedDryRun,
    round: {
      number: round?.round ?? 0,
      intervalMs: state.policy.intervalMs,
      started: mapDefined(round?.at, (at) => toPastTime(at, now)),
    },
    health: buildHealthView(daemon),
    pair: mapDefined(daemon.pair?.status(), (pair) => toPairView(pair, now)),
    referencesAnswer: round?.referencesAnswer ?? null,
    selfIsolated: mapDefined(round?.isolatedSince, (at) => toPastTime(at, now)),
    storms: Object.entries(round?.storms ?? {}).map(([cluster, at]) => ({ cluster, since: toPastTime(at, now) })),
    brokenProbes: [...(round?.brokenProbes ?? [])],
    problems,
    pastReboots: countPastReboots(daemon, problems),
    risks: toRiskViews(risks ?? []),
    protection: risks === undefined ? [] : listProtectionViews(daemon, risks),
    isSingleNode: findSingleNodeCluster(state) === undefined ? undefined : true,
    hosts,
    references: listReferenceViews(context),
    devices: listDeviceViews(state, now),
    otherOutlets: context.outlets.filter((outlet) => outlet.host === undefined),
    operations: listOperationViews(state, now),
    requests: Object.values(state.requests).map((request) => toRequestView(request, now)),
    events: toEventsView(recentEvents).events.map((event) => ({
      ...event,
      sentence: wordForSingleNode(state, event.sentence),
    })),
  }
}

function listReferenceViews(context: ViewContext): Status['references'] {
  return context.state.policy.references.map(({ name, address, channels }) => {
    const probeResults = channels.map((probe) => ({
      probe,
      last: context.stats.get(`reference\n${name}\n${probe}`)?.last,
    }))
    const completedProbes = probeResults.filter(({ last }) => last !== undefined)
    return {
      name,
      address,
      answers: completedProbes.length === 0 ? null : completedProbes.some(({ last }) => last?.outcome === 'life'),
      probes: probeResults.map(({ probe, last }) => ({
        name: probe,
        proves: 'none' as const,
        says: last?.outcome,
        detail: last?.detail,
        asked: mapDefined(last?.at, (at) => toPastTime(at, context.now)),
        durationMs: last?.durationMs,
      })),
    }
  })
}

export function buildHealthView(daemon: Daemon): Health {
  const { lastRoundAt, reasons, ...rest } = daemon.health()
  const now = daemon.now()
  return {
    ...rest,
    reasons: [...reasons],
    lastRound: mapDefined(lastRoundAt, (at) => toPastTime(at, now)),
    storeWritable: isStoreWritable(daemon),
    proved: mapDefined(daemon.checkHealth?.(), (proof) => ({ healthy: proof.isHealthy, reasons: [...proof.reasons] })),
    alerting: trySummarizeAlerting(daemon),
  }
}

/**
 * Summarizes alerting, or returns undefined on an error, so that the health report still works while alerting is
 * broken.
 */
function trySummarizeAlerting(daemon: Daemon): Health['alerting'] {
  try {
    return mapDefined(daemon.alerting, (alerting) => toAlertingSummary(alerting.status(), daemon.now()))
  } catch {
    return undefined
  }
}

/**
 * Reports whether the state store is writable. Before the first probe round has finished, it is assumed to be writable.
 */
export function isStoreWritable(daemon: Daemon): boolean {
  return daemon.state().liveRound.now?.storeOk !== false
}
