import { renderGeneratedFiles } from '../src/app/configuration/render.ts'
import { generatedDocuments } from '../src/cli/documents.ts'
import { generateClusterRules } from './cluster-rules.ts'
import { generateDeviceTable } from './device-table.ts'
import { generateDashboardFiles } from './grafana/files.ts'
import { generateHoldsDoc } from './holds-page.ts'
import { generatePrometheusRule } from './prometheus-rule.ts'
import { generateRunbook } from './runbook-facts.ts'

/** Returns the content of every file that `npm run generate` writes, keyed by its path in the repository. */
export function generateAllFiles(): Readonly<Record<string, string>> {
  return {
    ...renderGeneratedFiles(),
    ...generatedDocuments(),
    ...generateDashboardFiles(),
    ...generateHoldsDoc(),
    ...generateRunbook(),
    ...generateDeviceTable(),
    ...generateClusterRules(),
    ...generatePrometheusRule(),
  }
}
