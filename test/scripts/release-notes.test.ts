import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { extractReleaseNotes } from '../../scripts/release-notes.ts'
import { VERSION } from '../../src/version.ts'

const BASE = 'https://example.org/v1'
const CHANGELOG = `# Changelog

## 1.2.30 - 2030-02-01

Newer.

## 1.2.3 - 2030-01-01

### Upgrade steps
Do this:

- Read [the guide](docs/a.md#b), [the
  fixes](#fixes) and [NUT](https://example.com).
  - Then run:
    \`\`\`sh
    one
    two
    \`\`\`

## 1.2.2

`

test('the release page has its own section of the changelog, with whole lines and absolute links', () => {
  expect(extractReleaseNotes(CHANGELOG, '1.2.3', BASE)).toBe(`### Upgrade steps
Do this:

- Read [the guide](${BASE}/docs/a.md#b), [the fixes](${BASE}/CHANGELOG.md#fixes) and [NUT](https://example.com).
  - Then run:
    \`\`\`sh
    one
    two
    \`\`\``)
})

test.each(['1.2', '1.2.2'])('version %s has no release notes, because its section is missing or empty', (version) => {
  expect(extractReleaseNotes(CHANGELOG, version, BASE)).toBeUndefined()
})

test('the script prints the notes of the current version, and fails for a version that the changelog lacks', () => {
  const script = join(import.meta.dirname, '../../scripts/release-notes.ts')
  const run = (version: string) => spawnSync(process.execPath, [script, version, BASE], { encoding: 'utf8' })
  expect(run(VERSION)).toMatchObject({ status: 0, stdout: expect.stringContaining('### ') })
  expect(run('99.0.0')).toMatchObject({ status: 1, stdout: '', stderr: expect.stringContaining('## 99.0.0') })
})
