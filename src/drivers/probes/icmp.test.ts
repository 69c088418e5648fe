import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { peer } from '../../../test/peers/find-peer.ts'
import type { ProbeResult } from '../../ports/probe.ts'
import { type IcmpSettings, icmp } from './icmp.ts'
import type { Resolver } from './resolve.ts'

let dir: string
const never = new AbortController().signal
/** The settings for a round with a short deadline. */
const SHORT = { timeout: '500ms' }

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'icmp-'))
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

/** Installs a script with this name in a PATH that has the usual tools but no fping or ping. */
function program(name: string, script: string): void {
  writeFileSync(join(dir, name), `#!/bin/sh\n${script}\n`)
  chmodSync(join(dir, name), 0o755)
}

/** Installs a fake fping whose first run gets no replies by default, so that the second run decides. */
function fping({ sweep = 'cat > /dev/null; exit 1', inspect = 'exit 1' }: { sweep?: string; inspect?: string }): void {
  program('fping', `case $1 in\n-q) ${sweep};;\n*) ${inspect};;\nesac`)
}

function onlyTools(): Record<string, string> {
  for (const tool of ['cat', 'sleep', 'head', 'dirname', 'readlink', 'grep', 'sed']) {
    symlinkSync(execFileSync('/bin/sh', ['-c', `command -v ${tool}`], { encoding: 'utf8' }).trim(), join(dir, tool))
  }
  return { PATH: dir }
}

async function round(
  addresses: readonly string[],
  { env = realPath(), deadlineMs = 60_000, signal = never, resolve, settings = {} }: RoundOptions = {},
): Promise<Map<string, ProbeResult>> {
  const probe = await icmp.create({ env, ...(resolve ? { resolve } : {}) })
  const parsed = icmp.schema.parse({ timeout: '10s', ...settings })
  const targets = addresses.map((address) => ({ id: `${address}/icmp`, address, settings: parsed }))
  const answers = await probe.round(targets, deadlineMs, signal)
  await probe.close()
  expect(answers.map(({ id }) => id)).toEqual(targets.map(({ id }) => id))
  return new Map(answers.map((answer) => [answer.id.split('/')[0] as string, answer]))
}

type RoundOptions = {
  env?: Record<string, string>
  deadlineMs?: number
  signal?: AbortSignal
  resolve?: Resolver
  settings?: object
}

/** Returns the reason why the real program cannot be tested, such as a lack of permission to ping. */
function missing(name: string): string | false {
  const found = peer(name)
  let reason = 'missing' in found ? found.missing : false
  if ('path' in found && spawnSync(found.path, ['-c', '1', '127.0.0.1'], { timeout: 10_000 }).status !== 0) {
    reason = `${found.path} cannot ping 127.0.0.1 as this user`
  }
  if (reason) console.warn(`skipped: ${reason}`)
  return reason
}

/** Returns a PATH in which the real fping comes first. */
function realPath(): Record<string, string> {
  const found = peer('fping')
  return { PATH: `${'path' in found ? dirname(found.path) : ''}:${process.env.PATH}` }
}

describe('settings', () => {
  test('the ICMP settings have defaults and reject unknown keys', () => {
    const settings = icmp.schema.parse({}) as IcmpSettings
    expect(settings).toEqual({ timeout: 3000, retries: 1 })
    expect(icmp.maxDurationMs(settings)).toBe(3000)
    expect(icmp.schema.safeParse({ timout: '3s' }).success).toBe(false)
  })
})

describe.skipIf(missing('fping'))('with the real fping', () => {
  test('the real fping gets replies from IPv4 and IPv6 loopback addresses', async () => {
    const answers = await round(['127.0.0.1', '127.0.0.2', '127.3.2.1', '::1'])
    for (const address of ['127.0.0.1', '127.0.0.2', '127.3.2.1']) {
      expect(answers.get(address)).toMatchObject({ outcome: 'life', proves: 'kernel' })
      expect(answers.get(address)?.detail).toMatch(/^[\d.]+ ms$/)
    }
    // A machine without IPv6 cannot probe an IPv6 address.
    expect(['life', 'probe-broken']).toContain(answers.get('::1')?.outcome)
  })

  test('the real fping probes two thousand addresses in one round', async () => {
    const addresses = Array.from({ length: 2000 }, (_, i) => `127.9.${i >> 8}.${i & 255}`)
    const answers = await round(addresses, { deadlineMs: 120_000 })
    expect([...answers.values()].filter(({ outcome }) => outcome !== 'life')).toEqual([])
  })

  test('an address that fping rejects is reported as broken without affecting the others', async () => {
    const answers = await round(['fe80::1%nosuchlink', '127.0.0.1'])
    expect(answers.get('fe80::1%nosuchlink')?.outcome).toBe('probe-broken')
    expect(answers.get('127.0.0.1')?.outcome).toBe('life')
  })

  test('names are resolved, and an unresolvable one is reported as broken with a reason', async () => {
    const resolve: Resolver = async (name) =>
      name === 'pve1' ? { ok: true, address: '127.0.0.5' } : { ok: false, sentence: `no ${name}` }
    const answers = await round(['pve1', 'pve2', '127.0.0.5'], { resolve })
    expect(answers.get('pve1')).toMatchObject({ outcome: 'life', proves: 'kernel' })
    expect(answers.get('127.0.0.5')?.outcome).toBe('life')
    expect(answers.get('pve2')).toMatchObject({ outcome: 'probe-broken', detail: 'no pve2' })
  })

  test('two targets with the same address both get a result', async () => {
    const probe = await icmp.create({ env: realPath() })
    const settings = icmp.schema.parse({ timeout: '10s' })
    const targets = ['a/icmp', 'b/icmp'].map((id) => ({ id, address: '127.0.0.1', settings }))
    const answers = await probe.round(targets, 60_000, never)
    expect(answers.map(({ id, outcome }) => `${id} ${outcome}`)).toEqual(['a/icmp life', 'b/icmp life'])
  })
})

test('an empty round runs no program', async () => {
  program('fping', `touch ${dir}/ran`)
  expect((await round([], { env: onlyTools() })).size).toBe(0)
})

describe('an fping that fails', () => {
  const broken = (answers: Map<string, ProbeResult>, detail: RegExp) => {
    for (const answer of answers.values()) {
      expect(answer).toMatchObject({ outcome: 'probe-broken', proves: 'none' })
      expect(answer.detail).toMatch(detail)
    }
  }

  test('if fping dies during a round, replies count and the rest is broken', async () => {
    fping({
      sweep: "echo '127.0.0.4 : 0.05' >&2; exit 1",
      inspect: "echo '127.0.0.1 is alive (0.05 ms)'; echo '127.0.0.2 is unreachable'; kill -9 $$",
    })
    const answers = await round(['127.0.0.1', '127.0.0.2', '127.0.0.3', '127.0.0.4'], { env: onlyTools() })
    expect(answers.get('127.0.0.1')?.outcome).toBe('life')
    expect(answers.get('127.0.0.2')).toMatchObject({
      outcome: 'probe-broken',
      detail: expect.stringMatching(/SIGKILL/),
    })
    expect(answers.get('127.0.0.3')?.outcome).toBe('probe-broken')
    expect(answers.get('127.0.0.4')?.outcome).toBe('life')
  })

  test('the probe is broken if fping dies before its summary', async () => {
    fping({ sweep: 'kill -TERM $$', inspect: `touch ${dir}/looked` })
    broken(await round(['127.0.0.2', '127.0.0.3'], { env: onlyTools() }), /SIGTERM/)
    expect(existsSync(join(dir, 'looked'))).toBe(false)
  })

  test('the probe is broken if the second fping run hangs', async () => {
    fping({ inspect: 'sleep 600' })
    broken(
      await round(['127.0.0.2'], { env: onlyTools(), deadlineMs: 4000, settings: SHORT }),
      /fping hung and was killed/,
    )
  })

  test('a hanging fping is killed before the deadline and leaves no process behind', async () => {
    program('fping', `echo $$ > ${dir}/pid; sleep 600`)
    broken(
      await round(['127.0.0.2'], { env: onlyTools(), deadlineMs: 4000, settings: SHORT }),
      /fping hung and was killed/,
    )
    const pid = Number(execFileSync('cat', [join(dir, 'pid')], { encoding: 'utf8' }))
    expect(() => process.kill(pid, 0)).toThrow()
  })

  test('the probe is broken if fping may not open raw sockets', async () => {
    program('fping', 'echo "fping: can\'t create socket (must run as root?)" >&2; exit 4')
    broken(await round(['127.0.0.2'], { env: onlyTools() }), /exit code 4: fping: can't create socket/)
  })

  test('the probe is broken if fping is not executable', async () => {
    program('fping', '')
    chmodSync(join(dir, 'fping'), 0o644)
    broken(await round(['127.0.0.2'], { env: onlyTools() }), /fping cannot be executed by this user/)
  })

  test('the probe is broken if fping prints garbage', async () => {
    program('fping', 'head -c 200000 /dev/urandom; exit 1')
    broken(await round(['127.0.0.2', '127.0.0.3'], { env: onlyTools() }), /printed no result/)
  })

  test('the probe is broken if fping succeeds without output', async () => {
    program('fping', 'cat > /dev/null; exit 0')
    broken(await round(['127.0.0.2'], { env: onlyTools() }), /printed no result/)
  })

  test('the probe is broken if the exit code of fping contradicts its output', async () => {
    fping({ inspect: "echo '127.0.0.1 is alive (0.05 ms)'; echo '127.0.0.2 is unreachable'; exit 0" })
    const answers = await round(['127.0.0.2'], { env: onlyTools() })
    broken(answers, /reported unreachable hosts but exited with code 0/)
  })

  test('if the loopback address does not reply, missing replies are broken but replies still count', async () => {
    const script = "echo '127.0.0.1 is unreachable'; echo '127.0.0.2 is unreachable'; echo '127.0.0.3 is alive (1 ms)'"
    fping({ inspect: `${script}; exit 1` })
    const answers = await round(['127.0.0.2', '127.0.0.3'], { env: onlyTools() })
    expect(answers.get('127.0.0.2')).toMatchObject({
      outcome: 'probe-broken',
      detail: expect.stringMatching(/loopback/),
    })
    expect(answers.get('127.0.0.3')).toMatchObject({ outcome: 'life', durationMs: 1 })
  })

  test('a loopback reply in the first fping run does not validate the second', async () => {
    fping({
      sweep: "echo '127.0.0.1 : 0.05' >&2; exit 1",
      inspect: "echo '127.0.0.1 is unreachable'; echo '127.0.0.2 is unreachable'; exit 1",
    })
    const answers = await round(['127.0.0.2'], { env: onlyTools() })
    expect(answers.get('127.0.0.2')).toMatchObject({
      outcome: 'probe-broken',
      detail: expect.stringMatching(/loopback/),
    })
  })

  test('only the addresses that did not reply are pinged again', async () => {
    fping({
      sweep: "printf '127.0.0.1 : 0.05\\n127.0.0.2 : 12.5\\n127.0.0.33 : -\\n' >&2; exit 1",
      inspect: `cat > ${dir}/looked; echo '127.0.0.1 is alive (0.05 ms)'; echo '127.0.0.33 is alive (2 ms)'`,
    })
    const answers = await round(['127.0.0.2', '127.0.0.33'], { env: onlyTools() })
    expect(answers.get('127.0.0.2')).toMatchObject({ outcome: 'life', durationMs: 12.5, detail: '12.5 ms' })
    expect(answers.get('127.0.0.33')).toMatchObject({ outcome: 'life', durationMs: 2 })
    expect(readFileSync(join(dir, 'looked'), 'utf8')).toBe('127.0.0.1\n127.0.0.33\n')
  })

  test('a missing reply counts if the loopback address replied', async () => {
    fping({ inspect: "echo '127.0.0.1 is alive (0.05 ms)'; echo '127.0.0.2 is unreachable'; exit 1" })
    const answers = await round(['127.0.0.2'], { env: onlyTools() })
    expect(answers.get('127.0.0.2')).toMatchObject({
      outcome: 'silence',
      proves: 'none',
      detail: 'no reply within 10s',
    })
  })

  test('a missing IPv6 reply only counts if the IPv6 loopback address replied', async () => {
    const alive = "echo '127.0.0.1 is alive (0.05 ms)'"
    fping({ inspect: `${alive}; echo '::1 is unreachable'; echo 'fd00::2 is unreachable'; exit 1` })
    const answers = await round(['fd00::2'], { env: onlyTools() })
    expect(answers.get('fd00::2')).toMatchObject({ outcome: 'probe-broken', detail: expect.stringMatching(/::1/) })
  })

  test('an unreachable host counts as not responding, but a local send error as broken', async () => {
    const lines = ['127.0.0.2', '127.0.0.3'].map((address) => `echo '${address} is unreachable'`).join(';')
    const refusals =
      "echo '127.0.0.2: error while sending ping: Network is unreachable' >&2;" +
      "echo '127.0.0.3: error while sending ping: Operation not permitted' >&2"
    fping({ inspect: `echo '127.0.0.1 is alive (0.05 ms)'; ${lines}; ${refusals}; exit 1` })
    const answers = await round(['127.0.0.2', '127.0.0.3'], { env: onlyTools() })
    expect(answers.get('127.0.0.2')).toMatchObject({
      outcome: 'silence',
      detail: 'unreachable (Network is unreachable)',
    })
    expect(answers.get('127.0.0.3')).toMatchObject({
      outcome: 'probe-broken',
      detail: expect.stringMatching(/Operation not permitted/),
    })
  })

  test('targets that do not fit in the deadline are reported as broken, with advice', async () => {
    fping({ sweep: "sed 's/$/ : 1.5/' >&2" })
    const addresses = Array.from({ length: 9000 }, (_, i) => `127.9.${i >> 8}.${i & 255}`)
    const answers = await round(addresses, { env: onlyTools(), deadlineMs: 6000, settings: SHORT })
    const says = [...answers.values()].map((answer) => answer.outcome)
    expect(says.indexOf('probe-broken')).toBeGreaterThan(1000)
    expect(answers.get(addresses.at(-1) as string)?.detail).toMatch(/increase the interval/)
  })

  test('the probe is broken if the deadline is too short for a meaningful wait', async () => {
    program('fping', `touch ${dir}/ran; exit 1`)
    broken(await round(['127.0.0.2'], { env: onlyTools(), deadlineMs: 600, settings: SHORT }), /too short to wait/)
  })

  test('an aborted ICMP round is reported as broken', async () => {
    program('fping', 'sleep 600')
    const controller = new AbortController()
    const answers = round(['127.0.0.2'], { env: onlyTools(), signal: controller.signal, deadlineMs: 60_000 })
    setTimeout(() => controller.abort(), 100)
    broken(await answers, /cancelled/)
  })
})

describe('without fping', () => {
  test('the probe is broken with a reason if both fping and ping are missing', async () => {
    const answers = await round(['127.0.0.2'], { env: onlyTools() })
    expect(answers.get('127.0.0.2')).toMatchObject({
      outcome: 'probe-broken',
      detail: expect.stringMatching(/neither fping nor ping/),
    })
  })

  test('ping is not used as a fallback for many targets', async () => {
    program('ping', `touch ${dir}/ran; exit 0`)
    const addresses = Array.from({ length: 65 }, (_, i) => `127.9.0.${i}`)
    const answers = await round(addresses, { env: onlyTools() })
    expect([...answers.values()].every(({ detail }) => /install it/.test(detail))).toBe(true)
    expect(() => execFileSync('cat', [join(dir, 'ran')], { stdio: 'ignore' })).toThrow()
  })

  const ANSWERED = '1 packets transmitted, 1 received, 0% packet loss'
  const LOST = '3 packets transmitted, 0 received, 100% packet loss'
  const pingScript = (perAddress: Record<string, string>) =>
    `for address; do :; done
case $address in
${Object.entries(perAddress)
  .map(([address, act]) => `${address}) ${act};;`)
  .join('\n')}
esac`

  test('each kind of ping output is parsed', async () => {
    const script = pingScript({
      '127.0.0.1': `echo '${ANSWERED}'; echo 'rtt min/avg/max/mdev = 0.01/0.01/0.01/0 ms'; exit 0`,
      '127.0.0.2': `echo '${ANSWERED}'; echo 'rtt min/avg/max/mdev = 12.5/12.5/12.5/0 ms'; exit 0`,
      '127.0.0.3': `echo '${LOST}'; exit 1`,
      '127.0.0.4': "echo 'ping: connect: Network is unreachable' >&2; exit 2",
      '127.0.0.5': "echo 'ping: socktype: SOCK_RAW: Operation not permitted' >&2; exit 2",
      '127.0.0.6': 'exit 0',
      '127.0.0.7': 'kill -9 $$',
    })
    program('ping', script)
    const addresses = [2, 3, 4, 5, 6, 7].map((last) => `127.0.0.${last}`)
    const answers = await round(addresses, { env: onlyTools() })
    expect(addresses.map((address) => answers.get(address)?.outcome)).toEqual([
      'life',
      'silence',
      'silence',
      'probe-broken',
      'probe-broken',
      'probe-broken',
    ])
    expect(answers.get('127.0.0.2')).toMatchObject({ durationMs: 12.5, detail: '12.5 ms' })
    expect(answers.get('127.0.0.5')?.detail).toMatch(/Operation not permitted/)
  })

  test('the loopback self-test also applies to ping', async () => {
    program('ping', `echo '${LOST}'; exit 1`)
    const answers = await round(['127.0.0.2'], { env: onlyTools() })
    expect(answers.get('127.0.0.2')).toMatchObject({
      outcome: 'probe-broken',
      detail: expect.stringMatching(/loopback/),
    })
  })

  test('ping replaces an fping that receives no replies', async () => {
    fping({ inspect: "echo '127.0.0.1 is unreachable'; echo '127.0.0.2 is unreachable'; exit 1" })
    const probe = await icmp.create({ env: onlyTools() })
    const targets = [{ id: 'a', address: '127.0.0.2', settings: icmp.schema.parse({ timeout: '10s' }) }]
    const next = async () => (await probe.round(targets, 60_000, never))[0]
    expect(await next()).toMatchObject({ outcome: 'probe-broken', detail: expect.stringMatching(/loopback/) })
    program('ping', `echo '${ANSWERED}'`)
    expect(await next()).toMatchObject({ outcome: 'life', proves: 'kernel' })
    program('fping', `touch ${dir}/asked`)
    expect(await next()).toMatchObject({ outcome: 'life' })
    expect(existsSync(join(dir, 'asked'))).toBe(false)
  })

  test('ping returns results for 64 hanging targets within the deadline', async () => {
    program('ping', 'sleep 600')
    const addresses = Array.from({ length: 64 }, (_, i) => `127.9.0.${i}`)
    const answers = await round(addresses, { env: onlyTools(), deadlineMs: 6000, settings: SHORT })
    expect([...answers.values()].every(({ outcome }) => outcome === 'probe-broken')).toBe(true)
  })
})

describe.skipIf(missing('ping'))('with the real ping', () => {
  test('the real ping gets replies from loopback addresses', async () => {
    const env = onlyTools()
    const found = peer('ping')
    if ('path' in found) symlinkSync(found.path, join(dir, 'ping'))
    const answers = await round(['127.0.0.1', '127.0.0.8'], { env })
    expect(answers.get('127.0.0.8')).toMatchObject({ outcome: 'life', proves: 'kernel' })
    expect(answers.get('127.0.0.8')?.detail).toMatch(/^[\d.]+ ms$/)
  })
})
