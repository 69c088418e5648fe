import { targetDisplayName } from '../../alerts/own/condition.ts'
import type { GuardCode } from '../../codes.ts'
import { describeGuestReply } from '../../evidence/guest-replies.ts'
import { describeEvidence } from '../../evidence/observe.ts'
import { stripFinalPeriod } from '../../format.ts'
import { adviseOrder } from '../../guards/advice.ts'
import { adviseOnBlockedHost, adviseOnGuards, adviseOnOwnHost, formatReasons } from '../../guards/remedies.ts'
import { offPeriodEnd } from '../../operations/off-period.ts'
import { ASSUMED_BOOT_MS } from '../../plan/ups/site-model.ts'
import { findTargetOperation, OUTLET_PREFIX } from '../../power/arbiter.ts'
import { findCondition, getPresence } from '../../power/presence/presence.ts'
import { findDrain } from '../../queries/active-update.ts'
import { findMeasuredBootMs } from '../../queries/boot-time.ts'
import { lastMeasuredMs } from '../../queries/proofs.ts'
import type { PowerOperation, PowerRequest } from '../../state/features/power.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import { listOperations, listRequests } from '../../state/rows.ts'
import { isSingleNode } from '../../state/single-node.ts'
import type { LiveHostState, State } from '../../state/types.ts'
import { elapsedMs } from '../../time.ts'
import { joinWords } from '../../words.ts'
import { isPortClosed } from '../down/closed-port.ts'
import {
  assessRecovery,
  findHostStanding,
  type HostFailure,
  isRepairExpected,
  isWakingAfterBlackout,
  type Recovery,
} from '../down/host-standing.ts'
import { groupRequests } from '../down/hosts.ts'
import { isClusterSilent } from '../down/site.ts'
import { describeHeldCycle, formatUtcTime } from '../dry-run.ts'
import { formatNameList, formatNamesWithState } from '../format.ts'
import type { ExpectedEvent } from '../types.ts'
import { describeGuestFates, listGuestFates } from './guests.ts'
import { type Cause, isOutage, type OutageCause, type ProblemContext, type WorkCause } from './types.ts'
import { describeDrain } from './update.ts'

/** The fields of a `Cause` that describe a single host or outlet. */
type CauseDetails = Omit<OutageCause, 'id'> | Omit<WorkCause, 'id'>

/** A host that has been left off for this long no longer explains a new alert about its cluster. */
const CLUSTER_SETTLE_MS = 10 * 60_000

const PLANNED_WORK = { kind: 'work', planned: true, severity: 'info' } as const

/**
 * A reboot counts as a failure only once it is overdue. If its alert has been posted as critical before that, the advice
 * that follows is not worth a second ring.
 */
const REBOOT_UNDER_WAY = { isPremature: true, downMs: undefined, milestones: ['person'] } as const

/**
 * Returns a `Cause` for each host failure and for planned work on a host or outlet. Hosts in `excludedHosts` are
 * skipped, because the power failure plan or an update controls them.
 */
export function listHostCauses(site: ProblemContext, excludedHosts: ReadonlySet<string>): readonly Cause[] {
  const { state } = site
  const requests = groupRequests(state.requests)
  const causes: Cause[] = []
  const unknownHosts: LiveHostState[] = []
  for (const host of state.policy.hosts) {
    const { name, cluster } = host
    if (excludedHosts.has(name)) continue
    const liveHost = state.liveHosts[name]
    const details = describeHostState(site, host, requests.get(name) ?? [])
    const clusters = liveHost?.verdict === 'up' && liveHost.failures === 0 ? [] : [cluster]
    if (details !== undefined)
      causes.push({ id: `host/${name}`, host: name, cluster, hosts: [name], clusters, ...details })
    else if (liveHost?.verdict === 'unknown' && (state.liveRound.now?.round ?? 0) > 0) unknownHosts.push(liveHost)
  }
  return [
    ...mergeStormCauses(site, causes).map((cause) =>
      !isOutage(cause) ? cause : { ...cause, effects: describeGuestFates(listGuestFates(site, cause)) },
    ),
    ...listOutletCauses(site, requests),
    ...listUnknownStateCauses(unknownHosts),
    ...listPauseCauses(site),
  ]
}

function describeHostState(
  site: ProblemContext,
  host: HostPolicy,
  requests: readonly PowerRequest[],
): CauseDetails | undefined {
  const { name } = host
  const standing = findHostStanding(site, host, requests)
  switch (standing?.kind) {
    case undefined:
      return undefined
    case 'failed':
      return describeFailure(site, host, standing)
    case 'maintenance':
      return describeMaintenance(site, host, standing.request)
    case 'off-request':
      return describePowerOffRequest(name, requests)
    case 'operation':
      return describeRunningOperation(site, name, requests, estimateBootMs(site.state, host))
    case 'booting':
      return describeBoot(site, host, standing.sinceMs)
    case 'kept-off':
      return { ...PLANNED_WORK, title: `${name} is switched off on request`, sinceMs: standing.sinceMs }
    case 'clean-stop':
      return describeCleanStop(site, host, standing.hasReturned)
    case 'ha-maintenance':
      return { ...PLANNED_WORK, title: `${name} is in maintenance mode in Proxmox`, sinceMs: standing.sinceMs }
  }
}

function describeFailure(site: ProblemContext, host: HostPolicy, { liveHost, sinceMs }: HostFailure): CauseDetails {
  const outage = site.state.hosts[host.name]?.outage
  const evidence = describeEvidence(Object.values(liveHost.latest))
  const probes = Object.values(liveHost.latest).flatMap(({ channel, says }) =>
    says === 'silence' ? [channel === 'icmp' ? 'ping' : channel] : [],
  )
  const downDetail =
    probes.length === 0 ? 'It was not responding at the last check.' : `It does not respond to ${probes.join(' or ')}.`
  const wedgedDetail =
    liveHost.contradictedSince === undefined
      ? 'Its kernel responds, but its services do not'
      : 'It is not responding to probes, but the other nodes still see it'
  const isUnprobed =
    Object.keys(liveHost.latest).length === 0 && findTargetOperation(site.state, host.name) === undefined
  const condition = findCondition(site.state, host.name) ?? liveHost.verdict
  const recovery = assessRecovery(site, host, liveHost)
  return {
    kind: 'host',
    planned: false,
    severity: 'critical',
    title: `${host.name} ${isUnprobed ? 'was' : 'is'} ${condition}`,
    detail: liveHost.verdict === 'down' ? downDetail : `${wedgedDetail} (${evidence}).`,
    sinceMs,
    downMs: sinceMs,
    firstMs: outage?.startedAt.wallMs,
    wouldCycleMs: outage?.firstWouldCycleAt?.wallMs,
    origin: isWakingAfterBlackout(site.state, host.name) ? 'blackout' : undefined,
    mayBeIntended: liveHost.refusals.some(({ code }) => code === 'shut-down'),
    isHandled: isRepairExpected(recovery, liveHost),
    ...(recovery.kind === 'rebooting' && REBOOT_UNDER_WAY),
    ...describeRecovery(site, host, recovery),
    ...(liveHost.guestReply && { detail: `It ${describeGuestReply(liveHost.guestReply)}.` }),
    ...(isPortClosed(site, host, liveHost) && {
      title: `${host.name} is wedged: pveproxy is not running`,
      detail: 'The port of its web interface and API is closed, so the watchdog cannot tell whether its guests work.',
    }),
  }
}

/** Describes the recovery of a failed host, or the reason why no recovery is in progress. */
function describeRecovery(
  site: ProblemContext,
  host: HostPolicy,
  recovery: Recovery,
): Pick<Cause, 'doing' | 'due' | 'action'> {
  const { state } = site
  const cycles = state.hosts[host.name]?.outage?.cycles ?? 0
  switch (recovery.kind) {
    case 'switching':
      return describeSwitching(site, host, recovery.operation, cycles)
    case 'waking':
      return { doing: 'It seems to have lost power, and the watchdog is trying to wake it' }
    case 'booting': {
      const suffix = cycles === 0 ? '' : ` after power cycle ${cycles} of ${state.policy.maxCyclesPerOutage}`
      return { doing: `Waiting for it to boot${suffix}`, due: expectBoot(state, host, recovery.sinceMs) }
    }
    case 'responding':
      return { doing: 'It has begun to respond again' }
    case 'rebooting':
      return { doing: 'Waiting for it to finish its reboot' }
    case 'firmware':
      return describeFirmwareWait(site, host, recovery.untilMs)
    case 'self-reset':
      return { doing: 'Waiting for its hardware timer to reset it, and for it to boot' }
    case 'self-fence':
      return { doing: 'Waiting for it to boot after its reset by HA' }
    case 'service-retry':
      return { doing: 'Waiting for the node to start pveproxy again' }
    case 'blocked': {
      const advice = adviseOnBlockedHost(state, host.name, recovery.lasting)
      // A restart by hand would harm a firmware update as much as a power cycle.
      const mayBeInFirmware = getPresence(state, host, site.now).firmwareUntil !== undefined
      return {
        doing: recovery.lasting.join() === 'dry-run' ? describeDryRun(site, host.name, recovery.codes) : undefined,
        action: mayBeInFirmware ? joinWords([FIRMWARE_WARNING, advice]) : advice,
      }
    }
    case 'waiting':
    case 'held':
      if (recovery.codes.length === 0) return { doing: 'A power cycle is about to begin' }
      return {
        doing: `No power cycle yet, because ${formatReasons(state, host.name, recovery.codes)}`,
        ...(recovery.kind === 'held' && { action: adviseOnGuards(state, host.name, recovery.codes) }),
      }
  }
}

/** This is part of the advice, because a long message leaves the progress out. */
const FIRMWARE_WARNING = 'It may be updating its firmware.'

function describeFirmwareWait({ formatTime = formatUtcTime }: ProblemContext, { name }: HostPolicy, untilMs: number) {
  return {
    doing: 'It has not come back from its reboot',
    action: adviseOrder(
      `${FIRMWARE_WARNING} Its power cycle is due ${formatTime(untilMs)}. Check its console. If it needs longer, run \`proxmox-watchdog maintenance ${name} --for 2h\`. If it hangs,`,
      { kind: 'power-cycle', target: name },
    ),
  }
}

function describeSwitching(site: ProblemContext, host: HostPolicy, operation: PowerOperation, cycles: number) {
  const { state } = site
  if (operation.phase === 'stuck' || operation.onFailureReported === true)
    return { doing: 'The watchdog is still trying to turn its outlet on' }
  const due = estimateReturnTime(site, operation, estimateBootMs(state, host))
  if (operation.purpose !== 'recovery')
    return { doing: `${OPERATION_PROGRESS_LABELS[operation.kind]} ${describeOrigin(operation)}`, due }
  const cycle = operation.phase === 'checking' ? cycles + 1 : Math.max(1, cycles)
  return { doing: `Power-cycling it (${cycle} of ${state.policy.maxCyclesPerOutage})`, due }
}

/** Says what act mode would have done for a host whose only lasting guard is dry-run mode. */
function describeDryRun(
  { state, formatTime = formatUtcTime }: ProblemContext,
  host: string,
  codes: readonly GuardCode[],
) {
  const atMs = state.hosts[host]?.outage?.firstWouldCycleAt?.wallMs
  if (atMs !== undefined) return stripFinalPeriod(describeHeldCycle({ host, atMs }, formatTime))
  const reasons = formatReasons(
    state,
    host,
    codes.filter((code) => code !== 'dry-run'),
  )
  return reasons === '' ? undefined : `In act mode, the watchdog would wait before a power cycle, because ${reasons}`
}

const OPERATION_PROGRESS_LABELS = { cycle: 'Power-cycling it', on: 'Switching it on', off: 'Switching it off' } as const

const describeOrigin = ({ kind }: PowerOperation) => (kind === 'on' ? 'as requested' : 'on request')

/** Returns the time by which a target should be up again, based on its remaining off time and its boot time. */
function estimateReturnTime(
  { state, now }: ProblemContext,
  operation: PowerOperation,
  bootMs: number,
): ExpectedEvent | undefined {
  const { kind } = operation
  if (kind === 'off') return undefined
  const offMs = kind === 'on' ? 0 : Math.max(0, elapsedMs(now, offPeriodEnd({ state, now }, operation)))
  return { what: 'back', atMs: now.wallMs + offMs + bootMs }
}

/** The boot grace period is a limit, and most hosts need only a fraction of it. */
function estimateBootMs(state: State, { name, bootGraceMs }: HostPolicy): number {
  return Math.min(
    bootGraceMs,
    lastMeasuredMs(state, name, 'bootMs') ?? findMeasuredBootMs(state, name) ?? ASSUMED_BOOT_MS,
  )
}

function expectBoot(state: State, host: HostPolicy, poweredAtMs: number): ExpectedEvent {
  return { what: 'back', atMs: poweredAtMs + estimateBootMs(state, host) }
}

/**
 * Describes who made a request, why, and when it expires. No expiry is given for a lease, because its holder keeps
 * renewing it.
 */
function describeRequest({ by, reason, madeAt, until }: PowerRequest, what: ExpectedEvent['what']) {
  return {
    ...PLANNED_WORK,
    detail: `Requested by ${by}${reason === '' ? '' : `: ${stripFinalPeriod(reason)}`}.`,
    sinceMs: madeAt.wallMs,
    due: until !== 'release' && 'at' in until ? { what, atMs: until.at.wallMs } : undefined,
  }
}

function describeMaintenance({ state }: ProblemContext, { name }: HostPolicy, request: PowerRequest): CauseDetails {
  const described = describeRequest(request, 'ends')
  const run = findDrain(state, name)
  const drain = run && describeDrain(run)
  return {
    ...described,
    title: `${name} is in maintenance`,
    detail: drain?.detail ?? described.detail,
    doing: drain?.doing ?? 'Automatic recovery is suspended',
  }
}

function describePowerOffRequest(target: string, requests: readonly PowerRequest[]): CauseDetails | undefined {
  const request = requests.find(({ goal }) => goal === 'off')
  if (request === undefined) return undefined
  const requestDetails = describeRequest(request, 'ends')
  const doing =
    requestDetails.due === undefined ? 'It will stay off until it is switched on' : 'It will stay off for now'
  return { ...requestDetails, title: `${formatTargetName(target)} is switched off on request`, doing }
}

function describeBoot({ state }: ProblemContext, host: HostPolicy, sinceMs: number): CauseDetails {
  const { name } = host
  const due = expectBoot(state, host, sinceMs)
  const { verdict, lastUserlandLifeAt } = state.liveHosts[name] ?? {}
  const hasFailedSince = (verdict === 'down' || verdict === 'wedged') && (lastUserlandLifeAt?.wallMs ?? 0) > sinceMs
  const title = hasFailedSince ? `${name} started, but has stopped responding` : `${name} is starting`
  return { ...PLANNED_WORK, title, doing: 'Waiting for it to boot', due, sinceMs, isBooting: true }
}

function describeRunningOperation(
  site: ProblemContext,
  target: string,
  requests: readonly PowerRequest[],
  bootMs: number,
) {
  const operation = findTargetOperation(site.state, target)
  if (operation === undefined || operation.purpose === 'recovery') return undefined
  const request = requests.find(({ id }) => id === operation.request.id)
  return {
    ...PLANNED_WORK,
    title: `${formatTargetName(target)} is being ${operation.kind === 'cycle' ? 'power-cycled' : `switched ${operation.kind}`} ${describeOrigin(operation)}`,
    detail: request === undefined ? undefined : describeRequest(request, 'ends').detail,
    doing: OPERATION_PROGRESS_LABELS[operation.kind],
    due: estimateReturnTime(site, operation, bootMs),
    sinceMs: operation.createdAt.wallMs,
  }
}

function describeCleanStop(site: ProblemContext, host: HostPolicy, hasReturned: boolean): CauseDetails {
  const { state, now } = site
  const { name, cluster } = host
  const liveHost = state.liveHosts[name]
  const { stop, isGuess, rebootsUntil } = getPresence(state, host, now)
  const common = {
    ...PLANNED_WORK,
    clusters: [cluster],
    expects: ['ProxmoxStorm'] as const,
    isPremature: true,
    leftMs: (liveHost?.verdict === 'up' ? now : (liveHost?.silentAfter ?? stop?.at))?.wallMs,
    sinceMs: (stop?.at ?? liveHost?.silentAfter ?? liveHost?.verdictSince ?? now).wallMs,
  }
  if (hasReturned && stop === undefined) {
    const doing = isSingleNode(state, cluster) ? 'Waiting for Proxmox to start' : 'Waiting for it to rejoin its cluster'
    return { ...common, title: `${name} is starting`, doing }
  }
  if (rebootsUntil === undefined) {
    const shutdownText = stop?.isGuess && isGuess ? 'was shut down or rebooted' : 'was shut down cleanly'
    const title = stop?.kind === 'shut-down' ? `${name} ${shutdownText}` : `${name} is off or asleep`
    const isSettled = now.wallMs - common.sinceMs > CLUSTER_SETTLE_MS
    return {
      ...common,
      title,
      effects: describeGuestFates(listGuestFates(site, { ...common, id: `host/${name}`, cluster, hosts: [name] })).map(
        (effect) => ({ ...effect, severity: 'info' }),
      ),
      doing: `The watchdog will leave ${name} off`,
      ...(isSettled && { clusters: [], isPremature: isClusterSilent(state, cluster) }),
    }
  }
  const due = { what: 'back', atMs: rebootsUntil.wallMs } as const
  return { ...common, title: `${name} is rebooting`, doing: 'Waiting for it to boot', due }
}

function formatTargetName(target: string): string {
  return targetDisplayName(target).replace(/^outlet /, 'Outlet ')
}

function listOutletCauses(
  site: ProblemContext,
  requests: ReadonlyMap<string, readonly PowerRequest[]>,
): readonly Cause[] {
  const targets = new Set([...requests.keys(), ...listOperations(site.state.operations).map(({ target }) => target)])
  return [...targets].flatMap((target): Cause[] => {
    if (!target.startsWith(OUTLET_PREFIX)) return []
    const targetRequests = requests.get(target) ?? []
    const details =
      describePowerOffRequest(target, targetRequests) ?? describeRunningOperation(site, target, targetRequests, 0)
    return details === undefined ? [] : [{ id: `host/${target}`, hosts: [target], ...details }]
  })
}

/**
 * Merges the hosts that failed in a mass outage into one cause (of kind `storm`) per cluster. A host that was already
 * down before the mass outage remains a separate problem.
 */
function mergeStormCauses({ state }: ProblemContext, causes: readonly Cause[]): readonly Cause[] {
  let merged = causes
  for (const [cluster, since] of Object.entries(state.liveRound.now?.storms ?? {})) {
    const stormCauses = merged.filter(
      (cause) => cause.cluster === cluster && !cause.planned && cause.sinceMs >= since.wallMs,
    )
    if (stormCauses.length < 2) continue
    const hosts = stormCauses.flatMap(({ host }) => host ?? [])
    const stormCauseSet = new Set(stormCauses)
    const storm: Cause = {
      ...{ id: `storm/${cluster}`, kind: 'storm', planned: false, severity: 'critical', sinceMs: since.wallMs },
      ...{ cluster, clusters: [cluster], hosts, downMs: since.wallMs },
      mayBeIntended: stormCauses.every(({ mayBeIntended }) => mayBeIntended),
      title: formatNamesWithState(
        hosts,
        hosts.some((host) => (findCondition(state, host) ?? 'down') !== 'down') ? 'not responding' : 'down',
      ),
      detail: 'They stopped responding at the same time, so there is probably a common cause.',
      doing: hosts.some((host) => getPolicyIndex(state.policy).host(host)?.levels.length)
        ? 'Power cycles are suspended'
        : undefined,
      action: [
        'Check their shared network and power supply.',
        ...hosts.flatMap((host) => adviseOnOwnHost(state, host) ?? []),
      ].join(' '),
      ...(hosts.every((host) => (state.liveHosts[host]?.wedgedRounds ?? 0) > 0) && {
        detail: 'Their kernels respond, but their services stopped at the same time.',
        action: 'Log in, and check those services and what they share, such as a guest or a storage.',
      }),
      ...(stormCauses.every(({ isPremature }) => isPremature) && {
        ...REBOOT_UNDER_WAY,
        doing: 'Waiting for them to finish their reboots',
        action: undefined,
        isHandled: true,
      }),
      ...(hosts.every((host) => isWakingAfterBlackout(state, host)) && {
        detail: 'They seem to have lost power.',
        doing: 'The watchdog is trying to wake them',
        action: undefined,
        origin: 'blackout',
        isHandled: true,
      }),
    }
    merged = [storm, ...merged.filter((cause) => !stormCauseSet.has(cause))]
  }
  return merged
}

function listUnknownStateCauses(unknownHosts: readonly LiveHostState[]): readonly Cause[] {
  const [first] = unknownHosts
  if (first === undefined) return []
  const hosts = unknownHosts.map(({ host }) => host)
  return [
    {
      ...{ id: 'unknown', kind: 'unknown', planned: false, severity: 'warning', hosts },
      title: `The state of ${formatNameList(hosts)} is unknown`,
      doing: 'Hosts will not be power-cycled while their state is unknown',
      host: hosts.length === 1 ? first.host : undefined,
      sinceMs: first.verdictSince.wallMs,
    },
  ]
}

function listPauseCauses({ state }: ProblemContext): readonly Cause[] {
  const pauses = listRequests(state.requests).filter(
    ({ purpose, goal }) => purpose === 'operator' && goal === 'hands-off',
  )
  return [...new Map(pauses.map((request) => [request.target, request]))].map(([target, request]) => ({
    ...describeRequest(request, 'ends'),
    id: `pause/${target}`,
    kind: 'pause',
    title: target === '*' ? 'Recovery is paused' : `Recovery of ${target} is paused`,
    doing: 'Failures are reported, but nothing will be power-cycled',
    host: target === '*' ? undefined : target,
  }))
}
