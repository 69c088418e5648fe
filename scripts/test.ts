import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseCLI } from 'vitest/node'
import { installPeers } from './peers.ts'
import { buildProgram } from './test/built-program.ts'
import { DEEP, needsPeers, SUITE_VARIABLE, SUITES, testFiles } from './test/suites.ts'
import { closingLines, SUMMARY_FILE, type Summary, type TestNote } from './test/summary.ts'

/**
 * This script runs one test suite and prints a summary. The first argument names the suite, and the rest are passed to
 * vitest. If they include paths, only those files run, regardless of their suite.
 */
const root = fileURLToPath(new URL('..', import.meta.url))
const signals = ['SIGINT', 'SIGTERM'] as const
let stoppedBy: (typeof signals)[number] | undefined

/**
 * These checks run in parallel before the quick suite, and count as one test each. tsc is single-threaded because more
 * threads would double its CPU time.
 */
const CHECKS: Readonly<Record<string, readonly [string, ...string[]]>> = {
  'type check': ['tsc', '--singleThreaded'],
  'type check of the page': ['tsc', '--singleThreaded', '-p', 'src/web'],
  'type check of the browser tests': ['tsc', '--singleThreaded', '-p', 'test/page'],
  lint: ['biome', 'check', '.'],
}

type ToolResult = { readonly exitCode: number; readonly why: string }

/** Runs a development tool on this Node version, forwards signals to it, and waits until it exits. */
function tool(name: string, args: readonly string[], env: Record<string, string> = {}): Promise<ToolResult> {
  if (stoppedBy) return Promise.resolve({ exitCode: 1, why: stoppedBy })
  const path = `${dirname(process.execPath)}${delimiter}${process.env.PATH ?? ''}`
  const child = spawn(join(root, 'node_modules/.bin', name), args, {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, PATH: path, ...env },
  })
  const forward = (signal: NodeJS.Signals) => {
    // A terminal already sends SIGINT to the whole process group, and a second one would make vitest skip its cleanup.
    if (signal !== 'SIGINT' || !process.stdin.isTTY) child.kill(signal)
  }
  for (const signal of signals) process.on(signal, forward)
  return new Promise((resolve) => {
    const done = (ended: ToolResult) => {
      for (const signal of signals) process.off(signal, forward)
      resolve(ended)
    }
    child.once('error', (error) => done({ exitCode: 1, why: error.message }))
    child.once('close', (code, signal) => done({ exitCode: code ?? 1, why: signal ?? `exit code ${code}` }))
  })
}

async function vitest(args: readonly string[], env: Record<string, string>): Promise<Summary> {
  const dir = mkdtempSync(join(tmpdir(), 'test-summary-'))
  const file = join(dir, 'summary.json')
  try {
    const reporters = ['--reporter=minimal', `--reporter=${join(root, 'scripts/test/reporter.ts')}`]
    const ended = await tool('vitest', ['run', ...reporters, ...args], { ...env, [SUMMARY_FILE]: file })
    const summary = read(file) ?? { passed: 0, failed: [], skipped: [] }
    if (ended.exitCode === 0 || summary.failed.length > 0) return summary
    return { ...summary, failed: [{ name: 'vitest', why: `ended with ${ended.why}` }] }
  } finally {
    rmSync(dir, { recursive: true, force: true })
  }
}

function read(file: string): Summary | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8'))
  } catch {
    return undefined
  }
}

for (const signal of signals) {
  process.on(signal, () => {
    stoppedBy = signal
  })
}
const [name, ...args] = process.argv.slice(2)
const suite = SUITES.find((one) => one === name)
if (suite === undefined) throw new Error(`The first argument must be one of ${SUITES.join(', ')}.`)
const { filter: paths } = parseCLI(['vitest', 'run', ...args], { allowUnknownOptions: true })
const isWhole = paths.length === 0
// As in vitest, a path argument selects every file whose path contains it.
const isNamed = (file: string) => paths.some((path) => join(root, file).includes(path.replace(/^\.\/|:\d+$/g, '')))
const files = isWhole ? testFiles(suite) : testFiles().filter(isNamed)
const isQuick = isWhole && suite === 'quick'

const checks = isQuick ? Object.entries(CHECKS) : []
if (checks.length > 0) console.log('Checking types and lint.')
const checked = checks.map(async ([name, [program, ...words]]) => ({ name, ...(await tool(program, words)) }))
if (!isQuick && files.some(needsPeers)) await installPeers((line) => console.error(line))
const failedChecks: TestNote[] = (await Promise.all(checked)).filter(({ exitCode }) => exitCode !== 0)
// The program is built only for a whole suite that passed its checks. Running from source is faster for a few files,
// and code that fails the checks may not build.
const BUILT_PROGRAM = isWhole && failedChecks.length === 0 && !stoppedBy ? buildProgram() : ''
const deeper = suite === 'deep' ? Object.assign({}, ...Object.values(DEEP), process.env) : {}
const tests = await vitest(args, { ...deeper, BUILT_PROGRAM, [SUITE_VARIABLE]: isWhole ? suite : '' })
const summary: Summary = {
  passed: tests.passed + checks.length - failedChecks.length,
  failed: [...failedChecks, ...tests.failed],
  skipped: tests.skipped,
}
process.stdout.write(`${closingLines(summary).join('\n')}\n`)
if (stoppedBy) process.exitCode = 128 + constants.signals[stoppedBy]
else if (summary.failed.length > 0) process.exitCode = 1
