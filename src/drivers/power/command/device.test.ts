import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { holdTimeouts } from '../../../../test/support/held-timeouts.ts'
import type { DeviceOutcome } from '../../../ports/power-device.ts'
import { commandDriver, schema } from './driver.ts'

const never = new AbortController().signal
let dir: string
let script: string

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'command-'))
  script = join(dir, 'outlet')
  writeFileSync(join(dir, 'state'), 'on')
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

function write(body: string): void {
  writeFileSync(
    script,
    `#!/bin/sh\ndir=${dir}\nprintf '%s|' "$@" "$WATCHDOG_ACTION" "$WATCHDOG_OUTLET" >> $dir/calls\n${body}\n`,
  )
  chmodSync(script, 0o755)
}

const HONEST = `case $1 in
  status) cat $dir/state;;
  on|off) printf $1 > $dir/state;;
  *) echo "what is $1?" >&2; exit 64;;
esac`

function device(settings: Record<string, unknown> = {}) {
  const parsed = schema.parse({ command: [script], timeout: '20s', verifyWithin: '0s', ...settings })
  return commandDriver.create('shed', parsed)
}

function errorOf(outcome: DeviceOutcome<unknown>) {
  if (outcome.ok) throw new Error(`success was not expected: ${JSON.stringify(outcome.value)}`)
  expect(outcome.error.sentence).not.toContain('hunter2')
  return outcome.error
}

describe('a program that works', () => {
  test('the program switches off and on, and each state is read back', async () => {
    write(HONEST)
    const shed = await device()
    expect(await shed.turnOff('', never)).toEqual({ ok: true, value: { outlet: '', state: 'off' } })
    expect(await shed.turnOn('', never)).toEqual({ ok: true, value: { outlet: '', state: 'on' } })
    expect(readFileSync(join(dir, 'calls'), 'utf8')).toBe('off||off||status||status||on||on||status||status||')
  })

  test('each action can have its own command', async () => {
    write(`echo "$@" >> $dir/log; [ "$2" = status ] && echo "off"; exit 0`)
    const command = Object.fromEntries(
      ['status', 'off', 'on'].map((action) => [action, [script, '--outlet={outlet}', action]]),
    )
    const shed = await device({ command, outletNames: ['$& 3', '4'] })
    expect(await shed.turnOff('$& 3', never)).toMatchObject({ ok: true, value: { state: 'off' } })
    expect(readFileSync(join(dir, 'log'), 'utf8')).toBe('--outlet=$& 3 off\n--outlet=$& 3 status\n')
  })

  test('the status command can report watts', async () => {
    write('echo "ON 61.5 W"')
    expect(await (await device()).read('', never)).toEqual({
      ok: true,
      value: { outlet: '', state: 'on', watts: 61.5 },
    })
  })

  test('only the configured outlets are served', async () => {
    write('echo on 1')
    const shed = await device({ outletNames: ['a', 'b'] })
    expect(await shed.readAll(never)).toMatchObject({ ok: true, value: [{ outlet: 'a' }, { outlet: 'b' }] })
    expect(errorOf(await shed.turnOff('c', never))).toEqual({
      code: 'no-such-outlet',
      sentence: "there is no outlet 'c'; configured outlets: a, b",
      mayHaveTakenEffect: false,
    })
    expect(errorOf(await (await device()).read('a', never)).code).toBe('no-such-outlet')
  })

  test('the status is polled until it shows the new state', async () => {
    write(
      `case $1 in status) cat $dir/state;; off) (sleep 0.7; printf off > $dir/state) >/dev/null 2>&1 & ;; esac; sleep 1`,
    )
    expect(await (await device({ verifyWithin: '30s' })).turnOff('', never)).toMatchObject({
      ok: true,
      value: { state: 'off' },
    })
  })

  test("the device is identified by the configured ID, the program's output or its command", async () => {
    write(`case $1 in who) echo 'SN 42';; *) cat $dir/state;; esac`)
    const command = { status: [script, 'status'], off: [script, 'off'], on: [script, 'on'] }
    const identityOf = async (settings: Record<string, unknown>) => {
      const identity = await (await device(settings)).identify(never)
      return identity.ok ? identity.value.deviceId : identity.error.code
    }
    expect(await identityOf({ id: 'shed-1' })).toBe('shed-1')
    expect(await identityOf({})).toMatch(/^[0-9a-f]{8} \(outlet\)$/)
    const secret = await identityOf({ command: [script, '--password', 'hunter2'] })
    expect(secret).toMatch(/^[0-9a-f]{8} \(outlet\)$/)
    expect(secret).not.toBe(await identityOf({}))
    expect(await identityOf({ command: { ...command, identify: [script, 'who'] } })).toBe('SN 42')
    expect(await identityOf({ command: { ...command, identify: [script, 'who'] }, id: 'SN 42' })).toBe('SN 42')
    expect(await identityOf({ command: { ...command, identify: [script, 'who'] }, id: 'SN 1' })).toBe(
      'identity-mismatch',
    )
    expect(await identityOf({ command: { ...command, identify: ['/bin/true'] } })).toBe('malformed-answer')
  })
})

describe('a failing program', () => {
  test('an acknowledged command fails if the status does not change', async () => {
    write('echo on')
    expect(errorOf(await (await device()).turnOff('', never))).toEqual({
      code: 'refused',
      sentence: 'the off command reported success, but the status is still on',
      mayHaveTakenEffect: true,
    })
  })

  test.each(['', 'maybe', 'on off', 'on\noff', 'on -5', 'on 1e999', 'on 99999999', 'only'])(
    'the status output %j is malformed',
    async (text) => {
      write(`printf '%s' '${text}'`)
      expect(errorOf(await (await device()).read('', never))).toMatchObject({
        code: 'malformed-answer',
        mayHaveTakenEffect: false,
      })
    },
  )

  test('more than 64 KiB of output is malformed, even if it starts with a valid status', async () => {
    write(`printf 'on%65534s' ''`)
    expect(await (await device()).read('', never)).toMatchObject({ value: { state: 'on' } })
    write(`printf 'on%65535s' ''`)
    const sentence = expect.stringContaining('more than 64 KiB')
    expect(errorOf(await (await device()).read('', never))).toMatchObject({ code: 'malformed-answer', sentence })
  })

  test('a flood of random output is malformed', async () => {
    write('head -c 5000000 /dev/urandom')
    expect(errorOf(await (await device()).read('', never)).code).toBe('malformed-answer')
  })

  test('a failed status after switching means that the command may have taken effect', async () => {
    write('[ $1 = status ] && exit 69; exit 0')
    expect(errorOf(await (await device()).turnOff('', never))).toMatchObject({
      code: 'unreachable',
      mayHaveTakenEffect: true,
    })
  })

  test.each([
    [1, 'agent-failed'],
    [69, 'unreachable'],
    [77, 'credentials-refused'],
  ])('exit code %i of the program is classified', async (exitCode, code) => {
    write(`echo 'no luck' >&2; exit ${exitCode}`)
    expect(errorOf(await (await device()).turnOn('', never))).toEqual({
      code,
      sentence: `the on command failed with exit code ${exitCode}: no luck`,
      mayHaveTakenEffect: true,
    })
  })

  test('a hanging program is killed together with its children', async () => {
    write(`[ $1 = off ] && { printf off > $dir/state; : > $dir/hanging; sleep 600; }; cat $dir/state`)
    const shed = await device({ timeout: '500ms' })
    holdTimeouts(500, () => existsSync(join(dir, 'hanging')))
    expect(errorOf(await shed.turnOff('', never))).toMatchObject({ code: 'timeout', mayHaveTakenEffect: true })
    rmSync(join(dir, 'hanging'))
    expect(await shed.read('', never)).toMatchObject({ ok: true, value: { state: 'off' } })
  })

  test('an abort between status polls ends the call', async () => {
    write(`[ $1 = status ] && { printf x > $dir/asked; echo on; }; exit 0`)
    const controller = new AbortController()
    const ending = (await device({ verifyWithin: '10m' })).turnOff('', controller.signal)
    while (!existsSync(join(dir, 'asked'))) await new Promise((resolve) => setTimeout(resolve, 10))
    controller.abort()
    expect(errorOf(await ending)).toMatchObject({ code: 'aborted', mayHaveTakenEffect: true })
  })

  test('an abort kills the running program', async () => {
    write(`printf x > $dir/started; sleep 600`)
    const controller = new AbortController()
    const ending = (await device()).turnOff('', controller.signal)
    while (!existsSync(join(dir, 'started'))) await new Promise((resolve) => setTimeout(resolve, 10))
    controller.abort()
    expect(errorOf(await ending)).toMatchObject({ code: 'aborted', mayHaveTakenEffect: true })
    expect(errorOf(await (await device()).turnOff('', controller.signal))).toMatchObject({
      code: 'aborted',
      mayHaveTakenEffect: false,
    })
  })

  test('a missing or non-executable program is reported', async () => {
    expect(errorOf(await (await device()).turnOff('', never))).toMatchObject({
      code: 'agent-failed',
      mayHaveTakenEffect: false,
    })
    write(HONEST)
    chmodSync(script, 0o644)
    const error = errorOf(await (await device()).turnOff('', never))
    expect(error).toMatchObject({ code: 'agent-failed', mayHaveTakenEffect: false })
    expect(error.sentence).toContain('cannot be executed')
  })
})

describe('secrets', () => {
  test('secrets reach the program as variables and appear in no error message', async () => {
    writeFileSync(join(dir, 'password'), 'hunter2\n')
    write(`printf '%s' "$PASSWORD $USER_NAME" > $dir/got; echo "login $PASSWORD refused" >&2; exit 77`)
    const env = { PASSWORD: { file: join(dir, 'password') }, USER_NAME: 'admin' }
    expect(errorOf(await (await device({ env })).turnOff('', never)).sentence).toBe(
      'the off command failed with exit code 77: login *** refused',
    )
    expect(readFileSync(join(dir, 'got'), 'utf8')).toBe('hunter2 admin')
    expect(readFileSync(join(dir, 'calls'), 'utf8')).not.toContain('hunter2')
  })

  test('secrets in the arguments are redacted from whatever the program prints', async () => {
    write(`echo "login $2 at $3 refused" >&2; exit 77`)
    const command = Object.fromEntries(
      ['status', 'off', 'on'].map((action) => [action, [script, '--password', 'hunter2', '10.0.0.5', action]]),
    )
    expect(errorOf(await (await device({ command })).turnOff('', never)).sentence).toBe(
      'the off command failed with exit code 77: login *** at 10.0.0.5 refused',
    )
  })

  test('a missing secret prevents the program from running', async () => {
    write(HONEST)
    const error = errorOf(await (await device({ env: { PASSWORD: { env: 'NO_SUCH_VARIABLE' } } })).turnOff('', never))
    expect(error).toMatchObject({ code: 'refused', mayHaveTakenEffect: false })
    expect(existsSync(join(dir, 'calls'))).toBe(false)
  })
})

describe('the configuration', () => {
  test.each([
    [{}, 'command'],
    [{ command: [] }, 'command'],
    [{ command: ['./outlet'] }, 'command'],
    [{ command: { off: ['a'], on: ['b'] } }, 'command'],
    [{ command: ['a'], outletNames: ['1', '1'] }, 'outletNames'],
    [{ command: ['a'], env: { WATCHDOG_OUTLET: '1' } }, 'env.WATCHDOG_OUTLET'],
    [{ command: ['a'], timeout: '1ms' }, 'timeout'],
  ])('the command device settings %j are rejected', (settings, path) => {
    const result = schema.safeParse(settings)
    expect(result.success).toBe(false)
    expect(result.error?.issues[0]?.path.join('.')).toBe(path)
  })

  test('the command driver reports the maximum duration of a command and its verification', () => {
    expect(commandDriver.slowestCommandMs(schema.parse({ command: ['a'] }))).toBe(76_000)
  })
})
