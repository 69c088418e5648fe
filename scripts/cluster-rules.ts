import { stringify } from 'yaml'
import { formatDuration } from '../src/config/values.ts'
import { buildRunbookLink } from '../src/core/alert-catalog/table.ts'
import { CHECK_ALERTS, type DeclaredAlert } from '../src/core/checks/catalog.ts'
import { SOURCE_LABELS } from '../src/core/checks/frame/labels.ts'
import { formatWords } from '../src/core/words.ts'
import { CHECK_FAILING_METRIC } from '../src/http/metrics/collect-checks.ts'

export const CLUSTER_RULES_PATH = 'deploy/prometheus/rules-proxmox.yml'

const FILE_HEADER = `# Generated from src/core/checks/ by \`npm run generate\`; do not edit.
#
# Alert rules for Proxmox clusters and Backup Servers. The first group fires on what the watchdog's checks have found, so
# it follows the \`thresholds\` of its configuration. The second uses /pve, and also works with prometheus-pve-exporter.
# See docs/prometheus-setup.md for the scrape jobs.
#
# The watchdog raises the same alerts itself, and adds details that no metric has, such as the cause of a reboot. To
# avoid duplicates, either list them in \`alerts.disable\` or omit this file.
`

/** Returns the labels that identify what an alert is about, such as `node` and `guest`, in display order. */
function getSubjectLabels({ subjectKind }: DeclaredAlert): readonly string[] {
  if (typeof subjectKind !== 'string') return subjectKind
  if (subjectKind === 'guest-or-node') return ['node', 'guest']
  if (subjectKind === 'storage') return ['node', 'storage']
  return subjectKind === 'cluster' ? [] : [subjectKind]
}

/**
 * Returns the template expression for a label, such as `$labels.node`. The watchdog's `job` label becomes
 * `exported_job`, because Prometheus sets its own `job` label.
 */
const labelReference = (label: string) => `$labels.${label === 'job' ? 'exported_job' : label}`

/**
 * Returns the template for an alert's summary. Labels such as `node` are optional in the template, because an alert
 * about a whole cluster or Backup Server lacks them.
 */
function buildSummaryTemplate(alert: DeclaredAlert): string {
  const source = SOURCE_LABELS[alert.source]
  const names = getSubjectLabels(alert)
  const parts = names.map((name, index) => {
    const precedingLabels = names.slice(0, index).map(labelReference).join(' ')
    return `{{ with ${labelReference(name)} }}${index === 0 ? '' : `{{ if or ${precedingLabels} }}/{{ end }}`}{{ . }}{{ end }}`
  })
  const [sourceKind, preposition] = alert.source === 'cluster' ? ['cluster', 'in'] : ['Backup Server', 'on']
  const separator =
    names.length === 0 ? '' : `{{ if or ${names.map(labelReference).join(' ')} }} ${preposition} {{ end }}`
  const labels = Object.fromEntries([source, ...names].map((name) => [name, `{{ ${labelReference(name)} }}`]))
  return alert.summary(`${parts.join('')}${separator}${sourceKind} ${labels[source]}`, labels, {})
}

function buildAlertRule([name, alert]: readonly [string, DeclaredAlert]) {
  const { severity, description, firstStep, exporterRule } = alert
  const forMs = exporterRule?.forMs ?? alert.forMs
  return {
    alert: name,
    expr: exporterRule?.expr ?? `max without (alert) (${CHECK_FAILING_METRIC}{alert="${name}"})`,
    ...(forMs > 0 && { for: formatDuration(forMs) }),
    labels: { severity },
    annotations: {
      summary: exporterRule?.summary ?? buildSummaryTemplate(alert),
      description: exporterRule?.description ?? `${description} ${formatWords(firstStep)}`,
      runbook_url: buildRunbookLink(name),
    },
  }
}

/** Returns the Prometheus rules for the alerts of all checks, keyed by the path of their file. */
export function generateClusterRules(): Readonly<Record<string, string>> {
  const rules = (usesExporter: boolean) =>
    [...CHECK_ALERTS]
      .filter(([, { exporterRule }]) => (exporterRule !== undefined) === usesExporter)
      .map(buildAlertRule)
  const groups = [
    { name: 'proxmox-cluster', rules: rules(false) },
    { name: 'proxmox-guests', rules: rules(true) },
  ]
  return { [CLUSTER_RULES_PATH]: `${FILE_HEADER}${stringify({ groups }, { lineWidth: 0, singleQuote: true })}` }
}
