import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { REGISTRIES } from '../../../src/app/registry.ts'
import { parseConfiguration } from '../../../src/config/load.ts'
import { formatProblems } from '../../../src/config/problem.ts'
import { findConfigurationRisks } from '../../../src/config/risks/risks.ts'
import { showConfiguration } from '../../../src/config/show.ts'
import { toConfigurationWarning } from '../../../src/core/risk-catalog/outputs.ts'

/**
 * Each `CASE.yaml` is loaded, and the output is compared with `CASE.txt`. A line `# env: NAME=VALUE` sets a variable,
 * and `# environment only` means that there is no file. `UPDATE_GOLDEN=1` rewrites the expected output.
 */
const folder = import.meta.dirname
const cases = readdirSync(folder)
  .filter((name) => name.endsWith('.yaml'))
  .map((name) => basename(name, '.yaml'))

/** Messages name a typical user's file instead of the file of the test case. */
const FILE = 'proxmox-watchdog.yaml'

const SURROUNDINGS = {
  ownAddresses: ['192.168.1.50', 'fe80::1%eth0'],
  hostName: 'pve2.home.arpa',
  getFileMode: (file: string) => (file === FILE ? 0o100644 : 0o100600),
  revealSecrets: true,
}

function answer(text: string): string {
  const env = Object.fromEntries([...text.matchAll(/^# env: (\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]))
  const source = text.startsWith('# environment only') ? { env } : { file: FILE, text, env }
  const loaded = parseConfiguration(source, REGISTRIES)
  if (!loaded.ok) return `refused\n${formatProblems(loaded.problems)}\n`
  const warned = loaded.warnings.map(({ code, sentence }) => `warning ${code}: ${sentence}\n`)
  const risky = findConfigurationRisks(loaded.configuration, SURROUNDINGS)
    .map(toConfigurationWarning)
    .map(({ code, sentence, remedy }) => `risk ${code}: ${sentence}\n  ${remedy}\n`)
  // The state directory is absolute, so a relative one would put the path of the checkout into the output.
  const shown = showConfiguration(loaded.configuration, loaded.rawConfiguration, REGISTRIES)
  return `accepted\n${warned.join('')}${risky.join('')}${shown}`
}

/** Removes keys that were added after the golden file was written, so that a new default does not break every case. */
function withoutNewKeys(actual: string, expected: string): string {
  const words = new Set(expected.match(/\w+/g))
  return actual
    .replaceAll(/^ *(\w+): .* # default\n/gm, (line, key) => (words.has(key) ? line : ''))
    .replaceAll(/(?<=is not a known key \(known: )[^)]+/g, (keys) =>
      keys
        .split(', ')
        .filter((key) => words.has(key))
        .join(', '),
    )
}

describe('golden configurations', () => {
  it('there are at least 30 golden configurations', () => expect(cases.length).toBeGreaterThanOrEqual(30))

  it.each(cases)('the configuration %s produces its golden output', (name) => {
    const actual = answer(readFileSync(join(folder, `${name}.yaml`), 'utf8'))
    const expectedFile = join(folder, `${name}.txt`)
    if (process.env.UPDATE_GOLDEN === '1') writeFileSync(expectedFile, actual)
    const expected = readFileSync(expectedFile, 'utf8')
    expect(withoutNewKeys(actual, expected)).toBe(expected)
    expect(actual).not.toContain('hunter2')
  })
})
