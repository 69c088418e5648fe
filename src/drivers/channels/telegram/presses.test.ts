import { describe, expect, it, onTestFinished } from 'vitest'
import { neverAborted } from '../../../../test/support/drivers/channels/faults.ts'
import { sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { TelegramEmulator } from '../../../../test/support/emulators/channels/telegram.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import { DAY_MS } from '../../../core/time.ts'
import { ChannelServer } from '../../../lab/servers/channels/channel-server.ts'
import { schema } from './driver.ts'
import { TelegramNotifier } from './notifier.ts'

const KEY = '0123456789abcdef'.repeat(2)
const OWNER = 42
const STRANGER = 66

async function open(settings: object = {}, maxWaitMs = 1) {
  const clock = { ms: 0 }
  const now = () => clock.ms
  const chats = { [OWNER]: {}, '-1': { topics: [7, 8] }, '-2': { movedTo: -1 }, '@my_alerts': {} }
  const telegram = new TelegramEmulator({ chats, now, maxWaitMs })
  const server = await ChannelServer.open(telegram)
  onTestFinished(() => server.stop())
  const parsed = schema.omit({ token: true }).parse({ chats: OWNER, apiUrl: server.url, ...settings })
  const notifier = new TelegramNotifier('phone', { ...parsed, token: new InMemorySecret(telegram.token) }, now)
  const buttons = [{ label: 'Restart', key: KEY }]
  const ring = () => notifier.send({ message: sampleMessage(), isPlainText: false, buttons }, neverAborted)
  const read = (signal = neverAborted) => notifier.presses.read(signal)
  const readPresses = async () => {
    const result = await read()
    if (!result.ok) throw new Error(result.sentence)
    return result.presses
  }
  const waitForReader = () => expect.poll(() => telegram.updates.hasReader, { timeout: 20_000 }).toBe(true)
  const readBesideRival = async () => {
    const reading = read()
    await waitForReader()
    await telegram.updates.read({ timeout: 0.001 })
    return reading
  }
  await ring()
  return { telegram, server, notifier, clock, ring, read, readPresses, waitForReader, readBesideRival }
}

describe('presses on Telegram', () => {
  it.each([
    [{}, { chat: '42' }],
    [
      { chats: ['-1:7', '-1:8'], users: OWNER },
      { chat: '-1', thread: 8 },
    ],
    [{ chats: -2, users: OWNER }, { chat: '-1' }],
    [{ chats: '@my_alerts', users: OWNER }, { chat: '@my_alerts' }],
  ])('with %j, only the owner’s press is read, once, and answered silently in its chat', async (settings, place) => {
    const { telegram, readPresses } = await open(settings)
    telegram.press('Restart', STRANGER)
    const id = telegram.press('Restart', OWNER)
    const presses = await readPresses()
    expect(presses).toMatchObject([{ id, key: KEY, user: '42', ageMs: 150_000 }])
    await presses[0]?.confirmReceipt(neverAborted)
    await presses[0]?.answer('Restarting <b> of @someone.', neverAborted)
    expect(telegram.confirmedPresses).toEqual([id])
    expect(telegram.messages.at(-1)).toMatchObject({
      ...place,
      silent: true,
      called: [],
      text: expect.stringContaining('<b>'),
    })
    expect(await readPresses()).toEqual([])
  })

  it('presses in other chats, data that is not a key, and messages are dropped without an answer', async () => {
    const { telegram, readPresses } = await open({ chats: -1, users: OWNER })
    telegram.sendPress({ id: 1, chat: '-9' }, KEY, OWNER)
    telegram.sendPress({ id: 1, chat: String(STRANGER) }, KEY, STRANGER)
    telegram.sendPress({ id: 1, chat: '-1' }, `${KEY}0`, OWNER)
    for (let count = 0; count < 90; count += 1) telegram.updates.add('message', { text: 'é'.repeat(4096) })
    expect(await readPresses()).toEqual([])
    expect(telegram.confirmedPresses).toEqual([])
    expect(telegram.messages).toHaveLength(1)
  })

  it('a group without listed users accepts no press, and is not private', async () => {
    const { telegram, notifier, readPresses } = await open({ chats: -1 })
    telegram.press('Restart', OWNER)
    expect(await readPresses()).toEqual([])
    expect((await notifier.presses.checkPrivacy(neverAborted)).ok).toBe(false)
  })

  it.each([false, true])('a press is read after the IDs have restarted (still listening: %s)', async (isListening) => {
    const { telegram, clock, readPresses } = await open()
    telegram.press('Restart', OWNER)
    await readPresses()
    clock.ms += 8 * DAY_MS
    if (isListening) await readPresses()
    telegram.press('Restart', OWNER)
    expect(await readPresses()).toHaveLength(1)
    expect(await readPresses()).toEqual([])
  })

  it('a waiting read delays no message, and can be aborted', async () => {
    const { ring, read, waitForReader } = await open({}, 50_000)
    const controller = new AbortController()
    const reading = read(controller.signal)
    await waitForReader()
    expect((await ring()).ok).toBe(true)
    controller.abort()
    expect((await reading).ok).toBe(false)
  })

  it.each(['error', 'garbage', 'reset', 'ratelimit'] as const)(
    'the fault "%s" is not final, and loses no press',
    async (mode) => {
      const { telegram, server, read, readPresses } = await open()
      await read()
      telegram.press('Restart', OWNER)
      server.mode = mode
      await read()
      const result = await read()
      expect(result).toMatchObject({ ok: false, ...(mode === 'ratelimit' ? { retryAfterMs: 3000 } : {}) })
      expect(result).not.toHaveProperty('isFinal')
      server.mode = 'up'
      expect(await readPresses()).toHaveLength(1)
    },
  )
})

describe('a shared bot', () => {
  it('a 409 is final only if it is repeated soon, even with a good read in between', async () => {
    const { telegram, clock, readPresses, readBesideRival } = await open({}, 50_000)
    expect(await readBesideRival()).toMatchObject({ isFinal: false })
    clock.ms += DAY_MS
    expect(await readBesideRival()).toMatchObject({ isFinal: false })
    telegram.press('Restart', OWNER)
    await readPresses()
    expect(await readBesideRival()).toMatchObject({ isFinal: true, sentence: expect.stringContaining('BotFather') })
  })

  it.each([false, true])('a webhook is final, and is neither deleted nor quoted (set later: %s)', async (isLater) => {
    const { telegram, read } = await open()
    if (isLater) await read()
    telegram.webhookUrl = 'https://home.example/hunter2'
    const result = await read()
    expect(result).toMatchObject({ isFinal: true, sentence: expect.stringContaining('webhook') })
    expect(JSON.stringify(result)).not.toContain('hunter2')
    expect(telegram.webhookUrl).not.toBe('')
  })

  it('allowed_updates without presses is noticed, and is never sent', async () => {
    const { telegram, server, clock, read, readPresses } = await open()
    telegram.updates.allowedKinds = ['message', 'callback_query']
    await readPresses()
    telegram.updates.allowedKinds = ['message']
    clock.ms += DAY_MS
    expect(await read()).toMatchObject({ isFinal: true, sentence: expect.stringContaining('allowed_updates') })
    expect(JSON.stringify(server.requests)).not.toContain('allowed_updates')
  })
})
