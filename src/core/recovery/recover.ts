import type { GuardCode, Hold } from '../codes.ts'
import { nowOf } from '../evidence/observe.ts'
import { refusalsFor } from '../guards/evaluate.ts'
import type { UnresponsiveHosts } from '../guards/guard.ts'
import { cyclesInADay } from '../guards/power.ts'
import { isAlive, unresponsiveHosts } from '../guards/storm.ts'
import { keepWaking } from '../operations/wake-on-lan.ts'
import { count, spell } from '../phrase.ts'
import { arbitrateTarget, operationOn } from '../power/arbiter.ts'
import { offOnPurposeIn } from '../power/outlets.ts'
import { makeRequest, requestsOn } from '../power/requests.ts'
import type { Draft } from '../state/draft.ts'
import { outletList } from '../state/features/power.ts'
import { recordOf, roundOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { sinceMs } from '../state/since.ts'
import type { HostNow, State } from '../state/types.ts'
import { type At, elapsedMs, reached } from '../time.ts'
import { watchStorms } from './storms.ts'
import { proveOutlets, watchVerification } from './verification.ts'

/** A recovery request that nobody carries out lapses after this: it must not act on old evidence. */
const REQUEST_TTL_MS = 120_000
const MAX_WAIT_ROUNDS = 16

/** Outages, their ends, and the request to cycle what is dead. Guards decide; this only asks them and reports. */
export function recover(draft: Draft): void {
  const { state } = draft
  const hosts = state.policy.hosts.filter(({ name }) => !isUneventful(state, name))
  const unresponsive = unresponsiveHosts(state)
  watchStorms(draft, hosts.length, unresponsive)
  if (hosts.length === 0) return
  const isOffOnPurpose = offOnPurposeIn(draft.state)
  for (const host of hosts) {
    const now = draft.state.hostsNow[host.name]
    if (now === undefined) continue
    watchVerification(draft, host, now)
    keepWaking(draft, host, now)
    if (isOffOnPurpose(host)) continue
    if (now.verdict === 'down' || now.verdict === 'wedged') considerDead(draft, host, now, unresponsive)
    else if (now.verdict === 'up') considerAlive(draft, host, now)
  }
}

/** It answers, and nothing is on record that could end: most hosts, in most decisions. */
function isUneventful(state: State, host: string): boolean {
  const now = state.hostsNow[host]
  return now !== undefined && isAlive(now) && !wasHeld(now) && state.hosts[host] === undefined
}

function wasHeld({ refusals, refusedSince, abandoned }: HostNow): boolean {
  return refusals.length > 0 || refusedSince !== undefined || abandoned !== undefined
}

function considerAlive(draft: Draft, host: HostPolicy, now: HostNow): void {
  if (wasHeld(now)) {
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
  if (
    record.bootGraceUntil !== undefined &&
    livesSinceOn(host, record.bootGraceUntil, now) &&
    record.verifying === undefined &&
    operationOn(draft.state, host.name) === undefined
  ) {
    draft.putRecord(host.name, { bootGraceUntil: undefined, backAt: draft.now })
    const { mappingSuspect, outage, bootGraceUntil } = record
    if (outage?.cycledBy !== undefined && mappingSuspect === undefined && !reached(bootGraceUntil, draft.now)) {
      proveOutlets(draft, host.name, outage.cycledBy)
    }
  }
  if (record.outage === undefined && record.lockout === undefined) return
  if (record.outage !== undefined && record.outage.recoveredAt === undefined) {
    draft.putRecord(host.name, { outage: { ...record.outage, recoveredAt: draft.now } })
    const ms = sinceMs(draft.state, record.outage.relapsedAt ?? record.outage.startedAt, draft.now)
    draft.report(
      'host-recovered',
      `${host.name} answers again after ${spell(ms)}${cyclesNote(draft.state, host.name)}.`,
      { host: host.name },
    )
  }
  closeOutage(draft, host, now)
}

/** ` (2 power cycles)`. Only recovery counts its cycles, so none is not reported: an update or a person may have made one. */
export function cyclesNote(state: State, host: string): string {
  const cycles = state.hosts[host]?.outage?.cycles ?? 0
  return cycles === 0 ? '' : ` (${count(cycles, 'power cycle')})`
}

/** Life from before the ON says nothing: the host may have lost its power since. */
function livesSinceOn(host: HostPolicy, graceUntil: At, { lastLifeAt }: HostNow): boolean {
  if (lastLifeAt === undefined) return false
  return lastLifeAt.bootId !== graceUntil.bootId || lastLifeAt.monoMs > graceUntil.monoMs - host.bootGraceMs
}

/** Only sustained health ends an outage and its lockout: one good answer proves little. */
function closeOutage(draft: Draft, host: HostPolicy, now: HostNow): void {
  const needMs = draft.state.policy.clearAfterHealthyMs
  if (now.healthySince === undefined) return
  const healthyMs = elapsedMs(now.healthySince, draft.now)
  if (healthyMs < needMs) return draft.wakeIn(needMs - healthyMs)
  const locked = recordOf(draft.state, host.name).lockout !== undefined
  draft.putRecord(host.name, { outage: undefined, lockout: undefined })
  draft.report(
    'outage-closed',
    `${host.name} has been healthy for ${spell(healthyMs)}: its cycle counter${locked ? ' and its lockout are' : ' is'} cleared.`,
    { host: host.name },
  )
}

function considerDead(draft: Draft, host: HostPolicy, now: HostNow, unresponsive: UnresponsiveHosts): void {
  openOutage(draft, host, now)
  if (operationOn(draft.state, host.name) !== undefined) return
  const refusals = reachLimit(
    draft,
    host,
    refusalsFor(draft.state, host, 'recovery', draft.now, undefined, unresponsive),
  )
  noteRefusals(draft, host, nowOf(draft, host.name), refusals)
  if (refusals.length === 0) return tryCycle(draft, host, now)
  if (refusals.length === 1 && refusals[0]?.code === 'dry-run') reportWouldCycle(draft, host)
}

function openOutage(draft: Draft, host: HostPolicy, now: HostNow): void {
  const { outage } = recordOf(draft.state, host.name)
  if (outage === undefined) {
    draft.putRecord(host.name, {
      outage: {
        id: draft.newId('outage'),
        startedAt: now.verdictSince,
        verdict: now.verdict,
        cycles: 0,
        wouldCycles: 0,
      },
    })
  } else if (outage.recoveredAt !== undefined || outage.verdict !== now.verdict) {
    const relapsedAt = outage.recoveredAt === undefined ? outage.relapsedAt : now.verdictSince
    draft.putRecord(host.name, { outage: { ...outage, verdict: now.verdict, recoveredAt: undefined, relapsedAt } })
  }
}

/**
 * The limit is reached and the last cycle's boot grace over: stop, lock, and call a person. Answers the refusals as they
 * are then.
 */
function reachLimit(draft: Draft, host: HostPolicy, refusals: readonly Hold<GuardCode>[]): readonly Hold<GuardCode>[] {
  const codes = refusals.map(({ code }) => code)
  const record = recordOf(draft.state, host.name)
  if (!codes.includes('cycle-limit') || codes.includes('boot-grace') || record.lockout !== undefined) return refusals
  const { maxCyclesPerOutage } = draft.state.policy
  const inOutage = record.outage?.cycles ?? 0
  const tried =
    inOutage >= maxCyclesPerOutage
      ? `did not come back after ${count(inOutage, 'power cycle')}`
      : `is down again after ${count(cyclesInADay(draft.state, record, draft.now), 'power cycle')} within a day`
  const sentence = `${host.name} ${tried}; it is left alone until a person clears the lockout.`
  draft.putRecord(host.name, { lockout: { at: draft.now, sentence } })
  draft.report('cycle-limit', sentence, { host: host.name })
  return refusals.map((refusal) => (refusal.code === 'cycle-limit' ? { ...refusal, sentence } : refusal))
}

function noteRefusals(draft: Draft, host: HostPolicy, now: HostNow, refusals: readonly Hold<GuardCode>[]): void {
  const codes = refusals.map(({ code }) => code)
  const changed = codes.length !== now.refusals.length || now.refusals.some(({ code }, at) => code !== codes[at])
  const isExpectedHold = codes.length > 0 && codes.every((code) => code === 'unmapped' || code === 'dry-run')
  // A power operation that is given up again and again is a hold as well: only cutting, or life, ends it.
  const held = codes.length > 0 || now.abandoned !== undefined
  const refusedSince = isExpectedHold ? undefined : (now.refusedSince ?? (held ? draft.now : undefined))
  const heldMs = refusedSince === undefined ? 0 : elapsedMs(refusedSince, draft.now)
  const loud = held && now.heldTold !== true && heldMs >= draft.state.policy.heldAlertAfterMs
  if (changed || loud || refusedSince !== now.refusedSince) {
    draft.put('hostsNow', host.name, { ...now, refusals, refusedSince, heldTold: loud || now.heldTold })
  }
  const about = { host: host.name, guards: codes }
  if (changed && refusals.length > 0)
    draft.report('refused', `${host.name} is not power-cycled now: ${whyNotCycled(refusals, now)}`, about)
  if (loud)
    draft.report(
      'recovery-held',
      `${host.name} is dead, and its recovery has been blocked for ${spell(heldMs)}: ${whyNotCycled(refusals, now)}`,
      about,
    )
  if (refusedSince !== undefined && heldMs < draft.state.policy.heldAlertAfterMs) {
    draft.wakeIn(draft.state.policy.heldAlertAfterMs - heldMs)
  }
}

/** The sentences of the guards that refuse, or else why the last power cycle was given up; empty where there is neither. */
export function whyNotCycled(refusals: readonly Hold<GuardCode>[], { abandoned }: HostNow): string {
  if (refusals.length > 0) return refusals.map(({ sentence }) => sentence).join(' ')
  return abandoned === undefined ? '' : `The last power cycle was cancelled: ${abandoned.sentence}`
}

/** After a power operation that was given up the next one waits: a round at first, then longer and longer. */
function tryCycle(draft: Draft, host: HostPolicy, now: HostNow): void {
  if (now.abandoned !== undefined) {
    const rounds = Math.min(2 ** (now.abandoned.times - 1), MAX_WAIT_ROUNDS)
    const leftMs = rounds * draft.state.policy.intervalMs - elapsedMs(now.abandoned.at, draft.now)
    if (leftMs > 0) return draft.wakeIn(leftMs)
  }
  requestCycle(draft, host, now)
}

function requestCycle(draft: Draft, host: HostPolicy, now: HostNow): void {
  if (requestsOn(draft.state, host.name).some(({ purpose, goal }) => purpose === 'recovery' && goal === 'cycle')) return
  const rounds = Math.max(now.failures, now.wedgedRounds)
  const round = roundOf(draft.state)
  const storm = round.storms[host.cluster] !== undefined
  if (storm) {
    draft.putRound({ stormCanary: { host: host.name, at: draft.now } })
    draft.report(
      'storm-canary',
      `The storm continues although the reference targets are healthy: ${host.name} will be power-cycled as a test.`,
      {
        host: host.name,
      },
    )
  }
  makeRequest(draft, {
    target: host.name,
    purpose: 'recovery',
    by: 'recovery',
    reason: `${host.name} is ${now.verdict}, no reply in ${count(rounds, 'round')}`,
    goal: 'cycle',
    blocks: [],
    until: { renewedAt: draft.now, ttlMs: host.offHoldMs + host.bootGraceMs + REQUEST_TTL_MS },
  })
  // At once, so that the next host sees that one is in flight.
  arbitrateTarget(draft, host.name)
}

/** Reported once, and again when the cycle that would have run would have ended without success. */
function reportWouldCycle(draft: Draft, host: HostPolicy): void {
  const { outage } = recordOf(draft.state, host.name)
  if (outage === undefined || outage.wouldCycles >= draft.state.policy.maxCyclesPerOutage) return
  const again = host.offHoldMs + host.bootGraceMs
  if (outage.wouldCycleAt !== undefined && sinceMs(draft.state, outage.wouldCycleAt, draft.now) < again) return
  const wouldCycles = outage.wouldCycles + 1
  draft.putRecord(host.name, { outage: { ...outage, wouldCycles, wouldCycleAt: draft.now } })
  const outlets = outletList((host.levels[0] ?? []).map((ref) => ({ ref })))
  draft.report(
    'cycle-would-begin',
    `DRY RUN: ${host.name} would be power-cycled now by ${outlets} (off for ${spell(host.offHoldMs)}), cycle ${wouldCycles} of ${draft.state.policy.maxCyclesPerOutage} in this outage. Nothing was switched.`,
    { host: host.name },
  )
}
