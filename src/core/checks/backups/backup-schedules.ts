import { NO_ALERT_TAG } from '../../cluster/backup-results.ts'
import { guestTitle } from '../../cluster/guest-duty.ts'
import { memoized } from '../../state/derived.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, MINUTE } from '../frame/check.ts'
import { guestResolutionMessage, isGuestListFresh, samplesOf, shortList } from '../frame/subjects.ts'
import { BACKUP_OVERDUE, type Duty, dutiesOf, type Miss, mayBeRunOf } from './duties.ts'
import { enabledJobsOf, jobMembers, jobName } from './jobs.ts'
import { backupHistory, ledgerOf, localTime } from './runs.ts'

type MissedDuty = Duty & { readonly miss: Miss }

const missedDutiesOf = memoized((context: ClusterContext) =>
  dutiesOf(context).filter((duty): duty is MissedDuty => duty.miss !== undefined),
)

const jobSubjectOf = ({ job, guest }: Duty) => `${job.id}/${guest.node}`

/** Describes when the missed run was due and, if known, why the node could not start it. */
function describeDueTime({ guest: { node }, miss: { dueS, ownCause } }: MissedDuty, context: ClusterContext): string {
  if (dueS === undefined) return ''
  const due = ` It was last due at ${localTime(context, node, dueS)}`
  if (ownCause !== undefined) return `${due}, when ${ownCause}.`
  const bootedS = context.boots[node]?.bootedS ?? 0
  return bootedS > dueS ? `${due}, and ${node} has booted since then, so it may have been off at the time.` : `${due}.`
}

function describeMissedJob(duties: readonly MissedDuty[], first: MissedDuty, context: ClusterContext): string {
  const { job, guest } = first
  const run = ledgerOf(context).runs.find((each) => each.node === guest.node && mayBeRunOf(job, each))
  const what =
    run === undefined
      ? `has never run on ${guest.node}, according to the available task history`
      : `has not run on ${guest.node} since ${localTime(context, guest.node, run.startS)}`
  const names = shortList(duties.map((duty) => guestTitle(duty.guest)))
  return `Backup job ${jobName(job)} ${what}.${describeDueTime(first, context)} Not backed up: ${names}.`
}

/** Explains the missing backup of one guest. */
export function describeMissedBackup(duty: MissedDuty, context: ClusterContext): string {
  const { job, guest, lastGood, miss } = duty
  const since = lastGood && `has not been backed up since ${localTime(context, guest.node, lastGood.endS)}`
  const why = miss.hasJobRun ? `ran on ${guest.node} but skipped this guest` : `did not run on ${guest.node}`
  return `${guestTitle(guest)} ${since ?? 'has no backup on record'}: job ${jobName(job)} ${why}.${describeDueTime(duty, context)}`
}

function findingsOf(
  duties: readonly MissedDuty[],
  subjectOf: (duty: MissedDuty) => string,
  describe: (duties: readonly MissedDuty[], first: MissedDuty) => string,
): Finding[] {
  return [...Map.groupBy(duties, subjectOf)].flatMap(([subject, own]) =>
    own
      .slice(0, 1)
      .map((first) => ({ subject, sentence: describe(own, first), suppressedBy: first.miss.suppressedBy })),
  )
}

/** Builds an `isKnown` function that reports whether the state of every backup belonging to a subject is known. */
function areBackupStatesKnown(subjectOf: (duty: Duty) => string): NonNullable<CheckAlert['isKnown']> {
  return (context, subject) =>
    isGuestListFresh(context) &&
    context.model.backups?.fresh === true &&
    !dutiesOf(context).some((duty) => duty.state === 'unknown' && subjectOf(duty) === subject)
}

function describeJobResolution(subject: string, context: ClusterContext): string {
  const [id, node] = subject.split('/')
  const states = new Set(dutiesOf(context).flatMap((duty) => (jobSubjectOf(duty) === subject ? duty.state : [])))
  if (states.size === 0) return `Backup job ${id} is disabled, was removed, or no longer has any guests on ${node}.`
  if (states.has('overdue')) return `The backups that job ${id} missed on ${node} are now covered by another alert.`
  if (states.has('failed')) return `Backup job ${id} ran again on ${node}, but it failed.`
  return `The backups of job ${id} on ${node} are up to date.`
}

const jobOverdue: CheckAlert = {
  severity: 'warning',
  about: ['backup_job', 'node'],
  means: 'An enabled backup job has not run on a node at its scheduled time, or has never run.',
  firstStep:
    'Run the job now under Datacenter > Backup. Then check that the node is powered on at the scheduled time and that pvescheduler is running.',
  forMs: 5 * MINUTE,
  keepFiringMs: 0,
  expectedInPowerFailure: true,
  summary: (_, { backup_job, node }) => `Backup job ${backup_job} has not run on ${node}`,
  failing: (context) =>
    findingsOf(
      missedDutiesOf(context).filter(({ miss }) => !miss.isExcused && !miss.hasJobRun),
      jobSubjectOf,
      (duties, first) => describeMissedJob(duties, first, context),
    ),
  isKnown: areBackupStatesKnown(jobSubjectOf),
  resolution: describeJobResolution,
}

const guestOverdue: CheckAlert = {
  severity: 'warning',
  about: 'guest',
  means: 'A guest has missed its backup although the job ran, for example because it was on a node that was off.',
  firstStep: 'Back the guest up now, and check the job’s latest task log.',
  forMs: 5 * MINUTE,
  keepFiringMs: 0,
  expectedInPowerFailure: true,
  summary: (what) => `The backup of ${what} is overdue`,
  failing(context) {
    const open = new Set(context.open('PveBackupOverdue').map(({ subject }) => subject))
    const isReported = ({ miss, guest }: MissedDuty) =>
      !miss.isExcused && (miss.hasJobRun || open.has(guest.id)) && !guest.tags.includes(NO_ALERT_TAG)
    return findingsOf(
      missedDutiesOf(context).filter(isReported),
      ({ guest }) => guest.id,
      (duties) => duties.map((duty) => describeMissedBackup(duty, context)).join(' '),
    )
  },
  isKnown: areBackupStatesKnown(({ guest }) => guest.id),
  resolution(subject, context) {
    const states = new Set(dutiesOf(context).flatMap(({ guest, state }) => (guest.id === subject ? state : [])))
    return guestResolutionMessage((name) => {
      if (states.has('failed')) return `A backup of ${name} was attempted again, but it failed.`
      return states.has('ok') ? `${name} has been backed up.` : `No backup of ${name} is currently due.`
    })(subject, context)
  },
}

const skipped: CheckAlert = {
  severity: 'info',
  about: ['backup_job', 'node'],
  means:
    'Proxmox skipped a backup because the watchdog had power-cycled, rebooted or shut down the node. After a day, the backup is reported as overdue.',
  firstStep: 'Run the job now, or enable its "Repeat missed" option so that Proxmox catches up automatically.',
  forMs: 5 * MINUTE,
  keepFiringMs: 0,
  expectedInPowerFailure: true,
  summary: (_, { backup_job, node }) => `Backup job ${backup_job} was skipped on ${node}`,
  failing: (context) =>
    findingsOf(
      missedDutiesOf(context).filter(({ miss }) => miss.isExcused),
      ({ job, miss }) => `${job.id}/${miss.offNode}`,
      (duties, first) =>
        `Proxmox skipped backup job ${jobName(first.job)}.${describeDueTime(first, context)} Not backed up: ${shortList(duties.map(({ guest }) => guestTitle(guest)))}.`,
    ),
  // Check the job on all nodes, because the guests may have moved since.
  isKnown: (context, subject) => areBackupStatesKnown(({ job }) => job.id)(context, subject.split('/')[0] ?? ''),
  resolution(subject, context) {
    const [id] = subject.split('/')
    return missedDutiesOf(context).some(({ job }) => job.id === id)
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
  thresholds: [BACKUP_OVERDUE],
  alerts: { PveBackupJobOverdue: jobOverdue, PveBackupOverdue: guestOverdue, PveBackupSkipped: skipped },
  applies: ({ model }) => model.backups === undefined || enabledJobsOf(model).length > 0,
  unwatched: (context) =>
    [...new Set(dutiesOf(context).flatMap(({ blindness }) => blindness ?? []))].map((why) => ({
      what: 'the scheduled backups',
      why,
    })),
  metrics: {
    proxmox_watchdog_cluster_backup_missing_guests: {
      help: 'Number of guests on a node that are missing a scheduled backup from this job.',
      labels: ['backup_job', 'node'],
      samples: (context) =>
        samplesOf([...Map.groupBy(dutiesOf(context), jobSubjectOf).values()], (duties) => [
          { backup_job: duties[0]?.job.id ?? '', node: duties[0]?.guest.node ?? '' },
          duties.some(({ state }) => state === 'unknown') ? undefined : duties.filter(({ miss }) => miss).length,
        ]),
    },
  },
}
