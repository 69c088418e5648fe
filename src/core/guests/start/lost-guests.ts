import type { BootsByNode } from '../../cluster/boots.ts'
import { findLoss } from '../../cluster/guest-runs.ts'
import { isManagedByHa, isSilenced, toStartStatus } from '../../cluster/guest-state.ts'
import { type GuestStop, isLoss, type StopEvidence } from '../../cluster/guest-stops.ts'
import { isRebootTask } from '../../cluster/guest-tasks.ts'
import { findFailedRequest } from '../../cluster/last-answers.ts'
import { confirmMissedStart, type PreStartReading } from '../../cluster/missed-starts.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import type { ReadinessFacts } from '../../cluster/readiness-facts.ts'
import { describeFullStorage, describeInactiveStorage } from '../../cluster/storage-problems.ts'
import { CONSOLE_TASKS, findGuestTask, isRunning, isTaskForGuest } from '../../cluster/tasks.ts'
import type { GuestConfig } from '../../cluster/types.ts'
import type { Hold } from '../../codes.ts'
import type { GuestLoss, ObservedGuest } from '../../state/features/guest-repairs.ts'
import { DAY_S, MINUTE_S } from '../../time.ts'
import { findGuestStorageProblem, isExcludedFromRecovery } from '../recover.ts'
import { checkCrashLoop } from './crash-loops.ts'
import { checkMounts, findUnreadiness, listRivals } from './readiness.ts'
import { completesOrder } from './repair-holds.ts'

// This file reduces the state of a cluster to the few facts that the repair of a guest rests on.

export type RepairEvidence = StopEvidence & ReadinessFacts & { readonly boots: BootsByNode }

/** Reports whether the cluster has quorum and no split brain, and whether its guests, HA and tasks are known. */
export function isClusterKnown({ trusted, viewComparison, sections }: ClusterModel): boolean {
  return (
    trusted &&
    viewComparison.splitBrainMessage === undefined &&
    [sections.resources, sections.ha, sections.tasks].every((section) => section?.fresh === true)
  )
}

/** Overrides the polled configuration of a guest, which may be old or missing. */
export function withConfig(guest: GuestModel, config: GuestConfig | undefined): GuestModel {
  if (config === undefined) return guest
  const { onboot, order, upS, storages: needs, macs, uuid, devices, hostPaths, fixedAddresses, hasPciDevice } = config
  return { ...guest, onboot, order, upS, needs, macs, uuid, devices, hostPaths, fixedAddresses, hasPciDevice }
}

/** Adds the configurations that polling has not provided. */
export function withConfigs(model: ClusterModel, configs: ReadinessFacts['configs']): ClusterModel {
  if (!configs?.size) return model
  const complete = (guest: GuestModel) =>
    guest.onboot === undefined ? withConfig(guest, configs.get(guest.id)) : guest
  return { ...model, guests: model.guests.map(complete) }
}

/** `reading` is the latest reading of the guest's configuration and its node's task log, which may be incomplete. */
export function observeGuest(
  guest: GuestModel,
  evidence: RepairEvidence,
  reading: Partial<PreStartReading> | undefined,
): Omit<ObservedGuest, 'isConfirmed'> {
  const loss = describeLoss(guest, evidence)
  return {
    ...toStartStatus(guest, evidence.model),
    guest: guest.id,
    name: guest.name,
    order: guest.order,
    upMs: (guest.upS ?? 0) * 1000,
    running: guest.running,
    haRequest: guest.ha?.requestState,
    haReadAt: evidence.model.ha?.at,
    loss,
    obstacle: loss && (findObstacle(guest, loss, evidence) ?? findDoubt(guest, loss, evidence, reading)),
    unreadiness: loss && findUnreadiness(guest, evidence.model, evidence),
    mountWarning: loss && checkMounts(guest, evidence.model, evidence)?.sentence,
    rivals: loss && listRivals(guest, evidence.model.guests, evidence.runs).map(({ other }) => other.id),
    objection: loss && findObjection(guest, loss, evidence, reading),
  }
}

function describeLoss(guest: GuestModel, evidence: RepairEvidence): GuestLoss | undefined {
  const { model, runs } = evidence
  const stop = findLoss(runs, guest)
  if (stop === undefined) return undefined
  const { cause, atS } = stop
  const { nowS } = getNodeTimes(model, guest.node)
  const isExactlyDated = cause === 'boot-start' || cause === 'oom'
  const sinceS = isExactlyDated ? atS : (runs[guest.id]?.seenS ?? 0)
  return { cause, atS, isOld: nowS - sinceS > DAY_S, hadStorageFault: stop.hadStorageFault === true }
}

/**
 * Reports whether a node's own task log should be read now to explain a stop. The cluster lists only 25 tasks of a node,
 * so the `stopall` of a recent shutdown, or a whole boot, may be missing from it.
 */
export function needsTaskLog(guest: GuestModel, stop: GuestStop, model: ClusterModel): boolean {
  const { nowS, bootedS = 0 } = getNodeTimes(model, guest.node)
  const mayBeNodeStop = stop.user === 'root@pam' && stop.atS < bootedS
  const isUncertain = (mayBeNodeStop || stop.nextBootS !== undefined) && nowS - stop.atS < DAY_S
  return (isUncertain || isLoss(stop) || stop.failure !== undefined) && guest.running !== undefined
}

function findObstacle(guest: GuestModel, loss: GuestLoss, evidence: RepairEvidence): Hold | undefined {
  const { model, runs, tasks } = evidence
  const { node } = guest
  const nodeModel = model.nodes.find(({ name }) => name === node)
  if (guest.running === undefined || nodeModel?.stopping !== undefined)
    return { code: 'node-not-ready', sentence: `${node} is not ready yet.` }
  if (nodeModel?.inMaintenance) return { code: 'maintenance', sentence: `${node} is in maintenance.` }
  // The backup of other guests can take all night, and this guest is locked while it has its turn.
  const runningTasks = tasks.filter(
    (task) => isRunning(task) && !CONSOLE_TASKS.has(task.type) && (task.type !== 'vzdump' || guest.lock !== undefined),
  )
  const task = findGuestTask(runningTasks, guest.vmid, node)
  if (task !== undefined) return { code: 'task', sentence: `A ${task.type} task is running.` }
  const lastTask = runs[guest.id]?.task
  if (
    loss.cause === 'io-error' &&
    lastTask?.kind === 'node-stop' &&
    lastTask.startS > (getNodeTimes(model, node).bootedS ?? 0)
  )
    return { code: 'node-not-ready', sentence: `Somebody has shut down the guests of ${node}.` }
  const isStarting =
    loss.cause === 'ha-error'
      ? guest.ha?.state !== 'error'
      : lastTask?.kind === 'start' && (lastTask.endS ?? 0) > loss.atS
  if (isStarting || (loss.cause === 'restart' && hasJustRebooted(guest, evidence)))
    return { code: 'starting', sentence: 'It is being started.' }
  // A person's task, or a kill for memory, shows within this time.
  if (loss.cause === 'crash' && getNodeTimes(model, node).nowS - loss.atS < MINUTE_S)
    return { code: 'starting', sentence: 'It is given a minute, in case it is rebooting.' }
  if (guest.onboot === undefined) return { code: 'unread', sentence: 'Its configuration has not been read yet.' }
  if (findFailedRequest(model, node) !== undefined)
    return { code: 'unread', sentence: `The storages of ${node} are being read again.` }
  // A guest may have all of its disks passed through, as a NAS that serves the other storages does.
  const storage = guest.needs?.length === 0 ? undefined : describeInactiveStorage(guest, model)
  if (storage !== undefined) return { code: 'storage', sentence: storage }
  const fault =
    loss.cause === 'io-error' ? (findGuestStorageProblem(guest, model) ?? describeFullStorage(guest, model)) : undefined
  return fault === undefined ? undefined : { code: 'storage', sentence: fault }
}

/** A guest is still listed as stopped for a moment after its reboot, which leaves no start task for a container. */
function hasJustRebooted({ vmid, node }: GuestModel, { model, tasks }: RepairEvidence): boolean {
  const { nowS } = getNodeTimes(model, node)
  return tasks.some((task) => isRebootTask(task) && isTaskForGuest(task, vmid) && nowS - (task.endS ?? nowS) < MINUTE_S)
}

function findDoubt(
  guest: GuestModel,
  { cause }: GuestLoss,
  { model, boots }: RepairEvidence,
  reading: Partial<PreStartReading> | undefined,
): Hold | undefined {
  if (reading === undefined) return undefined
  const { config, tasks } = reading
  if (config === undefined) return { code: 'unsure', sentence: 'Its configuration could not be read.', lasting: true }
  if (cause !== 'boot-start') return undefined
  if (isSilenced(guest)) return { code: 'tag', sentence: 'A tag says that it is meant to be off.', lasting: true }
  const boot = boots[guest.node]
  const verdict = boot && confirmMissedStart(guest, boot, { config, tasks }, model)
  if (verdict === undefined || verdict.kind === 'unread')
    return { code: 'unread', sentence: 'The log of the boot has not been read yet.' }
  if (verdict.kind === 'missed') return undefined
  return { code: 'unsure', sentence: `It may be meant to be off: ${verdict.reason}.`, lasting: true }
}

function findObjection(
  guest: GuestModel,
  { cause }: GuestLoss,
  evidence: RepairEvidence,
  reading: Partial<PreStartReading> | undefined,
): Hold | undefined {
  const { lock, node } = guest
  const isOrdered = completesOrder(evidence.state, `${evidence.model.cluster}/${guest.id}`, cause)
  if (isExcludedFromRecovery(guest) && !isOrdered)
    return { code: 'tag', sentence: 'It has the tag no-recover or maintenance.', lasting: true }
  const isStaleBackupLock = lock === 'backup' && guest.running === false && !isManagedByHa(guest)
  if (lock !== undefined && !isStaleBackupLock)
    return { code: 'locked', sentence: `It is locked (${lock}).`, lasting: true }
  if (reading !== undefined && reading.tasks === undefined) {
    const sentence = `The task log of ${node} cannot be read, so somebody may have stopped it on purpose.`
    return { code: 'unsure', sentence, lasting: true }
  }
  return checkCrashLoop(guest, evidence)
}
