import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const script = join(import.meta.dirname, '../../scripts/check-types.ts')
const compilerOptions = { lib: ['es5'], types: [], noEmit: true, noUnusedLocals: true, skipLibCheck: true }
const VALID = { first: 'export const count = 1', second: "export { count } from '../first/main'" }

test.each([
  ['a wrong type in the first project', { first: 'export const count: string = 1' }, /first\/main.*TS2322/],
  [
    'an unused import in the second project',
    { second: "import { count } from '../first/main'" },
    /second\/main.*TS6133/,
  ],
])('the type check fails for %s, and prints the error', (_name, sources, error) => {
  const cwd = mkdtempSync(join(tmpdir(), 'check-types-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  for (const [project, source] of Object.entries({ ...VALID, ...sources })) {
    mkdirSync(join(cwd, project))
    writeFileSync(join(cwd, project, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
    writeFileSync(join(cwd, project, 'main.ts'), source)
  }
  const result = spawnSync(process.execPath, [script, 'first', 'second'], { cwd, encoding: 'utf8' })
  expect(result).toMatchObject({ status: 1, stdout: expect.stringMatching(error) })
})
