import type { AlertRecord, ConditionResult } from '../../alert-catalog/built-in-types.ts'
import { MINUTE } from '../../checks/frame/check.ts'
import { describeGuestReply } from '../../evidence/guest-replies.ts'
import { describeEvidence } from '../../evidence/observe.ts'
import { formatCount, formatDurationText, formatShortList } from '../../format.ts'
import { wasCycleSuccessful } from '../../guards/power.ts'
import { adviseOnGuards, adviseOnLockout, adviseOnOwnHost, isOwnHostOutOfReach } from '../../guards/remedies.ts'
import { stormLimit, unresponsiveHostNames } from '../../guards/storm.ts'
import { findCondition } from '../../power/presence/presence.ts'
import { describeRecoveryBlockers, formatCycleCountSuffix } from '../../recovery/recover.ts'
import { getEffectiveMode, getHostRecord, getRoundState } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import type { LiveHostState } from '../../state/types.ts'
import { elapsedMs } from '../../time.ts'
import { formatWords } from '../../words.ts'
import type { AlertContext, Condition } from './condition.ts'
import type { OwnAlert } from './declaration.ts'
import { unmatchedHostCondition } from './host-unmatched.ts'

type ChangeDetector = Condition['hasInputChanged']
export const hostRecordChanged: ChangeDetector = (before, after, host) => before.hosts[host] !== after.hosts[host]
const powerControlChanged: ChangeDetector = (before, after, host) =>
  before.requests !== after.requests ||
  before.outlets !== after.outlets ||
  before.powerOutages !== after.powerOutages ||
  hostRecordChanged(before, after, host)
/** Detects changes to a host's health, or to the power requests and power failures that may affect it. */
export const healthChanged: ChangeDetector = (before, after, host) =>
  before.liveHosts[host] !== after.liveHosts[host] || powerControlChanged(before, after, host)
/**
 * Returns a variant of `healthChanged` that ignores health updates while the host's status is `verdict`, such as
 * `down`.
 */
const healthChangedUnlessVerdict =
  (verdict: LiveHostState['verdict']): ChangeDetector =>
  (before, after, host) =>
    (after.liveHosts[host]?.verdict === verdict ? powerControlChanged : healthChanged)(before, after, host)

const SEEN_ONLY_BY_PEERS_TEXT =
  'is not responding to probes, but the other nodes still see it as a member of the cluster'

/** Says what shows that a silent host runs, in a clause that follows "it". */
function describeIndirectSigns({ guestReply, contradictedSince }: LiveHostState): string | undefined {
  if (guestReply !== undefined) return describeGuestReply(guestReply)
  return contradictedSince && SEEN_ONLY_BY_PEERS_TEXT
}

export const HOST_ALERTS = {
  ProxmoxHostDown: {
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    kind: 'condition',
    means:
      'A host is not responding to any probe. Hosts that are booting, in maintenance or switched off on request are excluded.',
    forMs: 0,
    keepFiringMs: MINUTE,
    trigger: 'deadHost',
    hasInputChanged: healthChangedUnlessVerdict('down'),
    evaluate: createUnhealthyHostEvaluator((context, host, now) => {
      if (now?.verdict === 'wedged') return 'over'
      if (now?.verdict !== 'down') return 'unsure'
      return context.isDownDueToPowerOperation(host) || context.wasStoppedCleanly(host) ? 'unsure' : 'holds'
    }),
    summary({ state }, host) {
      const isRunning = isOwnHostOutOfReach(state, host) || state.liveHosts[host]?.guestReply !== undefined
      return `${host} is ${isRunning ? 'not responding' : 'down'}`
    },
    canDescribe: ({ state }, host) => state.liveHosts[host]?.verdict === 'down',
    describe(context, host) {
      const { now } = getHostState(context, host)
      return `The host is unreachable after ${formatCount(now?.failures ?? 0, 'failed check')} (${describeProbeResults(now)}). ${describeRecovery(context, host)}`.trim()
    },
    describeResolution(context, host, record) {
      const { now } = getHostState(context, host)
      if (now?.verdict === 'wedged') {
        const signs = describeIndirectSigns(now)
        if (signs !== undefined) return `${host} is now considered wedged: it ${signs}.`
        return `${host} is now partly up: its kernel is responding again, but its services are not.`
      }
      return `${host} is responding again after ${formatDowntime(context, record)}${formatCycleCountSuffix(context.state, host)}.`
    },
  },
  ProxmoxHostWedged: {
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    kind: 'condition',
    means: 'A host’s kernel or one of its guests responds, but its services do not.',
    forMs: 0,
    keepFiringMs: MINUTE,
    trigger: 'deadHost',
    hasInputChanged: healthChangedUnlessVerdict('wedged'),
    evaluate: createUnhealthyHostEvaluator((context, host, now) => {
      if (now?.verdict === 'down') return 'over'
      if (now?.verdict !== 'wedged') return 'unsure'
      return context.isDownDueToPowerOperation(host) ? 'unsure' : 'holds'
    }),
    summary: (_context, host) => `${host} is wedged`,
    describe(context, host) {
      const { now } = getHostState(context, host)
      const signs = now && describeIndirectSigns(now)
      const symptoms = signs === undefined ? 'Its kernel responds, but its services do not' : `It ${signs}`
      return `${symptoms} (${describeProbeResults(now)}). ${describeRecovery(context, host)}`.trim()
    },
    describeResolution(context, host, record) {
      if (getHostState(context, host).now?.verdict === 'down')
        return `${host} is now down: its kernel has stopped responding too.`
      return `${host} is healthy again after ${formatDowntime(context, record)}${formatCycleCountSuffix(context.state, host)}.`
    },
  },
  ProxmoxHostUnknown: {
    severity: 'warning',
    about: 'host',
    kind: 'condition',
    means: 'A host’s state is unknown: its probes are not working or have no recent results.',
    forMs: 5 * MINUTE,
    keepFiringMs: MINUTE,
    trigger: 'deadHost',
    hasInputChanged: healthChanged,
    evaluate: createUnhealthyHostEvaluator((context, _host, now) => {
      if (now === undefined) return 'unsure'
      if (now.verdict !== 'unknown') return 'over'
      return now.unknownRounds >= context.state.policy.failureThreshold ? 'holds' : 'unsure'
    }),
    summary: (_context, host) => `The state of ${host} is unknown`,
    describe: (context, host) =>
      `Its probes have been inconclusive for ${formatCount(getHostState(context, host).now?.unknownRounds ?? 0, 'check')} (${describeProbeResults(getHostState(context, host).now)}). It will not be power-cycled while its state is unknown.`,
    describeResolution: (context, host) =>
      `The host’s state is known again: ${host} is ${getHostState(context, host).now?.verdict ?? 'being monitored'}.`,
  },
} satisfies Record<string, OwnAlert>

export const RECOVERY_ALERTS = {
  ProxmoxMaxPowerCycles: {
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    kind: 'condition',
    means: 'A host is down and has reached its power cycle limit, so the watchdog has stopped trying.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'hostRecord',
    hasInputChanged: powerControlChanged,
    // Keep firing until the lockout that blocks further power cycles is cleared. A single probe reply does not prove
    // that the host is healthy.
    evaluate: createHostEvaluator((context, host) =>
      context.state.hosts[host.name]?.lockout === undefined ? 'over' : 'holds',
    ),
    summary({ state }, host) {
      const record = getHostRecord(state, host)
      return wasCycleSuccessful(record, record.cycleTimes.at(-1))
        ? `${host} keeps failing, so the watchdog has stopped power-cycling it`
        : `Power cycles did not recover ${host}, so the watchdog has stopped trying`
    },
    describe: ({ state }, host) => adviseOnLockout(state, host),
    describeResolution: (_context, host) => `The lockout has been cleared, so ${host} can be power-cycled again.`,
  },
  ProxmoxHostUnmatched: {
    severity: 'warning',
    about: 'host',
    kind: 'condition',
    means:
      'The watchdog cannot match a host to a Proxmox node. It will not update the host or power-cycle it automatically, even after a power failure.',
    forMs: 10_000,
    keepFiringMs: 0,
    trigger: 'unmatchedHost',
    ...unmatchedHostCondition,
  },
  ProxmoxRecoveryHeld: {
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    kind: 'condition',
    means: 'A safety guard has blocked the recovery of a dead host for longer than `heldAlertAfter`.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'deadHost',
    hasInputChanged: healthChanged,
    evaluate: createUnhealthyHostEvaluator((_context, _host, now) => {
      if (now === undefined || now.verdict === 'unknown') return 'unsure'
      if (now.refusedSince === undefined) return 'over'
      // `holdReported` is set once recovery has been blocked for `heldAlertAfterMs`. A watchdog restart resets that
      // timer, so leave the alert unchanged until the flag is set again.
      return now.holdReported === true ? 'holds' : 'unsure'
    }),
    summary: ({ state }, host) => `${host} is ${findCondition(state, host) ?? 'down'}, and its recovery is blocked`,
    describe({ state }, host) {
      const now = state.liveHosts[host]
      const codes = now?.refusals.map(({ code }) => code) ?? []
      return `${describeHostRecoveryBlockers(now)} ${formatWords(adviseOnGuards(state, host, codes))}`
    },
    describeResolution(context, host) {
      if (getHostState(context, host).now?.verdict === 'up') return `${host} is responding again.`
      if (context.findActiveOperation(host) !== undefined)
        return `The recovery of ${host} is no longer blocked: it is being power-cycled.`
      return `The recovery of ${host} is no longer blocked.`
    },
  },
  ProxmoxWouldPowerCycle: {
    severity: 'warning',
    about: 'host',
    kind: 'condition',
    means: 'A dead host would have been power-cycled, but the watchdog is in dry-run mode.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'deadHost',
    hasInputChanged: (before, after, host) => before.meta !== after.meta || healthChanged(before, after, host),
    evaluate: createUnhealthyHostEvaluator((context, host, now) => {
      if (getEffectiveMode(context.state) === 'act') return 'over'
      const wouldCycles = context.state.hosts[host.name]?.outage?.wouldCycles ?? 0
      if (wouldCycles === 0) return 'over'
      return now === undefined || now.verdict === 'unknown' ? 'unsure' : 'holds'
    }),
    summary: (_context, host) => `DRY RUN: ${host} would be power-cycled`,
    describe: (context, host) =>
      `${host} is ${getHostState(context, host).now?.verdict ?? 'down'}, and would be power-cycled if the watchdog were not in dry-run mode. No outlets were switched.`,
    describeResolution: (context, host) =>
      getHostState(context, host).now?.verdict === 'up'
        ? `${host} is responding again.`
        : `${host} has not recovered, but dry-run mode is no longer blocking a power cycle.`,
  },
  ProxmoxStorm: {
    severity: 'critical',
    stake: 'availability',
    about: 'cluster',
    kind: 'condition',
    means:
      'Too many hosts in a cluster are not responding, which suggests a common cause such as a network failure. Power cycles are suspended.',
    forMs: 0,
    keepFiringMs: MINUTE,
    trigger: 'storm',
    hasInputChanged: (before, after) => before.liveRound !== after.liveRound,
    evaluate({ state, now }, cluster, record) {
      const round = getRoundState(state)
      if (round.storms[cluster] !== undefined) {
        if (record?.state === 'firing') return 'holds'
        // Hosts that are booting, or being woken after a blackout, count only once that has failed.
        const names = unresponsiveHostNames(state, cluster)
        const isStarting = (name: string) =>
          state.hosts[name]?.waking?.purpose === 'blackout' || state.liveHosts[name]?.bootingSince !== undefined
        // A host that has announced its shutdown falls silent before its cluster shows that it has left.
        const isLeaving = (name: string) =>
          state.hosts[name]?.announcedStop !== undefined && state.liveHosts[name]?.verdict === 'up'
        const excusedCount = names.filter((name) => isStarting(name) || isLeaving(name)).length
        return excusedCount > 0 && names.length - excusedCount <= stormLimit(state, cluster) ? 'over' : 'holds'
      }
      if (!getPolicyIndex(state.policy).clusters.has(cluster)) return 'ended'
      // Mass host failures are not detected during the startup grace period, so the alert must not resolve then.
      return elapsedMs(round.graceFrom, now) < state.policy.startupGraceMs ? 'unsure' : 'over'
    },
    summary: (_context, cluster) => `Too many hosts in ${cluster} are not responding`,
    describe({ state }, cluster) {
      const names = unresponsiveHostNames(state, cluster)
      return `${formatShortList(names)} stopped responding, which suggests a common cause. Power cycles are suspended; one may be tried after ${formatDurationText(state.policy.stormCanaryAfterMs)}.`
    },
    describeResolution: (_context, cluster) =>
      `Power cycles in ${cluster} are no longer blocked by the number of failed hosts.`,
  },
} satisfies Record<string, OwnAlert>

/**
 * Wraps `evaluate` so that the alert resolves immediately if the host is taken out of service on purpose or is removed
 * from the configuration.
 */
function createHostEvaluator(
  evaluate: (context: AlertContext, host: HostPolicy, record: AlertRecord | undefined) => ConditionResult,
) {
  return (context: AlertContext, name: string, record: AlertRecord | undefined): ConditionResult => {
    const host = context.host(name)
    if (host === undefined) return 'ended'
    const isAwaited = record?.state === 'firing' && context.isComingBack(host)
    return context.isOutOfService(host) && !isAwaited ? 'ended' : evaluate(context, host, record)
  }
}

/** Like `createHostEvaluator`, but the alert's condition is also false while the host is up. */
export function createUnhealthyHostEvaluator(
  evaluate: (
    context: AlertContext,
    host: HostPolicy,
    hostState: LiveHostState | undefined,
    record: AlertRecord | undefined,
  ) => ConditionResult,
) {
  return createHostEvaluator((context, host, record) => {
    const hostState = context.state.liveHosts[host.name]
    return hostState?.verdict === 'up' ? 'over' : evaluate(context, host, hostState, record)
  })
}

export function getHostState({ state }: AlertContext, host: string) {
  return { now: state.liveHosts[host], record: state.hosts[host] }
}

function describeProbeResults(hostState: LiveHostState | undefined): string {
  return describeEvidence(Object.values(hostState?.latest ?? {}))
}

function describeRecovery(context: AlertContext, host: string): string {
  const operation = context.findActiveOperation(host)
  if (operation?.phase === 'checking')
    return 'A power cycle is planned; the host will be probed once more before power is cut.'
  if (operation !== undefined) return 'A power cycle is under way.'
  const ownHostAdvice = adviseOnOwnHost(context.state, host)
  if (ownHostAdvice !== undefined) return ownHostAdvice
  const reason = describeHostRecoveryBlockers(getHostState(context, host).now)
  return reason === '' ? '' : `It will not be power-cycled for now: ${reason}`
}

function describeHostRecoveryBlockers(hostState: LiveHostState | undefined): string {
  return hostState === undefined ? '' : describeRecoveryBlockers(hostState.refusals, hostState)
}

/** Formats how long the alert's condition was true. This excludes the delay before the alert resolves. */
function formatDowntime({ now }: AlertContext, { since, overSince }: AlertRecord): string {
  return formatDurationText(elapsedMs(since, overSince ?? now))
}
