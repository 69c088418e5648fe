import { count, list, spell } from '../phrase.ts'
import { operationOn } from '../power/arbiter.ts'
import { knownOffIn } from '../power/known-off.ts'
import { offOnPurpose } from '../power/outlets.ts'
import type { Draft } from '../state/draft.ts'
import type { AnswersByHost, Evidence, Verdict } from '../state/features/evidence.ts'
import { feedsOf, roundOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { policyIndex } from '../state/policy-index.ts'
import type { HostNow, State } from '../state/types.ts'
import { type At, elapsedMs, reached } from '../time.ts'
import { type Conclusion, conclude } from './conclude.ts'

/** Views of the cluster are some seconds behind. */
const VIEW_LAG_MS = 30_000
const CONTRADICTED_MS = 900_000

/** Evidence about a reference target carries this before its name. */
export const REFERENCE = 'reference:'

/**
 * Whether the process stood still since its last tick: a monotonic gap, or a wall clock that ran on while the monotonic
 * one did not (a suspend). What was seen before such a gap says nothing about now.
 */
export function voidAfterGap(draft: Draft): void {
  const round = roundOf(draft.state)
  const limit = 2 * draft.state.policy.intervalMs
  const monoGap = draft.now.monoMs - round.lastTickAt.monoMs
  const wallGap = draft.now.wallMs - round.lastTickAt.wallMs - monoGap
  if (monoGap > limit || wallGap > limit) {
    draft.report(
      'watchdog-suspended',
      `The watchdog was suspended for ${spell(Math.max(monoGap, wallGap))}. Earlier probe results are discarded, and the start-up grace period restarts.`,
    )
    for (const host of draft.state.policy.hosts) draft.put('hostsNow', host.name, blank(host.name, draft.now))
    draft.putRound({
      lastTickAt: draft.now,
      graceFrom: draft.now,
      referencesAnswer: undefined,
      storms: {},
      stormCanary: undefined,
    })
    return
  }
  // Now and then is enough to notice a gap of two intervals, and spares a change in most decisions.
  if (monoGap > limit / 40 || wallGap > limit / 40) draft.put('roundNow', 'now', { ...round, lastTickAt: draft.now })
}

/** Answers that still say something about now: not too old, and not from before the process stood still. */
export function freshOf(draft: Draft, evidence: readonly Evidence[]): readonly Evidence[] {
  const { graceFrom } = roundOf(draft.state)
  const oldestMs = Math.max(graceFrom.monoMs, draft.now.monoMs - 2 * draft.state.policy.intervalMs)
  const isFresh = ({ sentAt }: Evidence) => sentAt.monoMs >= oldestMs && sentAt.bootId === draft.now.bootId
  return evidence.every(isFresh) ? evidence : evidence.filter(isFresh)
}

/** Takes in one round: who lives, who is not responding, and whether the watchdog has a network at all. */
export function observeRound(draft: Draft, number: number, byHost: AnswersByHost): void {
  // The cause before what follows from it.
  observeBroken(draft, byHost)
  observeReferences(draft, number, byHost)
  for (const host of draft.state.policy.hosts) observeHost(draft, host, byHost.get(host.name) ?? [])
}

/** Takes in answers outside the rounds. They can prove life at once; silence waits for the rounds to count it. */
export function observeProbed(draft: Draft, byHost: AnswersByHost): void {
  for (const [name, answers] of byHost) {
    const host = policyIndex(draft.state.policy).host(name)
    if (host === undefined) continue
    const before = nowOf(draft, name)
    draft.put('hostsNow', name, { ...before, ...lifeOf(answers, before) })
  }
}

export function nowOf(draft: Draft, host: string): HostNow {
  return draft.state.hostsNow[host] ?? blank(host, draft.now)
}

function blank(host: string, now: At): HostNow {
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

function observeHost(draft: Draft, host: HostPolicy, answers: readonly Evidence[]): void {
  const before = nowOf(draft, host.name)
  const conclusion = conclude(host, answers)
  const failures = conclusion === 'silent' ? before.failures + 1 : 0
  const wedgedRounds = conclusion === 'kernel-only' ? before.wedgedRounds + 1 : 0
  const unknownRounds = conclusion === 'unknown' ? before.unknownRounds + 1 : 0
  const threshold = draft.state.policy.failureThreshold
  const contradictedSince = contradicted(draft, host, failures >= threshold)
    ? (before.contradictedSince ?? draft.now)
    : undefined
  const seen = verdictOf(before.verdict, conclusion, failures >= threshold, wedgedRounds >= threshold)
  const verdict = seen === 'down' && longContradicted(draft, contradictedSince) ? 'wedged' : seen
  const latest: Record<string, Evidence> = {}
  for (const each of answers) latest[each.channel] = each
  const after: HostNow = {
    ...before,
    ...lifeOf(answers, before),
    latest,
    verdict,
    verdictSince: verdict === before.verdict ? before.verdictSince : draft.now,
    failures,
    wedgedRounds,
    unknownRounds,
    contradictedSince,
    healthySince: verdict !== 'up' || conclusion !== 'up' ? undefined : (before.healthySince ?? draft.now),
  }
  draft.put('hostsNow', host.name, after)
  reportHost(draft, host, before, after, answers)
}

/** Not responding to probes, but its peers have just seen it: one side is wrong. */
function contradicted(draft: Draft, { name, cluster }: HostPolicy, noReply: boolean): boolean {
  if (!noReply) return false
  const view = feedsOf(draft.state).peers[cluster]
  const isSeen = view?.words?.[name]?.seenBy.length ?? (view?.members.includes(name) === true ? 1 : 0)
  if (view === undefined || !view.quorate || isSeen === 0) return false
  return elapsedMs(view.at, draft.now) <= 2 * draft.state.policy.intervalMs + VIEW_LAG_MS
}

/** For so long no death goes unnoticed by corosync: its kernel lives, whatever answers us or does not. */
function longContradicted(draft: Draft, since: At | undefined): boolean {
  return since !== undefined && elapsedMs(since, draft.now) >= CONTRADICTED_MS
}

function verdictOf(before: Verdict, conclusion: Conclusion, dead: boolean, wedged: boolean): Verdict {
  if (conclusion === 'up') return 'up'
  if (conclusion === 'unknown') return 'unknown'
  if (conclusion === 'silent') return dead ? 'down' : before
  return wedged ? 'wedged' : before
}

/** When the newest answered probe was sent. Sent, not received: a late answer does not prove late life. */
function lifeOf(answers: readonly Evidence[], before: HostNow): Pick<HostNow, 'lastLifeAt' | 'lastUserlandLifeAt'> {
  let { lastLifeAt, lastUserlandLifeAt } = before
  for (const { says, proves, sentAt } of answers) {
    if (says !== 'life' || proves === 'none') continue
    if (lastLifeAt === undefined || sentAt.monoMs > lastLifeAt.monoMs) lastLifeAt = sentAt
    if (proves !== 'userland') continue
    if (lastUserlandLifeAt === undefined || sentAt.monoMs > lastUserlandLifeAt.monoMs) lastUserlandLifeAt = sentAt
  }
  return { lastLifeAt, lastUserlandLifeAt }
}

function reportHost(
  draft: Draft,
  host: HostPolicy,
  before: HostNow,
  after: HostNow,
  answers: readonly Evidence[],
): void {
  const about = { host: host.name }
  const threshold = draft.state.policy.failureThreshold
  if (after.failures > 0 && after.failures < threshold && before.verdict === 'up') {
    draft.report(
      'host-silent',
      `${host.name} did not answer (${after.failures} of ${threshold}): ${describe(answers)}.`,
      about,
    )
  }
  if (after.unknownRounds === threshold) {
    draft.report(
      'host-unknown',
      `The state of ${host.name} has been unknown for ${count(threshold, 'round')}: ${describe(answers)}.`,
      about,
    )
  }
  if (after.verdict === before.verdict) return
  const expected = after.verdict === 'down' ? expectedSilence(draft, host) : undefined
  if (after.verdict === 'down' && expected !== undefined) {
    draft.report('host-down', `${host.name} is not responding: ${expected}.`, { ...about, severity: 'info' })
  } else if (after.verdict === 'down') {
    draft.report(
      'host-down',
      `${host.name} is down: no reply in ${count(after.failures, 'round')} (${describe(answers)}).`,
      about,
    )
  } else if (after.verdict === 'wedged') {
    const why =
      after.contradictedSince === undefined
        ? 'its kernel answers, its userland does not'
        : 'it is not responding to probes, but the other nodes still see it as a member of the cluster'
    draft.report('host-wedged', `${host.name} is wedged: ${why} (${describe(answers)}).`, about)
  } else if (after.verdict === 'up' && draft.state.hosts[host.name]?.outage === undefined) {
    draft.report('host-up', `${host.name} answers (${describe(answers)}).`, about)
  }
}

/** Why nobody should be alarmed that a host is not responding. */
function expectedSilence(draft: Draft, host: HostPolicy): string | undefined {
  if (offOnPurpose(draft.state, host)) return 'its outlet is off, as requested'
  if (operationOn(draft.state, host.name) !== undefined) return 'it is being switched'
  const grace = draft.state.hosts[host.name]?.bootGraceUntil
  return grace !== undefined && !reached(grace, draft.now) ? 'it was switched on a short while ago' : undefined
}

export function describe(answers: readonly Evidence[]): string {
  if (answers.length === 0) return 'no recent probe result'
  return list(answers.map(({ channel, detail }) => `${channel}: ${detail}`))
}

/**
 * Where no reference is configured, any other target's life serves as one; with nothing to go by the answer is unknown.
 * With all hosts but one known to be off no other can answer, and the default gateway stands in. With more of them it does
 * not: what lies between it and them may have failed, and they would seem dead.
 */
function observeReferences(draft: Draft, number: number, byHost: AnswersByHost): void {
  const round = roundOf(draft.state)
  const configured = draft.state.policy.references.some(({ standsIn }) => standsIn !== true)
  const standsIn = !configured && mayBeOn(draft.state).length <= 1
  const asked: (readonly Evidence[])[] = []
  for (const [name, answers] of byHost) if (standsIn || configured === name.startsWith(REFERENCE)) asked.push(answers)
  const answered = asked.some((answers) => answers.some(({ says }) => says === 'life'))
  const couldAsk = asked.some((answers) => answers.some(({ says }) => says !== 'probe-broken'))
  const referencesAnswer = asked.length === 0 || (!configured && asked.length === 1 && !answered) ? undefined : answered
  // Where none could be asked, that the probe is broken is all that there is to say; no cycle begins then either.
  const beganNow = couldAsk ? draft.now : undefined
  const isolatedSince = referencesAnswer === false ? (round.isolatedSince ?? beganNow) : undefined
  if (isolatedSince !== undefined && round.isolatedSince === undefined) {
    draft.report(
      'self-isolated',
      configured
        ? 'No reference target answers. The problem may be the watchdog’s own network: no host is power-cycled meanwhile.'
        : 'Nothing at all answers. The problem may be the watchdog’s own network: no host is power-cycled meanwhile.',
    )
  } else if (round.isolatedSince !== undefined && referencesAnswer === true) {
    const ms = elapsedMs(round.isolatedSince, draft.now)
    draft.report('self-isolated-over', `Reference targets answer again, after ${spell(ms)}.`)
  }
  draft.put('roundNow', 'now', { ...round, round: number, at: draft.now, referencesAnswer, isolatedSince })
}

function mayBeOn(state: State): readonly HostPolicy[] {
  const isKnownOff = knownOffIn(state)
  return state.policy.hosts.filter((host) => !isKnownOff(host))
}

/**
 * A probe kind that cannot work is reported once, however many hosts it concerns. A name that nobody knows is no fault
 * of it.
 */
function observeBroken(draft: Draft, byHost: AnswersByHost): void {
  const before = roundOf(draft.state).brokenChannels
  const broken = new Map<string, string>()
  for (const [host, answers] of byHost) {
    for (const { says, channel, detail, noSuchName } of answers) {
      if (says !== 'probe-broken' || (noSuchName === true && !host.startsWith(REFERENCE))) continue
      if (!broken.has(channel)) broken.set(channel, detail)
    }
  }
  if (broken.size === 0 && before.length === 0) return
  for (const [channel, detail] of broken) {
    if (before.includes(channel)) continue
    draft.report(
      'probe-broken',
      `The probe ${channel} is not working: ${detail}. Until it works again, a missing reply proves nothing.`,
    )
  }
  for (const channel of before) {
    if (!broken.has(channel)) draft.report('probe-mended', `The probe ${channel} works again.`)
  }
  draft.putRound({ brokenChannels: [...broken.keys()] })
}
