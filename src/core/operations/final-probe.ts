import { describeEvidence } from '../evidence/observe.ts'
import { hostOf } from '../power/arbiter.ts'
import type { Draft } from '../state/draft.ts'
import type { Evidence } from '../state/features/evidence.ts'
import { OFF_SEND_DEADLINE_MS, type PowerOperation } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import { type At, elapsedMs, later, reached } from '../time.ts'
import { autoOnTimerSeconds, issueCommand, putOperation } from './command.ts'

/** The interval between probes of a host while the command to cut its power is in flight. */
const PROBE_INTERVAL_MS = 2_000
const FINAL_PROBE_PREFIX = 'last look: '

/**
 * Returns how long an OFF command may still be sent after the final probe or the operator's request. The policy
 * overrides this only if the watchdog's clock runs faster than that of the devices.
 */
function offSendDeadlineMs({ state }: Draft): number {
  return state.policy.offLeavesWithinMs ?? OFF_SEND_DEADLINE_MS
}

/**
 * Reports whether the final probe is recent enough to cut power, and repeats the probe if it is not. The wall clock is
 * checked too, because the monotonic clock stops during a suspend. If the wall clock jumps, the only cost is an extra
 * probe.
 */
export function ensureFreshFinalProbe(draft: Draft, operation: PowerOperation): boolean {
  const look = operation.finalProbe
  if (look === undefined) return true
  const { answeredAt } = look
  if (answeredAt === undefined) return waitForFinalProbe(draft, operation, look.askedAt)
  const wallMs = draft.now.wallMs - answeredAt.wallMs
  const isFresh = elapsedMs(answeredAt, draft.now) < offSendDeadlineMs(draft) && wallMs < offSendDeadlineMs(draft)
  if (isFresh && look.spent !== true && answeredAt.bootId === draft.now.bootId) return true
  repeatFinalProbe(draft, operation)
  return false
}

/** Waits for the result of the final probe, and repeats the probe if none arrives. */
function waitForFinalProbe(draft: Draft, operation: PowerOperation, askedAt: At): false {
  const again = later(askedAt, 2 * draft.state.policy.intervalMs)
  if (reached(again, draft.now)) repeatFinalProbe(draft, operation)
  else draft.wakeBy(again)
  return false
}

function repeatFinalProbe(draft: Draft, operation: PowerOperation): void {
  putOperation(draft, operation.id, { finalProbe: { askedAt: draft.now } })
  draft.effect({ kind: 'probe', hosts: [operation.target] })
}

/**
 * Issues an OFF that expires shortly after the final probe or, if there is no such probe, shortly after this decision.
 */
export function issueOffCommand(draft: Draft, operation: PowerOperation, index: number): void {
  const from = operation.finalProbe?.answeredAt ?? draft.now
  const hasTimer = operation.kind === 'cycle' && operation.outlets[index]?.deviceTimerAt !== undefined
  const timer = hasTimer ? { armSeconds: autoOnTimerSeconds(operation) } : {}
  issueCommand(draft, operation, index, 'off', { sendBefore: later(from, offSendDeadlineMs(draft)), ...timer })
}

/**
 * Reports whether a reply from the host cancels the operation. That is the case if the operation began because the host
 * seemed dead.
 */
const isCancelledByReply = ({ finalProbe, verifiesMapping }: PowerOperation): boolean =>
  finalProbe !== undefined && verifiesMapping !== true

/** Keeps probing the host while an OFF is in flight, which can take a minute. A reply cancels the operation. */
export function keepProbingDuringOff(draft: Draft, operation: PowerOperation): void {
  const look = operation.finalProbe
  if (look === undefined || !isCancelledByReply(operation)) return
  if (!operation.outlets.some(({ offCommittedAt }) => offCommittedAt !== undefined)) return
  if (look.answeredAt === undefined) return void waitForFinalProbe(draft, operation, look.askedAt)
  const again = later(look.answeredAt, PROBE_INTERVAL_MS)
  if (reached(again, draft.now)) repeatFinalProbe(draft, operation)
  else draft.wakeBy(again)
}

/** Applies fresh probe results to a power operation that is about to cut power or has just begun to. */
export function applyProbeResults(
  draft: Draft,
  operation: PowerOperation,
  answers: readonly Evidence[] | undefined,
): void {
  const look = operation.finalProbe
  const host = hostOf(draft.state, operation.target)
  if (look === undefined || host === undefined || answers === undefined) return
  const fresh = answers.filter(({ sentAt }) => reached(look.askedAt, sentAt))
  if (operation.phase === 'checking') return recordFinalProbe(draft, operation, host, fresh)
  const before = fresh.filter(({ sentAt }) => operation.allOffAt === undefined || !reached(operation.allOffAt, sentAt))
  const life = before.filter((each) => provesAlive(operation, host, each))
  if (isCancelledByReply(operation) && life.length > 0 && operation.aborted === undefined) {
    const sentence = `${operation.target} responded again before its power was cut (${describeEvidence(life)}).`
    return putOperation(draft, operation.id, { aborted: { code: 'host-alive', sentence } })
  }
  if (operation.phase === 'all-off') recordFinalProbe(draft, operation, host, fresh)
}

function recordFinalProbe(draft: Draft, operation: PowerOperation, host: HostPolicy, fresh: readonly Evidence[]): void {
  const look = operation.finalProbe
  if (look === undefined || look.answeredAt !== undefined) return
  const complete = host.channels.every(
    ({ name, proves }) => proves === 'none' || fresh.some(({ channel }) => channel === name),
  )
  if (fresh.length === 0 || !complete) return
  const broken = fresh.find(({ says, channel }) => says === 'probe-broken' && canProveHostAlive(host, channel))
  if (broken !== undefined && (operation.purpose === 'recovery' || operation.purpose === 'update')) {
    const sentence = `The probe ${broken.channel} is not working: ${broken.detail}.`
    return putOperation(draft, operation.id, { aborted: { code: 'evidence-missing', sentence } })
  }
  const alive = fresh.some((each) => provesAlive(operation, host, each))
  putOperation(draft, operation.id, {
    finalProbe: { ...look, answeredAt: lastReceivedAt(fresh), alive, sentence: describeEvidence(fresh) },
    evidence: [
      ...operation.evidence.filter((each) => !each.startsWith(FINAL_PROBE_PREFIX)),
      `${FINAL_PROBE_PREFIX}${describeEvidence(fresh)}`,
    ],
  })
}

/** Returns when the last result was received, which may be earlier than when it is processed. */
function lastReceivedAt(answers: readonly Evidence[]): At {
  return answers.reduce(
    (latest, { receivedAt }) => (reached(latest, receivedAt) ? receivedAt : latest),
    (answers[0] as Evidence).receivedAt,
  )
}

/**
 * Reports whether a result proves the host alive. Only userland replies count if wedged hosts are cycled, or during an
 * update, because a hung reboot often still answers pings.
 */
function provesAlive({ purpose }: PowerOperation, host: HostPolicy, { says, proves }: Evidence): boolean {
  const cyclesWedged = host.onWedged === 'cycle' || purpose === 'update'
  const userlandOnly = cyclesWedged && host.channels.some((channel) => channel.proves === 'userland')
  return says === 'life' && (userlandOnly ? proves === 'userland' : proves !== 'none')
}

function canProveHostAlive({ channels }: HostPolicy, channel: string): boolean {
  return channels.some(({ name, proves }) => name === channel && proves !== 'none')
}
