import type { HoldTarget } from '../actions/hold-rules.ts'
import { listActiveHolds } from '../actions/holds.ts'
import type { AlertFacts } from '../alert-catalog/built-in-types.ts'
import { toRecordKey } from '../alert-catalog/names.ts'
import { findExplainingTask } from '../assessment/assess.ts'
import type { GuestAssessment } from '../assessment/types.ts'
import { formatUnlockCommand, hasLeftoverLock, isLockInUse } from '../cluster/guest-locks.ts'
import { shouldRun } from '../cluster/guest-state.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { describeInactiveStorage } from '../cluster/storage-problems.ts'
import type { Hold } from '../codes.ts'
import { formatDurationText } from '../format.ts'
import type { GuestApplications } from '../state/features/applications.ts'
import type { GuestMonitorState, GuestRecoveryPolicy } from '../state/features/guests.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../time.ts'
import { action, type Words, words } from '../words.ts'
import { hasMissedPings, isHalted, isSuspect, isUnresponsive, stalledMs } from './activity.ts'
import { hasAnsweredInThisRun, listConfirmed, listWatched } from './applications/health.ts'
import { checkHaForStop } from './frozen-process.ts'
import { listApplicationSigns } from './life-signs.ts'
import { findClusterResetBlocker, findStallCause, isExcludedFromRecovery } from './recover.ts'

// This file decides when to report a hung VM for which no reset is due. It never permits an action.

/** Sampling and delivery take up to two minutes more, so the owner is notified within six. */
export const REPORT_AFTER_MS = 4 * MINUTE_MS
/** A reset that is due within this time reports the hang soon enough. */
const PROMPT_RESET_MS = 5 * MINUTE_MS
/** A boot can wait for a long time without any activity. This report still comes before its applications are down. */
const QUIET_BOOT_MS = 13 * MINUTE_MS
/** How long a VM is given to continue after the end of whatever explained its stall. */
const SETTLING_MS = 2 * MINUTE_MS

/**
 * Returns the reason why a hang of this VM is reported without a decision about its reset. Returns undefined if
 * that decision comes soon enough.
 */
export function findReportOnlyReason(guest: GuestModel, policy: GuestRecoveryPolicy | undefined): Hold | undefined {
  if (policy === undefined) return { code: 'recover-off', sentence: 'It will not be reset automatically.' }
  if (isExcludedFromRecovery(guest))
    return { code: 'excluded', sentence: 'It will not be reset, because a tag excludes it.' }
  if (policy.afterMs <= PROMPT_RESET_MS) return undefined
  return {
    code: 'waiting',
    sentence: `It will not be reset until it has hung for ${formatDurationText(policy.afterMs)}.`,
  }
}

/** Reports whether Proxmox is working on the VM, or whether its node or storage has a failure with an alert of its own. */
export function isStallExplainedByCluster(guest: GuestModel, model: ClusterModel, lock: string | undefined): boolean {
  if (isLockInUse(guest, model, lock) || findExplainingTask(guest, model) !== undefined) return true
  // A lost quorum stalls no VM.
  const findBlocker = guest.lastAnswer?.hasQuorum === false ? findStallCause : findClusterResetBlocker
  const blocker = findBlocker({ ...guest, task: undefined, lock: undefined }, model)
  // A slow Ceph raises only a warning, which does not say that VMs have stopped working.
  return blocker?.code === 'storage' ? describeInactiveStorage(guest, model) !== undefined : blocker !== undefined
}

/**
 * Reports whether maintenance, an update, patching or a power failure affects the VM, or whether it is already reported
 * as a host. A pause and dry-run mode hold back only actions.
 */
export function isStallExplainedBySite(state: State, target: HoldTarget, now: Instant): boolean {
  if (target.guestHost !== undefined) return true
  return listActiveHolds(state, 'guest-recovery', target, now, ['maintenance', 'work', 'battery']).length > 0
}

/** Returns for how long a VM has shown no sign of life. */
export function measureHangMs(monitor: GuestMonitorState, now: Instant): number {
  const { unresponsiveSince } = monitor.observations
  return unresponsiveSince === undefined ? stalledMs(monitor, now) : elapsedMs(unresponsiveSince, now)
}

/** Reports whether a VM has stopped responding, and will be reported as hung if that goes on for a few more minutes. */
export function isHangSuspected(monitor: GuestMonitorState, now: Instant): boolean {
  const isSilent = isUnresponsive(monitor) || (isSuspect(monitor, now) && (monitor.observations.misses ?? 0) > 0)
  return isSilent && measureHangMs(monitor, now) < REPORT_AFTER_MS + MINUTE_MS
}

/** Judges the VM at the time of its last sample, so that a node that stops responding does not make it look hung. */
function hasHungLongEnough(monitor: GuestMonitorState): boolean {
  const { sampledAt, reportDeferredAt } = monitor.observations
  if (sampledAt === undefined || measureHangMs(monitor, sampledAt) < REPORT_AFTER_MS) return false
  return reportDeferredAt === undefined || elapsedMs(reportDeferredAt, sampledAt) >= SETTLING_MS
}

/** Only its packets can show that a VM with neither an agent nor an application works although its monitor is silent. */
function hasOtherSign(guest: GuestModel, monitor: GuestMonitorState, applications: GuestApplications): boolean {
  if (guest.agent === true || listWatched(applications).length > 0)
    return listApplicationSigns(applications, REPORT_AFTER_MS).length > 0
  const { sampledAt = applications.now, silentSince = sampledAt } = monitor.observations
  return elapsedMs(silentSince, sampledAt) < REPORT_AFTER_MS
}

/** Returns the kind of hang to report now, if any. A VM that owes a sign of life after a failure is reported as stuck. */
export function findReportableHang(
  guest: GuestModel,
  monitor: GuestMonitorState,
  applications: GuestApplications,
  { wait }: GuestAssessment,
): 'usual' | 'of-process' | 'in-boot' | undefined {
  if (!hasHungLongEnough(monitor)) return undefined
  if (isUnresponsive(monitor)) return hasOtherSign(guest, monitor, applications) ? undefined : 'of-process'
  if (!hasMissedPings(monitor)) return undefined
  if (monitor.record.run.agentAnswered) return 'usual'
  // A sign of life during a wait may be newer than the last sample.
  const { hangEndedAt } = monitor.observations
  if (hangEndedAt !== undefined && elapsedMs(hangEndedAt, applications.now) < REPORT_AFTER_MS) return undefined
  if (wait !== undefined) return monitor.record.signs?.owesApplication ? 'in-boot' : undefined
  // A VM that nobody depends on may wait at an installer or a prompt for as long as its owner likes.
  if (shouldRun(guest) === false && listConfirmed(applications).length === 0) return undefined
  const hasBooted = listWatched(applications).some(({ id }) => hasAnsweredInThisRun(applications, id))
  return hasBooted || applications.uptimeMs >= QUIET_BOOT_MS ? 'in-boot' : undefined
}

/** `key` has the form `CLUSTER/qemu/100`. */
export function findHang(alerts: State['alerts'], key: string): AlertFacts | undefined {
  const { holds, facts = {} } = alerts[toRecordKey('ProxmoxGuestHung', key)]?.raised ?? {}
  return holds ? facts : undefined
}

export const isReportedHung = (alerts: State['alerts'], key: string) => findHang(alerts, key) !== undefined

/** Returns the reason why not even an operator may have a VM reset that is reported as hung. */
export function findHangBlocker(guest: GuestModel, { hang }: AlertFacts): Hold | undefined {
  if (hang === 'of-process') return checkHaForStop(guest)
  const sentence = 'Its agent has not responded since it was started, so it may be waiting at its console.'
  return hang === 'in-boot' ? { code: 'wrong-state', sentence } : undefined
}

const PRESS_RESET = action({
  order: 'reset',
  text: 'press “Reset VM” in the watchdog’s web UI',
  lead: 'press',
  onPage: 'press “Reset VM” here',
})

/** Says how the owner can reset a hung VM. It leaves the button out if `blocker` would refuse that. */
export function adviseOnReset(
  guest: GuestModel,
  model: ClusterModel,
  monitor: GuestMonitorState,
  blocker = findClusterResetBlocker(guest, model),
): Words {
  const { vmid, node } = guest
  const button = blocker === undefined ? words`close any console and ${PRESS_RESET}, or ` : ''
  const unlock = hasLeftoverLock(guest, model) ? `${formatUnlockCommand(guest)} && ` : ''
  return words`If it stays hung, ${button}run \`${unlock}${formatResetCommands(vmid, monitor)}\` on ${node}.`
}

function formatResetCommands(vmid: number, monitor: GuestMonitorState): string {
  // For an HA guest, `qm stop` only queues a request, which would override a start that follows at once. It fails at the
  // lock while the watchdog is stopping the VM, but still counts as the owner's stop, so the start has to follow anyway.
  if (isUnresponsive(monitor)) return `qm stop ${vmid}; qm wait ${vmid} && qm start ${vmid}`
  return isHalted(monitor) ? `qm reset ${vmid} && qm resume ${vmid}` : `qm reset ${vmid}`
}
