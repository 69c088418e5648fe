import type { CheckResult } from '../../api/checks.ts'
import type { SourceCheckResults } from '../../core/checks/frame/evaluate.ts'
import { buildCheckResult } from '../../core/checks/frame/results.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { currentClusters, runClusterChecks } from './cluster-models.ts'

/** Returns the check results of each cluster and Backup Server. It sends no requests. */
export function listCheckResultsBySource(
  daemon: Daemon,
  models = currentClusters(daemon),
): readonly SourceCheckResults[] {
  const clusters = models.map(({ model }) => runClusterChecks(model))
  return [...clusters, ...(daemon.checkDataProvider?.()?.backupServers() ?? [])]
}

export function listCheckResults(daemon: Daemon): CheckResult[] {
  return listCheckResultsBySource(daemon).flatMap((source) =>
    source.checks.map((check) => buildCheckResult(source, check)),
  )
}
