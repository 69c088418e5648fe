import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { cacheSlowRender } from '../../src/http/metrics/render-cache.ts'
import { NOON } from '../faces/clock.ts'
import { healthyViews } from '../faces/cluster-situation.ts'
import { FakeAlerting, fakeGate, HOOK_TOKEN } from '../faces/fake-alerting.ts'
import { FakeCluster } from '../faces/fake-cluster.ts'
import { FakeDaemon } from '../faces/fake-daemon.ts'
import { RawConnection } from '../faces/raw-http.ts'
import { call, startTestServer, type TestServer, until } from '../faces/serving.ts'

let served: TestServer
let alerting: FakeAlerting
beforeEach(async () => {
  alerting = new FakeAlerting()
  const daemon = new FakeDaemon()
  daemon.alerting = alerting
  served = await startTestServer(daemon, () => fakeGate())
})
afterEach(() => served.close())

const authorization = `Bearer ${HOOK_TOKEN}`
const get = (path: string) => call(served.socketPath, 'GET', `/api/v1/${path}`)
const post = (hook: string, body: string) =>
  fetch(`${served.url}/hooks/${hook}`, { method: 'POST', body, headers: { authorization } })

/**
 * Node times connections on a clock that cannot be faked, so a test checks the server's timeouts and then shortens
 * them.
 */
async function serverOfPort(): Promise<Server> {
  const { promise, resolve } = Promise.withResolvers<unknown>()
  subscribe('http.server.request.start', resolve)
  await fetch(`${served.url}/healthz`)
  unsubscribe('http.server.request.start', resolve)
  return ((await promise) as { server: Server }).server
}

/** Sends `text` and returns everything that the server sends until it closes the connection. */
async function untilClosed(text: string): Promise<string> {
  const connection = new RawConnection(served.url)
  connection.send(text)
  await connection.closed
  return connection.text
}

test('a request whose headers or body never end gets 408 and is closed', async () => {
  const server = await serverOfPort()
  expect(server).toMatchObject({ headersTimeout: 10_000, requestTimeout: 30_000, connectionsCheckingInterval: 1_000 })
  const accepted: Socket[] = []
  server.on('connection', (socket) => accepted.push(socket))
  const head = `POST /hooks/generic HTTP/1.1\r\nhost: localhost\r\nauthorization: ${authorization}\r\n`
  const answers = [untilClosed(head), untilClosed(`${head}content-length: 9\r\n\r\n{`)]
  await until(() => accepted.filter(({ bytesRead }) => bytesRead > 0).length === answers.length)
  Object.assign(server, { headersTimeout: 1, requestTimeout: 3 })
  for (const answer of answers) expect(await answer).toMatch(/^HTTP\/1\.1 408 .*Timed out/s)
})

test('a connection that stays idle after its response is closed', async () => {
  const server = await serverOfPort()
  expect(server.keepAliveTimeout).toBe(10_000)
  Object.assign(server, { keepAliveTimeout: 1, keepAliveTimeoutBuffer: 0 })
  const answer = await untilClosed('GET /healthz HTTP/1.1\r\nhost: localhost\r\n\r\n')
  expect(answer).toMatch(/^HTTP\/1\.1 200 .*connection: keep-alive/is)
  expect(answer).not.toContain('HTTP/1.1 408')
})

test.each(['events', 'alerts', 'deliveries'])('a request for 1,001 %s gets 400 with the limit', async (what) => {
  expect(await get(`${what}?limit=1000`)).toMatchObject({ status: 200 })
  const error = { sentence: expect.stringMatching(/limit.*1,?000/) }
  expect(await get(`${what}?limit=1001`)).toMatchObject({ status: 400, body: { error } })
})

test('the 17th concurrent history query gets 503, and succeeds once the others have finished', async () => {
  const cluster = new FakeCluster(healthyViews())
  served.daemon.watched = [cluster]
  const proxmox = Promise.withResolvers<{ ok: true; value: [] }>()
  cluster.past = () => proxmox.promise
  const queries = [0.5, 12, 100].flatMap((hours) => {
    const from = new Date(NOON.wallMs - hours * 3_600_000).toISOString()
    return ['pve1', 'pve2', 'pve3'].flatMap((node) =>
      ['AVERAGE', 'MAX'].map((cf) => `history?metric=cpu&target=${node}&cf=${cf}&from=${from}`),
    )
  })
  const waiting = queries.slice(0, 16).map(get)
  await expect.poll(() => cluster.asked).toHaveLength(16)
  const error = { sentence: expect.stringContaining('history queries are running (the limit is 16)') }
  expect(await get(queries[16] ?? '')).toMatchObject({ status: 503, body: { error } })
  proxmox.resolve({ ok: true, value: [] })
  await Promise.all(waiting)
  expect(await get(queries[16] ?? '')).toMatchObject({ status: 200 })
})

test('a cached scrape is never served after 5 s, however long it took', async () => {
  let nowMs = 0
  const make = async () => {
    nowMs += 10_000
    return `made at ${nowMs}`
  }
  const scrape = cacheSlowRender(make, () => nowMs)
  const first = await scrape()
  nowMs += 4_999
  expect(await scrape()).toBe(first)
  nowMs += 1
  expect(await scrape()).not.toBe(first)
})

test('a body nested 33 deep gets 400, and its text becomes an alert', async () => {
  const nested = (depth: number) => `{"title":"Disk full","a":${'['.repeat(depth - 1)}${']'.repeat(depth - 1)}}`
  expect((await post('generic', nested(33))).status).toBe(400)
  expect(alerting.alerts.map(({ annotations }) => annotations.description).join()).toContain('Disk full')
  expect((await post('generic', nested(32))).status).toBe(200)
})

test('only 32 of 40 annotations are kept, with a note', async () => {
  const annotations = Object.fromEntries(Array.from({ length: 40 }, (_, index) => [`a${index}`, 'x']))
  await post('alertmanager', JSON.stringify({ alerts: [{ labels: { alertname: 'X' }, annotations }] }))
  const { watchdog_cut: note, ...kept } = alerting.alerts[0]?.annotations ?? {}
  expect(Object.keys(kept)).toHaveLength(32)
  expect(note).toBe('annotations dropped: 8 (the limit is 32)')
})

test('unknown fields that are too long are replaced by a note, and the alert is kept', async () => {
  await post('alertmanager', JSON.stringify({ alerts: [{ labels: { alertname: 'X' }, dump: 'x'.repeat(16_384) }] }))
  expect(alerting.alerts).toMatchObject([{ labels: { alertname: 'X' } }])
  const kept = JSON.stringify(alerting.alerts[0]?.extra)
  expect(kept).toMatch(/"watchdog_cut":"[^"]*dropped: the limit is 16,384 characters"/)
  expect(kept).not.toContain('dump')
})
