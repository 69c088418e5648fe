import { NO_ALERT_TAG } from '../../cluster/backup-results.ts'
import { formatGuestName, formatTruncatedList } from '../../format.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { joinWords, markGuest, type Words, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, MINUTE } from '../frame/check.ts'
import { buildMetricSamples, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'
import {
  BACKUP_OVERDUE_THRESHOLD,
  type ExpectedBackup,
  listExpectedBackups,
  type MissedBackupDetails,
  mayBelongToJob,
} from './expected-backups.ts'
import { formatBackupJobName, jobMembers, listEnabledJobs } from './jobs.ts'
import { backupHistory, formatNodeTime, getBackupIndex } from './runs.ts'

type MissedBackup = ExpectedBackup & { readonly missedBackupDetails: MissedBackupDetails }

const listMissedBackups = memoizeByIdentity((context: ClusterContext) =>
  listExpectedBackups(context).filter((backup): backup is MissedBackup => backup.missedBackupDetails !== undefined),
)

const formatJobSubject = ({ job, guest }: ExpectedBackup) => `${job.id}/${guest.node}`

/** Describes when the missed run was due and, if known, why the node could not start it. */
function describeDueTime(
  { guest: { node }, missedBackupDetails: { dueAtS, watchdogActionDescription } }: MissedBackup,
  context: ClusterContext,
): string {
  if (dueAtS === undefined) return ''
  const due = ` It was last due at ${formatNodeTime(context, node, dueAtS)}`
  if (watchdogActionDescription !== undefined) return `${due}, when ${watchdogActionDescription}.`
  const bootedS = context.boots[node]?.bootedAtS ?? 0
  return bootedS > dueAtS
    ? `${due}. Node ${node} booted after that, so it may have been powered off when the backup was due.`
    : `${due}.`
}

function describeMissedJob(backups: readonly MissedBackup[], first: MissedBackup, context: ClusterContext): string {
  const { job, guest } = first
  const run = getBackupIndex(context).runs.find((task) => task.node === guest.node && mayBelongToJob(job, task))
  const lastRunText =
    run === undefined
      ? `has no recorded runs on ${guest.node}`
      : `has not run on ${guest.node} since ${formatNodeTime(context, guest.node, run.startS)}`
  const names = formatTruncatedList(backups.map((backup) => formatGuestName(backup.guest)))
  return `Backup job ${formatBackupJobName(job)} ${lastRunText}.${describeDueTime(first, context)} Not backed up: ${names}.`
}

/** Explains the missing backup of one guest. */
export function describeMissedBackup(backup: MissedBackup, context: ClusterContext): Words {
  const { job, guest, lastGood, missedBackupDetails } = backup
  const since = lastGood && `has not been backed up since ${formatNodeTime(context, guest.node, lastGood.endS)}`
  const cause = missedBackupDetails.hasJobRun
    ? `ran on ${guest.node} but skipped this guest`
    : `did not run on ${guest.node}`
  return words`${markGuest(guest)} ${since ?? 'has no backup on record'}: job ${formatBackupJobName(job)} ${cause}.${describeDueTime(backup, context)}`
}

function groupIntoFindings(
  backups: readonly MissedBackup[],
  getSubject: (backup: MissedBackup) => string,
  describe: (backups: readonly MissedBackup[], first: MissedBackup) => Words,
): Finding[] {
  return [...Map.groupBy(backups, getSubject)].flatMap(([subject, group]) =>
    group.slice(0, 1).map((first) => ({
      subject,
      sentence: describe(group, first),
      suppressedBy: first.missedBackupDetails.suppressedBy,
    })),
  )
}

/**
 * Builds an `isKnown` function for a backup alert. The alert stays open while any backup with the same subject is in
 * the `unknown` state. `getSubject` returns the alert subject of a backup.
 */
function areBackupStatesKnown(getSubject: (backup: ExpectedBackup) => string): NonNullable<CheckAlert['isKnown']> {
  return (context, subject) =>
    isGuestListFresh(context) &&
    context.model.backups?.fresh === true &&
    !listExpectedBackups(context).some((backup) => backup.state === 'unknown' && getSubject(backup) === subject)
}

function describeJobResolution(subject: string, context: ClusterContext): string {
  const [id, node] = subject.split('/')
  const states = new Set(
    listExpectedBackups(context).flatMap((backup) => (formatJobSubject(backup) === subject ? backup.state : [])),
  )
  if (states.size === 0) return `Backup job ${id} is disabled, was removed, or no longer has any guests on ${node}.`
  if (states.has('overdue'))
    return `Backup job ${id} still has overdue backups on ${node}. They are now reported in a separate alert.`
  if (states.has('failed')) return `Backup job ${id} ran again on ${node}, but it failed.`
  return `Backup job ${id} is up to date on ${node}.`
}

const jobOverdueAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: ['backup_job', 'node'],
  description: 'An enabled backup job has not run on a node at its scheduled time, or has never run.',
  firstStep:
    'Run the job now under Datacenter > Backup. Then check that the node is powered on at the scheduled time and that pvescheduler is running.',
  forMs: 5 * MINUTE,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (_, { backup_job, node }) => `Backup job ${backup_job} has not run on ${node}`,
  findProblems: (context) =>
    groupIntoFindings(
      listMissedBackups(context).filter(
        ({ missedBackupDetails }) => !missedBackupDetails.isCausedByWatchdog && !missedBackupDetails.hasJobRun,
      ),
      formatJobSubject,
      (backups, first) => describeMissedJob(backups, first, context),
    ),
  isKnown: areBackupStatesKnown(formatJobSubject),
  describeResolution: describeJobResolution,
}

const guestOverdueAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description: 'A backup job ran but missed a guest, for example because the guest’s node was off.',
  firstStep: 'Back the guest up now, and check the job’s latest task log.',
  forMs: 5 * MINUTE,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `The backup of ${subjectName} is overdue`,
  findProblems(context) {
    const openSubjects = new Set(context.open('PveBackupOverdue').map(({ subject }) => subject))
    const isReported = ({ missedBackupDetails, guest }: MissedBackup) =>
      !missedBackupDetails.isCausedByWatchdog &&
      (missedBackupDetails.hasJobRun || openSubjects.has(guest.id)) &&
      !guest.tags.includes(NO_ALERT_TAG)
    return groupIntoFindings(
      listMissedBackups(context).filter(isReported),
      ({ guest }) => guest.id,
      (backups) => joinWords(backups.map((backup) => describeMissedBackup(backup, context))),
    )
  },
  isKnown: areBackupStatesKnown(({ guest }) => guest.id),
  describeResolution(subject, context) {
    const states = new Set(
      listExpectedBackups(context).flatMap(({ guest, state }) => (guest.id === subject ? state : [])),
    )
    return guestResolutionMessage((name) => {
      if (states.has('failed')) return words`The latest attempt to back up ${name} failed.`
      return states.has('ok') ? words`${name} has been backed up.` : words`No backup of ${name} is currently due.`
    })(subject, context)
  },
}

const backupSkippedAlert: CheckAlert = {
  severity: 'info',
  subjectKind: ['backup_job', 'node'],
  description:
    'Proxmox skipped a backup because the watchdog had power-cycled, rebooted or shut down the node, or because the node was off on purpose. After a day, or two weeks for a host with `mayBeOff`, the backup is reported as overdue.',
  firstStep: 'Run the job now, or enable its "Repeat missed" option so that Proxmox catches up automatically.',
  forMs: 5 * MINUTE,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (_, { backup_job, node }) => `Backup job ${backup_job} was skipped on ${node}`,
  findProblems: (context) =>
    groupIntoFindings(
      listMissedBackups(context).filter(({ missedBackupDetails }) => missedBackupDetails.isCausedByWatchdog),
      ({ job, missedBackupDetails }) => `${job.id}/${missedBackupDetails.nodeAtDueTime}`,
      (backups, first) =>
        `Proxmox skipped backup job ${formatBackupJobName(first.job)}.${describeDueTime(first, context)} Not backed up: ${formatTruncatedList(backups.map(({ guest }) => formatGuestName(guest)))}.`,
    ),
  // Check the job's backups on all nodes, because the guests may have migrated since the run was skipped.
  isKnown: (context, subject) => areBackupStatesKnown(({ job }) => job.id)(context, subject.split('/')[0] ?? ''),
  describeResolution(subject, context) {
    const [id] = subject.split('/')
    return listMissedBackups(context).some(({ job }) => job.id === id)
      ? `Backup job ${id} is now reported as overdue.`
      : `Backup job ${id} no longer has any missing backups.`
  },
}

export const backupSchedules: Check = {
  name: 'backup-schedules',
  title: 'Backup schedules',
  area: 'backups',
  sections: ['resources', 'tasks', 'backups'],
  readings: [backupHistory, jobMembers],
  thresholds: [BACKUP_OVERDUE_THRESHOLD],
  alerts: {
    PveBackupJobOverdue: jobOverdueAlert,
    PveBackupOverdue: guestOverdueAlert,
    PveBackupSkipped: backupSkippedAlert,
  },
  applies: ({ model }) => model.backups === undefined || listEnabledJobs(model).length > 0,
  listUncheckedItems: (context) =>
    [...new Set(listExpectedBackups(context).flatMap(({ unknownReason }) => unknownReason ?? []))].map((why) => ({
      description: 'the scheduled backups',
      why,
    })),
  metrics: {
    proxmox_watchdog_cluster_backup_missing_guests: {
      help: 'Number of guests on a node that are missing a scheduled backup from this job.',
      labels: ['backup_job', 'node'],
      samples: (context) =>
        buildMetricSamples([...Map.groupBy(listExpectedBackups(context), formatJobSubject).values()], (backups) => [
          { backup_job: backups[0]?.job.id ?? '', node: backups[0]?.guest.node ?? '' },
          backups.some(({ state }) => state === 'unknown')
            ? undefined
            : backups.filter(({ missedBackupDetails }) => missedBackupDetails).length,
        ]),
    },
  },
}
