import { listEffectiveProbes, recordProxmoxAnswer } from '../cluster/expected-services.ts'
import { runsWatchdog } from '../dependencies/queries.ts'
import { formatCount, formatDurationText, formatList } from '../format.ts'
import { findTargetOperation } from '../power/arbiter.ts'
import { isManagedElsewhere } from '../power/managed-elsewhere.ts'
import { isKeptOffOnRequest } from '../power/outlets.ts'
import { getPresence, getRebootDeadline, isTakenDown } from '../power/presence/presence.ts'
import { findBootStart } from '../power/presence/record.ts'
import { findNewClockStep } from '../queries/clock-step.ts'
import { activePowerOutage } from '../queries/supply.ts'
import type { Draft } from '../state/draft.ts'
import type { Evidence, EvidenceByHost, GuestEvidenceByHost, Verdict } from '../state/features/evidence.ts'
import { getClusterFeeds, getRoundState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { LiveHostState, State } from '../state/types.ts'
import { elapsedMs, type Instant, isReached } from '../time.ts'
import { classifyRound, type RoundResult } from './classify-round.ts'
import {
  describeGuestReply,
  followGuestReply,
  isWedgedBehindGuests,
  renewWitnesses,
  toGuestReply,
} from './guest-replies.ts'
import { findFailedReferenceCarrier, isRoutingInDoubt, REFERENCE_PREFIX } from './own-network.ts'

/** The maximum time that a cluster is expected to take to report that a node has joined or left. */
const MAX_MEMBERSHIP_LAG_MS = 30_000
const PEER_CONFLICT_TIMEOUT_MS = 900_000
const DISCARDED = 'Earlier probe results were discarded, and the startup grace period has restarted.'

/**
 * Discards all probe results if the watchdog process may have stalled since the last tick. A gap in the monotonic clock
 * proves a stall. If only the wall clock has jumped ahead, it has probably been set, but the machine may have slept.
 */
export function discardEvidenceAfterStall(draft: Draft): void {
  const round = getRoundState(draft.state)
  const limit = 2 * draft.state.policy.intervalMs
  const monoGap = draft.now.monoMs - round.lastTickAt.monoMs
  const step = findNewClockStep(draft.state, draft.now)
  const isStale = Math.max(monoGap, step?.byMs ?? 0) > limit
  if (monoGap > limit)
    draft.report('watchdog-suspended', `The watchdog was suspended for ${formatDurationText(monoGap)}. ${DISCARDED}`)
  if (step !== undefined) {
    const jump = `The system clock jumped forward by ${formatDurationText(step.byMs)}.`
    draft.report('clock-jumped', isStale ? `${jump} ${DISCARDED}` : jump)
    draft.updateProbeRound({ lastTickAt: draft.now, clockStep: step })
  }
  if (isStale) {
    for (const host of draft.state.policy.hosts)
      draft.put('liveHosts', host.name, initialLiveHostState(host.name, draft.now))
    draft.updateProbeRound({
      lastTickAt: draft.now,
      graceFrom: draft.now,
      referencesAnswer: undefined,
      storms: {},
      stormCanary: undefined,
    })
    return
  }
  // `lastTickAt` is updated only occasionally, so that most decisions do not change the state. It is still precise
  // enough to detect a process stall of two probe intervals.
  if (monoGap > limit / 40) draft.updateProbeRound({ lastTickAt: draft.now })
}

/**
 * Filters out stale probe results. A result is stale if its probe was sent more than two probe intervals ago, or before
 * the watchdog last started or resumed.
 */
export function filterFreshEvidence(draft: Draft, evidence: readonly Evidence[]): readonly Evidence[] {
  const { graceFrom } = getRoundState(draft.state)
  const oldestMs = Math.max(graceFrom.monoMs, draft.now.monoMs - 2 * draft.state.policy.intervalMs)
  const isFresh = ({ sentAt }: Evidence) => sentAt.monoMs >= oldestMs && sentAt.bootId === draft.now.bootId
  return evidence.every(isFresh) ? evidence : evidence.filter(isFresh)
}

/** Groups probe results by host. Those of a host's guests are kept apart, because they say nothing about its address. */
export function groupEvidence(evidence: readonly Evidence[]): {
  byHost: EvidenceByHost
  fromGuests: GuestEvidenceByHost
} {
  const fromGuests = new Map<string, Evidence>()
  for (const result of evidence) if (result.guests !== undefined) fromGuests.set(result.host, result)
  const own = fromGuests.size === 0 ? evidence : evidence.filter(({ guests }) => guests === undefined)
  return { byHost: Map.groupBy(own, ({ host }) => host), fromGuests }
}

/** Records one probe round: which hosts respond, and whether the watchdog's own network works. */
export function observeRound(
  draft: Draft,
  roundNumber: number,
  byHost: EvidenceByHost,
  fromGuests?: GuestEvidenceByHost,
): void {
  // Report broken probes first, so that their events appear before the host and network events that they cause.
  observeBrokenProbes(draft, byHost)
  observeReferences(draft, roundNumber, byHost)
  for (const host of draft.state.policy.hosts)
    observeHost(draft, host, byHost.get(host.name) ?? [], fromGuests?.get(host.name))
}

/**
 * Records the results of probes that ran outside the regular probe rounds. A reply updates the host's last reply time
 * immediately. Failures are ignored, because only regular rounds count toward the failure threshold.
 */
export function recordExtraProbeResults(draft: Draft, byHost: EvidenceByHost, fromGuests: GuestEvidenceByHost): void {
  for (const [name, results] of byHost) {
    const host = getPolicyIndex(draft.state.policy).host(name)
    if (host === undefined) continue
    const before = getLiveHostState(draft, name)
    const ofGuests = fromGuests.get(name)
    const isSilent = before.failures > 0 && results.every(({ says, proves }) => says !== 'life' || proves === 'none')
    const guestReply = isSilent ? (toGuestReply(ofGuests) ?? before.guestReply) : undefined
    draft.put('liveHosts', name, { ...before, ...lastReplyTimes(withGuests(results, ofGuests), before), guestReply })
  }
}

export function getLiveHostState(draft: Draft, host: string): LiveHostState {
  return draft.state.liveHosts[host] ?? initialLiveHostState(host, draft.now)
}

export function initialLiveHostState(host: string, now: Instant): LiveHostState {
  return {
    host,
    latest: {},
    verdict: 'unknown',
    verdictSince: now,
    failures: 0,
    unknownRounds: 0,
    wedgedRounds: 0,
    refusals: [],
  }
}

export function withGuests(results: readonly Evidence[], ofGuests: Evidence | undefined): readonly Evidence[] {
  return ofGuests === undefined ? results : [...results, ofGuests]
}

function observeHost(draft: Draft, host: HostPolicy, results: readonly Evidence[], ofGuests?: Evidence): void {
  const before = getLiveHostState(draft, host.name)
  recordProxmoxAnswer(draft, host, results)
  const roundResult = classifyRound({ channels: listEffectiveProbes(draft.state, host) }, results)
  const failures = roundResult === 'silent' ? before.failures + 1 : 0
  const bootingSince = roundResult === 'kernel-only' ? findBootStart(draft, host, before) : undefined
  const wedgedRounds = roundResult === 'kernel-only' && bootingSince === undefined ? before.wedgedRounds + 1 : 0
  const unknownRounds = roundResult === 'unknown' ? before.unknownRounds + 1 : 0
  const threshold = draft.state.policy.failureThreshold
  const contradictedSince = isSeenByPeersDespiteFailures(draft, host, failures >= threshold)
    ? (before.contradictedSince ?? draft.now)
    : undefined
  const probeVerdict = computeVerdict(before.verdict, roundResult, failures >= threshold, wedgedRounds >= threshold)
  const guestReply = failures > 0 ? followGuestReply(before.guestReply, ofGuests, threshold) : undefined
  if (guestReply?.missedRounds === 0) renewWitnesses(draft, host.name)
  const showsLife =
    hasPeerConflictTimedOut(draft, contradictedSince) ||
    (guestReply !== undefined && isWedgedBehindGuests(draft.state, host, before, draft.now))
  const verdict = probeVerdict === 'down' && showsLife ? 'wedged' : probeVerdict
  const latest: Record<string, Evidence> = {}
  for (const result of results) latest[result.channel] = result
  const { lastLifeAt, lastUserlandLifeAt } = lastReplyTimes(withGuests(results, ofGuests), before)
  // Naming every field is much faster than spreading `before`, and the compiler checks that none is missing.
  const after: LiveHostState & Record<keyof LiveHostState, unknown> = {
    host: before.host,
    lastLifeAt,
    lastUserlandLifeAt,
    latest,
    verdict,
    verdictSince: verdict === before.verdict ? before.verdictSince : draft.now,
    failures,
    wedgedRounds,
    unknownRounds,
    contradictedSince,
    guestReply,
    bootingSince,
    silentAfter: failures === 1 ? before.lastLifeAt : before.silentAfter,
    kernelBackAt: roundResult === 'kernel-only' && before.failures > 0 ? draft.now : before.kernelBackAt,
    returnedAt: verdict === 'up' && before.verdict === 'down' ? draft.now : before.returnedAt,
    wasSeenUp: roundResult === 'up' || before.wasSeenUp,
    healthySince: verdict !== 'up' || roundResult !== 'up' ? undefined : (before.healthySince ?? draft.now),
    earlierWatts: before.earlierWatts,
    timedBoot: before.timedBoot,
    refusals: before.refusals,
    refusedSince: before.refusedSince,
    holdReported: before.holdReported,
    isCutAnnounced: before.isCutAnnounced,
    abandoned: before.abandoned,
  }
  draft.put('liveHosts', host.name, after)
  reportHostChanges(draft, host, before, after, results)
}

/**
 * Reports whether a host is failing its probes even though the other nodes have recently reported it as a cluster
 * member.
 */
function isSeenByPeersDespiteFailures(draft: Draft, { name, cluster }: HostPolicy, noReply: boolean): boolean {
  if (!noReply) return false
  const view = getClusterFeeds(draft.state).peers[cluster]
  const seenByCount = view?.words?.[name]?.seenBy.length ?? (view?.members.includes(name) === true ? 1 : 0)
  if (view === undefined || !view.quorate || seenByCount === 0) return false
  return elapsedMs(view.at, draft.now) <= 2 * draft.state.policy.intervalMs + MAX_MEMBERSHIP_LAG_MS
}

/**
 * Reports whether a host has failed its probes for `PEER_CONFLICT_TIMEOUT_MS` while remaining a cluster member.
 * Corosync would have removed a dead node by then, so the host's kernel is evidently still running.
 */
function hasPeerConflictTimedOut(draft: Draft, since: Instant | undefined): boolean {
  return since !== undefined && elapsedMs(since, draft.now) >= PEER_CONFLICT_TIMEOUT_MS
}

function computeVerdict(before: Verdict, roundResult: RoundResult, isDead: boolean, isWedged: boolean): Verdict {
  if (roundResult === 'up') return 'up'
  if (roundResult === 'unknown') return 'unknown'
  if (roundResult === 'silent') return isDead ? 'down' : before
  return isWedged ? 'wedged' : before
}

/**
 * Returns two times: when the host last proved to be alive, and when one of its services last replied. Both are the
 * send times of the probes, because the host may have died while the reply was in transit.
 */
function lastReplyTimes(
  results: readonly Evidence[],
  before: LiveHostState,
): Pick<LiveHostState, 'lastLifeAt' | 'lastUserlandLifeAt'> {
  let { lastLifeAt, lastUserlandLifeAt } = before
  for (const { says, proves, sentAt } of results) {
    if (says !== 'life' || proves === 'none') continue
    if (lastLifeAt === undefined || sentAt.monoMs > lastLifeAt.monoMs) lastLifeAt = sentAt
    if (proves !== 'userland') continue
    if (lastUserlandLifeAt === undefined || sentAt.monoMs > lastUserlandLifeAt.monoMs) lastUserlandLifeAt = sentAt
  }
  return { lastLifeAt, lastUserlandLifeAt }
}

function reportHostChanges(
  draft: Draft,
  host: HostPolicy,
  before: LiveHostState,
  after: LiveHostState,
  results: readonly Evidence[],
): void {
  const eventFields = { host: host.name }
  const threshold = draft.state.policy.failureThreshold
  if (after.failures > 0 && after.failures < threshold && before.verdict === 'up') {
    draft.report(
      'host-silent',
      `${host.name} did not respond (failed check ${after.failures} of ${threshold}): ${describeEvidence(results)}.`,
      eventFields,
    )
  }
  if (after.unknownRounds === threshold) {
    draft.report(
      'host-unknown',
      `The state of ${host.name} could not be determined in the last ${formatCount(threshold, 'check')}: ${describeEvidence(results)}.`,
      eventFields,
    )
  }
  if (after.verdict === before.verdict) return
  const expectedReason = after.verdict === 'down' ? explainExpectedDowntime(draft, host) : undefined
  if (after.verdict === 'down' && expectedReason !== undefined) {
    draft.report('host-down', `${host.name} is not responding: ${expectedReason}.`, {
      ...eventFields,
      severity: 'info',
    })
  } else if (after.verdict === 'down') {
    const condition = after.guestReply || runsWatchdog(draft.state, host.name) === 'yes' ? 'not responding' : 'down'
    draft.report(
      'host-down',
      `${host.name} is ${condition}: no reply to ${formatCount(after.failures, 'check')} (${describeEvidence(results)}).`,
      eventFields,
    )
  } else if (after.verdict === 'wedged' && after.guestReply !== undefined) {
    const sentence = `${host.name} is wedged: it ${describeGuestReply(after.guestReply)} (${describeEvidence(results)}).`
    draft.report('host-wedged', sentence, { ...eventFields, facts: { hasGuestReply: true } })
  } else if (after.verdict === 'wedged') {
    const reason =
      after.contradictedSince === undefined
        ? 'its kernel responds, but its services do not'
        : 'it is not responding to probes, but the other nodes still see it as a member of the cluster'
    draft.report('host-wedged', `${host.name} is wedged: ${reason} (${describeEvidence(results)}).`, eventFields)
  } else if (after.verdict === 'up' && draft.state.hosts[host.name]?.outage === undefined) {
    draft.report('host-up', `${host.name} is responding (${describeEvidence(results)}).`, eventFields)
  }
}

/** Returns the reason why a host is expected to be down, or undefined if it should be responding. */
function explainExpectedDowntime(draft: Draft, host: HostPolicy): string | undefined {
  if (isKeptOffOnRequest(draft.state, host)) return 'its outlet is off, as requested'
  if (findTargetOperation(draft.state, host.name) !== undefined) return 'a power operation is in progress'
  if (isManagedElsewhere(draft.state, host)) {
    const outage = activePowerOutage(draft.state)
    const progress = outage?.phase === 'on-battery' ? outage.hosts[host.name] : undefined
    return progress !== undefined && progress.shutdownAt === undefined
      ? 'mains power has failed, but the plan has not shut it down'
      : 'planned work is in progress'
  }
  const { stop, excuse, evidence } = getPresence(draft.state, host, draft.now)
  const shutdownText = stop?.isGuess ? 'it was shut down or rebooted' : 'it was shut down cleanly'
  if (excuse === 'left-off') return stop?.kind === 'shut-down' ? shutdownText : 'it may be off'
  if (stop !== undefined && !isReached(getRebootDeadline(draft.state, host, stop, draft.now), draft.now))
    return stop.kind === 'rebooting' ? 'it is being rebooted' : shutdownText
  return evidence === 'power-on' ? 'it was powered on recently' : undefined
}

export function describeEvidence(results: readonly Evidence[]): string {
  if (results.length === 0) return 'no recent probe result'
  return formatList(results.map(({ channel, detail }) => `${channel}: ${detail}`))
}

/**
 * Determines whether the watchdog's own network works, based on the replies from the reference targets. The result is
 * unknown if there are no probe results.
 *
 * If no reference target is configured, a reply from any host shows that the network works. A reply from the default
 * gateway is also sufficient, provided that at most one host may be running. With several unreachable hosts, the fault
 * may be in the network between the gateway and those hosts.
 */
export function observeReferences(draft: Draft, roundNumber: number, byHost: EvidenceByHost): void {
  const round = getRoundState(draft.state)
  const hasReferences = draft.state.policy.references.some(({ standsIn }) => standsIn !== true)
  const standsIn = !hasReferences && listPossiblyRunningHosts(draft.state).length <= 1
  const referenceResults: (readonly Evidence[])[] = []
  for (const name of byHost.keys())
    if (standsIn || hasReferences === name.startsWith(REFERENCE_PREFIX)) referenceResults.push(byHost.get(name) ?? [])
  const hasReply = referenceResults.some((results) => results.some(({ says }) => says === 'life'))
  const couldProbe = referenceResults.some((results) => results.some(({ says }) => says !== 'probe-broken'))
  const referencesAnswer =
    referenceResults.length === 0 || (!hasReferences && referenceResults.length === 1 && !hasReply)
      ? undefined
      : hasReply
  // If all of these probes are broken, do not report a network failure. `observeBrokenProbes` reports broken probes
  // separately, and they block power cycles too.
  const isolationStart = couldProbe ? draft.now : undefined
  const failedReferenceCarrier =
    referencesAnswer === false && couldProbe ? findFailedReferenceCarrier(draft.state, byHost, draft.now) : undefined
  const isolatedSince =
    referencesAnswer === false && failedReferenceCarrier === undefined
      ? (round.isolatedSince ?? isolationStart)
      : undefined
  if (isolatedSince !== undefined && round.isolatedSince === undefined) {
    draft.report(
      'self-isolated',
      hasReferences
        ? 'No reference target is responding. The problem may be the watchdog’s own network, so power cycles are suspended.'
        : 'No host is responding. The problem may be the watchdog’s own network, so power cycles are suspended.',
    )
  } else if (round.isolatedSince !== undefined && referencesAnswer === true) {
    const ms = elapsedMs(round.isolatedSince, draft.now)
    draft.report('self-isolated-over', `The reference targets are responding again after ${formatDurationText(ms)}.`)
  } else if (failedReferenceCarrier !== undefined && round.failedReferenceCarrier === undefined) {
    draft.report(
      'self-isolated-over',
      `The reference targets run on ${failedReferenceCarrier}, which is not responding. Other replies show that the watchdog’s own network works.`,
    )
  }
  draft.put('liveRound', 'now', {
    ...round,
    round: roundNumber,
    at: draft.now,
    referencesAnswer,
    isolatedSince,
    failedReferenceCarrier,
    routingInDoubtAt: isRoutingInDoubt(draft.state, byHost) ? draft.now : round.routingInDoubtAt,
  })
}

function listPossiblyRunningHosts(state: State): readonly HostPolicy[] {
  return state.policy.hosts.filter((host) => !isTakenDown(getPresence(state, host)))
}

/**
 * Emits one event for each broken probe type, regardless of how many hosts it affects. A probe is not reported as
 * broken just because a monitored host's name does not resolve.
 */
function observeBrokenProbes(draft: Draft, byHost: EvidenceByHost): void {
  const before = getRoundState(draft.state).brokenProbes
  const brokenProbes = new Map<string, string>()
  for (const results of byHost.values()) {
    for (const { host, says, channel, detail, noSuchName } of results) {
      if (says !== 'probe-broken' || (noSuchName === true && !host.startsWith(REFERENCE_PREFIX))) continue
      if (!brokenProbes.has(channel)) brokenProbes.set(channel, detail)
    }
  }
  if (brokenProbes.size === 0 && before.length === 0) return
  for (const [channel, detail] of brokenProbes) {
    if (before.includes(channel)) continue
    draft.report(
      'probe-broken',
      `The ${channel} probe is not working: ${detail}. Hosts that use this probe will not be power-cycled until it works again.`,
    )
  }
  for (const channel of before) {
    if (!brokenProbes.has(channel)) draft.report('probe-mended', `The ${channel} probe is working again.`)
  }
  draft.updateProbeRound({ brokenProbes: [...brokenProbes.keys()] })
}
