import type { GuestResource, NodeRow, Resources, StorageRow } from '../../core/cluster/types.ts'
import { mapInSteps } from '../../io/event-loop.ts'
import { formatLabels, type MetricText } from '../metric-text.ts'

/**
 * The guests, nodes and storages of a cluster. Each row includes its preformatted Prometheus labels, which many metric
 * families reuse.
 */
export type ResourceRows = {
  readonly guests: readonly (GuestResource & { readonly labels: string; readonly isNodeOnline: boolean })[]
  readonly nodes: readonly (NodeRow & { readonly id: string; readonly labels: string })[]
  readonly storages: readonly (StorageRow & { readonly labels: string; readonly isNodeOnline: boolean })[]
}

/**
 * Adds the formatted labels to each resource. Guests and storages also get `isNodeOnline`, because Proxmox keeps
 * reporting their last known values after their node goes offline.
 */
export function toResourceRows({ guests, nodes, storages }: Resources): ResourceRows {
  const offlineNodes = new Set(nodes.filter(({ online }) => !online).map(({ node }) => node))
  const withLabels = <T extends { readonly id: string; readonly node: string }>(row: T) => ({
    ...row,
    labels: formatLabels({ id: row.id }),
    isNodeOnline: !offlineNodes.has(row.node),
  })
  return {
    guests: guests.map(withLabels),
    nodes: nodes.map((row) => ({ ...row, id: `node/${row.node}`, labels: formatLabels({ id: `node/${row.node}` }) })),
    storages: storages.map(withLabels),
  }
}

/** Writes the size, usage, traffic and state of guests, nodes and storages. */
export async function writeResources(rows: ResourceRows, text: MetricText): Promise<void> {
  const writers = [writeSizeMetrics, writeTrafficMetrics, writeLoadMetrics, writeStateMetrics, writeInfoMetrics]
  await mapInSteps(writers, (write) => write(rows, text))
}

function writeSizeMetrics({ guests, nodes, storages }: ResourceRows, text: MetricText): void {
  text.startFamily('pve_disk_size_bytes', 'gauge', 'Size of a storage, a node’s root disk, or a guest’s disk.')
  // Skip inactive storages, which report no size.
  const storagesWithSize = storages.filter(({ totalBytes, status }) => totalBytes > 0 || status === 'available')
  for (const row of guests) text.sample('pve_disk_size_bytes', row.labels, row.diskMaxBytes)
  for (const row of nodes) text.sample('pve_disk_size_bytes', row.labels, row.diskMaxBytes)
  for (const row of storagesWithSize) text.sample('pve_disk_size_bytes', row.labels, row.totalBytes)
  text.startFamily(
    'pve_disk_usage_bytes',
    'gauge',
    'Used disk space. Always 0 for VMs, because Proxmox cannot see their disk usage.',
  )
  for (const row of guests) if (row.isNodeOnline) text.sample('pve_disk_usage_bytes', row.labels, row.diskBytes)
  for (const row of nodes) if (row.online) text.sample('pve_disk_usage_bytes', row.labels, row.diskBytes)
  for (const row of storagesWithSize)
    if (row.isNodeOnline) text.sample('pve_disk_usage_bytes', row.labels, row.usedBytes)
  text.startFamily('pve_memory_size_bytes', 'gauge', 'Total memory of a node, or the memory limit of a guest.')
  for (const row of guests) text.sample('pve_memory_size_bytes', row.labels, row.memoryMaxBytes)
  for (const row of nodes) text.sample('pve_memory_size_bytes', row.labels, row.memoryMaxBytes)
  text.startFamily('pve_memory_usage_bytes', 'gauge', 'Used memory of a node or a guest.')
  for (const row of guests) if (row.isNodeOnline) text.sample('pve_memory_usage_bytes', row.labels, row.memoryBytes)
  for (const row of nodes) if (row.online) text.sample('pve_memory_usage_bytes', row.labels, row.memoryBytes)
}

/**
 * The traffic metrics. Each is exported twice: as a gauge under its old name, and as a counter with the suffix
 * `_total`.
 */
const TRAFFIC_METRICS = [
  [
    'pve_network_transmit_bytes',
    'pve_network_transmit_bytes_total',
    'netOutBytes',
    'Bytes sent by the guest since it started.',
  ],
  [
    'pve_network_receive_bytes',
    'pve_network_receive_bytes_total',
    'netInBytes',
    'Bytes received by the guest since it started.',
  ],
  [
    'pve_disk_write_bytes',
    'pve_disk_written_bytes_total',
    'diskWriteBytes',
    'Bytes written by the guest since it started.',
  ],
  ['pve_disk_read_bytes', 'pve_disk_read_bytes_total', 'diskReadBytes', 'Bytes read by the guest since it started.'],
] as const

function writeTrafficMetrics({ guests }: ResourceRows, text: MetricText): void {
  for (const [gauge, counter, field, help] of TRAFFIC_METRICS) {
    text.startFamily(gauge, 'gauge', `${help} Legacy name for ${counter}.`)
    for (const row of guests) if (row.isNodeOnline) text.sample(gauge, row.labels, row[field] ?? 0)
  }
  for (const [, counter, field, help] of TRAFFIC_METRICS) {
    text.startFamily(counter, 'counter', help)
    for (const row of guests) if (row.isNodeOnline) text.sample(counter, row.labels, row[field] ?? 0)
  }
}

function writeLoadMetrics({ guests, nodes, storages }: ResourceRows, text: MetricText): void {
  text.startFamily('pve_cpu_usage_ratio', 'gauge', 'CPU usage of a node or a guest, from 0 to 1.')
  for (const row of guests) if (row.isNodeOnline) text.sample('pve_cpu_usage_ratio', row.labels, row.cpuRatio)
  for (const row of nodes) if (row.online) text.sample('pve_cpu_usage_ratio', row.labels, row.cpuRatio)
  text.startFamily('pve_cpu_usage_limit', 'gauge', 'Number of CPUs available to a node or a guest.')
  for (const row of guests) text.sample('pve_cpu_usage_limit', row.labels, row.cpus)
  for (const row of nodes) text.sample('pve_cpu_usage_limit', row.labels, row.cpus)
  text.startFamily('pve_uptime_seconds', 'gauge', 'How long a node or a guest has been running.')
  for (const row of guests) if (row.isNodeOnline) text.sample('pve_uptime_seconds', row.labels, row.uptimeS)
  for (const row of nodes) if (row.online) text.sample('pve_uptime_seconds', row.labels, row.uptimeS)
  text.startFamily('pve_storage_shared', 'gauge', 'Whether several nodes share the storage.')
  for (const row of storages) text.sample('pve_storage_shared', row.labels, row.shared)
}

function writeStateMetrics({ guests, nodes }: ResourceRows, text: MetricText): void {
  text.startFamily(
    'pve_ha_state',
    'gauge',
    'Set to 1 for the current HA state. All states are 0 for a guest not managed by HA.',
  )
  for (const { labels, haState } of guests)
    text.appendLines(formatStateLines('pve_ha_state', labels, GUEST_HA_STATES, haState))
  for (const { labels, haState } of nodes)
    text.appendLines(formatStateLines('pve_ha_state', labels, NODE_HA_STATES, haState))
  text.startFamily('pve_lock_state', 'gauge', 'Set to 1 for the guest’s current lock type, and 0 for all other types.')
  for (const { labels, lock } of guests)
    text.appendLines(formatStateLines('pve_lock_state', labels, GUEST_LOCK_TYPES, lock))
}

function writeInfoMetrics({ guests, storages }: ResourceRows, text: MetricText): void {
  text.startFamily('pve_guest_info', 'gauge', 'Information about the guest, as labels.')
  for (const { id, name, node, tags, template, type } of guests) {
    const labels = { id, name, node, tags: tags.join(';'), template: template ? '1' : '0', type }
    text.sample('pve_guest_info', formatLabels(labels), 1)
  }
  text.startFamily('pve_storage_info', 'gauge', 'Information about the storage, as labels.')
  for (const { id, node, storage, pluginType, content } of storages) {
    // Sort the content types, because Proxmox returns them in varying order. Each order would create a separate series.
    const sortedContent = content.split(',').sort().join(',')
    text.sample(
      'pve_storage_info',
      formatLabels({ content: sortedContent, id, node, plugintype: pluginType, storage }),
      1,
    )
  }
}

const GUEST_HA_STATES = [
  ...['stopped', 'request_stop', 'request_start', 'request_start_balance', 'started', 'fence', 'recovery'],
  ...['migrate', 'relocate', 'freeze', 'error'],
]
const NODE_HA_STATES = ['online', 'maintenance', 'unknown', 'fence', 'gone']
const GUEST_LOCK_TYPES = [
  ...['backup', 'clone', 'create', 'migrate', 'rollback', 'snapshot', 'snapshot-delete', 'suspended', 'suspending'],
]

const MAX_CACHE_ENTRIES = 20_000
const stateLineCache = new Map<string, string>()

/**
 * Returns one line per state, with the value 1 for the current state. The lines are cached across scrapes, because they
 * make up more than half of the output and rarely change. `labels` comes from `formatLabels`.
 */
function formatStateLines(
  name: string,
  labels: string,
  states: readonly string[],
  currentState: string | undefined,
): string {
  const key = `${name}${labels}${currentState ?? ''}`
  const cachedLines = stateLineCache.get(key)
  if (cachedLines !== undefined) return cachedLines
  const prefix = `${name}${labels.slice(0, -1)}`
  const lines = states.map((state) => `${prefix},state="${state}"} ${state === currentState ? 1 : 0}\n`).join('')
  // Clear the whole cache when it is full. This is rare, because the cache only fills up after thousands of guests have
  // been added and removed.
  if (stateLineCache.size >= MAX_CACHE_ENTRIES) stateLineCache.clear()
  stateLineCache.set(key, lines)
  return lines
}
