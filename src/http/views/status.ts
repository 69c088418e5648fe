import type { Problem } from '../../api/problems.ts'
import type { Health, Status } from '../../api/status.ts'
import type { SiteProblem } from '../../api/values.ts'
import { modeOf } from '../../core/state/initial.ts'
import type { Daemon, StoredEvent } from '../../ports/daemon.ts'
import { alertingSummaryOf } from './alerts.ts'
import { eventsOf } from './events.ts'
import { createViewContext, hostOf, isHealthy, type ViewContext } from './hosts.ts'
import { pairOf } from './instances.ts'
import { mapDefined, toIsoTimestamp, toPastTime } from './moments.ts'
import { devicesOf, operationsOf, requestOf } from './power.ts'
import { problemsOf } from './problems.ts'

/** The number of recent events that the status includes. */
export const STATUS_EVENT_COUNT = 10

export function statusOf(daemon: Daemon, recent: readonly StoredEvent[]): Status {
  const look = createViewContext(daemon)
  const { state, now } = look
  const round = state.roundNow.now
  const hosts = state.policy.hosts.map((host) =>
    hostOf(host, isHealthy(host.name, look) ? undefined : daemon.explain(host.name), look),
  )
  const problems = problemsOf(daemon)
  return {
    version: daemon.about.version,
    at: toIsoTimestamp(now.wallMs),
    started: toPastTime(daemon.about.startedAt, now),
    configuration: daemon.about.configuration,
    mode: modeOf(state),
    dryRunForced: state.meta.meta?.forcedDryRun,
    round: {
      number: round?.round ?? 0,
      intervalMs: state.policy.intervalMs,
      started: mapDefined(round?.at, (at) => toPastTime(at, now)),
    },
    health: healthOf(daemon),
    pair: mapDefined(daemon.pair?.status(), (pair) => pairOf(pair, now)),
    referencesAnswer: round?.referencesAnswer ?? null,
    selfIsolated: mapDefined(round?.isolatedSince, (at) => toPastTime(at, now)),
    storms: Object.entries(round?.storms ?? {}).map(([cluster, at]) => ({ cluster, since: toPastTime(at, now) })),
    brokenProbes: [...(round?.brokenChannels ?? [])],
    problems,
    troubles: troublesOf(problems),
    unprotected: daemon.protectionGaps?.().slice(),
    hosts,
    references: referencesOf(look),
    devices: devicesOf(state, now),
    otherOutlets: look.outlets.filter((outlet) => outlet.host === undefined),
    operations: operationsOf(state, now),
    requests: Object.values(state.requests).map((request) => requestOf(request, now)),
    events: eventsOf(recent).events,
  }
}

function referencesOf(look: ViewContext): Status['references'] {
  return look.state.policy.references.map(({ name, address, channels }) => {
    const seen = channels.map((probe) => ({
      probe,
      last: look.stats.get(`reference\n${name}\n${probe}`)?.last,
    }))
    const asked = seen.filter(({ last }) => last !== undefined)
    return {
      name,
      address,
      answers: asked.length === 0 ? null : asked.some(({ last }) => last?.says === 'life'),
      probes: seen.map(({ probe, last }) => ({
        name: probe,
        proves: 'none' as const,
        says: last?.says,
        detail: last?.detail,
        asked: mapDefined(last?.at, (at) => toPastTime(at, look.now)),
        durationMs: last?.durationMs,
      })),
    }
  })
}

export function healthOf(daemon: Daemon): Health {
  const { lastRoundAt, reasons, ...rest } = daemon.health()
  const now = daemon.now()
  return {
    ...rest,
    reasons: [...reasons],
    lastRound: mapDefined(lastRoundAt, (at) => toPastTime(at, now)),
    storeWritable: storeWritable(daemon),
    proved: mapDefined(daemon.proof?.(), (proof) => ({ healthy: proof.well, reasons: [...proof.reasons] })),
    alerting: tryAlertingSummary(daemon),
  }
}

/**
 * Summarizes alerting, or returns undefined on an error, so that the health report still works while alerting is
 * broken.
 */
function tryAlertingSummary(daemon: Daemon): Health['alerting'] {
  try {
    return mapDefined(daemon.alerting, (alerting) => alertingSummaryOf(alerting.status(), daemon.now()))
  } catch {
    return undefined
  }
}

/** Reports whether the state can be written. It is assumed to be writable until the first round shows otherwise. */
export function storeWritable(daemon: Daemon): boolean {
  return daemon.state().roundNow.now?.storeOk !== false
}

/** Reduces the problems to the sentences that older clients expect. */
function troublesOf(problems: readonly Problem[]): SiteProblem[] {
  return problems.flatMap(({ severity, title }): SiteProblem[] =>
    severity === 'info' ? [] : [{ severity: severity === 'warning' ? severity : 'critical', sentence: `${title}.` }],
  )
}
