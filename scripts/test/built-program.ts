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
  const home = mkdtempSync(join(tmpdir(), 'watchdog-built-'))
  process.once('exit', () => rmSync(home, { recursive: true, force: true }))
  chmodSync(home, 0o755)
  execFileSync(join(root, 'bin/node'), [join(root, 'scripts/build.ts'), join(home, 'dist')])
  for (const part of ['bin', 'package.json']) cpSync(join(root, part), join(home, part), { recursive: true })
  symlinkSync(join(root, 'node_modules'), join(home, 'node_modules'))
  return home
}
