import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { BenchModule } from '../row.ts'

const binPath = (name: string) => fileURLToPath(new URL(`../../bin/${name}`, import.meta.url))
const MAIN_SCRIPT = fileURLToPath(new URL('./main.ts', import.meta.url))

/** Runs one scaling benchmark in a separate process, with the same small heap as the daemon. */
export function createSubprocessBenchmark(name: 'hosts' | 'clusters' | 'alerts' | 'files'): BenchModule {
  return async () => {
    const { stdout } = await promisify(execFile)(binPath('node'), [...readHeapFlags(), MAIN_SCRIPT, name])
    return JSON.parse(stdout)
  }
}

/** Returns the heap flags from `bin/proxmox-watchdog`. */
function readHeapFlags(): readonly string[] {
  return (
    readFileSync(binPath('proxmox-watchdog'), 'utf8').match(
      /--(?:memory-saver-mode|no-maglev|heap-growing-percent=\d+|m\w+-semi-space-size=\d+)/g,
    ) ?? []
  )
}
