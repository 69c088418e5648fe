type OldCluster = { readonly ceph: string; readonly cephFlags?: readonly string[] }
type OldHost = {
  readonly step: string
  readonly attempt: { readonly attempts: number; readonly actionId?: string }
  readonly switchedOnAt?: object
}
type OldPowerOutageRow = {
  readonly clusters: Readonly<Record<string, OldCluster>>
  readonly hosts: Readonly<Record<string, OldHost>>
}

/**
 * The flags that were set by releases that did not store them, in the order in which they are cleared. `pause` is first
 * because it stops all I/O.
 */
export const OLD_CEPH_FLAGS = ['pause', 'nodown', 'nobackfill', 'norebalance', 'norecover', 'noout'] as const

export function upgradePowerOutageRow(row: OldPowerOutageRow): object {
  return { ...row, clusters: mapValues(row.clusters, upgradeCluster), hosts: mapValues(row.hosts, upgradeHost) }
}

function upgradeCluster(cluster: OldCluster): object {
  return cluster.ceph === 'clear' ? cluster : { ...cluster, cephFlags: cluster.cephFlags ?? OLD_CEPH_FLAGS }
}

/**
 * Version 0.1.0 did not store when it had switched a host on. Its attempt counts as still in flight, so that the next
 * start takes the host as switched on just then, and keeps the next one waiting.
 */
function upgradeHost(host: OldHost): object {
  const { step, attempt, switchedOnAt } = host
  if (step !== 'starting' || attempt.attempts === 0 || switchedOnAt !== undefined) return host
  return { ...host, attempt: { ...attempt, actionId: attempt.actionId ?? 'unknown' } }
}

function mapValues<T>(values: Readonly<Record<string, T>>, upgrade: (value: T) => object): object {
  return Object.fromEntries(Object.entries(values).map(([key, value]) => [key, upgrade(value)]))
}
