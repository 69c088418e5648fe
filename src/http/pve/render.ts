import { SECTIONS } from '../../core/cluster/sections.ts'
import type {
  BackupSettings,
  ClusterStatus,
  NodeView,
  ReadError,
  ReplicationStatus,
  Section,
  TimedReading,
} from '../../core/cluster/types.ts'
import type { QDevice } from '../../core/state/features/update-observation.ts'
import { elapsedMs } from '../../core/time.ts'
import { formatLabels, MetricText } from '../metric-text.ts'
import { type ResourceRows, toResourceRows, writeResources } from './resources.ts'
import type { NodeLocalData, ScrapeData } from './target.ts'

export type MetricGroups = { readonly cluster: boolean; readonly node: boolean }

/**
 * Renders one scrape with the names and labels of prometheus-pve-exporter 3.10
 * (https://github.com/prometheus-pve/prometheus-pve-exporter), so that its dashboards and rules keep working.
 */
export async function renderPve(data: ScrapeData, groups: MetricGroups): Promise<string> {
  const text = new MetricText()
  const { resources, status } = data
  if (groups.cluster) {
    const rows = resources === undefined ? undefined : toResourceRows(resources)
    if (status !== undefined || rows !== undefined) writeUpMetric(status, rows, text)
    if (rows !== undefined) await writeResources(rows, text)
    writeCluster(data, text)
  }
  if (groups.node) {
    writeNodes(data.nodes, new Map(resources?.guests.map(({ vmid, type }) => [vmid, type])), text)
  }
  writeScrapeMetrics(data, text)
  return text.toString()
}

/**
 * Writes `pve_up` for the cluster, nodes, guests and storages. Anything on an offline node counts as down, whatever its
 * last reported state.
 */
function writeUpMetric(status: ClusterStatus | undefined, rows: ResourceRows | undefined, text: MetricText): void {
  text.startFamily(
    'pve_up',
    'gauge',
    'Whether the node is online, the guest is running, the storage is available, or the cluster has quorum.',
  )
  if (status?.name !== undefined) text.sample('pve_up', formatLabels({ id: clusterId(status) }), status.quorate)
  for (const { name, online } of status?.members ?? [])
    text.sample('pve_up', formatLabels({ id: `node/${name}` }), online)
  for (const row of rows?.guests ?? []) text.sample('pve_up', row.labels, row.isNodeOnline && row.status === 'running')
  for (const row of rows?.storages ?? [])
    text.sample('pve_up', row.labels, row.isNodeOnline && row.status === 'available')
}

/** Writes the metrics that exist once per cluster. */
function writeCluster({ status, resources, version, backups, qdevice }: ScrapeData, text: MetricText): void {
  if (status !== undefined) {
    const levels = new Map(resources?.nodes.map(({ node, level }) => [node, level]))
    text.startFamily('pve_node_info', 'gauge', 'Information about the node, as labels.')
    for (const { name, nodeId } of status.members) {
      const labels = { id: `node/${name}`, level: levels.get(name) ?? '', name, nodeid: String(nodeId) }
      text.sample('pve_node_info', formatLabels(labels), 1)
    }
    writeClusterInfo(status, text)
  }
  if (version !== undefined) {
    text.startFamily('pve_version_info', 'gauge', 'The Proxmox VE version, as labels.')
    const { release, repoId, version: full } = version
    text.sample('pve_version_info', formatLabels({ release, repoid: repoId, version: full }), 1)
  }
  if (backups !== undefined) writeBackups(backups, status, text)
  if (qdevice !== undefined && status?.name !== undefined) writeQDevice(qdevice, clusterId(status), text)
}

const clusterId = ({ name = '' }: ClusterStatus) => `cluster/${name}`

function writeClusterInfo(status: ClusterStatus, text: MetricText): void {
  if (status.name === undefined) return
  text.startFamily('pve_cluster_info', 'gauge', 'Information about the cluster, as labels.')
  const labels = {
    id: clusterId(status),
    nodes: String(status.members.length),
    quorate: status.quorate ? '1' : '0',
    version: String(status.configVersion ?? ''),
  }
  text.sample('pve_cluster_info', formatLabels(labels), 1)
}

function writeBackups({ notBackedUp }: BackupSettings, status: ClusterStatus | undefined, text: MetricText): void {
  text.startFamily('pve_not_backed_up_total', 'gauge', 'Number of guests not covered by any backup job.')
  // A standalone node has no cluster name, so its own name is used.
  const name = status?.name ?? status?.members.find(({ local }) => local)?.name
  if (name !== undefined) {
    text.sample('pve_not_backed_up_total', formatLabels({ id: `cluster/${name}` }), notBackedUp.length)
  }
  text.startFamily('pve_not_backed_up_info', 'gauge', 'Set to 1 for each guest not covered by any backup job.')
  for (const { id } of notBackedUp) text.sample('pve_not_backed_up_info', formatLabels({ id }), 1)
}

function writeQDevice(qdevice: QDevice, id: string, text: MetricText): void {
  if (qdevice.state === 'none') return
  text.startFamily('pve_qdevice_up', 'gauge', 'Whether the QDevice is connected.')
  text.sample('pve_qdevice_up', formatLabels({ id }), qdevice.state === 'connected')
  text.startFamily('pve_qdevice_info', 'gauge', 'Information about the QDevice, as labels.')
  const labels = {
    algorithm: qdevice.algorithm ?? '',
    id,
    model: qdevice.model ?? '',
    qnetd_host: qdevice.host ?? '',
    // The `state` label holds the QDevice state as Proxmox reports it, such as `Connect failed`.
    state: qdevice.words.split(',')[0] ?? '',
    tie_breaker: qdevice.tieBreaker ?? '',
  }
  text.sample('pve_qdevice_info', formatLabels(labels), 1)
}

/** Writes the metrics that come from individual nodes: guest settings and replication jobs. */
function writeNodes(nodes: readonly NodeLocalData[], guestTypes: ReadonlyMap<number, string>, text: MetricText): void {
  text.startFamily('pve_onboot_status', 'gauge', 'Whether the guest starts when its node boots.')
  for (const { node, guests = {} } of nodes) {
    for (const [id, { onboot }] of Object.entries(guests)) {
      text.sample('pve_onboot_status', formatLabels({ id, node, type: id.split('/')[0] ?? '' }), onboot)
    }
  }
  // Both the source and the target node report each replication job. The source's report takes precedence.
  const jobs = new Map<string, ReplicationStatus>()
  for (const { node, replication = [] } of nodes) {
    for (const job of replication) if (!jobs.has(job.id) || job.source === node) jobs.set(job.id, job)
  }
  writeReplication([...jobs.values()], guestTypes, text)
}

const REPLICATION_METRICS = [
  ['pve_replication_duration_seconds', 'durationS', 'How long the last replication took.'],
  [
    'pve_replication_last_sync_timestamp_seconds',
    'lastSyncS',
    'When the replication job last succeeded, or 0 if it never has.',
  ],
  ['pve_replication_last_try_timestamp_seconds', 'lastTryS', 'When the replication job last ran.'],
  ['pve_replication_next_sync_timestamp_seconds', 'nextSyncS', 'When the replication job will next run.'],
  ['pve_replication_failed_syncs', 'failures', 'Consecutive failures of the replication job.'],
] as const

function writeReplication(
  jobs: readonly ReplicationStatus[],
  guestTypes: ReadonlyMap<number, string>,
  text: MetricText,
): void {
  for (const [name, field, help] of REPLICATION_METRICS) {
    text.startFamily(name, 'gauge', help)
    for (const job of jobs) text.sample(name, formatLabels({ id: job.id }), job[field])
  }
  text.startFamily('pve_replication_info', 'gauge', 'Information about the replication job, as labels.')
  for (const { id, guest, source, target, type } of jobs) {
    const labels = {
      guest: `${guestTypes.get(guest) ?? 'qemu'}/${guest}`,
      id,
      source: `node/${source}`,
      target: `node/${target}`,
      type,
    }
    text.sample('pve_replication_info', formatLabels(labels), 1)
  }
}

/**
 * Writes the age of each section of Proxmox data, and flags the sections that could not be read.
 * prometheus-pve-exporter does not have these metrics.
 */
function writeScrapeMetrics({ views, now }: ScrapeData, text: MetricText): void {
  text.startFamily(
    'pve_scrape_section_age_seconds',
    'gauge',
    'Time since each section of Proxmox data was last fetched from the node.',
  )
  for (const view of views) {
    for (const section of SECTIONS) {
      const reading = getSectionReading(view, section)
      if (reading === undefined) continue
      const ageS = Math.max(0, elapsedMs(reading.at, now)) / 1000
      text.sample('pve_scrape_section_age_seconds', formatLabels({ node: view.node, section }), ageS)
    }
  }
  text.startFamily(
    'pve_scrape_section_error',
    'gauge',
    'Set to 1 for each section of Proxmox data that could not be fetched, with the error code as a label.',
  )
  for (const { node, errors } of views) {
    for (const [section, { code }] of Object.entries(errors) as [Section, ReadError][]) {
      text.sample('pve_scrape_section_error', formatLabels({ node, section, code }), 1)
    }
  }
}

function getSectionReading(view: NodeView, section: Section): TimedReading<unknown> | undefined {
  return view[section === 'node' ? 'own' : section]
}
