import type { GuestModel } from '../../cluster/model-types.ts'
import { formatWords } from '../../words.ts'
import type { ClusterContext } from '../frame/check.ts'
import { describeFailedBackup, hasRegularBackups, listUnresolvedFailures } from './backup-results.ts'
import { describeMissedBackup } from './backup-schedules.ts'
import { type ExpectedBackup, listExpectedBackups, mayBelongToJob } from './expected-backups.ts'
import { getBackupIndex, listOwnBackups } from './runs.ts'

/** The states of a backup, worst first. */
const STATES_BY_SEVERITY = ['failed', 'overdue', 'skipped', 'unknown', 'running', 'ok', 'waiting'] as const

const findWorstState = (duties: readonly ExpectedBackup[]) =>
  STATES_BY_SEVERITY.find((state) => duties.some((backup) => backup.state === state))

/** Returns the backup state of each guest and each job in a cluster, as determined by the checks. */
export function buildBackupReport(context: ClusterContext) {
  const { model } = context
  const backupIndex = getBackupIndex(context)
  const byGuest = Map.groupBy(listExpectedBackups(context), ({ guest }) => guest)
  const byJob = Map.groupBy(listExpectedBackups(context), ({ job }) => job)
  return {
    guests: model.guests
      .filter(({ template }) => !template)
      .map((guest) => {
        const duties = byGuest.get(guest) ?? []
        const failures = listUnresolvedFailures(guest, context)
        const sentences = [
          ...failures.map((failure) => formatWords(describeFailedBackup(guest, failure, context))),
          ...duties.flatMap((backup) => describeBackupState(backup, failures.length > 0, context) ?? []),
        ]
        const state =
          failures.length > 0 ? 'failed' : (findWorstState(duties) ?? getUnscheduledGuestState(guest, context))
        return { guest, duties, state, sentences, backups: listOwnBackups(backupIndex, guest) } as const
      }),
    jobs: (model.backups?.value.jobs ?? []).map((job) => {
      const duties = byJob.get(job) ?? []
      const lastRunS = backupIndex.runs.find((run) => mayBelongToJob(job, run))?.startS
      return { job, guests: duties.length, state: findWorstState(duties) ?? 'exempt', lastRunS } as const
    }),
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
