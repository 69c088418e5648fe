import { createHmac } from 'node:crypto'
import { readFileSync } from 'node:fs'
import * as fc from 'fast-check'
import { afterEach, describe, expect, it } from 'vitest'
import { expectFailure, FAULTS, neverAborted } from '../../../../test/support/drivers/channels/faults.ts'
import { hostileMessage } from '../../../../test/support/drivers/channels/hostile-message.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { WebhookEmulator, type WebhookOptions } from '../../../../test/support/emulators/channels/webhook.ts'
import { InMemorySecret, Secret } from '../../../config/secret.ts'
import { ChannelServer } from '../../../lab/servers/channels/channel-server.ts'
import type { Message, SendRequest } from '../../../ports/notifier.ts'
import type { WebhookSettings } from './driver.ts'
import { webhookDriver } from './driver.ts'

const open: ChannelServer[] = []
afterEach(async () => {
  for (const server of open.splice(0)) await server.stop()
})

async function lab(options: WebhookOptions = {}, own: (url: string) => Partial<WebhookSettings> = () => ({})) {
  const manners = new WebhookEmulator(options)
  const server = await ChannelServer.open(manners)
  open.push(server)
  const settings: WebhookSettings = { url: `${server.url}/hook`, headers: {}, timeout: 5_000, ...own(server.url) }
  const notifier = await webhookDriver.create('hook', settings)
  return { manners, server, notifier, send: (request: SendRequest) => notifier.send(request, neverAborted) }
}

/** Creates a notifier from a short URL in which `generic://` replaces the server's `http://`. */
async function byShortUrl(query: string, options: WebhookOptions = {}) {
  const { server, manners } = await lab(options)
  const made = webhookDriver.fromUrl(new URL(`${server.url.replace('http:', 'generic+http:')}/hook?${query}`))
  if (!made.ok) throw new Error(made.sentence)
  const notifier = await webhookDriver.create('hook', made.settings)
  return { server, manners, send: (request: SendRequest) => notifier.send(request, neverAborted) }
}

const rich = (message: Message = sampleMessage()): SendRequest => ({ message, isPlainText: false })

describe('a short URL', () => {
  it('the headers and extra fields of a short URL are sent with the standard payload', async () => {
    const { server, manners, send } = await byShortUrl('a=b&@Authorization=Bearer+s3cret-token&$room=s3cret-room', {
      token: 's3cret-token',
    })
    expect(await send(rich())).toEqual({ ok: true })
    expect([...(server.requests[0]?.query ?? [])]).toEqual([['a', 'b']])
    expect([...manners.deliveries.values()]).toMatchObject([{ payload: { version: '1', room: 's3cret-room' } }])
  })

  it("with a template, only the template's fields are sent", async () => {
    const { server, send } = await byShortUrl('template=json&messagekey=text&$room=ops&method=PUT')
    await send(rich())
    const { method, text = '' } = server.requests[0] ?? {}
    expect(method).toBe('PUT')
    expect(JSON.parse(text)).toEqual({
      title: '🔥 CRITICAL pve3 is down',
      text: expect.stringMatching(/^🔥 CRITICAL pve3 is down\nfired /),
      room: 'ops',
    })
  })

  it('the secrets of a short URL appear in no error message', async () => {
    const { send } = await byShortUrl('@Authorization=Bearer+s3cret-token&$room=s3cret-room', { token: 'other' })
    const outcome = await send(rich())
    expect(outcome).toMatchObject({ ok: false, code: 'credentials-refused' })
    expect(JSON.stringify(outcome)).not.toContain('s3cret')
  })
})

describe('a message', () => {
  it('a webhook message arrives in the version 1 format', async () => {
    const { manners, server, send } = await lab()
    const message = sampleMessage({
      late: 'delivered 3 h late: the channel did not answer',
      status: 'resolved',
      alerts: [
        sampleAlert({
          event: 'resolved',
          status: 'resolved',
          endsMs: Date.UTC(2026, 2, 1, 2, 25),
          link: 'https://pve3.example.org:8006/',
          acknowledgedBy: 'ada',
          folded: 4,
        }),
      ],
    })
    expect(await send(rich(message))).toEqual({ ok: true })
    const golden = readFileSync(new URL('payload.golden.json', import.meta.url), 'utf8')
    // The order of the fields is checked too, so that it stays stable for human readers.
    expect(JSON.stringify(JSON.parse(server.requests[0]?.text ?? ''), null, 2)).toBe(
      JSON.stringify(JSON.parse(golden), null, 2),
    )
    expect(manners.deliveries.get('n42-mail')?.receivedCount).toBe(1)
  })

  it('a webhook message has a delivery key that lets the receiver deduplicate', async () => {
    const { manners, server, send } = await lab()
    server.mode = 'lost'
    server.modeRequestsRemaining = 1
    expect(await send(rich())).toMatchObject({ ok: false, mayHaveArrived: true })
    expect(await send(rich())).toEqual({ ok: true })
    expect([...manners.deliveries.values()]).toMatchObject([{ key: 'n42-mail', receivedCount: 2 }])
  })

  it('a webhook message is shortened if the receiver rejects its size', async () => {
    const { send, manners } = await lab({ maxBodyBytes: 2000 })
    const message = sampleMessage({ alerts: [sampleAlert({ description: 'x'.repeat(5000) })] })
    expect(await send(rich(message))).toMatchObject({ code: 'too-large', retryAdvice: 'plain' })
    const short = await lab({ maxBodyBytes: 3500 })
    expect(await short.send({ message, isPlainText: true })).toEqual({ ok: true })
    expect(short.manners.deliveries.get('n42-mail')?.payload).toMatchObject({
      alerts: [{ timeline: [], annotations: {} }],
    })
    expect(manners.deliveries.size).toBe(0)
    expect(await send({ message: sampleMessage({ title: 'x'.repeat(5000) }), isPlainText: true })).toEqual({ ok: true })
  })

  it('arbitrary text arrives at the webhook unchanged', async () => {
    const { manners, server, send } = await lab({ maxBodyBytes: 4_000_000, signingSecret: 'k' }, () => ({
      signingSecret: new InMemorySecret('k'),
    }))
    await fc.assert(
      fc.property(hostileMessage, fc.boolean(), async (message, isPlainText) => {
        manners.deliveries.clear()
        expect(await send({ message, isPlainText })).toEqual({ ok: true })
        const alerts = manners.deliveries.get(message.key)?.payload.alerts as { summary: string }[]
        const begins = (summary: string) => summary.toWellFormed().slice(0, 200)
        expect(alerts.map(({ summary }) => begins(summary))).toEqual(
          message.alerts.map(({ summary }) => begins(summary)),
        )
        expect(server.requests.at(-1)?.text).not.toMatch(/\\ud[89a-f]/i)
      }),
      { numRuns: 60 },
    )
  })
})

describe('authentication', () => {
  it('the signature covers the body that the receiver gets', async () => {
    const { server, send } = await lab({}, () => ({ signingSecret: new InMemorySecret('s3cret') }))
    const before = Math.floor(Date.now() / 1000)
    await send(rich(sampleMessage({ title: 'über 🔥' })))
    const [request] = server.requests
    const [, seconds = '', hex] = /^t=(\d+),v1=([0-9a-f]+)$/.exec(request?.headers['x-watchdog-signature'] ?? '') ?? []
    expect(hex).toBe(createHmac('sha256', 's3cret').update(`${seconds}.${request?.text}`).digest('hex'))
    expect(Number(seconds)).toBeGreaterThanOrEqual(before)
  })

  it.each([
    ['other', 0, false],
    ['s3cret', 600_000, false],
    ['s3cret', -600_000, false],
    ['s3cret', 100_000, true],
  ])('a signature with %s and a clock offset of %i ms is accepted: %s', async (secret, offMs, ok) => {
    const { send } = await lab({ signingSecret: 's3cret', now: () => Date.now() + offMs }, () => ({
      signingSecret: new InMemorySecret(secret),
    }))
    const outcome = await send(rich())
    expect(outcome.ok).toBe(ok)
    if (!outcome.ok) expect(outcome).toMatchObject({ code: 'credentials-refused', retryAdvice: 'never' })
  })

  it('the configured token and headers are sent', async () => {
    const { server, send } = await lab({ token: 't0ken-one' }, () => ({
      token: new InMemorySecret('t0ken-one'),
      headers: { 'X-Tenant': 'home', 'X-Key': new InMemorySecret('s3cret-key') },
    }))
    expect(await send(rich())).toEqual({ ok: true })
    expect(server.requests[0]?.headers).toMatchObject({
      authorization: 'Bearer t0ken-one',
      'x-tenant': 'home',
      'x-key': 's3cret-key',
      'content-type': 'application/json',
    })
  })

  it('credentials in the URL are sent as basic authentication', async () => {
    const { server, send } = await lab({}, (url) => ({
      url: new InMemorySecret(`${url.replace('//', '//ada:l0vel%40ce@')}/hook`),
    }))
    expect(await send(rich())).toEqual({ ok: true })
    expect(server.requests[0]?.headers.authorization).toBe(`Basic ${Buffer.from('ada:l0vel@ce').toString('base64')}`)
  })
})

describe('receiver failures', () => {
  // Any 2xx response is a success, regardless of its body.
  it.each(FAULTS.filter(({ mode }) => mode !== 'garbage'))(
    'the webhook fault $mode is classified',
    async ({ mode, code, retryAdvice, mayHaveArrived }) => {
      const { server, send } = await lab({}, (url) => ({
        url: new InMemorySecret(`${url}/hook?key=s3cret-key`),
        timeout: mode === 'hang' ? 200 : 20_000,
      }))
      server.mode = mode
      const outcome = expectFailure(await send(rich()))
      expect(outcome).toMatchObject({ code, retryAdvice, mayHaveArrived })
      expect(outcome.retryAfterMs).toBe(mode === 'ratelimit' ? 3000 : undefined)
      expect(JSON.stringify(outcome)).not.toMatch(/s3cret|127\.0/)
    },
  )

  it('a slow webhook response is awaited', async () => {
    const { server, send } = await lab()
    server.mode = 'slow'
    server.responseDelayMs = 50
    expect(await send(rich())).toEqual({ ok: true })
  })

  it('secrets that the receiver echoes are redacted', async () => {
    const wrongToken = await lab({ token: 'other' }, () => ({ token: new InMemorySecret('t0ken-one') }))
    expect(await wrongToken.send(rich())).toMatchObject({
      sentence: 'the server returned HTTP 401: wrong token: Bearer ***',
    })
    const wrongPath = await lab({}, (url) => ({ url: new InMemorySecret(`${url}/hooks/s3cret%20key?a=b`) }))
    expect(await wrongPath.send(rich())).toMatchObject({
      code: 'not-found',
      sentence: 'the server returned HTTP 404: Cannot POST /hooks/***',
    })
  })

  it('a redirect from the webhook is not followed', async () => {
    const target = await lab()
    const reply = () => ({ status: 307, headers: { location: `${target.server.url}/hook` }, body: '' })
    const server = await ChannelServer.open({ name: 'redirect', reply, rateLimitReply: reply })
    open.push(server)
    const notifier = await webhookDriver.create('hook', { url: server.url, headers: {}, timeout: 5_000 })
    expect(await notifier.send(rich(), neverAborted)).toMatchObject({ code: 'rejected', retryAdvice: 'never' })
    expect(target.server.requests).toEqual([])
  })

  it('nothing is sent to the webhook while a secret is unreadable', async () => {
    const { send, server } = await lab({}, () => ({ headers: { 'x-key': new Secret({ env: 'NO_SUCH_HOOK_KEY' }) } }))
    expect(await send(rich())).toMatchObject({ code: 'secret-missing', retryAdvice: 'later' })
    expect(server.requests).toEqual([])
  })

  it('nothing is sent if a secret is not a valid header value', async () => {
    const { send, server } = await lab({}, () => ({ token: new InMemorySecret('s3cret\r\nX-Evil: 1') }))
    const outcome = expectFailure(await send(rich()))
    expect(outcome).toMatchObject({ code: 'unreachable', mayHaveArrived: false })
    expect(JSON.stringify(outcome)).not.toContain('s3cret')
    expect(server.requests).toEqual([])
  })
})
