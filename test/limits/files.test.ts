import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { readInChildProcess, summarizeProblems } from '../../src/app/configuration/read-in-child.ts'
import { readRawLines } from '../../src/cli/journal/raw-lines.ts'
import { type ConfigurationProblem, formatProblems } from '../../src/config/problem.ts'
import { run } from '../faces/command-line.ts'
import { capped, PROGRAM_HEAP_MIB, preload } from './heap-cap.ts'

const MEBIBYTE = 1024 ** 2
const never = new AbortController().signal

let directory: string
let file: string
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'watchdog-limits-'))
  file = join(directory, 'file')
})
afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
  rmSync(directory, { recursive: true })
})

function problemsOfFile(): readonly ConfigurationProblem[] {
  const loaded = loadConfiguration({ file, env: {} })
  return loaded.ok ? [] : loaded.problems
}

test.each([
  ['hosts', 20_000, 'hosts: LIST', '{ name: h# }'],
  ['alerts.routes', 1_000, 'alerts: { routes: LIST }', '{ receiver: all }'],
  ['alerts.receivers', 1_000, 'alerts: { receivers: LIST }', '{ name: r# }'],
  ['alerts.inhibit', 1_000, 'alerts: { inhibit: LIST }', '{}'],
  ['proxmox', 64, 'proxmox: LIST', '{ name: c# }'],
  ['ups.units', 64, 'ups: { units: LIST }', '{ name: u# }'],
  ['ups.hosts', 64, 'ups: { hosts: LIST }', '{ name: h# }'],
  ['hosts[0].power', 8, 'hosts: [{ name: h, power: LIST }]', '{ device: d#, outlet: 0 }'],
  ['hosts[0].probes', 16, 'hosts: [{ name: h, probes: LIST }]', '{ tcp: { port: 1# } }'],
  [
    'powerDevices[0].outlets',
    256,
    'powerDevices: [{ name: d, driver: kasa, address: 127.0.0.1, outlets: LIST }]',
    '{ outlet: # }',
  ],
  ['deadman.expect', 256, 'deadman: { expect: LIST }', '{ name: e#, every: 1d }'],
])('one entry too many in %s is refused with the list and its limit', (path, max, text, entry) => {
  const entries = Array.from({ length: max + 1 }, (_, index) => entry.replace('#', `${index}`))
  writeFileSync(file, text.replace('LIST', `[${entries.join(', ')}]`))
  expect(formatProblems(problemsOfFile())).toContain(`${path}: expected at most ${max} entries`)
})

test('an event lists 8 of 60 problems and a check lists 50, and both count the rest', () => {
  const keys = Array.from({ length: 60 }, (_, index) => `unknown${index}: 1\n`)
  writeFileSync(file, `hosts: [{ name: nas, address: 127.0.0.1 }]\n${keys.join('')}`)
  const problems = problemsOfFile()
  expect(summarizeProblems(problems).match(/is not a known key/g)).toHaveLength(8)
  expect(summarizeProblems(problems)).toContain('And 52 more')
  expect(formatProblems(problems).split('\n').slice(50)).toEqual(['... and 10 more problems'])
})

test('a pipe that stays empty is refused after 30 s', () => {
  execFileSync('mkfifo', [file])
  let nowMs = 0
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  vi.spyOn(Atomics, 'wait').mockImplementation(() => {
    nowMs += 1_000
    return 'timed-out'
  })
  expect(formatProblems(problemsOfFile())).toContain('reading from it timed out after 30 s')
  expect(nowMs).toBe(30_000)
})

test('a reload that is still reading after 5 min is refused', async () => {
  execFileSync('mkfifo', [file])
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const reading = readInChildProcess(file, {}, never)
  vi.advanceTimersByTime(300_000)
  expect(await reading).toEqual({ ok: false, sentence: 'reading the configuration timed out after 5 min.' })
})

test('a reload reads with a heap of 1 GiB, and is refused if that process dies', async () => {
  const noted = join(directory, 'heap')
  // Really filling that heap would take a gigabyte away from concurrent tests.
  const NODE_OPTIONS = preload(`
    import { writeFileSync } from 'node:fs'
    import { getHeapStatistics } from 'node:v8'
    writeFileSync(${JSON.stringify(noted)}, String(getHeapStatistics().heap_size_limit))
    process.kill(process.pid, 'SIGKILL')`)
  const sentence = expect.stringContaining('more than 1024 MiB of memory')
  expect(await readInChildProcess(file, { NODE_OPTIONS }, never)).toEqual({ ok: false, sentence })
  // The limit includes the space for young objects.
  expect(Number(readFileSync(noted, 'utf8')) / MEBIBYTE).toBe(1_024 + 96)
})

test('a journal line of 8 MiB is cut to 1 MiB, and the next line is read', async () => {
  writeFileSync(file, `first\n${'x'.repeat(8 * MEBIBYTE)}\nlast\n`)
  const lines = (await Array.fromAsync(readRawLines(file, () => {}))).flat()
  expect(lines.map(({ length }) => length)).toEqual(['first'.length, MEBIBYTE, 'last'.length])
})

test('`why` finds the cause at the end of a journal twice as large as its heap', async () => {
  const recorded = (name: string) => readFileSync(join(import.meta.dirname, '../golden/reboots/update', name), 'utf8')
  const [first, ...rest] = recorded('prev.txt').split('\n')
  const line = 'Nov 20 18:00:01.000000 pve1 pveproxy[1234]: worker 5678 finished, and another one is started\n'
  const filler = line.repeat(Math.ceil(MEBIBYTE / line.length))
  writeFileSync(file, `${first}\n`)
  for (let count = 0; count < 2 * PROGRAM_HEAP_MIB; count += 1) appendFileSync(file, filler)
  appendFileSync(file, `${rest.join('\n')}-- Reboot --\n${recorded('cur.txt')}`)
  const out = expect.stringContaining('update, certain')
  expect(await run(['why', '--journal', file], capped())).toMatchObject({ code: 0, out })
})
