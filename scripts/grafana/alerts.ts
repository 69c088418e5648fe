import { readFileSync } from 'node:fs'
import type { HeartbeatInStatus } from '../../src/ports/alerting.ts'
import { dashboard } from './dashboard.ts'
import { lines, type Size, type States, stat, table, timeline } from './panels.ts'
import { count, stateOf } from './promql.ts'

/** The names of the alerts in the Prometheus rules that ship with the watchdog. */
const RULES = ['rules.yml', 'rules-power.yml', 'rules-proxmox.yml'].flatMap((file) => {
  const text = readFileSync(new URL(`../../deploy/prometheus/${file}`, import.meta.url), 'utf8')
  return [...text.matchAll(/^\s*- alert: (\w+)$/gm)].map(([, name = '']) => name)
})

const STAT_SIZE: Size = { width: 6, height: 4 }
const HALF: Size = { width: 12, height: 8 }
const THIRD: Size = { width: 8, height: 7 }

/** The job pattern also matches relay instances of the watchdog, which may be scraped as a separate job. */
const OWN_JOB = '{job=~"proxmox-watchdog.*"}'
const byChannel = (metric: string) => ({ expr: `max by (channel) (${metric})`, legend: '{{channel}}' })
const firing = (severity: string) => `sum(max by (severity) (proxmox_watchdog_alerts_firing{severity=~"${severity}"}))`

const deliveries = (result: string, legend: string) => ({
  expr: `sum by (channel) (increase(proxmox_watchdog_channel_deliveries_total{${result}}[$__rate_interval]))`,
  legend: `{{channel}} ${legend}`,
})

const heartbeat = stateOf<HeartbeatInStatus['state']>(
  { name: 'proxmox_watchdog_heartbeat_in_state', label: 'state', by: 'heartbeat' },
  {
    waiting: ['not received yet', 'text'],
    well: ['ok', 'green'],
    ill: ['unhealthy', 'orange'],
    missing: ['missing', 'red'],
  },
)

/** The labels that identify the subject of an alert. */
const SUBJECT_LABELS = [
  'host',
  'node',
  'guest',
  'service',
  'storage',
  'ups',
  'device',
  'outlet',
  'channel',
  'heartbeat',
]

export const alertsDashboard = dashboard({
  uid: 'proxmox-watchdog-alerts',
  title: 'Proxmox alerts and channels',
  about: 'Firing alerts, the delivery of notifications, and the health of the watchdog.',
  variables: [],
  sections: [
    {
      panels: [
        stat('Critical', STAT_SIZE, {
          about: 'The number of watchdog alerts of this severity that are firing.',
          queries: [{ expr: firing('critical|emergency') }],
          steps: ['green', [1, 'red']],
        }),
        stat('Warnings', STAT_SIZE, {
          about: 'The number of watchdog alerts of this severity that are firing.',
          queries: [{ expr: firing('warning') }],
          steps: ['green', [1, 'orange']],
        }),
        stat('Watchdog', STAT_SIZE, {
          about: 'Whether Prometheus can scrape every configured watchdog.',
          queries: [{ expr: `min(up${OWN_JOB})` }],
          states: { 1: ['up', 'green'], 0: ['not responding', 'red'] },
          nothing: 'not scraped',
          runbook: ['ProxmoxWatchdogDown'],
        }),
        stat('Last successful drill', STAT_SIZE, {
          about: 'The time since a test alert was last delivered through every channel.',
          queries: [{ expr: 'max(proxmox_watchdog_drill_last_success_age_seconds) or vector(-1)' }],
          unit: 's',
          decimals: 0,
          states: { [-1]: ['never', 'orange'] },
          steps: ['green', [8 * 86_400, 'orange'], [32 * 86_400, 'red']],
          runbook: ['WatchdogDrillStale', 'WatchdogDrillFailed'],
        }),
        stat('Queued messages', STAT_SIZE, {
          about: 'Messages that are waiting for a channel to accept them.',
          queries: [{ expr: 'sum(proxmox_watchdog_channel_queue_length) or vector(0)' }],
          steps: ['green', [1, 'orange']],
          runbook: ['WatchdogChannelFailing'],
        }),
        stat('Messages never delivered', STAT_SIZE, {
          about: 'Messages that expired or were rejected permanently. `proxmox-watchdog alerts dead` shows them.',
          queries: [{ expr: 'sum(proxmox_watchdog_channel_dead_letters) or vector(0)' }],
          steps: ['green', [1, 'red']],
          runbook: ['WatchdogDeadLetters'],
        }),
        stat('Missing heartbeats', STAT_SIZE, {
          about: 'Expected heartbeats that are missing or report a problem.',
          queries: [{ expr: count('proxmox_watchdog_heartbeat_in_state{state=~"missing|ill"} == 1') }],
          steps: ['green', [1, 'red']],
          runbook: ['WatchdogHeartbeatMissing'],
        }),
        stat('State store', STAT_SIZE, {
          about: 'Whether the watchdog can save its state, which it must do before it switches power.',
          queries: [{ expr: 'min(proxmox_watchdog_store_writable)' }],
          states: { 1: ['writable', 'green'], 0: ['not writable', 'red'] },
          runbook: ['WatchdogStateStore'],
        }),
      ],
    },
    {
      title: 'Alerts',
      panels: [
        firingRules(HALF),
        lines(
          'Watchdog alerts',
          HALF,
          {
            about: 'The number of firing alerts, by severity.',
            queries: [{ expr: 'max by (severity) (proxmox_watchdog_alerts_firing)', legend: '{{severity}}' }],
            decimals: 0,
            min: 0,
            colours: { emergency: 'dark-red', critical: 'red', warning: 'orange', info: 'blue' },
          },
          { stacked: true, steps: true },
        ),
      ],
    },
    {
      title: 'Channels and heartbeats',
      panels: [
        timeline('Channels', HALF, {
          about: 'Whether each channel accepted its last message.',
          queries: [byChannel('proxmox_watchdog_channel_up')],
          states: { 1: ['ok', 'green'], 0: ['failing', 'red'] },
          nothing: 'No channel is configured',
          runbook: ['WatchdogChannelFailing'],
        }),
        lines(
          'Deliveries',
          HALF,
          {
            about: 'Delivered messages, and failed attempts that are retried.',
            queries: [deliveries('result="delivered"', 'delivered'), deliveries('result!="delivered"', 'failed')],
            decimals: 0,
            min: 0,
            nothing: 'No channel is configured',
          },
          { bars: true },
        ),
        lines('Oldest queued message', HALF, {
          about: 'The age of the oldest message in the queue of each channel.',
          queries: [byChannel('proxmox_watchdog_channel_oldest_queued_age_seconds')],
          unit: 's',
          min: 0,
          nothing: 'No channel is configured',
        }),
        timeline('Incoming heartbeats', HALF, {
          about: 'The state of each expected sender.',
          queries: [{ expr: heartbeat.expr, legend: '{{heartbeat}}' }],
          states: heartbeat.states,
          nothing: 'No heartbeat is configured',
          runbook: ['WatchdogHeartbeatMissing'],
        }),
      ],
    },
    {
      title: 'The watchdog itself',
      panels: [
        lines('Probe round delay', THIRD, {
          about: 'How late the last round of probes started.',
          queries: [{ expr: 'max by (instance) (proxmox_watchdog_loop_lag_seconds)', legend: '{{instance}}' }],
          unit: 's',
          min: 0,
          runbook: ['WatchdogLate'],
        }),
        lines('Memory', THIRD, {
          about: 'Resident memory of the process.',
          queries: [{ expr: `process_resident_memory_bytes${OWN_JOB}`, legend: '{{instance}}' }],
          unit: 'bytes',
          min: 0,
        }),
        lines('CPU', THIRD, {
          about: 'CPU usage of the process, relative to one core.',
          queries: [{ expr: `rate(process_cpu_seconds_total${OWN_JOB}[$__rate_interval])`, legend: '{{instance}}' }],
          unit: 'percentunit',
          min: 0,
        }),
      ],
    },
  ],
})

function firingRules(size: Size) {
  const families = [...new Set(RULES.map((name) => /^[A-Z][a-z]+/.exec(name)?.[0]))].join('|')
  // This excludes the common alert named just `Watchdog`, which always fires.
  const alerts = `ALERTS{alertstate="firing",alertname=~"(${families})[A-Z].*"}`
  const about = `label_join(${alerts}, "about", " ", ${SUBJECT_LABELS.map((label) => `"${label}"`).join(', ')})`
  // Runbook anchors are lower-case alert names. PromQL cannot change case, so a value mapping does it.
  const sections: States = Object.fromEntries(RULES.map((name) => [name, [name.toLowerCase(), 'blue']]))
  return table('Prometheus alerts', size, {
    about: 'Alerts from the bundled rules that were firing at the end of the time range.',
    queries: [
      {
        expr: `max by (alertname, severity, cluster, about, runbook) (label_replace(${about}, "runbook", "$1", "alertname", "(.+)"))`,
      },
    ],
    nothing: 'None firing',
    columns: {
      alertname: { name: 'Alert' },
      severity: {
        name: 'Severity',
        states: { critical: ['critical', 'red'], warning: ['warning', 'orange'], info: ['info', 'blue'] },
      },
      cluster: { name: 'Cluster' },
      about: { name: 'About' },
      runbook: {
        name: 'Runbook',
        states: sections,
        link: { title: 'What to do', url: `\${runbook:raw}#\${__value.text}` },
      },
    },
  })
}
