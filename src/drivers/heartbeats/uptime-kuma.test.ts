import { afterEach, beforeEach, expect, test } from 'vitest'
import { type LabPush, UptimeKumaEmulator } from '../../../test/support/emulators/heartbeats/uptime-kuma.ts'
import { InMemorySecret } from '../../config/secret.ts'
import { ChannelServer } from '../../lab/servers/channels/channel-server.ts'
import type { HeartbeatReport } from '../../ports/heartbeat.ts'
import { schema, uptimeKumaDriver } from './uptime-kuma.ts'

const never = new AbortController().signal
const HEALTHY: HeartbeatReport = { isHealthy: true, reasons: [], sender: 'pve-watch' }

let server: ChannelServer
let manners: UptimeKumaEmulator
let pushes: LabPush[]
beforeEach(async () => {
  pushes = []
  manners = new UptimeKumaEmulator()
  manners.monitors.set('tOkEn', { active: true, pushes })
  server = await ChannelServer.open(manners)
})
afterEach(() => server.stop())

const kuma = (path = '/api/push/tOkEn?status=up&msg=OK&ping=') =>
  uptimeKumaDriver.create('kuma', {
    ...schema.parse({ url: { env: 'UNUSED' }, timeout: '5s' }),
    url: new InMemorySecret(`${server.url}${path}`),
  })

test('Uptime Kuma receives the status, the message and the duration of the previous request', async () => {
  const outside = await kuma()
  expect(await outside.send(HEALTHY, never)).toEqual({ ok: true })
  const report = { ...HEALTHY, isHealthy: false, reasons: ['The outbox is stuck & more.', 'No\ndrill.'] }
  expect(await outside.send(report, never)).toEqual({ ok: true })
  expect(pushes).toEqual([
    { up: true, msg: 'pve-watch: healthy', ping: undefined },
    { up: false, msg: 'pve-watch: The outbox is stuck & more. No drill.', ping: expect.any(Number) },
  ])
})

test('the Uptime Kuma message is truncated to fit in a URL', async () => {
  const reasons = Array.from({ length: 5_000 }, () => 'ünï 💥')
  expect(await (await kuma()).send({ ...HEALTHY, isHealthy: false, reasons }, never)).toEqual({ ok: true })
  expect(Buffer.byteLength(pushes[0]?.msg ?? '')).toBeLessThanOrEqual(1_000)
  expect(pushes[0]?.msg.endsWith('…')).toBe(true)
})

test.each([404, 500, 200])('a paused or unknown monitor is reported as not found (status %i)', async (status) => {
  manners.errorStatus = status
  const sentence = `Uptime Kuma has no active Push monitor with this URL (${status}): check whether it is paused or deleted`
  expect(await (await kuma('/api/push/other')).send(HEALTHY, never)).toEqual({ ok: false, code: 'not-found', sentence })
  manners.monitors.set('tOkEn', { active: false, pushes })
  expect(await (await kuma()).send(HEALTHY, never)).toEqual({ ok: false, code: 'not-found', sentence })
})

test.each([404, 500])('an error of Uptime Kuma’s database does not blame the monitor (status %i)', async (status) => {
  Object.assign(manners, { errorStatus: status, isDatabaseBusy: true })
  const sentence = `Uptime Kuma could not record the heartbeat (${status}): check its database and its log`
  expect(await (await kuma()).send(HEALTHY, never)).toEqual({ ok: false, code: 'server-error', sentence })
})

test('a 404 that is not from Uptime Kuma blames the URL, and not the monitor', async () => {
  const sentence = 'the server returned HTTP 404: the URL was not found'
  expect(await (await kuma('/other')).send(HEALTHY, never)).toEqual({ ok: false, code: 'not-found', sentence })
})

test('a response that is not from Uptime Kuma is a failure', async () => {
  server.mode = 'garbage'
  expect(await (await kuma()).send(HEALTHY, never)).toMatchObject({ code: 'malformed-answer' })
  server.mode = 'error'
  expect(await (await kuma()).send(HEALTHY, never)).toMatchObject({ code: 'server-error' })
  server.mode = 'ratelimit'
  expect(await (await kuma()).send(HEALTHY, never)).toMatchObject({ code: 'rate-limited' })
})

test('an Uptime Kuma response with ok: false is a failure', async () => {
  const refusing = { status: 200, body: '{"ok":false,"msg":"database is locked"}' }
  await server.stop()
  server = await ChannelServer.open({ name: 'kuma', reply: () => refusing, rateLimitReply: () => refusing })
  expect(await (await kuma()).send(HEALTHY, never)).toEqual({
    ok: false,
    code: 'rejected',
    sentence: 'Uptime Kuma rejected the heartbeat (ok: false)',
  })
})

test('the Uptime Kuma URL must be given as a secret', () => {
  expect(schema.safeParse({ url: 'https://kuma/api/push/x' }).success).toBe(false)
  expect(schema.safeParse({}).success).toBe(false)
})
