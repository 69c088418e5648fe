import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { constants, setPriority, tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseCLI } from 'vitest/node'
import { installThirdPartyPrograms } from './peers.ts'
import { buildProgram } from './test/built-program.ts'
import { describeParts, findPart, PART_VARIABLE, selectFilesOfPart } from './test/deep-parts.ts'
import {
  DEEP_TEST_FILES,
  isComputing,
  listTestFiles,
  needsThirdPartyPrograms,
  SUITE_VARIABLE,
  SUITES,
} from './test/suites.ts'
import {
  formatSlowestFiles,
  formatSummary,
  mergeSummaries,
  SUMMARY_FILE_VARIABLE,
  type TestRunSummary,
  type TestWithReason,
} from './test/summary.ts'

/**
 * This script runs one test suite and prints a summary. The first argument names the suite, and the rest are passed to
 * vitest. If they include paths, only those files run, regardless of their suite. A number after `deep` selects a part
 * of that suite.
 */
const root = fileURLToPath(new URL('..', import.meta.url))
const forwardedSignals = ['SIGINT', 'SIGTERM'] as const
let receivedSignal: (typeof forwardedSignals)[number] | undefined

/**
 * These checks run in parallel before the quick suite. The summary reports each check as one test. The page has
 * its own check, because the files that it shares with the daemon must also compile without Node's types.
 */
const STATIC_CHECKS: Readonly<Record<string, readonly [string, ...string[]]>> = {
  'type check': ['node', 'scripts/check-types.ts', '.', 'test/page'],
  'type check of the page': ['node', 'scripts/check-types.ts', 'src/web'],
  lint: ['biome', 'check', '.'],
}

type ToolResult = { readonly exitCode: number; readonly reason: string }

type Env = Record<string, string>

type ToolOptions = { readonly env?: Env; readonly isBackground?: boolean }

/** Runs a development tool on this Node version, forwards signals to it, and waits until it exits. */
function runTool(name: string, args: readonly string[], { env, isBackground }: ToolOptions = {}): Promise<ToolResult> {
  if (receivedSignal) return Promise.resolve({ exitCode: 1, reason: receivedSignal })
  const path = [dirname(process.execPath), join(root, 'node_modules/.bin'), process.env.PATH ?? ''].join(delimiter)
  const child = spawn(name, args, {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, ...env, PATH: path },
  })
  if (isBackground && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_BELOW_NORMAL)
  const forward = (signal: NodeJS.Signals) => {
    // A terminal already sends SIGINT to the whole process group, and a second one would make vitest skip its cleanup.
    if (signal !== 'SIGINT' || !process.stdin.isTTY) child.kill(signal)
  }
  for (const signal of forwardedSignals) process.on(signal, forward)
  return new Promise((resolve) => {
    const done = (result: ToolResult) => {
      for (const signal of forwardedSignals) process.off(signal, forward)
      resolve(result)
    }
    child.once('error', (error) => done({ exitCode: 1, reason: error.message }))
    child.once('close', (code, signal) => done({ exitCode: code ?? 1, reason: signal ?? `exit code ${code}` }))
  })
}

async function runVitest(args: readonly string[], options: ToolOptions): Promise<TestRunSummary> {
  const dir = mkdtempSync(join(tmpdir(), 'test-summary-'))
  const file = join(dir, 'summary.json')
  try {
    const reporters = ['--reporter=minimal', `--reporter=${join(root, 'scripts/test/reporter.ts')}`]
    const env = { ...options.env, [SUMMARY_FILE_VARIABLE]: file }
    const result = await runTool('vitest', ['run', ...reporters, ...args], { ...options, env })
    const summary = readSummary(file) ?? { passed: 0, failed: [], skipped: [], files: [] }
    if (result.exitCode === 0 || summary.failed.length > 0) return summary
    return { ...summary, failed: [{ name: 'vitest', reason: `ended with ${result.reason}` }] }
  } finally {
    rmSync(dir, { recursive: true, force: true })
  }
}

/**
 * Runs the CPU-bound files beside the others, at a lower priority. They use the time in which the others wait, and do
 * not starve a probe that has a timeout. With Linux's autogroups, the priority counts only within this session: a
 * program on a terminal of its own gets as much CPU time as the whole suite. They need no peer, so they also run while
 * the peers are being unpacked.
 */
function runWholeSuite(
  files: readonly string[],
  args: readonly string[],
  env: Env,
  peersReady: Promise<void>,
): Promise<TestRunSummary[]> {
  const runs: Promise<TestRunSummary>[] = []
  if (files.some(isComputing)) runs.push(runVitest(['--project=computing*', ...args], { env, isBackground: true }))
  if (!files.every(isComputing))
    runs.push(peersReady.then(() => runVitest(['--project=!computing*', ...args], { env })))
  return Promise.all(runs)
}

async function runSomeFiles(args: readonly string[], env: Env, peersReady: Promise<void>): Promise<TestRunSummary[]> {
  await peersReady
  return [await runVitest(args, { env })]
}

function readSummary(file: string): TestRunSummary | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8'))
  } catch {
    return undefined
  }
}

for (const signal of forwardedSignals) {
  process.on(signal, () => {
    receivedSignal = signal
  })
}
const [name, ...allArgs] = process.argv.slice(2)
const suite = SUITES.find((candidate) => candidate === name)
if (suite === undefined) throw new Error(`The first argument must be one of ${SUITES.join(', ')}.`)
const part = suite === 'deep' && /^\d+$/.test(allArgs[0] ?? '') ? allArgs[0] : undefined
const args = part === undefined ? allArgs : allArgs.slice(1)
if (part !== undefined && findPart(part) === undefined) {
  console.error(
    `test:deep has no part ${part}. Give one of these numbers, or none to run them all:\n${describeParts()}`,
  )
  process.exit(2)
}
const { filter: paths } = parseCLI(['vitest', 'run', ...args], { allowUnknownOptions: true })
const isFullSuiteRun = paths.length === 0
// As in vitest, a path argument selects every file whose path contains it.
const matchesPathFilter = (file: string) =>
  paths.some((path) => join(root, file).includes(path.replace(/^\.\/|:\d+$/g, '')))
const files = isFullSuiteRun ? selectFilesOfPart(listTestFiles(suite), part) : listTestFiles().filter(matchesPathFilter)
const isQuickSuite = isFullSuiteRun && suite === 'quick'

const checks = isQuickSuite ? Object.entries(STATIC_CHECKS) : []
if (checks.length > 0) console.log('Checking types and lint.')
const checkResults = checks.map(async ([name, [program, ...programArgs]]) => ({
  name,
  ...(await runTool(program, programArgs)),
}))
const failedChecks: TestWithReason[] = (await Promise.all(checkResults)).filter(({ exitCode }) => exitCode !== 0)
// Build the program only when running a whole suite, because a few test files run faster from source. Skip the build if
// a static check failed, because the code may not compile.
const BUILT_PROGRAM = isFullSuiteRun && failedChecks.length === 0 && !receivedSignal ? buildProgram() : ''
const deepSuiteEnv = suite === 'deep' ? Object.assign({}, ...Object.values(DEEP_TEST_FILES), process.env) : {}
const env = {
  ...deepSuiteEnv,
  BUILT_PROGRAM,
  [SUITE_VARIABLE]: isFullSuiteRun ? suite : '',
  [PART_VARIABLE]: part ?? '',
}
const needsPeers = !isQuickSuite && files.some(needsThirdPartyPrograms)
const peersReady = needsPeers ? installThirdPartyPrograms((line) => console.error(line)) : Promise.resolve()
const testResults = await (isFullSuiteRun
  ? runWholeSuite(files, args, env, peersReady)
  : runSomeFiles(args, env, peersReady))
const summary = mergeSummaries([
  { passed: checks.length - failedChecks.length, failed: failedChecks, skipped: [], files: [] },
  ...testResults,
])
if (isFullSuiteRun) console.log(formatSlowestFiles(summary).join('\n'))
process.stdout.write(`${formatSummary(summary).join('\n')}\n`)
if (receivedSignal) process.exitCode = 128 + constants.signals[receivedSignal]
else if (summary.failed.length > 0) process.exitCode = 1
