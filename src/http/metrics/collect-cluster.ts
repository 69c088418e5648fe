import { CLUSTER_ALERTS, clusterLabels } from '../../core/alert-catalog/cluster-table.ts'
import { whyNotReplicated } from '../../core/cluster/guest-duty.ts'
import { clusterWideMargin } from '../../core/cluster/margin.ts'
import { matchedHosts, nodesOfHosts } from '../../core/cluster/matching.ts'
import type { ClusterModel, NodeModel } from '../../core/cluster/model-types.ts'
import { isManagedElsewhere } from '../../core/power/managed-elsewhere.ts'
import type { State } from '../../core/state/types.ts'
import type { ApiCallStats } from '../../ports/cluster.ts'
import type { GuestResets } from '../../ports/guest-watchdog.ts'
import { updatesPending, viewsAgree } from '../views/cluster.ts'
import type { WatchedClusterModel } from '../views/cluster-models.ts'
import { asNumber, type SampleRecorder } from './table.ts'

/**
 * The service states of the HA manager (PVE::HA::Manager). If a service is in another state, that one is exported as
 * well.
 */
const SERVICE_STATES = [
  ...['started', 'stopped', 'request_stop', 'request_start', 'request_start_balance', 'fence', 'recovery'],
  ...['migrate', 'relocate', 'freeze', 'error', 'ignored', 'queued', 'deleting'],
]

/** Collects the metrics of one cluster. Values that could not be read are omitted. */
export function collectCluster({ watch, model }: WatchedClusterModel, state: State, put: SampleRecorder): void {
  collectQuorum(model, put)
  for (const node of model.nodes) collectNode(node, model, put)
  collectHa(model, put)
  collectGuests(model, put)
  collectStorages(model, put)
  collectReplication(model, nodesInMaintenance(model, state), put)
  for (const stat of watch.stats()) collectApiCallStats(stat, model.cluster, put)
}

function collectQuorum(model: ClusterModel, put: SampleRecorder): void {
  const { cluster, qdevice, agreement } = model
  const margin = clusterWideMargin(model)
  const labels = { cluster }
  const lately = Object.values(agreement.views).filter(({ standing }) => standing === 'no-quorum')
  if (margin !== undefined) put('proxmox_watchdog_cluster_quorate', labels, asNumber(margin.quorate))
  else if (lately.length > 0) put('proxmox_watchdog_cluster_quorate', labels, 0)
  if (margin !== undefined) {
    put('proxmox_watchdog_cluster_quorum_margin', labels, margin.survivesFailures)
    put('proxmox_watchdog_cluster_votes_present', labels, margin.presentVotes)
    put('proxmox_watchdog_cluster_votes_needed', labels, margin.neededVotes)
    put('proxmox_watchdog_cluster_votes_expected', labels, margin.expectedVotes)
  }
  if (qdevice?.fresh === true && qdevice.value.state !== 'none' && qdevice.value.state !== 'unknown') {
    put('proxmox_watchdog_cluster_qdevice_up', labels, asNumber(qdevice.value.state === 'connected'))
  }
  const agree = viewsAgree(model)
  if (agree !== undefined) put('proxmox_watchdog_cluster_views_agree', labels, asNumber(agree))
}

function collectNode(node: NodeModel, { cluster }: ClusterModel, put: SampleRecorder): void {
  const labels = { cluster, node: node.name }
  if (node.viewAgeMs !== undefined) put('proxmox_watchdog_cluster_view_age_seconds', labels, node.viewAgeMs / 1000)
  if (node.online !== undefined) put('proxmox_watchdog_cluster_node_online', labels, asNumber(node.online))
  if (node.costsQuorum !== undefined) {
    put('proxmox_watchdog_cluster_losing_costs_quorum', labels, asNumber(node.costsQuorum))
  }
  const updates = updatesPending(node)
  if (node.updates?.fresh === true) {
    if (updates !== undefined) put('proxmox_watchdog_cluster_updates_pending', labels, updates)
    if (node.rebootRequired !== undefined) put('node_reboot_required', labels, asNumber(node.rebootRequired))
  }
  if (node.clockOffsetS !== undefined) put('proxmox_watchdog_cluster_time_skew_seconds', labels, node.clockOffsetS)
  // The last known expiry is exported even if it is stale, because the certificate expires regardless.
  for (const { file, notAfterS } of node.certificates?.value ?? []) {
    put('proxmox_watchdog_cluster_certificate_expiry_timestamp_seconds', { ...labels, file }, notAfterS)
  }
}

function collectHa({ cluster, ha }: ClusterModel, put: SampleRecorder): void {
  if (ha?.fresh !== true) return
  const { armed, services } = ha.value
  if (armed !== 'unknown') put('proxmox_watchdog_cluster_ha_armed', { cluster }, asNumber(armed === 'armed'))
  for (const { sid, node, state } of services) {
    const labels = { cluster, service: sid, node }
    for (const each of SERVICE_STATES.includes(state) ? SERVICE_STATES : [...SERVICE_STATES, state]) {
      put('proxmox_watchdog_cluster_ha_service_state', { ...labels, state: each }, asNumber(each === state))
    }
  }
}

function collectGuests({ cluster, guests, backups, at }: ClusterModel, put: SampleRecorder): void {
  for (const { id, name, node, running, template, lastGoodBackupS, backedUp, backupJob } of guests) {
    const labels = { cluster, guest: id }
    if (running !== undefined && !template) {
      put('proxmox_watchdog_cluster_guest_running', { ...labels, name, node }, asNumber(running))
    }
    // The backup age is omitted if the backup job is disabled, because alert rules on it would fire forever.
    if (lastGoodBackupS !== undefined && backupJob !== 'disabled') {
      put('proxmox_watchdog_cluster_backup_age_seconds', labels, Math.max(0, at.wallMs / 1000 - lastGoodBackupS))
    }
    if (backedUp !== undefined && backups?.fresh === true) {
      put('proxmox_watchdog_cluster_guest_backed_up', labels, asNumber(backedUp))
    }
  }
}

function collectStorages({ cluster, storages }: ClusterModel, put: SampleRecorder): void {
  for (const { node, storage, active, usedBytes, totalBytes } of storages) {
    if (active === undefined) continue
    const labels = { cluster, node, storage }
    put('proxmox_watchdog_cluster_storage_active', labels, asNumber(active))
    if (active && totalBytes > 0) put('proxmox_watchdog_cluster_storage_used_ratio', labels, usedBytes / totalBytes)
  }
}

function nodesInMaintenance({ cluster, nodes }: ClusterModel, state: State): readonly string[] {
  const hosts = state.policy.hosts.filter((host) => host.cluster === cluster)
  const names = hosts.filter((host) => isManagedElsewhere(state, host)).map(({ name }) => name)
  return nodesOfHosts(names, nodes, matchedHosts(state, cluster))
}

function collectReplication(model: ClusterModel, inHands: readonly string[], put: SampleRecorder): void {
  const { cluster, replication, at } = model
  for (const job of replication) {
    const { id, fresh, failures, lastSyncS, idle } = job
    // Replication jobs that are disabled or being removed are omitted, because alert rules on them would fire forever.
    if (idle !== undefined) continue
    const labels = { cluster, job: id }
    const isOnHold = whyNotReplicated(job, model, inHands) !== undefined
    put('proxmox_watchdog_cluster_replication_on_hold', labels, asNumber(isOnHold))
    if (fresh) put('proxmox_watchdog_cluster_replication_failures', labels, failures)
    // The age of the last sync is exported even from stale data, so that it keeps growing while the job cannot be read.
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
 * Maps node alerts to the metrics that mirror them. The alerts are the only source, because the Proxmox API does not
 * report these conditions.
 */
const NODE_ALERT_METRICS = {
  PveGuestNotStarted: 'proxmox_watchdog_node_guests_not_started',
  PveFenceCountdown: 'proxmox_watchdog_node_fence_countdown',
  PveNodeRebooted: 'proxmox_watchdog_node_rebooted_unexpectedly',
} as const

export function collectNodeAlerts(state: State, put: SampleRecorder): void {
  for (const { name, subject, raised } of Object.values(state.alerts)) {
    if (!hasNodeAlertMetric(name)) continue
    const { cluster = '', node = '' } = clusterLabels(CLUSTER_ALERTS[name].about, subject)
    put(NODE_ALERT_METRICS[name], { cluster, node }, asNumber(raised?.holds === true))
  }
}

function hasNodeAlertMetric(name: string): name is keyof typeof NODE_ALERT_METRICS {
  return Object.hasOwn(NODE_ALERT_METRICS, name)
}

export function collectGuestResets(resets: readonly GuestResets[], put: SampleRecorder): void {
  for (const { cluster, guest, counts } of resets) {
    for (const [cause, count] of Object.entries(counts)) {
      put('proxmox_watchdog_guest_resets_total', { cluster, guest, cause }, count)
    }
  }
}
