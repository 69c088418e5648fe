import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { z } from 'zod'
import { InMemorySecret, Secret } from '../../config/secret.ts'
import { type ChannelMode, ChannelServer } from '../../lab/servers/channels/channel-server.ts'
import type { HeartbeatDriver, HeartbeatReport } from '../../ports/heartbeat.ts'
import { HEARTBEAT_FAILURE_CODES } from './call.ts'
import { deadMansSnitchDriver } from './dead-mans-snitch.ts'
import { healthchecksDriver } from './healthchecks.ts'
import { uptimeKumaDriver } from './uptime-kuma.ts'
import { urlDriver } from './url.ts'
import { watchdogDriver } from './watchdog.ts'

const SECRET = 'hunter2-hunter2'
const REPORT: HeartbeatReport = { isHealthy: true, reasons: [], sender: 'pve-watch' }

// This server echoes everything that it receives, and none of that may appear in an error message.
let server: ChannelServer
let status = 200
beforeAll(async () => {
  const reply = ({ path, query, headers }: { path: string; query: URLSearchParams; headers: unknown }) => ({
    status,
    headers: { location: `/${SECRET}`, 'content-type': 'application/json' },
    body: JSON.stringify({ ok: false, msg: `${path} ${query} ${JSON.stringify(headers)}` }),
  })
  server = await ChannelServer.open({ name: 'echo', reply, rateLimitReply: reply })
})
afterAll(() => server.stop())

type Form = (server: string, secret: (text: string) => InMemorySecret | Secret) => Record<string, unknown>
const FORMS: readonly (readonly [HeartbeatDriver, Form])[] = [
  [healthchecksDriver, (at, secret) => ({ url: secret(`${at}/${SECRET}`), create: false })],
  [healthchecksDriver, (at, secret) => ({ base: at, pingKey: secret(SECRET), slug: 'a', create: true })],
  [uptimeKumaDriver, (at, secret) => ({ url: secret(`${at}/api/push/${SECRET}`) })],
  [deadMansSnitchDriver, (at, secret) => ({ base: at, token: secret(SECRET) })],
  [urlDriver, (at, secret) => ({ url: secret(`${at}/${SECRET}`), token: secret(SECRET), method: 'POST' })],
  [watchdogDriver, (at, secret) => ({ url: at, expectedAs: 'a', token: secret(SECRET) })],
]

async function outcomeOf(driver: HeartbeatDriver, settings: Record<string, unknown>): Promise<unknown> {
  const sender = await driver.create('outside', { timeout: 300, ...settings } as never)
  return sender.send(REPORT, new AbortController().signal)
}

function expectNoSecret(outcome: unknown): void {
  expect(outcome).toMatchObject({ ok: false, code: expect.any(String), sentence: expect.any(String) })
  expect(HEARTBEAT_FAILURE_CODES).toContain((outcome as { readonly code: string }).code)
  expect(JSON.stringify(outcome)).not.toContain('hunter2')
}

describe.each(FORMS)('%o', (driver, form) => {
  const disclosed = (text: string) => new InMemorySecret(text)

  test.each([300, 400, 401, 403, 404, 409, 410, 418, 429, 500, 503])(
    'a heartbeat reveals no secret after status %i',
    async (code) => {
      status = code
      expectNoSecret(await outcomeOf(driver, form(server.url, disclosed)))
    },
  )

  test.each<ChannelMode>(['reset', 'hang', 'error', 'not-found'])(
    'a heartbeat reveals no secret after the fault %s',
    async (mode) => {
      server.mode = mode
      expectNoSecret(await outcomeOf(driver, form(server.url, disclosed)))
      server.mode = 'up'
    },
  )

  test('a heartbeat reveals no secret when the connection is refused', async () => {
    const closed = createServer()
    await new Promise<void>((resolve) => closed.listen(0, '127.0.0.1', resolve))
    const { port } = closed.address() as AddressInfo
    await new Promise((resolve) => closed.close(resolve))
    expectNoSecret(await outcomeOf(driver, form(`http://127.0.0.1:${port}`, disclosed)))
  })

  test('a heartbeat reveals no secret when the secret is an invalid URL or cannot be sent', async () => {
    for (const text of [
      `hunter2 is no address`,
      `file:///hunter2`,
      `http://[hunter2`,
      'http://127.0.0.1:1/hunter2\u0000\n',
    ]) {
      const outcome = await outcomeOf(
        driver,
        form(server.url, () => disclosed(text)),
      )
      expect(JSON.stringify(outcome)).not.toContain('hunter2')
      expect(outcome).toMatchObject({ ok: false })
    }
  })

  test('a heartbeat names the secret that is missing', async () => {
    const missing = () => new Secret({ env: 'NO_SUCH_VARIABLE' })
    expect(await outcomeOf(driver, form(server.url, missing))).toEqual({
      ok: false,
      code: 'secret-missing',
      sentence: 'the environment variable NO_SUCH_VARIABLE is not set',
    })
  })

  test('a heartbeat ends when it is aborted', async () => {
    server.mode = 'hang'
    const giveUp = new AbortController()
    const sender = await driver.create('outside', { timeout: 60_000, ...form(server.url, disclosed) } as never)
    const beating = sender.send(REPORT, giveUp.signal)
    giveUp.abort()
    expect(await beating).toMatchObject({ ok: false, code: 'aborted' })
    server.mode = 'up'
  })
})

test('every heartbeat setting has a description and does not collide with the common settings', () => {
  for (const driver of new Set(FORMS.map(([each]) => each))) {
    const { properties } = z.toJSONSchema(driver.schema, { io: 'input', unrepresentable: 'any' })
    for (const [key, value] of Object.entries(properties ?? {})) {
      expect(['name', 'type', 'every']).not.toContain(key)
      expect((value as { readonly description?: string }).description, `${driver.type}.${key}`).toMatch(/\S/)
    }
  }
})
