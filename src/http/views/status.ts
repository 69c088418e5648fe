import type { Health, Host, Status } from '../../api/status.ts'
import type { SiteProblem } from '../../api/values.ts'
import { durationText } from '../../core/phrase.ts'
import { modeOf } from '../../core/state/initial.ts'
import type { Daemon, StoredEvent } from '../../ports/daemon.ts'
import { alertingSummaryOf } from './alerts.ts'
import { abbreviateNames, clusterOf, sortMostSevereFirst } from './cluster.ts'
import { currentClusters } from './cluster-models.ts'
import { eventsOf } from './events.ts'
import { createViewContext, hostOf, isHealthy, type ViewContext } from './hosts.ts'
import { instancePairProblems, pairOf } from './instances.ts'
import { mapDefined, toIsoTimestamp, toPastTime } from './moments.ts'
import { devicesOf, operationsOf, requestOf } from './power.ts'
import { problemsOf } from './problems.ts'
import { upsOf } from './ups.ts'

/** The number of recent events that the status includes. */
export const STATUS_EVENT_COUNT = 10

export function statusOf(daemon: Daemon, recent: readonly StoredEvent[]): Status {
  const look = createViewContext(daemon)
  const { state, now } = look
  const round = state.roundNow.now
  const hosts = state.policy.hosts.map((host) =>
    hostOf(host, isHealthy(host.name, look) ? undefined : daemon.explain(host.name), look),
  )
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
    problems: problemsOf(daemon),
    troubles: siteProblems(daemon, hosts, look),
    unprotected: daemon.protectionGaps?.().slice(),
    hosts,
    references: referencesOf(look),
    devices: devicesOf(state, now),
    otherOutlets: look.outlets.filter((outlet) => outlet.host === undefined),
    operations: operationsOf(state, now),
    requests: Object.values(state.claims).map((request) => requestOf(request, now)),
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

/**
 * Lists the problems with hosts, power and clusters. The most severe comes first, so that it can serve as a headline.
 */
function siteProblems(daemon: Daemon, hosts: readonly Host[], look: ViewContext): SiteProblem[] {
  const down = hosts.filter(({ verdict }) => verdict === 'down').map(({ name }) => name)
  return sortMostSevereFirst([
    ...hostStateProblems(hosts, down, look),
    ...upsSupplyProblems(look),
    ...clusterProblems(daemon, down),
    ...(mapDefined(daemon.pair?.status(), instancePairProblems) ?? []),
  ])
}

function hostStateProblems(hosts: readonly Host[], down: readonly string[], { state }: ViewContext): SiteProblem[] {
  const wedged = hosts.filter(({ verdict }) => verdict === 'wedged').map(({ name }) => name)
  const unknown = hosts.filter(({ verdict }) => verdict === 'unknown').map(({ name }) => name)
  const is = (names: readonly string[]) => (names.length === 1 ? 'is' : 'are')
  const hasLooked = (state.roundNow.now?.round ?? 0) > 0
  return [
    ...(down.length === 0
      ? []
      : [{ severity: 'critical' as const, sentence: `${abbreviateNames(down)} ${is(down)} down.` }]),
    ...(wedged.length === 0
      ? []
      : [
          {
            severity: 'critical' as const,
            sentence: `${abbreviateNames(wedged)} ${is(wedged)} wedged: only the kernel responds.`,
          },
        ]),
    ...(unknown.length === 0 || !hasLooked
      ? []
      : [{ severity: 'warning' as const, sentence: `The state of ${abbreviateNames(unknown)} is unknown.` }]),
  ]
}

function upsSupplyProblems({ state, now }: ViewContext): SiteProblem[] {
  const { configured, units, outage } = upsOf(state, now)
  if (!configured) return []
  const onBattery = units.flatMap(({ name, supply, chargePercent, runtimeMs }): SiteProblem[] => {
    if (supply !== 'battery') return []
    const facts = [
      ...(chargePercent === undefined ? [] : [`${Math.round(chargePercent)} %`]),
      ...(runtimeMs === undefined ? [] : [`${durationText(runtimeMs)} left`]),
    ]
    return [
      { severity: 'critical', sentence: `On battery: ${name}${facts.length === 0 ? '' : `, ${facts.join(', ')}`}.` },
    ]
  })
  const unheard = units.filter(({ supply }) => supply === 'unknown').map(({ name }) => name)
  const isBack = outage?.stage === 'returning'
  return [
    ...onBattery,
    ...(isBack ? [{ severity: 'warning' as const, sentence: 'Mains is back, and the hosts are being started.' }] : []),
    ...(unheard.length === 0
      ? []
      : [
          {
            severity: 'warning' as const,
            sentence: `It is unknown whether UPS ${abbreviateNames(unheard)} is on mains or on battery.`,
          },
        ]),
  ]
}

/** Lists the problems of all clusters. A host that is already reported as down is not reported again as offline. */
function clusterProblems(daemon: Daemon, down: readonly string[]): SiteProblem[] {
  const all = currentClusters(daemon)
  return all.flatMap(({ model }) => {
    const known = down.map((name) => `${name} is offline in cluster ${model.cluster},`)
    const news = (clusterOf(model).troubles ?? []).filter(
      ({ sentence }) => !known.some((start) => sentence.startsWith(start)),
    )
    return news.map(({ severity, sentence }) => {
      const isNamed = all.length === 1 || sentence.includes(`cluster ${model.cluster}`)
      return { severity, sentence: isNamed ? sentence : `${model.cluster}: ${sentence}` }
    })
  })
}
