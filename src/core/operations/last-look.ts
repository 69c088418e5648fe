import { describe } from '../evidence/observe.ts'
import { hostOf } from '../power/arbiter.ts'
import type { Draft } from '../state/draft.ts'
import type { Evidence } from '../state/features/evidence.ts'
import { OFF_LEAVES_WITHIN_MS, type PowerOperation } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import { type At, elapsedMs, later, reached } from '../time.ts'
import { issue, putOperation, timerSeconds } from './command.ts'

/** Between two looks at a host whose OFF is under way. */
const WATCH_EVERY_MS = 2_000
const LAST_LOOK = 'last look: '

/** How long a look, or an order, may carry an OFF. Longer only where the time of the devices is not ours. */
function freshMs({ state }: Draft): number {
  return state.policy.offLeavesWithinMs ?? OFF_LEAVES_WITHIN_MS
}

/**
 * Whether an OFF may rest on the last look; a stale one is asked again. By both clocks: the monotonic one stands still
 * while the machine is suspended, and a wall clock that jumped costs but another look.
 */
export function lookIsFresh(draft: Draft, operation: PowerOperation): boolean {
  const look = operation.finalProbe
  if (look === undefined) return true
  const { answeredAt } = look
  if (answeredAt === undefined) return waitForLook(draft, operation, look.askedAt)
  const wallMs = draft.now.wallMs - answeredAt.wallMs
  const isFresh = elapsedMs(answeredAt, draft.now) < freshMs(draft) && wallMs < freshMs(draft)
  if (isFresh && look.spent !== true && answeredAt.bootId === draft.now.bootId) return true
  lookAgain(draft, operation)
  return false
}

/** One that was never answered is asked again. */
function waitForLook(draft: Draft, operation: PowerOperation, askedAt: At): false {
  const again = later(askedAt, 2 * draft.state.policy.intervalMs)
  if (reached(again, draft.now)) lookAgain(draft, operation)
  else draft.wakeBy(again)
  return false
}

function lookAgain(draft: Draft, operation: PowerOperation): void {
  putOperation(draft, operation.id, { finalProbe: { askedAt: draft.now } })
  draft.effect({ kind: 'probe', hosts: [operation.target] })
}

/**
 * An OFF leaves while what it was decided on is fresh: the last look, or the decision itself where a person gave the
 * order.
 */
export function issueOff(draft: Draft, operation: PowerOperation, index: number): void {
  const from = operation.finalProbe?.answeredAt ?? draft.now
  const hasTimer = operation.kind === 'cycle' && operation.legs[index]?.deviceTimerAt !== undefined
  const timer = hasTimer ? { armSeconds: timerSeconds(operation) } : {}
  issue(draft, operation, index, 'off', { sendBefore: later(from, freshMs(draft)), ...timer })
}

/** Whether a sign of life ends the operation: it was made because there was none. */
const endsByLife = ({ finalProbe, verifiesMapping }: PowerOperation): boolean =>
  finalProbe !== undefined && verifiesMapping !== true

/** An OFF that has begun may take a minute to land: the host is asked all the while, and life ends it. */
export function watchForLife(draft: Draft, operation: PowerOperation): void {
  const look = operation.finalProbe
  if (look === undefined || !endsByLife(operation)) return
  if (!operation.legs.some(({ offCommittedAt }) => offCommittedAt !== undefined)) return
  if (look.answeredAt === undefined) return void waitForLook(draft, operation, look.askedAt)
  const again = later(look.answeredAt, WATCH_EVERY_MS)
  if (reached(again, draft.now)) lookAgain(draft, operation)
  else draft.wakeBy(again)
}

/** What fresh answers of its host mean for a power operation that is about to cut it, or has just begun to. */
export function takeLook(draft: Draft, operation: PowerOperation, answers: readonly Evidence[] | undefined): void {
  const look = operation.finalProbe
  const host = hostOf(draft.state, operation.target)
  if (look === undefined || host === undefined || answers === undefined) return
  const fresh = answers.filter(({ sentAt }) => reached(look.askedAt, sentAt))
  if (operation.barrier === 'checking') return takeLastLook(draft, operation, host, fresh)
  const before = fresh.filter(({ sentAt }) => operation.allOffAt === undefined || !reached(operation.allOffAt, sentAt))
  const life = before.filter((each) => isLife(operation, host, each))
  if (endsByLife(operation) && life.length > 0 && operation.aborted === undefined) {
    const sentence = `${operation.target} came back to life before it was off (${describe(life)}).`
    return putOperation(draft, operation.id, { aborted: { code: 'host-alive', sentence } })
  }
  if (operation.barrier === 'all-off') takeLastLook(draft, operation, host, fresh)
}

function takeLastLook(draft: Draft, operation: PowerOperation, host: HostPolicy, fresh: readonly Evidence[]): void {
  const look = operation.finalProbe
  if (look === undefined || look.answeredAt !== undefined) return
  const complete = host.channels.every(
    ({ name, proves }) => proves === 'none' || fresh.some(({ channel }) => channel === name),
  )
  if (fresh.length === 0 || !complete) return
  const broken = fresh.find(({ says, channel }) => says === 'probe-broken' && canProve(host, channel))
  if (broken !== undefined && (operation.purpose === 'recovery' || operation.purpose === 'update')) {
    const sentence = `The probe ${broken.channel} is not working: ${broken.detail}.`
    return putOperation(draft, operation.id, { aborted: { code: 'evidence-missing', sentence } })
  }
  const alive = fresh.some((each) => isLife(operation, host, each))
  putOperation(draft, operation.id, {
    finalProbe: { ...look, answeredAt: newest(fresh), alive, sentence: describe(fresh) },
    basis: [...operation.basis.filter((each) => !each.startsWith(LAST_LOOK)), `${LAST_LOOK}${describe(fresh)}`],
  })
}

/** When the last of the answers came: it may have waited for us since. */
function newest(answers: readonly Evidence[]): At {
  return answers.reduce(
    (latest, { receivedAt }) => (reached(latest, receivedAt) ? receivedAt : latest),
    (answers[0] as Evidence).receivedAt,
  )
}

/** A host that is cycled when it is wedged lives only by its userland. A hung reboot often answers pings, too. */
function isLife({ purpose }: PowerOperation, host: HostPolicy, { says, proves }: Evidence): boolean {
  const cyclesWedged = host.onWedged === 'cycle' || purpose === 'update'
  const userlandOnly = cyclesWedged && host.channels.some((channel) => channel.proves === 'userland')
  return says === 'life' && (userlandOnly ? proves === 'userland' : proves !== 'none')
}

function canProve({ channels }: HostPolicy, channel: string): boolean {
  return channels.some(({ name, proves }) => name === channel && proves !== 'none')
}
