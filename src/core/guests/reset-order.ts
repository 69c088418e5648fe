import type { ExternalFacts } from '../cluster/external-facts.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import type { Hold } from '../codes.ts'
import {
  type GuestMonitorState,
  type GuestRecord,
  INITIAL_GUEST_MONITOR_STATE,
  type ResetOrderEvidence,
} from '../state/features/guests.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../time.ts'
import { isHalted, isUnresponsive, stalledMs } from './activity.ts'
import { checkOwnGuest, checkPrivilege } from './applications/restart-evidence.ts'
import { checkConsole } from './applications/restart-order.ts'
import { checkHaForStop, checkStorageForStop } from './frozen-process.ts'
import { findHang, findHangBlocker, REPORT_AFTER_MS } from './hang-report.ts'
import {
  findClusterResetBlocker,
  findMultipleHungGuestsBlocker,
  ORDERED_BOOT_MS,
  type RecoveryContext,
  type RecoveryDecision,
  recordReset,
} from './recover.ts'

// An operator may order the reset of a VM that has been reported as hung. That needs neither consent nor earlier
// probes, and no limit refuses it.

type OrderContext = Omit<RecoveryContext, 'policy'> & Pick<ExternalFacts, 'privileges'>

const NOT_HUNG = { code: 'wrong-state', sentence: 'It is not reported as hung.' }
const ALIVE = {
  code: 'alive',
  sentence: 'It has shown life in the last minute, or has not been watched for that long.',
}

export function collectResetOrderEvidence(context: OrderContext): ResetOrderEvidence {
  const { guest, model, state, privileges, now } = context
  const monitorState = context.guestStates.get(guest.id) ?? INITIAL_GUEST_MONITOR_STATE
  const hang = findHang(state.alerts, `${model.cluster}/${guest.id}`)
  const blocker =
    checkOwnGuest(guest, model.cluster, state) ??
    (hang === undefined ? NOT_HUNG : findHangBlocker(guest, hang)) ??
    checkResetPrivilege(guest, privileges) ??
    checkConsole(guest) ??
    findClusterResetBlocker(guest, model, guest.lock ?? monitorState.observations.sample?.lock) ??
    checkOtherHungVms(context) ??
    (isUnresponsive(monitorState) ? (checkHaForStop(guest) ?? checkStorageForStop(context)) : undefined)
  return { isOrdered: true, monitorState, blocker, now }
}

/** Without `guests.recover` an idle VM is not pinged, so only its page faults tell it from a hung one. */
export function checkOtherHungVms(context: Omit<RecoveryContext, 'policy'>): Hold | undefined {
  return findMultipleHungGuestsBlocker(context, REPORT_AFTER_MS, stalledMs)
}

/** `setup` has created this role for every token that may ping agents, and so report a hang. */
function checkResetPrivilege(guest: GuestModel, privileges: ExternalFacts['privileges']): Hold | undefined {
  if (checkPrivilege(guest, { privileges }) === undefined) return undefined
  const command = 'pveum role modify ProxmoxWatchdogGuests --append 1 --privs VM.PowerMgmt'
  return {
    code: 'privilege',
    sentence: `The API token lacks VM.PowerMgmt. To grant it, run \`${command}\` on ${guest.node}. If you made the token’s role yourself, name that one.`,
  }
}

/** `globalHold` is the result of `findOrderHold`. */
export function decideResetOrder(evidence: ResetOrderEvidence, globalHold: Hold | undefined): RecoveryDecision {
  const { monitorState, blocker, now } = evidence
  const hold = globalHold ?? checkEarlierOrder(evidence) ?? blocker ?? checkStillHung(evidence)
  if (hold !== undefined) return { action: 'hold', monitorState, hold }
  const { record, observations } = recordReset(monitorState, now)
  return {
    action: 'reset',
    monitorState: {
      record: { ...record, resetOrderedAt: now },
      // An agent that counts as lost is asked every minute.
      observations: { ...observations, agentLostAt: now, healthySince: undefined },
    },
  }
}

function checkEarlierOrder({ monitorState, now }: ResetOrderEvidence): Hold | undefined {
  if (!isBootingAfterOrder(monitorState.record, now)) return undefined
  return { code: 'in-progress', sentence: 'It has just been reset, and is being given time to boot.' }
}

function checkStillHung({ monitorState, now }: ResetOrderEvidence): Hold | undefined {
  const { sample, silentSince = now, misses = 0 } = monitorState.observations
  if (isUnresponsive(monitorState)) return elapsedMs(silentSince, now) < MINUTE_MS ? ALIVE : undefined
  if (isHalted(monitorState)) return undefined
  if (sample?.state !== 'running')
    return { code: 'wrong-state', sentence: `Its state is ${sample?.state ?? 'not known'}. Look at it in Proxmox.` }
  if (stalledMs(monitorState, now) < MINUTE_MS) return ALIVE
  return misses > 0 ? undefined : { code: 'last-look', sentence: 'Its guest agent could not be asked.' }
}

export function isBootingAfterOrder(record: GuestRecord | undefined, now: Instant): boolean {
  return record?.resetOrderedAt !== undefined && Math.abs(elapsedMs(record.resetOrderedAt, now)) < ORDERED_BOOT_MS
}

/** Reports whether the agent of a VM has yet to answer after an ordered reset, even one that Proxmox has not confirmed. */
export function isAgentAwaited({ record, observations }: GuestMonitorState): boolean {
  if (record.resetOrderedAt === undefined) return false
  return record.run.agentAnswered === true && observations.healthySince === undefined
}

/** `decideResetOrder` may still refuse the reset. */
export function isResetOffered(state: State, guest: GuestModel, { cluster, at }: ClusterModel): boolean {
  const key = `${cluster}/${guest.id}`
  const hang = findHang(state.alerts, key)
  return (
    hang !== undefined &&
    findHangBlocker(guest, hang) === undefined &&
    !isBootingAfterOrder(state.guestRecords[key], at)
  )
}
