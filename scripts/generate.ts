// `npm run generate` rewrites the generated files. They are built from the configuration schema, the source code and
// the dashboard definitions.

import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { generateAllFiles } from './generated-files.ts'

const root = fileURLToPath(new URL('..', import.meta.url))

for (const [path, content] of Object.entries(generateAllFiles())) {
  mkdirSync(dirname(`${root}${path}`), { recursive: true })
  writeFileSync(`${root}${path}`, content)
  console.log(`${path} written`)
}
