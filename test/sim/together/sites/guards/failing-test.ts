import { spawn } from 'node:child_process'
import { text } from 'node:stream/consumers'
import type { StartCondition } from './start-conditions.ts'

/** Runs a condition's tests without that condition, and returns the title of one whose assertion fails. */
export async function findFailingTest({ edits, file, title }: StartCondition): Promise<string | undefined> {
  const env = {
    ...process.env,
    SOURCE_EDITS: JSON.stringify(edits),
    NODE_OPTIONS: `--import ${new URL('../edited-source.ts', import.meta.url)}`,
  }
  const options = ['run', file, '-t', title, '--bail=1', '--reporter=tap-flat']
  const child = spawn(process.execPath, ['node_modules/vitest/vitest.mjs', ...options], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const output = await text(child.stdout)
  // A mutant that only breaks the program fails with another error, and proves nothing.
  return /^not ok \d+ - .* > (.*?)(?: # time.*)?\n\s+---\s+error:\s+name: "AssertionError"/m.exec(output)?.[1]
}
