import { readFileSync } from 'node:fs'
import { parse, stringify } from 'yaml'
import { generateClusterRules } from './cluster-rules.ts'

const RULE_FILES = ['rules', 'rules-proxmox', 'rules-power'].map((name) => `deploy/prometheus/${name}.yml`)

/**
 * Returns the text of a rule file. Generated rule files are regenerated in memory, because the copy on disk may be
 * stale.
 */
export function readRuleFile(path: string): string {
  return generateClusterRules()[path] ?? readFileSync(new URL(`../${path}`, import.meta.url), 'utf8')
}

/** Returns the alerting rules as a resource for the Prometheus Operator, keyed by its path in the repository. */
export function generatePrometheusRule(): Readonly<Record<string, string>> {
  const groups = RULE_FILES.flatMap((path) => parse(readRuleFile(path)).groups)
  const rule = {
    apiVersion: 'monitoring.coreos.com/v1',
    kind: 'PrometheusRule',
    metadata: { name: 'proxmox-watchdog' },
    spec: { groups },
  }
  const header = `# Generated from ${RULE_FILES.join(', ')} by \`npm run generate\`; do not edit.`
  return { 'deploy/kubernetes/monitoring/prometheus-rule.yaml': `${header}\n${stringify(rule, { lineWidth: 0 })}` }
}
