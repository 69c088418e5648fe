import type { HoldTarget } from '../../actions/hold-rules.ts'
import { listActiveHolds } from '../../actions/holds.ts'
import type { GuestAssessment } from '../../assessment/types.ts'
import type { ExternalFacts } from '../../cluster/external-facts.ts'
import { isLockInUse } from '../../cluster/guest-locks.ts'
import { isSilenced, shouldRun } from '../../cluster/guest-state.ts'
import { listNodeNamesForHosts } from '../../cluster/host-matching.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { findBlockingCephProblem, findMissingStorage, listNodeStorages } from '../../cluster/storage-problems.ts'
import { CONSOLE_TASKS, isRunning, isTaskForGuest } from '../../cluster/tasks.ts'
import type { Task } from '../../cluster/types.ts'
import type { Hold } from '../../codes.ts'
import { getDependencies, listServices } from '../../dependencies/queries.ts'
import { findSubnet, ROUTED } from '../../dependencies/subnets.ts'
import { listMaintenanceRequests } from '../../power/requests.ts'
import type { GuestMonitorState } from '../../state/features/guests.ts'
import { getRoundState } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../time.ts'
import { isReportedHung } from '../hang-report.ts'
import { findMissingMount } from '../start/readiness.ts'

// This file knows why the applications of a guest are not probed. Each of its reasons also refuses a restart, so it is
// stricter than the assessment, and no excuse in it ever runs out.

/** A guest that its owner stops for less than this is probably being restarted. */
const RETIRED_AFTER_MS = 15 * MINUTE_MS
/** A backup also takes and deletes a snapshot of a container. */
const BACKUP_LOCKS = new Set(['backup', 'snapshot', 'snapshot-delete'])

export const INTERRUPTED: Hold = { code: 'interrupted', sentence: 'The watchdog was interrupted.' }

export type Surroundings = {
  readonly state: State
  readonly model: ClusterModel
  readonly facts: ExternalFacts
  readonly toHoldTarget: (guest: GuestModel) => HoldTarget
  readonly assess: (guest: GuestModel) => GuestAssessment
  readonly isOwnBoot: (guest: GuestModel, bootMs: number) => boolean
}

/** Returns the surroundings after an order has led to `state`. The facts still count a maintenance that it has ended. */
export function withOrder(surroundings: Surroundings, state: State): Surroundings {
  const { model, facts } = surroundings
  const isReleased = (host: string) =>
    listMaintenanceRequests(surroundings.state, host).length > 0 && listMaintenanceRequests(state, host).length === 0
  const hostsExpectedAway = (facts.hostsExpectedAway ?? []).filter((host) => !isReleased(host))
  const nodesExpectedDown = listNodeNamesForHosts(hostsExpectedAway, model.nodes, facts.hosts ?? [])
  return { ...surroundings, state, facts: { ...facts, hostsExpectedAway, nodesExpectedDown } }
}

/** Returns the reason why a guest's applications are not expected to answer now. */
export function findExcuse(guest: GuestModel, surroundings: Surroundings): Hold | undefined {
  return (
    findGuestExcuse(guest, surroundings) ??
    findStorageExcuse(guest, surroundings) ??
    findSiteExcuse(guest, surroundings)
  )
}

/** Reports whether a VM that should run has suspended itself, and has no other excuse. Nothing will wake it. */
export function isOnlyAsleep(guest: GuestModel, surroundings: Surroundings): boolean {
  if (guest.frozen !== 'suspended' || shouldRun(guest) === false) return false
  return findExcuse({ ...guest, frozen: undefined }, surroundings) === undefined
}

/** Returns the task that is backing up a guest, unless the guest has another excuse too. */
export function findExcusingBackup(guest: GuestModel, surroundings: Surroundings): Task | undefined {
  const { lock, node, vmid } = guest
  if (lock !== undefined && !BACKUP_LOCKS.has(lock)) return undefined
  if (findExcuse({ ...guest, lock: undefined, task: undefined }, surroundings) !== undefined) return undefined
  // The oldest task is the last one. Later backups on the node wait for it.
  return surroundings.model.tasks
    .filter((task) => task.type === 'vzdump' && task.node === node && isRunning(task))
    .findLast((task) => isTaskForGuest(task, vmid) || (task.id === '' && lock !== undefined))
}

function findGuestExcuse(guest: GuestModel, { model, state, assess }: Surroundings): Hold | undefined {
  const { id, running, frozen, lock, vmid } = guest
  if (running === undefined)
    return { code: 'cluster-unknown', sentence: 'It is not known whether the guest is running.' }
  if (isSilenced(guest)) return { code: 'tag', sentence: 'The guest has the tag no-alert or maintenance.' }
  if (!running)
    return { code: assess(guest).cause === 'person' ? 'shut-down' : 'stopped', sentence: 'The guest is stopped.' }
  if (frozen === 'suspended') return { code: 'frozen', sentence: 'The guest is asleep.' }
  if (frozen !== undefined) return { code: 'frozen', sentence: 'The guest is paused.' }
  if (isReportedHung(state.alerts, `${model.cluster}/${id}`)) return { code: 'hung', sentence: 'The guest is hung.' }
  if (isLockInUse(guest, model)) return { code: 'locked', sentence: `The guest is locked (${lock}).` }
  // A console can stay open for days, and the backup of other guests can take all night.
  const task =
    guest.task &&
    model.tasks.find((each) => isRunning(each) && isTaskForGuest(each, vmid) && !CONSOLE_TASKS.has(each.type))
  return task && { code: 'task', sentence: `A ${task.type} task is running on the guest.` }
}

function findStorageExcuse(guest: GuestModel, { model, facts: { readiness } }: Surroundings): Hold | undefined {
  const { node, needs = [] } = guest
  const missing = findMissingStorage(guest, model) ?? (readiness && findMissingMount(guest, model, readiness)?.storage)
  if (missing !== undefined) return { code: 'storage', sentence: `Storage ${missing} is not active on ${node}.` }
  const isOnCeph = listNodeStorages(node, model).some(({ storage, type }) => type === 'rbd' && needs.includes(storage))
  const sentence = isOnCeph && model.ceph !== undefined ? findBlockingCephProblem(model.ceph.value) : undefined
  return sentence === undefined ? undefined : { code: 'storage', sentence }
}

function findSiteExcuse(guest: GuestModel, { state, model, facts, toHoldTarget }: Surroundings): Hold | undefined {
  const { cluster } = model
  const target = toHoldTarget(guest)
  if (facts.nodesExpectedDown?.includes(guest.node) || state.liveHosts[target.host ?? '']?.verdict === 'down')
    return { code: 'node', sentence: `${guest.node} is down or in maintenance.` }
  const { guestHost = '' } = target
  if (facts.hostsExpectedAway?.includes(guestHost) || state.liveHosts[guestHost]?.verdict === 'down')
    return { code: 'host', sentence: `The guest is the host ${guestHost}, which is down or in maintenance.` }
  if (isCutOff(state, state.guestApplications[`${cluster}/${guest.id}`]?.address))
    return { code: 'self-isolated', sentence: 'The watchdog’s own network or its router is down.' }
  return listActiveHolds(state, 'guest-recovery', { cluster, ...target }, model.at).find(
    ({ code }) => code === 'guest-patching' || code === 'power-failure',
  )
}

/** Reports whether a guest’s node is down, or a power failure has not handed the guest back yet. */
export function isWithoutNodeOrPower(guest: GuestModel, { state, model, toHoldTarget }: Surroundings): boolean {
  const target = { cluster: model.cluster, ...toHoldTarget(guest) }
  if (state.liveHosts[target.host ?? '']?.verdict === 'down') return true
  return listActiveHolds(state, 'guest-recovery', target, model.at).some(({ code }) => code === 'power-failure')
}

function isCutOff(state: State, address: string | undefined): boolean {
  if (getRoundState(state).referencesAnswer === false) return true
  const map = getDependencies(state)
  const isRouterDown = listServices(map, 'gateway').some(
    ({ providers }) =>
      providers.length > 0 &&
      providers.every(({ guest, host = '' }) => guest?.isStopped || state.liveHosts[host]?.verdict === 'down'),
  )
  return isRouterDown && address !== undefined && findSubnet(map, [address]) === ROUTED
}

/** Reports whether a guest is being backed up, migrated or patched, so that the URLs that lead through it may fail. */
export function isBeingWorkedOn(guest: GuestModel, surroundings: Surroundings): boolean {
  if (isLockInUse(guest, surroundings.model)) return true
  return ['task', 'guest-patching'].includes(findExcuse(guest, surroundings)?.code ?? '')
}

/** Reports whether the owner no longer expects a guest's applications to answer, so that their outage ends. */
export function isRetired(guest: GuestModel, { model, assess }: Surroundings): boolean {
  const { cause, stoppedMs = Infinity } = assess(guest)
  return isSilenced(guest) || (cause === 'person' && model.at.wallMs - stoppedMs >= RETIRED_AFTER_MS)
}

/** Returns the time since a guest's system booted. Proxmox's uptime of a VM runs on across a reset and a reboot from inside. */
export function measureUptimeMs(guest: GuestModel, { record, observations }: GuestMonitorState, now: Instant): number {
  const bootTimes = [observations.rebootedAt, observations.loggedResetAt, record.resets.at(-1), record.last?.at]
  let uptimeMs = guest.running ? guest.row.uptimeS * 1000 + guest.ageMs : 0
  for (const at of bootTimes) if (at !== undefined) uptimeMs = Math.min(uptimeMs, Math.abs(elapsedMs(at, now)))
  return uptimeMs
}
