import type { GuestModel } from '../../cluster/model-types.ts'
import type { ClusterContext } from '../frame/check.ts'
import { describeFailedBackup, unresolvedFailuresOf } from './backup-results.ts'
import { describeMissedBackup } from './backup-schedules.ts'
import { type Duty, dutiesOf, mayBeRunOf } from './duties.ts'
import { ledgerOf } from './runs.ts'

/** The states of a backup, worst first. */
const STATES = ['failed', 'overdue', 'skipped', 'unknown', 'running', 'ok', 'waiting'] as const

const worstOf = (duties: readonly Duty[]) => STATES.find((state) => duties.some((duty) => duty.state === state))

/** Returns the backup state of each guest and each job in a cluster, as determined by the checks. */
export function backupReportOf(context: ClusterContext) {
  const { model } = context
  const ledger = ledgerOf(context)
  const byGuest = Map.groupBy(dutiesOf(context), ({ guest }) => guest)
  const byJob = Map.groupBy(dutiesOf(context), ({ job }) => job)
  return {
    guests: model.guests
      .filter(({ template }) => !template)
      .map((guest) => {
        const duties = byGuest.get(guest) ?? []
        const failures = unresolvedFailuresOf(guest, context)
        const sentences = [
          ...failures.map((failure) => describeFailedBackup(guest, failure, context)),
          ...duties.flatMap((duty) => explain(duty, failures.length > 0, context) ?? []),
        ]
        const state = failures.length > 0 ? 'failed' : (worstOf(duties) ?? stateWithoutJob(guest))
        return { guest, duties, state, sentences, backups: ledger.byGuest.get(guest.vmid) ?? [] } as const
      }),
    jobs: (model.backups?.value.jobs ?? []).map((job) => {
      const duties = byJob.get(job) ?? []
      const lastRunS = ledger.runs.find((run) => mayBeRunOf(job, run))?.startS
      return { job, guests: duties.length, state: worstOf(duties) ?? 'exempt', lastRunS } as const
    }),
  }
}

function explain(duty: Duty, hasOwnFailure: boolean, context: ClusterContext): string | undefined {
  const { miss, state, job, blindness } = duty
  if (miss !== undefined) return describeMissedBackup({ ...duty, miss }, context)
  return state === 'failed' && !hasOwnFailure ? `Job ${job.id} failed before it reached this guest.` : blindness
}

function stateWithoutJob({ backupJob, backedUp }: GuestModel) {
  if (backupJob === undefined || backedUp === true) return 'unknown'
  return backedUp === false ? 'no-job' : 'exempt'
}
