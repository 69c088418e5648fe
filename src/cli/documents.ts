import { Document, isScalar, visit } from 'yaml'
import { buildOpenApiDocument } from '../api/openapi.ts'
import { renderCodesReference } from '../api/reference.ts'
import { renderMetricsReference } from '../http/metrics/reference.ts'
import { renderExitCodesReference } from './exit-codes.ts'
import { renderCliReference } from './reference.ts'

/** Returns the documentation pages that are generated from the code, keyed by their path in the repository. */
export function generatedDocuments(): Readonly<Record<string, string>> {
  return {
    'docs/cli.md': renderCliReference(),
    'docs/codes.md': renderCodesReference(),
    'docs/exit-codes.md': renderExitCodesReference(),
    'docs/metrics.md': renderMetricsReference(),
    'docs/openapi.yaml': renderOpenApi(),
  }
}

function renderOpenApi(): string {
  const document = new Document(buildOpenApiDocument(), { aliasDuplicateObjects: false })
  document.commentBefore = ' Generated from the schemas in src/api by `npm run generate`; do not edit.'
  // Lists and maps of scalars are written on one line.
  visit(document, {
    Seq: (_, list) => {
      list.flow = list.items.every(isScalar)
    },
    Map: (_, map) => {
      map.flow = map.items.every(({ value }) => isScalar(value) && !`${value}`.includes('\n'))
    },
  })
  return document.toString({ lineWidth: 0 })
}
