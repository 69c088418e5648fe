import { hasUserlandProbe } from '../cluster/expected-services.ts'
import { describeEvidence } from '../evidence/observe.ts'
import { findHostPolicy } from '../power/arbiter.ts'
import type { Draft } from '../state/draft.ts'
import type { Evidence } from '../state/features/evidence.ts'
import { AUTOMATIC_PURPOSES, OFF_COMMAND_SEND_DEADLINE_MS, type PowerOperation } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../time.ts'
import { autoOnTimerSeconds, issueCommand, updateOperation } from './command.ts'

/** The interval between probes of a host while the command to cut its power is in flight. */
const PROBE_INTERVAL_MS = 2_000

/**
 * Returns the time limit for sending an OFF command, measured from the final probe or the operator's request.
 * `offLeavesWithinMs` overrides the default. It is needed only if the watchdog's clock is accelerated while the devices
 * run in real time.
 */
function getOffCommandDeadlineMs({ state }: Draft): number {
  return state.policy.offLeavesWithinMs ?? OFF_COMMAND_SEND_DEADLINE_MS
}

/**
 * Reports whether the host's final probe is recent enough to allow a power cut. If not, the host is probed again.
 *
 * The probe's age is measured on both clocks, because the monotonic clock stops while the system is suspended. At
 * worst, a jump of the wall clock causes an extra probe.
 */
export function ensureFreshFinalProbe(draft: Draft, operation: PowerOperation): boolean {
  const probe = operation.finalProbe
  if (probe === undefined) return true
  const { answeredAt } = probe
  if (answeredAt === undefined) return waitForFinalProbe(draft, operation, probe.askedAt)
  const wallAgeMs = draft.now.wallMs - answeredAt.wallMs
  const isFresh =
    elapsedMs(answeredAt, draft.now) < getOffCommandDeadlineMs(draft) && wallAgeMs < getOffCommandDeadlineMs(draft)
  if (isFresh && probe.spent !== true && answeredAt.bootId === draft.now.bootId) return true
  repeatFinalProbe(draft, operation)
  return false
}

/** Waits for the result of the final probe, and repeats the probe if none arrives. */
function waitForFinalProbe(draft: Draft, operation: PowerOperation, askedAt: Instant): false {
  const retryAt = addMs(askedAt, 2 * draft.state.policy.intervalMs)
  if (isReached(retryAt, draft.now)) repeatFinalProbe(draft, operation)
  else draft.scheduleWakeAt(retryAt)
  return false
}

/** Discards a final probe from before the operation waited for its message, and sends another. */
export function renewFinalProbe(draft: Draft, id: string): void {
  const operation = draft.state.operations[id]
  if (operation?.phase === 'checking' && operation.finalProbe !== undefined) repeatFinalProbe(draft, operation)
}

function repeatFinalProbe(draft: Draft, operation: PowerOperation): void {
  updateOperation(draft, operation.id, { finalProbe: { askedAt: draft.now } })
  draft.addEffect({ kind: 'probe', hosts: [operation.target] })
}

/**
 * Issues an OFF command with a send deadline. The deadline is measured from the host's final probe, or from now if the
 * operation has no final probe. A command that misses the deadline is dropped.
 */
export function issueOffCommand(draft: Draft, operation: PowerOperation, index: number): void {
  const baseTime = operation.finalProbe?.answeredAt ?? draft.now
  const hasTimer = operation.kind === 'cycle' && operation.outlets[index]?.deviceTimerAt !== undefined
  const timer = hasTimer ? { armSeconds: autoOnTimerSeconds(operation) } : {}
  issueCommand(draft, operation, index, 'off', {
    sendBefore: addMs(baseTime, getOffCommandDeadlineMs(draft)),
    ...timer,
  })
}

/**
 * Reports whether the operation should be cancelled if the host replies to a probe. True for operations that were
 * started because the host appeared to be dead.
 */
const shouldCancelOnProbeReply = ({ finalProbe, verifiesMapping }: PowerOperation): boolean =>
  finalProbe !== undefined && verifiesMapping !== true

/**
 * Keeps probing the host while an OFF command is in flight, which can take a minute. If the host replies, the operation
 * is cancelled.
 */
export function keepProbingDuringPowerOff(draft: Draft, operation: PowerOperation): void {
  const probe = operation.finalProbe
  if (probe === undefined || !shouldCancelOnProbeReply(operation)) return
  if (!operation.outlets.some(({ offCommittedAt }) => offCommittedAt !== undefined)) return
  if (probe.answeredAt === undefined) return void waitForFinalProbe(draft, operation, probe.askedAt)
  const retryAt = addMs(probe.answeredAt, PROBE_INTERVAL_MS)
  if (isReached(retryAt, draft.now)) repeatFinalProbe(draft, operation)
  else draft.scheduleWakeAt(retryAt)
}

/** Applies fresh probe results to a power operation that is about to cut power or has just started cutting it. */
export function applyProbeResults(
  draft: Draft,
  operation: PowerOperation,
  results: readonly Evidence[] | undefined,
): void {
  const probe = operation.finalProbe
  const host = findHostPolicy(draft.state, operation.target)
  if (probe === undefined || host === undefined || results === undefined) return
  const freshResults = results.filter(({ sentAt }) => isReached(probe.askedAt, sentAt))
  if (operation.phase === 'checking') return recordFinalProbe(draft, operation, host, freshResults)
  const resultsBeforeOff = freshResults.filter(
    ({ sentAt }) => operation.allOffAt === undefined || !isReached(operation.allOffAt, sentAt),
  )
  const aliveResults = resultsBeforeOff.filter((result) => provesAlive(draft, operation, host, result))
  if (shouldCancelOnProbeReply(operation) && aliveResults.length > 0 && operation.aborted === undefined) {
    const sentence = `${operation.target} responded again before its power was cut (${describeEvidence(aliveResults)}).`
    return updateOperation(draft, operation.id, { aborted: { code: 'host-alive', sentence } })
  }
  if (operation.phase === 'all-off') recordFinalProbe(draft, operation, host, freshResults)
}

function recordFinalProbe(
  draft: Draft,
  operation: PowerOperation,
  host: HostPolicy,
  freshResults: readonly Evidence[],
): void {
  const probe = operation.finalProbe
  if (probe === undefined || probe.answeredAt !== undefined) return
  const isComplete = host.channels.every(
    ({ name, proves }) => proves === 'none' || freshResults.some(({ channel }) => channel === name),
  )
  if (freshResults.length === 0 || !isComplete) return
  const brokenResult = freshResults.find(
    ({ says, channel }) => says === 'probe-broken' && canProveHostAlive(host, channel),
  )
  if (brokenResult !== undefined && (operation.purpose === 'recovery' || operation.purpose === 'update')) {
    const sentence = `The ${brokenResult.channel} probe is not working: ${brokenResult.detail}.`
    return updateOperation(draft, operation.id, { aborted: { code: 'evidence-missing', sentence } })
  }
  const alive = freshResults.some((entry) => provesAlive(draft, operation, host, entry))
  updateOperation(draft, operation.id, {
    finalProbe: { ...probe, answeredAt: lastReceivedAt(freshResults), alive, sentence: describeEvidence(freshResults) },
    evidence: [operation.reason, `last look: ${describeEvidence(freshResults)}`],
  })
}

/**
 * Returns the time at which the latest probe result was received. This may be earlier than the current time, because
 * results are not always processed immediately.
 */
function lastReceivedAt(results: readonly Evidence[]): Instant {
  return results.reduce(
    (latest, { receivedAt }) => (isReached(latest, receivedAt) ? receivedAt : latest),
    (results[0] as Evidence).receivedAt,
  )
}

/**
 * Reports whether a probe result proves that the host is alive.
 *
 * A hung host may still reply to pings, because the kernel handles them. Such replies are ignored if `onWedged` is
 * `cycle` and the host has a userland probe. Power operations for a host update always use the `cycle` behaviour,
 * because a host that hangs during a reboot often still replies to pings. A guest's reply stops every automatic
 * cut, unless `onWedged` is `cycle`.
 */
function provesAlive(
  { state }: Draft,
  { purpose }: PowerOperation,
  host: HostPolicy,
  { says, proves, guests }: Evidence,
): boolean {
  if (guests !== undefined) return says === 'life' && host.onWedged !== 'cycle' && AUTOMATIC_PURPOSES.includes(purpose)
  const cyclesWhenWedged = host.onWedged === 'cycle' || purpose === 'update'
  const userlandOnly = cyclesWhenWedged && hasUserlandProbe(state, host)
  return says === 'life' && (userlandOnly ? proves === 'userland' : proves !== 'none')
}

function canProveHostAlive({ channels }: HostPolicy, channel: string): boolean {
  return channels.some(({ name, proves }) => name === channel && proves !== 'none')
}
