const instanceHostLabels = ['vantage', 'host'] as const

/** The metrics about redundant instances. They have no samples if the instance runs alone. */
export const INSTANCE_METRICS = {
  proxmox_watchdog_pair_leader: {
    type: 'gauge',
    help: 'Whether this instance is the leader.',
    labels: [],
  },
  proxmox_watchdog_pair_leader_since_timestamp_seconds: {
    type: 'gauge',
    help: 'When the leader took over.',
    labels: ['leader'],
  },
  proxmox_watchdog_pair_etcd_up: {
    type: 'gauge',
    help: 'Whether this instance can read and write etcd.',
    labels: [],
  },
  proxmox_watchdog_pair_instance_up: {
    type: 'gauge',
    help: 'Whether an instance holds its lease in etcd.',
    labels: ['vantage'],
  },
  proxmox_watchdog_pair_uncopied_rows: {
    type: 'gauge',
    help: 'Number of state rows that the leader has not replicated to etcd yet.',
    labels: [],
  },
  proxmox_watchdog_pair_transaction_seconds: {
    type: 'gauge',
    help: 'Duration of the leader’s last etcd transaction.',
    labels: [],
  },
  proxmox_watchdog_vantage_host_up: {
    type: 'gauge',
    help: 'Whether a host is up as seen from an instance.',
    labels: instanceHostLabels,
  },
  proxmox_watchdog_vantage_latency_seconds: {
    type: 'gauge',
    help: 'Response time of the host’s fastest reply in the instance’s last round.',
    labels: instanceHostLabels,
  },
  proxmox_watchdog_vantage_loss_ratio: {
    type: 'gauge',
    help: 'The share of the last 20 rounds in which a host did not reply to an instance.',
    labels: instanceHostLabels,
  },
} as const
