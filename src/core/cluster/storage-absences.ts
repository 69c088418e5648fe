import { DAY_MS, HOUR_MS } from '../time.ts'
import type { ClusterModel, StorageModel } from './model-types.ts'
import { findRunningBackup, isTaskSuccessful, mayWriteTo } from './tasks.ts'

// A NAS may sleep, and Proxmox does not say so. This file remembers its absences, so that sleep can be told from death.

/** The types of storage that come from a server of their own, such as a NAS. */
const SERVER_STORAGE_TYPES = ['nfs', 'cifs', 'pbs', 'iscsi', 'iscsidirect', 'zfs']
/** A shorter absence may be a reboot. */
const LONG_ABSENCE_MS = HOUR_MS
const MEMORY_MS = 7 * DAY_MS

/** The latest time in which a storage was inactive on every node. It is stored, with times of the wall clock. */
export type StorageAbsence = {
  readonly sinceMs: number
  readonly endedMs?: number
  /** Set once the storage has been seen to be away for long. It may have returned while the watchdog was stopped. */
  readonly isLong?: true
  /** When the storage returned from an earlier long absence, if that was within the week before this one. */
  readonly wokeMs?: number
  /** The UPIDs of the backups that it has interrupted. Undefined until the tasks have been read. */
  readonly backups?: readonly string[]
}

/** By the name of the storage. An entry is dropped a week after its absence has ended. */
export type StorageAbsences = Readonly<Record<string, StorageAbsence>>

/**
 * - `in-backup`: the storage went away while a backup was written to it.
 * - `usual`: it has recently returned from a long absence, so it probably sleeps.
 * - `unusual`: nothing shows whether it sleeps or has failed.
 */
export type AbsenceKind = 'in-backup' | 'usual' | 'unusual'

export const isOnServer = ({ shared, type }: StorageModel) => shared && SERVER_STORAGE_TYPES.includes(type)

export function classifyAbsence({ backups = [], wokeMs }: Partial<StorageAbsence> = {}): AbsenceKind {
  if (backups.length > 0) return 'in-backup'
  return wokeMs === undefined ? 'unusual' : 'usual'
}

/** Returns `before` itself if nothing has changed. */
export function updateStorageAbsences(before: StorageAbsences, model: ClusterModel): StorageAbsences {
  if (!model.trusted || model.sections.resources?.fresh !== true) return before
  const byName = Map.groupBy(model.storages.filter(isOnServer), ({ storage }) => storage)
  const absences: Record<string, StorageAbsence> = {}
  for (const name of new Set([...Object.keys(before), ...byName.keys()])) {
    const absence = followAbsence(before[name], byName.get(name) ?? [], model)
    if (absence !== undefined) absences[name] = absence
  }
  return JSON.stringify(absences) === JSON.stringify(before) ? before : absences
}

/** `entries` has the storage as each node reports it. */
function followAbsence(
  last: StorageAbsence | undefined,
  entries: readonly StorageModel[],
  model: ClusterModel,
): StorageAbsence | undefined {
  const nowMs = Math.round(model.at.wallMs)
  const isActive = entries.some(({ active }) => active === true)
  const isAway = !isActive && entries.some(({ active }) => active === false)
  if (last === undefined || last.endedMs !== undefined) {
    const isRecent = (atMs: number | undefined) => atMs !== undefined && Math.abs(nowMs - atMs) <= MEMORY_MS
    if (!isAway) return isRecent(last?.endedMs) ? last : undefined
    const wokeMs = last?.isLong ? last.endedMs : last?.wokeMs
    return followBackups({ sinceMs: nowMs, ...(isRecent(wokeMs) && { wokeMs }) }, entries, model)
  }
  if (isActive) return { ...last, endedMs: nowMs }
  // A storage that was disabled or removed has not returned.
  if (entries.length === 0) return { ...last, endedMs: nowMs, isLong: undefined }
  const isLong = isAway && nowMs - last.sinceMs > LONG_ABSENCE_MS
  return followBackups({ ...last, ...(isLong && { isLong }) }, entries, model)
}

/**
 * Notes the backups that run when an absence begins. One is dropped again if its log names another storage, or if it
 * succeeds, as when its hook script has put the NAS to sleep.
 */
function followBackups(absence: StorageAbsence, entries: readonly StorageModel[], model: ClusterModel): StorageAbsence {
  const { tasks, sections } = model
  if (sections.tasks?.fresh !== true) return absence
  const targets = entries.filter(({ content }) => content.includes('backup'))
  const { backups = targets.flatMap(({ node }) => findRunningBackup(tasks, node)?.upid ?? []) } = absence
  const unharmed = tasks.filter(
    (task) => isTaskSuccessful(task) || !targets.some(({ storage }) => mayWriteTo(task, storage)),
  )
  return { ...absence, backups: backups.filter((upid) => !unharmed.some((task) => task.upid === upid)) }
}
