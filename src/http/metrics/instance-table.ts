const INSTANCE_HOST_LABELS = ['vantage', 'host'] as const

/** The metrics for a setup with redundant watchdog instances. They have no samples on a standalone instance. */
export const INSTANCE_METRICS = {
  proxmox_watchdog_pair_leader: {
    type: 'gauge',
    help: 'Whether this watchdog instance is the leader.',
    labels: [],
  },
  proxmox_watchdog_pair_leader_since_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the current leader was elected.',
    labels: ['leader'],
  },
  proxmox_watchdog_pair_etcd_up: {
    type: 'gauge',
    help: 'Whether this watchdog instance can read from and write to etcd.',
    labels: [],
  },
  proxmox_watchdog_pair_instance_up: {
    type: 'gauge',
    help: 'Whether the given watchdog instance holds its lease in etcd.',
    labels: ['vantage'],
  },
  proxmox_watchdog_pair_uncopied_rows: {
    type: 'gauge',
    help: 'Number of state records that the leader has not replicated to etcd yet.',
    labels: [],
  },
  proxmox_watchdog_pair_transaction_seconds: {
    type: 'gauge',
    help: 'Duration of the leader’s last etcd transaction.',
    labels: [],
  },
  proxmox_watchdog_vantage_host_up: {
    type: 'gauge',
    help: 'Whether the host is up according to the probes of the given watchdog instance.',
    labels: INSTANCE_HOST_LABELS,
  },
  proxmox_watchdog_vantage_latency_seconds: {
    type: 'gauge',
    help: 'Fastest response time from the host when the given watchdog instance last checked it.',
    labels: INSTANCE_HOST_LABELS,
  },
  proxmox_watchdog_vantage_loss_ratio: {
    type: 'gauge',
    help: 'Fraction of the last 20 checks in which the given watchdog instance received no reply from the host.',
    labels: INSTANCE_HOST_LABELS,
  },
} as const
