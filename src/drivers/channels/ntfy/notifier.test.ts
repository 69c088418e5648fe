import { X509Certificate } from 'node:crypto'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import * as fc from 'fast-check'
import { afterEach, describe, expect, it } from 'vitest'
import { selfSigned } from '../../../../test/sockets/certificate.ts'
import { expectFailure, FAULTS, neverAborted } from '../../../../test/support/drivers/channels/faults.ts'
import { hostileMessage, missingAlertIndexes } from '../../../../test/support/drivers/channels/hostile-message.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { InMemorySecret, Secret } from '../../../config/secret.ts'
import { ChannelServer } from '../../../lab/servers/channels/channel-server.ts'
import { NtfyEmulator, type NtfyOptions } from '../../../lab/servers/channels/ntfy.ts'
import type { SendRequest } from '../../../ports/notifier.ts'
import type { NtfySettings } from './driver.ts'
import { ntfyDriver } from './driver.ts'

const TOPIC = 'watchdog-s3cretT0pic'
const open: ChannelServer[] = []
const secure: Server[] = []
afterEach(async () => {
  for (const server of secure.splice(0)) {
    server.closeAllConnections()
    server.close()
  }
  for (const server of open.splice(0)) await server.stop()
})

async function lab(options: NtfyOptions = {}, own: Partial<NtfySettings> = {}) {
  const manners = new NtfyEmulator({ burst: Number.POSITIVE_INFINITY, ...options })
  const server = await ChannelServer.open(manners)
  open.push(server)
  const settings = { server: server.url, topic: new InMemorySecret(TOPIC), timeout: 5_000, ...own }
  const notifier = await ntfyDriver.create('phone', settings)
  return { manners, server, notifier, send: (request: SendRequest) => notifier.send(request, neverAborted) }
}

async function listening(server: Server): Promise<string> {
  secure.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`
}

const plainOrNot = (message = sampleMessage(), isPlainText = false): SendRequest => ({ message, isPlainText })
const many = sampleMessage({
  alerts: Array.from({ length: 60 }, (_, index) =>
    sampleAlert({ summary: `alert ${index}.`, description: 'x'.repeat(4000) }),
  ),
})

describe('outdated notifications', () => {
  const over = sampleMessage({ key: 'n43-mail', status: 'resolved' })

  it('an outdated notification is cleared after its resolution is sent, or silently on an update', async () => {
    const { manners, send } = await lab({}, { clear: true })
    for (const isSilentEdit of [false, true]) {
      const sent = await send(plainOrNot(sampleMessage({ key: `n-${isSilentEdit}` })))
      const edit = sent.ok ? (sent.ref ?? '') : ''
      await send({ ...plainOrNot(over), edit, isSilentEdit })
    }
    expect(manners.messages).toHaveLength(3)
    expect(manners.visibleMessages.map(({ title }) => title)).toEqual(['✅ RESOLVED pve3 is down'])
  })

  it('nothing is cleared by default, even if an earlier version has queued that', async () => {
    const { manners, notifier, send } = await lab()
    const sent = await send(plainOrNot())
    const edit = sent.ok ? (sent.ref ?? '') : ''
    for (const isSilentEdit of [false, true]) await send({ ...plainOrNot(over), edit, isSilentEdit })
    expect(notifier.edits).toBe(false)
    expect(manners.visibleMessages).toHaveLength(2)
  })

  it('every part of a split message is cleared', async () => {
    const { manners, notifier, send } = await lab({}, { clear: true })
    const sent = await send(plainOrNot(many))
    const edit = sent.ok ? (sent.ref ?? '') : ''
    expect(manners.visibleMessages.length).toBeGreaterThan(1)
    expect(await notifier.readBack?.(edit, neverAborted)).toEqual({ ok: true, found: true })
    await send({ ...plainOrNot(over), edit, isSilentEdit: true })
    expect(manners.visibleMessages).toEqual([])
  })

  it('notifications are not cleared during a storm, when messages need the rate limit', async () => {
    const { server, send } = await lab({}, { clear: true })
    const sent = await send(plainOrNot())
    const edit = sent.ok ? (sent.ref ?? '') : ''
    for (let time = 0; time < 30; time += 1) await send({ ...plainOrNot(over), edit, isSilentEdit: true })
    expect(server.requests.filter(({ method }) => method === 'PUT')).toHaveLength(8)
  })

  it('no reference is kept if the server cannot clear notifications', async () => {
    const { manners, send } = await lab({}, { clear: true })
    const { reply } = manners
    manners.reply = (request) => {
      const { sequence_id: _, ...old } = JSON.parse(reply.call(manners, request).body)
      return { status: 200, body: JSON.stringify(old) }
    }
    expect(await send(plainOrNot())).toEqual({ ok: true })
  })
})

describe('a message', () => {
  it('tapping an ntfy message opens the card of its alert', async () => {
    const { manners, send } = await lab()
    const pageUrl = 'https://dog.example.org/#/alerts/7'
    await send(plainOrNot(sampleMessage({ alerts: [sampleAlert({ pageUrl, link: 'https://pve3.example.org/' })] })))
    expect(manners.messages).toMatchObject([{ click: pageUrl }])
  })

  it('an ntfy message arrives with a priority, tags and links', async () => {
    const { manners, send } = await lab()
    const alerts = [sampleAlert({ link: 'https://pve3.example.org:8006/' })]
    expect(await send(plainOrNot(sampleMessage({ alerts })))).toMatchObject({ ok: true })
    expect(manners.messages).toMatchObject([
      {
        topic: TOPIC,
        title: '🔥 CRITICAL pve3 is down',
        priority: 4,
        tags: ['firing', 'severity-critical'],
        click: 'https://pve3.example.org:8006/',
        actions: [{ action: 'view', label: 'Runbook', url: 'https://example.org/runbook#host-down' }],
        sequence_id: expect.stringMatching(/^[0-9a-f]{32}$/),
      },
    ])
    expect(manners.messages[0]?.message).toContain('fired 2026-03-01 03:10')
  })

  it.each([
    ['emergency', 'firing', 'alerts', 5],
    ['critical', 'firing', 'alerts', 4],
    ['warning', 'firing', 'alerts', 3],
    ['info', 'notice', 'alerts', 2],
    ['emergency', 'resolved', 'alerts', 3],
    ['info', 'resolved', 'alerts', 2],
  ] as const)(
    'an ntfy message with severity %s, status %s and kind %s has priority %i',
    async (severity, status, kind, priority) => {
      const { manners, send } = await lab()
      await send(plainOrNot(sampleMessage({ severity, status, kind })))
      expect(manners.messages[0]?.priority).toBe(priority)
    },
  )

  it.each(['firing', 'resolved'] as const)('a silent ntfy message that is %s has a low priority', async (status) => {
    const { manners, send } = await lab()
    await send(plainOrNot(sampleMessage({ severity: 'warning', status, isSilent: true })))
    expect(manners.messages[0]?.priority).toBe(2)
  })

  it('an ntfy message has one action per runbook, up to three', async () => {
    const { manners, send } = await lab()
    const alerts = [1, 2, 2, 3, 4].map((n) =>
      sampleAlert({ runbookUrl: `https://example.org/${n}`, labels: { alertname: `Alert${n}` } }),
    )
    await send(plainOrNot(sampleMessage({ alerts })))
    expect(manners.messages[0]?.actions?.map(({ label }) => label)).toEqual([
      'Runbook Alert1',
      'Runbook Alert2',
      'Runbook Alert3',
    ])
  })

  it('an ntfy message links only to web pages', async () => {
    const { manners, send } = await lab()
    const alerts = [sampleAlert({ link: 'intent://evil', runbookUrl: 'javascript:alert(1)' })]
    await send(plainOrNot(sampleMessage({ alerts })))
    expect(manners.messages[0]?.click).toBeUndefined()
    expect(manners.messages[0]).not.toHaveProperty('actions')
    expect(manners.messages[0]?.message).toContain('Runbook: javascript:alert(1)')
  })

  it('an ntfy message shows labels literally, including encoded words', async () => {
    const { manners, send } = await lab()
    const evil = '=?UTF-8?B?aGlkZGVu?= **x**\r\nX-Priority: 5'
    await send(plainOrNot(sampleMessage({ title: evil, alerts: [sampleAlert({ description: evil })] })))
    const [{ title, message, priority } = { title: '', message: '', priority: 0 }] = manners.messages
    expect(`${title} ${message}`).not.toContain('hidden')
    expect(title).toBe('🔥 CRITICAL = ?UTF-8?B?aGlkZGVu?= **x** X-Priority: 5')
    expect(message).toContain('=?UTF-8?B?aGlkZGVu?= **x** X-Priority: 5\n')
    expect(priority).toBe(4)
  })

  it('the plain ntfy form contains only text', async () => {
    const { manners, send } = await lab()
    await send(plainOrNot(sampleMessage(), true))
    expect(Object.keys(JSON.parse(JSON.stringify(manners.messages[0]))).sort()).toEqual(
      ['event', 'id', 'message', 'priority', 'time', 'title', 'topic'].sort(),
    )
  })

  it("both ntfy forms respect the server's limits and lose no alert", async () => {
    const { manners, send } = await lab({ titleLimit: 250 })
    await fc.assert(
      fc.property(hostileMessage, fc.boolean(), async (message, isPlainText) => {
        manners.messages.length = 0
        expect(await send({ message, isPlainText })).toMatchObject({ ok: true })
        const sent = manners.messages.map(({ message }) => message)
        expect(missingAlertIndexes(sent, message)).toEqual([])
        expect(new Set(manners.messages.map(({ sequence_id, id }) => sequence_id ?? id)).size).toBe(sent.length)
      }),
      { numRuns: 60 },
    )
  })

  it('a message full of quotes still fits the JSON size limit', async () => {
    const { manners, send } = await lab({ titleLimit: 250 })
    const quoting = (times: number) => (n: number) =>
      sampleAlert({ description: '"\\'.repeat(times), runbookUrl: `https://example.org/${n}${'?'.repeat(370)}` })
    for (const alerts of [[1].map(quoting(9000)), [1, 2, 3].map(quoting(150))]) {
      expect(await send(plainOrNot(sampleMessage({ title: '"'.repeat(500), alerts })))).toMatchObject({ ok: true })
    }
    expect(manners.messages.map(({ actions }) => actions?.length)).toEqual([1, 3])
  })

  it('the plain form fits an ntfy server with a lower size limit', async () => {
    const { manners, send } = await lab({ maxMessageBytes: 1024 })
    const message = sampleMessage({ alerts: [sampleAlert({ description: 'x'.repeat(9000) })] })
    expect(await send({ message, isPlainText: false })).toMatchObject({ ok: false, retryAdvice: 'plain' })
    expect(await send({ message, isPlainText: true })).toMatchObject({ ok: true })
    expect(manners.messages).toHaveLength(1)
  })
})

describe('a ring', () => {
  const buttons = [
    { label: 'Acknowledge', key: 'a'.repeat(32) },
    { label: 'Restart', key: 'b'.repeat(32) },
  ]

  it('only the first post of a new ring has priority 5 and the buttons', async () => {
    const { manners, send } = await lab({}, { answerTopic: 'answers' })
    await send({ ...plainOrNot({ ...many, isNewRing: true }), buttons })
    expect(manners.messages.slice(0, 2).map(({ priority, actions }) => [priority, actions?.length])).toEqual([
      [5, 3],
      [2, 1],
    ])
  })

  it('ntfy buttons displace runbook links, and carry their key but no login', async () => {
    const { manners, server, send } = await lab(
      { authorization: 'Bearer tk_1' },
      { answerTopic: 'answers', token: new InMemorySecret('tk_1') },
    )
    const alerts = [1, 2, 3].map((n) => sampleAlert({ runbookUrl: `https://example.org/${n}` }))
    await send({ ...plainOrNot(sampleMessage({ alerts })), buttons })
    const url = `${server.url}/answers`
    expect(manners.messages[0]?.actions).toEqual([
      ...buttons.map(({ label, key }) => ({ action: 'http', label, url, method: 'POST', body: key })),
      expect.objectContaining({ url: 'https://example.org/1' }),
    ])
  })

  it('a ring goes out without buttons if the answer topic cannot be read', async () => {
    const { manners, send } = await lab({}, { answerTopic: new Secret({ env: 'NO_SUCH_NTFY_TOPIC' }) })
    await send({ ...plainOrNot(), buttons })
    expect(manners.messages).toMatchObject([{ actions: [{ label: 'Runbook' }] }])
    expect(manners.messages[0]?.message).toContain('buttons could not be sent')
  })

  it('the plain form of a ring keeps its buttons', async () => {
    const { manners, send } = await lab({}, { answerTopic: 'answers' })
    await send({ ...plainOrNot(sampleMessage(), true), buttons })
    expect(manners.messages).toMatchObject([{ actions: buttons.map(({ label, key }) => ({ label, body: key })) }])
    expect(manners.messages[0]?.message).not.toContain('buttons could not be sent')
  })

  it('a ring whose buttons the server rejects arrives without them, says so, and fits a lower size limit', async () => {
    const { manners, send } = await lab({ maxMessageBytes: 1024 }, { answerTopic: 'answers' })
    const { reply } = manners
    manners.reply = (request) =>
      request.text.includes('"actions"') ? { status: 400, body: '{}' } : reply.call(manners, request)
    const message = sampleMessage({ alerts: [sampleAlert({ description: 'x'.repeat(9000) })] })
    expect(await send({ message, isPlainText: false, buttons })).toMatchObject({ ok: false, retryAdvice: 'plain' })
    expect(await send({ message, isPlainText: true, buttons })).toMatchObject({ ok: true })
    expect(manners.messages).toMatchObject([{ message: expect.stringContaining('buttons could not be sent') }])
  })

  it('an error that quotes a button reveals neither its key nor the answer topic', async () => {
    const { manners, send } = await lab({}, { answerTopic: 's3cret-answers' })
    manners.reply = () => ({ status: 400, body: JSON.stringify({ error: `s3cret-answers ${buttons[0]?.key}` }) })
    expect(expectFailure(await send({ ...plainOrNot(), buttons })).sentence).not.toMatch(/s3cret|aaaa/)
  })
})

describe('a message of several posts', () => {
  it('only the first ntfy post is audible', async () => {
    const { manners, send } = await lab()
    await send(plainOrNot(many))
    expect(manners.messages.length).toBeGreaterThan(2)
    expect(manners.messages.map(({ priority }) => priority)).toEqual([4, ...manners.messages.slice(1).map(() => 2)])
  })

  it('ntfy delivery resumes after a rate limit and sends each alert once', async () => {
    let nowMs = 0
    const { manners, send } = await lab({ burst: 2, refillMs: 5000, now: () => nowMs })
    let outcome = await send(plainOrNot(many))
    const waits: (number | undefined)[] = []
    while (!outcome.ok) {
      expect(outcome).toMatchObject({ code: 'rate-limited', retryAdvice: 'later', mayHaveArrived: false })
      waits.push(outcome.retryAfterMs)
      nowMs += outcome.retryAfterMs ?? 0
      outcome = await send({ ...plainOrNot(many), progress: outcome.progress ?? '' })
    }
    expect(waits.length).toBeGreaterThan(0)
    expect(new Set(waits)).toEqual(new Set([5000]))
    const sent = manners.messages.flatMap(({ message }) => message.match(/alert \d+\./g) ?? [])
    expect(sent).toEqual(many.alerts.map(({ summary }) => summary))
  })

  it('a post that is resent after a lost response is shown once', async () => {
    const { manners, server, send } = await lab()
    server.mode = 'lost'
    server.modeRequestsRemaining = 1
    const outcome = expectFailure(await send(plainOrNot()))
    expect(outcome).toMatchObject({ mayHaveArrived: true })
    expect(await send(plainOrNot())).toMatchObject({ ok: true })
    expect(manners.visibleMessages).toHaveLength(1)
  })
})

describe('server failures', () => {
  it.each(FAULTS)('the ntfy fault $mode is classified', async ({ mode, code, retryAdvice, mayHaveArrived }) => {
    const { server, manners, send } = await lab({}, { timeout: mode === 'hang' ? 200 : 20_000 })
    server.mode = mode
    const outcome = expectFailure(await send(plainOrNot()))
    expect(outcome).toMatchObject({ code, retryAdvice, mayHaveArrived })
    expect(outcome.progress).toBeUndefined()
    expect(JSON.stringify(outcome)).not.toContain(TOPIC)
    expect(manners.messages).toHaveLength(mode === 'lost' ? 1 : 0)
  })

  it('a slow ntfy response is awaited', async () => {
    const { server, send } = await lab()
    server.mode = 'slow'
    server.responseDelayMs = 50
    expect(await send(plainOrNot())).toMatchObject({ ok: true })
  })

  it('an ntfy request ends when it is aborted', async () => {
    const { server, notifier } = await lab({}, { timeout: 60_000 })
    server.mode = 'hang'
    const abort = new AbortController()
    server.watch(() => abort.abort())
    expect(await notifier.send(plainOrNot(), abort.signal)).toMatchObject({ code: 'aborted', retryAdvice: 'later' })
  })

  it('an ntfy server whose certificate does not match the pin is rejected', async () => {
    const { cert, key } = selfSigned('ntfy')
    const reply = '{"id":"m00000000000","time":1}'
    const tls = await listening(createServer({ cert, key }, (_, outgoing) => outgoing.end(reply)))
    const fingerprint = new X509Certificate(cert).fingerprint256
    const pinned = (await lab({}, { server: tls, tls: { fingerprint } })).send
    expect(await pinned(plainOrNot())).toEqual({ ok: true })
    const unknown = (await lab({}, { server: tls })).send
    expect(await unknown(plainOrNot())).toMatchObject({ code: 'tls', retryAdvice: 'later', mayHaveArrived: false })
  })

  it('a rejected topic is reported without revealing it', async () => {
    const { send } = await lab({}, { topic: 'no such topic!' })
    expect(await send(plainOrNot(sampleMessage(), true))).toMatchObject({ code: 'rejected', retryAdvice: 'never' })
  })
})

describe('credentials', () => {
  const token = 'tk_AgQdq7mVBoFD37zQVN29RhuMzNIz2'
  const bearer = `Bearer ${token}`
  const basic = `Basic ${Buffer.from('phil:my:pass').toString('base64')}`

  it.each([
    ['a token', bearer, { token: new InMemorySecret(token) }],
    ['a password', basic, { username: 'phil', password: new InMemorySecret('my:pass') }],
  ])('ntfy accepts a login with %s', async (_, authorization, own) => {
    const { send } = await lab({ authorization }, own)
    expect(await send(plainOrNot())).toMatchObject({ ok: true })
  })

  it('wrong or missing ntfy credentials are reported without being revealed', async () => {
    const wrong = await lab({ authorization: 'Bearer other' }, { token: new InMemorySecret(token) })
    const missing = await lab({ authorization: bearer })
    for (const { send } of [wrong, missing]) {
      const outcome = expectFailure(await send(plainOrNot()))
      expect(outcome).toMatchObject({ code: 'credentials-refused', retryAdvice: 'never' })
      expect(JSON.stringify(outcome)).not.toMatch(/tk_Ag|s3cret/)
    }
  })

  it('unreadable ntfy credentials are a retryable failure', async () => {
    const { send, notifier, server } = await lab({}, { token: new Secret({ env: 'NO_SUCH_NTFY_TOKEN' }) })
    expect(await send(plainOrNot())).toMatchObject({
      code: 'secret-missing',
      retryAdvice: 'later',
      mayHaveArrived: false,
    })
    expect(await notifier.readBack('m00000000000 1', neverAborted)).toMatchObject({ ok: false })
    expect(server.requests).toEqual([])
  })
})

describe('reading back', () => {
  it('ntfy readBack finds only messages that exist', async () => {
    const { manners, send, notifier } = await lab()
    const outcome = await send(plainOrNot())
    const ref = outcome.ok ? (outcome.ref ?? '') : ''
    await send(plainOrNot())
    expect(await notifier.readBack(ref, neverAborted)).toEqual({ ok: true, found: true })
    manners.messages.length = 0
    expect(await notifier.readBack(ref, neverAborted)).toEqual({ ok: true, found: false })
    expect(await notifier.readBack('what?', neverAborted)).toMatchObject({ ok: false })
  })

  it('ntfy readBack explains its failures', async () => {
    const { server, send, notifier } = await lab({ readable: false })
    const outcome = await send(plainOrNot())
    const ref = outcome.ok ? (outcome.ref ?? '') : ''
    expect(await notifier.readBack(ref, neverAborted)).toEqual({
      ok: false,
      sentence: 'the server returned HTTP 403: forbidden',
    })
    server.mode = 'garbage'
    expect(await notifier.readBack(ref, neverAborted)).toEqual({
      ok: false,
      sentence: 'the response is not a list of messages',
    })
    server.mode = 'reset'
    const answer = await notifier.readBack(ref, neverAborted)
    expect(answer).toMatchObject({ ok: false })
    expect(JSON.stringify(answer)).not.toContain(TOPIC)
  })
})
