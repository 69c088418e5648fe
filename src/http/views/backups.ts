import type { Backups } from '../../api/backups.ts'
import { backupReportOf } from '../../core/checks/backups/report.ts'
import { clusterOfContext } from '../../core/checks/frame/context.ts'
import type { BackupJob } from '../../core/cluster/types.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { checkedClusterOf, currentClusters } from './cluster-models.ts'
import { futureTimeFromWallMs, pastTimeFromWallMs } from './moments.ts'

const MAX_RUNS = 7

/** Returns the backups of every guest and job. It uses the last poll and sends no requests. */
export function backupsOf(daemon: Daemon): Backups {
  const now = daemon.now()
  const past = (atS: number | undefined) => (atS === undefined ? undefined : pastTimeFromWallMs(atS * 1000, now))
  const nextOf = (jobs: readonly BackupJob[]) => {
    const nextS = Math.min(...jobs.flatMap(({ enabled, nextRunS }) => (enabled && nextRunS) || []))
    return Number.isFinite(nextS) ? futureTimeFromWallMs(nextS * 1000, now) : undefined
  }
  const reports = currentClusters(daemon).flatMap(({ model }) => {
    const context = clusterOfContext(checkedClusterOf(model).context)
    return context === undefined ? [] : { cluster: model.cluster, ...backupReportOf(context) }
  })
  return {
    guests: reports.flatMap(({ cluster, guests }) =>
      guests.map(({ guest: { id, vmid, name, node }, state, sentences, duties, backups }) => ({
        ...{ cluster, id, vmid, name, node, state },
        sentence: sentences.join(' ') || undefined,
        lastGood: past(backups.find(({ ok }) => ok)?.endS),
        next: nextOf(duties.map(({ job }) => job)),
        jobs: duties.map(({ job, state, lastGood }) => ({
          ...{ job: job.id, storage: job.storage, state },
          lastGood: past(lastGood?.endS),
        })),
        runs: backups.slice(0, MAX_RUNS).map(({ endS, ok, storage, status }) => ({
          ...{ ended: pastTimeFromWallMs(endS * 1000, now), ok, storage },
          error: ok ? undefined : status,
        })),
      })),
    ),
    jobs: reports.flatMap(({ cluster, jobs }) =>
      jobs.map(({ job, guests, state, lastRunS }) => ({
        ...{ cluster, id: job.id, enabled: job.enabled, schedule: job.schedule, storage: job.storage },
        ...{ guests, state, lastRun: past(lastRunS), next: nextOf([job]) },
      })),
    ),
  }
}
