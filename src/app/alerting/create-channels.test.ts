import { inspect } from 'node:util'
import { afterEach, describe, expect, it } from 'vitest'
import { Secret } from '../../config/secret.ts'
import type { Message } from '../../core/alerts/message.ts'
import type { Notifier, SendOutcome } from '../../ports/notifier.ts'
import { createChannels, withScaledRetryDelays } from './create-channels.ts'
import { UrlNotifier, validateChannelUrl } from './url-notifier.ts'

const VARIABLE = 'WATCHDOG_TEST_CHANNEL_URL'
afterEach(() => {
  delete process.env[VARIABLE]
})

const secret = new Secret({ env: VARIABLE })
const request = { message: {} as Message, isPlainText: false }
const NEVER = new AbortController().signal

function channel(url: string | undefined) {
  if (url !== undefined) process.env[VARIABLE] = url
  return createChannels([{ name: 'c', type: 'url', settings: { url: secret } }], 1)
}

describe('a channel written as one URL', () => {
  it.each([
    ['discord://token1234567890token1234567890@123456789012345678', 'discord'],
    ['ntfy://user:hunter2@ntfy.example.org/topic', 'ntfy'],
    ['gotify://push.example.org/AbCdEf.hunter2', 'gotify'],
    ['telegram://123456789:AAhunter2hunter2hunter2hunter2hunter2x@telegram?chats=-100123', 'telegram'],
    ['pushover://shoutrrr:azhunter2hunter2hunter2hunter@uzhunter2hunter2hunter2hunter/', 'pushover'],
    ['smtp://me:hunter2@mail.example.org:587/?from=me@example.org&to=you@example.org', 'email'],
  ])('the channel URL %s creates a %s channel with the rate limit of that service', async (url, type) => {
    const { notifiers, policies } = await channel(url)
    expect(policies).toMatchObject([{ name: 'c', type, local: false, forwardsToWatchdog: false }])
    expect(notifiers[0]).toMatchObject({ name: 'c', type })
    expect(validateChannelUrl(secret)).toBeUndefined()
    expect(inspect(notifiers, { depth: 9, showHidden: true }) + JSON.stringify(notifiers)).not.toContain('hunter2')
  })

  it.each([
    ['nonsense-hunter2', 'the channel URL is not a valid URL'],
    ['gopher://hunter2', 'has an unknown scheme'],
    ['ntfy://', ''],
    ['telegram://hunter2@telegram', ''],
  ])('a channel with the invalid URL %s defers messages and never prints the URL', async (url, words) => {
    const { notifiers } = await channel(url)
    const outcome = await (notifiers[0] as Notifier).send(request, NEVER)
    expect(outcome).toMatchObject({ ok: false, retryAdvice: 'later' })
    expect(JSON.stringify(outcome)).toContain(words)
    expect(JSON.stringify(outcome)).not.toContain('hunter2')
    expect(validateChannelUrl(secret)).not.toContain('hunter2')
  })

  it('a channel whose URL is missing defers messages, and works once the URL is set', async () => {
    const notifier = await UrlNotifier.create('c', secret)
    expect(await notifier.send(request, NEVER)).toMatchObject({ code: 'secret-missing', retryAdvice: 'later' })
    expect(notifier.type).toBe('url')
    process.env[VARIABLE] = 'gotify://127.0.0.1:1/AbCdEf.hunter2?disabletls=yes'
    const aborted = AbortSignal.abort()
    expect(await notifier.send({ ...request, message: message() }, aborted)).toMatchObject({ code: 'aborted' })
    expect(notifier.type).toBe('gotify')
  })
})

function message(): Message {
  return {
    key: 'k',
    thread: 't',
    kind: 'test',
    status: 'notice',
    severity: 'info',
    title: 'A test',
    alerts: [],
    createdMs: 0,
    sender: 'here',
  }
}

describe('a channel on a clock that runs faster', () => {
  it('a channel on a faster clock scales the retry delay that the service requests', async () => {
    const busy: SendOutcome = {
      ok: false,
      code: 'rate-limited',
      sentence: 'too much',
      retryAdvice: 'later',
      retryAfterMs: 100,
      mayHaveArrived: false,
    }
    const notifier: Notifier = {
      name: 'c',
      type: 'x',
      edits: true,
      send: async () => busy,
      readBack: async () => ({ ok: true, found: true }),
      close: async () => {},
    }
    const paced = withScaledRetryDelays(notifier, 30)
    expect(await paced.send(request, NEVER)).toMatchObject({ retryAfterMs: 3_000 })
    expect(await paced.readBack?.('r', NEVER)).toEqual({ ok: true, found: true })
    expect(paced.edits).toBe(true)
    expect(withScaledRetryDelays(notifier, 1)).toBe(notifier)
  })
})
