import type { CheckAlertName } from '../../core/alert-catalog/names.ts'
import { checkAlertLabels } from '../../core/checks/catalog.ts'
import { explainIdleReplication } from '../../core/cluster/guest-state.ts'
import { listHostsWithNodes, listNodeNamesForHosts } from '../../core/cluster/host-matching.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { getPresence } from '../../core/power/presence/presence.ts'
import type { State } from '../../core/state/types.ts'
import type { ApiCallStats } from '../../ports/cluster.ts'
import type { GuestResetCounts } from '../../ports/guest-watchdog.ts'
import type { WatchedClusterModel } from '../views/cluster-models.ts'
import { asNumber, type SampleRecorder } from './table.ts'

/** Collects the metrics of one cluster. Values that could not be read are omitted. */
export function collectCluster({ watch, model }: WatchedClusterModel, state: State, put: SampleRecorder): void {
  collectGuests(model, put)
  collectReplication(model, nodesInMaintenance(model, state), put)
  for (const stat of watch.stats()) collectApiCallStats(stat, model.cluster, put)
}

function collectGuests({ cluster, guests, backups, at }: ClusterModel, put: SampleRecorder): void {
  for (const { id, lastGoodBackupS, backedUp, backupJob } of guests) {
    const labels = { cluster, guest: id }
    // Omit the backup age if the backup job is disabled. Otherwise an alert on the growing age would fire forever.
    if (lastGoodBackupS !== undefined && backupJob !== 'disabled') {
      put('proxmox_watchdog_cluster_backup_age_seconds', labels, Math.max(0, at.wallMs / 1000 - lastGoodBackupS))
    }
    if (backedUp !== undefined && backups?.fresh === true) {
      put('proxmox_watchdog_cluster_guest_backed_up', labels, asNumber(backedUp))
    }
  }
}

function nodesInMaintenance({ cluster, nodes, at }: ClusterModel, state: State): readonly string[] {
  const hosts = state.policy.hosts.filter((host) => host.cluster === cluster)
  const names = hosts.filter((host) => getPresence(state, host, at).excuse !== undefined).map(({ name }) => name)
  return listNodeNamesForHosts(names, nodes, listHostsWithNodes(state, cluster))
}

function collectReplication(model: ClusterModel, nodesExpectedDown: readonly string[], put: SampleRecorder): void {
  const { cluster, replication, at } = model
  for (const job of replication) {
    const { id, fresh, failures, lastSyncS, idle } = job
    // Skip replication jobs that are disabled or being removed. Otherwise alerts on their metrics would fire forever.
    if (idle !== undefined) continue
    const labels = { cluster, job: id }
    const isOnHold = explainIdleReplication(job, model, nodesExpectedDown) !== undefined
    put('proxmox_watchdog_cluster_replication_on_hold', labels, asNumber(isOnHold))
    if (fresh) put('proxmox_watchdog_cluster_replication_failures', labels, failures)
    // Export the time since the last sync even if the job's status is stale. This way, the metric keeps growing while
    // the status cannot be read.
    if (lastSyncS > 0) {
      put('proxmox_watchdog_cluster_replication_age_seconds', labels, Math.max(0, at.wallMs / 1000 - lastSyncS))
    }
  }
}

function collectApiCallStats(
  { endpoint, section, calls, errors, lastDurationMs }: ApiCallStats,
  cluster: string,
  put: SampleRecorder,
): void {
  const labels = { cluster, endpoint, section }
  put('proxmox_watchdog_cluster_api_calls_total', labels, calls)
  for (const [code, count] of Object.entries(errors)) {
    put('proxmox_watchdog_cluster_api_errors_total', { ...labels, code }, count)
  }
  put('proxmox_watchdog_cluster_api_call_duration_seconds', labels, lastDurationMs / 1000)
}

/**
 * Maps the names of node alerts to the metrics that export their state. These metrics are derived from the alerts,
 * because the Proxmox API does not report the underlying conditions.
 */
const NODE_ALERT_METRICS = {
  PveGuestNotStarted: 'proxmox_watchdog_node_guests_not_started',
  PveFenceCountdown: 'proxmox_watchdog_node_fence_countdown',
  PveNodeRebooted: 'proxmox_watchdog_node_rebooted_unexpectedly',
} as const satisfies Partial<Record<CheckAlertName, string>>

export function collectNodeAlerts(state: State, put: SampleRecorder): void {
  for (const { name, subject, raised } of Object.values(state.alerts)) {
    if (!hasNodeAlertMetric(name)) continue
    const { cluster = '', node = '' } = checkAlertLabels(name, subject)
    put(NODE_ALERT_METRICS[name], { cluster, node }, asNumber(raised?.holds === true))
  }
}

function hasNodeAlertMetric(name: string): name is keyof typeof NODE_ALERT_METRICS {
  return Object.hasOwn(NODE_ALERT_METRICS, name)
}

export function collectGuestResets(resets: readonly GuestResetCounts[], put: SampleRecorder): void {
  for (const { cluster, guest, counts } of resets) {
    for (const [cause, count] of Object.entries(counts)) {
      put('proxmox_watchdog_guest_resets_total', { cluster, guest, cause }, count)
    }
  }
}
