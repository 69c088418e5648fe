import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { NODE_FLAGS } from '../node-flags.ts'
import type { BenchModule } from '../row.ts'

const NODE = fileURLToPath(new URL('../../bin/node', import.meta.url))
const MAIN_SCRIPT = fileURLToPath(new URL('./main.ts', import.meta.url))

/** Runs one scaling benchmark in a separate process, with the same small heap as the daemon. */
export function createSubprocessBenchmark(name: 'hosts' | 'clusters' | 'alerts' | 'files'): BenchModule {
  return async () => {
    const { stdout } = await promisify(execFile)(NODE, [...NODE_FLAGS, MAIN_SCRIPT, name])
    return JSON.parse(stdout)
  }
}
