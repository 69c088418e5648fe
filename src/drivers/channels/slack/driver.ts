import { z } from 'zod'
import { InMemorySecret } from '../../../config/secret.ts'
import { duration, secret } from '../../../config/values.ts'
import type { ChannelDriver, ShortUrlParseResult } from '../../../ports/notifier.ts'
import type { InferSettings } from '../../../ports/settings.ts'
import { adviseAllowingApp } from '../ring-advice.ts'
import { parseUrlOptions } from '../short-url.ts'

const INVALID_THREAD_MESSAGE = 'expected a message timestamp in quotes, such as "1503435956.000247"'
const INVALID_MENTION_MESSAGE = 'expected channel, here, user:ID or group:ID, where ID is a member ID or user group ID'

/** The configuration of a `slack` channel. */
export const schema = z.strictObject({
  webhook: secret('token').describe(
    'The incoming webhook URL, as shown in the settings of your Slack app. Keep the whole URL secret: anyone who has it can post.',
  ),
  mention: z
    .array(
      z
        .string({ error: INVALID_MENTION_MESSAGE })
        .regex(/^(?:channel|here|(?:user|group):[A-Z0-9]{5,20})$/, INVALID_MENTION_MESSAGE),
    )
    .max(10)
    .default([])
    .describe(
      'Who to mention when an alert fires, unless its message is silent: `user:ID`, `group:ID`, `channel`, `here`. `here` notifies only those who are active in Slack, so it wakes no one. By default no one is mentioned, even if an alert contains a mention.',
    ),
  thread: z
    .string({ error: INVALID_THREAD_MESSAGE })
    .regex(/^\d{1,12}\.\d{1,9}$/, INVALID_THREAD_MESSAGE)
    .optional()
    .describe("The timestamp (`ts`) of a message in the webhook's channel. All messages are posted as replies to it."),
  timeout: duration(100).default(10_000).describe('The timeout for one request.'),
})

export type SlackSettings = InferSettings<typeof schema>

/** The channel driver for Slack incoming webhooks. */
export const slackDriver = {
  type: 'slack',
  schema,
  // Slack allows one message per second, with short bursts (https://docs.slack.dev/apis/web-api/rate-limits).
  rate: { burst: 3, refillMs: 1000 },
  ringAdvice: `${adviseAllowingApp('Slack')} Slack has no silent posts, so the watchdog’s channel needs a \`mention\` that names you, such as \`user:ID\`; \`here\` notifies only those who are active. In Slack, let the channel notify you only of mentions, and include the night in your notification schedule.`,
  schemes: ['slack'],
  fromUrl,
  listServers: ({ webhook }) => [webhook],
  async create(name, settings) {
    const { SlackNotifier } = await import('./notifier.ts')
    return new SlackNotifier(name, settings)
  },
} satisfies ChannelDriver<SlackSettings>

/**
 * These shoutrrr options have no effect. For example, a webhook always posts with the name and icon of its Slack app.
 */
const IGNORED_URL_PARAMETERS = ['botname', 'username', 'icon', 'icon_emoji', 'icon_url', 'color', 'title']

/**
 * Parses shoutrrr's `slack://hook:T-B-X@webhook` or `slack://NAME@T/B/X`. T, B and X are the parts of the webhook URL.
 */
export function fromUrl(url: URL): ShortUrlParseResult<SlackSettings> {
  const { username, password, hostname, pathname } = url
  const isHook = username === 'hook' && hostname === 'webhook'
  const parts = isHook ? password.split(/[-,/]/) : [hostname, ...pathname.split('/').slice(1)]
  if ((!isHook && password !== '') || parts.length !== 3 || parts.some((part) => !/^[A-Za-z0-9]+$/.test(part))) {
    const sentence =
      'expected slack://hook:T-B-X@webhook, where T, B and X are the last three parts of the incoming webhook URL'
    return { ok: false, sentence }
  }
  const options = parseUrlOptions(url, { thread_ts: 'thread' }, IGNORED_URL_PARAMETERS)
  if (options === undefined) return { ok: false, sentence: 'the only supported query parameter is thread_ts' }
  const parsed = schema.omit({ webhook: true }).safeParse({ thread: options.get('thread') })
  if (!parsed.success) return { ok: false, sentence: `thread_ts: ${parsed.error.issues[0]?.message}` }
  const webhook = new InMemorySecret(`https://hooks.slack.com/services/${parts.join('/')}`)
  return { ok: true, settings: { ...parsed.data, webhook } }
}
