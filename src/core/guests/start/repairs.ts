import {
  finishActionAttempt,
  INITIAL_ATTEMPT,
  isInFlight,
  mayRetry,
  startActionAttempt,
} from '../../actions/attempt.ts'
import type { Hold } from '../../codes.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import { Draft } from '../../state/draft.ts'
import { elapsedSinceMs } from '../../state/elapsed.ts'
import type { ActionResult } from '../../state/features/cluster-actions.ts'
import type {
  GuestRepair,
  LostGuests,
  ObservedGuest,
  RepairAction,
  RepairPurpose,
  StartAction,
} from '../../state/features/guest-repairs.ts'
import type { Input, State } from '../../state/types.ts'
import { addMs, DAY_MS, type Instant, isReached, MINUTE_MS } from '../../time.ts'
import { reportAttempt, reportFailure, reportHold, reportSuccess } from './repair-events.ts'
import {
  findRepairHold,
  findRepairPurpose,
  isSameLoss,
  listEarlierRepairs,
  type RepairCase,
  wasReplaced,
} from './repair-holds.ts'
import { buildEnableAction, hasAttemptsLeft, planGuestStarts, type StartRequest } from './starter.ts'

// This file brings lost guests back. It hands them to the starter, and stores its attempts in `guestRepairs`.

const ACTION_TIMEOUT_MS = 10 * MINUTE_MS
/** The first pause after a failed start, which then doubles. A storage can be active before it can provide a disk. */
const RETRY_PAUSE_MS = MINUTE_MS
/** How long it takes until the result of a request shows in the status. */
const SETTLE_MS = 30_000
const ORDER_LIFETIME_MS = 5 * MINUTE_MS
const ATTEMPTS_USED_UP: Hold = { code: 'attempts', sentence: 'Every attempt to start it has failed.', lasting: true }

const repairKey = ({ cluster, guest }: Pick<GuestRepair, 'cluster' | 'guest'>) => `${cluster}/${guest}`

export function stepGuestRepairs(draft: Draft, input: Input): void {
  if (input.kind === 'started') resumeRepairs(draft)
  if (input.kind === 'round') expireRepairs(draft)
  if (input.kind === 'action-result') recordResult(draft, input.action, input.result)
  if (input.kind === 'guest-repair-order') recordOrder(draft, input)
  if (input.kind === 'guests-lost') repairGuests(draft, input.lost)
}

/** Returns the guest that would be repaired next, so that its evidence can be read once more first. */
export function findGuestToConfirm(state: State, lost: LostGuests, now: Instant): string | undefined {
  return repairGuests(new Draft(state, now), lost)[0]
}

/** `startMissed` also works on a full disk, and so does giving a guest back to HA. */
export function needsCommit({ purpose }: RepairAction): boolean {
  return purpose !== 'missed-start' && purpose !== 'ha-enable'
}

function save(draft: Draft, repair: GuestRepair): GuestRepair {
  draft.put('guestRepairs', repairKey(repair), repair)
  return repair
}

/** A restart loses the results of actions, and the clock may have been set back. The attempts still count. */
function resumeRepairs(draft: Draft): void {
  for (const repair of Object.values(draft.state.guestRepairs)) {
    const { actionId, attempts, lastError, nextAt = draft.now } = repair.attempt
    if (repair.loss === undefined || (actionId === undefined && nextAt.bootId === draft.now.bootId)) continue
    save(draft, { ...repair, attempt: { attempts, lastError, nextAt: addMs(draft.now, SETTLE_MS) } })
  }
}

function expireRepairs(draft: Draft): void {
  const isOlder = (at: Instant, ageMs: number) => elapsedSinceMs(draft.state, at, draft.now) >= ageMs
  for (const [key, repair] of Object.entries(draft.state.guestRepairs)) {
    const { loss, orderedAt, history } = repair
    if (orderedAt !== undefined) {
      if (isOlder(orderedAt, ORDER_LIFETIME_MS)) save(draft, { ...repair, orderedAt: undefined })
    } else if (loss === undefined && history.every(({ at }) => isOlder(at, DAY_MS))) {
      draft.put('guestRepairs', key, undefined)
    }
  }
}

function recordOrder(draft: Draft, { cluster, guest, name, node }: Extract<Input, { kind: 'guest-repair-order' }>) {
  const repair = draft.state.guestRepairs[repairKey({ cluster, guest })]
  if (repair?.mustEnable) return
  save(draft, { cluster, guest, name, node, history: [], ...repair, attempt: INITIAL_ATTEMPT, orderedAt: draft.now })
}

function recordResult(draft: Draft, actionId: string, result: ActionResult): void {
  const repair = Object.values(draft.state.guestRepairs).find(({ attempt }) => attempt.actionId === actionId)
  if (repair === undefined) return
  const isDone = result.outcome === 'done'
  const pauseMs = isDone || repair.isEnabling ? SETTLE_MS : getRetryPauseMs(repair)
  const attempt = finishActionAttempt(draft, repair.attempt, result, () => pauseMs)
  const hasStarted = isDone && repair.lastAction === 'start-guest'
  save(draft, { ...repair, attempt, startedAt: hasStarted ? draft.now : undefined })
  if (hasStarted) reportSuccess(draft, repair)
  if (!isDone)
    reportFailure(draft, repair, result, repair.isEnabling || hasAttemptsLeft('repair', attempt) ? pauseMs : undefined)
}

/** After the last attempt, the pause only gives HA the time to start the guest. */
function getRetryPauseMs({ attempt }: GuestRepair): number {
  return RETRY_PAUSE_MS * (hasAttemptsLeft('repair', attempt) ? 2 ** (attempt.attempts - 1) : 1)
}

/** Takes the next step for each guest. Returns the guests whose step needs fresher evidence. */
function repairGuests(draft: Draft, lost: LostGuests): readonly string[] {
  const { cluster } = lost
  const unconfirmed: string[] = []
  const requests: (StartRequest & { readonly repairCase?: RepairCase })[] = []
  forgetUnlistedGuests(draft, lost)
  for (const observed of lost.guests) {
    const { guest, node, order, upMs, loss, rivals } = observed
    const repair = trackLoss(draft, cluster, observed)
    if (repair === undefined || repair.mustEnable) continue
    const { attempt, startedAt } = repair
    const request = { cluster, guest, node, order, upMs, rivals, attempt, startedAt }
    if (startedAt !== undefined || isInFlight(draft, attempt)) {
      requests.push(request)
      continue
    }
    const purpose = loss && findRepairPurpose(draft.state, repairKey(repair), loss.cause)
    if (loss === undefined || purpose === undefined) continue
    const repairCase = { observed, loss, repair, purpose }
    const hold = findRepairHold(draft, repairCase, lost)
    if (hold === undefined)
      requests.push({ ...request, status: observed, hasLostTurn: attempt.attempts > 0, repairCase })
    else if (hold.code === 'dry-run' && !repair.wouldStart && !observed.isConfirmed) unconfirmed.push(guest)
    else recordHold(draft, repairCase, hold)
  }
  for (const [{ repairCase, guest }, step] of planGuestStarts(draft, 'repair', requests)) {
    if (repairCase === undefined) continue
    if (step.kind === 'give-up') recordHold(draft, repairCase, ATTEMPTS_USED_UP)
    if (step.kind !== 'send') continue
    if (repairCase.observed.isConfirmed) beginAttempt(draft, repairCase, step.action)
    else unconfirmed.push(guest)
  }
  return unconfirmed
}

function forgetUnlistedGuests(draft: Draft, { cluster, guests }: LostGuests): void {
  const listed = new Set(guests.map(({ guest }) => guest))
  for (const [key, repair] of Object.entries(draft.state.guestRepairs)) {
    if (repair.cluster === cluster && !listed.has(repair.guest)) draft.put('guestRepairs', key, undefined)
  }
}

/** Opens a repair for a new loss, and closes it when the loss has ended. Returns the guest's row, if it has one. */
function trackLoss(draft: Draft, cluster: string, observed: ObservedGuest): GuestRepair | undefined {
  const { guest, name, node, loss } = observed
  const repair = draft.state.guestRepairs[repairKey({ cluster, guest })]
  if (repair !== undefined && isInFlight(draft, repair.attempt)) return repair
  if (repair?.mustEnable) return enableInHa(draft, repair, observed)
  const blank = { cluster, guest, name, node, attempt: INITIAL_ATTEMPT, history: repair?.history ?? [] }
  if (loss === undefined) {
    if (repair?.loss === undefined) return repair
    const { startedAt, attempt } = repair
    const isOurWork = observed.running === true && attempt.attempts > 0 && attempt.lastError === undefined
    if (startedAt !== undefined || !isOurWork) return save(draft, { ...blank, startedAt })
    reportSuccess(draft, repair)
    return save(draft, { ...blank, startedAt: draft.now })
  }
  const { cause, atS } = loss
  if (repair?.loss !== undefined && isSameLoss(repair, loss))
    return repair.loss.cause === cause ? repair : save(draft, { ...repair, loss: { ...repair.loss, cause } })
  const purpose = findRepairPurpose(draft.state, repairKey(blank), cause)
  if (purpose === undefined) return repair
  // Each boot of its node gives the loss of a guest a new date, even if the guest has not run in between.
  const isRepeated = purpose === 'guest-repair' && cause === 'node-failure' && repair !== undefined
  if (isRepeated && wasReplaced(repair)) return repair
  return save(draft, { ...blank, loss: { cause, atS }, orderedAt: repair?.orderedAt })
}

/** Gives a guest that the watchdog has disabled back to HA. Neither a pause nor a changed setting leaves it disabled. */
function enableInHa(
  draft: Draft,
  repair: GuestRepair,
  { haState, haRequest, haReadAt, node, guest }: ObservedGuest,
): GuestRepair {
  const { attempt } = repair
  if (haRequest === 'disabled') {
    if (haState === 'error' || (repair.isEnabling && !mayRetry(draft, attempt))) return repair
    // Both requests together are one attempt.
    const previous = { ...repair, isEnabling: true as const, attempt: { attempts: attempt.attempts - 1 } }
    return send(draft, previous, 'ha-enable', buildEnableAction(node, guest))
  }
  // The power failure plan puts back the request that it has found.
  if (haRequest === 'ignored' && activePowerOutage(draft.state) !== undefined) return repair
  // A status from before the request to disable the guest does not show that the request had no effect.
  const settledAt = attempt.nextAt ?? attempt.lostAt ?? draft.now
  if (!repair.isEnabling && (haReadAt === undefined || !isReached(settledAt, haReadAt))) return repair
  const nextAt = repair.isEnabling ? addMs(draft.now, getRetryPauseMs(repair)) : attempt.nextAt
  return save(draft, { ...repair, mustEnable: undefined, isEnabling: undefined, attempt: { ...attempt, nextAt } })
}

function recordHold(draft: Draft, repairCase: RepairCase, hold: Hold): void {
  const { repair } = repairCase
  if (repair.hold?.code === hold.code) return
  const isDryRun = hold.code === 'dry-run'
  save(draft, {
    ...repair,
    hold,
    wouldStart: isDryRun || repair.wouldStart,
    wasRefused: hold.lasting || repair.wasRefused,
  })
  if (isDryRun && !repair.wouldStart) reportAttempt(draft, 'guest-would-start', repairCase)
  if (hold.lasting) reportHold(draft, repair, hold)
}

function beginAttempt(draft: Draft, repairCase: RepairCase, action: StartAction): void {
  const { repair, loss, purpose, observed } = repairCase
  const { node, mountWarning } = observed
  const lostS = repair.loss?.atS ?? loss.atS
  const history = [...listEarlierRepairs(draft, repair), { at: draft.now, node, cause: loss.cause, lostS }]
  const mustEnable = action.do === 'request-ha-state' || undefined
  const sent = send(
    draft,
    { ...repair, node, history, mustEnable, mountWarning, hold: undefined, orderedAt: undefined },
    purpose,
    action,
  )
  reportAttempt(draft, 'guest-starting', { ...repairCase, repair: sent })
}

function send(draft: Draft, repair: GuestRepair, purpose: RepairPurpose, request: StartAction): GuestRepair {
  const attempt = startActionAttempt(draft, repair.attempt, ACTION_TIMEOUT_MS, (id) => ({
    kind: 'repair-action',
    action: { id, purpose, cluster: repair.cluster, request, limitMs: ACTION_TIMEOUT_MS },
  }))
  return save(draft, { ...repair, attempt, lastAction: request.do })
}
