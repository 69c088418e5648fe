import { listActiveHolds } from '../../actions/holds.ts'
import { SAME_EVENT_S } from '../../cluster/guest-stops.ts'
import type { Hold } from '../../codes.ts'
import { formatCount, formatDurationText } from '../../format.ts'
import type { Draft } from '../../state/draft.ts'
import { elapsedSinceMs } from '../../state/elapsed.ts'
import type {
  GuestLoss,
  GuestRepair,
  LossCause,
  LostGuests,
  ObservedGuest,
  RepairPurpose,
} from '../../state/features/guest-repairs.ts'
import type { State } from '../../state/types.ts'
import { DAY_MS, elapsedMs, type Instant, MINUTE_MS } from '../../time.ts'

// This file has the reasons not to bring a lost guest back.

/** A kill within this time after a start may have been caused by that start. */
const SOON_MS = 15 * MINUTE_MS
/** Mains can fail again and again in a storm, which is not the guest's fault. */
const MAX_DAILY_REPAIRS_WITH_NODE = 10
const MAX_DAILY_REPAIRS = 3
const REPEAT_PAUSE_MS = 5 * MINUTE_MS

/** Returns the setting or the order that permits a repair, as the purpose of its actions. */
export function findRepairPurpose(state: State, key: string, cause: LossCause): RepairPurpose | undefined {
  const { guests } = state.policy
  if (state.guestRepairs[key]?.orderedAt !== undefined) return 'guest-order'
  // An owner who has heard that the restart has failed may have begun to work on the guest.
  if (completesOrder(state, key, cause)) return hasOrderFailed(state, key, cause) ? 'late-start' : 'guest-order'
  if (cause === 'boot-start' && guests?.startMissed) return 'missed-start'
  return guests?.restart || includesStart(cause) ? 'guest-repair' : undefined
}

/** The consent to restart or reset a guest includes starting it again. A stop counts as a crash only with that consent. */
export function includesStart(cause: LossCause): boolean {
  return cause === 'restart' || cause === 'reset' || cause === 'crash'
}

function hasOrderFailed({ guestApplications, guestRecords }: State, key: string, cause: LossCause): boolean {
  if (cause === 'reset') return guestRecords[key]?.resetOrderedAt === undefined
  return guestApplications[key]?.restart?.stage === 'failed'
}

/** Reports whether a guest is off because of a reboot or a reset that an operator has ordered, and that is still outstanding. */
export function completesOrder({ guestApplications, guestRecords }: State, key: string, cause: LossCause): boolean {
  if (cause === 'reset') return guestRecords[key]?.stopRequest?.isOrdered === true
  const { restart, rebootRequestedS } = guestApplications[key] ?? {}
  return cause === 'restart' && restart?.isOrdered === true && rebootRequestedS !== undefined
}

export type RepairCase = {
  readonly observed: ObservedGuest
  readonly loss: GuestLoss
  readonly repair: GuestRepair
  readonly purpose: RepairPurpose
}

/** Returns the first reason not to repair a guest. Dry-run is the reason only if there is no other. */
export function findRepairHold(draft: Draft, repairCase: RepairCase, lost: LostGuests): Hold | undefined {
  const { observed, purpose, repair } = repairCase
  const isOrder = repair.orderedAt !== undefined
  if (!isOrder && wasReplaced(repair)) return repair.hold
  const { node, host, guestHost, patching, obstacle, unreadiness, lock } = observed
  const [hold] = listActiveHolds(
    draft.state,
    purpose,
    { cluster: lost.cluster, node, host, guestHost, patching },
    draft.now,
  )
  if (hold !== undefined && hold.code !== 'dry-run') return hold
  if (obstacle !== undefined) return obstacle
  if (unreadiness !== undefined && !isOrder) return unreadiness
  if (!isOrder && purpose !== 'missed-start') return findRestartHold(draft, repairCase, lost) ?? hold
  return lock === undefined ? hold : { code: 'locked', sentence: `It is locked (${lock}).` }
}

/** Reports whether another guest has run in this one's place. When that one stops, only a person can choose between them. */
export function wasReplaced({ hold }: GuestRepair): boolean {
  return hold?.code === 'copy' || hold?.code === 'device'
}

export function isSameLoss(repair: GuestRepair, { atS }: GuestLoss): boolean {
  return repair.loss !== undefined && Math.abs(repair.loss.atS - atS) < SAME_EVENT_S
}

export function findRestartHold(draft: Draft, repairCase: RepairCase, lost: LostGuests): Hold | undefined {
  const { observed, loss } = repairCase
  if (observed.objection !== undefined) return observed.objection
  if (loss.isOld) return { code: 'too-old', sentence: 'It has not been seen running for a day.', lasting: true }
  if ((loss.cause === 'ha-error' || loss.cause === 'io-error') && !loss.hadStorageFault) {
    const sentence = 'Its storage was not seen to fail and recover, so the cause may still be there.'
    return { code: 'cause-unknown', sentence, lasting: true }
  }
  return checkKills(draft, repairCase, lost) ?? checkBudget(draft, repairCase)
}

/** Returns the repairs of the last day, without the current one. */
export function listEarlierRepairs({ state, now }: Draft, { history, loss }: GuestRepair): GuestRepair['history'] {
  return history.filter(({ at, lostS }) => lostS !== loss?.atS && elapsedSinceMs(state, at, now) < DAY_MS)
}

/** Stops guests that do not fit on their node together from being killed and started in turn. */
function checkKills(draft: Draft, { observed, loss, repair }: RepairCase, lost: LostGuests): Hold | undefined {
  if (loss.cause !== 'oom') return undefined
  // A restart of the watchdog forgets the kills, but not this conclusion.
  if (repair.hold?.code === 'kills-others') return repair.hold
  const { node } = observed
  const wasOtherKilled = (started: string, at: Instant) =>
    lost.oomKills.some((kill) => {
      const afterMs = elapsedMs(at, kill.at)
      return kill.node === node && kill.guest !== started && afterMs > 0 && afterMs < SOON_MS
    })
  const hasKilledOthers = Object.values(draft.state.guestRepairs).some(
    ({ cluster, guest, history }) =>
      cluster === lost.cluster &&
      history.some((start) => start.cause === 'oom' && start.node === node && wasOtherKilled(guest, start.at)),
  )
  if (!hasKilledOthers) return undefined
  const sentence = `After the watchdog had started one killed guest, ${node} killed another, so they do not all fit into its memory.`
  return { code: 'kills-others', sentence, lasting: true }
}

/** Restarts and starts after a crash share one daily limit. */
function countRecentRestarts({ state, now }: Draft, { cluster, guest }: GuestRepair): number {
  const { restarts = [] } = state.guestApplications[`${cluster}/${guest}`] ?? {}
  return restarts.filter((at) => elapsedMs(at, now) < DAY_MS).length
}

function checkBudget(draft: Draft, { loss, repair }: RepairCase): Hold | undefined {
  // The limits of resets were applied before the VM was stopped.
  if (loss.cause === 'reset') return undefined
  const earlier = listEarlierRepairs(draft, repair).filter(({ cause }) => cause === loss.cause)
  const isOwnFault = loss.cause === 'oom' || loss.cause === 'io-error' || loss.cause === 'crash'
  const count = earlier.length + (loss.cause === 'crash' ? countRecentRestarts(draft, repair) : 0)
  if (count >= (isOwnFault ? MAX_DAILY_REPAIRS : MAX_DAILY_REPAIRS_WITH_NODE)) {
    const sentence = `It has been brought back ${formatCount(count, 'time')} within a day.`
    return { code: 'daily-budget', sentence, lasting: true }
  }
  const last = earlier.at(-1)
  const pauseMs = isOwnFault ? earlier.length * REPEAT_PAUSE_MS : 0
  if (last === undefined || elapsedSinceMs(draft.state, last.at, draft.now) >= pauseMs) return undefined
  return { code: 'backoff', sentence: `It was brought back less than ${formatDurationText(pauseMs)} ago.` }
}
