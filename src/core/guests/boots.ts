import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { findProcessStartS, getNodeTimes } from '../cluster/node-times.ts'
import { CONSOLE_TASKS, findGuestTask } from '../cluster/tasks.ts'
import type { GuestObservations } from '../state/features/guests.ts'
import { addMs, elapsedMs, HOUR_MS, type Instant, MINUTE_S } from '../time.ts'

// This file finds the boots of a guest, and says which of them a task has caused.

/** A boot took place between `fromS` and `toS` on the clock of its node. `lock` is the guest's lock at `seenAt`. */
type Boot = {
  readonly at: Instant
  readonly seenAt: Instant
  readonly fromS: number
  readonly toS: number
  readonly lock?: string
}

/** `startS` is the uptime of the node at which the guest's process began. */
type GuestProcess = { readonly node: string; readonly startS: number }

export type BootLog = {
  /** Undefined if the next process will be no boot. */
  readonly process?: GuestProcess
  /** When the guest last booted, whether or not that was counted. */
  readonly lastAt?: Instant
  /** The boots that are newer than the list of tasks. */
  readonly pending: readonly Boot[]
  /** The boots of the last hour that were counted. */
  readonly counted: readonly Instant[]
}

/** Proxmox reads the uptimes of a node and of its guests at slightly different times. */
const SAME_BOOT_S = 30
const MAX_FIRST_UPTIME_S = 5 * MINUTE_S

/** Returns the log with the boot that the guest's row or the observations of its VM show, if there is a new one. */
export function followBoots(
  before: BootLog | undefined,
  guest: GuestModel,
  { loggedResetAt, rebootedAt }: GuestObservations,
  model: ClusterModel,
): BootLog {
  const log = followProcess(before ?? { pending: [], counted: [] }, guest, model)
  // The journal and the balloon driver show the same reset at different times, so only one of them is asked.
  const resetAt = loggedResetAt ?? rebootedAt
  if (resetAt === undefined || before === undefined) return { ...log, lastAt: resetAt ?? log.lastAt }
  if (log.lastAt !== undefined && elapsedMs(log.lastAt, resetAt) <= SAME_BOOT_S * 1000) return log
  const toS = getNodeTimes(model, guest.node).nowS - elapsedMs(resetAt, model.at) / 1000
  // The balloon driver reports only once the guest has loaded it.
  return addBoot(log, { at: resetAt, seenAt: model.at, fromS: toS - MAX_FIRST_UPTIME_S, toS })
}

function followProcess(log: BootLog, guest: GuestModel, model: ClusterModel): BootLog {
  const { node, running, lock, row } = guest
  if (running === false) {
    // A hibernated VM resumes in a new process.
    return { ...log, process: lock === 'suspended' ? undefined : { node, startS: Number.NEGATIVE_INFINITY } }
  }
  const startS = findProcessStartS(guest, model)
  if (startS === undefined) return log
  const process = { node, startS }
  if (log.process?.node !== node) return { ...log, process }
  const lostS = startS - log.process.startS
  // Small differences add up, so that a loop is found even if it is faster than the tolerance.
  if (Math.abs(lostS) <= SAME_BOOT_S) return log
  const { nowS, bootedS } = getNodeTimes(model, node)
  if (lostS < 0 || row.uptimeS >= MAX_FIRST_UPTIME_S || bootedS === undefined) return { ...log, process }
  const atS = bootedS + startS
  const at = addMs(model.at, (atS - nowS) * 1000)
  return addBoot({ ...log, process }, { at, seenAt: model.at, fromS: atS - SAME_BOOT_S, toS: atS + SAME_BOOT_S, lock })
}

function addBoot(log: BootLog, boot: Boot): BootLog {
  const pending = log.pending.filter(({ at }) => elapsedMs(at, boot.at) < HOUR_MS)
  return { ...log, lastAt: boot.at, pending: [...pending, boot] }
}

/**
 * Counts the pending boots whose tasks have been read since, if `isOwn` accepts them. `rebootsMs` has the times of those
 * that no task has caused.
 */
export function countBoots(
  log: BootLog,
  guest: GuestModel,
  model: ClusterModel,
  isOwn: (bootMs: number) => boolean,
): { readonly log: BootLog; readonly rebootsMs: readonly number[] } {
  const tasksAgeMs = model.sections.tasks?.ageMs ?? Number.POSITIVE_INFINITY
  const { pending = [], known = [] } = Object.groupBy(log.pending, ({ seenAt }) =>
    tasksAgeMs < elapsedMs(seenAt, model.at) ? 'known' : 'pending',
  )
  const boots = known
    .map((boot) => ({ at: boot.at, cause: findCause(boot, guest, model) }))
    .filter(({ at, cause }) => cause !== 'no-boot' && isOwn(at.wallMs))
  const counted = [...log.counted, ...boots.map(({ at }) => at)].filter((at) => elapsedMs(at, model.at) < HOUR_MS)
  const rebootsMs = boots.filter(({ cause }) => cause === 'inside').map(({ at }) => Math.round(at.wallMs))
  return { log: { ...log, pending, counted }, rebootsMs }
}

/** A migration, a resume and a backup give a guest a new process too. */
const RELAUNCH_TASKS = new Set(['qmigrate', 'vzmigrate', 'qmresume', 'vzdump'])

function findCause({ fromS, toS, lock }: Boot, { vmid, node }: GuestModel, { tasks }: ClusterModel) {
  const concurrent = tasks.filter(
    ({ type, startS, endS = toS }) => !CONSOLE_TASKS.has(type) && startS <= toS && endS >= fromS,
  )
  // A backup job locks each guest for its turn, but a short turn can pass between two readings.
  const relaunches = concurrent.filter(({ type, id }) => RELAUNCH_TASKS.has(type) && (id !== '' || lock === 'backup'))
  if (findGuestTask(relaunches, vmid, node) !== undefined) return 'no-boot'
  return findGuestTask(concurrent, vmid, node) === undefined ? 'inside' : 'task'
}
