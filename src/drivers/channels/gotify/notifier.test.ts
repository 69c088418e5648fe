import * as fc from 'fast-check'
import { afterEach, describe, expect, it } from 'vitest'
import { expectFailure, FAULTS, neverAborted } from '../../../../test/support/drivers/channels/faults.ts'
import { hostileMessage, missingAlertIndexes } from '../../../../test/support/drivers/channels/hostile-message.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { GotifyEmulator, type GotifyOptions } from '../../../../test/support/emulators/channels/gotify.ts'
import { InMemorySecret, Secret } from '../../../config/secret.ts'
import { ChannelServer } from '../../../lab/servers/channels/channel-server.ts'
import type { SendRequest } from '../../../ports/notifier.ts'
import type { GotifySettings } from './driver.ts'
import { gotifyDriver } from './driver.ts'

const TOKEN = 'AzyoeNS.D4iJLVa'
const open: ChannelServer[] = []
afterEach(async () => {
  for (const server of open.splice(0)) await server.stop()
})

async function lab(options: GotifyOptions = {}, own: Partial<GotifySettings> = {}) {
  const manners = new GotifyEmulator({ appToken: TOKEN, ...options })
  const server = await ChannelServer.open(manners)
  open.push(server)
  const settings = {
    server: `${server.url}${options.path ?? ''}`,
    token: new InMemorySecret(TOKEN),
    timeout: 5_000,
    ...own,
  }
  const notifier = await gotifyDriver.create('gotify', settings)
  return { manners, server, notifier, send: (request: SendRequest) => notifier.send(request, neverAborted) }
}

const rich = (message = sampleMessage()): SendRequest => ({ message, isPlainText: false })
const many = sampleMessage({
  alerts: Array.from({ length: 120 }, (_, index) =>
    sampleAlert({ summary: `alert ${index}.`, description: 'x'.repeat(4000) }),
  ),
})

describe('a message', () => {
  it('tapping a Gotify message opens the card of its alert', async () => {
    const { manners, send } = await lab()
    const pageUrl = 'https://dog.example.org/#/alerts/7'
    await send(rich(sampleMessage({ alerts: [sampleAlert({ pageUrl, link: 'https://pve3.example.org/' })] })))
    expect(manners.messages).toMatchObject([{ extras: { 'client::notification': { click: { url: pageUrl } } } }])
  })

  it('a Gotify message arrives as plain text with a priority and a link', async () => {
    const { manners, send } = await lab()
    const alerts = [sampleAlert({ link: 'https://pve3.example.org:8006/' })]
    expect(await send(rich(sampleMessage({ alerts })))).toEqual({ ok: true, ref: '1' })
    expect(manners.messages).toMatchObject([
      {
        title: '🔥 CRITICAL pve3 is down',
        priority: 8,
        extras: {
          'client::display': { contentType: 'text/plain' },
          'client::notification': { click: { url: 'https://pve3.example.org:8006/' } },
        },
      },
    ])
  })

  it.each([
    ['emergency', 'firing', 'alerts', 10],
    ['critical', 'firing', 'alerts', 8],
    ['warning', 'firing', 'alerts', 5],
    ['info', 'notice', 'alerts', 2],
    ['emergency', 'resolved', 'alerts', 4],
  ] as const)(
    'a Gotify message with severity %s, status %s and kind %s has priority %i',
    async (severity, status, kind, priority) => {
      const { manners, send } = await lab()
      await send(rich(sampleMessage({ severity, status, kind })))
      expect(manners.messages[0]?.priority).toBe(priority)
    },
  )

  it.each(['firing', 'resolved'] as const)('a silent Gotify message that is %s has a low priority', async (status) => {
    const { manners, send } = await lab()
    await send(rich(sampleMessage({ severity: 'warning', status, isSilent: true })))
    expect(manners.messages[0]?.priority).toBe(2)
  })

  it('a Gotify message shows markup literally and links only to web pages', async () => {
    const { manners, send } = await lab()
    const evil = '<img src=x> ![x](http://evil/) \r\nX-Gotify-Key: y'
    const alerts = [sampleAlert({ description: evil, link: 'javascript:alert(1)', runbookUrl: 'file:///etc/passwd' })]
    await send(rich(sampleMessage({ alerts })))
    expect(manners.messages[0]?.message).toContain('<img src=x> ![x](http://evil/)  X-Gotify-Key: y\n')
    expect(manners.messages[0]?.extras).toEqual({ 'client::display': { contentType: 'text/plain' } })
  })

  it('the plain Gotify form has no extras', async () => {
    const { manners, send } = await lab()
    await send({ message: sampleMessage(), isPlainText: true })
    expect(manners.messages[0]).not.toHaveProperty('extras')
  })

  it('a message reaches a Gotify server with a base path', async () => {
    const { send } = await lab({ path: '/push/gotify' })
    expect(await send(rich())).toMatchObject({ ok: true })
  })

  it("both Gotify forms respect the server's limits and lose no alert", async () => {
    const { manners, send } = await lab()
    await fc.assert(
      fc.property(hostileMessage, fc.boolean(), async (message, isPlainText) => {
        manners.messages.length = 0
        expect(await send({ message, isPlainText })).toMatchObject({ ok: true })
        expect(
          missingAlertIndexes(
            manners.messages.map(({ message }) => message),
            message,
          ),
        ).toEqual([])
      }),
      { numRuns: 60 },
    )
  })
})

describe('a message of several posts', () => {
  it('only the first Gotify post is audible, and delivery resumes after a fault', async () => {
    const { manners, server, send } = await lab()
    const stop = server.watch(() => {
      server.mode = 'error'
      server.modeRequestsRemaining = 1
      stop()
    })
    const outcome = expectFailure(await send(rich(many)))
    expect(outcome).toMatchObject({ code: 'server-error', retryAdvice: 'later' })
    expect(manners.messages).toHaveLength(1)
    expect(await send({ ...rich(many), progress: outcome.progress ?? '' })).toMatchObject({ ok: true })
    expect(manners.messages.map(({ priority }) => priority)).toEqual([8, ...manners.messages.slice(1).map(() => 2)])
    const sent = manners.messages.flatMap(({ message }) => message.match(/alert \d+\./g) ?? [])
    expect(sent).toEqual(many.alerts.map(({ summary }) => summary))
  })
})

describe('server failures', () => {
  it.each(FAULTS)('the Gotify fault $mode is classified', async ({ mode, code, retryAdvice, mayHaveArrived }) => {
    const { server, manners, send } = await lab({}, { timeout: mode === 'hang' ? 200 : 20_000 })
    server.mode = mode
    const outcome = expectFailure(await send(rich()))
    expect(outcome).toMatchObject({ code, retryAdvice, mayHaveArrived })
    expect(outcome.retryAfterMs).toBe(mode === 'ratelimit' ? 2000 : undefined)
    expect(JSON.stringify(outcome)).not.toContain(TOKEN)
    expect(manners.messages).toHaveLength(mode === 'lost' ? 1 : 0)
  })

  it('a slow Gotify response is awaited', async () => {
    const { server, send } = await lab()
    server.mode = 'slow'
    server.responseDelayMs = 50
    expect(await send(rich())).toMatchObject({ ok: true })
  })

  it('a client token or an unknown token is rejected', async () => {
    for (const token of ['client', 'nobody']) {
      const { send } = await lab({ clientToken: 'client' }, { token: new InMemorySecret(token) })
      const outcome = expectFailure(await send(rich()))
      expect(outcome).toMatchObject({ code: 'credentials-refused', retryAdvice: 'never' })
      expect(outcome.sentence).toMatch(/to access this api$/)
    }
  })

  it('nothing is sent to Gotify while the token is unreadable', async () => {
    const { send, server } = await lab({}, { token: new Secret({ file: '/nowhere/token' }) })
    expect(await send(rich())).toMatchObject({ code: 'secret-missing', retryAdvice: 'later' })
    expect(server.requests).toEqual([])
  })
})

describe('reading back', () => {
  it('Gotify readBack is available only with a client token', async () => {
    const { notifier } = await lab()
    expect(notifier.readBack).toBeUndefined()
  })

  it('Gotify readBack finds only messages that exist', async () => {
    const { manners, send, notifier } = await lab(
      { clientToken: 'client' },
      { clientToken: new InMemorySecret('client') },
    )
    for (let count = 0; count < 3; count += 1) await send(rich())
    expect(await notifier.readBack?.('2', neverAborted)).toEqual({ ok: true, found: true })
    manners.messages.splice(1, 1)
    expect(await notifier.readBack?.('2', neverAborted)).toEqual({ ok: true, found: false })
    expect(await notifier.readBack?.('what?', neverAborted)).toMatchObject({ ok: false })
  })

  it('Gotify readBack explains its failures', async () => {
    const { server, notifier } = await lab({ clientToken: 'client' }, { clientToken: new InMemorySecret('s3cret') })
    const answer = await notifier.readBack?.('1', neverAborted)
    expect(answer).toMatchObject({ ok: false, sentence: expect.stringContaining('401') })
    server.mode = 'garbage'
    expect(await notifier.readBack?.('1', neverAborted)).toEqual({
      ok: false,
      sentence: 'the response is not a list of messages',
    })
    server.mode = 'reset'
    expect(JSON.stringify(await notifier.readBack?.('1', neverAborted))).not.toContain('s3cret')
  })
})
