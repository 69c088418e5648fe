import { jobCoversGuest } from '../../cluster/backup-results.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { formatWords } from '../../words.ts'
import type { ClusterContext } from '../frame/check.ts'
import { backupResults, describeFailedBackup, hasRegularBackups, listUnresolvedFailures } from './backup-results.ts'
import { backupSchedules, describeMissedBackup } from './backup-schedules.ts'
import { type ExpectedBackup, listExpectedBackups } from './expected-backups.ts'
import { findLastRunS, findNextRunS, findOwnResult, getOwnState } from './job-report.ts'
import { getBackupIndex, listOwnBackups } from './runs.ts'

/** The states of a backup, worst first. */
const STATES_BY_SEVERITY = ['failed', 'overdue', 'skipped', 'unknown', 'running', 'ok', 'waiting'] as const

const findWorstState = (states: readonly ExpectedBackup['state'][]) =>
  STATES_BY_SEVERITY.find((state) => states.includes(state))

/** Returns the backup state of each guest and each job in a cluster, as determined by the checks. */
export function buildBackupReport(context: ClusterContext) {
  const { model } = context
  const backupIndex = getBackupIndex(context)
  const byGuest = Map.groupBy(listExpectedBackups(context), ({ guest }) => guest)
  const byJob = Map.groupBy(listExpectedBackups(context), ({ job }) => job)
  // A template needs no backup, but the failure of one is reported like any other.
  const failedTemplates = model.guests.filter(
    (guest) => guest.template && listUnresolvedFailures(guest, context).length > 0,
  )
  return {
    guests: model.guests
      .filter((guest) => !guest.template || failedTemplates.includes(guest))
      .map((guest) => {
        const duties = byGuest.get(guest) ?? []
        const failures = listUnresolvedFailures(guest, context)
        const sentences = [
          ...failures.map((failure) => formatWords(describeFailedBackup(guest, failure, context))),
          ...duties.flatMap((backup) => describeBackupState(backup, failures.length > 0, context) ?? []),
        ]
        const state =
          failures.length > 0
            ? 'failed'
            : (findWorstState(duties.map((backup) => backup.state)) ?? getUnscheduledGuestState(guest, context))
        const advice = findAdvice(state, duties)
        return { guest, duties, state, sentences, advice, backups: listOwnBackups(backupIndex, guest) } as const
      }),
    jobs: (model.backups?.value.jobs ?? []).map((job) => {
      const duties = byJob.get(job) ?? []
      const templateStates = failedTemplates
        .filter(({ row }) => job.enabled && jobCoversGuest(job, row))
        .map((template) => findOwnResult(job, template, context) ?? 'waiting')
      const states = [...duties.map((backup) => getOwnState(backup, context)), ...templateStates]
      return {
        job,
        guests: states.length,
        state: findWorstState(states) ?? 'exempt',
        lastRunS: findLastRunS(job, context),
        nextRunS: findNextRunS(job, context),
      } as const
    }),
  }
}

/** Returns the first step of the alert that reports a guest's state. */
function findAdvice(state: ExpectedBackup['state'] | 'no-job' | 'exempt', duties: readonly ExpectedBackup[]) {
  switch (state) {
    case 'failed':
      return backupResults.alerts.PveBackupFailed?.firstStep
    case 'no-job':
      return backupResults.alerts.PveGuestNotBackedUp?.firstStep
    case 'skipped':
      return backupSchedules.alerts.PveBackupSkipped?.firstStep
    case 'overdue': {
      const hasJobRun = duties.some(({ missedBackupDetails }) => missedBackupDetails?.hasJobRun)
      return backupSchedules.alerts[hasJobRun ? 'PveBackupOverdue' : 'PveBackupJobOverdue']?.firstStep
    }
    default:
      return undefined
  }
}

function describeBackupState(
  backup: ExpectedBackup,
  hasOwnFailure: boolean,
  context: ClusterContext,
): string | undefined {
  const { missedBackupDetails, state, job, unknownReason } = backup
  if (missedBackupDetails !== undefined)
    return formatWords(describeMissedBackup({ ...backup, missedBackupDetails }, context))
  return state === 'failed' && !hasOwnFailure ? `Job ${job.id} failed before it reached this guest.` : unknownReason
}

function getUnscheduledGuestState(guest: GuestModel, context: ClusterContext) {
  const { backupJob, backedUp } = guest
  if (backedUp !== true && hasRegularBackups(guest, context)) return 'ok'
  if (backupJob === undefined || backedUp === true) return 'unknown'
  return backedUp === false ? 'no-job' : 'exempt'
}
