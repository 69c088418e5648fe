import { type JournalReading, readingKey } from '../../checks/frame/reading.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'

// This file reads from a node's journal which `startall` tasks a person has begun.

const TASK_START = /<root@pam> starting task (UPID:\S+:startall::root@pam:)$/
/** The task of a boot is logged as `pve-guests` (`PVE_LOG_ID` in pve-guests.service), and others by their program. */
const PROGRAMS = ['pvedaemon', 'pvenode', 'pvesh']
const MAX_TASKS = 10

export const bulkStartsReading: JournalReading<readonly string[]> = {
  name: 'bulk-starts',
  linePattern: TASK_START,
  isStored: true,
  update(before, { identifier, message }) {
    const upid = PROGRAMS.includes(identifier) ? TASK_START.exec(message)?.[1] : undefined
    return upid === undefined || before?.includes(upid) ? before : [...(before ?? []), upid].slice(-MAX_TASKS)
  },
}

/** Returns the IDs of those tasks on all nodes. */
export function listBulkStarts(journals: ReadonlyMap<string, unknown>, { nodes }: ClusterModel): readonly string[] {
  return nodes.flatMap(({ name }) => (journals.get(readingKey(bulkStartsReading, name)) ?? []) as readonly string[])
}
