import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { PART_VARIABLE, selectFilesOfPart } from './scripts/test/deep-parts.ts'
import { isComputing, isQuick, isTimeCritical, listTestFiles, SUITE_VARIABLE } from './scripts/test/suites.ts'
import { HOUR_MS } from './src/core/time.ts'
import { CAPPED } from './test/limits/capped-files.ts'
import { capFlags, TEST_HEAP_MIB } from './test/limits/heap-cap.ts'

/**
 * Reports whether a test file needs its own process, because it runs a whole system or changes global state. All other
 * files share a process, so that each module is loaded once.
 */
function needsOwnProcess(file: string): boolean {
  const source = readFileSync(new URL(file, import.meta.url), 'utf8')
  if (/process\.env\.\w+ = |process\.(?:on|once|emit)\(/.test(source)) return true
  // Vitest removes spies after each file, and quick files restore the variables that they stub.
  if (isQuick(file)) return /\bvi\.(?!fn|waitFor|spyOn|stubEnv|unstubAllEnvs)/.test(source)
  if (file.startsWith('test/') && (file.endsWith('mutants.test.ts') || !isComputing(file))) return true
  return /\bvi\.(?!fn|waitFor)/.test(source)
}

function projectName(file: string): string {
  if (isTimeCritical(file)) return 'time-critical alone'
  // In a shared process, the memory of earlier files would count towards the cap of the heap.
  if (CAPPED.includes(file)) return 'capped alone'
  const kind = isComputing(file) ? 'computing' : 'waiting'
  return needsOwnProcess(file) ? `${kind} alone` : kind
}

/**
 * Returns when a project runs, and on how many workers. Within one vitest process, each group ends before the next begins.
 *
 * 1. The CPU-bound files. A whole suite runs them in a second process with a low priority, where they can take many
 *    times as long.
 * 2. The time-critical files, two at a time, so that no browser or package build competes for the cores or the disk.
 * 3. The other files. They mostly wait, so they get more workers than there are cores. Still more would cost CPU time,
 *    because a daemon or a lab goes on polling while its test waits for a core.
 */
function getSchedule(name: string) {
  if (name.startsWith('computing')) return { sequence: { groupOrder: 1 }, maxWorkers: '100%', testTimeout: 2 * HOUR_MS }
  if (name.startsWith('time-critical')) return { sequence: { groupOrder: 2 }, maxWorkers: 2 }
  return { sequence: { groupOrder: 3 }, maxWorkers: 4 }
}

/** Quick tests run most code only briefly, so optimizing it early would cost more CPU time than it saves. */
const QUICK_V8_FLAGS = [
  '--invocation-count-for-maglev=1000',
  '--invocation-count-for-turbofan=30000',
  '--no-flush-bytecode',
  '--min-semi-space-size=32',
  '--single-threaded-gc',
]

function project([name, include]: [string, string[]]) {
  const schedule = getSchedule(name)
  const cap = name.startsWith('capped') && {
    execArgv: capFlags(TEST_HEAP_MIB),
    setupFiles: ['test/limits/require-cap.ts'],
  }
  return { extends: true as const, test: { name, include, isolate: name.endsWith('alone'), ...schedule, ...cap } }
}

/** Starts the slowest files first, so that the run does not end with one file running alone. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files)
    const isLong = ({ moduleId }: TestSpecification) =>
      /\/test\/(?:e2e|packages|page|patching|peers|power-devices|sim\/together\/(?:ordinary|sites\/kept-stories))\b/.test(
        moduleId,
      )
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))]
  }
}

// Tests use the same compile cache as bin/proxmox-watchdog, so that each module is compiled only once.
process.env.NODE_COMPILE_CACHE ??= fileURLToPath(new URL('node_modules/.cache/node', import.meta.url))

const files = selectFilesOfPart(listTestFiles(process.env[SUITE_VARIABLE]), process.env[PART_VARIABLE])

export default defineConfig({
  test: {
    // Node runs the source directly, as it does for users. Vite's runner turns each import into a getter, which slows
    // simulations.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    execArgv: process.env[SUITE_VARIABLE] === 'quick' ? QUICK_V8_FLAGS : [],
    setupFiles: ['scripts/test/seeded.ts', 'scripts/test/skip-reasons.ts', 'scripts/test/no-dns.ts'],
    // Tests wait for conditions, so only a test that hangs reaches this timeout, even on a slow or busy machine.
    testTimeout: 900_000,
    hookTimeout: 900_000,
    expect: { poll: { timeout: 240_000, interval: 50 } },
    coverage: { provider: 'v8', include: ['src/**'] },
    sequence: { sequencer: LongestFirst },
    projects: [...Map.groupBy(files, projectName)].map(project),
  },
})
