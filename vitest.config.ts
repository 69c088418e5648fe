import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { capFlags, TEST_HEAP_MIB } from './test/limits/heap-cap.ts'
import { CAPPED } from './test/limits/rows.ts'

/** Tests of whole processes mostly wait, and the longest of them for minutes: they begin first, beside what computes. */
class WaitingFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files)
    return [...sorted.filter(waits), ...sorted.filter((file) => !waits(file))]
  }
}

function waits({ moduleId }: TestSpecification): boolean {
  return /\/test\/(?:e2e|packages|page|patching|peers)\//.test(moduleId)
}

/** Pure: nothing in them outlives a file, so that one process may run them all. */
const PURE = ['src/core/**/*.test.ts', 'src/config/**/*.test.ts']
/** Each closes what it opens and changes nothing global, so these share their processes, too. */
const SELF_CONTAINED = ['src/{alertmanager,api,engine,heartbeats,lab,notify,proxmox,store}/**/*.test.ts']
/** Virtual nights and months, and many of them. */
const SIMULATED = ['test/sim/**/*.test.ts']
const setupFiles = ['scripts/test/give-way.ts']

// The same as bin/proxmox-watchdog has: each file is compiled once, not once for each test file.
process.env.NODE_COMPILE_CACHE ??= fileURLToPath(new URL('node_modules/.cache/node', import.meta.url))

export default defineConfig({
  test: {
    // Node runs the source as it does for users. Vite's runner makes a getter of each import, which slows simulations.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    setupFiles: ['scripts/test/seeded.ts', 'scripts/test/skip-reasons.ts'],
    // Waits are on conditions: only what hangs lasts this long, however slow and busy the machine is.
    testTimeout: 900_000,
    hookTimeout: 900_000,
    expect: { poll: { timeout: 240_000, interval: 50 } },
    sequence: { sequencer: WaitingFirst },
    // One or two more than the cores of a small machine keeps those busy while others wait.
    maxWorkers: 4,
    coverage: { provider: 'v8', include: ['src/**'] },
    projects: [
      {
        extends: true,
        test: {
          name: 'whole',
          include: ['src/**/*.test.ts', 'test/**/*.test.ts'],
          exclude: [...PURE, ...SELF_CONTAINED, ...SIMULATED, ...CAPPED],
        },
      },
      {
        extends: true,
        test: {
          name: 'capped',
          include: CAPPED,
          execArgv: capFlags(TEST_HEAP_MIB),
          setupFiles: ['test/limits/require-cap.ts'],
        },
      },
      { extends: true, test: { name: 'shared', include: SELF_CONTAINED, exclude: CAPPED, isolate: false } },
      { extends: true, test: { name: 'simulated', include: SIMULATED, setupFiles } },
      { extends: true, test: { name: 'pure', include: PURE, exclude: CAPPED, isolate: false, setupFiles } },
    ],
  },
})
