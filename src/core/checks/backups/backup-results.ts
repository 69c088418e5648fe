import {
  findBackupRunStorage,
  hasUnreadBackupLog,
  isAbortedBackupRun,
  isBackupExpected,
  jobCoversGuest,
  listGuestBackupResults,
} from '../../cluster/backup-results.ts'
import type { EndedBackupFailures } from '../../cluster/external-facts.ts'
import { shouldRun } from '../../cluster/guest-state.ts'
import type { GuestBackup, GuestModel } from '../../cluster/model-types.ts'
import { isTaskSuccessful } from '../../cluster/tasks.ts'
import type { BackupRun } from '../../cluster/types.ts'
import { formatGuestName } from '../../format.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { elapsedMs } from '../../time.ts'
import { joinWords, markGuest, type Words, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, HOUR, MINUTE } from '../frame/check.ts'
import { findGuestById, guestResolutionMessage, nodeResolutionMessage } from '../frame/subjects.ts'
import { computeLongestGapSeconds } from './calendar.ts'
import { BACKUP_OVERDUE_THRESHOLD, listJobsDueAt, mayBelongToJob } from './expected-backups.ts'
import { listEnabledJobs, listJobGuests } from './jobs.ts'
import {
  type BackupIndex,
  backupHistory,
  formatNodeTime,
  getBackupHistory,
  getBackupIndex,
  isHistoryComplete,
  MAX_UNSCHEDULED_GAP_S,
  mayBeSameStorage,
} from './runs.ts'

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
      !hasEndedEarlier(toFailureKey(backup, guest.vmid), context) &&
      // Ignore backups from before the guest was created, because they belong to an earlier guest with the same VMID.
      backup.endS >= (guest.createdS ?? 0) &&
      (willBackUpAgain(guest, backup.storage, context) ||
        context.now.wallMs / 1000 - backup.endS < MANUAL_BACKUP_ALERT_TTL_S),
  )
}

export function describeFailedBackup(guest: GuestModel, backup: GuestBackup, context: ClusterContext): Words {
  const { node, storage, startS, status } = backup
  const target = storage === undefined ? '' : ` (to ${storage}, ${formatNodeTime(context, node, startS)})`
  return words`The last backup of ${markGuest(guest)} on ${node}${target} failed: ${status || 'no reason was logged'}`
}

/**
 * A backup job can abort before it reaches all guests, for example if its storage is missing. This function returns the
 * guests that it should have backed up, from the first source that names any:
 * 1. The task log. The log names the guests only if the job lists them explicitly.
 * 2. The jobs that match the logged command or, without one, that were due when the run started.
 * 3. The guests that similar runs backed up on the day before.
 * 4. All guests on the node.
 */
function listIntendedGuests(run: BackupRun, similarRuns: readonly BackupRun[], context: ClusterContext) {
  const { node, startS, log } = run
  const { model } = context
  if (log?.unreached !== undefined) return model.guests.filter(({ vmid }) => log.unreached?.includes(String(vmid)))
  // A task has a guest's ID if it has only that guest, so tasks with a different ID belong to other jobs.
  const earlierRuns = similarRuns.filter(
    ({ id, endS }) => id === run.id && endS <= startS && endS > startS - BACKUP_LOOKBACK_S,
  )
  const usualVmids = new Set(earlierRuns.flatMap((other) => listGuestBackupResults(other).map(([vmid]) => vmid)))
  const isUsual = ({ vmid }: GuestModel) => usualVmids.has(vmid)
  const jobs = log?.command
    ? listEnabledJobs(model).filter((job) => mayBelongToJob(job, run))
    : listJobsDueAt(run, context)
  const jobGuests = jobs.flatMap((job) => listJobGuests(model, job, isUsual)).filter((guest) => guest.node === node)
  if (jobGuests.length > 0) return jobGuests
  return model.guests.filter((guest) => (usualVmids.size > 0 ? isUsual(guest) : guest.node === node))
}

/**
 * Returns `repeated` if every guest that an aborted run missed has had a good backup since, and `abandoned` if no job
 * will make the backups that are still missing.
 */
function getAbortedRunState(run: BackupRun, context: ClusterContext): 'open' | 'repeated' | 'abandoned' {
  if (hasEndedEarlier(toFailureKey(run), context)) return 'repeated'
  const { node, endS, log } = run
  const { runs, byGuest } = getBackupIndex(context)
  const ageS = context.now.wallMs / 1000 - endS
  const loggedStorage = findBackupRunStorage(run)
  // Normally the guests must be backed up to the same storage that the aborted run used. If no enabled job uses that
  // storage anymore, accept a backup to any storage.
  const storage = listEnabledJobs(context.model).some((job) => job.storage === loggedStorage)
    ? loggedStorage
    : undefined
  const similarRuns = runs.filter(
    (other) => other.node === node && mayBeSameStorage(findBackupRunStorage(other), storage),
  )
  const goodRuns = similarRuns.filter((other) => other.endS > endS && isTaskSuccessful(other))
  if (goodRuns.some((other) => other.log?.command?.isAll === true && other.log.command.exclude === undefined))
    return 'repeated'
  const missedGuests = listIntendedGuests(run, similarRuns, context).filter(
    (guest) => !guest.template && log?.guests[guest.vmid] === undefined && (guest.createdS ?? 0) <= endS,
  )
  if (missedGuests.length === 0) {
    if (goodRuns.length > 0) return 'repeated'
    return ageS > ABORTED_JOB_ALERT_TTL_S ? 'abandoned' : 'open'
  }
  const waitingGuests = missedGuests.filter(
    ({ vmid }) =>
      !byGuest.get(vmid)?.some((other) => other.ok && other.endS > endS && mayBeSameStorage(other.storage, storage)),
  )
  if (waitingGuests.some((guest) => willBackUpAgain(guest, storage, context))) return 'open'
  if (waitingGuests.length < missedGuests.length) return 'repeated'
  const isUnscheduled = waitingGuests.some(({ backupJob }) => backupJob === 'none')
  return isUnscheduled && ageS < MANUAL_BACKUP_ALERT_TTL_S ? 'open' : 'abandoned'
}

function listAbortedJobs(context: ClusterContext): readonly BackupRun[] {
  const byNode = Map.groupBy(getBackupIndex(context).runs.filter(isAbortedBackupRun), ({ node }) => node)
  return [...byNode.values()].flatMap((runs) => runs.find((run) => getAbortedRunState(run, context) === 'open') ?? [])
}

function toFailureKey({ node, startS }: GuestBackup | BackupRun, vmid?: number): string {
  return `${node}/${startS}/${vmid ?? 'job'}`
}

/** The stored end of a failure counts while the backup that ended it may be on a node whose history is unread. */
function hasEndedEarlier(key: string, context: ClusterContext): boolean {
  if (context.evidence.endedBackupFailures?.[key] === undefined) return false
  return context.model.nodes.some(({ name }) => getBackupHistory(context, name) === undefined)
}

/** Returns the ended failures to store, which are those of the context itself if nothing has changed. */
export function updateEndedFailures(context: ClusterContext): EndedBackupFailures {
  const { model, evidence } = context
  const { endedBackupFailures: before = {} } = evidence
  if (model.backups === undefined || !isHistoryComplete(context)) return before
  const isUnread = (node: string) => model.nodes.some(({ name }) => name === node) && !getBackupHistory(context, node)
  const ended = new Map(Object.entries(before).filter(([, node]) => isUnread(node)))
  const { runs, byGuest } = getBackupIndex(context)
  for (const run of runs.filter((each) => !isTaskSuccessful(each))) {
    if (isAbortedBackupRun(run) && getAbortedRunState(run, context) === 'repeated')
      ended.set(toFailureKey(run), run.node)
    for (const [vmid, backup] of listGuestBackupResults(run).filter(([, { ok }]) => !ok)) {
      const key = toFailureKey(backup, vmid)
      const latest = byGuest.get(vmid)?.find(({ storage }) => mayBeSameStorage(storage, backup.storage))
      if ((latest?.ok && latest.node !== run.node) || hasEndedEarlier(key, context)) ended.set(key, run.node)
    }
  }
  const known = Object.keys(before)
  return known.length === ended.size && known.every((key) => ended.has(key)) ? before : Object.fromEntries(ended)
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

/** How long an old failure waits after a start for data that may never be readable. */
const MAX_CATCH_UP_MS = 15 * MINUTE
/** A failure this shortly before the start is not old. A backup that has ended it would still be among the recent tasks. */
const RECENT_FAILURE_MS = 5 * MINUTE

/**
 * Returns the reason to suppress a failure whose end may not have been read yet. After a start, that takes the jobs, the
 * creation times of the guests, and the history of every node, because a guest may have moved.
 */
function describeUnreadEnd(context: ClusterContext, endS: number, node?: string): string | undefined {
  const { model, evidence, now } = context
  if (hasUnreadBackupLog(model.tasks, endS, node))
    return 'The watchdog has not yet fetched the log for a more recent backup.'
  const watchedMs = evidence.watchedSince === undefined ? Infinity : elapsedMs(evidence.watchedSince, now)
  if (watchedMs > MAX_CATCH_UP_MS || endS * 1000 > now.wallMs - watchedMs - RECENT_FAILURE_MS) return undefined
  const isRead =
    model.backups !== undefined &&
    model.sections.guests?.fresh === true &&
    model.nodes.every(({ name }) => getBackupHistory(context, name) !== undefined) &&
    !hasUnreadBackupLog(getBackupIndex(context).tasks, endS, node)
  return isRead ? undefined : 'The watchdog is still reading the backup jobs and their history.'
}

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
      return failures.slice(0, 1).map(({ node, endS, storage, status }) => ({
        subject: guest.id,
        sentence: joinWords(
          failures.map((failure) => describeFailedBackup(guest, failure, context)),
          '; ',
        ),
        labels: { node },
        facts:
          failures.length > 1
            ? undefined
            : {
                sharedSentence: words`The last backup of ${markGuest(guest)}${storage ? ` to ${storage}` : ''} failed: ${status || 'no reason was logged'}`,
              },
        suppressedBy: describeUnreadEnd(context, endS),
      }))
    })
    const nodes = listAbortedJobs(context).map(({ node, endS, status = 'no reason was logged' }) => ({
      subject: node,
      sentence: `The last backup job on ${node} failed: ${status}`,
      suppressedBy: describeUnreadEnd(context, endS, node),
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
      const run = getBackupIndex(context).runs.find((other) => other.node === subject && isAbortedBackupRun(other))
      return nodeResolutionMessage(({ name }) =>
        run !== undefined && getAbortedRunState(run, context) === 'abandoned'
          ? `The backup that failed on ${name} has not been repeated, and no enabled job will repeat it.`
          : `The backup jobs on ${name} are no longer failing.`,
      )(subject, context)
    }
    return guestResolutionMessage((name, { vmid, backupJob }) => {
      if (getBackupIndex(context).byGuest.get(vmid)?.[0]?.ok === true)
        return words`The last backup of ${name} succeeded.`
      if (backupJob === 'disabled') return words`The backup jobs for ${name} are disabled.`
      if (backupJob === 'enabled')
        return words`The failed backup of ${name} is more than a day old, and no job is scheduled to retry it.`
      return words`${name} is not in any backup job, and its failed backup is more than a day old.`
    })(subject, context)
  },
}

/** How many of a guest's good backups are used to learn how often they are made. A week of nights covers a weekend. */
const BACKUPS_FOR_INTERVAL = 8

const getGoodRunsByGuest = memoizeByIdentity(({ runs }: BackupIndex) =>
  Map.groupBy(
    runs.flatMap((run) => listGuestBackupResults(run).flatMap(([vmid, { ok }]) => (ok ? { vmid, run } : []))),
    ({ vmid }) => vmid,
  ),
)

/**
 * Reports whether a guest is being backed up although it is not known to be in an enabled job. Another program may
 * start its backups, or it may be in a pool that the token cannot see.
 */
export function hasRegularBackups(guest: GuestModel, context: ClusterContext): boolean {
  const { vmid, node, row, backupJob, createdS = 0 } = guest
  const nowS = context.now.wallMs / 1000
  const graceS = context.threshold(BACKUP_OVERDUE_THRESHOLD, { node, guest: vmid }) / 1000
  const runs = (getGoodRunsByGuest(getBackupIndex(context)).get(vmid) ?? [])
    .slice(0, BACKUPS_FOR_INTERVAL)
    .flatMap(({ run }) => (run.endS >= createdS ? run : []))
  const isRecent = (run: BackupRun | undefined, gapS = 0) => run !== undefined && nowS - run.endS <= gapS + graceS
  const poolJobs = listEnabledJobs(context.model).filter((job) => job.pool !== undefined && jobCoversGuest(job, row))
  const isOnSchedule = poolJobs.some(({ schedule }) => isRecent(runs[0], computeLongestGapSeconds(schedule, nowS)))
  if (backupJob === undefined && isOnSchedule) return true
  // The runs of a job do not count, because that job has since been disabled or no longer includes the guest.
  const others = runs.filter((run) => run.user !== 'root@pam' || listJobsDueAt(run, context).length === 0)
  const gapsS = others.slice(1).map(({ startS }, index) => (others[index]?.startS ?? 0) - startS)
  const regularGapsS = gapsS.filter((gapS) => gapS <= MAX_UNSCHEDULED_GAP_S)
  return regularGapsS.length > 0 && isRecent(others[0], Math.max(...regularGapsS))
}

/** Returns the guests that need a backup, and are not known to be in an enabled job. */
function listUnscheduledGuests({ model: { backups, guests } }: ClusterContext): readonly GuestModel[] {
  return guests.filter(({ backupJob, row }) => backupJob !== 'enabled' && isBackupExpected(row, backups?.value))
}

function describeUncoveredGuest(guest: GuestModel): Words {
  if (guest.backupJob === undefined)
    return words`${markGuest(guest)} has no recent backup, and is not in any enabled backup job unless it is in a pool. The token needs Pool.Audit to see pools.`
  return words`${markGuest(guest)} is not in any ${guest.backupJob === 'disabled' ? 'enabled ' : ''}backup job.`
}

const isStoppedOnPurpose = (guest: GuestModel) => guest.running === false && shouldRun(guest) === false

const notBackedUpAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A guest is not in any enabled backup job, or no job is enabled at all. Templates, guests that a job explicitly excludes, guests that another program backs up regularly and guests tagged `no-alert` are exempt. The alert does not begin for a stopped guest that should not run.',
  firstStep: 'Add the guest to a backup job, or tag it no-alert.',
  forMs: HOUR,
  keepFiringMs: 0,
  summary: (subjectName) => `${subjectName} is not backed up`,
  findProblems(context) {
    if (context.model.backups?.fresh !== true) return []
    const unscheduledGuests = listUnscheduledGuests(context)
    const uncoveredGuests = unscheduledGuests.filter((guest) => !hasRegularBackups(guest, context))
    if (uncoveredGuests.length === 0) return []
    const isNothingBackedUp =
      listEnabledJobs(context.model).length === 0 && uncoveredGuests.length === unscheduledGuests.length
    const hasFiredForCluster = context
      .open('PveGuestNotBackedUp')
      .some(({ subject, firing }) => firing && subject === '')
    // If nothing is backed up at all, report that once instead of once per guest. Stopped guests alone do not begin
    // that alert, so it must not replace theirs either.
    if (isNothingBackedUp && (hasFiredForCluster || !uncoveredGuests.every(isStoppedOnPurpose))) {
      return [{ subject: '', sentence: 'No backup job is enabled, so no guests are being backed up.' }]
    }
    return uncoveredGuests.map((guest) => ({
      subject: guest.id,
      sentence: describeUncoveredGuest(guest),
      suppressedBy: isStoppedOnPurpose(guest)
        ? `${formatGuestName(guest)} is stopped, and is not set to run.`
        : undefined,
    }))
  },
  isKnown: ({ model: { backups, trusted } }) => trusted && backups?.fresh === true,
  describeResolution(subject, context) {
    const unscheduledGuests = listUnscheduledGuests(context)
    if (subject === '') {
      if (listEnabledJobs(context.model).length > 0) return 'A backup job is now enabled.'
      return unscheduledGuests.length > 0
        ? 'Backups are being made regularly without a backup job.'
        : 'There are no longer any guests that need a backup.'
    }
    return guestResolutionMessage((name, guest) => {
      if (guest.backupJob === 'enabled') return words`${name} is now in a backup job.`
      if (!unscheduledGuests.includes(guest)) return words`${name} is now exempt from backups.`
      return hasRegularBackups(guest, context)
        ? words`${name} has a recent backup.`
        : 'This guest is still not backed up, and neither is any other, because no backup job is enabled.'
    })(subject, context)
  },
}

export const backupResults: Check = {
  name: 'backup-results',
  title: 'Backup results',
  area: 'backups',
  sections: ['tasks', 'backups'],
  alerts: { PveBackupFailed: backupFailedAlert, PveGuestNotBackedUp: notBackedUpAlert },
}
