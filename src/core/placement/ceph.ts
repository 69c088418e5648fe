import { formatCount, formatList } from '../format.ts'
import type { FailoverFacts } from './failover-context.ts'

export type CephPrediction = {
  readonly outcome: 'writable' | 'blocked' | 'unknown'
  /** A clause that explains the outcome. Undefined if Ceph stays writable. */
  readonly reason?: string
  /** The pools that would block I/O. Undefined if all pools are affected. */
  readonly pools?: readonly string[]
}

/** Reports whether a Ceph health check means that a daemon is down or that data replicas are missing. */
export function isCephDegradedCheck(check: string): boolean {
  return /^(?:OSD_DOWN|OSD_HOST_DOWN|MON_DOWN|PG_DEGRADED|PG_AVAILABILITY)\b/.test(check)
}

/**
 * Predicts whether Ceph would still accept writes if a node failed. Returns undefined if the cluster has no Ceph.
 *
 * Ceph needs a majority of its monitors, and each pool needs `min_size` copies of its data. The default CRUSH rule puts
 * each copy on a different host. The prediction therefore subtracts one copy for each missing host.
 */
export function predictCephAfterNodeLoss(
  { model, settings, ceph: layout }: FailoverFacts,
  node: string,
): CephPrediction | undefined {
  const isInUse = [...(settings?.storages.values() ?? [])].some(({ cephPool }) => cephPool !== undefined)
  if (model.ceph === undefined && !isInUse) return undefined
  if (layout === undefined || model.ceph?.fresh !== true) {
    return { outcome: 'unknown', reason: 'the Ceph monitors, OSDs and pools have not been queried' }
  }
  const { monitors, osds, pools } = layout
  const offlineNodes = new Set([node, ...model.nodes.filter(({ online }) => online === false).map(({ name }) => name)])
  const remainingMonitors = monitors.filter(({ host, inQuorum }) => inQuorum && !offlineNodes.has(host)).length
  if (remainingMonitors * 2 <= monitors.length) {
    return {
      outcome: 'blocked',
      reason: `only ${remainingMonitors} of ${formatCount(monitors.length, 'monitor')} would remain`,
    }
  }
  const hosts = new Set(osds.map(({ host }) => host))
  const missingHosts = new Set(osds.filter(({ host, up }) => !up || offlineNodes.has(host)).map(({ host }) => host))
  const countRemainingCopies = (size: number) => Math.max(0, Math.min(size, hosts.size) - missingHosts.size)
  const blockedPools = pools.filter(({ size, minSize }) => countRemainingCopies(size) < minSize)
  if (blockedPools.length > 0) {
    const reasons = blockedPools.map(
      ({ name, size, minSize }) =>
        `pool ${name} would have ${formatCount(countRemainingCopies(size), 'copy', 'copies')} but needs ${minSize}`,
    )
    const outcome = blockedPools.every(({ hasCustomRule }) => hasCustomRule) ? 'unknown' : 'blocked'
    return { outcome, reason: formatList(reasons), pools: blockedPools.map(({ name }) => name) }
  }
  // The OSD and monitor lists may be out of date, so also use Ceph's health checks, which are polled more often. They
  // also show whether Ceph is still recovering data.
  const isAllUp = osds.every(({ up }) => up) && monitors.every(({ inQuorum }) => inQuorum)
  const degradedChecks = model.ceph.value.checks.filter(isCephDegradedCheck)
  if (isAllUp && degradedChecks.length > 0)
    return { outcome: 'unknown', reason: `Ceph is already degraded (${degradedChecks[0]})` }
  return { outcome: 'writable' }
}
