import { buildCheckSections } from './checks.ts'
import { buildDashboard, labelVariable } from './dashboard.ts'
import { barGaugePanel, type PanelSize, statPanel, tablePanel, timelinePanel, timeSeriesPanel } from './panels.ts'

const CLUSTER_SELECTOR = '{cluster="$cluster"}'
const NODE_SELECTOR = '{cluster="$cluster",node=~"$node"}'

/**
 * Returns a selector for a node or guest metric from the `/pve` endpoint. Two clusters may have nodes with the same
 * name, so the selector prefers the scrape target named after the cluster. Some setups scrape each node separately, so
 * it falls back to any target.
 */
const pveMetric = (metric: string, matchers: string) =>
  `(pve_${metric}{instance="$cluster",${matchers}} or on (id) pve_${metric}{${matchers}})`

const nodeMetric = (metric: string) =>
  `max by (node) (label_replace(${pveMetric(metric, 'id=~"node/($node)"')}, "node", "$1", "id", "node/(.+)"))`

const NODE_CORES = nodeMetric('cpu_usage_limit')
const NODE_CPU_USAGE = nodeMetric('cpu_usage_ratio')
const MEMORY_USED = nodeMetric('memory_usage_bytes')
const MEMORY_TOTAL = nodeMetric('memory_size_bytes')

/** Adds the guest's name to each series, and filters the guests by the dashboard's `$node` variable. */
const withGuestNameLabel = (value: string) =>
  `max by (id, name) (${value} * on (instance, id) group_left (name) ${pveMetric('guest_info', 'node=~"$node"')})`

const guestThroughput = (metric: string) => `sum(${withGuestNameLabel(`rate(pve_${metric}_total[$__rate_interval])`)})`

const STAT_SIZE: PanelSize = { width: 6, height: 4 }
const HALF_WIDTH: PanelSize = { width: 12, height: 8 }
const LOAD_THRESHOLDS = ['green', [0.8, 'orange'], [0.95, 'red']] as const

const SECTIONS = [
  {
    panels: [
      statPanel('Tolerated node failures', STAT_SIZE, {
        description: 'How many more node failures the cluster can survive without losing quorum, in the worst case.',
        queries: [{ expr: `min(proxmox_watchdog_cluster_quorum_margin${CLUSTER_SELECTOR})` }],
        thresholds: ['red', [1, 'green']],
        runbook: ['PveMarginZero'],
      }),
      statPanel('Quorum', STAT_SIZE, {
        description:
          'Whether the cluster has quorum. Without quorum, guests cannot be started or changed, and HA will reset the nodes.',
        queries: [{ expr: `max(proxmox_watchdog_cluster_quorate${CLUSTER_SELECTOR})` }],
        states: { 1: ['Yes', 'green'], 0: ['Lost', 'red'] },
        runbook: ['PveQuorumLost'],
      }),
      statPanel('Nodes offline', STAT_SIZE, {
        description: 'The number of cluster nodes that are currently offline.',
        queries: [
          { expr: `count(max by (node) (proxmox_watchdog_cluster_node_online${NODE_SELECTOR}) == 0) or vector(0)` },
        ],
        thresholds: ['green', [1, 'red']],
        runbook: ['PveNodeOffline'],
      }),
      statPanel('Running guests', STAT_SIZE, {
        description: 'The number of running VMs and containers.',
        queries: [{ expr: `sum(max by (guest) (proxmox_watchdog_cluster_guest_running${NODE_SELECTOR}))` }],
        runbook: ['PveGuestDown'],
      }),
      statPanel('CPU', STAT_SIZE, {
        description: 'CPU usage across all cores of the selected nodes.',
        queries: [{ expr: `sum(${NODE_CPU_USAGE} * ${NODE_CORES}) / sum(${NODE_CORES})` }],
        unit: 'percentunit',
        decimals: 0,
        thresholds: LOAD_THRESHOLDS,
      }),
      statPanel('Memory', STAT_SIZE, {
        description: 'Memory usage across the selected nodes.',
        queries: [{ expr: `sum(${MEMORY_USED}) / sum(${MEMORY_TOTAL})` }],
        unit: 'percentunit',
        decimals: 0,
        thresholds: LOAD_THRESHOLDS,
      }),
      statPanel('Fullest storage', STAT_SIZE, {
        description: 'The percentage of space used on the fullest storage.',
        queries: [{ expr: `max(proxmox_watchdog_cluster_storage_used_ratio${NODE_SELECTOR})` }],
        unit: 'percentunit',
        decimals: 0,
        thresholds: ['green', [0.8, 'orange'], [0.9, 'red']],
        runbook: ['PveStorageFull'],
      }),
      statPanel('Guests without backup', STAT_SIZE, {
        description: 'Guests that are not included in any enabled backup job.',
        queries: [
          {
            expr: `count(max by (guest) (proxmox_watchdog_cluster_guest_backed_up${CLUSTER_SELECTOR}) == 0) or vector(0)`,
          },
        ],
        thresholds: ['green', [1, 'orange']],
        runbook: ['PveGuestNotBackedUp', 'PveBackupFailed'],
      }),
    ],
  },
  {
    title: 'Load',
    panels: [
      timeSeriesPanel(
        'CPU',
        { width: 24, height: 10 },
        {
          description: 'CPU usage per node, plus the cluster average weighted by core count.',
          queries: [
            { expr: `sum(${NODE_CPU_USAGE} * ${NODE_CORES}) / sum(${NODE_CORES})`, legend: 'cluster' },
            { expr: NODE_CPU_USAGE, legend: '{{node}}' },
          ],
          unit: 'percentunit',
          min: 0,
          seriesColours: { cluster: 'text' },
        },
      ),
      timeSeriesPanel('Memory', HALF_WIDTH, {
        description: 'Memory usage of each node.',
        queries: [{ expr: `${MEMORY_USED} / ${MEMORY_TOTAL}`, legend: '{{node}}' }],
        unit: 'percentunit',
        min: 0,
        max: 1,
      }),
      barGaugePanel('Busiest guests', HALF_WIDTH, {
        description:
          'The ten guests with the highest CPU usage at the end of the time range, as a percentage of their assigned cores.',
        queries: [{ expr: `topk(10, ${withGuestNameLabel('pve_cpu_usage_ratio')})`, legend: '{{name}}' }],
        unit: 'percentunit',
        decimals: 0,
        min: 0,
        max: 1,
        thresholds: LOAD_THRESHOLDS,
      }),
      timeSeriesPanel('Guest network traffic', HALF_WIDTH, {
        description: 'The total network traffic of all guests.',
        queries: [
          { expr: guestThroughput('network_receive_bytes'), legend: 'received' },
          { expr: guestThroughput('network_transmit_bytes'), legend: 'sent' },
        ],
        unit: 'Bps',
        min: 0,
      }),
      timeSeriesPanel('Guest disk I/O', HALF_WIDTH, {
        description: 'The total disk throughput of all guests.',
        queries: [
          { expr: guestThroughput('disk_read_bytes'), legend: 'read' },
          { expr: guestThroughput('disk_written_bytes'), legend: 'written' },
        ],
        unit: 'Bps',
        min: 0,
      }),
    ],
  },
  {
    title: 'Quorum and capacity',
    panels: [
      timeSeriesPanel(
        'Votes',
        HALF_WIDTH,
        {
          description: 'Votes present and votes needed for quorum. The cluster loses quorum if too few are present.',
          queries: [
            { expr: `max(proxmox_watchdog_cluster_votes_present${CLUSTER_SELECTOR})`, legend: 'present' },
            { expr: `max(proxmox_watchdog_cluster_votes_needed${CLUSTER_SELECTOR})`, legend: 'needed' },
          ],
          decimals: 0,
          min: 0,
          seriesColours: { present: 'green', needed: 'red' },
          runbook: ['PveVotesMissing', 'PveQDeviceDown'],
        },
        { stepped: true },
      ),
      timelinePanel('Members', HALF_WIDTH, {
        description: 'Cluster membership over time.',
        queries: [{ expr: `max by (node) (proxmox_watchdog_cluster_node_online${NODE_SELECTOR})`, legend: '{{node}}' }],
        states: { 1: ['online', 'green'], 0: ['offline', 'red'] },
        runbook: ['PveNodeOffline'],
      }),
      timeSeriesPanel('Storage', HALF_WIDTH, {
        description: 'Usage of each storage. For local storage, the fullest node is shown.',
        queries: [
          {
            expr: `max by (storage) (proxmox_watchdog_cluster_storage_used_ratio${NODE_SELECTOR})`,
            legend: '{{storage}}',
          },
        ],
        unit: 'percentunit',
        min: 0,
        max: 1,
        thresholds: ['transparent', [0.9, 'red']],
        runbook: ['PveStorageFull'],
      }),
      nodesTable(HALF_WIDTH),
    ],
  },
]

export const clusterDashboard = buildDashboard({
  uid: 'proxmox-watchdog-cluster',
  title: 'Proxmox cluster',
  description: 'Quorum, health check results, and the state and load of nodes, guests and storage.',
  variables: [
    labelVariable({
      name: 'cluster',
      label: 'Cluster',
      labelValuesQuery: 'proxmox_watchdog_cluster_quorum_margin, cluster',
    }),
    labelVariable({
      name: 'node',
      label: 'Node',
      labelValuesQuery: 'proxmox_watchdog_cluster_node_online{cluster="$cluster"}, node',
      multiSelect: 'each',
    }),
  ],
  sections: [...SECTIONS, ...buildCheckSections(JSON.stringify(SECTIONS))],
})

function nodesTable(size: PanelSize) {
  const yesNoStates = { 1: ['yes', 'orange'], 0: ['no', 'text'] } as const
  const queryByNode = (metric: string) => ({ expr: `max by (node) (${metric}${NODE_SELECTOR})` })
  return tablePanel('Nodes', size, {
    description: 'The state of each node at the end of the time range.',
    queries: [
      queryByNode('proxmox_watchdog_cluster_node_online'),
      queryByNode('proxmox_watchdog_cluster_losing_costs_quorum'),
      { expr: nodeMetric('uptime_seconds') },
      queryByNode('proxmox_watchdog_cluster_updates_pending'),
      queryByNode('node_reboot_required'),
    ],
    columns: {
      node: { name: 'Node' },
      'Value #A': { name: 'Member', states: { 1: ['yes', 'green'], 0: ['no', 'red'] } },
      'Value #B': { name: 'Needed for quorum', states: yesNoStates },
      'Value #C': { name: 'Uptime', unit: 's', decimals: 0 },
      'Value #D': { name: 'Updates', decimals: 0 },
      'Value #E': { name: 'Reboot needed', states: yesNoStates },
    },
    runbook: ['PveRebootRequired', 'PveUpdatesPending'],
  })
}
