import type { HoldTarget } from '../actions/hold-rules.ts'
import { listActiveHolds } from '../actions/holds.ts'
import type { AlertFacts } from '../alert-catalog/built-in-types.ts'
import { toRecordKey } from '../alert-catalog/names.ts'
import { isLockInUse } from '../cluster/guest-locks.ts'
import { isSilenced } from '../cluster/guest-state.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { describeInactiveStorage } from '../cluster/storage-problems.ts'
import type { Hold } from '../codes.ts'
import { formatDurationText } from '../format.ts'
import type { GuestMonitorState, GuestRecoveryPolicy } from '../state/features/guests.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../time.ts'
import { isHalted, isHung, stalledMs } from './activity.ts'
import { findClusterResetBlocker, isExcludedFromRecovery } from './recover.ts'

// This file decides when to report a hung VM for which no reset is due. It never permits an action.

/** Sampling and delivery take up to two minutes more, so the owner is notified within six. */
export const REPORT_AFTER_MS = 4 * MINUTE_MS
/** A reset that is due within this time reports the hang soon enough. */
const PROMPT_RESET_MS = 5 * MINUTE_MS
/** How long a VM is given to continue after the end of whatever explained its stall. */
const SETTLING_MS = 2 * MINUTE_MS

/**
 * Returns the reason why a hang of this VM is reported without a decision about its reset. Returns undefined if the VM
 * is silenced, or if that decision comes soon enough.
 */
export function findReportOnlyReason(guest: GuestModel, policy: GuestRecoveryPolicy | undefined): Hold | undefined {
  if (isSilenced(guest)) return undefined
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
  if (isLockInUse(guest, model, lock)) return true
  // A node's backup job can run for hours, and locks the one VM that it is working on.
  const task = guest.task?.type === 'vzdump' && guest.task.id === '' ? undefined : guest.task
  const blocker = findClusterResetBlocker({ ...guest, task, lock: undefined }, model)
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

/** Judges the VM at the time of its last sample, so that a node that stops responding does not make it look hung. */
export function shouldReportHang(monitor: GuestMonitorState): boolean {
  const { sampledAt, reportDeferredAt } = monitor.observations
  if (sampledAt === undefined) return false
  if (reportDeferredAt !== undefined && elapsedMs(reportDeferredAt, sampledAt) < SETTLING_MS) return false
  return isHung(monitor, { afterMs: REPORT_AFTER_MS }, sampledAt) && stalledMs(monitor, sampledAt) >= REPORT_AFTER_MS
}

/** `key` has the form `CLUSTER/qemu/100`. */
export function findHang(alerts: State['alerts'], key: string): AlertFacts | undefined {
  const { holds, facts = {} } = alerts[toRecordKey('ProxmoxGuestHung', key)]?.raised ?? {}
  return holds ? facts : undefined
}

export const isReportedHung = (alerts: State['alerts'], key: string) => findHang(alerts, key) !== undefined

/** Says how the owner can reset a hung VM. It leaves the button out if `blocker` would refuse that. */
export function adviseOnReset(
  guest: GuestModel,
  model: ClusterModel,
  monitor: GuestMonitorState,
  blocker = findClusterResetBlocker(guest, model),
): string {
  const { vmid, node, lock } = guest
  const button = blocker === undefined ? 'close any console and press “Reset VM” in the watchdog’s web UI, or ' : ''
  const unlock = lock === undefined || isLockInUse(guest, model) ? '' : `qm unlock ${vmid} && `
  const resume = isHalted(monitor) ? ` && qm resume ${vmid}` : ''
  return `If it stays hung, ${button}run \`${unlock}qm reset ${vmid}${resume}\` on ${node}.`
}
