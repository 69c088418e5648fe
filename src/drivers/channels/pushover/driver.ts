import { z } from 'zod'
import { InMemorySecret } from '../../../config/secret.ts'
import { duration, secret } from '../../../config/values.ts'
import { HOUR_MS, MINUTE_MS } from '../../../core/time.ts'
import type { ChannelDriver, ShortUrlParseResult } from '../../../ports/notifier.ts'
import type { InferSettings } from '../../../ports/settings.ts'
import { serverUrlSchema, tryDecode } from '../addresses.ts'
import { parseUrlOptions } from '../short-url.ts'

const DEVICE_LIST_PATTERN = /^[A-Za-z0-9_-]{1,25}(?:,[A-Za-z0-9_-]{1,25})*$/

export const schema = z.strictObject({
  token: secret('token').describe('The API token of your Pushover application.'),
  user: secret('token').describe('The user key or group key to send notifications to.'),
  device: z
    .string()
    .regex(DEVICE_LIST_PATTERN, 'expected a comma-separated list of device names')
    .optional()
    .describe('The devices to notify, separated by commas. By default, all of the user’s devices are notified.'),
  sound: z
    .string()
    .regex(/^[A-Za-z0-9_-]{1,30}$/, 'expected a sound name')
    .optional()
    .describe('The sound to play instead of the user’s default.'),
  untilAcknowledged: z
    .enum(['never', 'emergency', 'critical'])
    .prefault('emergency')
    .describe(
      'The minimum severity for Pushover priority 2, which repeats a message until it is acknowledged on a phone. Critical alerts that are not repeated use priority 1, which bypasses the phone’s quiet hours.',
    ),
  repeatEvery: duration(30_000, 10_800_000)
    .prefault('1m')
    .describe(
      'How often Pushover repeats an unacknowledged message. It allows 50 repeats, so they are at least a fiftieth of `repeatFor` apart.',
    ),
  repeatFor: duration(30_000, 10_800_000)
    .prefault('1h')
    .describe('How long Pushover keeps repeating an unacknowledged message.'),
  apiUrl: serverUrlSchema().prefault('https://api.pushover.net').describe('The base URL of the Pushover API.'),
  timeout: duration(100, 60_000).prefault('10s').describe('The timeout for sending one message.'),
})

export type PushoverSettings = InferSettings<typeof schema>

const URL_FORMAT = 'pushover://shoutrrr:TOKEN@USER, with ?devices=ONE,OTHER to notify only those devices'
const KEY_PATTERN = /^[A-Za-z0-9]{1,64}$/

/** The channel driver for Pushover, which repeats the most urgent messages until they are acknowledged. */
export const pushoverDriver = {
  type: 'pushover',
  schema,
  // Pushover has a monthly message quota and allows at most two concurrent requests.
  rate: { burst: 20, refillMs: 2000 },
  ringAdvice:
    'To pass "Do Not Disturb", open the settings of the Pushover app. On Android, let it play high-priority messages as alarms. On an iPhone, turn on its Critical Alerts for high and emergency priority.',
  schemes: ['pushover'],
  fromUrl,
  listServers: ({ apiUrl }) => [apiUrl],
  async create(name, settings) {
    const { PushoverNotifier } = await import('./notifier.ts')
    return new PushoverNotifier(name, settings)
  },
} satisfies ChannelDriver<PushoverSettings>

function fromUrl(url: URL): ShortUrlParseResult<PushoverSettings> {
  const invalid = (reason: string) => ({ ok: false, sentence: `${reason}; expected ${URL_FORMAT}` }) as const
  const token = tryDecode(url.password)
  const options = parseUrlOptions(url, { devices: 'device' }, ['priority', 'title'])
  if (token === undefined || !KEY_PATTERN.test(token)) return invalid('the application token is missing')
  if (!KEY_PATTERN.test(url.host)) return invalid('the user key is missing')
  if (url.pathname !== '' && url.pathname !== '/') return invalid('a path is not allowed')
  if (options === undefined) return invalid('the only supported query parameter is devices')
  const device = options.get('device') ?? ''
  if (device !== '' && !DEVICE_LIST_PATTERN.test(device))
    return invalid('devices must be a comma-separated list of names')
  return {
    ok: true,
    settings: {
      token: new InMemorySecret(token),
      user: new InMemorySecret(url.host),
      ...(device === '' ? {} : { device }),
      untilAcknowledged: 'emergency',
      repeatEvery: MINUTE_MS,
      repeatFor: HOUR_MS,
      apiUrl: 'https://api.pushover.net',
      timeout: 10_000,
    },
  }
}
