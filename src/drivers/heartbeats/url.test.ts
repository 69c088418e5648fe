import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { InMemorySecret } from '../../config/secret.ts'
import type { HeartbeatReport } from '../../ports/heartbeat.ts'
import { schema, urlDriver } from './url.ts'

const never = new AbortController().signal
const HEALTHY: HeartbeatReport = { isHealthy: true, reasons: [], sender: 'pve-watch' }
const UNHEALTHY: HeartbeatReport = { ...HEALTHY, isHealthy: false, reasons: ['The outbox is stuck.'] }

let server: Server
let got: { readonly line: string; readonly body: string; readonly authorization: string | undefined }[]
let answer: { status: number; headers?: Record<string, string> }
beforeEach(async () => {
  got = []
  answer = { status: 204 }
  server = createServer((incoming, outgoing) => {
    void textOf(incoming).then((body) => {
      got.push({ line: `${incoming.method} ${incoming.url}`, body, authorization: incoming.headers.authorization })
      outgoing.writeHead(answer.status, answer.headers).end()
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
})
afterEach(() => server.close())

async function textOf(incoming: IncomingMessage): Promise<string> {
  let text = ''
  for await (const chunk of incoming) text += chunk
  return text
}

const at = (path: string) => new InMemorySecret(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`)
function call(more: Record<string, unknown> = {}, settings: Record<string, unknown> = {}) {
  return urlDriver.create('any', {
    ...schema.parse({ url: { env: 'UNUSED' }, ...settings }),
    url: at('/beat?key=1'),
    ...more,
  })
}

test('the heartbeat URL is requested only while the watchdog is healthy', async () => {
  expect(await (await call()).send(HEALTHY, never)).toEqual({ ok: true })
  expect(await (await call()).send(UNHEALTHY, never)).toEqual({ ok: true, skipped: true })
  expect(got).toEqual([{ line: 'GET /beat?key=1', body: '', authorization: undefined }])
})

test('failUrl is requested while the watchdog is unhealthy', async () => {
  expect(await (await call({ failUrl: at('/fail') })).send(UNHEALTHY, never)).toEqual({ ok: true })
  expect(got.map(({ line }) => line)).toEqual(['GET /fail'])
})

test('a URL heartbeat sends a body and a token if configured', async () => {
  const settings = { method: 'POST' }
  const more = { token: new InMemorySecret('hunter2'), failUrl: at('/fail') }
  await (await call(more, settings)).send(HEALTHY, never)
  await (await call(more, settings)).send(UNHEALTHY, never)
  await (await call({}, { method: 'HEAD' })).send(HEALTHY, never)
  expect(got).toEqual([
    { line: 'POST /beat?key=1', body: 'pve-watch: healthy', authorization: 'Bearer hunter2' },
    { line: 'POST /fail', body: 'pve-watch: not healthy\n- The outbox is stuck.', authorization: 'Bearer hunter2' },
    { line: 'HEAD /beat?key=1', body: '', authorization: undefined },
  ])
})

test.each([
  [301, 'rejected', 'the server returned HTTP 301; redirects are not followed, so configure the final URL'],
  [401, 'credentials-refused', 'the server returned HTTP 401: access was denied'],
  [404, 'not-found', 'the server returned HTTP 404: the URL was not found'],
  [418, 'rejected', 'the server returned HTTP 418'],
  [429, 'rate-limited', 'the server returned HTTP 429: too many requests'],
  [503, 'server-error', 'the server returned HTTP 503'],
])('a URL heartbeat fails on status %i', async (status, code, sentence) => {
  answer = { status, headers: { location: '/elsewhere', 'retry-after': '7' } }
  const waits = status === 429 || status === 503 ? { retryAfterMs: 7_000 } : {}
  expect(await (await call()).send(HEALTHY, never)).toEqual({ ok: false, code, sentence, ...waits })
  expect(got).toHaveLength(1)
})
