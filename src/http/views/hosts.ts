import type { Outlet } from '../../api/power.ts'
import type { Host, HostReport, Probe } from '../../api/status.ts'
import { outletConflicts } from '../../core/power/outlet-conflicts.ts'
import { lastProofOf } from '../../core/queries/proofs.ts'
import { cachedPerCollection } from '../../core/state/derived.ts'
import type { HostPolicy } from '../../core/state/policy.ts'
import type { State } from '../../core/state/types.ts'
import { type At, elapsedMs, reached } from '../../core/time.ts'
import type { Daemon, HostExplanation, ProbeStat } from '../../ports/daemon.ts'
import { mapDefined, toFutureTime, toPastTime } from './moments.ts'
import { operationsOf, outletsOf, requestOf } from './power.ts'

const DAY_MS = 86_400_000

/** The data that is shared while one API response is built, so that each value is computed only once. */
export type ViewContext = {
  readonly state: State
  readonly now: At
  readonly outlets: readonly Outlet[]
  readonly outletsByHost: ReadonlyMap<string | undefined, readonly Outlet[]>
  readonly stats: ReadonlyMap<string, ProbeStat>
}

export function createViewContext(daemon: Daemon): ViewContext {
  const state = daemon.state()
  const now = daemon.now()
  const outlets = outletsOf(state, now)
  return {
    state,
    now,
    outlets,
    outletsByHost: Map.groupBy(outlets, ({ host }) => host),
    stats: new Map(daemon.probeStats().map((stat) => [statKey(stat.of, stat.target, stat.channel), stat])),
  }
}

export function statKey(of: ProbeStat['of'], target: string, probe: string): string {
  return `${of}\n${target}\n${probe}`
}

export function hostOf(policy: HostPolicy, explanation: HostExplanation | undefined, look: ViewContext): Host {
  const { state, now } = look
  const known = state.hostsNow[policy.name]
  const record = state.hosts[policy.name]
  const outlets = look.outletsByHost.get(policy.name) ?? []
  return {
    name: policy.name,
    address: policy.address,
    cluster: policy.cluster,
    verdict: known?.verdict ?? 'unknown',
    since: mapDefined(known?.verdictSince, (at) => toPastTime(at, now)),
    failures: known?.failures ?? 0,
    failureThreshold: state.policy.failureThreshold,
    lastLife: mapDefined(known?.lastLifeAt, (at) => toPastTime(at, now)),
    probes: policy.channels.map((probe) => probeOf(policy.name, probe, look)),
    outage: mapDefined(record?.outage, (outage) => ({
      id: outage.id,
      started: toPastTime(outage.startedAt, now),
      cycles: outage.cycles,
      wouldCycles: outage.wouldCycles,
      recovered: mapDefined(outage.recoveredAt, (at) => toPastTime(at, now)),
    })),
    maxCycles: state.policy.maxCyclesPerOutage,
    cyclesInDay: (record?.cycleTimes ?? []).filter((at) => elapsedMs(at, now) < DAY_MS).length,
    lockout: mapDefined(record?.lockout, ({ at, sentence }) => ({ since: toPastTime(at, now), sentence })),
    bootGraceUntil: mapDefined(record?.bootGraceUntil, (at) => (reached(at, now) ? undefined : toFutureTime(at, now))),
    mapping: {
      verifying: mapDefined(record?.verifying, ({ until }) => toFutureTime(until, now)),
      verified: mapDefined(record?.mappingVerifiedAt, (at) => toPastTime(at, now)),
      proven: mapDefined(record?.provenOutlets, (keys) => keys.map((key) => key.replace(/\/$/, ''))),
      doubts: outletMappingConflicts(state, policy),
      suspect: mapDefined(record?.mappingSuspect, ({ at, sentence }) => ({ since: toPastTime(at, now), sentence })),
    },
    recoveryProof: mapDefined(lastProofOf(state, policy), ({ at, outlets, ...rest }) => ({
      proved: toPastTime(at, now),
      outlets: outlets.map((key) => key.replace(/\/$/, '')),
      ...rest,
    })),
    runsHere: policy.runsHere,
    watchedOnly: policy.levels.length === 0,
    outlets: [...outlets],
    holds: (known?.refusals ?? []).map(({ code, sentence }) => ({ code, sentence })),
    heldSince: mapDefined(known?.refusedSince, (at) => toPastTime(at, now)),
    next: mapDefined(explanation, ({ next }) => ({
      sentence: next.sentence,
      due: mapDefined(next.at, (at) => toFutureTime(at, now)),
    })),
  }
}

function outletMappingConflicts(state: State, host: HostPolicy) {
  const doubts = outletConflicts(state, host).map(({ code, sentence }) => ({ code, sentence }))
  return doubts.length === 0 ? undefined : doubts
}

const operationTargets = cachedPerCollection(
  (operations: State['operations']) => new Set(Object.values(operations).map(({ target }) => target)),
)

/**
 * Reports whether a host is healthy with nothing pending. The status omits the explanation for such hosts, because
 * evaluating every guard is too slow for thousands of hosts.
 */
export function isHealthy(host: string, { state }: ViewContext): boolean {
  const known = state.hostsNow[host]
  return (
    known?.verdict === 'up' &&
    known.failures === 0 &&
    state.hosts[host]?.outage === undefined &&
    !operationTargets(state.operations).has(host)
  )
}

function probeOf(host: string, probe: HostPolicy['channels'][number], look: ViewContext): Probe {
  const evidence = look.state.hostsNow[host]?.latest[probe.name]
  const stat = look.stats.get(statKey('host', host, probe.name))
  return {
    name: probe.name,
    // The last reply takes precedence over the probe's definition, because a particular reply may only prove that the
    // kernel is running.
    proves: evidence?.says === 'life' ? evidence.proves : probe.proves,
    says: evidence?.says,
    detail: evidence?.detail,
    noSuchName: evidence?.noSuchName,
    asked: mapDefined(evidence?.sentAt, (at) => toPastTime(at, look.now)),
    durationMs: stat?.last?.durationMs,
  }
}

/** Returns the report on a host, or undefined if the host is not monitored. */
export function hostReportOf(daemon: Daemon, name: string): HostReport | undefined {
  const look = createViewContext(daemon)
  const policy = look.state.policy.hosts.find((host) => host.name === name)
  if (policy === undefined) return undefined
  const explanation = daemon.explain(name)
  const host = hostOf(policy, explanation, look)
  const targets = new Set([name, ...host.outlets.map((outlet) => `outlet:${outlet.device}/${outlet.outlet}`)])
  return {
    host,
    sentence: explanation?.sentence,
    guards: (explanation?.guards ?? []).map(({ code, holds, sentence }) => ({ code, holds, sentence })),
    operations: operationsOf(look.state, look.now).filter((operation) => targets.has(operation.target)),
    requests: Object.values(look.state.requests)
      .filter((request) => request.target === '*' || targets.has(request.target))
      .map((request) => requestOf(request, look.now)),
  }
}
