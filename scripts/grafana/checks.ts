import { ALL_CHECKS } from '../../src/core/checks/catalog.ts'
import { CHECK_AREAS, type CheckArea } from '../../src/core/checks/frame/check.ts'
import { SOURCE_LABELS } from '../../src/core/checks/frame/labels.ts'
import { CHECK_FAILING_METRIC } from '../../src/http/metrics/collect-checks.ts'
import { type PanelSize, type SizedPanel, timelinePanel, timeSeriesPanel } from './panels.ts'

const AREA_TITLES: Readonly<Record<CheckArea, string>> = {
  cluster: 'Cluster checks',
  nodes: 'Node checks',
  guests: 'Guest checks',
  storage: 'Storage and disk checks',
  backups: 'Backup checks',
}

/**
 * This metric gets no panel. It has a series for every state of every service, and the Findings panel already shows the
 * states that matter.
 */
const METRIC_WITHOUT_PANEL = 'proxmox_watchdog_cluster_ha_service_state'
const HALF_WIDTH: PanelSize = { width: 12, height: 7 }
const FULL_WIDTH: PanelSize = { width: 24, height: 7 }

/** The text that a panel shows when its metric has no series because there is nothing to report. */
export const NO_DATA_TEXT = 'Nothing to report'

/** Turns `proxmox_watchdog_cluster_zfs_pool_healthy` into `ZFS pool healthy`. */
function formatMetricTitle(metric: string): string {
  const title = metric
    .replace(/^proxmox_watchdog_(?:cluster_)?|(?:_timestamp)?_seconds$|_ratio$/g, '')
    .replaceAll('_', ' ')
    .replace(/^pbs/, 'Backup Server:')
    .replace(/\b(?:zfs|oom|ha)\b/g, (word) => word.toUpperCase())
    .replace(/\bio\b/, 'I/O')
    .replace('qdevice', 'QDevice')
  return title.charAt(0).toUpperCase() + title.slice(1)
}

function getMetricUnit(metric: string): string | undefined {
  if (metric.endsWith('_ratio')) return 'percentunit'
  return metric.endsWith('_seconds') ? 's' : undefined
}

/**
 * Returns `until` for a deadline, such as an expiry date, and `since` for any other timestamp metric. Returns undefined
 * if the metric is not a timestamp. Panels hide a timestamp of zero, which means "never".
 */
function getRelativeTimeMode(metric: string): 'since' | 'until' | undefined {
  if (!metric.endsWith('_timestamp_seconds')) return undefined
  return /_(?:expiry|due)_/.test(metric) ? 'until' : 'since'
}

function buildMetricExpression(metric: string, selector: string): string {
  const direction = getRelativeTimeMode(metric)
  if (direction === undefined) return `${metric}${selector}`
  return direction === 'since' ? `time() - (${metric}${selector} > 0)` : `(${metric}${selector} > 0) - time()`
}

const findingsPanel = timelinePanel('Findings', FULL_WIDTH, {
  description: 'Problems found by the health checks, including those that cleared before an alert fired.',
  queries: [
    {
      expr: `max without (instance, job) (${CHECK_FAILING_METRIC}{cluster=~"$cluster|"})`,
      legend: '{{alert}} {{server}} {{node}} {{guest}} {{storage}} {{pool}} {{disk}} {{service}}',
    },
  ],
  states: { 1: ['failing', 'red'] },
  noDataText: NO_DATA_TEXT,
})

/**
 * Builds the dashboard sections for the health checks. The first section shows the findings of all checks. The
 * remaining sections have one panel per metric. Metrics that already appear in `existingPanelsJson` are skipped.
 */
export function buildCheckSections(
  existingPanelsJson: string,
): readonly { title: string; panels: readonly SizedPanel[] }[] {
  const sections = CHECK_AREAS.map((area) => {
    const metrics = ALL_CHECKS.filter((check) => check.area === area)
      .flatMap((check) => Object.entries(check.metrics ?? {}).map(([name, metric]) => ({ check, name, ...metric })))
      .filter(({ name }) => name !== METRIC_WITHOUT_PANEL && !existingPanelsJson.includes(name))
    const panels = metrics.map(({ check: { source = 'cluster', alerts }, name, help, labels }, index) => {
      const groupLabels = source === 'cluster' ? labels : [...new Set([SOURCE_LABELS[source], ...labels])]
      const value = buildMetricExpression(name, source === 'cluster' ? '{cluster="$cluster"}' : '')
      const direction = getRelativeTimeMode(name)
      const isAloneInRow = index === metrics.length - 1 && index % 2 === 0
      return timeSeriesPanel(
        direction === undefined ? formatMetricTitle(name) : `${formatMetricTitle(name)} (time ${direction})`,
        isAloneInRow ? FULL_WIDTH : HALF_WIDTH,
        {
          description: help,
          queries: [
            {
              expr: `max by (${groupLabels.join(', ')}) (${value})`,
              legend:
                groupLabels.length === 0
                  ? formatMetricTitle(name)
                  : groupLabels.map((label) => `{{${label}}}`).join(' '),
            },
          ],
          unit: getMetricUnit(name),
          noDataText: NO_DATA_TEXT,
          runbook: Object.keys(alerts),
        },
      )
    })
    return { title: AREA_TITLES[area], panels }
  })
  return [{ title: 'Findings', panels: [findingsPanel] }, ...sections.filter(({ panels }) => panels.length > 0)]
}
