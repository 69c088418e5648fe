import type { GuardCode, Hold } from '../codes.ts'
import { hostNowOf } from '../evidence/observe.ts'
import { refusalsFor } from '../guards/evaluate.ts'
import type { UnresponsiveHosts } from '../guards/guard.ts'
import { countCyclesInLastDay } from '../guards/power.ts'
import { isAlive, unresponsiveHosts } from '../guards/storm.ts'
import { resendWakeOnLan } from '../operations/wake-on-lan.ts'
import { count, durationText } from '../phrase.ts'
import { arbitrateTarget, operationOnTarget } from '../power/arbiter.ts'
import { markMappingSuspect, offOnPurposePredicate } from '../power/outlets.ts'
import { makeRequest, requestsForTarget } from '../power/requests.ts'
import type { Draft } from '../state/draft.ts'
import { outletList } from '../state/features/power.ts'
import { hostRecordOf, roundOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { sinceMs } from '../state/since.ts'
import type { LiveHostState, State } from '../state/types.ts'
import { type At, elapsedMs, reached } from '../time.ts'
import { watchStorms } from './storms.ts'
import { recordRecoveryProof, watchVerification } from './verification.ts'

/** A recovery request that is not carried out expires after this time, so that it cannot act on old probe results. */
const REQUEST_TTL_MS = 120_000
const MAX_WAIT_ROUNDS = 16

/** Opens and closes outages, and requests a power cycle for each dead host that no guard blocks. */
export function recover(draft: Draft): void {
  const { state } = draft
  const hosts = state.policy.hosts.filter(({ name }) => !isHealthyWithoutRecord(state, name))
  const unresponsive = unresponsiveHosts(state)
  watchStorms(draft, hosts.length, unresponsive)
  if (hosts.length === 0) return
  const isOffOnPurpose = offOnPurposePredicate(draft.state)
  for (const host of hosts) {
    const now = draft.state.hostsNow[host.name]
    if (now === undefined) continue
    watchVerification(draft, host, now)
    resendWakeOnLan(draft, host, now)
    if (isOffOnPurpose(host)) continue
    if (now.verdict === 'down' || now.verdict === 'wedged') handleDeadHost(draft, host, now, unresponsive)
    else if (now.verdict === 'up') handleRespondingHost(draft, host, now)
  }
}

/** Reports whether a host is healthy and has no record to update. This is the fast path for most hosts. */
function isHealthyWithoutRecord(state: State, host: string): boolean {
  const now = state.hostsNow[host]
  return now !== undefined && isAlive(now) && !wasRecoveryBlocked(now) && state.hosts[host] === undefined
}

function wasRecoveryBlocked({ refusals, refusedSince, abandoned }: LiveHostState): boolean {
  return refusals.length > 0 || refusedSince !== undefined || abandoned !== undefined
}

function handleRespondingHost(draft: Draft, host: HostPolicy, now: LiveHostState): void {
  if (wasRecoveryBlocked(now)) {
    draft.put('hostsNow', host.name, {
      ...now,
      refusals: [],
      refusedSince: undefined,
      heldTold: undefined,
      abandoned: undefined,
    })
  }
  const record = draft.state.hosts[host.name]
  if (record === undefined || now.failures > 0) return
  if (record.mappingDoubt !== undefined) draft.putRecord(host.name, { mappingDoubt: undefined })
  if (
    record.bootGraceUntil !== undefined &&
    hasRepliedSincePowerOn(host, record.bootGraceUntil, now) &&
    record.verifying === undefined &&
    operationOnTarget(draft.state, host.name) === undefined
  ) {
    draft.putRecord(host.name, { bootGraceUntil: undefined, backAt: draft.now })
    const { mappingSuspect, outage, bootGraceUntil } = record
    if (outage !== undefined && mappingSuspect === undefined && !reached(bootGraceUntil, draft.now)) {
      recordRecoveryProof(draft, host.name, outage)
    }
  }
  if (record.outage === undefined && record.lockout === undefined) return
  if (record.outage !== undefined && record.outage.recoveredAt === undefined) {
    draft.putRecord(host.name, { outage: { ...record.outage, recoveredAt: draft.now } })
    const ms = sinceMs(draft.state, record.outage.relapsedAt ?? record.outage.startedAt, draft.now)
    draft.report(
      'host-recovered',
      `${host.name} is responding again after ${durationText(ms)}${cycleCountSuffix(draft.state, host.name)}.`,
      { host: host.name },
    )
  }
  closeOutage(draft, host, now)
}

/**
 * Returns a suffix such as ` (2 power cycles)`. Zero is omitted, because cycles by an update or an operator are not
 * counted.
 */
export function cycleCountSuffix(state: State, host: string): string {
  const cycles = state.hosts[host]?.outage?.cycles ?? 0
  return cycles === 0 ? '' : ` (${count(cycles, 'power cycle')})`
}

/** Reports whether the host has replied since its outlet was turned on. Earlier replies prove nothing. */
function hasRepliedSincePowerOn(host: HostPolicy, graceUntil: At, { lastLifeAt }: LiveHostState): boolean {
  if (lastLifeAt === undefined) return false
  return lastLifeAt.bootId !== graceUntil.bootId || lastLifeAt.monoMs > graceUntil.monoMs - host.bootGraceMs
}

/**
 * Closes the outage and clears the lockout once the host has been healthy for long enough. A single reply is not
 * sufficient.
 */
function closeOutage(draft: Draft, host: HostPolicy, now: LiveHostState): void {
  const needMs = draft.state.policy.clearAfterHealthyMs
  if (now.healthySince === undefined) return
  const healthyMs = elapsedMs(now.healthySince, draft.now)
  if (healthyMs < needMs) return draft.wakeIn(needMs - healthyMs)
  const locked = hostRecordOf(draft.state, host.name).lockout !== undefined
  draft.putRecord(host.name, { outage: undefined, lockout: undefined })
  draft.report(
    'outage-closed',
    `${host.name} has been healthy for ${durationText(healthyMs)}, so its power cycle count${locked ? ' and lockout have' : ' has'} been reset.`,
    { host: host.name },
  )
}

function handleDeadHost(draft: Draft, host: HostPolicy, now: LiveHostState, unresponsive: UnresponsiveHosts): void {
  openOutage(draft, host, now)
  if (operationOnTarget(draft.state, host.name) !== undefined) return
  settleMappingDoubt(draft, host, unresponsive)
  const refusals = lockOutAtLimit(
    draft,
    host,
    refusalsFor(draft.state, host, 'recovery', draft.now, undefined, unresponsive),
  )
  recordRefusals(draft, host, hostNowOf(draft, host.name), refusals)
  if (refusals.length === 0) return tryCycle(draft, host, now)
  if (refusals.length === 1 && refusals[0]?.code === 'dry-run') reportDryRunCycle(draft, host)
}

/**
 * Marks an outlet mapping as suspect if it was in doubt and the host has not booted in time. This runs before the host
 * can be power-cycled again.
 */
function settleMappingDoubt(draft: Draft, host: HostPolicy, unresponsive: UnresponsiveHosts): void {
  const doubt = draft.state.hosts[host.name]?.mappingDoubt
  if (doubt === undefined) return
  const refusals = refusalsFor(draft.state, host, 'recovery', draft.now, undefined, unresponsive)
  if (refusals.some(({ code }) => code === 'boot-grace')) return
  draft.putRecord(host.name, { mappingDoubt: undefined })
  markMappingSuspect(draft, host.name, doubt)
}

function openOutage(draft: Draft, host: HostPolicy, now: LiveHostState): void {
  const { outage } = hostRecordOf(draft.state, host.name)
  if (outage === undefined) {
    draft.putRecord(host.name, {
      outage: {
        id: draft.newId('outage'),
        startedAt: now.verdictSince,
        verdict: now.verdict,
        cycles: 0,
        wouldCycles: 0,
        noticeMs: noticeMsOf(now),
      },
    })
  } else if (outage.recoveredAt !== undefined || outage.verdict !== now.verdict) {
    const relapse = outage.recoveredAt === undefined ? {} : { relapsedAt: now.verdictSince, noticeMs: noticeMsOf(now) }
    draft.putRecord(host.name, { outage: { ...outage, verdict: now.verdict, recoveredAt: undefined, ...relapse } })
  }
}

function noticeMsOf({ verdict, verdictSince, lastLifeAt, lastUserlandLifeAt }: LiveHostState): number | undefined {
  const life = verdict === 'wedged' ? lastUserlandLifeAt : lastLifeAt
  return life && Math.max(0, Math.round(elapsedMs(life, verdictSince)))
}

/**
 * Locks the host out and raises an alert once the host has reached the power cycle limit and has failed to boot after
 * the last cycle. Returns the updated refusals.
 */
function lockOutAtLimit(
  draft: Draft,
  host: HostPolicy,
  refusals: readonly Hold<GuardCode>[],
): readonly Hold<GuardCode>[] {
  const codes = refusals.map(({ code }) => code)
  const record = hostRecordOf(draft.state, host.name)
  if (!codes.includes('cycle-limit') || codes.includes('boot-grace') || record.lockout !== undefined) return refusals
  const { maxCyclesPerOutage } = draft.state.policy
  const inOutage = record.outage?.cycles ?? 0
  const tried =
    inOutage >= maxCyclesPerOutage
      ? `did not come back after ${count(inOutage, 'power cycle')}`
      : `is down again after ${count(countCyclesInLastDay(draft.state, record, draft.now), 'power cycle')} within a day`
  const sentence = `${host.name} ${tried}. It will not be power-cycled again until the lockout is cleared.`
  draft.putRecord(host.name, { lockout: { at: draft.now, sentence } })
  draft.report('cycle-limit', sentence, { host: host.name })
  return refusals.map((refusal) => (refusal.code === 'cycle-limit' ? { ...refusal, sentence } : refusal))
}

function recordRefusals(
  draft: Draft,
  host: HostPolicy,
  now: LiveHostState,
  refusals: readonly Hold<GuardCode>[],
): void {
  const codes = refusals.map(({ code }) => code)
  const changed = codes.length !== now.refusals.length || now.refusals.some(({ code }, at) => code !== codes[at])
  const isExpectedHold = codes.length > 0 && codes.every((code) => code === 'unmapped' || code === 'dry-run')
  // Repeatedly cancelled operations also count as blocked recovery, until power is cut or the host replies.
  const held = codes.length > 0 || now.abandoned !== undefined
  const refusedSince = isExpectedHold ? undefined : (now.refusedSince ?? (held ? draft.now : undefined))
  const heldMs = refusedSince === undefined ? 0 : elapsedMs(refusedSince, draft.now)
  const loud = held && now.heldTold !== true && heldMs >= draft.state.policy.heldAlertAfterMs
  if (changed || loud || refusedSince !== now.refusedSince) {
    draft.put('hostsNow', host.name, { ...now, refusals, refusedSince, heldTold: loud || now.heldTold })
  }
  const about = { host: host.name, guards: codes }
  if (changed && refusals.length > 0)
    draft.report('refused', `${host.name} will not be power-cycled for now: ${whyNotCycled(refusals, now)}`, about)
  if (loud)
    draft.report(
      'recovery-held',
      `${host.name} is dead, and its recovery has been blocked for ${durationText(heldMs)}: ${whyNotCycled(refusals, now)}`,
      about,
    )
  if (refusedSince !== undefined && heldMs < draft.state.policy.heldAlertAfterMs) {
    draft.wakeIn(draft.state.policy.heldAlertAfterMs - heldMs)
  }
}

/**
 * Explains why a host is not being power-cycled. Returns the messages of the blocking guards or, if there are none, the
 * reason why the last cycle was cancelled. Returns an empty string if neither exists.
 */
export function whyNotCycled(refusals: readonly Hold<GuardCode>[], { abandoned }: LiveHostState): string {
  if (refusals.length > 0) return refusals.map(({ sentence }) => sentence).join(' ')
  return abandoned === undefined ? '' : `The last power cycle was cancelled: ${abandoned.sentence}`
}

/**
 * Requests a power cycle. After a cancelled cycle, the next request is delayed with an exponential backoff that starts
 * at one probe round.
 */
function tryCycle(draft: Draft, host: HostPolicy, now: LiveHostState): void {
  if (now.abandoned !== undefined) {
    const rounds = Math.min(2 ** (now.abandoned.times - 1), MAX_WAIT_ROUNDS)
    const leftMs = rounds * draft.state.policy.intervalMs - elapsedMs(now.abandoned.at, draft.now)
    if (leftMs > 0) return draft.wakeIn(leftMs)
  }
  requestCycle(draft, host, now)
}

function requestCycle(draft: Draft, host: HostPolicy, now: LiveHostState): void {
  if (requestsForTarget(draft.state, host.name).some(({ purpose, goal }) => purpose === 'recovery' && goal === 'cycle'))
    return
  const rounds = Math.max(now.failures, now.wedgedRounds)
  const round = roundOf(draft.state)
  const storm = round.storms[host.cluster] !== undefined
  if (storm) {
    draft.putRound({ stormCanary: { host: host.name, at: draft.now } })
    draft.report(
      'storm-canary',
      `Too many hosts are still down although the reference targets are healthy: ${host.name} will be power-cycled as a test.`,
      {
        host: host.name,
      },
    )
  }
  makeRequest(draft, {
    target: host.name,
    purpose: 'recovery',
    by: 'recovery',
    reason: `${host.name} is ${now.verdict} after ${count(rounds, 'failed check')}`,
    goal: 'cycle',
    blocks: [],
    until: { renewedAt: draft.now, ttlMs: host.offHoldMs + host.bootGraceMs + REQUEST_TTL_MS },
  })
  // The operation starts at once, so that the guards prevent a second host from being cycled at the same time.
  arbitrateTarget(draft, host.name)
}

/** Reports a power cycle in dry-run mode, and repeats the report whenever a real cycle would have been retried. */
function reportDryRunCycle(draft: Draft, host: HostPolicy): void {
  const { outage } = hostRecordOf(draft.state, host.name)
  if (outage === undefined || outage.wouldCycles >= draft.state.policy.maxCyclesPerOutage) return
  const again = host.offHoldMs + host.bootGraceMs
  if (outage.wouldCycleAt !== undefined && sinceMs(draft.state, outage.wouldCycleAt, draft.now) < again) return
  const wouldCycles = outage.wouldCycles + 1
  draft.putRecord(host.name, { outage: { ...outage, wouldCycles, wouldCycleAt: draft.now } })
  const outlets = outletList((host.levels[0] ?? []).map((ref) => ({ ref })))
  draft.report(
    'cycle-would-begin',
    `DRY RUN: ${host.name} would be power-cycled now by ${outlets} (off for ${durationText(host.offHoldMs)}), cycle ${wouldCycles} of ${draft.state.policy.maxCyclesPerOutage} in this outage. Nothing was switched.`,
    { host: host.name },
  )
}
