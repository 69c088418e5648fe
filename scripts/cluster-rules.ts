import { stringify } from 'yaml'
import { formatDuration } from '../src/config/values.ts'
import { runbookLinkOf } from '../src/core/alert-catalog/table.ts'
import { CHECK_ALERTS, type DeclaredAlert } from '../src/core/checks/catalog.ts'
import { SOURCE_LABELS } from '../src/core/checks/frame/labels.ts'
import { CHECK_FAILING_METRIC } from '../src/http/metrics/collect-checks.ts'

export const CLUSTER_RULES_PATH = 'deploy/prometheus/rules-proxmox.yml'

const HEAD = `# Generated from src/core/checks/ by \`npm run generate\`; do not edit.
#
# Alert rules for Proxmox clusters and Backup Servers. The first group fires on what the watchdog's checks have found, so
# it follows the \`thresholds\` of its configuration. The second uses /pve, and also works with prometheus-pve-exporter.
# See docs/prometheus-setup.md for the scrape jobs.
#
# The watchdog raises the same alerts itself, and adds details that no metric has, such as the cause of a reboot. To
# avoid duplicates, either list them in \`alerts.disable\` or omit this file.
`

/** Returns the labels that name the subject of an alert, in the order in which they are shown. */
function subjectLabelsOf({ about }: DeclaredAlert): readonly string[] {
  if (typeof about !== 'string') return about
  if (about === 'guest-or-node') return ['node', 'guest']
  if (about === 'storage') return ['node', 'storage']
  return about === 'cluster' ? [] : [about]
}

/** Prometheus renames our `job` label to `exported_job`, because it sets a `job` label itself. */
const variable = (label: string) => `$labels.${label === 'job' ? 'exported_job' : label}`

/**
 * Returns the template for an alert's summary. The subject labels are absent if the alert is about the whole source.
 */
function summaryOf(alert: DeclaredAlert): string {
  const source = SOURCE_LABELS[alert.source]
  const names = subjectLabelsOf(alert)
  const parts = names.map((name, index) => {
    const earlier = names.slice(0, index).map(variable).join(' ')
    return `{{ with ${variable(name)} }}${index === 0 ? '' : `{{ if or ${earlier} }}/{{ end }}`}{{ . }}{{ end }}`
  })
  const [place, within] = alert.source === 'cluster' ? ['cluster', 'in'] : ['Backup Server', 'on']
  const link = names.length === 0 ? '' : `{{ if or ${names.map(variable).join(' ')} }} ${within} {{ end }}`
  const labels = Object.fromEntries([source, ...names].map((name) => [name, `{{ ${variable(name)} }}`]))
  return alert.summary(`${parts.join('')}${link}${place} ${labels[source]}`, labels)
}

function ruleOf([name, alert]: readonly [string, DeclaredAlert]) {
  const { severity, means, firstStep, exporterRule } = alert
  const forMs = exporterRule?.forMs ?? alert.forMs
  return {
    alert: name,
    expr: exporterRule?.expr ?? `max without (alert) (${CHECK_FAILING_METRIC}{alert="${name}"})`,
    ...(forMs > 0 && { for: formatDuration(forMs) }),
    labels: { severity },
    annotations: {
      summary: exporterRule?.summary ?? summaryOf(alert),
      description: exporterRule?.description ?? `${means} ${firstStep}`,
      runbook_url: runbookLinkOf(name),
    },
  }
}

/** Returns the Prometheus rules for the alerts of all checks, keyed by the path of their file. */
export function clusterRules(): Readonly<Record<string, string>> {
  const rules = (onExporter: boolean) =>
    [...CHECK_ALERTS].filter(([, { exporterRule }]) => (exporterRule !== undefined) === onExporter).map(ruleOf)
  const groups = [
    { name: 'proxmox-cluster', rules: rules(false) },
    { name: 'proxmox-guests', rules: rules(true) },
  ]
  return { [CLUSTER_RULES_PATH]: `${HEAD}${stringify({ groups }, { lineWidth: 0, singleQuote: true })}` }
}
