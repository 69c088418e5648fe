import { CHECK_METRICS } from './collect-checks.ts'
import { INSTANCE_METRICS } from './instance-table.ts'

/** The definition of one metric. */
export type Metric = {
  readonly type: 'gauge' | 'counter'
  /** The one-sentence description that Prometheus shows. */
  readonly help: string
  readonly labels: readonly string[]
}

const NODE_LABELS = ['cluster', 'node'] as const
const GUEST_LABELS = ['cluster', 'guest'] as const
const JOB_LABELS = ['cluster', 'job'] as const
const API_CALL_LABELS = ['cluster', 'endpoint', 'section'] as const

/** The metrics of Proxmox clusters. A sample is omitted if there is no recent data for it. */
const CLUSTER_METRICS = {
  proxmox_watchdog_guest_resets_total: {
    type: 'counter',
    help: 'Number of times the VM was reset by its own watchdog (cause="watchdog" or "probable") or by the guests.recover feature (cause="recovery").',
    labels: ['cluster', 'guest', 'cause'],
  },
  proxmox_watchdog_cluster_backup_age_seconds: {
    type: 'gauge',
    help: 'Time since the guest’s last successful backup; absent if the Proxmox task history has no such backup or the guest’s backup jobs are disabled.',
    labels: GUEST_LABELS,
  },
  proxmox_watchdog_cluster_guest_backed_up: {
    type: 'gauge',
    help: 'Whether an enabled backup job covers the guest.',
    labels: GUEST_LABELS,
  },
  proxmox_watchdog_cluster_replication_failures: {
    type: 'gauge',
    help: 'Number of consecutive failed runs of the replication job; absent while it is disabled.',
    labels: JOB_LABELS,
  },
  proxmox_watchdog_cluster_replication_on_hold: {
    type: 'gauge',
    help: 'Whether alerts about the replication job are suppressed because one of its nodes is in maintenance; absent while the job is disabled.',
    labels: JOB_LABELS,
  },
  proxmox_watchdog_cluster_replication_age_seconds: {
    type: 'gauge',
    help: 'Time since the replication job last succeeded; absent if the job has never succeeded or is disabled.',
    labels: JOB_LABELS,
  },
  proxmox_watchdog_cluster_api_calls_total: {
    type: 'counter',
    help: 'Number of requests to the Proxmox API, by endpoint and kind of data requested (the section label).',
    labels: API_CALL_LABELS,
  },
  proxmox_watchdog_cluster_api_errors_total: {
    type: 'counter',
    help: 'Number of failed requests to the Proxmox API, by error code; a series is exported only after its first failure.',
    labels: [...API_CALL_LABELS, 'code'],
  },
  proxmox_watchdog_cluster_api_call_duration_seconds: {
    type: 'gauge',
    help: 'Duration of the last request to the Proxmox API.',
    labels: API_CALL_LABELS,
  },
} as const satisfies Record<string, Metric>

const UPS_LABELS = ['ups'] as const
const HOST_LABELS = ['host', 'cluster'] as const

/** The metrics of UPSes and of the power failure plan. They are missing if no UPS is configured. */
const UPS_METRICS = {
  proxmox_watchdog_ups_heard: { type: 'gauge', help: 'Whether the UPS responded recently.', labels: UPS_LABELS },
  proxmox_watchdog_ups_heard_age_seconds: {
    type: 'gauge',
    help: 'Time since the UPS last responded; absent if it has not responded since the process started.',
    labels: UPS_LABELS,
  },
  proxmox_watchdog_ups_on_battery: {
    type: 'gauge',
    help: 'Whether the UPS is on battery; absent if unknown. The value stays 1 if the UPS stops responding while on battery.',
    labels: UPS_LABELS,
  },
  proxmox_watchdog_ups_on_battery_seconds: {
    type: 'gauge',
    help: 'How long the UPS has been on battery, or 0 if it is on mains power.',
    labels: UPS_LABELS,
  },
  proxmox_watchdog_ups_low_battery: {
    type: 'gauge',
    help: 'Whether the UPS battery is low.',
    labels: UPS_LABELS,
  },
  proxmox_watchdog_ups_forced_shutdown: {
    type: 'gauge',
    help: 'Whether a forced shutdown was requested while the watchdog was running and has not been carried out yet.',
    labels: UPS_LABELS,
  },
  proxmox_watchdog_ups_test_failed: {
    type: 'gauge',
    help: 'Whether the last UPS self-test failed; absent while the UPS is not responding.',
    labels: UPS_LABELS,
  },
  proxmox_watchdog_ups_login_refused: {
    type: 'gauge',
    help: 'Whether upsd is rejecting the watchdog’s login. If so, the primary upsmon will not wait for the watchdog to shut down the hosts.',
    labels: UPS_LABELS,
  },
  proxmox_watchdog_ups_budget_need_seconds: {
    type: 'gauge',
    help: 'Time needed to shut down everything that the UPS powers, based on measured shutdown times; absent if the power failure plan shuts down none of its hosts.',
    labels: UPS_LABELS,
  },
  proxmox_watchdog_ups_budget_margin_seconds: {
    type: 'gauge',
    help: 'Battery runtime that remains after subtracting the shutdown time and the safety margin; negative if the battery is too small.',
    labels: UPS_LABELS,
  },
  proxmox_watchdog_power_failure: {
    type: 'gauge',
    help: 'Phase of the current power failure: 1 for the current phase, 0 otherwise. The phases are on-battery and returning (mains power is back).',
    labels: ['phase'],
  },
  proxmox_watchdog_power_failure_seconds: {
    type: 'gauge',
    help: 'Duration of the current power failure, or 0 if there is none.',
    labels: [],
  },
  proxmox_watchdog_power_failure_stage_begun: {
    type: 'gauge',
    help: 'Whether this shutdown stage has started during the current power failure.',
    labels: ['stage'],
  },
  proxmox_watchdog_power_failure_host_step: {
    type: 'gauge',
    help: 'The host’s shutdown and restart progress during the current power failure: 1 for the current step, 0 for the others.',
    labels: [...HOST_LABELS, 'step'],
  },
  proxmox_watchdog_power_failure_host_not_back: {
    type: 'gauge',
    help: 'Whether all attempts to start the host after a power failure have failed.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_power_failure_return_stuck: {
    type: 'gauge',
    help: 'Whether recovery from a power failure is still incomplete long after mains power returned.',
    labels: [],
  },
  proxmox_watchdog_power_plan_obstacles: {
    type: 'gauge',
    help: 'Number of problems that would keep the power failure plan from working as intended; `ups plan` lists them.',
    labels: [],
  },
} as const satisfies Record<string, Metric>

const PROBE_LABELS = ['host', 'cluster', 'channel', 'kind'] as const
const OUTLET_LABELS = ['device', 'outlet', 'label', 'host', 'cluster'] as const
const POWER_DEVICE_LABELS = ['device', 'driver'] as const
const CHANNEL_LABELS = ['channel', 'type'] as const
const NO_LABELS = [] as const

/**
 * All built-in metrics, except those that health checks define. Counters start at 0 when the process starts. All other
 * values are read from the state at each scrape. Names and labels must not change, because dashboards and alert rules
 * depend on them.
 */
const FIXED_METRICS = {
  proxmox_watchdog_host_up: {
    type: 'gauge',
    help: 'Whether the host is up; 0 if it is down, wedged (only its kernel responds) or in an unknown state.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_verdict: {
    type: 'gauge',
    help: 'State of the host: 1 for the current state (the verdict label), 0 for the others.',
    labels: [...HOST_LABELS, 'verdict'],
  },
  proxmox_watchdog_host_consecutive_failures: {
    type: 'gauge',
    help: 'Number of consecutive checks in which the host did not respond.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_last_life_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the host last responded; absent if it has not responded since the process started.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_hands_off: {
    type: 'gauge',
    help: 'Whether the host is in maintenance, or was intentionally turned off by an operator or the watchdog.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_power_cycles_total: {
    type: 'counter',
    help: 'Number of times the host was power-cycled for any reason, counting only cycles that actually cut the power.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_outage_power_cycles: {
    type: 'gauge',
    help: 'Number of times the host was power-cycled during its current outage; the count survives a watchdog restart.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_power_cycle_limit: {
    type: 'gauge',
    help: 'Maximum number of times the host may be power-cycled during one outage.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_would_power_cycles_total: {
    type: 'counter',
    help: 'Number of power cycles that were reported but not carried out because the watchdog is in dry-run mode.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_lockout: {
    type: 'gauge',
    help: 'Whether the host has reached its power cycle limit and needs manual intervention.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_recovery_proved_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which a power cycle (test or real) last brought the host back up; 0 if none has, and absent if the host has no power device.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_recovery_boot_seconds: {
    type: 'gauge',
    help: 'Seconds from power-on until the host responded, in the last test or real recovery that measured it.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_host_mapping_suspect: {
    type: 'gauge',
    help: 'Whether the watchdog suspects that the wrong outlet is configured for the host.',
    labels: HOST_LABELS,
  },
  proxmox_watchdog_guard_refusals_total: {
    type: 'counter',
    help: 'Number of times a safety check (guard) blocked a power cycle of the host.',
    labels: [...HOST_LABELS, 'guard'],
  },
  proxmox_watchdog_guard_holding: {
    type: 'gauge',
    help: 'Set to 1 for each safety check (guard) that currently blocks a power cycle of the host.',
    labels: [...HOST_LABELS, 'guard'],
  },
  proxmox_watchdog_probe_success: {
    type: 'gauge',
    help: 'Whether the probe got a response the last time it ran.',
    labels: PROBE_LABELS,
  },
  proxmox_watchdog_probe_duration_seconds: {
    type: 'gauge',
    help: 'Duration of the last probe run.',
    labels: PROBE_LABELS,
  },
  proxmox_watchdog_probe_attempts_total: { type: 'counter', help: 'Number of probe runs.', labels: PROBE_LABELS },
  proxmox_watchdog_probe_failures_total: {
    type: 'counter',
    help: 'Number of probe runs that got no response.',
    labels: PROBE_LABELS,
  },
  proxmox_watchdog_probe_broken_total: {
    type: 'counter',
    help: 'Number of times the probe itself failed to run, as opposed to getting no response from the host.',
    labels: PROBE_LABELS,
  },
  proxmox_watchdog_reference_up: {
    type: 'gauge',
    help: 'Whether the reference target, which is used to check the watchdog’s own connectivity, responded when it was last probed.',
    labels: ['reference'],
  },
  proxmox_watchdog_self_isolated: {
    type: 'gauge',
    help: 'Whether all reference targets are unreachable, which suggests that the watchdog itself has lost its network connection.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_storm: {
    type: 'gauge',
    help: 'Whether too many hosts in the cluster are unresponsive at the same time.',
    labels: ['cluster'],
  },
  proxmox_watchdog_outlet_on: {
    type: 'gauge',
    help: 'Whether the outlet is on; absent if unknown.',
    labels: OUTLET_LABELS,
  },
  proxmox_watchdog_outlet_power_watts: {
    type: 'gauge',
    help: 'Power drawn from the outlet, in watts.',
    labels: OUTLET_LABELS,
  },
  proxmox_watchdog_outlet_power_limit_watts: {
    type: 'gauge',
    help: 'Configured power limit of the outlet.',
    labels: OUTLET_LABELS,
  },
  proxmox_watchdog_outlet_owed_on: {
    type: 'gauge',
    help: 'Whether the watchdog turned the outlet off and still has to turn it back on.',
    labels: OUTLET_LABELS,
  },
  proxmox_watchdog_power_device_up: {
    type: 'gauge',
    help: 'Whether the power device is responding; absent until the first check.',
    labels: POWER_DEVICE_LABELS,
  },
  proxmox_watchdog_power_device_consecutive_failures: {
    type: 'gauge',
    help: 'Number of consecutive failed checks of the power device.',
    labels: POWER_DEVICE_LABELS,
  },
  proxmox_watchdog_power_device_error: {
    type: 'gauge',
    help: 'Set to 1 while the power device is not responding; the code label gives the error.',
    labels: [...POWER_DEVICE_LABELS, 'code'],
  },
  proxmox_watchdog_power_device_identity_ok: {
    type: 'gauge',
    help: 'Whether the power device’s identity matches the one recorded on first use; absent until the first check.',
    labels: POWER_DEVICE_LABELS,
  },
  proxmox_watchdog_power_operations: {
    type: 'gauge',
    help: 'Number of power operations in progress, by kind and phase (the barrier label).',
    labels: ['kind', 'barrier'],
  },
  proxmox_watchdog_power_operation_outlets: {
    type: 'gauge',
    help: 'Number of outlets that are being switched on or off, by the current step of the operation.',
    labels: ['step'],
  },
  proxmox_watchdog_power_operation_on_overdue_seconds: {
    type: 'gauge',
    help: 'How long the most overdue outlet has been waiting to be turned back on, or 0 if none is overdue.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_events_total: {
    type: 'counter',
    help: 'Number of events since the process started, by event code and severity.',
    labels: ['code', 'severity'],
  },
  proxmox_watchdog_loop_lag_seconds: {
    type: 'gauge',
    help: 'Delay between the scheduled and actual start of the last check cycle.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_last_round_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the hosts were last checked, or 0 if they have not been checked yet.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_rounds_total: {
    type: 'counter',
    help: 'Number of host check cycles since the process started.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_rounds_late_total: {
    type: 'counter',
    help: 'Number of host check cycles that started late or were skipped.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_store_writable: {
    type: 'gauge',
    help: 'Whether the watchdog can write to its state database.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_live: {
    type: 'gauge',
    help: 'Whether the watchdog is live: 1 if /healthz returns 200, 0 if it returns 503.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_mode_info: {
    type: 'gauge',
    help: 'The watchdog’s mode (dry-run or act): 1 for the current mode, 0 for the other.',
    labels: ['mode'],
  },
  proxmox_watchdog_build_info: {
    type: 'gauge',
    help: 'Watchdog and Node.js versions, as labels.',
    labels: ['version', 'node'],
  },
  proxmox_watchdog_alerts_firing: {
    type: 'gauge',
    help: 'Number of firing alerts, by severity.',
    labels: ['severity'],
  },
  proxmox_watchdog_alert_inbox_size: {
    type: 'gauge',
    help: 'Number of received alerts and events that are waiting to be processed.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_channel_up: {
    type: 'gauge',
    help: 'Whether the notification channel accepted the last message sent to it.',
    labels: CHANNEL_LABELS,
  },
  proxmox_watchdog_channel_queue_length: {
    type: 'gauge',
    help: 'Number of messages queued for the notification channel.',
    labels: CHANNEL_LABELS,
  },
  proxmox_watchdog_channel_oldest_queued_age_seconds: {
    type: 'gauge',
    help: 'Age of the oldest message queued for the notification channel, or 0 if the queue is empty.',
    labels: CHANNEL_LABELS,
  },
  proxmox_watchdog_channel_dead_letters: {
    type: 'gauge',
    help: 'Number of messages for the notification channel that were rejected permanently or have expired.',
    labels: CHANNEL_LABELS,
  },
  proxmox_watchdog_channel_last_delivered_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the notification channel last accepted a message; absent if it never has.',
    labels: CHANNEL_LABELS,
  },
  proxmox_watchdog_channel_deliveries_total: {
    type: 'counter',
    help: 'Number of delivery attempts for the notification channel, by result: delivered, or the error code.',
    labels: [...CHANNEL_LABELS, 'result'],
  },
  proxmox_watchdog_drill_success: {
    type: 'gauge',
    help: 'Whether the last notification drill succeeded on every channel; absent if none has run.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_drill_last_run_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the last notification drill started; absent if none has run.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_drill_last_success_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the last fully successful notification drill started; absent if there was none.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_drill_last_success_age_seconds: {
    type: 'gauge',
    help: 'Time since the last fully successful notification drill.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_drill_due_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the next notification drill is due; absent if none is scheduled.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_drill_leg_success: {
    type: 'gauge',
    help: 'Whether the test alert from the last notification drill was delivered through the channel.',
    labels: ['channel'],
  },
  proxmox_watchdog_drill_leg_latency_seconds: {
    type: 'gauge',
    help: 'Time the channel took to deliver the test alert in the last notification drill.',
    labels: ['channel'],
  },
  proxmox_watchdog_heartbeat_out_up: {
    type: 'gauge',
    help: 'Whether the last outgoing heartbeat was accepted; absent if none has been sent.',
    labels: ['heartbeat', 'type'],
  },
  proxmox_watchdog_heartbeat_out_last_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the last heartbeat was sent.',
    labels: ['heartbeat', 'type'],
  },
  proxmox_watchdog_heartbeat_in_state: {
    type: 'gauge',
    help: 'State of an expected heartbeat sender (waiting, well, ill or missing): 1 for the current state, 0 for the others.',
    labels: ['heartbeat', 'state'],
  },
  proxmox_watchdog_heartbeat_in_last_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the last heartbeat from the sender was received.',
    labels: ['heartbeat'],
  },
  proxmox_watchdog_update_state: {
    type: 'gauge',
    help: 'State of the active or last rolling update: running, waiting, paused, stopped, aborting, aborted or finished.',
    labels: ['state'],
  },
  proxmox_watchdog_update_step_start_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which a host in the active rolling update reached its current step.',
    labels: ['host', 'step'],
  },
  proxmox_watchdog_update_last_success_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which a host was last updated or found up to date, according to the stored update history.',
    labels: ['host'],
  },
  proxmox_watchdog_patching_guests: {
    type: 'gauge',
    help: 'Number of guests in the current or last patching run, by state: waiting, running, updated, unchanged, failed, rolled-back, unknown or skipped.',
    labels: ['state'],
  },
  proxmox_watchdog_patching_last_success_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which guest patching last succeeded; 0 if no stored run succeeded.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_image_state: {
    type: 'gauge',
    help: 'Result of the last check of a container image: exists, missing or unknown.',
    labels: ['image', 'state'],
  },
  proxmox_watchdog_image_update_available: {
    type: 'gauge',
    help: 'Whether the image has a newer version, or its tag now points to a different digest than the pinned or running one; absent if unknown.',
    labels: ['image'],
  },
  proxmox_watchdog_image_check_unread: {
    type: 'gauge',
    help: 'Number of files, directories, repositories and Docker hosts that could not be read during the last container image check.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_image_check_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which container images were last checked.',
    labels: NO_LABELS,
  },
  proxmox_watchdog_hook_requests_total: {
    type: 'counter',
    help: 'Number of requests to the webhook endpoints, by result: accepted, invalid, unauthorized, too-large or unavailable.',
    labels: ['hook', 'result'],
  },
  proxmox_watchdog_node_guests_not_started: {
    type: 'gauge',
    help: 'Whether any start-at-boot guest has failed to start since the node booted; absent if this has never happened.',
    labels: NODE_LABELS,
  },
  proxmox_watchdog_node_fence_countdown: {
    type: 'gauge',
    help: 'Whether the node’s journal warns of an imminent watchdog reset. Absent if no such warning has been logged.',
    labels: NODE_LABELS,
  },
  proxmox_watchdog_node_rebooted_unexpectedly: {
    type: 'gauge',
    help: 'Whether the node has rebooted unexpectedly within the last hour; absent if it never has.',
    labels: NODE_LABELS,
  },
  ...CLUSTER_METRICS,
  ...UPS_METRICS,
  ...INSTANCE_METRICS,
  process_start_time_seconds: { type: 'gauge', help: 'Unix time at which the process started.', labels: NO_LABELS },
  process_cpu_seconds_total: {
    type: 'counter',
    help: 'Total user and system CPU time spent by the process, in seconds.',
    labels: NO_LABELS,
  },
  process_resident_memory_bytes: { type: 'gauge', help: 'Resident memory size of the process.', labels: NO_LABELS },
} as const satisfies Record<string, Metric>

export const METRICS: typeof FIXED_METRICS & Readonly<Record<string, Metric>> = { ...FIXED_METRICS, ...CHECK_METRICS }

type MetricName = keyof typeof FIXED_METRICS
type LabelsOf<Name extends MetricName> = Readonly<Record<(typeof FIXED_METRICS)[Name]['labels'][number], string>>

/** Records one sample of a metric. The labels are type-checked against the metric's definition. */
export type SampleRecorder = <Name extends MetricName>(name: Name, labels: LabelsOf<Name>, value: number) => void

export const asNumber = (value: boolean): number => (value ? 1 : 0)
