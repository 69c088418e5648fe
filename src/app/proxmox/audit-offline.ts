import { watchCluster } from '../../clients/proxmox/watch.ts'
import { createNodeShell, withNodeNameLookup } from '../../clients/ssh/node-shell.ts'
import type { Configuration } from '../../config/configuration.ts'
import { audit } from '../../core/audit/audit.ts'
import { fitToMachine, type Risk } from '../../core/risk-catalog/risk.ts'
import { lacksSudo } from '../../io/process/in-path.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import { SystemClock } from '../system-clock.ts'
import { configuredClusters } from './configured-clusters.ts'
import { collectAuditInput } from './gather-audit.ts'
import { HostNodeMatcher } from './host-matching.ts'

const INITIAL_POLL_TIMEOUT_MS = 20_000
const RECHECK_INTERVAL_MS = 200

/** Runs the audit from a single poll of each cluster, without a running watchdog. */
export async function auditOffline(configuration: Configuration): Promise<readonly Risk[]> {
  const clock = new SystemClock()
  const clusters = configuredClusters(configuration)
  const watches = clusters.map(({ settings }) => watchCluster(settings, { clock, random: Math.random }))
  const hostMatcher = new HostNodeMatcher(clock, () => configuration)
  const shells = clusters.flatMap(({ settings: { cluster }, ssh }, index) => {
    const hostOf = (node: string) => hostMatcher.findHostName(cluster, node, watches[index]?.views())
    return ssh === undefined ? [] : [withNodeNameLookup(createNodeShell(cluster, ssh), hostOf)]
  })
  try {
    if (clusters.length > 0) await hostMatcher.resolve()
    for (
      let waitedMs = 0;
      waitedMs < INITIAL_POLL_TIMEOUT_MS && !watches.every(hasInitialData);
      waitedMs += RECHECK_INTERVAL_MS
    )
      await clock.sleep(RECHECK_INTERVAL_MS)
    // The guest configurations can be read only after the guests have been listed. The audit needs them to check the
    // guest that runs the watchdog.
    await Promise.all(watches.map((watch) => watch.refresh(['guests', 'replication', 'storage', 'ceph'])))
    const risks = audit(await collectAuditInput({ configuration, clock, watches, shells, hostMatcher, disarmed: [] }))
    return fitToMachine(risks, { lacksSudo: lacksSudo(), variables: configuration.variables })
  } finally {
    await Promise.all(watches.map((watch) => watch.close()))
  }
}

/**
 * Reports whether the first poll has finished. Every endpoint must have returned either the data that the audit needs
 * or an error.
 */
function hasInitialData(watch: ClusterWatch): boolean {
  const { views } = watch.views()
  return watch.endpoints().every(({ node, ok, lastError }) => {
    if (!ok) return lastError !== undefined
    const view = views[node ?? '']
    const isSettled = (data: unknown, error: unknown) => data !== undefined || error !== undefined
    return (
      isSettled(view?.own, view?.errors.node) &&
      isSettled(view?.resources, view?.errors.resources) &&
      isSettled(view?.ha, view?.errors.ha)
    )
  })
}
