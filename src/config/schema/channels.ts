import { z } from 'zod'
import type { ButtonMode, SendMode } from '../../core/alerts/policy.ts'
import { HOUR_MS } from '../../core/time.ts'
import type { Registries } from '../registry.ts'
import { duration, entryName, secret } from '../values.ts'
import { section } from './section.ts'

/** The type of a channel that is given as a single URL. The URL's scheme selects the integration. */
export const URL_CHANNEL_TYPE = 'url'

/** The keys that all channel types have. */
const commonKeys = () => ({
  name: entryName().describe('Name of the channel. Receivers refer to it by this name.'),
  local: z
    .boolean()
    .optional()
    .describe(
      'Whether the channel works without an Internet connection. Such channels are used to report Internet outages. Default: true for `command` channels, false for all others.',
    ),
  rate: section(
    {
      burst: z.int().min(1).max(1000).describe('Maximum number of messages that can be sent in a burst.'),
      refillMs: duration(0, HOUR_MS).describe('The interval between messages once the `burst` limit has been reached.'),
    },
    { refillMs: 'every' },
  )
    .optional()
    .describe('The notification service’s rate limit. Default: the service’s documented limit.'),
})

const buttonsKey = () =>
  z
    .enum(['none', 'acknowledge', 'repair'])
    .transform((mode) => (mode === 'none' ? undefined : mode))
    .optional()
    .describe(
      'The buttons under a ring on ntfy or Telegram. `acknowledge` can end its reminders or cancel a restart. `repair` can also start, resume, restart or reset the guest that has failed, and requires VM.PowerMgmt. Default: `none`.',
    )

const sendsKey = () =>
  z
    .enum(['alerts', 'problems'])
    .optional()
    .describe(
      'What a webhook, a command or a `generic://` URL gets. `alerts` sends each alert with its own severity. `problems` is for one that leads to a phone: it sends the posts that a person gets, with the field `loudness` (`ring`, `sound` or `silent`), which a command also finds in WATCHDOG_ALERT_LOUDNESS. Other URLs ignore this key. Default: `alerts`.',
    )

/**
 * A parsed notification channel. If `type` is `url`, the URL determines which notification service is used. The URL is
 * a secret, so it is not read during parsing.
 */
export type ParsedChannel = Readonly<
  z.output<z.ZodObject<ReturnType<typeof commonKeys>>> & { type: string; buttons?: ButtonMode; sends?: SendMode }
>

/** Returns the schema of a channel, which combines the common keys with those of each type. */
export function channelSchema(channels: Registries['channels']) {
  const variants = Object.values(channels).map((declaration) => {
    for (const key of ['name', 'type', 'local', 'rate', 'buttons', 'sends']) {
      if (key in declaration.schema.shape) throw new TypeError(`channel ${declaration.type} declares the key ${key}`)
    }
    const type = z.literal(declaration.type).describe('The notification service or protocol to use.')
    const buttons = declaration.findButtonProblem && { buttons: buttonsKey() }
    const sends = declaration.canSendProblems && { sends: sendsKey() }
    return declaration.schema.safeExtend({ ...commonKeys(), type, ...buttons, ...sends })
  })
  const urlChannelSchema = z.strictObject({
    ...commonKeys(),
    type: z
      .literal(URL_CHANNEL_TYPE)
      .describe('The notification service or protocol to use. With `url`, the scheme of a URL selects it.'),
    buttons: buttonsKey(),
    sends: sendsKey(),
    url: secret('token').describe(
      'All of the channel’s settings as a single URL, such as `discord://TOKEN@ID`, `ntfy://HOST/TOPIC`, `telegram://TOKEN@telegram?chats=ID`, `gotify://HOST/TOKEN`, `pushover://shoutrrr:TOKEN@USER`, `slack://hook:A-B-C@webhook`, `smtp://USER:PASSWORD@HOST/?from=A&to=B`. The URL contains credentials, so it is treated as a secret.',
    ),
  })
  return z.discriminatedUnion('type', [urlChannelSchema, ...variants] as never)
}
