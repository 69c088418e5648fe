import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { CommandLine, run } from '../../test/faces/command-line.ts'
import { decodeTextStrictly } from '../config/text-encoding.ts'
import { parseAlertmanagerYaml } from './read-alertmanager.ts'

const GOLDEN = join(import.meta.dirname, '../../test/golden/alertmanager')
let directory: string
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'alertmanager-check-'))
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

const check = (...args: string[]) => run(['alertmanager', 'check', ...args])

describe('alertmanager check', () => {
  it('alertmanager check exits with 0 if no alert is lost, 1 if one is, and 78 if the file cannot be read', async () => {
    const clean = await check(join(GOLDEN, 'clean.yml'))
    expect(clean).toMatchObject({ code: 0, err: '', out: expect.stringContaining('clean.yml: no problems found\n') })
    expect(clean.out).not.toContain('Paste this')
    expect(await check(join(GOLDEN, 'one-relay.yml'))).toMatchObject({
      code: 0,
      out: expect.stringContaining('Paste this'),
    })
    const lost = await check(join(GOLDEN, 'watchdog-to-null.yml'))
    expect(lost).toMatchObject({ code: 1, err: '' })
    expect(lost.out).toMatch(/^\/.*watchdog-to-null\.yml:5:17: error watchdog-nowhere: Watchdog is routed to null/)
    for (const file of ['not-yaml.yml', 'empty.yml', 'another-file.yml', 'none.yml']) {
      expect(await check(join(GOLDEN, file))).toMatchObject({ code: 78, out: '', err: expect.stringContaining(file) })
    }
    expect((await check(join(GOLDEN, 'none.yml'))).err).toMatch(/Could not read .*none\.yml \(ENOENT\)/)
  })

  it('alertmanager check accepts the same file encodings as Alertmanager', () => {
    const text = 'route: { receiver: a }\nreceivers: [{ name: a }]\n'
    const isRead = (bytes: Uint8Array) => {
      const decoded = decodeTextStrictly(bytes)
      return decoded.ok && parseAlertmanagerYaml(decoded.text, 'a.yml').ok
    }
    const [marked, old] = [`\uFEFF${text}`, text.replaceAll('\n', '\r')]
    for (const right of [text, marked, old, text.replaceAll('\n', '\r\n'), `---\n${text}---\nanother: one\n`]) {
      expect([right, isRead(Buffer.from(right))]).toEqual([right, true])
    }
    expect(isRead(Buffer.from(marked, 'utf16le'))).toBe(true)
    expect(isRead(Buffer.from(marked, 'utf16le').swap16())).toBe(true)
    expect(isRead(Buffer.from(`${text}# \xe4`, 'latin1'))).toBe(false)
    expect(isRead(Buffer.from(`${text}# \x07`))).toBe(false)
  })

  it('alertmanager check reads standard input', async () => {
    const command = new CommandLine(['alertmanager', 'check', '-'])
    expect(await command.ended).toMatchObject({ code: 78, err: 'standard input is empty.\n' })
  })

  it('alertmanager check --json prints the whole report', async () => {
    const { code, out } = await check(join(GOLDEN, 'watchdog-slow.yml'), '--json')
    expect(code).toBe(0)
    expect(JSON.parse(out)).toMatchObject({
      ok: true,
      findings: [
        { code: 'watchdog-slow', severity: 'warning', line: 8, column: 24, path: 'route.routes[0].repeat_interval' },
      ],
      routes: {
        deadMan: [{ receiver: 'relay', notifies: true, everyMs: 600_000 }],
        critical: [{ receiver: 'relay' }],
      },
      receiver: expect.stringContaining('webhook_configs:'),
    })
  })

  it('alertmanager check prints a receiver for the given relays', async () => {
    const relays = ['--relay-a', 'http://10.0.0.7:8000', '--relay-b', 'http://192.0.2.9:8000/']
    const { code, out } = await check(join(GOLDEN, 'clean.yml'), ...relays)
    expect(code).toBe(0)
    expect(out).toContain("url: 'http://10.0.0.7:8000/hooks/alertmanager'")
    expect(out).toContain("url: 'http://192.0.2.9:8000/hooks/alertmanager'")
    expect(await check(join(GOLDEN, 'clean.yml'), '--relay-a', '10.0.0.7')).toMatchObject({ code: 64, out: '' })
  })

  it('alertmanager check contacts the webhooks only with --probe', async () => {
    let asked = 0
    let status = 308
    const server = createServer((_, outgoing) => {
      asked += 1
      outgoing.writeHead(status, { location: 'https://elsewhere.example.org/' }).end()
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const file = join(directory, 'alertmanager.yml')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hooks/alertmanager`
    writeFileSync(file, `route: { receiver: r }\nreceivers:\n  - name: r\n    webhook_configs: [{ url: '${url}' }]\n`)
    expect([(await check(file)).code, asked]).toEqual([0, 0])
    // Alerts survive the first redirect, but not the second.
    const kept = await check(file, '--probe')
    expect([kept.code, asked]).toEqual([0, 1])
    expect(kept.out).toContain('note url-redirects')
    status = 302
    const lost = await check(file, '--probe')
    expect([lost.code, asked]).toEqual([1, 2])
    expect(lost.out).toContain('error url-redirects')
    await new Promise((resolve) => server.close(resolve))
  })
})
