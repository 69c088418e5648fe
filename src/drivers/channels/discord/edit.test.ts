import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { never, openWebhook, refusalIn, type WebhookBench } from '../../../../test/sockets/discord-webhook.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'

const THREAD = '1100000000000000001'
let bench: WebhookBench
beforeEach(async () => {
  bench = await openWebhook({ threadIds: [THREAD] }, { thread: THREAD, mention: ['everyone'] })
})
afterEach(() => bench.server.stop())

const resolved = sampleMessage({
  status: 'resolved',
  alerts: [sampleAlert({ status: 'resolved', event: 'resolved', endsMs: Date.UTC(2026, 2, 1, 2, 25) })],
})

function messageOf(count: number) {
  const alerts = Array.from({ length: count }, (_, nth) =>
    sampleAlert({ incident: nth, summary: `alert ${nth}`, description: 'long '.repeat(2000) }),
  )
  return sampleMessage({ title: 'much is down', alerts })
}

async function sent(request: Parameters<WebhookBench['send']>[0] = {}): Promise<string> {
  const outcome = await bench.send(request)
  if (!outcome.ok || outcome.ref === undefined) throw new Error(JSON.stringify(outcome))
  return outcome.ref
}

describe('an edit', () => {
  it('a Discord edit changes the message in place', async () => {
    const ref = await sent()
    expect(await bench.send({ message: resolved, edit: ref })).toEqual({ ok: true, ref })
    expect(bench.manners.messages).toMatchObject([
      { edits: 1, content: '', thread: THREAD, embeds: [{ title: '✅ RESOLVED pve3 is down', color: 0x16_a3_4a }] },
    ])
  })

  it.each([false, true])(
    'a silent Discord message notifies nobody, even if an edit adds a post (plain text: %s)',
    async (isPlainText) => {
      const edit = await sent({ message: { ...messageOf(1), isSilent: true }, isPlainText })
      await sent({ message: { ...messageOf(2), isSilent: true }, edit })
      await sent({ isPlainText })
      expect(bench.manners.messages).toMatchObject([
        { flags: 4096, pinged: [], edits: 1 },
        { flags: 4096, pinged: [], edits: 0 },
        { flags: undefined, pinged: ['everyone'] },
      ])
    },
  )

  it('a Discord edit can switch a message to the plain form', async () => {
    const ref = await sent()
    await bench.send({ message: resolved, edit: ref, isPlainText: true })
    expect(bench.manners.messages).toMatchObject([
      { edits: 1, embeds: [], content: expect.stringContaining('RESOLVED') },
    ])
  })

  it('a Discord edit deletes surplus posts and adds missing ones', async () => {
    const ref = await sent({ message: messageOf(3) })
    const smaller = await sent({ message: messageOf(1), edit: ref })
    expect(bench.manners.messages).toHaveLength(1)
    const larger = await sent({ message: messageOf(2), edit: smaller })
    expect(JSON.parse(larger).ids).toHaveLength(2)
    expect(bench.manners.messages).toMatchObject([{ edits: 2 }, { edits: 0 }])
  })

  it('a Discord edit succeeds if a surplus post is already gone', async () => {
    const ref = await sent({ message: messageOf(2) })
    bench.manners.deleteMessage(JSON.parse(ref).ids[1])
    expect(await bench.send({ message: messageOf(1), edit: ref })).toMatchObject({ ok: true })
  })

  it('an interrupted Discord edit resumes where it stopped', async () => {
    const ref = await sent({ message: messageOf(3) })
    const { server } = bench
    const before = server.requests.length
    server.watch(() => {
      server.mode = server.requests.length === before + 1 ? 'error' : 'up'
    })
    const refusal = refusalIn(await bench.send({ message: messageOf(2), edit: ref }))
    expect(refusal).toMatchObject({ code: 'server-error', progress: expect.any(String) })
    const end = await bench.send({ message: messageOf(2), edit: ref, progress: refusal.progress ?? '' })
    expect(end).toMatchObject({ ok: true })
    expect(bench.manners.messages).toMatchObject([{ edits: 1 }, { edits: 1 }])
  })

  it('editing a deleted Discord message advises sending a new one', async () => {
    const ref = await sent({ message: messageOf(2) })
    bench.manners.deleteMessage(JSON.parse(ref).ids[1])
    const refusal = refusalIn(await bench.send({ message: messageOf(2), edit: ref }))
    expect(refusal).toMatchObject({ code: 'not-found', retryAdvice: 'anew' })
    expect(refusal.progress).toBeUndefined()
    bench.server.mode = 'not-found'
    expect(refusalIn(await bench.send({ edit: ref }))).toMatchObject({ retryAdvice: 'anew' })
  })

  it('an edit in an archived thread is sent as a new message, which reopens the thread', async () => {
    const ref = await sent()
    bench.manners.archive(THREAD)
    expect(refusalIn(await bench.send({ message: resolved, edit: ref }))).toMatchObject({ retryAdvice: 'anew' })
    await sent({ message: resolved })
    expect(await bench.send({ message: resolved, edit: ref })).toMatchObject({ ok: true })
  })

  it.each(['foreign', 'old'] as const)('an edit of a message that is %s is sent as a new message', async (why) => {
    const ref = await sent()
    bench.manners.blockEdits(JSON.parse(ref).ids[0], why)
    expect(refusalIn(await bench.send({ edit: ref }))).toMatchObject({ retryAdvice: 'anew' })
  })

  it.each([
    [400, 50_083, false],
    [403, 50_001, false],
    [404, 10_015, false],
    [400, 50_035, true],
  ])(
    'an edit that is permanently rejected with status %i and code %i is sent as a new message',
    async (status, code, isPlainText) => {
      const ref = await sent()
      bench.manners.reply = () => ({ status, body: JSON.stringify({ message: 'no', code }) })
      expect(refusalIn(await bench.send({ edit: ref, isPlainText }))).toMatchObject({ retryAdvice: 'anew' })
      expect(refusalIn(await bench.send({ isPlainText }))).toMatchObject({ retryAdvice: 'never' })
    },
  )

  it.each([429, 500, 503])('an edit that fails temporarily with status %i is retried', async (status) => {
    const ref = await sent()
    bench.manners.reply = () => ({ status, body: '{}' })
    expect(refusalIn(await bench.send({ edit: ref }))).toMatchObject({ retryAdvice: 'later' })
  })

  it('a Discord edit with an invalid reference sends a new message', async () => {
    expect(await bench.send({ edit: 'garbage' })).toMatchObject({ ok: true })
    expect(bench.manners.messages).toHaveLength(1)
  })
})

describe('reading back', () => {
  it('readBack finds a Discord message only if all its posts exist', async () => {
    const { notifier, manners } = bench
    const ref = await sent({ message: messageOf(2) })
    expect(await notifier.readBack(ref, never)).toEqual({ ok: true, found: true })
    manners.deleteMessage(JSON.parse(ref).ids[1])
    expect(await notifier.readBack(ref, never)).toEqual({ ok: true, found: false })
    expect(await notifier.readBack('garbage', never)).toEqual({ ok: true, found: false })
  })

  it.each(['error', 'reset', 'garbage', 'ratelimit', 'not-found'] as const)(
    'readBack fails on the fault %s',
    async (mode) => {
      const ref = await sent()
      bench.server.mode = mode
      const read = await bench.notifier.readBack(ref, never)
      expect(read).toMatchObject({ ok: false, sentence: expect.any(String) })
      expect(JSON.stringify(read)).not.toContain('hunter2')
    },
  )
})
