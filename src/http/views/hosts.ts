import type { Outlet } from '../../api/power.ts'
import type { Host, HostReport, Probe } from '../../api/status.ts'
import { listOutletConflicts } from '../../core/power/outlet-conflicts.ts'
import { describeSign, getPresence } from '../../core/power/presence/presence.ts'
import { describeSelfReset } from '../../core/queries/hardware-timer.ts'
import { findLatestRecoveryProof, findMappingVerifiedAt } from '../../core/queries/proofs.ts'
import { getVerdictStart } from '../../core/recovery/explain.ts'
import { outletKey } from '../../core/state/features/power.ts'
import { memoizeByCollection } from '../../core/state/memoize.ts'
import type { HostPolicy } from '../../core/state/policy.ts'
import { findOnlyNode } from '../../core/state/single-node.ts'
import type { State } from '../../core/state/types.ts'
import { DAY_MS, elapsedMs, type Instant, isReached } from '../../core/time.ts'
import type { Daemon, HostExplanation, ProbeStats } from '../../ports/daemon.ts'
import { listOperationViews, listOutletViews, toRequestView } from './power.ts'
import { mapDefined, toFutureTime, toPastTime } from './timestamps.ts'

/** Values that are computed once per API response and shared by all hosts in that response. */
export type ViewContext = {
  readonly state: State
  readonly now: Instant
  readonly outlets: readonly Outlet[]
  readonly outletsByHost: ReadonlyMap<string | undefined, readonly Outlet[]>
  readonly stats: ReadonlyMap<string, ProbeStats>
}

export function createViewContext(daemon: Daemon): ViewContext {
  const state = daemon.state()
  const now = daemon.now()
  const outlets = listOutletViews(state, now)
  return {
    state,
    now,
    outlets,
    outletsByHost: Map.groupBy(outlets, ({ host }) => host),
    stats: new Map(daemon.probeStats().map((stat) => [probeStatKey(stat.targetKind, stat.target, stat.channel), stat])),
  }
}

export function probeStatKey(targetKind: ProbeStats['targetKind'], target: string, probe: string): string {
  return `${targetKind}\n${target}\n${probe}`
}

function toPresenceView(policy: HostPolicy, { state, now }: ViewContext): Host['presence'] {
  const { state: current, since, until, by, evidence, isGuess } = getPresence(state, policy, now)
  if (evidence === undefined) return undefined
  // An outlet that has tripped is left to the owner, although nobody has turned it off.
  const hasTripped = policy.levels[0]?.some((ref) => state.outlets[outletKey(ref)]?.tripped !== undefined)
  return {
    state: current,
    since: toPastTime(since, now),
    until: mapDefined(until, (at) => toFutureTime(at, now)),
    by: hasTripped ? undefined : by,
    evidence,
    reason: describeSign(evidence),
    isGuess,
  }
}

export function toHostView(policy: HostPolicy, explanation: HostExplanation | undefined, context: ViewContext): Host {
  const { state, now } = context
  const liveState = state.liveHosts[policy.name]
  const record = state.hosts[policy.name]
  const outlets = context.outletsByHost.get(policy.name) ?? []
  return {
    name: policy.name,
    address: policy.address,
    cluster: policy.cluster,
    verdict: liveState?.verdict ?? 'unknown',
    since: mapDefined(liveState, (live) => toPastTime(getVerdictStart(state, live), now)),
    presence: toPresenceView(policy, context),
    failures: liveState?.failures ?? 0,
    failureThreshold: state.policy.failureThreshold,
    lastLife: mapDefined(liveState?.lastLifeAt, (at) => toPastTime(at, now)),
    probes: policy.channels.map((probe) => toProbeView(policy.name, probe, context)),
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
    bootGraceUntil: mapDefined(record?.bootGraceUntil, (at) =>
      isReached(at, now) ? undefined : toFutureTime(at, now),
    ),
    mapping: {
      verifying: mapDefined(record?.verifying, ({ until }) => toFutureTime(until, now)),
      verified: mapDefined(findMappingVerifiedAt(state, policy), (at) => toPastTime(at, now)),
      proven: mapDefined(record?.provenOutlets, (keys) => keys.map((key) => key.replace(/\/$/, ''))),
      doubts: outletMappingConflicts(state, policy),
      suspect: mapDefined(record?.mappingSuspect, ({ at, sentence }) => ({ since: toPastTime(at, now), sentence })),
    },
    recoveryProof: mapDefined(findLatestRecoveryProof(state, policy), ({ at, outlets, ...rest }) => ({
      proved: toPastTime(at, now),
      outlets: outlets.map((key) => key.replace(/\/$/, '')),
      ...rest,
    })),
    selfReset: describeSelfReset(state, policy.name, now.wallMs),
    runsHere: policy.runsHere,
    watchedOnly: policy.levels.length === 0,
    outlets: [...outlets],
    holds: (liveState?.refusals ?? []).map(({ code, sentence }) => ({ code, sentence })),
    heldSince: mapDefined(liveState?.refusedSince, (at) => toPastTime(at, now)),
    next: mapDefined(explanation, ({ next }) => ({
      sentence: next.sentence,
      due: mapDefined(next.at, (at) => toFutureTime(at, now)),
    })),
  }
}

function outletMappingConflicts(state: State, host: HostPolicy) {
  const conflicts = listOutletConflicts(state, host).map(({ code, sentence }) => ({ code, sentence }))
  return conflicts.length === 0 ? undefined : conflicts
}

const getOperationTargets = memoizeByCollection(
  (operations: State['operations']) => new Set(Object.values(operations).map(({ target }) => target)),
)

/**
 * Reports whether a host is up and has no failed probes, ongoing outage or running power operation. The status response
 * skips `daemon.explain` for healthy hosts, because evaluating every safety guard is too slow for thousands of hosts.
 */
export function isHealthy(host: string, { state }: ViewContext): boolean {
  const liveState = state.liveHosts[host]
  return (
    liveState?.verdict === 'up' &&
    liveState.failures === 0 &&
    state.hosts[host]?.outage === undefined &&
    !getOperationTargets(state.operations).has(host)
  )
}

function toProbeView(host: string, probe: HostPolicy['channels'][number], context: ViewContext): Probe {
  const evidence = context.state.liveHosts[host]?.latest[probe.name]
  const stat = context.stats.get(probeStatKey('host', host, probe.name))
  return {
    name: probe.name,
    // `proves` is the part of the host that a reply shows to be running. Prefer the value from the last reply to the
    // configured one, because some replies confirm only the kernel.
    proves: evidence?.says === 'life' ? evidence.proves : probe.proves,
    says: evidence?.says,
    detail: evidence?.detail,
    noSuchName: evidence?.noSuchName,
    asked: mapDefined(evidence?.sentAt, (at) => toPastTime(at, context.now)),
    durationMs: stat?.last?.durationMs,
  }
}

/** Returns the report on a host, or undefined if the host is not monitored. */
export function buildHostReport(daemon: Daemon, name: string): HostReport | undefined {
  const context = createViewContext(daemon)
  const policy = context.state.policy.hosts.find((host) => host.name === name)
  if (policy === undefined) return undefined
  const explanation = daemon.explain(name)
  const host = toHostView(policy, explanation, context)
  const targets = new Set([name, ...host.outlets.map((outlet) => `outlet:${outlet.device}/${outlet.outlet}`)])
  return {
    host,
    onlyNode: findOnlyNode(context.state),
    sentence: explanation?.sentence,
    guards: (explanation?.guards ?? []).map(({ code, holds, sentence }) => ({ code, holds, sentence })),
    operations: listOperationViews(context.state, context.now).filter((operation) => targets.has(operation.target)),
    requests: Object.values(context.state.requests)
      .filter((request) => request.target === '*' || targets.has(request.target))
      .map((request) => toRequestView(request, context.now)),
  }
}
