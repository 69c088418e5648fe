import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { z } from 'zod'
import { expectFailure, neverAborted } from '../../../../test/support/drivers/channels/faults.ts'
import { hostileMessage } from '../../../../test/support/drivers/channels/hostile-message.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import type { SendMode } from '../../../core/alerts/policy.ts'
import type { SendRequest } from '../../../ports/notifier.ts'
import type { CommandSettings } from './driver.ts'
import { commandChannelDriver } from './driver.ts'
import { buildMessageEnv } from './notifier.ts'

const { schema } = commandChannelDriver
let dir: string
let script: string

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'page-'))
  script = join(dir, 'page')
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

function channel(body: string, own: Partial<CommandSettings> = {}, sends?: SendMode) {
  writeFileSync(script, `#!/bin/sh\ndir=${dir}\n${body}\n`)
  chmodSync(script, 0o755)
  return commandChannelDriver.create(
    'siren',
    {
      command: [script, '--loud', '$HOME; x'],
      env: {},
      timeout: 20_000,
      ...own,
    },
    sends,
  )
}

const rich: SendRequest = { message: sampleMessage(), isPlainText: false }
const written = (name: string) => readFileSync(join(dir, name), 'utf8')

describe('a program that works', () => {
  it('the program receives the message as JSON, its arguments unchanged and a few variables', async () => {
    const siren = await channel(
      'cat > $dir/stdin; printf "%s|" "$@" > $dir/args; env | grep ^WATCHDOG_ | sort > $dir/env',
    )
    expect(await siren.send(rich, neverAborted)).toEqual({ ok: true })
    expect(JSON.parse(written('stdin'))).toMatchObject({
      version: '1',
      key: 'n42-mail',
      title: '🔥 CRITICAL pve3 is down',
    })
    expect(written('args')).toBe('--loud|$HOME; x|')
    expect(written('env').split('\n')).toEqual([
      'WATCHDOG_ALERT_KEY=n42-mail',
      'WATCHDOG_ALERT_KIND=alerts',
      'WATCHDOG_ALERT_SEVERITY=critical',
      'WATCHDOG_ALERT_STATUS=firing',
      'WATCHDOG_ALERT_TEXT=fired 2026-03-01 03:10',
      'WATCHDOG_ALERT_TITLE=🔥 CRITICAL pve3 is down',
      '',
    ])
  })

  it('with sends: problems, the program finds the loudness in its input and in its environment', async () => {
    const bridge = await channel('cat > $dir/stdin; printf %s "$WATCHDOG_ALERT_LOUDNESS" > $dir/env', {}, 'problems')
    await bridge.send(rich, neverAborted)
    expect([JSON.parse(written('stdin')).loudness, written('env')]).toEqual(['ring', 'ring'])
  })

  it('the program does not have to read its input, however large it is', async () => {
    const alerts = Array.from({ length: 500 }, () => sampleAlert({ description: 'x'.repeat(10_000) }))
    expect(
      await (await channel('exit 0')).send({ message: sampleMessage({ alerts }), isPlainText: false }, neverAborted),
    ).toEqual({
      ok: true,
    })
  })

  it('the program may print any amount of output', async () => {
    expect(
      await (await channel('head -c 5000000 /dev/urandom; head -c 5000000 /dev/urandom >&2')).send(rich, neverAborted),
    ).toEqual({
      ok: true,
    })
  })

  it('the program receives only values that an environment variable can hold', async () => {
    const siren = await channel('cat > /dev/null; printf %s "$WATCHDOG_ALERT_TITLE" > $dir/title')
    const message = sampleMessage({
      title: 'a\u0000b\nc',
      alerts: [sampleAlert({ summary: 'x\u0000'.repeat(200_000) })],
    })
    expect(await siren.send({ message, isPlainText: false }, neverAborted)).toEqual({ ok: true })
    expect(written('title')).toBe('🔥 CRITICAL a b c')
  })
})

describe('the variables', () => {
  it('the variables contain no NUL byte and fit the size limit for any message', async () => {
    await fc.assert(
      fc.property(hostileMessage, (message) => {
        for (const value of Object.values(buildMessageEnv(message))) {
          expect(value).not.toContain('\0')
          expect(Buffer.byteLength(value)).toBeLessThanOrEqual(32 * 1024)
        }
      }),
      { numRuns: 100 },
    )
  })
})

describe('a failing program', () => {
  it.each([
    [75, 'agent-failed', 'later'],
    [69, 'unreachable', 'later'],
    [77, 'credentials-refused', 'later'],
    [65, 'rejected', 'never'],
    [64, 'rejected', 'never'],
    [1, 'agent-failed', 'later'],
    [127, 'agent-failed', 'later'],
  ])('exit code %i of the program is classified', async (exitCode, code, retryAdvice) => {
    expect(
      await (await channel(`cat > /dev/null; echo 'no modem' >&2; exit ${exitCode}`)).send(rich, neverAborted),
    ).toEqual({
      ok: false,
      code,
      retryAdvice,
      sentence: `the program exited with code ${exitCode}: no modem`,
      mayHaveArrived: false,
    })
  })

  it('a hanging program is killed together with its children', async () => {
    const siren = await channel('(sleep 600; printf x > $dir/late) & sleep 600', { timeout: 300 })
    expect(await siren.send(rich, neverAborted)).toMatchObject({
      code: 'timeout',
      retryAdvice: 'later',
      mayHaveArrived: true,
    })
    expect(existsSync(join(dir, 'late'))).toBe(false)
  })

  it('a program that kills itself is reported with the signal', async () => {
    const outcome = await (await channel('kill -9 $$')).send(rich, neverAborted)
    expect(outcome).toMatchObject({
      code: 'agent-failed',
      retryAdvice: 'later',
      sentence: 'the program was killed by SIGKILL',
      mayHaveArrived: true,
    })
  })

  it('the program can be aborted before and while it runs', async () => {
    const siren = await channel('printf x > $dir/started; sleep 600')
    const abort = new AbortController()
    const sending = siren.send(rich, abort.signal)
    while (!existsSync(join(dir, 'started'))) await new Promise((resolve) => setTimeout(resolve, 10))
    abort.abort()
    expect(await sending).toMatchObject({ code: 'aborted', retryAdvice: 'later', mayHaveArrived: true })
    expect(await siren.send(rich, abort.signal)).toMatchObject({ code: 'aborted', mayHaveArrived: false })
  })

  it('a missing or non-executable program is reported', async () => {
    const siren = await channel('exit 0')
    chmodSync(script, 0o644)
    const forbidden = expectFailure(await siren.send(rich, neverAborted))
    expect(forbidden).toMatchObject({ code: 'agent-failed', retryAdvice: 'later', mayHaveArrived: false })
    expect(forbidden.sentence).toContain('cannot be executed')
    rmSync(script)
    expect(expectFailure(await siren.send(rich, neverAborted)).sentence).toContain('not installed')
  })
})

describe('secrets', () => {
  it('secrets reach the program as variables and appear in no error message', async () => {
    const env = { PIN: new InMemorySecret('hunter2'), MODEM: '/dev/ttyUSB0' }
    const siren = await channel('printf "%s" "$PIN $MODEM" > $dir/got; echo "wrong pin $PIN" >&2; exit 77', { env })
    const outcome = expectFailure(await siren.send(rich, neverAborted))
    expect(outcome.sentence).toBe('the program exited with code 77: wrong pin ***')
    expect(written('got')).toBe('hunter2 /dev/ttyUSB0')
  })

  it('a missing or invalid secret prevents the program from running', async () => {
    const { env } = schema.parse({ command: ['a'], env: { PIN: { env: 'NO_SUCH_PIN' } } })
    const missing = await (await channel('printf x > $dir/ran', { env })).send(rich, neverAborted)
    const odd = await (await channel('printf x > $dir/ran', { env: { PIN: new InMemorySecret('a\0b') } })).send(
      rich,
      neverAborted,
    )
    for (const outcome of [missing, odd])
      expect(outcome).toMatchObject({ code: 'secret-missing', retryAdvice: 'later' })
    expect(existsSync(join(dir, 'ran'))).toBe(false)
  })
})

describe('settings', () => {
  it('a command channel needs only a program', () => {
    const settings: CommandSettings = schema.parse({ command: ['siren'] })
    expect(settings).toEqual({ command: ['siren'], env: {}, timeout: 30_000 })
  })

  it.each([
    [{}, 'command'],
    [{ command: [] }, 'command'],
    [{ command: ['./siren'] }, 'command'],
    [{ command: 'siren --loud' }, 'command'],
    [{ command: ['a'], env: { WATCHDOG_ALERT_TITLE: '1' } }, 'env.WATCHDOG_ALERT_TITLE'],
    [{ command: ['a'], timeout: '1ms' }, 'timeout'],
  ])('the command channel settings %j are rejected', (settings, path) => {
    expect(schema.safeParse(settings).error?.issues[0]?.path.join('.')).toBe(path)
  })

  it('every command channel setting has a description', () => {
    const { properties = {} } = z.toJSONSchema(schema, { io: 'input' })
    expect(Object.entries(properties).filter(([, value]) => !Object.hasOwn(Object(value), 'description'))).toEqual([])
  })
})
