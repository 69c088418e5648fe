import { isFirstStartPending, START_GRACE_S } from '../cluster/boots.ts'
import { isManagedByHa, isSilenced, shouldRun } from '../cluster/guest-state.ts'
import { isLoss } from '../cluster/guest-stops.ts'
import { findLastStart } from '../cluster/guest-tasks.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { findNodeBootMs, toWallMs } from '../cluster/node-times.ts'
import { CONSOLE_TASKS, findGuestTask, isRunning } from '../cluster/tasks.ts'
import type { Task } from '../cluster/types.ts'
import { MINUTE_MS } from '../time.ts'
import { isFaultState, isStranded, START_MS, type Standing } from './condition.ts'
import { findConsoleExcuse } from './console.ts'
import type { Excuse, GuestFacts } from './types.ts'

// This file lists what excuses a guest that does not work.

const RESET_MS = 15 * MINUTE_MS

const TRANSITIONAL_HA_STATES = new Set(['migrate', 'relocate', 'recovery', 'fence', 'request_stop'])

/** `sinceMs` is when the guest last worked. */
export function listExcuses(guest: GuestModel, standing: Standing, sinceMs: number, facts: GuestFacts): Excuse[] {
  const tag: Excuse | undefined = isSilenced(guest)
    ? { code: 'tag', sentence: 'The guest has the tag no-alert or maintenance.' }
    : undefined
  // Each application of a working guest has its own time.
  const atConsole = standing.condition === 'working' ? undefined : findConsoleExcuse(guest, standing, sinceMs, facts)
  const excuses = [tag, atConsole, ...listConditionExcuses(guest, standing, sinceMs, facts)]
  return keepCurrent(excuses, facts)
}

export function keepCurrent(excuses: readonly (Excuse | undefined)[], { now }: GuestFacts): Excuse[] {
  return excuses.filter((excuse) => excuse !== undefined).filter(({ untilMs = Infinity }) => now.wallMs < untilMs)
}

function listConditionExcuses(guest: GuestModel, standing: Standing, sinceMs: number, facts: GuestFacts) {
  const { condition, failedMs = sinceMs } = standing
  switch (condition) {
    case 'stopped':
      if (isStranded(guest, facts)) return []
      return [
        findRestExcuse(guest, facts),
        findTaskExcuse(guest, facts),
        findNodeExcuse(guest, standing, facts),
        findRepairExcuse(guest, standing, facts),
      ]
    case 'frozen':
      return [findFreezeExcuse(guest, facts)]
    case 'hung':
      return [findHangExcuse(guest, failedMs, facts)]
    default:
      return []
  }
}

function findRestExcuse(guest: GuestModel, { boots }: GuestFacts): Excuse | undefined {
  if (isManagedByHa(guest)) return undefined
  // Proxmox never hibernates a guest automatically.
  if (guest.lock === 'suspended') return { code: 'hibernation', sentence: 'The guest is hibernated.' }
  // A node starts the guests with "Start at boot" only when it boots, so a new one stays stopped until then.
  const boot = boots[guest.node]
  if (boot === undefined || !guest.onboot || !isFirstStartPending(guest, boot)) return undefined
  return { code: 'first-start', sentence: 'The guest has not been started yet.' }
}

/**
 * Returns the running task that explains why a guest does not work. A console stops nothing. A backup can take all night,
 * and locks each guest for its turn.
 */
export function findExplainingTask({ task, lock, vmid, node }: GuestModel, { tasks }: ClusterModel): Task | undefined {
  if (task === undefined) return undefined
  const isWork = ({ type }: Task) => !CONSOLE_TASKS.has(type) && (type !== 'vzdump' || lock !== undefined)
  return isWork(task) ? task : findGuestTask(tasks.filter(isRunning).filter(isWork), vmid, node)
}

function findTaskExcuse(guest: GuestModel, { model }: GuestFacts): Excuse | undefined {
  const task = findExplainingTask(guest, model)
  if (task === undefined) return undefined
  const sinceMs = toWallMs(model, task.node, task.startS)
  return { code: 'task', sentence: `A ${task.type} task is running on it.`, sinceMs }
}

function findNodeExcuse(guest: GuestModel, { stop }: Standing, facts: GuestFacts): Excuse | undefined {
  const presence = facts.presence(guest.node)
  // Maintenance is no excuse for a guest that the watchdog's own restart or reset has left off.
  if (presence.stop === undefined && (stop?.cause === 'restart' || stop?.cause === 'reset')) return undefined
  const sentence = presence.reason ?? explainBusyNode(guest, facts)
  return sentence === undefined ? undefined : { code: 'node', sentence }
}

function explainBusyNode(guest: GuestModel, { model, boots }: GuestFacts): string | undefined {
  const { node, ha, isStoppedWithoutQuorum } = guest
  if (model.nodes.some(({ name, inMaintenance }) => name === node && inMaintenance)) return `${node} is in maintenance.`
  // A node without quorum starts nothing, and the record of its boot stands still.
  if (boots[node]?.areGuestsDue === false && !isStoppedWithoutQuorum) return `${node} is starting its guests.`
  return ha !== undefined && TRANSITIONAL_HA_STATES.has(ha.state) ? `Its HA state is ${ha.state}.` : undefined
}

function findRepairExcuse(
  guest: GuestModel,
  { stop, failedMs }: Standing,
  { evidence, now }: GuestFacts,
): Excuse | undefined {
  if (!isLoss(stop) || failedMs === undefined || evidence.predictRepair?.(guest, stop.cause).kind !== 'expected')
    return undefined
  // A stop can seem to lie far ahead if the node's clock has been set back.
  if (failedMs - now.wallMs >= START_GRACE_S * 1000) return undefined
  const sentence = 'The watchdog is bringing the guest back.'
  return { code: 'repair', sentence, sinceMs: failedMs, untilMs: failedMs + START_GRACE_S * 1000 }
}

/** Backups, snapshots and migrations put a VM into states such as `paused`, `prelaunch` and `inmigrate`. */
function findFreezeExcuse(guest: GuestModel, facts: GuestFacts): Excuse | undefined {
  if (isFaultState(guest)) return undefined
  if (guest.frozen === 'suspended' && shouldRun(guest) === false)
    return { code: 'sleep', sentence: 'The guest is asleep.' }
  if (facts.model.sections.tasks?.fresh !== true) return { code: 'task', sentence: 'The task list is unavailable.' }
  return findTaskExcuse(guest, facts)
}

function findHangExcuse(guest: GuestModel, failedMs: number, facts: GuestFacts): Excuse | undefined {
  const { hang } = facts.evidence.findHang?.(guest.id) ?? {}
  if (hang === 'in-boot') return findStartExcuse(guest, facts)
  if (hang !== 'awaits-reset') return undefined
  return { code: 'reset', sentence: 'The watchdog will reset it.', sinceMs: failedMs, untilMs: failedMs + RESET_MS }
}

function findStartMs(guest: GuestModel, { model }: GuestFacts): number {
  const task = findLastStart(guest, model.tasks)
  return task === undefined ? Number.NEGATIVE_INFINITY : toWallMs(model, task.node, task.endS ?? task.startS)
}

/** A start through Proxmox, or with the guest's node, gets its time. A reboot from inside does not get it again. */
export function findStartExcuse(guest: GuestModel, facts: GuestFacts): Excuse {
  const sinceMs = Math.max(findStartMs(guest, facts), findNodeBootMs(facts.model, guest.node))
  return { code: 'start', sentence: 'The guest has just been started.', sinceMs, untilMs: sinceMs + START_MS }
}
