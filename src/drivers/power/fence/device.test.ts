import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { holdTimeouts } from '../../../../test/support/held-timeouts.ts'
import { AddressBook, installAddressBook } from '../../../io/dns/address-book.ts'
import { systemDns } from '../../../io/dns/system.ts'
import type { DeviceOutcome } from '../../../ports/power-device.ts'
import { fenceDriver, schema } from './driver.ts'

const SECRET = `hunter2 'of' \\ "the" day`
const never = new AbortController().signal
let dir: string
let agent: string

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'fence-'))
  agent = join(dir, 'fence_fake')
  writeFileSync(join(dir, 'password'), `${SECRET}\n`)
  writeFileSync(join(dir, 'state'), 'on')
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

/** Writes an agent that saves its input to `input`, sets its options as shell variables and then runs `body`. */
function fakeAgent(body: string): void {
  const script = `#!/bin/sh
    dir=${dir}; state=$(cat $dir/state); plug=
    printf '%s\\n' "$0 $*" > $dir/argv; env > $dir/env; cat > $dir/input; cat $dir/input >> $dir/inputs
    action=$(sed -n s/^action=//p $dir/input); plug=$(sed -n s/^plug=//p $dir/input)
    status() { if [ "$state" = on ]; then echo 'Status: ON'; exit 0; else echo 'Status: OFF'; exit 2; fi; }
    usage() { echo "2026-01-02 03:04:05,678 ERROR: $1" >&2; echo >&2
      echo "2026-01-02 03:04:05,678 ERROR: Please use '-h' for usage" >&2; exit 1; }
    password() { sed -n s/^password=//p $dir/input; }
    ${body}\n`
  writeFileSync(agent, script)
  chmodSync(agent, 0o755)
}

const HONEST = `case $action in
  status) status;;
  on|off) printf $action > $dir/state; echo "Success: Powered $action";;
  *) usage "Failed: Unrecognised action '$action'";;
esac`

function device(options: Record<string, unknown> = {}, more: Record<string, unknown> = {}) {
  const password = { file: join(dir, 'password') }
  const settings = schema.parse({ agent, options: { ip: '127.0.0.1', password, ...options }, timeout: '20s', ...more })
  return fenceDriver.create('bmc', settings)
}

test('an agent gets the name of its device, and the remembered address while the resolver fails', async (context) => {
  const { lookup } = systemDns
  const clock = { pace: 1, now: () => ({ wallMs: 0 }), sleep: () => new Promise<void>(() => {}) }
  const stored = [['pdu.lan', { addresses: ['127.0.0.9'], atMs: 0 }]] as const
  context.onTestFinished(installAddressBook(new AddressBook({ clock, stored })))
  context.onTestFinished(() => void Object.assign(systemDns, { lookup }))
  fakeAgent(HONEST)
  const pdu = await device({ ip: 'pdu.lan' })
  systemDns.lookup = async () => ['127.0.0.9']
  await pdu.read('', never)
  systemDns.lookup = () => Promise.reject({ code: 'EAI_AGAIN' })
  await pdu.turnOn('', never)
  await pdu.turnOff('', never)
  const addresses = readFileSync(join(dir, 'inputs'), 'utf8').match(/^ip=.*/gm)
  expect(addresses).toEqual(['ip=pdu.lan', ...Array(4).fill('ip=127.0.0.9')])
})

function errorOf(outcome: DeviceOutcome<unknown>) {
  if (outcome.ok) throw new Error(`success was not expected: ${JSON.stringify(outcome.value)}`)
  expect(outcome.error.sentence).not.toContain('hunter2')
  return outcome.error
}

describe('an agent that works', () => {
  test('the agent switches off and on, and each state is read back', async () => {
    fakeAgent(HONEST)
    const bmc = await device()
    expect(await bmc.read('', never)).toEqual({ ok: true, value: { outlet: '', state: 'on' } })
    expect(await bmc.turnOff('', never)).toEqual({ ok: true, value: { outlet: '', state: 'off' } })
    expect(await bmc.read('', never)).toEqual({ ok: true, value: { outlet: '', state: 'off' } })
    expect(await bmc.turnOn('', never)).toEqual({ ok: true, value: { outlet: '', state: 'on' } })
    const actions = readFileSync(join(dir, 'inputs'), 'utf8').match(/action=.*/g)
    expect(actions).toEqual(['status', 'off', 'status', 'status', 'on', 'status'].map((action) => `action=${action}`))
  })

  test('the agent gets its options and the secret only on standard input', async () => {
    fakeAgent(HONEST)
    await (await device({ lanplus: true, verbose: false, cipher: 3, note: ' spaced ', quoted: '"q"' })).read('7', never)
    expect(readFileSync(join(dir, 'input'), 'utf8')).toBe(
      `action=status\nip=127.0.0.1\npassword=${SECRET}\nlanplus=1\nverbose=0\ncipher=3\nnote=" spaced "\nquoted=""q""\nplug=7\n`,
    )
    expect(readFileSync(join(dir, 'argv'), 'utf8')).toBe(`${agent} \n`)
    expect(readFileSync(join(dir, 'env'), 'utf8')).not.toContain('hunter2')
  })

  test('the outlet is passed in the option that plugOption names', async () => {
    fakeAgent(HONEST)
    await (await device({ nodename: 'pve9' }, { plugOption: 'nodename' })).read('pve1', never)
    expect(readFileSync(join(dir, 'input'), 'utf8')).toMatch(/^nodename=pve1$/m)
    expect(readFileSync(join(dir, 'input'), 'utf8')).not.toContain('pve9')
  })

  test('a single-outlet device is identified by its agent and address', async () => {
    fakeAgent(HONEST)
    expect(await (await device({ ipport: 6230 })).identify(never)).toEqual({
      ok: true,
      value: {
        deviceId: 'fence_fake ip=127.0.0.1 ipport=6230',
        model: 'fence_fake',
        transport: 'fence agent',
        outlets: [{ outlet: '', state: 'on' }],
      },
    })
  })

  test('the device ID contains no login or token from the address', async () => {
    fakeAgent(HONEST)
    const found = await (await device({ ip: 'https://admin:hunter2@127.0.0.1/pdu?key=hunter2' })).identify(never)
    expect(found).toMatchObject({ value: { deviceId: 'fence_fake ip=https://127.0.0.1/pdu' } })
  })

  test("a password that is configured as a plain value is redacted from the agent's output", async () => {
    fakeAgent(`echo "ERROR: login with $(sed -n s/^passwd=//p $dir/input) refused" >&2; exit 3`)
    const read = await (await device({ passwd: 'open sesame' })).read('', never)
    expect(read).toMatchObject({ error: { sentence: expect.stringContaining('login with *** refused') } })
  })

  test('a multi-outlet agent lists its outlets with their states', async () => {
    fakeAgent(`case $action in list-status) printf '1,pve1,ON\\n2,nas, left,OFF\\n3,,UNKNOWN\\n';; esac`)
    expect(await (await device()).readAll(never)).toEqual({
      ok: true,
      value: [
        { outlet: '1', alias: 'pve1', state: 'on' },
        { outlet: '2', alias: 'nas, left', state: 'off' },
        { outlet: '3', state: 'unknown' },
      ],
    })
  })

  test('an agent without `list-status` is queried with `list`', async () => {
    fakeAgent(`case $action in list) printf '1,pve1\\n';; *) usage "Failed: Unrecognised action '$action'";; esac`)
    expect(await (await device()).readAll(never)).toEqual({
      ok: true,
      value: [{ outlet: '1', alias: 'pve1', state: 'unknown' }],
    })
  })

  test('an agent that cannot list and requires an outlet is identified by `monitor`', async () => {
    fakeAgent(`case $action in monitor) exit 0;; status) usage 'Failed: You have to enter plug number';;
      *) usage "Failed: Unrecognised action '$action'";; esac`)
    expect(await (await device()).identify(never)).toMatchObject({
      ok: true,
      value: { model: 'fence_fake', outlets: [] },
    })
  })
})

describe('an agent that lists no states', () => {
  const PDU = `case $action$plug in list-status) printf '1,pve1,UNKNOWN\\n2,nas,UNKNOWN\\n3,,UNKNOWN\\n';;
    status1) status;; status3) usage 'Failed: Unable to obtain correct plug status';; *) state=off; status;; esac`
  const runs = () => readFileSync(join(dir, 'inputs'), 'utf8').match(/action=/g)?.length
  const outlets = [
    { outlet: '1', alias: 'pve1', state: 'on' },
    { outlet: '2', alias: 'nas', state: 'off' },
    { outlet: '3', state: 'unknown' },
  ]

  test('each outlet is queried once per check if the list has no states', async () => {
    fakeAgent(PDU)
    const pdu = await device()
    expect(await pdu.identify(never)).toMatchObject({ value: { outlets } })
    expect(await pdu.readAll(never)).toEqual({ ok: true, value: outlets })
    expect(runs()).toBe(4)
    writeFileSync(join(dir, 'state'), 'off')
    expect(await pdu.readAll(never)).toMatchObject({ value: [{ state: 'off' }, {}, {}] })
  })

  test('an OFF for an outlet that the agent does not list is not trusted', async () => {
    fakeAgent(PDU)
    const pdu = await device()
    await pdu.identify(never)
    expect(errorOf(await pdu.read('9', never)).code).toBe('no-such-outlet')
    expect(await pdu.read('nas', never)).toMatchObject({ value: { state: 'off' } })
  })

  test('the remaining outlets are not queried once the device is unreachable', async () => {
    fakeAgent(`[ $action = status ] && usage 'Returned 1: Timeout: No Response from 127.0.0.1:161.'; ${PDU}`)
    expect(errorOf(await (await device()).readAll(never)).code).toBe('unreachable')
    expect(runs()).toBe(2)
  })
})

describe('an agent with misleading results', () => {
  test('exit code 0 with the output UNKNOWN does not count as ON', async () => {
    fakeAgent(`echo 'Status: UNKNOWN'`)
    expect(await (await device()).read('', never)).toMatchObject({ value: { state: 'unknown' } })
  })

  test('a reported success fails if the status does not change', async () => {
    fakeAgent(`case $action in status) status;; *) echo Success;; esac`)
    expect(errorOf(await (await device()).turnOff('', never))).toEqual({
      code: 'refused',
      sentence: 'fence_fake (off) reported success, but the power is still ON',
      mayHaveTakenEffect: true,
    })
  })

  test('a failed status after switching means that the command may have taken effect', async () => {
    fakeAgent(`case $action in status) exit 4;; *) echo Success;; esac`)
    expect(errorOf(await (await device()).turnOn('', never))).toMatchObject({
      code: 'unreachable',
      mayHaveTakenEffect: true,
    })
  })

  test('exit code 0 with the output OFF is malformed', async () => {
    fakeAgent(`echo 'Status: OFF'`)
    expect(errorOf(await (await device()).read('', never))).toMatchObject({
      code: 'malformed-answer',
      mayHaveTakenEffect: false,
    })
  })

  test.each([
    ['Python', `echo 'usage: fence_fake [-h]' >&2; echo "fence_fake: error: unrecognized arguments: x" >&2; exit 2`],
    ['a shell', `echo "Invalid option -- x" >&2; exit 2`],
  ])('exit code 2 for a usage error, as from %s, does not count as OFF', async (_, body) => {
    fakeAgent(body)
    expect(errorOf(await (await device()).read('', never))).toMatchObject({
      code: 'refused',
      mayHaveTakenEffect: false,
    })
  })

  test('exit code 2 without output counts as OFF', async () => {
    fakeAgent('exit 2')
    expect(await (await device()).read('', never)).toMatchObject({ ok: true, value: { state: 'off' } })
  })

  test('an agent that ignores the outlet option is rejected, because it could switch another outlet', async () => {
    fakeAgent(`echo "WARNING:root:Parse error: Ignoring unknown option 'plug=3'" >&2; ${HONEST}`)
    expect(errorOf(await (await device()).turnOff('3', never))).toMatchObject({
      code: 'refused',
      sentence: expect.stringContaining('set plugOption'),
      mayHaveTakenEffect: true,
    })
  })
})

describe('an agent that fails', () => {
  test.each([
    [3, '', 'credentials-refused', true],
    [4, '', 'unreachable', true],
    [5, '', 'timeout', true],
    [7, '', 'timeout', true],
    [8, '', 'agent-failed', true],
    [1, 'Connection timed out', 'timeout', true],
    [1, 'Unable to connect/login to fencing device', 'unreachable', true],
    [1, 'Failed: Unable to obtain correct plug status or plug is not available', 'agent-failed', true],
    [1, "Failed: You have to enter fence address\nERROR: Please use '-h' for usage", 'refused', false],
    [99, 'something else', 'agent-failed', true],
  ])('exit code %i with the output "%s" is classified as %s', async (exitCode, message, code, mayHaveTakenEffect) => {
    fakeAgent(`printf '%s\\n' "2026-01-02 03:04:05,678 ERROR: ${message}" >&2; exit ${exitCode}`)
    expect(errorOf(await (await device()).turnOff('', never))).toMatchObject({ code, mayHaveTakenEffect })
    expect(errorOf(await (await device()).read('', never))).toMatchObject({ code, mayHaveTakenEffect: false })
  })

  test('an agent error quotes the relevant line', async () => {
    fakeAgent(`echo "x.py:5: DeprecationWarning: 'pipes' is deprecated" >&2; echo '  from pipes import quote' >&2
      usage 'Failed: You have to enter fence address'`)
    expect(errorOf(await (await device()).read('', never)).sentence).toBe(
      'fence_fake (status) failed with exit code 1: Failed: You have to enter fence address',
    )
  })

  test('a secret that the agent prints is redacted in every encoding', async () => {
    fakeAgent(
      `printf "ERROR: Unable to run ipmitool -P %s and %s\\n" "$(password)" "$(printf %s "$(password)" | base64 -w0)" >&2; exit 1`,
    )
    const { sentence } = errorOf(await (await device()).read('', never))
    expect(sentence).toBe('fence_fake (status) failed with exit code 1: Unable to run ipmitool -P *** and ***')
  })

  test('the value of an unknown option that the agent echoes is removed', async () => {
    fakeAgent(`echo "ERROR: Parse error: Ignoring unknown option 'pasword=typed-in-clear'" >&2; exit 1`)
    expect(errorOf(await (await device()).read('', never)).sentence).not.toContain('typed-in-clear')
  })

  test('agent output beyond 256 KiB is ignored', async () => {
    fakeAgent(`echo 1,first,ON; printf '%262000s\\n' ''; echo 2,within,ON; printf '%200s\\n' ''; echo 3,beyond,ON`)
    expect(await (await device()).readAll(never)).toMatchObject({ value: [{ alias: 'first' }, { alias: 'within' }] })
  })

  test('a flood of random agent output yields a short error message', async () => {
    fakeAgent(`head -c 3000000 /dev/urandom >&2; printf '\\033[2J' ; exit 1`)
    const { code, sentence } = errorOf(await (await device()).read('', never))
    expect(code).toBe('agent-failed')
    expect(sentence.length).toBeLessThan(400)
    // biome-ignore lint/suspicious/noControlCharactersInRegex: that is what must not be there
    expect(sentence).not.toMatch(/[\u0000-\u001f]/)
  })

  test('a hanging agent is killed, and its command may have taken effect', async () => {
    fakeAgent(`case $action in off) printf off > $dir/state; : > $dir/hanging; sleep 600;; *) status;; esac`)
    const bmc = await device({}, { timeout: '1s' })
    holdTimeouts(1_000, () => existsSync(join(dir, 'hanging')))
    expect(errorOf(await bmc.turnOff('', never))).toMatchObject({ code: 'timeout', mayHaveTakenEffect: true })
    rmSync(join(dir, 'hanging'))
    expect(await bmc.read('', never)).toMatchObject({ ok: true, value: { state: 'off' } })
  })

  test('an abort kills the running agent', async () => {
    fakeAgent(`case $action in off) printf x > $dir/started; sleep 600;; esac`)
    const controller = new AbortController()
    const ending = (await device()).turnOff('', controller.signal)
    while (!existsSync(join(dir, 'started'))) await new Promise((resolve) => setTimeout(resolve, 10))
    controller.abort()
    expect(errorOf(await ending)).toMatchObject({ code: 'aborted', mayHaveTakenEffect: true })
    expect(errorOf(await (await device()).turnOff('', AbortSignal.abort()))).toMatchObject({
      mayHaveTakenEffect: false,
    })
  })

  test('the error for a missing agent names its package', async () => {
    const missing = await fenceDriver.create('bmc', schema.parse({ agent: 'fence_apc_snmp_x' }))
    expect(errorOf(await missing.turnOff('1', never))).toEqual({
      code: 'agent-failed',
      sentence:
        'fence_apc_snmp_x is not installed: install the Debian package fence-agents (fence-agents-apc-snmp-x in newer releases)',
      mayHaveTakenEffect: false,
    })
  })

  test('a non-executable agent fails without having switched anything', async () => {
    fakeAgent(HONEST)
    chmodSync(agent, 0o644)
    expect(errorOf(await (await device()).turnOff('', never))).toMatchObject({
      code: 'agent-failed',
      mayHaveTakenEffect: false,
    })
  })

  test('the agent is not run if its secret is missing', async () => {
    fakeAgent(HONEST)
    rmSync(join(dir, 'password'))
    const error = errorOf(await (await device()).turnOff('', never))
    expect(error).toMatchObject({ code: 'refused', mayHaveTakenEffect: false })
    expect(error.sentence).toContain(`${dir}/password cannot be read (ENOENT)`)
  })

  test('a secret with two lines is rejected, because it would inject an option', async () => {
    fakeAgent(HONEST)
    writeFileSync(join(dir, 'password'), 'hunter2\naction=reboot\n')
    expect(errorOf(await (await device()).turnOff('', never)).sentence).toBe(
      'fence_fake was not run: the option password must be one line of text',
    )
    expect(existsSync(join(dir, 'input'))).toBe(false)
  })
})

describe('the configuration', () => {
  test.each([
    [{ agent: 'ipmitool' }, 'agent'],
    [{ agent: 'fence_x; id' }, 'agent'],
    [{ agent: 'fence_x', options: { action: 'reboot' } }, 'options.action'],
    [{ agent: 'fence_x', options: { ip: '1\naction=reboot' } }, 'options.ip'],
    [{ agent: 'fence_x', options: { 'a=b': '1' } }, 'options.a=b'],
    [{ agent: 'fence_x', timeout: '10ms' }, 'timeout'],
    [{ agent: 'fence_x', plug: '1' }, ''],
  ])('the fence settings %o are rejected', (settings, path) => {
    const result = schema.safeParse(settings)
    expect(result.success).toBe(false)
    expect(result.error?.issues[0]?.path.join('.')).toBe(path)
  })

  test('the fence driver reports the maximum duration of a command and its verification', () => {
    expect(fenceDriver.slowestCommandMs(schema.parse({ agent: 'fence_ipmilan' }))).toBeGreaterThan(120_000)
  })
})
