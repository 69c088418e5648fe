import type { Backups } from '../../api/backups.ts'
import { buildBackupReport } from '../../core/checks/backups/report.ts'
import { asClusterContext } from '../../core/checks/frame/context.ts'
import type { BackupJob } from '../../core/cluster/types.ts'
import { formatWords } from '../../core/words.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { currentClusters, runClusterChecks } from './cluster-models.ts'
import { futureTimeFromWallMs, pastTimeFromWallMs } from './timestamps.ts'

const MAX_LISTED_RUNS = 7

function listBackupReports(daemon: Daemon) {
  return currentClusters(daemon).flatMap(({ model }) => {
    const context = asClusterContext(runClusterChecks(model).context)
    return context === undefined ? [] : { cluster: model.cluster, ...buildBackupReport(context) }
  })
}

/** Returns the backups of every guest and job. It uses the last poll and sends no requests. */
export function buildBackupsView(daemon: Daemon): Backups {
  const now = daemon.now()
  const pastTimeFromSeconds = (atS: number | undefined) =>
    atS === undefined ? undefined : pastTimeFromWallMs(atS * 1000, now)
  const reports = listBackupReports(daemon)
  const nextRunsS = new Map(reports.flatMap(({ jobs }) => jobs.map(({ job, nextRunS }) => [job, nextRunS])))
  const findNextRun = (jobs: readonly BackupJob[]) => {
    const nextS = Math.min(...jobs.flatMap((job) => nextRunsS.get(job) ?? []))
    return Number.isFinite(nextS) ? futureTimeFromWallMs(nextS * 1000, now) : undefined
  }
  return {
    guests: reports.flatMap(({ cluster, guests }) =>
      guests.map(({ guest: { id, vmid, name, node }, state, sentences, advice, duties, backups }) => ({
        ...{ cluster, id, vmid, name, node, state },
        sentence: sentences.join(' ') || undefined,
        advice: advice && formatWords(advice),
        lastGood: pastTimeFromSeconds(backups.find(({ ok }) => ok)?.endS),
        next: findNextRun(duties.map(({ job }) => job)),
        jobs: duties.map(({ job, state, lastGood }) => ({
          ...{ job: job.id, storage: job.storage, state },
          lastGood: pastTimeFromSeconds(lastGood?.endS),
        })),
        runs: backups.slice(0, MAX_LISTED_RUNS).map(({ endS, ok, storage, status }) => ({
          ...{ ended: pastTimeFromWallMs(endS * 1000, now), ok, storage },
          error: ok ? undefined : status,
        })),
      })),
    ),
    jobs: reports.flatMap(({ cluster, jobs }) =>
      jobs.map(({ job, guests, state, lastRunS }) => ({
        ...{ cluster, id: job.id, enabled: job.enabled, schedule: job.schedule, storage: job.storage },
        ...{ guests, state, lastRun: pastTimeFromSeconds(lastRunS), next: findNextRun([job]) },
      })),
    ),
  }
}
