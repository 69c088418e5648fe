import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { holdTimeouts } from '../../../test/support/held-timeouts.ts'
import { runChild } from './run-child.ts'

let dir: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'run-child-'))
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

const sh = (script: string, more = {}) =>
  runChild({ command: '/bin/sh', args: ['-c', script], timeoutMs: 20_000, ...more })

/** Reports whether the process is still running. A zombie does not count, because some containers never reap it. */
function runs(pid: number): boolean {
  try {
    return !/^\d+ \(.*\) Z/.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return false
  }
}

async function gone(pid: number): Promise<void> {
  while (runs(pid)) await new Promise((resolve) => setTimeout(resolve, 10))
}

async function contentOf(path: string): Promise<number> {
  while (!existsSync(path) || !readFileSync(path, 'utf8').endsWith('\n')) {
    await new Promise((resolve) => setTimeout(resolve, 10))
  }
  return Number(readFileSync(path, 'utf8'))
}

describe('a program that ends by itself', () => {
  test('runChild returns the output and the exit code', async () => {
    const outcome = await sh('echo out; echo err >&2; exit 3')
    expect(outcome).toMatchObject({
      termination: { kind: 'exited', exitCode: 3 },
      stdout: 'out\n',
      stderr: 'err\n',
      timedOut: false,
      aborted: false,
      truncated: false,
    })
  })

  test('a child can read its standard input to the end', async () => {
    const big = 'x'.repeat(300_000)
    const outcome = await runChild({ command: 'cat', args: [], stdin: big, timeoutMs: 20_000 })
    expect(outcome.stdout).toBe(big)
  })

  test('a child gets an empty input by default', async () => {
    expect((await runChild({ command: 'cat', args: [], timeoutMs: 20_000 })).termination).toEqual({
      kind: 'exited',
      exitCode: 0,
    })
  })

  test('a child may leave its input unread', async () => {
    const outcome = await sh('exec 0<&-; echo done', { stdin: 'x'.repeat(2_000_000) })
    expect(outcome).toMatchObject({ termination: { kind: 'exited', exitCode: 0 }, stdout: 'done\n' })
  })

  test('a child that is killed externally is reported with the signal', async () => {
    expect((await sh('kill -9 $$')).termination).toEqual({ kind: 'signalled', signal: 'SIGKILL' })
  })

  test('a character that is split across chunks stays intact', async () => {
    expect((await sh("printf '\\303'; sleep 0.05; printf '\\244'")).stdout).toBe('ä')
  })

  test('arguments are not interpreted by a shell', async () => {
    const outcome = await runChild({ command: 'echo', args: ['$HOME; id', '*'], timeoutMs: 20_000 })
    expect(outcome.stdout).toBe('$HOME; id *\n')
  })

  test('a child inherits only a few variables, plus the given ones', async () => {
    process.env.WATCHDOG_TEST_SECRET = 'hunter2'
    try {
      const outcome = await runChild({ command: 'env', args: [], timeoutMs: 20_000, env: { GIVEN: 'yes' } })
      expect(outcome.stdout).toContain('GIVEN=yes')
      expect(outcome.stdout).toContain('LC_ALL=C')
      expect(outcome.stdout).not.toContain('hunter2')
    } finally {
      delete process.env.WATCHDOG_TEST_SECRET
    }
  })

  test('excess output is discarded without blocking the child', async () => {
    const outcome = await sh('head -c 3000000 /dev/zero; echo end >&2', { maxOutputBytes: 1000 })
    expect(outcome).toMatchObject({ termination: { kind: 'exited', exitCode: 0 }, truncated: true, stderr: 'end\n' })
    expect(outcome.stdout.length).toBe(1000)
  })
})

describe('a program that cannot be started', () => {
  test('a missing program is reported as not started', async () => {
    const outcome = await runChild({ command: 'no-such-program', args: [], timeoutMs: 1000, stdin: 'x' })
    expect(outcome.termination).toEqual({
      kind: 'not-started',
      code: 'ENOENT',
      sentence: 'no-such-program is not installed or not in the PATH',
    })
  })

  test('a program is looked up in the PATH of the child', async () => {
    const outcome = await runChild({ command: 'cat', args: [], timeoutMs: 1000, env: { PATH: dir } })
    expect(outcome.termination).toMatchObject({ kind: 'not-started', code: 'ENOENT' })
  })

  test('a missing program is reported as missing even if a PATH directory is inaccessible', async (context) => {
    if (process.getuid?.() === 0) return context.skip('no directory is closed to root')
    const closed = join(dir, 'closed')
    mkdirSync(closed, { mode: 0o000 })
    const outcome = await runChild({ command: 'cat', args: [], timeoutMs: 1000, env: { PATH: `${closed}:${dir}` } })
    chmodSync(closed, 0o700)
    expect(outcome.termination).toMatchObject({ kind: 'not-started', code: 'ENOENT' })
  })

  test('a non-executable program is reported as not started', async () => {
    const path = join(dir, 'plain')
    writeFileSync(path, '#!/bin/sh\n', { mode: 0o644 })
    const outcome = await runChild({ command: path, args: [], timeoutMs: 1000 })
    expect(outcome.termination).toMatchObject({ kind: 'not-started', code: 'EACCES' })
  })

  test('a program with overlong arguments is reported as not started', async () => {
    const outcome = await runChild({ command: 'echo', args: ['x'.repeat(4_000_000)], timeoutMs: 1000 })
    expect(outcome.termination).toMatchObject({ kind: 'not-started', code: 'E2BIG' })
  })

  test('a program is not started if the signal has already aborted', async () => {
    const outcome = await sh(`touch ${dir}/ran`, { signal: AbortSignal.abort() })
    expect(outcome).toMatchObject({ termination: { kind: 'not-started', code: 'ABORTED' }, aborted: true })
    expect(existsSync(join(dir, 'ran'))).toBe(false)
  })
})

describe('a program that hangs', () => {
  test('a hanging program is killed at its timeout, and its output is kept', async () => {
    holdTimeouts(300, () => existsSync(join(dir, 'ready')))
    const outcome = await sh(`echo early; : > ${dir}/ready; sleep 600`, { timeoutMs: 300 })
    expect(outcome).toMatchObject({
      termination: { kind: 'signalled', signal: 'SIGTERM' },
      stdout: 'early\n',
      timedOut: true,
      aborted: false,
    })
  })

  test('a hanging program is killed when the call is aborted', async () => {
    const controller = new AbortController()
    const ending = sh(`echo $$ > ${dir}/pid; sleep 600`, { signal: controller.signal })
    const pid = await contentOf(join(dir, 'pid'))
    controller.abort()
    expect(await ending).toMatchObject({ aborted: true, timedOut: false })
    await gone(pid)
  })

  test('a program that ignores SIGTERM gets SIGKILL', async () => {
    holdTimeouts(200, () => existsSync(join(dir, 'ready')))
    const script = `trap '' TERM; : > ${dir}/ready; while :; do sleep 0.05; done`
    const outcome = await sh(script, { timeoutMs: 200, killGraceMs: 100 })
    expect(outcome).toMatchObject({ termination: { kind: 'signalled', signal: 'SIGKILL' }, timedOut: true })
  })

  test('the children of a hanging program are killed too, even if they ignore SIGTERM', async () => {
    holdTimeouts(300, () => existsSync(join(dir, 'ready')))
    const script = `(trap '' TERM; while :; do sleep 0.05; done) & echo $! > ${dir}/pid; : > ${dir}/ready; wait`
    const outcome = await sh(script, { timeoutMs: 300 })
    expect(outcome.timedOut).toBe(true)
    await gone(await contentOf(join(dir, 'pid')))
  })

  test('a background child that holds the output pipe does not delay the result', async () => {
    const outcome = await sh(`sleep 600 & echo $! > ${dir}/pid; echo said; exit 0`)
    expect(outcome).toMatchObject({ termination: { kind: 'exited', exitCode: 0 }, stdout: 'said\n', timedOut: false })
    await gone(await contentOf(join(dir, 'pid')))
  })
})
