import { GUEST_STOPPED_ALERTS } from '../alert-catalog/guest-conditions.ts'
import { activeUpdateRun, currentHost } from '../queries/active-update.ts'
import { isReportedDown } from '../queries/guest-reports.ts'
import { isGuestPending } from '../queries/plan-progress.ts'
import { activePowerOutage, mayHaveHadMains } from '../queries/supply.ts'
import type { RebootCause } from '../reboots/types.ts'
import { LOSS_CAUSES, type LossCause } from '../state/features/guest-repairs.ts'
import { addMs, elapsedMs, type Instant, MINUTE_S } from '../time.ts'
import { isContainerCrash } from './container-crashes.ts'
import { isManagedByHa, shouldRun } from './guest-state.ts'
import {
  findFailedStart,
  findPowerTask,
  listBackupsAt,
  listBootTimes,
  listBulkStops,
  type PowerTask,
  wasCancelled,
} from './guest-tasks.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import { getNodeTimes, STATUS_EXPIRY_S } from './node-times.ts'
import { findResetStop } from './reset-stops.ts'
import { findStopRequest } from './stop-requests.ts'
import type { GuestHistory, GuestStop, StopEvidence } from './stop-types.ts'
import { describeFullStorage, findMissingStorage } from './storage-problems.ts'
import { getTaskBootS, isRunning, isTaskSuccessful } from './tasks.ts'
import type { Task } from './types.ts'

// This file works out who or what has stopped a guest. Its times are in seconds on the clock of the guest's node.

export type { GuestHistory, GuestStop, StopEvidence }

/** Two readings of the same event differ by less than this. */
export const SAME_EVENT_S = 20
/** A change shows in the list of guests, the list of tasks and the journal within this time. */
const POLL_DELAY_S = MINUTE_S
/** systemd forces a shutdown that hangs after half an hour. A guest that powers off much later does so for its owner. */
export const REBOOT_WANTED_S = 45 * MINUTE_S
/** A guest that stops without a task for less than this may only be rebooting. */
export const MISSED_AFTER_S = 3 * MINUTE_S
const NODE_SHUTDOWN_S = 15 * MINUTE_S
const CLEAN_REBOOTS: readonly RebootCause[] = ['clean-reboot', 'clean-shutdown', 'update']
/** The errors of `activate_storage` and of the NFS, CIFS and RBD plugins (pve-storage). */
const STORAGE_ERROR = /storage '[^']*' is not online|(?:unable to|could not) activate storage|mount error|rados_connect/

export function isLoss(stop: GuestStop | undefined): stop is GuestStop & { readonly cause: LossCause } {
  return LOSS_CAUSES.some((cause) => cause === stop?.cause)
}

/** Explains why a guest is stopped or paused. */
export function explainStop(guest: GuestModel, history: GuestHistory, evidence: StopEvidence): GuestStop {
  const before = history.stop
  const found = findCause(guest, history, evidence)
  const isSame = found.cause === before?.cause && Math.abs(found.atS - before.atS) < SAME_EVENT_S
  const stop = isSame && found.isKeptOff === before.isKeptOff && found.nextBootS === before.nextBootS ? before : found
  const hasTask = stop.user !== undefined || stop.cause === 'node-stop'
  if (hasTask && !stop.isDoubtful && mayBeUnintended(guest, stop, !isSame, evidence.tasks))
    return { ...stop, isDoubtful: true }
  const failure = findFailure(guest, history, stop, evidence) ?? stop.failure
  if (!isLoss(stop) && stop.cause !== 'ha') return failure === stop.failure ? stop : { ...stop, failure }
  const { model } = evidence
  const hasStorageFault = (findMissingStorage(guest, model) ?? describeFullStorage(guest, model)) !== undefined
  // A fault that begins after HA has given up cannot be the reason why it did.
  const isTooLate = isSame && stop.cause === 'ha-error'
  const hadStorageFault =
    before?.hadStorageFault || (hasStorageFault && !isTooLate) || STORAGE_ERROR.test(failure?.error ?? '') || undefined
  const isUnchanged = failure === stop.failure && hadStorageFault === stop.hadStorageFault
  return isUnchanged ? stop : { ...stop, failure, hadStorageFault }
}

/**
 * Returns the time of the failure that ended the previous run of a running guest, unless `history` is of the current
 * run. Proxmox and HA can start a guest before it is ever seen stopped. The time without a node or without power is left out.
 */
export function findFailureS(guest: GuestModel, history: GuestHistory, evidence: StopEvidence): number | undefined {
  const { model, oomKills } = evidence
  const { stop, seenS, backupStopS } = history
  // The restart for a dead application has its own deadline, and a paused VM does not boot.
  if (seenS === undefined || stop?.cause === 'restart' || stop?.isKeptOff || guest.frozen !== undefined)
    return undefined
  const { nowS, bootedS = 0 } = getNodeTimes(model, guest.node)
  if (wasStoppedForPower(guest, history, evidence)) return nowS
  if (isLoss(stop)) return Math.max(stop.atS, bootedS)
  if (stop?.cause === 'person' || stop?.cause === 'update') return undefined
  // The owner must not get an all-clear for a boot that sticks, nor miss the failure because a task had kept it quiet.
  const isMissed = stop !== undefined && shouldRun(guest) === true && nowS - stop.atS >= MISSED_AFTER_S
  if (stop?.cause === 'unknown' && (isMissed || isReportedStopped(guest, evidence))) return nowS
  // A backup in stop mode starts its container again without a task.
  const task = backupStopS === undefined ? undefined : findPowerTask(evidence.tasks, guest.vmid)
  if (task?.kind === 'start' && task.startS > (backupStopS ?? 0)) return nowS
  if (history.node !== guest.node) return hasNodeFailed(history.node, seenS, evidence) ? nowS : undefined
  if (seenS < bootedS) {
    const known: GuestStop = stop ?? { cause: 'unknown', atS: nowS }
    const wasOffBeforeBoot = known.cause === 'unknown' && known.atS < bootedS
    return !wasOffBeforeBoot && isLoss(explainBoot(guest, seenS, known, evidence)) ? bootedS : undefined
  }
  // A container can survive the kill of one of its processes.
  const kill = oomKills.findLast((each) => each.guest === guest.id)
  if (kill === undefined || guest.row.uptimeS > STATUS_EXPIRY_S) return undefined
  const killedS = toNodeTimeS(model, guest.node, kill.at)
  return nowS - guest.row.uptimeS > killedS - SAME_EVENT_S && killedS > seenS - STATUS_EXPIRY_S ? killedS : undefined
}

export function wasStoppedForPower({ id }: GuestModel, history: GuestHistory, { state, model }: StopEvidence): boolean {
  const progress = activePowerOutage(state)?.guests[`${model.cluster}/${id}`]
  return (
    history.stop?.cause === 'power-failure' || (history.stoppedMs !== undefined && progress?.stopAskedAt !== undefined)
  )
}

/** Returns the present time if a running guest has just come out of a stop that is owed an all-clear. */
export function findReportedStopEndS(
  guest: GuestModel,
  { stop, stoppedMs }: GuestHistory,
  evidence: StopEvidence,
): number | undefined {
  // The restart for a dead application has its own deadline.
  if (stoppedMs === undefined || stop?.cause === 'restart' || !isReportedStopped(guest, evidence)) return undefined
  return getNodeTimes(evidence.model, guest.node).nowS
}

function isReportedStopped({ id }: GuestModel, { state, model }: StopEvidence): boolean {
  return isReportedDown(state, `${model.cluster}/${id}`, GUEST_STOPPED_ALERTS)
}

/** Reports whether a node has gone down since `aliveS` without stopping its guests. */
function hasNodeFailed(node: string, aliveS: number, { model, tasks }: StopEvidence): boolean {
  const isOnline = model.nodes.some(({ name, online }) => name === node && online)
  const { bootedS = 0 } = getNodeTimes(model, node)
  return (!isOnline || bootedS > aliveS) && listBulkStops(tasks, node).every(({ startS }) => startS < aliveS)
}

/**
 * A backup in stop mode shuts its guest down as root@pam, and can fail to start it again. So can a person's restart. A job
 * locks each guest for its turn, so a stop that is first seen without that lock is not the job's.
 */
function mayBeUnintended(guest: GuestModel, { user, atS }: GuestStop, isNew: boolean, tasks: readonly Task[]): boolean {
  const hasFailedToStart = (findFailedStart(tasks, guest.vmid)?.startS ?? 0) > atS
  const backups = user === 'root@pam' ? listBackupsAt(guest, atS, tasks) : []
  // A job that has failed may have had its turn at the guest while no watchdog was looking.
  const mayBeItsTurn = (task: Task) => task.id !== '' || (isNew && (guest.lock === 'backup' || hasFailed(task)))
  return hasFailedToStart || backups.some(mayBeItsTurn)
}

const hasFailed = (task: Task) => !isRunning(task) && !isTaskSuccessful(task)

function findFailure(
  { vmid }: GuestModel,
  { seenS = 0, stop }: GuestHistory,
  current: GuestStop,
  { tasks, taskErrors }: StopEvidence,
) {
  const task = findFailedStart(tasks, vmid)
  if (task === undefined || task.startS < seenS || !explainsStayingOff(task, current)) return undefined
  const known = stop?.failure?.upid === task.upid ? stop.failure : undefined
  const error = taskErrors?.get(task.upid) ?? known?.error ?? task.status ?? ''
  return error === known?.error ? known : { upid: task.upid, error }
}

/** Reports whether a failed start came after the stop. A stop without a task is dated by the poll that showed it. */
function explainsStayingOff(task: Task, stop: GuestStop): boolean {
  if (isLoss(stop) || stop.cause === 'ha') return true
  const stoppedS = stop.atS - (stop.cause === 'unknown' ? POLL_DELAY_S : 0)
  return !wasCancelled(task) && (task.endS ?? 0) >= stoppedS
}

function findCause(guest: GuestModel, history: GuestHistory, evidence: StopEvidence): GuestStop {
  const { stop, task } = history
  const { nowS, bootedS } = getNodeTimes(evidence.model, guest.node)
  const lasting = (cause: GuestStop['cause']): GuestStop => (stop?.cause === cause ? stop : { cause, atS: nowS })
  if (guest.frozen === 'io-error') return lasting('io-error')
  if (isManagedByHa(guest)) return lasting(findHaCause(guest, stop, evidence))
  if (activePowerOutage(evidence.state)?.guests[`${evidence.model.cluster}/${guest.id}`]?.isUnwanted) {
    // The latest task can be the plan's own, which came second.
    const { user, startS = nowS } = findStopRequest(guest, evidence.model) ?? task ?? {}
    return stop?.isKeptOff ? stop : { cause: 'person', atS: startS, user, isKeptOff: true }
  }
  const hasMissedStart = evidence.missedGuestIds.has(guest.id)
  const keptOff = hasMissedStart ? undefined : findKeptOff(history)
  if (keptOff !== undefined) return keptOff
  const feature = findStoppingFeature(guest, evidence)
  if (feature !== undefined) return { cause: feature, atS: Math.max(lasting(feature).atS, task?.startS ?? 0) }
  if (hasMissedStart && bootedS !== undefined) return { cause: 'boot-start', atS: bootedS }
  if (stop?.cause === 'io-error') {
    const kill = findKillWhileFrozen(guest, history, evidence)
    if (kill !== undefined) return kill
    if (mayHaveStoppedWithNode(history, evidence.model)) return stop
  }
  const request = evidence.state.guestRecords[`${evidence.model.cluster}/${guest.id}`]?.stopRequest
  const reset = findResetStop(guest, history, request, evidence.tasks)
  if (reset !== undefined) return reset
  if (task !== undefined && task.kind !== 'start' && !isAccountedFor(task, stop)) {
    return task.kind === 'stop'
      ? { cause: 'person', atS: task.startS, user: task.user }
      : explainNodeStop(guest, task.startS, evidence)
  }
  // A crash is a stop without a task, which the journal or a boot can still explain otherwise.
  const unexplained: GuestStop | undefined = stop?.cause === 'crash' ? { cause: 'unknown', atS: stop.atS } : stop
  const found = findCauseWithoutTask(guest, { ...history, stop: unexplained }, evidence)
  const hasCrashed = found.cause === 'unknown' && isContainerCrash(guest, history, found, evidence)
  return hasCrashed ? { cause: 'crash', atS: found.atS } : found
}

function findKillWhileFrozen(guest: GuestModel, history: GuestHistory, evidence: StopEvidence): GuestStop | undefined {
  const { model } = evidence
  const { seenS, task, stoppedMs = model.at.wallMs } = history
  if (seenS === undefined || task !== undefined) return undefined
  const stoppedS = getNodeTimes(model, guest.node).nowS - (model.at.wallMs - stoppedMs) / 1000
  return findKill(guest, seenS, stoppedS, evidence)
}

function findKill(guest: GuestModel, aliveS: number, stoppedS: number, evidence: StopEvidence): GuestStop | undefined {
  const killedS = evidence.oomKills
    .filter((kill) => kill.guest === guest.id)
    .map(({ at }) => toNodeTimeS(evidence.model, guest.node, at))
    .find((atS) => atS > aliveS && Math.abs(atS - stoppedS) < POLL_DELAY_S)
  return killedS === undefined ? undefined : { cause: 'oom', atS: killedS }
}

function mayHaveStoppedWithNode({ node, task, stoppedMs = Infinity }: GuestHistory, model: ClusterModel): boolean {
  if (task === undefined) return model.at.wallMs - stoppedMs < POLL_DELAY_S * 1000
  const { nowS, bootedS = 0 } = getNodeTimes(model, node)
  return task.kind === 'node-stop' && (bootedS > task.startS || nowS - task.startS < NODE_SHUTDOWN_S)
}

function findKeptOff({ stop, task }: GuestHistory): GuestStop | undefined {
  if (task?.kind !== 'pause' && task?.kind !== 'cancel')
    return stop?.isKeptOff && task?.kind !== 'start' ? stop : undefined
  if (stop?.cause === 'boot-start' && task.startS < stop.atS) return undefined
  // A cancelled task names the user who began it, and not the one who cancelled it.
  return { cause: 'person', atS: task.startS, user: task.kind === 'pause' ? task.user : undefined, isKeptOff: true }
}

function findHaCause({ id, ha }: GuestModel, stop: GuestStop | undefined, evidence: StopEvidence): GuestStop['cause'] {
  const repair = evidence.state.guestRepairs[`${evidence.model.cluster}/${id}`]
  if (repair?.mustEnable) return 'ha-error'
  if ((ha?.requestState ?? 'started') !== 'started') return 'person'
  return ha?.state === 'error' || stop?.cause === 'ha-error' ? 'ha-error' : 'ha'
}

/** Returns the feature that has stopped the guest, and has yet to start it again. */
function findStoppingFeature({ id }: GuestModel, { state, model }: StopEvidence) {
  const progress = activePowerOutage(state)?.guests[`${model.cluster}/${id}`]
  if (progress?.stopAskedAt !== undefined && isGuestPending(progress)) return 'power-failure'
  const run = activeUpdateRun(state)
  const host = run && currentHost(run)
  const move = host?.cluster === model.cluster ? host.guests.find(({ guest }) => guest === id) : undefined
  return move?.step === 'leaving' || move?.step === 'away' ? 'update' : undefined
}

/** Reports whether a stop task was the watchdog's own, or came before a boot that should have started the guest. */
function isAccountedFor({ startS }: PowerTask, stop: GuestStop | undefined): boolean {
  const outranksTask = stop?.cause === 'power-failure' || stop?.cause === 'update' || stop?.cause === 'boot-start'
  return outranksTask && startS <= stop.atS + SAME_EVENT_S
}

function findCauseWithoutTask(guest: GuestModel, history: GuestHistory, evidence: StopEvidence): GuestStop {
  const { seenS, task, stop } = history
  const { nowS, bootedS = 0 } = getNodeTimes(evidence.model, guest.node)
  const startedS = task?.kind === 'start' ? (task.endS ?? task.startS) : undefined
  const hasRunSince = startedS !== undefined && stop !== undefined && startedS > stop.atS
  // A paused VM and a guest that HA has let go of need a new explanation.
  const isOutdated = hasRunSince || stop?.cause === 'io-error' || stop?.cause === 'ha' || stop?.cause === 'ha-error'
  const current: GuestStop = stop === undefined || isOutdated ? { cause: 'unknown', atS: nowS } : stop
  if (current.cause === 'boot-start' && guest.onboot === false) return { cause: 'person', atS: nowS }
  if (current.cause === 'node-stop' && current.nextBootS === undefined)
    return explainNodeStop(guest, current.atS, evidence)
  if (seenS === undefined || history.node !== guest.node) return current
  const aliveS = startedS ?? seenS
  if (current.cause === 'node-stop') return explainBoot(guest, aliveS, current, evidence)
  if (current.cause !== 'unknown' && current.cause !== 'node-failure') return current
  // A further boot gives a loss a new date, and thereby new attempts.
  if (current.cause === 'node-failure' && bootedS > current.atS + SAME_EVENT_S)
    return { cause: 'node-failure', atS: bootedS, isCarriedOver: true }
  if (current.isCarriedOver) return current

  // A stop that seems to precede the last sign of life was dated by a clock that was wrong after the boot.
  const wasStoppedBeforeBoot =
    current.cause === 'unknown' && current.atS > aliveS - SAME_EVENT_S && current.atS < bootedS
  if (aliveS < bootedS && !wasStoppedBeforeBoot) return explainBoot(guest, aliveS, current, evidence)
  const kill = findKill(guest, aliveS, current.atS, evidence)
  if (kill !== undefined) return kill
  // Proxmox forgets a reboot that times out, so a guest that powers off later would stay off.
  const { rebootRequestedS = Infinity } =
    evidence.state.guestApplications[`${evidence.model.cluster}/${guest.id}`] ?? {}
  const isLateReboot = current.atS > rebootRequestedS - SAME_EVENT_S && current.atS < rebootRequestedS + REBOOT_WANTED_S
  if (isLateReboot && !hasRunSince) return { cause: 'restart', atS: current.atS }
  // A guest that has just been started is still listed as stopped.
  return hasRunSince && nowS - startedS < POLL_DELAY_S ? stop : current
}

/**
 * Explains the stop of a guest that was running before its node booted, and that has no stop task. Only the end of the
 * boot in which it ran counts. `known` has what was concluded from tasks that may no longer be listed.
 */
function explainBoot(guest: GuestModel, aliveS: number, known: GuestStop, evidence: StopEvidence): GuestStop {
  const { node } = guest
  const { bootedS } = getNodeTimes(evidence.model, node)
  if (bootedS === undefined) return known
  const bulkStops = listBulkStops(evidence.tasks, node).filter(
    (task) => getTaskBootS(task) < aliveS && task.startS < bootedS && (task.endS ?? bootedS) >= aliveS,
  )
  const unfinishedStop = bulkStops.find((task) => !isTaskSuccessful(task))
  if (unfinishedStop !== undefined) return explainNodeStop(guest, unfinishedStop.startS, evidence)

  const knownBootS = known.nextBootS !== undefined && known.nextBootS > aliveS ? known.nextBootS : bootedS
  const unseenBoots = listBootTimes(evidence.tasks, node).filter(
    (atS) => aliveS < atS && atS < knownBootS - SAME_EVENT_S,
  )
  const nextBootS = Math.min(knownBootS, ...unseenBoots)
  const reboot = Math.abs(bootedS - nextBootS) <= SAME_EVENT_S ? findLastReboot(node, evidence) : undefined
  // A node that shuts down runs `stopall`. So does root to stop some of its guests, so a known cause outranks that task.
  const hasCrashed = reboot !== undefined && !reboot.isClean && reboot.verdict.cause !== 'cannot-tell'
  const shutdownS =
    (known.cause === 'node-stop' && unseenBoots.length === 0 ? known.atS : undefined) ??
    bulkStops.find(({ user }) => user === 'root@pam')?.startS ??
    (reboot?.isClean ? reboot.lastLifeS : undefined)
  if (shutdownS === undefined || hasCrashed) return { cause: 'node-failure', atS: bootedS, nextBootS }
  return { ...explainNodeStop(guest, shutdownS, evidence), nextBootS }
}

/** A node that shuts down on battery does so because of the power failure, whether the plan or upsmon has asked it to. */
function explainNodeStop({ node }: GuestModel, atS: number, evidence: StopEvidence): GuestStop {
  const { state, model } = evidence
  // Until the node has booted again, its owner may merely have stopped its guests.
  if ((getNodeTimes(model, node).bootedS ?? 0) < atS) return { cause: 'node-stop', atS }
  const outage = activePowerOutage(state)
  const isDuringOutage =
    outage !== undefined &&
    atS >= toNodeTimeS(model, node, outage.startedAt) &&
    atS <= toNodeTimeS(model, node, outage.mainsBackAt ?? model.at) &&
    !mayHaveHadMains(outage, addMs(model.at, (atS - getNodeTimes(model, node).nowS) * 1000))
  const reboot = findLastReboot(node, evidence)
  const isInJournal = reboot?.verdict.wasOnBattery === true && Math.abs(reboot.lastLifeS - atS) < NODE_SHUTDOWN_S
  const wasOnBattery = isDuringOutage || isInJournal || wasShutDownByPlan(node, atS, evidence)
  return { cause: wasOnBattery ? 'power-failure' : 'node-stop', atS }
}

/** In a cluster without quorum, a power failure can be over before any guest is seen stopped. */
function wasShutDownByPlan(node: string, atS: number, { state, model }: StopEvidence): boolean {
  return Object.values(state.powerOutages).some(({ dryRun, hosts }) => {
    const host = Object.values(hosts).find((each) => each.cluster === model.cluster && each.node === node)
    if (dryRun || host?.shutdownAt === undefined) return false
    const fromS = toNodeTimeS(model, node, host.shutdownAt)
    const toS = toNodeTimeS(model, node, host.offAt ?? host.shutdownAt)
    return fromS - SAME_EVENT_S < atS && atS < toS + SAME_EVENT_S
  })
}

/** Returns the verdict on the reboot that began a node's current boot, once there is one. */
export function findLastReboot(node: string, { model, reboots }: Pick<StopEvidence, 'model' | 'reboots'>) {
  const reboot = reboots?.[node]
  const { bootedS } = getNodeTimes(model, node)
  if (reboot === undefined || bootedS === undefined) return undefined
  if (Math.abs(toNodeTimeS(model, node, reboot.at) - bootedS) > SAME_EVENT_S) return undefined
  return {
    verdict: reboot.verdict,
    isClean: CLEAN_REBOOTS.includes(reboot.verdict.cause),
    lastLifeS: bootedS - (reboot.awayMs ?? 0) / 1000,
  }
}

/**
 * Reports whether a guest was stopped by the shutdown that preceded its node's current boot. A bulk stop by root looks
 * the same, except that the node runs on, and begins another bulk stop when it shuts down.
 */
export function ranUntilLastReboot(
  { node }: GuestModel,
  history: GuestHistory | undefined,
  evidence: Pick<StopEvidence, 'model' | 'reboots'>,
): boolean {
  if (history?.stop?.cause !== 'node-stop' || history.node !== node) return false
  const { atS } = history.stop
  const { bootedS = 0 } = getNodeTimes(evidence.model, node)
  const { lastLifeS = atS } = findLastReboot(node, evidence) ?? {}
  const hasLaterStop = listBulkStops(evidence.model.tasks, node).some(({ startS }) => atS < startS && startS < bootedS)
  return atS < bootedS && lastLifeS - atS < REBOOT_WANTED_S && !hasLaterStop
}

function toNodeTimeS(model: ClusterModel, node: string, at: Instant): number {
  return getNodeTimes(model, node).nowS - elapsedMs(at, model.at) / 1000
}

/** Returns a clause that follows the guest's name, such as `went down with pve1`. */
export function describeStop({ cause, user }: Pick<GuestStop, 'cause' | 'user'>, node: string): string {
  switch (cause) {
    case 'node-failure':
      return `went down with ${node}`
    case 'power-failure':
      return 'was shut down in a power failure'
    case 'boot-start':
      return `did not start when ${node} booted`
    case 'ha-error':
      return 'could not be started by HA'
    case 'oom':
      return 'was killed because memory ran out'
    case 'io-error':
      return 'was paused by an I/O error'
    case 'restart':
      return 'was shut down for a restart'
    case 'reset':
      return 'was stopped because its QEMU process had frozen'
    case 'crash':
      return 'has stopped because its program ended'
    case 'person':
      return user === undefined ? 'was stopped on purpose' : `was stopped by ${user}`
    case 'node-stop':
      return `was shut down with ${node}`
    case 'update':
      return `was shut down for planned work on ${node}`
    case 'ha':
      return 'is waiting for HA to start it'
    case 'unknown':
      return 'was shut down from inside, or has crashed'
  }
}
