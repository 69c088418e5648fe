import { ALERT_SEVERITIES } from '../../core/alert-catalog/types.ts'
import { NO_CHANNEL } from '../../core/alerts/policy.ts'
import type { Instant } from '../../core/time.ts'
import type {
  AlertingStatus,
  ChannelStatus,
  IncomingHeartbeatStatus,
  OutgoingHeartbeatStatus,
} from '../../ports/alerting.ts'
import { REMOVED_CHANNEL_TYPE } from '../../ports/alerting.ts'
import { NOTIFY_FAILURES } from '../../ports/notifier.ts'
import { lastSuccessfulDrillMs } from '../views/alerts.ts'
import { asNumber, type SampleRecorder } from './table.ts'

const HEARTBEAT_STATES: readonly IncomingHeartbeatStatus['state'][] = ['waiting', 'well', 'ill', 'missing']
const HOOKS = ['alertmanager', 'proxmox', 'generic', 'heartbeats', 'relay']
const HOOK_RESULTS = ['accepted', 'invalid', 'unauthorized', 'too-large', 'unavailable']

export function collectAlerts(status: AlertingStatus, now: Instant, put: SampleRecorder): void {
  for (const severity of ALERT_SEVERITIES) {
    put('proxmox_watchdog_alerts_firing', { severity }, status.firing[severity] ?? 0)
  }
  put('proxmox_watchdog_alert_inbox_size', {}, status.inbox)
  // An owner without channels lets Prometheus send the notifications, so no delivery has failed.
  const channels = status.channels.filter(
    ({ channel, type }) => channel !== NO_CHANNEL || type !== REMOVED_CHANNEL_TYPE,
  )
  for (const channel of channels) collectChannel(channel, now, put)
  collectDrill(status, now, put)
  for (const heartbeat of status.heartbeatsOut) collectOutgoingHeartbeat(heartbeat, put)
  for (const heartbeat of status.heartbeatsIn) collectIncomingHeartbeat(heartbeat, put)
  // Every series starts at 0, so that `increase()` sees the first request of each kind.
  for (const hook of HOOKS) {
    for (const result of HOOK_RESULTS) {
      put('proxmox_watchdog_hook_requests_total', { hook, result }, status.hookRequestCounts[hook]?.[result] ?? 0)
    }
  }
}

function collectChannel(status: ChannelStatus, now: Instant, put: SampleRecorder): void {
  const { channel, type, queued, dead, oldestMs, lastDeliveredMs, delivered, failures } = status
  const labels = { channel, type }
  put('proxmox_watchdog_channel_up', labels, asNumber(status.failingSinceMs === undefined))
  put('proxmox_watchdog_channel_queue_length', labels, queued)
  const ageMs = oldestMs === undefined ? 0 : Math.max(0, now.wallMs - oldestMs)
  put('proxmox_watchdog_channel_oldest_queued_age_seconds', labels, ageMs / 1000)
  put('proxmox_watchdog_channel_dead_letters', labels, dead)
  if (lastDeliveredMs !== undefined) {
    put('proxmox_watchdog_channel_last_delivered_timestamp_seconds', labels, lastDeliveredMs / 1000)
  }
  put('proxmox_watchdog_channel_deliveries_total', { ...labels, result: 'delivered' }, delivered)
  for (const result of NOTIFY_FAILURES) {
    put('proxmox_watchdog_channel_deliveries_total', { ...labels, result }, failures[result] ?? 0)
  }
}

function collectDrill(status: AlertingStatus, now: Instant, put: SampleRecorder): void {
  const { drill, drillDueAtMs } = status
  if (drill !== undefined) {
    put('proxmox_watchdog_drill_success', {}, asNumber(drill.ok))
    put('proxmox_watchdog_drill_last_run_timestamp_seconds', {}, drill.startedMs / 1000)
    for (const { channel, ok, latencyMs } of drill.legs) {
      put('proxmox_watchdog_drill_leg_success', { channel }, asNumber(ok))
      if (latencyMs !== undefined) put('proxmox_watchdog_drill_leg_latency_seconds', { channel }, latencyMs / 1000)
    }
  }
  const lastSuccessMs = lastSuccessfulDrillMs(status)
  if (lastSuccessMs !== undefined) {
    put('proxmox_watchdog_drill_last_success_timestamp_seconds', {}, lastSuccessMs / 1000)
    put('proxmox_watchdog_drill_last_success_age_seconds', {}, Math.max(0, now.wallMs - lastSuccessMs) / 1000)
  }
  if (drillDueAtMs !== undefined) put('proxmox_watchdog_drill_due_timestamp_seconds', {}, drillDueAtMs / 1000)
}

function collectOutgoingHeartbeat(
  { name, type, lastSentAtMs, lastOk }: OutgoingHeartbeatStatus,
  put: SampleRecorder,
): void {
  const labels = { heartbeat: name, type }
  if (lastOk !== undefined) put('proxmox_watchdog_heartbeat_out_up', labels, asNumber(lastOk))
  if (lastSentAtMs !== undefined) {
    put('proxmox_watchdog_heartbeat_out_last_timestamp_seconds', labels, lastSentAtMs / 1000)
  }
}

function collectIncomingHeartbeat({ name, state, lastMs }: IncomingHeartbeatStatus, put: SampleRecorder): void {
  for (const candidate of HEARTBEAT_STATES) {
    put('proxmox_watchdog_heartbeat_in_state', { heartbeat: name, state: candidate }, asNumber(candidate === state))
  }
  if (lastMs !== undefined) {
    put('proxmox_watchdog_heartbeat_in_last_timestamp_seconds', { heartbeat: name }, lastMs / 1000)
  }
}
