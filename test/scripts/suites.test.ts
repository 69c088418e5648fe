import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { DEEP_PARTS, PART_VARIABLE, selectFilesOfPart } from '../../scripts/test/deep-parts.ts'
import {
  DEEP_TEST_FILES,
  listTestFiles,
  needsThirdPartyPrograms,
  SPLIT_TEST_FILES,
  SUITE_VARIABLE,
  selectForSuite,
} from '../../scripts/test/suites.ts'
import { selectPart } from '../support/sampling.ts'

const root = join(import.meta.dirname, '../..')

test('every test file is in a suite, and CI runs only the split files twice', () => {
  const inCi = [...listTestFiles('quick'), ...listTestFiles('system')]
  const deepOnly = listTestFiles('deep').filter((file) => !inCi.includes(file))
  expect([...inCi, ...deepOnly].sort()).toEqual([...listTestFiles(), ...SPLIT_TEST_FILES].sort())
})

test.for([
  ['quick', [1]],
  ['system', [2, 3]],
  ['', [1, 2, 3]],
] as const)('the suite "%s" runs the rows %j of a split file', ([suite, rows], context) => {
  vi.stubEnv(SUITE_VARIABLE, suite)
  context.onTestFinished(() => void vi.unstubAllEnvs())
  expect(selectForSuite([1, 2, 3], (row) => row === 1)).toEqual(rows)
})

test('the deep suite runs every file of which the system suite plays only a sample', () => {
  const sampled = listTestFiles().filter((file) => /\/sampling\.ts'$/m.test(readFileSync(join(root, file), 'utf8')))
  expect(sampled).not.toEqual([])
  expect(listTestFiles('deep')).toEqual(expect.arrayContaining(sampled))
})

test('the parts of the deep suite run each of its files once, or divide the rows of that file', () => {
  const files = listTestFiles('deep')
  const parts = DEEP_PARTS.map((part, index) => ({ ...part, files: selectFilesOfPart(files, `${index + 1}`) }))
  expect(parts.filter((part) => part.files.length === 0)).toEqual([])
  expect(parts.flatMap((part) => (part.index === 0 ? part.files : [])).sort()).toEqual(files)
  for (const file of parts.flatMap((part) => (part.partCount > 1 ? part.files : [])))
    expect(readFileSync(join(root, file), 'utf8')).toContain('selectPart(')
})

test.for([
  ['1', [1, 4]],
  ['2', [2]],
  ['3', [3]],
  ['7', [1, 2, 3, 4]],
  ['', [1, 2, 3, 4]],
] as const)('part "%s" of the deep suite runs the rows %j of a shared file', ([part, rows], context) => {
  vi.stubEnv(PART_VARIABLE, part)
  context.onTestFinished(() => void vi.unstubAllEnvs())
  expect(selectPart([1, 2, 3, 4])).toEqual(rows)
})

test('a number that is no part of the deep suite is refused with the list of parts', () => {
  const { status, stderr } = spawnSync(process.execPath, [join(root, 'scripts/test.ts'), 'deep', '99'], {
    encoding: 'utf8',
  })
  expect([status, stderr]).toEqual([2, expect.stringContaining('  4  random nights, 1 of 3')])
})

test('a file needs test peers if it, or test code that it imports, looks for one', () => {
  expect(needsThirdPartyPrograms('src/drivers/probes/icmp.test.ts')).toBe(true)
  expect(needsThirdPartyPrograms('test/faces/rules.test.ts')).toBe(true)
  expect(needsThirdPartyPrograms('test/e2e/hung-host.test.ts')).toBe(false)
})

test.for(Object.entries(DEEP_TEST_FILES))('%s reads the variables that the deep suite sets', ([file, variables]) => {
  for (const name of Object.keys(variables)) expect(readFileSync(join(root, file), 'utf8')).toContain(name)
})

test.for([
  ['nothing', 0],
  ['test', 1],
  ['run test:system', 1],
] as const)('when `npm %s` fails, .ci/run still runs both suites, and exits with %i', ([failing, status], context) => {
  const folder = mkdtempSync(join(tmpdir(), 'ci-run-'))
  context.onTestFinished(() => rmSync(folder, { recursive: true }))
  cpSync(join(root, '.ci'), join(folder, '.ci'), { recursive: true })
  writeFileSync(join(folder, 'npm'), `#!/bin/sh\necho "$*"\n[ "$*" != '${failing}' ]\n`, { mode: 0o755 })
  const env = { PATH: `${folder}:${process.env.PATH}` }
  expect(spawnSync('sh', [join(folder, '.ci/run')], { env, encoding: 'utf8' })).toMatchObject({
    status,
    stdout: 'test\nrun test:system\n',
  })
})
