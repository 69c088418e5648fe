import { ALL_CHECKS, checkAlertLabels } from '../../core/checks/catalog.ts'
import { qualifySubject } from '../../core/checks/frame/context.ts'
import { listActiveFindings, type SourceCheckResults } from '../../core/checks/frame/evaluate.ts'
import { SOURCE_LABELS } from '../../core/checks/frame/labels.ts'
import { mapInSteps } from '../../io/event-loop.ts'

/**
 * The name of the metric that reports failing checks. The Prometheus alert rules query this metric, so that they stay
 * consistent with the built-in alerts.
 */
export const CHECK_FAILING_METRIC = 'proxmox_watchdog_check_failing'

type Gauge = { readonly type: 'gauge'; readonly help: string; readonly labels: readonly string[] }

/** The definitions of the metrics that health checks export, keyed by metric name. */
export const CHECK_METRICS: Readonly<Record<string, Gauge>> = {
  [CHECK_FAILING_METRIC]: {
    type: 'gauge',
    help: 'Set to 1 while the alert’s condition is true, even if the alert is disabled. The series also carries the alert’s other labels.',
    labels: ['alert', 'cluster'],
  },
  ...Object.fromEntries(
    ALL_CHECKS.flatMap(({ source = 'cluster', metrics = {} }) =>
      Object.entries(metrics).map(([name, { help, labels }]) => [
        name,
        { type: 'gauge', help, labels: [...new Set([SOURCE_LABELS[source], ...labels])] },
      ]),
    ),
  ),
}

export async function collectChecks(
  { kind, checks, context, alerts }: SourceCheckResults,
  put: (name: string, labels: Readonly<Record<string, string>>, value: number) => void,
): Promise<void> {
  const source = { [SOURCE_LABELS[kind]]: context.source }
  const namedMetrics = checks.flatMap(({ metrics = {} }) => Object.entries(metrics))
  await mapInSteps(namedMetrics, ([name, metric]) => {
    for (const { labels, value } of metric.samples(context)) put(name, { ...source, ...labels }, value)
  })
  for (const alert of alerts) {
    // Deduplicate the findings by subject, because Prometheus rejects a scrape that contains the same series twice.
    const exported = [...listActiveFindings(alert, context), ...alert.findings.filter(({ isExported }) => isExported)]
    const findings = new Map(exported.map((finding) => [finding.subject, finding]))
    for (const { subject, labels, series = [{}] } of findings.values()) {
      const alertLabels = checkAlertLabels(alert.name, qualifySubject(context.source, subject))
      for (const seriesLabels of series)
        put(CHECK_FAILING_METRIC, { alert: alert.name, ...alertLabels, ...labels, ...seriesLabels }, 1)
    }
  }
}
