import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { generateAllFiles } from '../scripts/generated-files.ts'
import { root, text } from './tidy/files.ts'

const generated = generateAllFiles()

test.for(Object.keys(generated))('%s is what `npm run generate` writes', (path) => {
  expect(text(path), 'Run npm run generate.').toBe(generated[path])
})

test('the folder of dashboards has no file that `npm run generate` does not write', () => {
  const folder = 'deploy/grafana/dashboards'
  const committed = readdirSync(join(root, folder)).map((file) => `${folder}/${file}`)
  expect(committed.filter((path) => !(path in generated))).toEqual([])
})
