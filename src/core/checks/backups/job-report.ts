import { isAbortedBackupRun, listGuestBackupResults } from '../../cluster/backup-results.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import type { BackupJob, BackupRun } from '../../cluster/types.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import type { ClusterContext } from '../frame/check.ts'
import { findNextDueS } from './calendar.ts'
import { type ExpectedBackup, listJobsDueAt, mayBelongToJob } from './expected-backups.ts'
import { getJobCalendar } from './jobs.ts'
import { getBackupHistory, getBackupIndex, mayBeSameStorage } from './runs.ts'

// This file says what a job itself has done and will do. For a guest, any backup to the job's storage counts.

/** Jobs with the same guests and storage can be told apart only by the time at which they were due. */
function isRunOfJob(run: BackupRun, job: BackupJob, context: ClusterContext): boolean {
  const dueJobs = listJobsDueAt(run, context)
  const matching = dueJobs.filter((other) => mayBelongToJob(other, run))
  if (matching.length > 0) return matching.includes(job)
  // The job's guests may have been edited since the run, which is then recognized by its time.
  return mayBelongToJob(job, run, dueJobs.includes(job) ? run.startS : 0)
}

export function findLastRunS(job: BackupJob, context: ClusterContext): number | undefined {
  return getBackupIndex(context).runs.find((run) => isRunOfJob(run, job, context))?.startS
}

const indexResults = memoizeByIdentity((run: BackupRun) => new Map(listGuestBackupResults(run)))

/** Returns how the job's own last attempt at a guest has ended, or undefined if it has made none. */
export function findOwnResult(job: BackupJob, guest: GuestModel, context: ClusterContext): 'ok' | 'failed' | undefined {
  for (const run of getBackupIndex(context).runs) {
    const result = indexResults(run).get(guest.vmid)
    const isAttempt = result !== undefined || (run.node === guest.node && isAbortedBackupRun(run))
    if (isAttempt && isRunOfJob(run, job, context)) return result?.ok ? 'ok' : 'failed'
  }
  return undefined
}

/** Returns the state of a guest's backup, without blaming the job for the failure of another task. */
export function getOwnState({ job, guest, state }: ExpectedBackup, context: ClusterContext): ExpectedBackup['state'] {
  if (state !== 'failed') return state
  const backups = getBackupIndex(context).byGuest.get(guest.vmid)
  const last = backups?.find(({ storage }) => mayBeSameStorage(storage, job.storage))
  return last?.ok === false ? (findOwnResult(job, guest, context) ?? 'waiting') : state
}

/**
 * Proxmox calculates `next-run` from the time of the request (pve-manager, PVE/API2/Backup.pm), and the jobs are read
 * only every few minutes. Once that time has passed, the schedule gives the next one.
 */
export function findNextRunS(job: BackupJob, context: ClusterContext): number | undefined {
  const { enabled, nextRunS } = job
  const nowS = context.now.wallMs / 1000
  if (!enabled || nextRunS === undefined) return undefined
  if (nextRunS > nowS) return nextRunS
  const calendar = getJobCalendar(job)
  const nodes = job.node === undefined ? context.model.nodes.map(({ name }) => name) : [job.node]
  const [offsetS] = nodes.flatMap((node) => getBackupHistory(context, node)?.utcOffsetSeconds ?? [])
  return calendar === undefined || offsetS === undefined ? undefined : findNextDueS(calendar, nowS, offsetS)
}
