import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'
import { matches, SUITE_VARIABLE, testFiles } from './scripts/test/suites.ts'
import { capFlags, TEST_HEAP_MIB } from './test/limits/heap-cap.ts'
import { CAPPED } from './test/limits/rows.ts'

/** These only compute: they have no real deadline, and nothing in them outlives a file. */
const PURE = ['src/{core,config}/**', 'test/golden/{audit,plans,reboots}/**', 'test/*']
/** Each closes what it opens and changes nothing global, so these share their processes, too. */
const SELF_CONTAINED = [
  'src/{accounts,alertmanager,api,engine,heartbeats,http-client,images,lab,notify,nut,proxmox,relay,store,tls}/**',
  'src/{http/hooks,http/metrics,cli/text,app/alerting,app/proxmox,app/access,app/pair}/**',
  'src/power-devices/kasa/{dialects,transports/*}/**',
]

const unassigned = new Set(testFiles(process.env[SUITE_VARIABLE]))

/**
 * Returns a project with the matching files that no earlier project has. The two phases run one after the other, so
 * that a simulation never takes the processor from a probe with a timeout of 300 ms.
 */
function project(name: string, patterns: readonly string[], phase: 'computes' | 'waits', settings: object = {}) {
  const include = [...unassigned].filter((file) => matches(file, patterns))
  for (const file of include) unassigned.delete(file)
  // Tests that mostly wait need more workers than a small machine has cores.
  const schedule =
    phase === 'computes'
      ? { sequence: { groupOrder: 1 }, maxWorkers: '100%' }
      : { sequence: { groupOrder: 2 }, maxWorkers: 4 }
  return { extends: true as const, test: { name, include, ...schedule, ...settings } }
}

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
    coverage: { provider: 'v8', include: ['src/**'] },
    projects: [
      project('capped', CAPPED, 'waits', {
        execArgv: capFlags(TEST_HEAP_MIB),
        setupFiles: ['test/limits/require-cap.ts'],
      }),
      project('pure', PURE, 'computes', { isolate: false }),
      project('simulated', ['test/sim/**', 'src/app/configuration/read-apart.test.ts'], 'computes'),
      project('shared', SELF_CONTAINED, 'waits', { isolate: false }),
      project('whole', ['**'], 'waits'),
    ],
  },
})
