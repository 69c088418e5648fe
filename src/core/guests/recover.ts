import type { HoldTarget } from '../actions/hold-rules.ts'
import { listActiveHolds } from '../actions/holds.ts'
import { isManagedByHa } from '../cluster/guest-state.ts'
import { hasAnswer } from '../cluster/last-answers.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { describeInactiveStorage, findBlockingCephProblem } from '../cluster/storage-problems.ts'
import type { Hold } from '../codes.ts'
import { formatCount, formatDurationText, formatGuestName, formatShortList } from '../format.ts'
import {
  type GuestMonitorState,
  type GuestRecoveryPolicy,
  INITIAL_GUEST_MONITOR_STATE,
  type ResetEvidence,
} from '../state/features/guests.ts'
import { getRoundState } from '../state/initial.ts'
import type { State } from '../state/types.ts'
import { DAY_MS, elapsedMs, type Instant, MINUTE_MS } from '../time.ts'
import { hasPanicked, inactiveMs, isHalted, isHung, isPossiblyHung, isUnresponsive, mayNeedReset } from './activity.ts'
import {
  checkHaForStop,
  checkInterruption,
  checkPendingChanges,
  checkStorageForStop,
  type StopContext,
} from './frozen-process.ts'

const OPT_OUT_TAGS = ['no-recover', 'maintenance']
/** The time that a VM has to come back from an operator's reset before its owner is called again. */
export const ORDERED_BOOT_MS = 10 * MINUTE_MS

export type RecoveryContext = StopContext & {
  /** The tracking state of all VMs in the cluster, by ID. */
  readonly guestStates: ReadonlyMap<string, GuestMonitorState>
  readonly policy: GuestRecoveryPolicy
  readonly now: Instant
}

export type RecoveryDecision =
  | { readonly action: 'nothing'; readonly monitorState: GuestMonitorState }
  | { readonly action: 'hold'; readonly monitorState: GuestMonitorState; readonly hold: Hold }
  /** `monitorState` already includes this reset. The caller must store it before resetting the VM. */
  | { readonly action: 'reset'; readonly monitorState: GuestMonitorState }

export function isExcludedFromRecovery({ tags }: GuestModel): boolean {
  return tags.some((tag) => OPT_OUT_TAGS.includes(tag.toLowerCase()))
}

export function collectResetEvidence(context: RecoveryContext): ResetEvidence {
  const { guest, model, policy, now } = context
  const monitorState = context.guestStates.get(guest.id) ?? INITIAL_GUEST_MONITOR_STATE
  const needsStop = isUnresponsive(monitorState)
  const stallCause =
    findClusterResetBlocker(guest, model, monitorState.observations.sample?.lock) ??
    (needsStop ? checkStorageForStop(context) : undefined) ??
    findMultipleHungGuestsBlocker(context, policy.afterMs, inactiveMs)
  const blocker = needsStop
    ? (checkHaForStop(guest) ?? checkInterruption(monitorState) ?? checkPendingChanges(monitorState))
    : undefined
  return { monitorState, policy, isExcluded: isExcludedFromRecovery(guest), stallCause, blocker, now }
}

/** Decides whether to reset a VM. `globalHold` is the result of `findGlobalResetBlocker`. */
export function decideRecovery(evidence: ResetEvidence, globalHold: Hold | undefined): RecoveryDecision {
  const { monitorState: before, stallCause, policy, now } = evidence
  if (!mayNeedReset(before, now) || evidence.isExcluded) return { action: 'nothing', monitorState: before }
  const monitorState =
    stallCause === undefined
      ? before
      : { ...before, observations: { ...before.observations, inactivityExplainedAt: now } }
  if (!hasPanicked(monitorState) && !isHung(monitorState, policy, now)) return { action: 'nothing', monitorState }
  const hold = stallCause ?? evidence.blocker ?? findGuestResetBlocker(monitorState, evidence) ?? globalHold
  return hold === undefined
    ? { action: 'reset', monitorState: recordRecoveryReset(monitorState, now) }
    : { action: 'hold', monitorState, hold }
}

/**
 * Returns a reason not to reset a VM, such as a lock, a running task or a storage problem. Such conditions can make a
 * healthy VM appear hung, or keep it from booting after a reset. It accepts a last answer, which the final check does not.
 */
export function findClusterResetBlocker(guest: GuestModel, model: ClusterModel, lock = guest.lock): Hold | undefined {
  if (guest.lastAnswer?.hasQuorum === false)
    return { code: 'cluster-unknown', sentence: `${guest.node} has no quorum.` }
  if (!(model.trusted || guest.lastAnswer) || guest.running !== true || !hasAnswer(model, 'tasks')) {
    return {
      code: 'cluster-unknown',
      sentence: 'The VM’s current state and tasks are not known.',
    }
  }
  return findStallCause(guest, model, lock)
}

/** Returns what Proxmox or a storage is doing to a guest that could make it appear hung. */
export function findStallCause(guest: GuestModel, model: ClusterModel, lock = guest.lock): Hold | undefined {
  if (lock !== undefined) return { code: 'locked', sentence: `It is locked (${lock}).` }
  if (guest.task !== undefined) return { code: 'task', sentence: `A ${guest.task.type} task is running.` }
  if (isManagedByHa(guest) && guest.ha?.state !== 'started') {
    return { code: 'ha-busy', sentence: `Its HA state is ${guest.ha?.state ?? 'unknown'}.` }
  }
  const node = model.nodes.find(({ name }) => name === guest.node)
  if (node?.inMaintenance === true) return { code: 'maintenance', sentence: `${guest.node} is in maintenance.` }
  const storageProblem = findGuestStorageProblem(guest, model)
  return storageProblem === undefined ? undefined : { code: 'storage', sentence: storageProblem }
}

/** Describes a problem with the guest's storage, such as an inactive storage. Returns undefined if there is none. */
export function findGuestStorageProblem(guest: GuestModel, model: ClusterModel): string | undefined {
  const { ceph } = model
  const inactive = describeInactiveStorage(guest, model)
  if (inactive !== undefined) return inactive
  if (ceph?.value.checks.some((check) => check.startsWith('SLOW_OPS'))) return 'Ceph has slow operations.'
  return ceph === undefined ? undefined : findBlockingCephProblem(ceph.value)
}

/**
 * Blocks the reset of a VM if other VMs appear to be hung too, which suggests a storage problem. Another VM is
 * considered hung in any of these cases:
 * - Its state is `io-error` or `unresponsive`.
 * - It is inactive and has missed a guest agent ping.
 * - It has been inactive for about as long as the VM to be reset, or longer.
 */
export function findMultipleHungGuestsBlocker(
  { guest, model, guestStates, now }: Omit<RecoveryContext, 'policy'>,
  afterMs: number,
  measureInactiveMs: typeof inactiveMs,
): Hold | undefined {
  const guestInactiveMs = Math.max(
    afterMs,
    measureInactiveMs(guestStates.get(guest.id) ?? INITIAL_GUEST_MONITOR_STATE, now),
  )
  const otherHungGuests = model.guests.filter(({ id, running }) => {
    const monitorState = guestStates.get(id)
    if (id === guest.id || running !== true || monitorState === undefined) return false
    const { sample, misses = 0 } = monitorState.observations
    if (sample?.state === 'io-error' || sample?.state === 'unresponsive') return true
    return (
      isPossiblyHung(monitorState, now) &&
      (misses > 0 || measureInactiveMs(monitorState, now) >= guestInactiveMs - afterMs / 4)
    )
  })
  if (otherHungGuests.length === 0) return undefined
  return {
    code: 'several-hang',
    sentence: `${formatShortList(otherHungGuests.map(formatGuestName), 3)} also stopped responding, which suggests a storage problem.`,
  }
}

function findGuestResetBlocker(monitorState: GuestMonitorState, { policy, now }: ResetEvidence): Hold | undefined {
  const { record, observations } = monitorState
  const isWithin = (at: Instant | undefined, ms: number) => at !== undefined && elapsedMs(at, now) < ms
  if (observations.areProbesDown !== true && !hasPanicked(monitorState)) {
    const sentence =
      'The hang cannot be confirmed: the VM has never responded to a network probe, or the probes are not working.'
    return { code: 'probes-unknown', sentence }
  }
  if (record.outageResets >= policy.maxResetsPerOutage) {
    return { code: 'outage-budget', sentence: `${formatCount(record.outageResets, 'reset')} did not help.` }
  }
  const recentResets = record.resets.filter((at) => isWithin(at, DAY_MS)).length
  if (recentResets >= policy.maxResetsPerDay) {
    return { code: 'daily-budget', sentence: `It was reset ${formatCount(recentResets, 'time')} in the last 24 hours.` }
  }
  const wasReset = [record.resets.at(-1), record.last?.at].some((at) => isWithin(at, policy.bootGraceMs))
  if (wasReset || (observations.sample?.uptimeS ?? 0) * 1000 < policy.bootGraceMs) {
    return {
      code: 'boot-grace',
      sentence: `It was started or reset less than ${formatDurationText(policy.bootGraceMs)} ago.`,
    }
  }
  if (isUnresponsive(monitorState) && isWithin(observations.silentSince ?? now, policy.afterMs)) {
    // A VM that is still sending may never fall silent, so its owner cannot wait for that.
    const code = isWithin(observations.silentSince ?? now, MINUTE_MS) ? 'alive' : 'settling'
    return { code, sentence: `It has used the network within the last ${formatDurationText(policy.afterMs)}.` }
  }
  if (!isWithin(observations.inactivityExplainedAt, policy.afterMs)) return undefined
  return {
    code: 'settling',
    sentence: `A condition that may have stalled the VM has just cleared, so the VM is being given ${formatDurationText(policy.afterMs)} to recover.`,
  }
}

function recordRecoveryReset(monitorState: GuestMonitorState, now: Instant): GuestMonitorState {
  const { record, observations } = recordReset(monitorState, now)
  return { record: { ...record, outageResets: record.outageResets + 1, resetOrderedAt: undefined }, observations }
}

export function recordReset(monitorState: GuestMonitorState, now: Instant): GuestMonitorState {
  const { record, observations } = monitorState
  const run = isHalted(monitorState) ? { ...record.run, needsResume: true } : record.run
  const resets = [...record.resets.filter((at) => elapsedMs(at, now) < DAY_MS), now]
  // A stop takes over a minute, in which the process is still frozen.
  const clocks = isUnresponsive(monitorState) ? { silentSince: now, reportDeferredAt: now } : { inactiveSince: now }
  return {
    record: { ...record, run, resets },
    observations: { ...observations, ...clocks, misses: 0, areProbesDown: false, agentLostAt: undefined },
  }
}

/**
 * Reports whether to resume a VM that the watchdog has reset after a panic. QEMU leaves a VM that was not running in
 * `prelaunch` after a reset (`main_loop_should_exit` in system/runstate.c), and Proxmox's `vm_reset` sends no `cont`.
 * The attempts end with the boot grace period. Those after an operator's order need no consent.
 */
export function shouldResume(
  guest: GuestModel,
  { record, observations: { sample } }: GuestMonitorState,
  policy: GuestRecoveryPolicy | undefined,
  now: Instant,
): boolean {
  const resetAt = record.resets.at(-1)
  if (record.run.needsResume !== true || resetAt === undefined) return false
  if (sample?.state !== 'prelaunch' || sample.lock !== undefined) return false
  if (record.resetOrderedAt !== undefined) return elapsedMs(resetAt, now) < ORDERED_BOOT_MS
  return policy !== undefined && !isExcludedFromRecovery(guest) && elapsedMs(resetAt, now) < policy.bootGraceMs
}

/**
 * Reports whether a VM was reset within the last day. The record of such a VM must be kept even if Proxmox no longer
 * lists the VM, because those resets count towards its daily limit.
 */
export function wasResetInLastDay({ record }: GuestMonitorState, now: Instant): boolean {
  return record.resets.some((at) => elapsedMs(at, now) < DAY_MS)
}

/**
 * Returns the reason why a hung VM must not be reset, for example because proxmox-watchdog has lost its network
 * connection. Dry-run mode is reported only if nothing else blocks the reset.
 */
export function findGlobalResetBlocker(state: State, target: HoldTarget, now: Instant): Hold | undefined {
  const [hold] = listActiveHolds(state, 'guest-recovery', target, now)
  if (hold !== undefined && hold.code !== 'dry-run') return hold
  const hostName = target.guestHost
  if (state.policy.hosts.some(({ name, levels }) => name === hostName && levels.length > 0)) {
    return {
      code: 'has-power-device',
      sentence: `This VM is also configured as host ${hostName}, so it will be recovered through that host’s power device.`,
    }
  }
  if (getRoundState(state).referencesAnswer === false) {
    return {
      code: 'self-isolated',
      sentence: 'None of the reference targets is reachable, so the problem may be the watchdog’s own network.',
    }
  }
  return hold
}
