import { execFileSync } from 'node:child_process'
import { chmodSync, cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../..', import.meta.url))

/**
 * Builds the program into a directory that is removed on exit. That directory contains no `src/`, because the launcher
 * would otherwise run the sources instead of the build.
 */
export function buildProgram(): string {
  const buildDir = mkdtempSync(join(tmpdir(), 'watchdog-built-'))
  process.once('exit', () => rmSync(buildDir, { recursive: true, force: true }))
  chmodSync(buildDir, 0o755)
  execFileSync(join(root, 'bin/node'), [join(root, 'scripts/build.ts'), join(buildDir, 'dist')])
  for (const entry of ['bin', 'package.json']) cpSync(join(root, entry), join(buildDir, entry), { recursive: true })
  symlinkSync(join(root, 'node_modules'), join(buildDir, 'node_modules'))
  return buildDir
}
