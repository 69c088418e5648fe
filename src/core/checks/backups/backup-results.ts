import {
  findBackupRunStorage,
  hasUnreadBackupLog,
  isAbortedBackupRun,
  jobCoversGuest,
  listGuestBackupResults,
} from '../../cluster/backup-results.ts'
import { formatGuestName } from '../../cluster/guest-state.ts'
import type { GuestBackup, GuestModel } from '../../cluster/model-types.ts'
import type { BackupRun } from '../../cluster/types.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, HOUR } from '../frame/check.ts'
import { findGuestById, guestResolutionMessage, nodeResolutionMessage } from '../frame/subjects.ts'
import { listEnabledJobs } from './jobs.ts'
import { backupHistory, formatNodeTime, getBackupIndex, mayBeSameStorage } from './runs.ts'

/** How long to keep reporting a failed backup that no job will retry, such as a manual backup. */
const MANUAL_BACKUP_ALERT_TTL_S = 86_400
/**
 * How long to keep reporting an aborted backup job if no guest missed a backup because of it. The alert resolves sooner
 * if a later run on the same node completes.
 */
const ABORTED_JOB_ALERT_TTL_S = 8 * 86_400
const BACKUP_LOOKBACK_S = 25 * 3600

/**
 * Reports whether an enabled job will back a guest up to a storage again. Returns true until the jobs have been read.
 */
function willBackUpAgain(
  { backupJob, row }: GuestModel,
  storage: string | undefined,
  { model }: ClusterContext,
): boolean {
  if (backupJob !== 'enabled' || storage === undefined) return backupJob === undefined || backupJob === 'enabled'
  return listEnabledJobs(model).some((job) => mayBeSameStorage(job.storage, storage) && jobCoversGuest(job, row))
}

/**
 * Returns the unresolved backup failures of a guest. A successful backup to a different storage does not resolve a
 * failure.
 */
export function listUnresolvedFailures(guest: GuestModel, context: ClusterContext): readonly GuestBackup[] {
  const backups = guest.backupJob === 'disabled' ? [] : (getBackupIndex(context).byGuest.get(guest.vmid) ?? [])
  return backups.filter(
    (backup) =>
      !backup.ok &&
      backups.find(({ storage }) => mayBeSameStorage(storage, backup.storage)) === backup &&
      // Ignore backups from before the guest was created, because they belong to an earlier guest with the same VMID.
      backup.endS >= (guest.createdS ?? 0) &&
      (willBackUpAgain(guest, backup.storage, context) ||
        context.now.wallMs / 1000 - backup.endS < MANUAL_BACKUP_ALERT_TTL_S),
  )
}

export function describeFailedBackup(guest: GuestModel, backup: GuestBackup, context: ClusterContext): string {
  const { node, storage, startS, status } = backup
  const target = storage === undefined ? '' : ` (to ${storage}, ${formatNodeTime(context, node, startS)})`
  return `The last backup of ${formatGuestName(guest)} on ${node}${target} failed: ${status || 'no reason was logged'}`
}

/**
 * A backup job can abort before it reaches all guests, for example if its storage is missing. This function reports
 * whether all of the missed guests have been backed up since then.
 *
 * It identifies the missed guests from the first available source:
 * 1. The task log. The log names the guests only if the job lists them explicitly.
 * 2. The guests that were backed up on the node the day before.
 * 3. All guests on the node that are in a backup job.
 */
function areMissedGuestsBackedUp(run: BackupRun, context: ClusterContext): boolean {
  const { node, startS, endS, log } = run
  const { runs, byGuest } = getBackupIndex(context)
  const loggedStorage = findBackupRunStorage(run)
  // Normally the guests must be backed up to the same storage that the aborted run used. If no enabled job uses that
  // storage anymore, accept a backup to any storage.
  const storage = listEnabledJobs(context.model).some((job) => job.storage === loggedStorage)
    ? loggedStorage
    : undefined
  const similarRuns = runs.filter(
    (other) => other.node === node && mayBeSameStorage(findBackupRunStorage(other), storage),
  )
  const laterRuns = similarRuns.filter((other) => other.endS > endS && !isAbortedBackupRun(other))
  if (laterRuns.some((other) => other.log?.command?.isAll === true && other.log.command.exclude === undefined))
    return true
  const earlierRuns = similarRuns.filter((other) => other.endS <= startS && other.endS > startS - BACKUP_LOOKBACK_S)
  const usualVmids = new Set(earlierRuns.flatMap((other) => listGuestBackupResults(other).map(([vmid]) => vmid)))
  const missedGuests = context.model.guests.filter((guest) => {
    if (guest.template || log?.guests[guest.vmid] !== undefined || (guest.createdS ?? 0) > endS) return false
    if (log?.unreached !== undefined) return log.unreached.includes(String(guest.vmid))
    return usualVmids.size > 0 ? usualVmids.has(guest.vmid) : guest.node === node
  })
  if (missedGuests.length === 0)
    return laterRuns.length > 0 || context.now.wallMs / 1000 - endS > ABORTED_JOB_ALERT_TTL_S
  return missedGuests
    .filter((guest) => willBackUpAgain(guest, storage, context))
    .every(({ vmid }) =>
      byGuest.get(vmid)?.some((other) => other.endS > endS && mayBeSameStorage(other.storage, storage)),
    )
}

function listAbortedJobs(context: ClusterContext): readonly BackupRun[] {
  const byNode = Map.groupBy(getBackupIndex(context).runs.filter(isAbortedBackupRun), ({ node }) => node)
  return [...byNode.values()].flatMap((runs) => runs.find((run) => !areMissedGuestsBackedUp(run, context)) ?? [])
}

/**
 * Reports whether a failed backup may be missing from `backups`. This can happen after the watchdog restarts, until the
 * task history of each node has been read. For example, the recent tasks may show a successful backup to storage A, but
 * not an older failure on storage B.
 */
function mayHaveUnreadFailure(
  backups: readonly Pick<GuestBackup, 'ok' | 'storage'>[],
  context: ClusterContext,
): boolean {
  const isUnread = context.model.nodes.some(
    ({ name, online }) => online === true && context.read(backupHistory, name).state === 'unknown',
  )
  return isUnread && backups.every(({ ok }) => ok) && backups.some(({ storage }) => storage !== undefined)
}

const UNREAD_LOG_REASON = 'The watchdog has not yet fetched the log for a more recent backup.'

/** Fires for a guest whose backup failed. If a job aborted before processing all its guests, it fires for the node. */
const backupFailedAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest-or-node',
  description: 'A guest’s last backup to a storage failed, or the last backup job on a node failed.',
  firstStep: 'Check the backup task log.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (subjectName) => `The last backup of ${subjectName} failed`,
  findProblems(context) {
    const { model } = context
    if (!model.trusted) return []
    const guests = model.guests.flatMap((guest): Finding[] => {
      const failures = listUnresolvedFailures(guest, context)
      return failures.slice(0, 1).map(({ node, endS }) => ({
        subject: guest.id,
        sentence: failures.map((failure) => describeFailedBackup(guest, failure, context)).join('; '),
        labels: { node },
        suppressedBy: hasUnreadBackupLog(model.tasks, endS) ? UNREAD_LOG_REASON : undefined,
      }))
    })
    const nodes = listAbortedJobs(context).map(({ node, endS, status = 'no reason was logged' }) => ({
      subject: node,
      sentence: `The last backup job on ${node} failed: ${status}`,
      suppressedBy: hasUnreadBackupLog(model.tasks, endS, node) ? UNREAD_LOG_REASON : undefined,
    }))
    return [...guests, ...nodes]
  },
  isKnown(context, subject) {
    const { model } = context
    if (!model.trusted || model.sections.tasks?.fresh !== true || hasUnreadBackupLog(model.tasks)) return false
    // Proxmox lists only recent tasks, so a failed task eventually drops off the list. A missing task therefore does
    // not prove that the problem is fixed. The alert does resolve if the guest or node was removed.
    const { runs, byGuest } = getBackupIndex(context)
    if (!subject.includes('/')) {
      const nodeRuns = runs.filter(({ node }) => node === subject)
      const outcomes = nodeRuns.map((run) => ({ ok: !isAbortedBackupRun(run), storage: findBackupRunStorage(run) }))
      return (
        !model.nodes.some(({ name }) => name === subject) ||
        (nodeRuns.length > 0 && !mayHaveUnreadFailure(outcomes, context))
      )
    }
    const guest = findGuestById(model, subject)
    if (guest === undefined) return model.sections.resources?.fresh === true
    const backups = byGuest.get(guest.vmid)
    return guest.backupJob === 'disabled' || (backups !== undefined && !mayHaveUnreadFailure(backups, context))
  },
  describeResolution(subject, context) {
    if (!subject.includes('/')) {
      return nodeResolutionMessage(({ name }) => `The backup jobs on ${name} are no longer failing.`)(subject, context)
    }
    return guestResolutionMessage((name, { vmid, backupJob }) => {
      if (getBackupIndex(context).byGuest.get(vmid)?.[0]?.ok === true) return `The last backup of ${name} succeeded.`
      if (backupJob === 'disabled') return `The backup jobs for ${name} are disabled.`
      if (backupJob === 'enabled')
        return `The failed backup of ${name} is more than a day old, and no job is scheduled to retry it.`
      return `${name} is not in any backup job, and its failed backup is more than a day old.`
    })(subject, context)
  },
}

const coverageResolutionMessage = guestResolutionMessage((name, { backupJob }) =>
  backupJob === 'enabled' ? `${name} is now in a backup job.` : `${name} is now exempt from backups.`,
)

const notBackedUpAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A guest is not in any enabled backup job, or no job is enabled at all. Templates, guests that a job explicitly excludes and guests tagged `no-alert` are exempt.',
  firstStep: 'Add the guest to a backup job, or tag it no-alert.',
  forMs: HOUR,
  keepFiringMs: 0,
  summary: (subjectName) => `${subjectName} is not backed up`,
  findProblems({ model: { backups, guests } }) {
    if (backups?.fresh !== true) return []
    const uncoveredGuests = guests.filter(({ backedUp }) => backedUp === false)
    if (uncoveredGuests.length === 0) return []
    // If no job is enabled at all, report that once instead of once per guest.
    if (!backups.value.jobs.some(({ enabled }) => enabled)) {
      return [{ subject: '', sentence: 'No backup job is enabled, so no guests are being backed up.' }]
    }
    return uncoveredGuests.map((guest) => ({
      subject: guest.id,
      sentence: `${formatGuestName(guest)} is not in any ${guest.backupJob === 'disabled' ? 'enabled ' : ''}backup job.`,
    }))
  },
  isKnown: ({ model: { backups, trusted } }) => trusted && backups?.fresh === true,
  describeResolution(subject, context) {
    const isAnyEnabled = context.model.backups?.value.jobs.some(({ enabled }) => enabled) === true
    if (subject === '')
      return isAnyEnabled ? 'A backup job is now enabled.' : 'There are no longer any guests that need a backup.'
    const isStillUncovered = findGuestById(context.model, subject)?.backedUp === false
    return isStillUncovered
      ? 'This guest is still not backed up. No backup job is enabled, so you will get one cluster-wide alert instead.'
      : coverageResolutionMessage(subject, context)
  },
}

export const backupResults: Check = {
  name: 'backup-results',
  title: 'Backup results',
  area: 'backups',
  sections: ['tasks', 'backups'],
  alerts: { PveBackupFailed: backupFailedAlert, PveGuestNotBackedUp: notBackedUpAlert },
}
