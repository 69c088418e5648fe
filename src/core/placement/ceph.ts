import { count, list } from '../phrase.ts'
import type { FailoverFacts } from './site.ts'

export type CephOutlook = {
  readonly outcome: 'writable' | 'blocked' | 'unknown'
  /** The reason, as a clause, unless Ceph stays writable. */
  readonly reason?: string
  /** The pools that block. Undefined if all do. */
  readonly pools?: readonly string[]
}

/** Reports whether one of Ceph's health checks means that a daemon is down or that copies are missing. */
export function isCephDegradedBy(check: string): boolean {
  return /^(?:OSD_DOWN|OSD_HOST_DOWN|MON_DOWN|PG_DEGRADED|PG_AVAILABILITY)\b/.test(check)
}

/**
 * Predicts whether Ceph accepts writes without a node. It needs a majority of its monitors, and each pool needs
 * `min_size` copies. Ceph's default rule puts each copy on another host, so some data has a copy on every host that is
 * missing. Returns undefined if the cluster has no Ceph.
 */
export function cephWithout({ model, settings, ceph: layout }: FailoverFacts, node: string): CephOutlook | undefined {
  const isInUse = [...(settings?.storages.values() ?? [])].some(({ cephPool }) => cephPool !== undefined)
  if (model.ceph === undefined && !isInUse) return undefined
  if (layout === undefined || model.ceph?.fresh !== true) {
    return { outcome: 'unknown', reason: 'its monitors, OSDs and pools have not been read' }
  }
  const { monitors, osds, pools } = layout
  const gone = new Set([node, ...model.nodes.filter(({ online }) => online === false).map(({ name }) => name)])
  const left = monitors.filter(({ host, inQuorum }) => inQuorum && !gone.has(host)).length
  if (left * 2 <= monitors.length) {
    return { outcome: 'blocked', reason: `it is left with ${left} of ${count(monitors.length, 'monitor')}` }
  }
  const hosts = new Set(osds.map(({ host }) => host))
  const missing = new Set(osds.filter(({ host, up }) => !up || gone.has(host)).map(({ host }) => host))
  const copiesOf = (size: number) => Math.max(0, Math.min(size, hosts.size) - missing.size)
  const blocked = pools.filter(({ size, minSize }) => copiesOf(size) < minSize)
  if (blocked.length > 0) {
    const reasons = blocked.map(
      ({ name, size, minSize }) =>
        `pool ${name} is left with ${count(copiesOf(size), 'copy', 'copies')} and needs ${minSize}`,
    )
    const outcome = blocked.every(({ hasCustomRule }) => hasCustomRule) ? 'unknown' : 'blocked'
    return { outcome, reason: list(reasons), pools: blocked.map(({ name }) => name) }
  }
  // The health is read more often than the layout, and also shows copies that are still being rebuilt.
  const isAllUp = osds.every(({ up }) => up) && monitors.every(({ inQuorum }) => inQuorum)
  const news = model.ceph.value.checks.filter(isCephDegradedBy)
  if (isAllUp && news.length > 0) return { outcome: 'unknown', reason: `it is degraded already (${news[0]})` }
  return { outcome: 'writable' }
}
