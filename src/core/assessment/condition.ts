import { wasTurnedOff } from '../cluster/guest-runs.ts'
import { isSilenced, shouldRun } from '../cluster/guest-state.ts'
import { type GuestStop, isLoss } from '../cluster/guest-stops.ts'
import { findPowerTask } from '../cluster/guest-tasks.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { getNodeTimes, isStatusFromLastBoot, toWallMs } from '../cluster/node-times.ts'
import { measurePausesS } from '../state/features/guests.ts'
import { MINUTE_MS, skipStep } from '../time.ts'
import type { BootWait, GuestAssessment, GuestCause, GuestFacts } from './types.ts'
import { findStopWithoutQuorum } from './without-quorum.ts'

// This file finds out what a guest itself is doing, and why.

/** A guest that its owner has started gets this long to work. */
export const START_MS = 15 * MINUTE_MS
/** The alert about a stuck guest waits one more minute, and so fires just before its problem rings. */
const STUCK_AFTER_MS = 13.5 * MINUTE_MS
/** A guest that is first seen running long after its failure still gets this long to boot. */
const BOOT_GRACE_MS = 4 * MINUTE_MS
const EARLY_BOOT_MS = 5 * MINUTE_MS
/** No task puts a VM into one of these run states (QEMU, qapi/run-state.json). */
const FAULT_STATES = new Set(['io-error', 'internal-error', 'guest-panicked', 'watchdog'])

export type Standing = Pick<GuestAssessment, 'condition' | 'failedMs' | 'cause' | 'stop' | 'stoppedMs' | 'wait'>

export function findStanding(guest: GuestModel, facts: GuestFacts): Standing {
  const { model, evidence } = facts
  const { stop, stoppedMs, startedMs = 0 } = evidence.guestRuns?.[guest.id] ?? {}
  const stopped = stop && { stop, ...explainStop(guest, stop, facts) }
  if (isStopped(guest, facts)) return { condition: 'stopped', stoppedMs, ...stopped }
  const withoutQuorum = findStopWithoutQuorum(guest, facts)
  if (withoutQuorum !== undefined) return { condition: 'stopped', ...withoutQuorum }
  const wait = findWait(guest, facts)
  // Proxmox lists the guests of a dead node as running for a while, and again just after its boot.
  if (evidence.isNodeDead?.(guest.node, model)) return { condition: 'node-down', stoppedMs, wait, ...stopped }
  if (guest.running === undefined || isStatusFromLastBoot(guest, model))
    return { condition: 'unknown', stoppedMs, wait, ...stopped }
  if (guest.frozen !== undefined) return { condition: 'frozen', wait, ...explainFreeze(guest, facts) }
  // The record has yet to see this start, and to say whether a sign of life is owed.
  if (stoppedMs !== undefined) return { condition: 'booting', stoppedMs, ...stopped }
  const hang = evidence.findHang?.(guest.id)
  if (hang !== undefined && (hang.outageMs ?? Infinity) > startedMs - MINUTE_MS)
    return { condition: 'hung', cause: 'failure', failedMs: hang.outageMs, wait }
  if (hang !== undefined && wait === undefined) return followRestartedHang(startedMs, facts)
  if (wait === undefined) return { condition: 'working' }
  if (isStuck(wait, facts)) return { condition: 'stuck', cause: 'failure', failedMs: wait.sinceMs, wait }
  return { condition: 'booting', cause: wait.isRoutine ? 'person' : 'failure', failedMs: wait.sinceMs, wait }
}

/** The alert about a hang outlasts a stop and a start until the VM shows life, so the start may not have helped. */
function followRestartedHang(startedMs: number, { now }: GuestFacts): Standing {
  return { condition: now.wallMs - startedMs < START_MS ? 'booting' : 'hung', cause: 'failure', failedMs: startedMs }
}

function isStopped(guest: GuestModel, facts: GuestFacts): boolean {
  return guest.running === false || isStranded(guest, facts) || isStartedOnlyForBackup(guest, facts)
}

/**
 * Reports whether HA cannot move the guest away from a node that was left off. No alert about the node covers this,
 * because the node is expected to be away.
 */
export function isStranded({ node, ha }: GuestModel, { evidence }: GuestFacts): boolean {
  return (ha?.state === 'recovery' || ha?.state === 'freeze') && evidence.nodesLeftOff?.includes(node) === true
}

/** Proxmox starts the process of a stopped VM to read its disks, but does not let it boot. */
function isStartedOnlyForBackup({ id, type, running, frozen, lock }: GuestModel, { evidence }: GuestFacts): boolean {
  if (type !== 'qemu' || running !== true || lock !== 'backup') return false
  return frozen === 'prelaunch' || evidence.guestRuns?.[id]?.stoppedMs !== undefined
}

function explainStop(
  guest: GuestModel,
  stop: GuestStop,
  { model, evidence }: GuestFacts,
): Pick<Standing, 'cause' | 'failedMs'> {
  const { bootedS = 0 } = getNodeTimes(model, guest.node)
  const movedS = evidence.guestRuns?.[guest.id]?.moved?.atS ?? 0
  return {
    cause: findStopCause(guest, stop, Math.max(stop.atS, movedS) < bootedS),
    failedMs: toWallMs(model, guest.node, Math.max(stop.atS, bootedS)),
  }
}

function findStopCause(guest: GuestModel, stop: GuestStop, hasNodeBootedSince: boolean): GuestCause | undefined {
  if (isLoss(stop)) return 'failure'
  if (stop.cause === 'update') return 'plan'
  if (stop.cause === 'unknown' || stop.isDoubtful) return 'unexplained'
  if (stop.cause === 'ha') return undefined
  // A stop does not explain why a later boot has left the guest off, unless the guest was on another node then.
  return !hasNodeBootedSince || shouldRun(guest) === false ? 'person' : undefined
}

export const isFaultState = ({ frozen = '' }: GuestModel) => FAULT_STATES.has(frozen)

function explainFreeze(guest: GuestModel, facts: GuestFacts): Pick<Standing, 'cause' | 'failedMs' | 'stop'> {
  if (guest.frozen === 'suspended') return { cause: 'person' }
  const { model, evidence } = facts
  const run = evidence.guestRuns?.[guest.id]
  // The guest's record knows of a pause for longer than the cluster's task list.
  const task = run === undefined ? findPowerTask(model.tasks, guest.vmid) : run.task
  const isPause = guest.frozen === 'paused' && task?.kind === 'pause'
  const stop: GuestStop | undefined =
    run?.stop ?? (isPause ? { cause: 'person', atS: task.startS, user: task.user } : undefined)
  if (stop === undefined) return { cause: isFaultState(guest) ? 'failure' : 'unexplained' }
  return { stop, ...explainStop(guest, stop, facts) }
}

function findWait(guest: GuestModel, { evidence, model }: GuestFacts): BootWait | undefined {
  const run = evidence.guestRuns?.[guest.id]
  const wait = evidence.findSignWait?.(guest.id, run, model)
  if (wait === undefined || guest.running !== true || isSilenced(guest) || wasTurnedOff(run)) return undefined
  const startedMs = skipStep(run?.startedMs ?? 0, evidence.clockStep)
  return {
    signs: wait.kinds,
    sinceMs: Math.max(toWallMs(model, guest.node, wait.sinceS), startedMs + BOOT_GRACE_MS - STUCK_AFTER_MS),
    pausedMs: measurePausesS(wait, getNodeTimes(model, guest.node).nowS) * 1000,
    isPaused: guest.frozen === undefined && wait.pausedS !== undefined,
    isAsked: !wait.isInferred,
    isRoutine: wait.isRoutine,
    isEarly: guest.row.uptimeS * 1000 < EARLY_BOOT_MS,
  }
}

function isStuck({ isAsked, isPaused, sinceMs, pausedMs }: BootWait, { now }: GuestFacts): boolean {
  return isAsked && !isPaused && now.wallMs - sinceMs - pausedMs >= STUCK_AFTER_MS
}
