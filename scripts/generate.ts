// `npm run generate` rewrites the generated files. They are built from the configuration schema, the source code and
// the dashboard definitions.

import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { renderGeneratedFiles } from '../src/app/configuration/render.ts'
import { generatedDocuments } from '../src/cli/documents.ts'
import { generateClusterRules } from './cluster-rules.ts'
import { generateDeviceTable } from './device-table.ts'
import { generateDashboardFiles } from './grafana/files.ts'
import { generateHoldsDoc } from './holds-page.ts'
import { generatePrometheusRule } from './prometheus-rule.ts'

const root = fileURLToPath(new URL('..', import.meta.url))

for (const [path, content] of Object.entries({
  ...renderGeneratedFiles(),
  ...generatedDocuments(),
  ...generateDashboardFiles(),
  ...generateHoldsDoc(),
  ...generateDeviceTable(),
  ...generateClusterRules(),
  ...generatePrometheusRule(),
})) {
  mkdirSync(dirname(`${root}${path}`), { recursive: true })
  writeFileSync(`${root}${path}`, content)
  console.log(`${path} written`)
}
