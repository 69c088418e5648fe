import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseEnv } from 'node:util'
import { expect, it } from 'vitest'
import { run } from '../../faces/command-line.ts'

/** This folder holds the examples as they were released. Users have copied them, so only an upgrade step may change them. */
const folder = join(import.meta.dirname, 'released')
const files = readdirSync(folder).filter((name) => name.endsWith('.yaml'))
const PASSED = { code: 0, err: '', out: expect.not.stringContaining('warning:') }

it('no released example is missing', () => expect(files.length).toBeGreaterThanOrEqual(6))

it.each(files)('the released %s passes `config check`', async (name) => {
  expect(await run(['config', 'check', join(folder, name)])).toMatchObject(PASSED)
})

it('the released environment.env passes `config check`', async () => {
  const env = parseEnv(readFileSync(join(folder, 'environment.env'), 'utf8'))
  const checked = await run(['config', 'check'], env as Record<string, string>)
  expect(checked).toMatchObject(PASSED)
  expect(checked.out).toContain('5 hosts')
})
