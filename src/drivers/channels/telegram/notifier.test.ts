import * as fc from 'fast-check'
import { afterEach, describe, expect, it } from 'vitest'
import { FAULTS, neverAborted } from '../../../../test/support/drivers/channels/faults.ts'
import {
  alertMarker,
  findAlertMarkers,
  numberedMessage,
} from '../../../../test/support/drivers/channels/numbered-message.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { TelegramEmulator, type TelegramOptions } from '../../../../test/support/emulators/channels/telegram.ts'
import { holdTimeouts } from '../../../../test/support/held-timeouts.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import { ChannelServer } from '../../../lab/servers/channels/channel-server.ts'
import type { SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import { schema } from './driver.ts'
import { TelegramNotifier } from './notifier.ts'

const open: ChannelServer[] = []
afterEach(() => Promise.all(open.splice(0).map((server) => server.stop())))

const A = '-1001234567890'
const B = '-200'
const C = '@my_alerts'

async function bench(options: TelegramOptions = {}, settings: Record<string, unknown> = {}) {
  let now = 1000
  const clock = () => now
  const manners = new TelegramEmulator({
    token: '123456:hunter2-bot',
    chats: { [A]: { topics: [7] }, [B]: {}, [C]: {} },
    bucket: { maxCalls: 1000, windowMs: 1000, now: clock },
    ...options,
  })
  const server = await ChannelServer.open(manners)
  open.push(server)
  const parsed = schema.omit({ token: true }).parse({ chats: A, apiUrl: server.url, ...settings })
  const token = new InMemorySecret('123456:hunter2-bot')
  const make = () => new TelegramNotifier('ops', { ...parsed, token }, clock)
  const notifier = make()
  const send = (request: Partial<SendRequest> = {}, by = notifier) =>
    by.send({ message: sampleMessage(), isPlainText: false, ...request }, neverAborted)
  const pass = (ms: number) => {
    now += ms
  }
  return { manners, server, notifier, make, send, pass }
}

function refusalIn(outcome: SendOutcome) {
  if (outcome.ok) throw new Error('a refusal was expected')
  expect(JSON.stringify(outcome)).not.toContain('hunter2')
  return outcome
}

function refIn(outcome: SendOutcome): string {
  if (!outcome.ok || outcome.ref === undefined) throw new Error(JSON.stringify(outcome))
  return outcome.ref
}

function longMessage(count: number) {
  const alerts = Array.from({ length: count }, (_, nth) =>
    sampleAlert({ incident: nth, summary: `${alertMarker(nth)} is down`, description: 'long '.repeat(2000) }),
  )
  return sampleMessage({ title: 'much is down', alerts })
}

const resolved = sampleMessage({
  status: 'resolved',
  alerts: [sampleAlert({ status: 'resolved', event: 'resolved', endsMs: Date.UTC(2026, 2, 1, 2, 25) })],
})

describe('a message', () => {
  it('a Telegram message has a bold title, text and links', async () => {
    const { manners, send } = await bench({}, { silent: true, threadId: 7 })
    const outcome = await send({ message: sampleMessage({ late: 'delivered 3 h late' }) })
    expect(outcome).toEqual({ ok: true, ref: JSON.stringify({ [A]: { alerts: 1, ids: ['101'] } }) })
    expect(manners.messages).toEqual([
      {
        id: 101,
        chat: A,
        thread: 7,
        text: [
          '🔥 CRITICAL pve3 is down',
          'delivered 3 h late',
          '',
          'fired 2026-03-01 03:10',
          'No probe of pve3 has answered for 90 s.',
          '2026-03-01 03:10 A power cycle has begun.',
          'Runbook',
        ].join('\n'),
        bold: ['🔥 CRITICAL pve3 is down'],
        links: ['https://example.org/runbook#host-down'],
        called: [],
        silent: true,
        edits: 0,
      },
    ])
  })

  it("a Telegram message goes to each chat's topic and omits the ID of the general topic", async () => {
    const { manners, send } = await bench({}, { chats: [`${A}:7`, `${B}:1`, C] })
    expect(await send()).toMatchObject({ ok: true })
    expect(manners.messages.map(({ chat, thread, silent }) => [chat, thread, silent])).toEqual([
      [A, 7, false],
      [B, undefined, false],
      [C, undefined, false],
    ])
  })

  it('the weekly report makes no sound on Telegram', async () => {
    const { manners, send } = await bench()
    await send({ message: sampleMessage({ kind: 'report' }) })
    expect(manners.messages.map(({ silent }) => silent)).toEqual([true])
  })

  it('a silent Telegram message makes no sound, and can be edited', async () => {
    const { manners, send } = await bench()
    const sent = await send({ message: sampleMessage({ isSilent: true }) })
    await send({ message: { ...resolved, isSilent: true }, edit: sent.ok ? sent.ref : undefined })
    expect(manners.messages).toMatchObject([{ silent: true, edits: 1 }])
  })

  it('an @name in a URL does not mention anyone', async () => {
    const { manners, send } = await bench()
    const alerts = [sampleAlert({ link: 'https://example.org/@someone?by=@another' })]
    for (const isPlainText of [true, false]) await send({ message: sampleMessage({ alerts }), isPlainText })
    expect(manners.messages.map(({ called }) => called)).toEqual([[], []])
    expect(manners.messages[0]?.text).toContain('https://example.org/%40someone?by=%40another')
  })

  it('Telegram accepts any message, with every alert once, in order and without mentions', async () => {
    const { manners, send } = await bench()
    let seen = 0
    await fc.assert(
      fc.property(numberedMessage, fc.boolean(), async (message, isPlainText) => {
        expect(await send({ message, isPlainText })).toMatchObject({ ok: true })
        const sent = manners.messages.slice(seen)
        seen = manners.messages.length
        expect(findAlertMarkers(sent.map(({ text }) => text))).toEqual(message.alerts.map((_, nth) => alertMarker(nth)))
        expect(sent.flatMap(({ called }) => called)).toEqual([])
        for (const { links } of sent) for (const link of links) expect(link).toMatch(/^https?:/)
      }),
      { numRuns: 30, endOnFailure: true },
    )
  })
})

describe('service failures', () => {
  it.each(FAULTS)('the Telegram fault $mode is classified', async ({ mode, ...refusal }) => {
    const { server, send, manners } = await bench({}, { timeout: '500ms' })
    holdTimeouts(500, () => mode === 'hang' && server.requests.length > 0)
    server.mode = mode
    expect(refusalIn(await send())).toMatchObject(refusal)
    expect(manners.messages.length).toBe(mode === 'lost' ? 1 : 0)
  })

  it('a slow Telegram response is awaited', async () => {
    const { server, send } = await bench()
    server.mode = 'slow'
    server.responseDelayMs = 50
    expect(await send()).toMatchObject({ ok: true })
  })

  it.each([
    [
      'another token',
      { token: '123456:another' },
      {},
      'credentials-refused',
      'the server returned HTTP 401: Unauthorized',
    ],
    ['an unknown chat', { chats: {} }, {}, 'not-found', 'the server returned HTTP 400: Bad Request: chat not found'],
    [
      'an unknown topic',
      {},
      { threadId: 8 },
      'not-found',
      'the server returned HTTP 400: Bad Request: message thread not found',
    ],
    [
      'a chat that it was taken out of',
      { chats: { [A]: { kicked: true } } },
      {},
      'rejected',
      'the server returned HTTP 403: Forbidden: bot was kicked from the supergroup chat',
    ],
  ] as const)('a Telegram failure is permanent: %s', async (_, options, settings, code, sentence) => {
    const { send } = await bench(options, settings)
    expect(refusalIn(await send())).toMatchObject({ code, sentence, retryAdvice: 'never', mayHaveArrived: false })
  })

  it('a rejected Telegram message falls back to the plain form and then fails permanently', async () => {
    const { manners, send } = await bench()
    manners.reply = () => ({ status: 400, body: '{"ok":false,"description":"Bad Request: can\'t parse entities"}' })
    expect(refusalIn(await send())).toMatchObject({ code: 'rejected', retryAdvice: 'plain' })
    expect(refusalIn(await send({ isPlainText: true }))).toMatchObject({ code: 'rejected', retryAdvice: 'never' })
  })

  it.each(['', 'hunter2', '123456:hunter2/../x', '123456 :hunter2'])(
    'the invalid Telegram token %j is rejected',
    async (text) => {
      const { server } = await bench()
      const settings = schema.omit({ token: true }).parse({ chats: A, apiUrl: server.url })
      const notifier = new TelegramNotifier('ops', { ...settings, token: new InMemorySecret(text) })
      const outcome = await notifier.send({ message: sampleMessage(), isPlainText: false }, neverAborted)
      expect(refusalIn(outcome)).toMatchObject({ code: 'rejected', retryAdvice: 'later' })
      expect(server.requests).toEqual([])
    },
  )

  it('an unreadable Telegram token is a retryable failure', async () => {
    const notifier = new TelegramNotifier('ops', schema.parse({ token: { env: 'NO_SUCH_TOKEN' }, chats: 1 }))
    const outcome = await notifier.send({ message: sampleMessage(), isPlainText: false }, neverAborted)
    expect(refusalIn(outcome)).toMatchObject({ code: 'secret-missing', retryAdvice: 'later' })
  })

  it('a token that Telegram echoes is redacted', async () => {
    const { manners, send } = await bench()
    manners.reply = ({ path }) => ({ status: 400, body: `no ${path} and no hunter2-bot` })
    expect(refusalIn(await send()).sentence).toBe('the server returned HTTP 400: no /bot***/sendMessage and no ***')
  })
})

describe('a group that became a supergroup', () => {
  it('messages and edits follow a group that became a supergroup', async () => {
    const { manners, server, send } = await bench({ chats: { [B]: { movedTo: Number(A) }, [A]: {} } }, { chats: B })
    const ref = refIn(await send())
    expect(manners.messages).toMatchObject([{ chat: A }])
    expect(await send({ message: resolved, edit: ref })).toEqual({ ok: true, ref })
    expect(manners.messages).toMatchObject([{ chat: A, edits: 1 }])
    expect(server.requests).toHaveLength(3)
  })
})

describe('several chats', () => {
  it('each chat gets a message once, even if other chats fail', async () => {
    const { manners, server, send } = await bench(
      { chats: { [A]: {}, [B]: { kicked: true }, [C]: {} } },
      { chats: [A, B, C] },
    )
    const refusal = refusalIn(await send())
    expect(refusal).toMatchObject({ code: 'rejected', retryAdvice: 'never' })
    expect(refusal.sentence).toBe(
      '2 of 3 chats received the message; chat -200: the server returned HTTP 403: Forbidden: bot was kicked from the supergroup chat',
    )
    await send({ progress: refusal.progress ?? '' })
    expect(manners.messages.map(({ chat }) => chat)).toEqual([A, C])
    expect(server.requests).toHaveLength(4)
  })

  it('the remaining chats are skipped while Telegram is down', async () => {
    const { server, send } = await bench({}, { chats: [A, B, C] })
    server.mode = 'error'
    expect(refusalIn(await send())).toMatchObject({ code: 'server-error', retryAdvice: 'later' })
    expect(server.requests).toHaveLength(1)
  })

  it('each chat has its own rate limit', async () => {
    let now = 0
    const { make, manners, pass, send, server } = await bench(
      { bucket: { maxCalls: 1, windowMs: 20_000, now: () => now } },
      { chats: [A, B] },
    )
    const notifier = make()
    const message = longMessage(5)
    const first = refusalIn(await send({ message }, notifier))
    expect(first).toMatchObject({ code: 'rate-limited', retryAdvice: 'later', retryAfterMs: 20_000 })
    expect(manners.messages.map(({ chat }) => chat)).toEqual([A, B])
    // The rate limit has not expired, so no request is sent.
    const asked = server.requests.length
    const again = refusalIn(await send({ message, progress: first.progress ?? '' }, notifier))
    expect(again).toMatchObject({ code: 'rate-limited', retryAfterMs: 20_000 })
    expect(server.requests).toHaveLength(asked)
    let progress = again.progress
    for (let tries = 0; tries < 10; tries++) {
      pass(20_000)
      now += 20_000
      const outcome = await send({ message, ...(progress === undefined ? {} : { progress }) }, notifier)
      if (outcome.ok) break
      progress = refusalIn(outcome).progress
    }
    for (const chat of [A, B]) {
      const texts = manners.messages.filter((sent) => sent.chat === chat).map(({ text }) => text)
      expect(findAlertMarkers(texts)).toEqual(message.alerts.map((_, nth) => alertMarker(nth)))
    }
  })
})

describe('a message of several posts', () => {
  it.each(['reset', 'error', 'garbage'] as const)(
    'after the fault %s between posts, delivery resumes at the next post',
    async (mode) => {
      const { manners, send, server } = await bench()
      const message = longMessage(4)
      const stop = server.watch(() => {
        if (server.requests.length === 2) server.mode = mode
      })
      const refusal = refusalIn(await send({ message }))
      stop()
      server.mode = 'up'
      expect(await send({ message, progress: refusal.progress ?? '' })).toMatchObject({ ok: true })
      expect(findAlertMarkers(manners.messages.map(({ text }) => text))).toEqual(
        message.alerts.map((_, nth) => alertMarker(nth)),
      )
    },
  )
})

describe('an edit', () => {
  it('an edit changes the message in every chat and succeeds if nothing changed', async () => {
    const { manners, send } = await bench({}, { chats: [A, C] })
    const ref = refIn(await send())
    expect(await send({ message: resolved, edit: ref })).toEqual({ ok: true, ref })
    expect(manners.messages.map(({ bold, edits }) => [bold[0], edits])).toEqual([
      ['✅ RESOLVED pve3 is down', 1],
      ['✅ RESOLVED pve3 is down', 1],
    ])
    expect(await send({ message: resolved, edit: ref })).toEqual({ ok: true, ref })
    expect(manners.messages.map(({ edits }) => edits)).toEqual([1, 1])
  })

  it('a Telegram edit deletes surplus posts and adds missing ones', async () => {
    const { manners, send } = await bench()
    const ref = refIn(await send({ message: longMessage(3) }))
    expect(manners.messages).toHaveLength(3)
    const smaller = refIn(await send({ message: longMessage(1), edit: ref }))
    expect(manners.messages).toHaveLength(1)
    await send({ message: longMessage(2), edit: smaller })
    // The first post is unchanged throughout.
    expect(manners.messages.map(({ id, edits }) => [id, edits])).toEqual([
      [101, 0],
      [104, 0],
    ])
  })

  it('an edit of a deleted Telegram message is sent as a new message', async () => {
    const { manners, send } = await bench({}, { chats: [A, B] })
    const ref = refIn(await send())
    manners.deleteMessage(101)
    const refusal = refusalIn(await send({ message: resolved, edit: ref }))
    expect(refusal).toMatchObject({ code: 'not-found', retryAdvice: 'anew' })
    expect(refusal.progress).toBeUndefined()
  })

  it.each([
    "message can't be edited",
    'MESSAGE_EDIT_TIME_EXPIRED',
    'MESSAGE_AUTHOR_REQUIRED',
    'there is no text in the message to edit',
  ])('an edit that can never succeed is sent as a new message: %s', async (description) => {
    const { manners, send } = await bench()
    const ref = refIn(await send())
    manners.blockEdits(101, description)
    expect(refusalIn(await send({ message: resolved, edit: ref }))).toMatchObject({ retryAdvice: 'anew' })
  })

  it('an edit that is rejected for an unknown reason is retried in the plain form and then as a new message', async () => {
    const { manners, send } = await bench()
    const ref = refIn(await send())
    manners.blockEdits(101, 'SOMETHING_NEW')
    expect(refusalIn(await send({ message: resolved, edit: ref }))).toMatchObject({ retryAdvice: 'plain' })
    expect(refusalIn(await send({ message: resolved, edit: ref, isPlainText: true }))).toMatchObject({
      retryAdvice: 'anew',
    })
  })

  it('a Telegram edit with an invalid reference sends a new message', async () => {
    const { manners, send } = await bench()
    for (const edit of ['garbage', 'null', '[1]', `{"${A}":5}`])
      expect(await send({ edit })).toMatchObject({ ok: true })
    expect(manners.messages).toHaveLength(4)
  })
})

describe('buttons', () => {
  const key = 'a'.repeat(32)
  const buttons = [{ label: 'Acknowledge', key }]
  const shown = [{ label: 'Acknowledge', data: key }]

  it.each([false, true])('each chat gets the buttons under its last post (plain text: %s)', async (isPlainText) => {
    const { manners, send } = await bench({}, { chats: [A, B] })
    await send({ message: longMessage(2), buttons, isPlainText })
    expect(manners.messages.map((post) => post.buttons)).toEqual([undefined, shown, undefined, shown])
  })

  it('a resumed message gets its buttons', async () => {
    const { manners, send } = await bench()
    await send({ message: longMessage(2), buttons, progress: JSON.stringify({ [A]: { alerts: 1, ids: ['1'] } }) })
    expect(manners.messages.map((post) => post.buttons)).toEqual([shown])
  })

  it('buttons survive an edit that shortens the message, and an edit without them removes them', async () => {
    const { manners, server, send } = await bench()
    const original = refIn(await send({ message: longMessage(2), buttons }))
    const edit = refIn(await send({ edit: original, buttons }))
    expect(manners.messages.map((post) => post.buttons)).toEqual([shown])
    await send({ edit })
    expect(manners.messages.map((post) => post.buttons)).toEqual([undefined])
    expect(server.requests.at(-1)?.text).not.toContain('reply_markup')
  })

  it('an error that echoes a key does not reveal it', async () => {
    const { manners, send } = await bench()
    manners.reply = () => ({ status: 502, body: `cannot forward ${key}` })
    expect(refusalIn(await send({ buttons })).sentence).not.toContain(key)
  })
})
