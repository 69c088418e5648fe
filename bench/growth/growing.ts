import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { BenchModule } from '../row.ts'

const bin = (name: string) => fileURLToPath(new URL(`../../bin/${name}`, import.meta.url))
const MAIN = fileURLToPath(new URL('./main.ts', import.meta.url))

/** Runs one scaling benchmark in a separate process, with the same small heap as the daemon. */
export function growing(part: 'hosts' | 'clusters' | 'alerts' | 'files'): BenchModule {
  return async () => {
    const { stdout } = await promisify(execFile)(bin('node'), [...heapFlags(), MAIN, part])
    return JSON.parse(stdout)
  }
}

/** Returns the heap flags from `bin/proxmox-watchdog`. */
function heapFlags(): readonly string[] {
  return (
    readFileSync(bin('proxmox-watchdog'), 'utf8').match(
      /--(?:memory-saver-mode|no-maglev|m\w+-semi-space-size=\d+)/g,
    ) ?? []
  )
}
