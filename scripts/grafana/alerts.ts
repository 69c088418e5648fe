import type { IncomingHeartbeatStatus } from '../../src/ports/alerting.ts'
import { readRuleFile } from '../prometheus-rule.ts'
import { buildDashboard } from './dashboard.ts'
import { type PanelSize, type StateMappings, statPanel, tablePanel, timelinePanel, timeSeriesPanel } from './panels.ts'
import { countOrZero, enumStateQuery } from './promql.ts'

/** The names of the alerts in the Prometheus rules that ship with the watchdog. */
const ALERT_NAMES = ['rules.yml', 'rules-power.yml', 'rules-proxmox.yml'].flatMap((file) => {
  const text = readRuleFile(`deploy/prometheus/${file}`)
  return [...text.matchAll(/^\s*- alert: (\w+)$/gm)].map(([, name = '']) => name)
})

const STAT_SIZE: PanelSize = { width: 6, height: 4 }
const HALF_WIDTH: PanelSize = { width: 12, height: 8 }
const THIRD_WIDTH: PanelSize = { width: 8, height: 7 }

/** The job pattern also matches relay instances of the watchdog, which may be scraped as a separate job. */
const WATCHDOG_JOB_SELECTOR = '{job=~"proxmox-watchdog.*"}'
const queryByChannel = (metric: string) => ({ expr: `max by (channel) (${metric})`, legend: '{{channel}}' })
const firingAlertsExpr = (severity: string) =>
  `sum(max by (severity) (proxmox_watchdog_alerts_firing{severity=~"${severity}"}))`

const deliveriesQuery = (resultMatcher: string, legend: string) => ({
  expr: `sum by (channel) (increase(proxmox_watchdog_channel_deliveries_total{${resultMatcher}}[$__rate_interval]))`,
  legend: `{{channel}} ${legend}`,
})

const heartbeatStateQuery = enumStateQuery<IncomingHeartbeatStatus['state']>(
  { name: 'proxmox_watchdog_heartbeat_in_state', label: 'state', groupBy: 'heartbeat' },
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

export const alertsDashboard = buildDashboard({
  uid: 'proxmox-watchdog-alerts',
  title: 'Proxmox alerts and channels',
  description: 'Firing alerts, notification delivery and watchdog health.',
  variables: [],
  sections: [
    {
      panels: [
        statPanel('Critical', STAT_SIZE, {
          description: 'The number of watchdog alerts of this severity that are firing.',
          queries: [{ expr: firingAlertsExpr('critical|emergency') }],
          thresholds: ['green', [1, 'red']],
        }),
        statPanel('Warnings', STAT_SIZE, {
          description: 'The number of watchdog alerts of this severity that are firing.',
          queries: [{ expr: firingAlertsExpr('warning') }],
          thresholds: ['green', [1, 'orange']],
        }),
        statPanel('Watchdog', STAT_SIZE, {
          description: 'Whether Prometheus can scrape every configured watchdog.',
          queries: [{ expr: `min(up${WATCHDOG_JOB_SELECTOR})` }],
          states: { 1: ['up', 'green'], 0: ['not responding', 'red'] },
          noDataText: 'not scraped',
          runbook: ['ProxmoxWatchdogDown'],
        }),
        statPanel('Last successful drill', STAT_SIZE, {
          description: 'The time since a test alert was last delivered through every channel.',
          queries: [{ expr: 'max(proxmox_watchdog_drill_last_success_age_seconds) or vector(-1)' }],
          unit: 's',
          decimals: 0,
          states: { [-1]: ['never', 'orange'] },
          thresholds: ['green', [8 * 86_400, 'orange'], [32 * 86_400, 'red']],
          runbook: ['WatchdogDrillStale', 'WatchdogDrillFailed'],
        }),
        statPanel('Queued messages', STAT_SIZE, {
          description: 'Messages that are waiting for a channel to accept them.',
          queries: [{ expr: 'sum(proxmox_watchdog_channel_queue_length) or vector(0)' }],
          thresholds: ['green', [1, 'orange']],
          runbook: ['WatchdogChannelFailing'],
        }),
        statPanel('Undelivered messages', STAT_SIZE, {
          description:
            'Messages that expired or were rejected permanently. Run `proxmox-watchdog alerts dead` to list them.',
          queries: [{ expr: 'sum(proxmox_watchdog_channel_dead_letters) or vector(0)' }],
          thresholds: ['green', [1, 'red']],
          runbook: ['WatchdogDeadLetters'],
        }),
        statPanel('Missing heartbeats', STAT_SIZE, {
          description: 'Incoming heartbeats that are overdue or report a problem.',
          queries: [{ expr: countOrZero('proxmox_watchdog_heartbeat_in_state{state=~"missing|ill"} == 1') }],
          thresholds: ['green', [1, 'red']],
          runbook: ['WatchdogHeartbeatMissing'],
        }),
        statPanel('State store', STAT_SIZE, {
          description:
            'Whether the watchdog can save its state. Saving the state is required before a power cycle can start.',
          queries: [{ expr: 'min(proxmox_watchdog_store_writable)' }],
          states: { 1: ['writable', 'green'], 0: ['not writable', 'red'] },
          runbook: ['WatchdogStateStore'],
        }),
      ],
    },
    {
      title: 'Alerts',
      panels: [
        firingAlertsTable(HALF_WIDTH),
        timeSeriesPanel(
          'Watchdog alerts',
          HALF_WIDTH,
          {
            description: 'The number of firing alerts, by severity.',
            queries: [{ expr: 'max by (severity) (proxmox_watchdog_alerts_firing)', legend: '{{severity}}' }],
            decimals: 0,
            min: 0,
            seriesColours: { emergency: 'dark-red', critical: 'red', warning: 'orange', info: 'blue' },
          },
          { stacked: true, stepped: true },
        ),
      ],
    },
    {
      title: 'Channels and heartbeats',
      panels: [
        timelinePanel('Channels', HALF_WIDTH, {
          description: 'Whether each channel accepted its last message.',
          queries: [queryByChannel('proxmox_watchdog_channel_up')],
          states: { 1: ['ok', 'green'], 0: ['failing', 'red'] },
          noDataText: 'No channels configured',
          runbook: ['WatchdogChannelFailing'],
        }),
        timeSeriesPanel(
          'Deliveries',
          HALF_WIDTH,
          {
            description: 'Successful and failed delivery attempts per channel.',
            queries: [
              deliveriesQuery('result="delivered"', 'delivered'),
              deliveriesQuery('result!="delivered"', 'failed'),
            ],
            decimals: 0,
            min: 0,
            noDataText: 'No channels configured',
          },
          { bars: true },
        ),
        timeSeriesPanel('Oldest queued message', HALF_WIDTH, {
          description: 'The age of the oldest message in each channel’s queue.',
          queries: [queryByChannel('proxmox_watchdog_channel_oldest_queued_age_seconds')],
          unit: 's',
          min: 0,
          noDataText: 'No channels configured',
        }),
        timelinePanel('Incoming heartbeats', HALF_WIDTH, {
          description: 'The state of each incoming heartbeat.',
          queries: [{ expr: heartbeatStateQuery.expr, legend: '{{heartbeat}}' }],
          states: heartbeatStateQuery.states,
          noDataText: 'No heartbeats configured',
          runbook: ['WatchdogHeartbeatMissing'],
        }),
      ],
    },
    {
      title: 'Watchdog process',
      panels: [
        timeSeriesPanel('Probe loop lag', THIRD_WIDTH, {
          description: 'The delay between the scheduled and actual start of the latest probes.',
          queries: [{ expr: 'max by (instance) (proxmox_watchdog_loop_lag_seconds)', legend: '{{instance}}' }],
          unit: 's',
          min: 0,
          runbook: ['WatchdogLate'],
        }),
        timeSeriesPanel('Memory', THIRD_WIDTH, {
          description: 'Resident memory of the process.',
          queries: [{ expr: `process_resident_memory_bytes${WATCHDOG_JOB_SELECTOR}`, legend: '{{instance}}' }],
          unit: 'bytes',
          min: 0,
        }),
        timeSeriesPanel('CPU', THIRD_WIDTH, {
          description: 'CPU usage of the process, relative to one core.',
          queries: [
            {
              expr: `rate(process_cpu_seconds_total${WATCHDOG_JOB_SELECTOR}[$__rate_interval])`,
              legend: '{{instance}}',
            },
          ],
          unit: 'percentunit',
          min: 0,
        }),
      ],
    },
  ],
})

function firingAlertsTable(size: PanelSize) {
  const namePrefixes = [...new Set(ALERT_NAMES.map((name) => /^[A-Z][a-z]+/.exec(name)?.[0]))].join('|')
  // Match only alert names of at least two words. This excludes `Watchdog`, the always-firing alert that many
  // Prometheus setups define.
  const alerts = `ALERTS{alertstate="firing",alertname=~"(${namePrefixes})[A-Z].*"}`
  const subjectExpr = `label_join(${alerts}, "about", " ", ${SUBJECT_LABELS.map((label) => `"${label}"`).join(', ')})`
  // The anchors in the runbook are the alert names in lower case. PromQL cannot change case, so a Grafana value mapping
  // converts the names.
  const runbookAnchors: StateMappings = Object.fromEntries(
    ALERT_NAMES.map((name) => [name, [name.toLowerCase(), 'blue']]),
  )
  return tablePanel('Prometheus alerts', size, {
    description: 'Alerts from the bundled rules that were firing at the end of the time range.',
    queries: [
      {
        expr: `max by (alertname, severity, cluster, about, runbook) (label_replace(${subjectExpr}, "runbook", "$1", "alertname", "(.+)"))`,
      },
    ],
    noDataText: 'None firing',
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
        states: runbookAnchors,
        link: { title: 'What to do', url: `\${runbook:raw}#\${__value.text}` },
      },
    },
  })
}
