import { INSTANCE_METRICS } from './instance-table.ts'

/** The definition of one metric. */
export type Metric = {
  readonly type: 'gauge' | 'counter'
  /** The one-sentence description that Prometheus shows. */
  readonly help: string
  readonly labels: readonly string[]
  /**
   * The name under which the metric was released. Its series are written under both names, so avoid this for per-host
   * metrics.
   */
  readonly formerly?: string
}

const cluster = ['cluster'] as const
const node = ['cluster', 'node'] as const
const storage = ['cluster', 'node', 'storage'] as const
const guest = ['cluster', 'guest'] as const
const job = ['cluster', 'job'] as const
const call = ['cluster', 'endpoint', 'section'] as const

/** The metrics of Proxmox clusters. A value is missing if it could not be read recently. */
const CLUSTER_METRICS = {
  proxmox_watchdog_cluster_quorate: {
    type: 'gauge',
    help: 'Whether the cluster has quorum, by the view that is believed; 0 where every node that answers says no.',
    labels: cluster,
  },
  proxmox_watchdog_cluster_quorum_margin: {
    type: 'gauge',
    help: 'How many more nodes may fail, whichever they are, without losing quorum.',
    labels: cluster,
  },
  proxmox_watchdog_cluster_votes_present: { type: 'gauge', help: 'Votes present.', labels: cluster },
  proxmox_watchdog_cluster_votes_needed: { type: 'gauge', help: 'Votes that quorum needs.', labels: cluster },
  proxmox_watchdog_cluster_votes_expected: { type: 'gauge', help: 'Votes that are configured.', labels: cluster },
  proxmox_watchdog_cluster_qdevice_up: {
    type: 'gauge',
    help: 'Whether the QDevice is connected, on every node that reports it; missing where there is none.',
    labels: cluster,
  },
  proxmox_watchdog_cluster_views_agree: {
    type: 'gauge',
    help: 'Whether the nodes that were read lately agree on who is there and who has quorum; missing with fewer than two.',
    labels: cluster,
  },
  proxmox_watchdog_cluster_view_age_seconds: {
    type: 'gauge',
    help: 'How old the own view of the node is; missing where it was never read.',
    labels: node,
  },
  proxmox_watchdog_cluster_node_online: {
    type: 'gauge',
    help: 'Whether the node is a member, by the view that is believed.',
    labels: node,
  },
  proxmox_watchdog_cluster_losing_costs_quorum: {
    type: 'gauge',
    help: 'Whether losing this node would cost quorum; missing for an offline node.',
    labels: node,
  },
  proxmox_watchdog_cluster_ha_armed: {
    type: 'gauge',
    help: 'Whether HA is armed; missing before 9.2, which does not report it.',
    labels: cluster,
  },
  proxmox_watchdog_cluster_ha_service_state: {
    type: 'gauge',
    help: 'The state of a service of HA: 1 for the one that holds, 0 for the others.',
    labels: ['cluster', 'service', 'node', 'state'],
  },
  proxmox_watchdog_cluster_guest_running: {
    type: 'gauge',
    help: 'Whether the guest runs; missing if unknown, such as on an offline node.',
    labels: ['cluster', 'guest', 'name', 'node'],
  },
  proxmox_watchdog_guest_resets_total: {
    type: 'counter',
    help: 'Expiries of the VM’s watchdog (cause watchdog or probable), and its resets by guests.recover (recovery).',
    labels: ['cluster', 'guest', 'cause'],
  },
  proxmox_watchdog_cluster_storage_active: {
    type: 'gauge',
    help: 'Whether the storage can be used on the node; missing if unknown.',
    labels: storage,
  },
  proxmox_watchdog_cluster_storage_used_ratio: {
    type: 'gauge',
    help: 'Used part of the storage, 0 to 1.',
    labels: storage,
  },
  proxmox_watchdog_cluster_backup_age_seconds: {
    type: 'gauge',
    help: 'How long ago the last backup of the guest succeeded; missing if the task lists show none, and where its jobs are disabled.',
    labels: guest,
  },
  proxmox_watchdog_cluster_guest_backed_up: {
    type: 'gauge',
    help: 'Whether a backup job that is enabled covers the guest.',
    labels: guest,
  },
  proxmox_watchdog_cluster_replication_failures: {
    type: 'gauge',
    help: 'Failed runs of the replication job in a row; missing while it is disabled.',
    labels: job,
  },
  proxmox_watchdog_cluster_replication_on_hold: {
    type: 'gauge',
    help: 'Whether the replication job may fail without an alert, since one of its nodes is in maintenance; missing while the job is disabled.',
    labels: job,
  },
  proxmox_watchdog_cluster_replication_age_seconds: {
    type: 'gauge',
    help: 'How long ago the replication job last succeeded; missing before the first time, and while it is disabled.',
    labels: job,
  },
  proxmox_watchdog_cluster_updates_pending: {
    type: 'gauge',
    help: 'Packages that could be updated; missing without the privilege to read the list.',
    labels: node,
  },
  node_reboot_required: {
    type: 'gauge',
    help: 'Whether a newer kernel is installed than the one that runs.',
    labels: node,
  },
  proxmox_watchdog_cluster_time_skew_seconds: {
    type: 'gauge',
    help: 'The clock of the node minus that of the watchdog.',
    labels: node,
  },
  proxmox_watchdog_cluster_certificate_expiry_timestamp_seconds: {
    type: 'gauge',
    help: 'When the certificate of the node expires.',
    labels: [...node, 'file'],
  },
  proxmox_watchdog_cluster_api_calls_total: {
    type: 'counter',
    help: 'Calls of the API of Proxmox, by what they were for.',
    labels: call,
  },
  proxmox_watchdog_cluster_api_errors_total: {
    type: 'counter',
    help: 'Calls that failed, by the code of the failure; only those that happened.',
    labels: [...call, 'code'],
  },
  proxmox_watchdog_cluster_api_call_duration_seconds: {
    type: 'gauge',
    help: 'How long the last call took.',
    labels: call,
  },
} as const satisfies Record<string, Metric>

const ups = ['ups'] as const
const host = ['host', 'cluster'] as const

/** The metrics of UPSes and of the power failure plan. They are missing if no UPS is configured. */
const UPS_METRICS = {
  proxmox_watchdog_ups_heard: { type: 'gauge', help: 'Whether the UPS responded recently.', labels: ups },
  proxmox_watchdog_ups_heard_age_seconds: {
    type: 'gauge',
    help: 'How long ago the UPS last responded; missing if it has not since the start.',
    labels: ups,
  },
  proxmox_watchdog_ups_on_battery: {
    type: 'gauge',
    help: 'Whether the UPS is on battery; missing if unknown. A UPS that stops responding on battery still counts as on battery.',
    labels: ups,
  },
  proxmox_watchdog_ups_on_battery_seconds: {
    type: 'gauge',
    help: 'How long the UPS has been on battery; 0 on mains.',
    labels: ups,
  },
  proxmox_watchdog_ups_low_battery: {
    type: 'gauge',
    help: 'Whether the battery of the UPS is low.',
    labels: ups,
  },
  proxmox_watchdog_ups_forced_shutdown: {
    type: 'gauge',
    help: 'Whether the UPS has ordered a forced shutdown while the watchdog was running, until it was carried out.',
    labels: ups,
  },
  proxmox_watchdog_ups_test_failed: {
    type: 'gauge',
    help: 'Whether the last self-test of the UPS failed; missing while it is not responding.',
    labels: ups,
  },
  proxmox_watchdog_ups_login_refused: {
    type: 'gauge',
    help: 'Whether upsd refuses the LOGIN of the watchdog, so that the primary does not wait for its hosts.',
    labels: ups,
  },
  proxmox_watchdog_ups_budget_need_seconds: {
    type: 'gauge',
    help: 'Time needed to shut down everything on the UPS, by the measured times; missing where the plan shuts nothing down there.',
    labels: ups,
  },
  proxmox_watchdog_ups_budget_margin_seconds: {
    type: 'gauge',
    help: 'Runtime of the battery beyond the shutdown time and the safety margin; below 0 it is too small.',
    labels: ups,
  },
  proxmox_watchdog_power_failure: {
    type: 'gauge',
    help: 'Whether a power failure is at this stage: on-battery or returning.',
    labels: ['phase'],
  },
  proxmox_watchdog_power_failure_seconds: {
    type: 'gauge',
    help: 'How long the current power failure has lasted; 0 where there is none.',
    labels: [],
  },
  proxmox_watchdog_power_failure_stage_begun: {
    type: 'gauge',
    help: 'Whether the stage of the plan has started in the current power failure.',
    labels: ['stage'],
  },
  proxmox_watchdog_power_failure_host_step: {
    type: 'gauge',
    help: 'Where the host stands in the current power failure: 1 for that step, 0 for the others.',
    labels: [...host, 'step'],
  },
  proxmox_watchdog_power_failure_host_not_back: {
    type: 'gauge',
    help: 'Whether every way to start the host again was tried in vain.',
    labels: host,
  },
  proxmox_watchdog_power_failure_return_stuck: {
    type: 'gauge',
    help: 'Whether the cluster has still not fully recovered long after mains returned.',
    labels: [],
  },
  proxmox_watchdog_power_plan_obstacles: {
    type: 'gauge',
    help: 'How many things keep the plan for power failures from being carried out as it is meant (`ups plan` names them).',
    labels: [],
  },
} as const satisfies Record<string, Metric>

const probe = ['host', 'cluster', 'channel', 'kind'] as const
const outlet = ['device', 'outlet', 'label', 'host', 'cluster'] as const
const device = ['device', 'driver'] as const
const messenger = ['channel', 'type'] as const
const none = [] as const

/**
 * All metrics. Counters start at 0 with the process, and everything else is read from the state at each scrape. Names
 * and labels are stable, because dashboards and alert rules depend on them.
 */
export const METRICS = {
  proxmox_watchdog_host_up: {
    type: 'gauge',
    help: 'Whether the verdict on the host is up; 0 for wedged, down and unknown.',
    labels: host,
  },
  proxmox_watchdog_host_verdict: {
    type: 'gauge',
    help: 'The verdict on the host: 1 for the one that holds, 0 for the others.',
    labels: [...host, 'verdict'],
  },
  proxmox_watchdog_host_consecutive_failures: {
    type: 'gauge',
    help: 'Rounds in a row in which the host gave no sign of life.',
    labels: host,
  },
  proxmox_watchdog_host_last_life_timestamp_seconds: {
    type: 'gauge',
    help: 'When the host last gave a sign of life; missing where this process has seen none.',
    labels: host,
  },
  proxmox_watchdog_host_hands_off: {
    type: 'gauge',
    help: 'Whether the host is in maintenance, or off because a person or a plan wants it so.',
    labels: host,
  },
  proxmox_watchdog_host_power_cycles_total: {
    type: 'counter',
    help: 'Power cycles of the host that cut its power, for whatever reason.',
    labels: host,
  },
  proxmox_watchdog_host_outage_power_cycles: {
    type: 'gauge',
    help: 'Power cycles of the host in its present outage; it outlives a restart.',
    labels: host,
  },
  proxmox_watchdog_host_power_cycle_limit: {
    type: 'gauge',
    help: 'The limit of power cycles in one outage.',
    labels: host,
  },
  proxmox_watchdog_host_would_power_cycles_total: {
    type: 'counter',
    help: 'Power cycles that mode dry-run reported instead of carrying out.',
    labels: host,
  },
  proxmox_watchdog_host_lockout: {
    type: 'gauge',
    help: 'Whether the host has reached its limit of power cycles and waits for a person.',
    labels: host,
  },
  proxmox_watchdog_host_mapping_suspect: {
    type: 'gauge',
    help: 'Whether what was seen contradicts the configured outlet of the host.',
    labels: host,
  },
  proxmox_watchdog_guard_refusals_total: {
    type: 'counter',
    help: 'Times that a guard refused a power cycle of the host.',
    labels: [...host, 'guard'],
  },
  proxmox_watchdog_guard_holding: {
    type: 'gauge',
    help: 'Guards that hold back a power cycle of the host now; only those that do are shown.',
    labels: [...host, 'guard'],
  },
  proxmox_watchdog_probe_success: {
    type: 'gauge',
    help: 'Whether the probe got a reply the last time.',
    labels: probe,
  },
  proxmox_watchdog_probe_duration_seconds: {
    type: 'gauge',
    help: 'How long the probe took the last time.',
    labels: probe,
  },
  proxmox_watchdog_probe_attempts_total: { type: 'counter', help: 'Times that the probe ran.', labels: probe },
  proxmox_watchdog_probe_failures_total: {
    type: 'counter',
    help: 'Times that the probe got no reply.',
    labels: probe,
  },
  proxmox_watchdog_probe_broken_total: {
    type: 'counter',
    help: 'Times that the probe itself could not work, which proves nothing about the host.',
    labels: probe,
  },
  proxmox_watchdog_reference_up: {
    type: 'gauge',
    help: 'Whether the reference target gave a sign of life in its last round.',
    labels: ['reference'],
  },
  proxmox_watchdog_self_isolated: {
    type: 'gauge',
    help: 'Whether no reference target answers: the watchdog itself may be cut off.',
    labels: none,
  },
  proxmox_watchdog_storm: {
    type: 'gauge',
    help: 'Whether too many hosts of the cluster are not responding at the same time.',
    labels: ['cluster'],
  },
  proxmox_watchdog_outlet_on: {
    type: 'gauge',
    help: 'Whether the outlet is on; missing where that is not known.',
    labels: outlet,
  },
  proxmox_watchdog_outlet_power_watts: { type: 'gauge', help: 'Power that the outlet draws.', labels: outlet },
  proxmox_watchdog_outlet_power_limit_watts: {
    type: 'gauge',
    help: 'The configured limit of what the outlet may draw.',
    labels: outlet,
  },
  proxmox_watchdog_outlet_owed_on: {
    type: 'gauge',
    help: 'Whether the watchdog turned the outlet off and has yet to turn it on.',
    labels: outlet,
  },
  proxmox_watchdog_power_device_up: {
    type: 'gauge',
    help: 'Whether the power device answers; missing until it was tried.',
    labels: device,
  },
  proxmox_watchdog_power_device_consecutive_failures: {
    type: 'gauge',
    help: 'Failed checks of the power device in a row.',
    labels: device,
  },
  proxmox_watchdog_power_device_error: {
    type: 'gauge',
    help: 'Why the power device does not answer; only while it does not.',
    labels: [...device, 'code'],
  },
  proxmox_watchdog_power_device_identity_ok: {
    type: 'gauge',
    help: 'Whether the power device is the one that was pinned on first use; missing until it was asked.',
    labels: device,
  },
  proxmox_watchdog_power_operations: {
    formerly: 'proxmox_watchdog_plans',
    type: 'gauge',
    help: 'Power operations in progress, by kind and barrier.',
    labels: ['kind', 'barrier'],
  },
  proxmox_watchdog_power_operation_outlets: {
    formerly: 'proxmox_watchdog_plan_outlets',
    type: 'gauge',
    help: 'Outlets in running power operations, by their step.',
    labels: ['step'],
  },
  proxmox_watchdog_power_operation_on_overdue_seconds: {
    formerly: 'proxmox_watchdog_plan_on_overdue_seconds',
    type: 'gauge',
    help: 'How long past its time the longest overdue ON is; 0 where none is.',
    labels: none,
  },
  proxmox_watchdog_events_total: {
    type: 'counter',
    help: 'Events since the start, by code.',
    labels: ['code', 'severity'],
  },
  proxmox_watchdog_loop_lag_seconds: { type: 'gauge', help: 'How late the last round started.', labels: none },
  proxmox_watchdog_last_round_timestamp_seconds: {
    type: 'gauge',
    help: 'When the last round started; 0 before the first.',
    labels: none,
  },
  proxmox_watchdog_rounds_total: { type: 'counter', help: 'Rounds since the start.', labels: none },
  proxmox_watchdog_rounds_late_total: {
    type: 'counter',
    help: 'Rounds that started late or were lost.',
    labels: none,
  },
  proxmox_watchdog_store_writable: { type: 'gauge', help: 'Whether the state can be written.', labels: none },
  proxmox_watchdog_live: { type: 'gauge', help: 'What /healthz says: 1 for 200, 0 for 503.', labels: none },
  proxmox_watchdog_mode_info: {
    type: 'gauge',
    help: 'The mode in force, dry-run or act, as a label.',
    labels: ['mode'],
  },
  proxmox_watchdog_build_info: {
    type: 'gauge',
    help: 'The version of the watchdog and of the Node that it runs on, as labels.',
    labels: ['version', 'node'],
  },
  proxmox_watchdog_alerts_firing: {
    type: 'gauge',
    help: 'Alerts that fire, by severity.',
    labels: ['severity'],
  },
  proxmox_watchdog_alert_inbox_size: {
    type: 'gauge',
    help: 'Rows that came in and are not dispatched yet.',
    labels: none,
  },
  proxmox_watchdog_channel_up: {
    type: 'gauge',
    help: 'Whether the channel accepted its last message.',
    labels: messenger,
  },
  proxmox_watchdog_channel_queue_length: {
    type: 'gauge',
    help: 'Messages that wait for the channel.',
    labels: messenger,
  },
  proxmox_watchdog_channel_oldest_queued_age_seconds: {
    type: 'gauge',
    help: 'How long the oldest message has waited for the channel; 0 where none does.',
    labels: messenger,
  },
  proxmox_watchdog_channel_dead_letters: {
    type: 'gauge',
    help: 'Messages for the channel that were rejected permanently or have expired.',
    labels: messenger,
  },
  proxmox_watchdog_channel_last_delivered_timestamp_seconds: {
    type: 'gauge',
    help: 'When the channel last accepted a message; missing where it never did.',
    labels: messenger,
  },
  proxmox_watchdog_channel_deliveries_total: {
    type: 'counter',
    help: 'Tries to hand the channel a message, by result: delivered, or the code of the failure.',
    labels: [...messenger, 'result'],
  },
  proxmox_watchdog_drill_success: {
    type: 'gauge',
    help: 'Whether every leg of the last drill worked; missing before the first.',
    labels: none,
  },
  proxmox_watchdog_drill_last_run_timestamp_seconds: {
    type: 'gauge',
    help: 'When the last drill began; missing before the first.',
    labels: none,
  },
  proxmox_watchdog_drill_last_success_timestamp_seconds: {
    type: 'gauge',
    help: 'When the last drill began in which every leg worked; missing where none did.',
    labels: none,
  },
  proxmox_watchdog_drill_last_success_age_seconds: {
    type: 'gauge',
    help: 'Time since the last drill in which every leg worked.',
    labels: none,
  },
  proxmox_watchdog_drill_due_timestamp_seconds: {
    type: 'gauge',
    help: 'When the next drill is due; missing where none is scheduled.',
    labels: none,
  },
  proxmox_watchdog_drill_leg_success: {
    type: 'gauge',
    help: 'Whether the last drill went through the channel.',
    labels: ['channel'],
  },
  proxmox_watchdog_drill_leg_latency_seconds: {
    type: 'gauge',
    help: 'How long the last drill took through the channel.',
    labels: ['channel'],
  },
  proxmox_watchdog_heartbeat_out_up: {
    type: 'gauge',
    help: 'Whether the last heartbeat that was sent was accepted; missing before the first.',
    labels: ['heartbeat', 'type'],
  },
  proxmox_watchdog_heartbeat_out_last_timestamp_seconds: {
    type: 'gauge',
    help: 'When the last heartbeat was sent.',
    labels: ['heartbeat', 'type'],
  },
  proxmox_watchdog_heartbeat_in_state: {
    type: 'gauge',
    help: 'The state of an expected sender: 1 for the state that holds (waiting, well, ill, missing), 0 for the others.',
    labels: ['heartbeat', 'state'],
  },
  proxmox_watchdog_heartbeat_in_last_timestamp_seconds: {
    type: 'gauge',
    help: 'When an expected sender last gave a sign of life.',
    labels: ['heartbeat'],
  },
  proxmox_watchdog_update_state: {
    type: 'gauge',
    help: 'The state of the live or last rolling update: running, waiting, paused, stopped, aborting, aborted or finished.',
    labels: ['state'],
  },
  proxmox_watchdog_update_step_start_timestamp_seconds: {
    type: 'gauge',
    help: 'When a host of the live rolling update reached its current step.',
    labels: ['host', 'step'],
  },
  proxmox_watchdog_update_last_success_timestamp_seconds: {
    type: 'gauge',
    help: 'When a host was last updated or found up to date, among the runs that are kept.',
    labels: ['host'],
  },
  proxmox_watchdog_patching_guests: {
    type: 'gauge',
    help: 'Guests of the current or last run of patching: waiting, running, updated, unchanged, failed, rolled-back, unknown or skipped.',
    labels: ['state'],
  },
  proxmox_watchdog_patching_last_success_timestamp_seconds: {
    type: 'gauge',
    help: 'When guest patching last succeeded; 0 if none of the runs that are kept did.',
    labels: none,
  },
  proxmox_watchdog_image_state: {
    type: 'gauge',
    help: 'What the last check found of a container image: exists, missing or unknown.',
    labels: ['image', 'state'],
  },
  proxmox_watchdog_image_update_available: {
    type: 'gauge',
    help: 'Whether there is a newer version, or the tag of a pinned digest has moved; missing where that is unknown.',
    labels: ['image'],
  },
  proxmox_watchdog_image_check_unread: {
    type: 'gauge',
    help: 'Files, folders and repositories that the last check of images could not read.',
    labels: none,
  },
  proxmox_watchdog_image_check_timestamp_seconds: {
    type: 'gauge',
    help: 'When images were last checked.',
    labels: none,
  },
  proxmox_watchdog_hook_requests_total: {
    type: 'counter',
    help: 'Calls of hooks, by result: accepted, invalid, unauthorized, too-large, unavailable.',
    labels: ['hook', 'result'],
  },
  proxmox_watchdog_node_guests_not_started: {
    type: 'gauge',
    help: 'Whether guests that are to start with the node have not run since it booted; missing if that never happened.',
    labels: node,
  },
  proxmox_watchdog_node_fence_countdown: {
    type: 'gauge',
    help: 'Whether by its journal the node is about to be reset by its watchdog; missing if that never happened.',
    labels: node,
  },
  proxmox_watchdog_node_rebooted_unexpectedly: {
    type: 'gauge',
    help: 'Whether the node has rebooted unexpectedly within the last hour; missing where it never did.',
    labels: node,
  },
  ...CLUSTER_METRICS,
  ...UPS_METRICS,
  ...INSTANCE_METRICS,
  process_start_time_seconds: { type: 'gauge', help: 'When the process started.', labels: none },
  process_cpu_seconds_total: { type: 'counter', help: 'CPU time of the process, user and system.', labels: none },
  process_resident_memory_bytes: { type: 'gauge', help: 'Memory that the process holds in RAM.', labels: none },
} as const satisfies Record<string, Metric>

type MetricName = keyof typeof METRICS
type LabelsOf<Name extends MetricName> = Readonly<Record<(typeof METRICS)[Name]['labels'][number], string>>

/** Records one sample of a metric. The compiler checks the labels against the table. */
export type Put = <Name extends MetricName>(name: Name, labels: LabelsOf<Name>, value: number) => void

export const asNumber = (yes: boolean): number => (yes ? 1 : 0)
