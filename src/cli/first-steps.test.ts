import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { run } from '../../test/faces/command-line.ts'
import { ScriptedDevice } from '../../test/support/drivers/power/kasa/scripted-device.ts'
import { computeBroadcastAddress } from './discover-network.ts'

const PASSWORD = 'correct horse battery'
let strip: ScriptedDevice
let directory: string
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'watchdog-first-'))
  strip = await ScriptedDevice.start()
  strip.credentials = { username: 'me@example.com', password: PASSWORD }
})
afterAll(async () => {
  await strip.stop()
  rmSync(directory, { recursive: true, force: true })
})

const account = ['--username', 'me@example.com']
const ports = () => ['--port', `${strip.httpPort}`, '--legacy-port', `${strip.legacyPort}`]
const withPassword = { KASA_PASSWORD: PASSWORD }

describe('discover', () => {
  it('discover lists the outlets of a strip, numbered from 0', async () => {
    const { code, out, err } = await run(['discover', '127.0.0.1', ...ports(), ...account], withPassword)
    expect([code, err]).toEqual([
      0,
      'To create a configuration for this device, run `proxmox-watchdog init 127.0.0.1`.\n',
    ])
    const lines = out.split('\n')
    expect(lines[0]).toContain('HS300(US), klap-v2')
    expect(lines[1]).toMatch(/^OUTLET {2}LABEL +ALIAS +STATE/)
    expect(lines[2]).toMatch(/^ {5}0 {2}Plug 1 +socket 0 +on/)
    expect(lines[7]).toMatch(/^ {5}5 {2}Plug 6 +socket 5 +on/)
    const json = await run(['discover', '127.0.0.1', ...ports(), ...account, '--json'], withPassword)
    expect(JSON.parse(json.out).outlets).toHaveLength(6)
  })

  it('discover takes the account from the environment', async () => {
    const env = { ...withPassword, KASA_USERNAME: 'me@example.com' }
    expect(await run(['discover', '127.0.0.1', ...ports()], env)).toMatchObject({ code: 0 })
  })

  it('discover reports a wrong account without printing the password', async () => {
    const wrong = await run(['discover', '127.0.0.1', ...ports(), ...account], { KASA_PASSWORD: 'hunter2-and-more' })
    expect(wrong).toMatchObject({ code: 77, out: '' })
    expect(wrong.err).not.toContain('hunter2')
    const none = await run(['discover', '127.0.0.1', ...ports()])
    expect(none).toMatchObject({ code: 77, err: expect.stringContaining('--username') })
  })

  it('discover does not prompt for a password without a terminal', async () => {
    expect(await run(['discover', '127.0.0.1', ...ports(), ...account])).toMatchObject({
      code: 64,
      err: expect.stringContaining('set KASA_PASSWORD'),
    })
  })

  it('discover exits with 69 if no device responds', async () => {
    expect(await run(['discover', '127.0.0.1', '--port', '9', '--legacy-port', '9'])).toMatchObject({
      code: 69,
      out: '',
    })
  })

  it('computeBroadcastAddress computes the broadcast address of a network', () => {
    expect(computeBroadcastAddress('192.168.1.17', '255.255.255.0')).toBe('192.168.1.255')
    expect(computeBroadcastAddress('10.1.2.3', '255.255.252.0')).toBe('10.1.3.255')
  })
})

describe('init', () => {
  it('init writes a valid configuration that contains no secret', async () => {
    const file = join(directory, 'watchdog.yaml')
    const hosts = ['--host', 'socket 0=127.0.0.2', '--host', 'socket 1=127.0.0.3']
    const args = ['init', '127.0.0.1', ...ports(), ...account, '--output', file, '--gateway', '127.0.0.1', ...hosts]
    const { code, out } = await run(args, withPassword)
    expect([code, out]).toEqual([0, expect.stringContaining('in dry-run mode')])
    const text = readFileSync(file, 'utf8')
    expect(text).toMatch(/^mode: dry-run$/m)
    expect(text).toContain('127.0.0.2')
    expect(text).not.toContain(PASSWORD)
    const checked = await run(['config', 'check', file], withPassword)
    expect(checked).toMatchObject({ code: 0, err: '' })
    expect(checked.out).toContain('is valid: mode dry-run, 2 hosts, 1 power device, 1 reference, 0 channels.')
    expect(checked.out).not.toMatch(/\[(?:api-open|secret-in-clear)\]/)
    const shown = await run(['config', 'show', '--config', file], withPassword)
    expect(shown.code).toBe(0)
    expect(shown.out).toContain('KASA_PASSWORD')
    expect(shown.out).toContain(`port: ${ports()[1]}`)
    expect(shown.out).not.toContain(PASSWORD)
    expect(await run(args, withPassword)).toMatchObject({ code: 73, err: expect.stringContaining('already exists') })
    expect(readFileSync(file, 'utf8')).toBe(text)
  })

  it('init warns about a host that matches no outlet, and lists the outlet names', async () => {
    const args = ['init', '127.0.0.1', ...ports(), ...account, '-o', '-', '--host', 'pve9=127.0.0.2']
    const { code, err } = await run(args, withPassword)
    expect([code, err]).toEqual([
      0,
      expect.stringMatching(/no outlet is called pve9 \(available: socket 0, .*manually/i),
    ])
  })

  it('init can write to standard output, and writes nothing after an error', async () => {
    const { out } = await run(['init', '127.0.0.1', ...ports(), ...account, '-o', '-'], withPassword)
    expect(out).toContain('mode: dry-run')
    const file = join(directory, 'other.yaml')
    const wrong = ['init', '127.0.0.1', ...ports(), ...account, '-o', file, '--host', 'pve1']
    expect(await run(wrong, withPassword)).toMatchObject({ code: 64 })
    expect(existsSync(file)).toBe(false)
  })
})

describe('config', () => {
  it('config check reports errors with their position', async () => {
    const file = join(directory, 'wrong.yaml')
    writeFileSync(file, 'mode: act\nrounds:\n  intervall: 30s\n')
    const { code, out, err } = await run(['config', 'check', file])
    expect([code, out]).toEqual([78, ''])
    expect(err).toContain(`${file}:3:3`)
    expect(err).toContain('did you mean "interval"?')
    expect(await run(['config', 'show', file])).toMatchObject({ code: 78, out: '' })
  })

  it('config check contacts the strip only with --devices, and then reports its outlet names', async () => {
    const file = join(directory, 'from-1.yaml')
    const hosts = [1, 2, 6].map((outlet) => {
      const at = { address: `127.0.0.${outlet + 1}`, probes: ['icmp'], power: [{ device: 'strip', outlet }] }
      return { name: `socket-${outlet - 1}`, ...at }
    })
    const device = { name: 'strip', driver: 'kasa', address: '127.0.0.1', port: strip.httpPort }
    const login = { legacyPort: strip.legacyPort, username: 'me@example.com', password: { env: 'KASA_PASSWORD' } }
    const stateDirectory = join(directory, 'none')
    writeFileSync(file, JSON.stringify({ stateDirectory, powerDevices: [{ ...device, ...login }], hosts }))
    const asked = strip.handshakeCount
    const plain = await run(['config', 'check', file], withPassword)
    expect(plain).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^note: .*run `proxmox-watchdog config check --devices`/m),
    })
    expect(strip.handshakeCount).toBe(asked)
    const { code, out } = await run(['config', 'check', '--devices', file], withPassword)
    expect(code).toBe(0)
    expect(out).toMatch(
      /^risk: Outlet strip\/1 is called “socket 1” on the device but is configured for socket-0; .*numbered from 0/m,
    )
    expect(out).toMatch(/^risk: Outlet strip\/6 is configured for socket-5 but does not exist: .*\[outlet-missing\]$/m)
    expect(out).not.toContain('note:')
  })

  it('config check reports risks, and fails on them with --strict', async () => {
    const file = join(directory, 'risky.yaml')
    writeFileSync(file, 'mode: act\nhosts:\n  - { name: pve1, address: 127.0.0.2, probes: [icmp] }\n')
    expect(await run(['config', 'check', file])).toMatchObject({ code: 0, out: expect.stringMatching(/^risk: /m) })
    expect(await run(['config', 'check', file, '--strict'])).toMatchObject({ code: 78 })
  })

  it('config check mentions an abbreviated time zone in a note, which --strict does not count', async () => {
    const file = join(directory, 'zone.yaml')
    writeFileSync(file, 'alerts: { quietHours: { from: "22:00", to: "07:00", timeZone: BST } }\n')
    const { code, out } = await run(['config', 'check', file])
    expect(code).toBe(0)
    expect(out).toMatch(/^note: `alerts.quietHours.timeZone` is BST, .* Asia\/Dhaka/m)
  })

  it('config schema prints the JSON Schema', async () => {
    expect(JSON.parse((await run(['config', 'schema'])).out)).toMatchObject({ type: 'object' })
  })

  it('config check reports a missing configuration', async () => {
    expect(await run(['config', 'check'])).toMatchObject({ code: 78, err: expect.stringContaining('no configuration') })
  })
})
