import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CAPPED } from '../../test/limits/capped-files.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))

export const SUITES = ['quick', 'system', 'deep'] as const
export type Suite = (typeof SUITES)[number]

/**
 * The environment variable that tells vitest.config.ts which suite to run. If it is unset, any test file can be
 * selected.
 */
export const SUITE_VARIABLE = 'TEST_SUITE'

/**
 * The test files that `npm test` runs. Files that match `SLOW_TEST_PATTERNS` or need a third-party program are
 * excluded.
 */
const QUICK_TEST_PATTERNS = [
  'src/**',
  'test/*',
  'test/{faces,golden,pair,power-devices,released,scripts,support}/**',
  'test/sim/**/{stories,scenarios,renamed-host,single-checks,short}.test.ts',
  'test/sim/together/guests/press-guards.test.ts',
  'test/e2e/hung-host.test.ts',
]

/**
 * These tests start the program many times, or spend several seconds of CPU time on large or generated inputs.
 */
const SLOW_TEST_PATTERNS = [
  // The resource limit tests are slow because they process oversized inputs with a small heap.
  ...CAPPED,
  'src/cli/*',
  'src/app/configuration/read-in-child.test.ts',
  'src/app/{images/docker-hosts,proxmox/backup-servers}.test.ts',
  'src/config/{load,yaml/document}.test.ts',
  'src/core/{growth,plan/ups/forecast,ups/hosts/start-pacing}.test.ts',
  'src/engine/reboots/reading-journals.test.ts',
  'src/http/{access/access,hooks/hooks-fuzz}.test.ts',
  'src/drivers/channels/text-parts.test.ts',
  'src/drivers/channels/{command,email,gotify,ntfy,pushover,telegram,webhook}/notifier.test.ts',
  'src/drivers/channels/*/{compose,layout}.test.ts',
  'src/http/{certificate,openapi}.test.ts',
  'src/lab/{servers/pve/pve-api,world/cluster/any-night}.test.ts',
  'src/clients/proxmox/{watch,client/asking}.test.ts',
  'src/store/{open,**/*.property}.test.ts',
  'test/golden/config/released.test.ts',
  'test/power-devices/kasa/protocols.test.ts',
  'test/sim/dependencies/stories.test.ts',
]

/** These files run in two suites, and divide their tests with `selectForSuite`. */
export const SPLIT_TEST_FILES = [
  'test/power-devices/contract.test.ts',
  'test/sim/power/stories.test.ts',
  'test/sim/short.test.ts',
]

/** Returns the quick rows in a whole run of `npm test`, the others in one of `test:system`, and otherwise all. */
export function selectForSuite<Row>(rows: readonly Row[], isQuickRow: (row: Row) => boolean): readonly Row[] {
  const suite = process.env[SUITE_VARIABLE]
  if (suite === 'quick') return rows.filter(isQuickRow)
  return suite === 'system' ? rows.filter((row) => !isQuickRow(row)) : rows
}

/** These files are slow and rarely fail, so only `npm run test:deep` runs them. */
const DEEP_ONLY_TEST_PATTERNS = [
  'test/e2e/{alerts-kill,pair/chaos}.test.ts',
  'test/{faces/grafana,images/podman}.test.ts',
  'test/packages/{deb-going-back,lxc-release,lxc-retry,npm}.test.ts',
  // These check that the simulations notice a bug. The stories that check the program itself run in CI.
  'test/sim/**/{mutants,ordinary/breaches,self-tests/*}.test.ts',
  'test/sim/problems/{newest-message,properties,wording}.test.ts',
  'test/sim/together/open-faults/{messages,presence,starting-hosts}.test.ts',
  'test/sim/{nights,cluster/nights,alerts/months,alerts/crowd}.test.ts',
  'test/sim/together/sites/pairs/longer.test.ts',
  'test/sim/together/*/{changing-year,month,nights,scrambled,stuck-shutdown}.test.ts',
  // These are about reports, predictions, the wording or grouping of messages, and needless ones.
  'test/sim/problems/disks.test.ts',
  'test/sim/together/guests/{after-presses,current-texts}.test.ts',
  'test/sim/together/{month/sleeping-nas,power-failures/{outlook,unsent-shutdown}}.test.ts',
  'test/sim/what-if/{power,predictions,unprotected}.test.ts',
  'test/sim/together/alerts/{backups,ended-alerts,ignoring,one-story}.test.ts',
  'test/sim/together/applications/{certificates,first-described,history,long-causes,names,outage-times}.test.ts',
  'test/sim/together/{guests/guest-comeback,month/provider-updates,recovery/{cycle-limits,requested-cycle}}.test.ts',
  'test/sim/together/reports/{availability,past-problems,single-node,weekly-report}.test.ts',
  'test/sim/together/{ordinary/predictions,risks/{lone-node-risks,observed-risks,risks}}.test.ts',
  'test/{e2e/support,e2e/what-if,faces/rules-agreement,golden/alertmanager/amtool}.test.ts',
  // These repeat with real processes what the simulations and the driver contracts check in CI.
  'test/e2e/{alerts-relay,pair/life-cycle,power-faults,power-kill,recovery,rolling-update,second-name-server}.test.ts',
  'test/page/{applications,evidence,watching}.test.ts',
  // These measure what the program costs.
  'test/{e2e/loaded-modules,guests/cost,sim/together/all-features/idle-cost}.test.ts',
  // This boots a kernel in QEMU, to record its panic.
  'test/packages/node/witnesses.test.ts',
  // These try further ways to install and set up the program, and the commands of the lab.
  'test/{packages/image,peers/service}.test.ts',
  'test/setup/{backup-server,docker,moved-node,node-package,replace}.test.ts',
  'test/e2e/{lab-command,lab-single-node,setup-token,setup-ups}.test.ts',
  // These run Ansible itself. The script that it runs in a guest, and our side of a run, are tested in CI.
  'test/patching/{playbooks,remote}.test.ts',
]

/** `npm run test:deep` also runs these files, each with the environment variables that enable its longest tests. */
export const DEEP_TEST_FILES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'test/e2e/pair/chaos.test.ts': { PAIR_FAULTS: '500' },
  'test/e2e/rolling-update.test.ts': { HUNG_REBOOT: '1' },
  'test/patching/playbooks.test.ts': { PATCHING_FAULTS: '1' },
  'test/peers/guest-watchdog.test.ts': { GUEST_SYSTEMD: '1' },
  'test/peers/hardware-timer/hardware-timer.test.ts': { HARDWARE_TIMER: '1' },
  'test/peers/updates/boot-loaders.test.ts': { BOOT_LOADERS: '1' },
  'test/power-devices/kasa/recordings.test.ts': { KASA_FIXTURES: join(root, '.cache/python-kasa/tests/fixtures') },
  'test/sim/proofs/every-step.test.ts': { PROOFS_DEEP: '1' },
  'test/sim/together/power-failures/odd-guests.test.ts': { ODD_GUESTS: 'all' },
  'test/sim/together/ordinary/predictions.test.ts': { PLAY_REMEDIES: '1' },
  'test/sim/problems/properties.test.ts': { PROBLEM_NIGHTS: '30' },
  'test/sim/together/all-features/nights.test.ts': { TOGETHER_NIGHTS: '67' },
  'test/sim/together/sites/presses/presses.test.ts': { PRESS_SEEDS: '1-300' },
  'test/sim/together/sites/sites.test.ts': { SITE_SEEDS: '10-24,40001-40300,1000001-1000150' },
  'test/sim/what-if/power.test.ts': { WHAT_IF_NIGHTS: '30' },
  'test/sim/what-if/predictions.test.ts': { WHAT_IF_CLUSTERS: '4000' },
}

/** These tests are CPU-bound and have no real-time deadlines. */
const COMPUTING_TEST_PATTERNS = [
  'src/{core,config}/**',
  'src/app/configuration/read-in-child.test.ts',
  'test/{sim,released}/**',
  'test/golden/{audit,plans,reboots}/**',
  'test/*',
]

/** These tests fail if their processes stall for a few seconds, mostly because a sped-up lab keeps running meanwhile. */
const TIME_CRITICAL_TEST_PATTERNS = [
  'test/e2e/{tour,lab-command,lab-power,lab-single-node}.test.ts',
  'test/e2e/{guest-watchdog,hung-host,quorum-mail,read-only-disk,reboots}.test.ts',
  'test/e2e/power-{faults,kill,outage}.test.ts',
  'test/e2e/pair/life-cycle.test.ts',
  // The page's forecast runs at a low priority, and has a timeout.
  'test/page/screens.test.ts',
  'test/peers/fence-ipmilan.test.ts',
  'test/power-devices/bmc/ipmi.test.ts',
]

function memoize<Key, Value>(compute: (key: Key) => Value): (key: Key) => Value {
  const cache = new Map<Key, Value>()
  return (key) => {
    const value = cache.get(key) ?? compute(key)
    cache.set(key, value)
    return value
  }
}

// Node's `matchesGlob` would compile each pattern again for every file.
const findMatches = memoize((patterns: readonly string[]) => new Set(globSync(patterns, { cwd: root })))
const matchesAnyGlob = (file: string, patterns: readonly string[]) => findMatches(patterns).has(file)

export const isComputing = (file: string) => matchesAnyGlob(file, COMPUTING_TEST_PATTERNS)
export const isTimeCritical = (file: string) => matchesAnyGlob(file, TIME_CRITICAL_TEST_PATTERNS)
export const isQuick = (file: string) =>
  matchesAnyGlob(file, QUICK_TEST_PATTERNS) &&
  !matchesAnyGlob(file, SLOW_TEST_PATTERNS) &&
  !needsThirdPartyPrograms(file)

/**
 * Returns the test files of a suite, or all of them, relative to the repository root. The `system` suite contains every
 * file that is neither quick nor left to the `deep` suite.
 */
export function listTestFiles(suite?: string): string[] {
  const allFiles = globSync('{src,test}/**/*.test.ts', { cwd: root }).sort()
  if (!suite) return allFiles
  const isDeepOnly = (file: string) => matchesAnyGlob(file, DEEP_ONLY_TEST_PATTERNS)
  if (suite === 'deep') return allFiles.filter((file) => isDeepOnly(file) || file in DEEP_TEST_FILES || isSampled(file))
  const isInSuite = (file: string) => (suite === 'quick' ? isQuick(file) : !isQuick(file) && !isDeepOnly(file))
  return allFiles.filter((file) => SPLIT_TEST_FILES.includes(file) || isInSuite(file))
}

const listImportedTestCode = memoize((file: string) => {
  const imports = readFileSync(join(root, file), 'utf8').matchAll(/^(?:import|export|\}).* '(\..*\.ts)'$/gm)
  return [...imports].map(([, path = '']) => join(dirname(file), path)).filter((path) => path.startsWith('test/'))
})

/** Reports whether `test:system` runs only a part of a file. */
const isSampled = (file: string) => listImportedTestCode(file).includes('test/support/sampling.ts')

/**
 * Reports whether a test file needs a third-party program, either directly or through the test helpers that it imports.
 */
export function needsThirdPartyPrograms(file: string): boolean {
  const visited = new Set([file])
  for (const importer of visited) {
    for (const imported of listImportedTestCode(importer)) visited.add(imported)
  }
  return visited.has('test/peers/find-peer.ts')
}
