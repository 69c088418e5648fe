import type { CheckResult } from '../../api/checks.ts'
import type { CheckedSource } from '../../core/checks/frame/judge.ts'
import { resultOf } from '../../core/checks/frame/results.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { checkedClusterOf, currentClusters } from './cluster-models.ts'

/** Returns the check results of each cluster and Backup Server. It sends no requests. */
export function checkedSourcesOf(daemon: Daemon): readonly CheckedSource[] {
  const clusters = currentClusters(daemon).map(({ model }) => checkedClusterOf(model))
  return [...clusters, ...(daemon.checkData?.()?.backupServers() ?? [])]
}

export function checkResultsOf(daemon: Daemon): CheckResult[] {
  return checkedSourcesOf(daemon).flatMap((source) => source.checks.map((check) => resultOf(source, check)))
}
