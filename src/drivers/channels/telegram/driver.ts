import { z } from 'zod'
import { InMemorySecret, MissingSecretError } from '../../../config/secret.ts'
import { duration, secret } from '../../../config/values.ts'
import type { ButtonFacts, ChannelDriver, ShortUrlParseResult } from '../../../ports/notifier.ts'
import type { InferSettings } from '../../../ports/settings.ts'
import { adviseAllowingApp } from '../ring-advice.ts'
import { parseUrlOptions } from '../short-url.ts'
import { findButtonProblem } from './access.ts'

const INVALID_CHAT_MESSAGE =
  'expected a chat ID such as -1001234567890 or a channel name such as @my_alerts, followed by :THREAD for a topic'
const CHAT_PATTERN = /^(?:-?\d{1,16}|@[A-Za-z]\w{3,31})(?::\d{1,10})?$/

const chatSchema = () =>
  z.union([z.int().transform(String), z.string().regex(CHAT_PATTERN, INVALID_CHAT_MESSAGE)], {
    error: INVALID_CHAT_MESSAGE,
  })

const INVALID_USER_MESSAGE = 'expected a numeric user ID such as 123456789, or a list of them'

const userSchema = () =>
  z.union(
    [z.int().min(1, INVALID_USER_MESSAGE).transform(String), z.string().regex(/^[1-9]\d{0,15}$/, INVALID_USER_MESSAGE)],
    {
      error: INVALID_USER_MESSAGE,
    },
  )

/** The configuration of a `telegram` channel. */
export const schema = z.strictObject({
  token: secret('token').describe('The bot token issued by BotFather.'),
  chats: z
    .union([chatSchema().transform((chat) => [chat]), z.array(chatSchema()).min(1).max(20)], {
      error: INVALID_CHAT_MESSAGE,
    })
    .describe(
      'The chat or list of chats to send to. Each is the ID of a user, group or channel, or the `@name` of a public channel. Use `ID:THREAD` for a topic in a group.',
    ),
  users: z
    .union([userSchema().transform((user) => [user]), z.array(userSchema()).min(1, INVALID_USER_MESSAGE)], {
      error: INVALID_USER_MESSAGE,
    })
    .optional()
    .describe('The numeric IDs of the users who may press buttons in a group or channel. A private chat needs none.'),
  threadId: z.int().min(1).optional().describe('The default topic for chats that are listed without one.'),
  silent: z.boolean().default(false).describe('Send messages without a notification sound.'),
  apiUrl: z
    .url({ protocol: /^https?$/, error: 'expected an HTTP or HTTPS URL' })
    .refine(
      (address) => !/[?#]|^\w+:\/\/[^/]*@/.test(address),
      'the URL cannot contain credentials, a query or a fragment',
    )
    .default('https://api.telegram.org')
    .describe('The URL of the Bot API, if you host your own server.'),
  timeout: duration(100).default(10_000).describe('The timeout for one request.'),
})

export type TelegramSettings = InferSettings<typeof schema>

/** The channel driver for Telegram bots. */
export const telegramDriver = {
  type: 'telegram',
  schema,
  // Telegram allows one message per second in a chat and 20 per minute in a group
  // (https://core.telegram.org/bots/faq#my-bot-is-hitting-limits-how-do-i-avoid-this).
  rate: { burst: 5, refillMs: 3000 },
  ringAdvice: `${adviseAllowingApp('Telegram')} The chat must not be muted, and the watchdog’s channel must not be \`silent\`.`,
  findButtonProblem,
  inspectButtons,
  schemes: ['telegram'],
  fromUrl,
  listServers: ({ apiUrl }) => [apiUrl],
  async create(name, settings) {
    const { TelegramNotifier } = await import('./notifier.ts')
    return new TelegramNotifier(name, settings)
  },
} satisfies ChannelDriver<TelegramSettings>

/** A token is the ID of its bot, a colon and the secret. */
function inspectButtons({ token }: TelegramSettings): ButtonFacts {
  try {
    return { bot: /^\d+(?=:)/.exec(token.reveal())?.[0] }
  } catch (error) {
    if (error instanceof MissingSecretError) return {}
    throw error
  }
}

const URL_PARAMETER_ALIASES = { chats: 'chats', channels: 'chats', users: 'users', notification: 'notification' }
const IGNORED_URL_PARAMETERS = ['preview', 'parsemode', 'title']

/**
 * Parses shoutrrr's `telegram://TOKEN@telegram?chats=ID,ID:THREAD,@name`. `notification=no` turns off the sound.
 * `users=ID,ID` is our own addition.
 */
export function fromUrl(url: URL): ShortUrlParseResult<TelegramSettings> {
  const { username, password, hostname } = url
  if (hostname !== 'telegram' || !/^\d+$/.test(username) || !/^[\w-]+$/.test(password)) {
    return { ok: false, sentence: 'expected telegram://TOKEN@telegram?chats=ID, where TOKEN is the bot token' }
  }
  const options = parseUrlOptions(url, URL_PARAMETER_ALIASES, IGNORED_URL_PARAMETERS)
  const chats = (options?.get('chats') ?? '').split(',').filter((chat) => chat !== '')
  if (options === undefined || url.search === '') {
    return { ok: false, sentence: 'the only supported query parameters are chats, users and notification' }
  }
  const silent = options.getBoolean('notification', true) === false
  const users = options.get('users')?.split(',')
  const parsed = schema.omit({ token: true }).safeParse({ chats, silent, ...(users === undefined ? {} : { users }) })
  if (!parsed.success) {
    const [issue] = parsed.error.issues
    return { ok: false, sentence: `${String(issue?.path[0])}: ${issue?.message}` }
  }
  return { ok: true, settings: { ...parsed.data, token: new InMemorySecret(`${username}:${password}`) } }
}
