import type { StorageModel } from '../../cluster/model-types.ts'
import { mayWriteTo } from '../../cluster/tasks.ts'
import type { Task } from '../../cluster/types.ts'
import {
  type ApplicationRecord,
  type ApplicationReply,
  type ApplicationStall,
  type BackupObservations,
  DOWN_AFTER_MS,
  type GuestApplications,
} from '../../state/features/applications.ts'
import { elapsedMs, HOUR_MS, type Instant, MINUTE_MS } from '../../time.ts'
import { findAllowanceMs } from './allowances.ts'
import { findDown, listConfirmed } from './health.ts'

// This file follows the confirmed applications during their guest's backup. Their failures are kept apart from their
// health, so that they count towards no outage, absence or restart.

const STALLED_AFTER_MS = HOUR_MS
const LOST_STORAGE_AFTER_MS = 15 * MINUTE_MS
const LOG_INTERVAL_MS = 10 * MINUTE_MS
/** These modes take the guest away on purpose. */
const EXEMPT_MODES: readonly unknown[] = ['stop', 'suspend']

type Replies = ReadonlyMap<string, ApplicationReply>

export function recordBackupReplies(backup: BackupObservations, replies: Replies, now: Instant): BackupObservations {
  const failures = [...replies].filter(([, { outcome, isExcused }]) => outcome === 'failed' && !isExcused)
  return { ...backup, failingSince: Object.fromEntries(failures.map(([id]) => [id, backup.failingSince[id] ?? now])) }
}

export function listBackupStorages(storages: readonly StorageModel[]): string[] {
  return storages.flatMap(({ storage, active, content }) => (active && content.includes('backup') ? storage : []))
}

/** Follows which of the storages that a backup may write to have gone away. One that was away all along is not its own. */
export function recordBackupStorages(
  backup: BackupObservations,
  task: Task,
  storages: readonly StorageModel[],
  now: Instant,
): BackupObservations {
  const activeStorages = listBackupStorages(storages)
  const candidates = [
    ...(backup.lostStorages ?? []),
    ...(backup.activeStorages ?? []).map((name) => ({ name, since: now })),
  ]
  const lostStorages = candidates.filter(({ name }) => !activeStorages.includes(name) && mayWriteTo(task, name))
  return { ...backup, activeStorages, lostStorages }
}

/** The log is read only once a failure has lasted, so that an ordinary backup costs no request. */
export function isBackupLogDue({ failingSince, log }: BackupObservations, now: Instant): boolean {
  if (log !== undefined && elapsedMs(log.at, now) < LOG_INTERVAL_MS) return false
  return Object.values(failingSince).some((since) => elapsedMs(since, now) >= DOWN_AFTER_MS)
}

/** Brings the stalls up to date after the probes of a guest, whether or not it is being backed up. */
export function followStalls(guest: GuestApplications, replies: Replies): ApplicationRecord['stalls'] {
  const stalls = listConfirmed(guest)
    .filter(({ id }) => replies.get(id)?.outcome !== 'answered')
    .flatMap(({ id }) => followStall(guest, id) ?? [])
    .map((stall) => followLostStorage(guest, stall))
  return stalls.length === 0 ? undefined : stalls
}

/** As with an absence, it takes six minutes of current failures to store a stall, and also to report it. */
function followStall(guest: GuestApplications, id: string): ApplicationStall | undefined {
  const { record, observations, now } = guest
  const { backup } = observations
  const stored = record.stalls?.find((each) => each.id === id)
  if (stored?.isReported || stored?.isDown) return stored
  const isExempt = EXEMPT_MODES.includes(backup?.log?.mode)
  if (backup === undefined || (isExempt && findLostStorage(backup, stored) === undefined)) return undefined
  // An application that was down before the backup has its alert already.
  if (findDown(guest, id) !== undefined) return undefined
  const current = stored?.upid === backup.upid ? stored : undefined
  const since = backup.failingSince[id]
  if (since === undefined || elapsedMs(since, now) < DOWN_AFTER_MS) return current
  const stall = current ?? { id, upid: backup.upid, since }
  const limitMs = Math.max(STALLED_AFTER_MS, findAllowanceMs(guest, id) ?? 0)
  const isDue = backup.log !== undefined && !isExempt && elapsedMs(stall.since, now) >= limitMs
  return isDue ? { ...stall, isReported: true } : stall
}

/** A restart of the watchdog forgets its observations, but not the storage that is stored with the stall. */
function findLostStorage({ activeStorages, lostStorages }: BackupObservations, stall: ApplicationStall | undefined) {
  const stored = stall?.lostStorage
  return stored === undefined || activeStorages?.includes(stored.name) ? lostStorages?.[0] : stored
}

/** A guest's writes wait for its backup, and that waits for its storage. */
function followLostStorage(guest: GuestApplications, stall: ApplicationStall): ApplicationStall {
  const { observations, now } = guest
  const { backup } = observations
  if (stall.isDown || backup?.upid !== stall.upid) return stall
  const lostStorage = findLostStorage(backup, stall)
  const limitMs = Math.max(LOST_STORAGE_AFTER_MS, findAllowanceMs(guest, stall.id) ?? 0)
  const hasFailed = backup.failingSince[stall.id] !== undefined && elapsedMs(stall.since, now) >= limitMs
  const isDown = hasFailed && lostStorage !== undefined && elapsedMs(lostStorage.since, now) >= LOST_STORAGE_AFTER_MS
  return { ...stall, lostStorage, ...(isDown && { isDown }) }
}

/** The time in which a guest is paused does not count, so the hour begins again. */
export function dropUnreportedStalls({ stalls }: ApplicationRecord): ApplicationRecord['stalls'] {
  return stalls?.filter(({ isReported, isDown }) => isReported || isDown)
}
