import type { GuardCode, Hold } from '../codes.ts'
import { getLiveHostState } from '../evidence/observe.ts'
import { formatCount, formatDurationText } from '../format.ts'
import { listPowerCutHolds } from '../guards/evaluate.ts'
import type { UnresponsiveHostLookup } from '../guards/guard.ts'
import { wasCycleSuccessful } from '../guards/power.ts'
import { createUnresponsiveHostLookup } from '../guards/storm.ts'
import { getRecoveryOffTimeMs } from '../operations/first-cut.ts'
import { arbitrateTarget, findTargetOperation } from '../power/arbiter.ts'
import { createIntentionallyOffPredicate, markMappingSuspect } from '../power/outlets.ts'
import { findCondition, getPresence, isLeftOff } from '../power/presence/presence.ts'
import { createRequest, requestsForTarget } from '../power/requests.ts'
import type { Draft } from '../state/draft.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import { formatOutletList } from '../state/features/power.ts'
import { getHostRecord, getRoundState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { HostRecord, LiveHostState, State } from '../state/types.ts'
import { elapsedMs, type Instant, isReached } from '../time.ts'
import { watchAbortedCut } from './aborted-cut.ts'
import { announceCut } from './announce-cut.ts'
import { trackStorms } from './storms.ts'
import { advanceMappingVerification, checkRestartAfterShortCut, recordRecoveryProof } from './verification.ts'

/**
 * A recovery request expires after the host's off time plus its boot grace period plus this margin. The expiry prevents
 * a power cycle based on outdated probe results.
 */
const REQUEST_TTL_MS = 120_000
const MAX_BACKOFF_ROUNDS = 16

/**
 * Records the start and end of host outages, and requests a power cycle for each dead host unless a safety guard blocks
 * it.
 */
export function recoverHosts(draft: Draft): void {
  const unresponsive = createUnresponsiveHostLookup(draft.state)
  trackStorms(draft, unresponsive)
  const isOffOnPurpose = createIntentionallyOffPredicate(draft.state)
  for (const host of draft.state.policy.hosts) {
    const liveState = draft.state.liveHosts[host.name]
    if (liveState === undefined) continue
    advanceMappingVerification(draft, host, liveState)
    if (isOffOnPurpose(host)) continue
    if (liveState.verdict === 'down' || liveState.verdict === 'wedged')
      handleDeadHost(draft, host, liveState, unresponsive)
    else if (liveState.verdict === 'up') handleRespondingHost(draft, host, liveState)
  }
}

function wasRecoveryBlocked({ refusals, refusedSince, abandoned }: LiveHostState): boolean {
  return refusals.length > 0 || refusedSince !== undefined || abandoned !== undefined
}

function handleRespondingHost(draft: Draft, host: HostPolicy, liveState: LiveHostState): void {
  if (wasRecoveryBlocked(liveState)) {
    draft.put('liveHosts', host.name, {
      ...liveState,
      refusals: [],
      refusedSince: undefined,
      holdReported: undefined,
      isCutAnnounced: undefined,
      abandoned: undefined,
    })
  }
  const record = draft.state.hosts[host.name]
  if (record === undefined || liveState.failures > 0) return
  if (record.mappingDoubt !== undefined) draft.updateHostRecord(host.name, { mappingDoubt: undefined })
  if (
    record.bootGraceUntil !== undefined &&
    hasRepliedSincePowerOn(host, record.bootGraceUntil, liveState) &&
    record.verifying === undefined &&
    findTargetOperation(draft.state, host.name) === undefined
  ) {
    draft.updateHostRecord(host.name, { bootGraceUntil: undefined, backAt: draft.now })
    const { mappingSuspect, outage, bootGraceUntil } = record
    if (outage !== undefined && mappingSuspect === undefined && !isReached(bootGraceUntil, draft.now)) {
      recordRecoveryProof(draft, host.name, outage)
    }
  }
  if (record.outage === undefined && record.lockout === undefined) return
  if (record.outage !== undefined && record.outage.recoveredAt === undefined) {
    draft.updateHostRecord(host.name, { outage: { ...record.outage, recoveredAt: draft.now } })
    const outageMs = elapsedSinceMs(draft.state, record.outage.relapsedAt ?? record.outage.startedAt, draft.now)
    draft.report(
      'host-recovered',
      `${host.name} is responding again after ${formatDurationText(outageMs)}${formatCycleCountSuffix(draft.state, host.name)}.`,
      { host: host.name },
    )
  }
  checkRestartAfterShortCut(draft, host)
  recordSuccessfulCycle(draft, record, liveState)
  closeOutage(draft, host, liveState)
}

/** A host has come back once it has been healthy for this long. A boot that fails can still answer a few pings. */
const MIN_RETURN_MS = 120_000

function recordSuccessfulCycle(draft: Draft, record: HostRecord, { healthySince }: LiveHostState): void {
  const { host, cycleTimes, outage, lockout } = record
  const latest = outage?.cycles && lockout === undefined ? cycleTimes.at(-1) : undefined
  if (latest === undefined || wasCycleSuccessful(record, latest)) return
  if (healthySince === undefined || elapsedMs(healthySince, draft.now) < MIN_RETURN_MS) return
  const earlier = cycleTimes.filter((at) => wasCycleSuccessful(record, at))
  draft.updateHostRecord(host, { successfulCycleTimes: [...earlier, latest] })
}

/**
 * Returns a message suffix such as ` (2 power cycles)`, or an empty string if the count is zero. The count excludes
 * power cycles started by an update or an operator, so "0 power cycles" could mislead.
 */
export function formatCycleCountSuffix(state: State, host: string): string {
  const cycles = state.hosts[host]?.outage?.cycles ?? 0
  return cycles === 0 ? '' : ` (${formatCount(cycles, 'power cycle')})`
}

/**
 * Reports whether the host has replied to a probe since its outlet was turned on. An earlier reply does not show that
 * the host has booted.
 */
function hasRepliedSincePowerOn(host: HostPolicy, graceUntil: Instant, { lastLifeAt }: LiveHostState): boolean {
  if (lastLifeAt === undefined) return false
  return lastLifeAt.bootId !== graceUntil.bootId || lastLifeAt.monoMs > graceUntil.monoMs - host.bootGraceMs
}

/**
 * Closes the outage and clears the lockout once the host has been healthy for long enough. A single reply is not
 * sufficient.
 */
function closeOutage(draft: Draft, host: HostPolicy, liveState: LiveHostState): void {
  const requiredMs = draft.state.policy.clearAfterHealthyMs
  if (liveState.healthySince === undefined) return
  const healthyMs = elapsedMs(liveState.healthySince, draft.now)
  if (healthyMs < requiredMs) return draft.scheduleWakeIn(requiredMs - healthyMs)
  const wasLockedOut = getHostRecord(draft.state, host.name).lockout !== undefined
  draft.updateHostRecord(host.name, { outage: undefined, lockout: undefined })
  draft.report(
    'outage-closed',
    `${host.name} has been healthy for ${formatDurationText(healthyMs)}, so its power cycle count${wasLockedOut ? ' and lockout have' : ' has'} been reset.`,
    { host: host.name },
  )
}

function handleDeadHost(
  draft: Draft,
  host: HostPolicy,
  liveState: LiveHostState,
  unresponsive: UnresponsiveHostLookup,
): void {
  if (isLeftOff(draft.state, host, draft.now)) {
    const holds = listPowerCutHolds(draft.state, host, 'recovery', draft.now, undefined, unresponsive)
    return recordRefusals(draft, host, liveState, holds, true)
  }
  const isFailedSpare = host.mayBeOff && getPresence(draft.state, host, draft.now).evidence === 'spare-failed'
  openOutage(draft, host, liveState)
  const { outage } = getHostRecord(draft.state, host.name)
  if (isFailedSpare && outage !== undefined && !outage.isConfirmed)
    draft.updateHostRecord(host.name, { outage: { ...outage, isConfirmed: true } })
  watchAbortedCut(draft, host)
  if (findTargetOperation(draft.state, host.name) !== undefined) return
  resolveUncertainMapping(draft, host, unresponsive)
  const refusals = lockOutIfCycleLimitReached(
    draft,
    host,
    listPowerCutHolds(draft.state, host, 'recovery', draft.now, undefined, unresponsive),
  )
  recordRefusals(draft, host, getLiveHostState(draft, host.name), refusals)
  if (refusals.length === 0) return requestCycleWithBackoff(draft, host, liveState)
  if (refusals.length === 1 && refusals[0]?.code === 'dry-run') reportDryRunCycle(draft, host)
  if (refusals.length === 1 && refusals[0]?.code === 'rebooting') announceCut(draft, host)
}

/**
 * Handles a host whose last power cycle may have switched the wrong outlet (`mappingDoubt`). If the host has not booted
 * in time, its outlet mapping is marked as suspect. This check runs before the host can be power-cycled again.
 */
function resolveUncertainMapping(draft: Draft, host: HostPolicy, unresponsive: UnresponsiveHostLookup): void {
  const suspectReason = draft.state.hosts[host.name]?.mappingDoubt
  if (suspectReason === undefined) return
  const refusals = listPowerCutHolds(draft.state, host, 'recovery', draft.now, undefined, unresponsive)
  if (refusals.some(({ code }) => code === 'boot-grace')) return
  draft.updateHostRecord(host.name, { mappingDoubt: undefined })
  markMappingSuspect(draft, host.name, suspectReason)
}

function openOutage(draft: Draft, host: HostPolicy, liveState: LiveHostState): void {
  const { outage } = getHostRecord(draft.state, host.name)
  if (outage === undefined) {
    draft.updateHostRecord(host.name, {
      outage: {
        id: draft.newId('outage'),
        startedAt: liveState.verdictSince,
        verdict: liveState.verdict,
        cycles: 0,
        wouldCycles: 0,
        noticeMs: computeDetectionMs(liveState),
      },
    })
  } else if (outage.recoveredAt !== undefined || outage.verdict !== liveState.verdict) {
    const relapse =
      outage.recoveredAt === undefined
        ? {}
        : {
            relapsedAt: liveState.verdictSince,
            isConfirmed: undefined,
            shortCutAt: undefined,
            firstWouldCycleAt: undefined,
            noticeMs: computeDetectionMs(liveState),
          }
    draft.updateHostRecord(host.name, {
      outage: { ...outage, verdict: liveState.verdict, recoveredAt: undefined, ...relapse },
    })
  }
}

function computeDetectionMs({
  verdict,
  verdictSince,
  lastLifeAt,
  lastUserlandLifeAt,
  wasSeenUp,
}: LiveHostState): number | undefined {
  if (!wasSeenUp) return undefined
  const lastReplyAt = verdict === 'wedged' ? lastUserlandLifeAt : lastLifeAt
  return lastReplyAt && Math.max(0, Math.round(elapsedMs(lastReplyAt, verdictSince)))
}

/**
 * Locks out a host that has reached the power cycle limit and is still down after its boot grace period. The lockout
 * disables further power cycles and raises an alert.
 *
 * Returns `refusals`. If this call locks the host out, the message of the `cycle-limit` entry is replaced with the
 * lockout message.
 */
function lockOutIfCycleLimitReached(
  draft: Draft,
  host: HostPolicy,
  refusals: readonly Hold<GuardCode>[],
): readonly Hold<GuardCode>[] {
  const limit = refusals.find(({ code }) => code === 'cycle-limit')
  if (limit === undefined || refusals.some(({ code }) => code === 'boot-grace')) return refusals
  if (getHostRecord(draft.state, host.name).lockout !== undefined) return refusals
  const { sentence } = limit
  draft.updateHostRecord(host.name, { lockout: { at: draft.now, sentence } })
  draft.report('cycle-limit', `${sentence} It will not be power-cycled again until the lockout is cleared.`, {
    host: host.name,
  })
  return refusals
}

const isBootHold = ({ code }: Hold<GuardCode>) => code === 'boot-grace' || code === 'rebooting'

function recordRefusals(
  draft: Draft,
  host: HostPolicy,
  liveState: LiveHostState,
  refusals: readonly Hold<GuardCode>[],
  isOffOnPurpose = false,
): void {
  const codes = refusals.map(({ code }) => code)
  const changed =
    codes.length !== liveState.refusals.length || liveState.refusals.some(({ code }, index) => code !== codes[index])
  const isExpectedHold =
    isOffOnPurpose || (codes.length > 0 && codes.every((code) => code === 'unmapped' || code === 'dry-run'))
  // Recovery is also treated as blocked after a power cycle was cancelled. It stays blocked until the host replies or a
  // later cycle cuts the power.
  const isBlocked = codes.length > 0 || liveState.abandoned !== undefined
  const refusedSince = isExpectedHold ? undefined : (liveState.refusedSince ?? (isBlocked ? draft.now : undefined))
  const blockedMs = refusedSince === undefined ? 0 : elapsedMs(refusedSince, draft.now)
  const shouldAlert =
    isBlocked && !isOffOnPurpose && liveState.holdReported !== true && blockedMs >= draft.state.policy.heldAlertAfterMs
  if (changed || shouldAlert || refusedSince !== liveState.refusedSince) {
    draft.put('liveHosts', host.name, {
      ...liveState,
      refusals,
      refusedSince,
      holdReported: shouldAlert || liveState.holdReported,
    })
  }
  const eventFields = { host: host.name, guards: codes }
  // The other guards come and go while a host boots, which is not worth an event each time.
  const boot = refusals.find(isBootHold)
  if (changed && refusals.length > 0 && !(boot && liveState.refusals.some(isBootHold)))
    draft.report(
      'refused',
      boot?.sentence ??
        `${host.name} will not be power-cycled for now: ${describeRecoveryBlockers(refusals, liveState)}`,
      eventFields,
    )
  if (shouldAlert)
    draft.report(
      'recovery-held',
      `${host.name} is ${findCondition(draft.state, host.name)}, and its recovery has been blocked for ${formatDurationText(blockedMs)}: ${describeRecoveryBlockers(refusals, liveState)}`,
      eventFields,
    )
  if (refusedSince !== undefined && blockedMs < draft.state.policy.heldAlertAfterMs) {
    draft.scheduleWakeIn(draft.state.policy.heldAlertAfterMs - blockedMs)
  }
}

/**
 * Explains why a host is not being power-cycled. Returns the messages of the safety guards that block recovery. If
 * there are none, it returns the reason why the last cycle was cancelled, or else an empty string.
 */
export function describeRecoveryBlockers(refusals: readonly Hold<GuardCode>[], { abandoned }: LiveHostState): string {
  // Without an outlet, neither `onWedged` nor the replies of the kernel make a difference.
  const unmapped = refusals.find(({ code }) => code === 'unmapped')
  if (unmapped !== undefined && refusals.some(({ code }) => code === 'wedged')) return unmapped.sentence
  if (refusals.length > 0) return refusals.map(({ sentence }) => sentence).join(' ')
  return abandoned === undefined ? '' : `The last power cycle was cancelled: ${abandoned.sentence}`
}

/**
 * Requests a power cycle. If the previous cycle was cancelled, the request is delayed. The delay starts at one probe
 * interval and doubles with each cancellation, up to `MAX_BACKOFF_ROUNDS` intervals.
 */
function requestCycleWithBackoff(draft: Draft, host: HostPolicy, liveState: LiveHostState): void {
  if (liveState.abandoned !== undefined) {
    const rounds = Math.min(2 ** (liveState.abandoned.times - 1), MAX_BACKOFF_ROUNDS)
    const remainingMs = rounds * draft.state.policy.intervalMs - elapsedMs(liveState.abandoned.at, draft.now)
    if (remainingMs > 0) return draft.scheduleWakeIn(remainingMs)
  }
  requestCycle(draft, host, liveState)
}

function requestCycle(draft: Draft, host: HostPolicy, liveState: LiveHostState): void {
  if (requestsForTarget(draft.state, host.name).some(({ purpose, goal }) => purpose === 'recovery' && goal === 'cycle'))
    return
  const rounds = Math.max(liveState.failures, liveState.wedgedRounds)
  const round = getRoundState(draft.state)
  const isStorm = round.storms[host.cluster] !== undefined
  if (isStorm) {
    draft.updateProbeRound({ stormCanary: { host: host.name, at: draft.now } })
    draft.report(
      'storm-canary',
      `Too many hosts are still down although the reference targets are healthy: ${host.name} will be power-cycled as a test.`,
      {
        host: host.name,
      },
    )
  }
  createRequest(draft, {
    target: host.name,
    purpose: 'recovery',
    by: 'recovery',
    reason: `${host.name} is ${liveState.verdict} after ${formatCount(rounds, 'failed check')}`,
    goal: 'cycle',
    holdMs: getRecoveryOffTimeMs(draft.state, host, draft.now),
    blocks: [],
    until: { renewedAt: draft.now, ttlMs: host.offHoldMs + host.bootGraceMs + REQUEST_TTL_MS },
  })
  // Start the power operation immediately, so that the safety guards see it when they check the next dead host. This
  // lets them prevent two hosts from being power-cycled at the same time.
  arbitrateTarget(draft, host.name)
}

/**
 * In dry-run mode, emits an event for the power cycle that would have started. The event is repeated whenever a real
 * power cycle would have been retried.
 */
function reportDryRunCycle(draft: Draft, host: HostPolicy): void {
  const { outage } = getHostRecord(draft.state, host.name)
  if (outage === undefined || outage.wouldCycles >= draft.state.policy.maxCyclesPerOutage) return
  const offTimeMs = (cycle: number) => getRecoveryOffTimeMs(draft.state, host, draft.now, outage.cycles + cycle - 1)
  const retryIntervalMs = offTimeMs(outage.wouldCycles) + host.bootGraceMs
  if (
    outage.wouldCycleAt !== undefined &&
    elapsedSinceMs(draft.state, outage.wouldCycleAt, draft.now) < retryIntervalMs
  )
    return
  const wouldCycles = outage.wouldCycles + 1
  draft.updateHostRecord(host.name, {
    outage: {
      ...outage,
      wouldCycles,
      wouldCycleAt: draft.now,
      firstWouldCycleAt: outage.firstWouldCycleAt ?? draft.now,
    },
  })
  const outlets = formatOutletList((host.levels[0] ?? []).map((ref) => ({ ref })))
  draft.report(
    'cycle-would-begin',
    `DRY RUN: ${host.name} would be power-cycled now via ${outlets} (off for ${formatDurationText(offTimeMs(wouldCycles))}), cycle ${wouldCycles} of ${draft.state.policy.maxCyclesPerOutage} in this outage. Nothing was switched.`,
    { host: host.name },
  )
}
