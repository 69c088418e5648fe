import { z } from 'zod'
import { InMemorySecret } from '../../../config/secret.ts'
import { duration, secret } from '../../../config/values.ts'
import { HOUR_MS, MINUTE_MS } from '../../../core/time.ts'
import { tlsSchema } from '../../../io/tls/pinning.ts'
import type { ChannelDriver, ShortUrlParseResult } from '../../../ports/notifier.ts'
import type { InferSettings } from '../../../ports/settings.ts'
import { serverUrlSchema, tryDecode } from '../addresses.ts'
import { invalidShortUrl } from '../short-url.ts'

const MAX_SERVERS = 8

/** The settings that are not secret. They are also used to validate a short URL. */
const publicSettings = {
  servers: z
    .array(serverUrlSchema())
    .min(1, 'at least one address is required')
    .max(MAX_SERVERS)
    .refine((urls) => new Set(urls).size === urls.length, 'an address is listed twice')
    .describe(
      'The URL of each Alertmanager, such as http://10.0.0.5:9093, including any base path. Each one receives ' +
        'every alert, because Alertmanagers do not share alerts. A server that is down catches up later. Do not use a load balancer.',
    ),
  user: z
    .string()
    .min(1)
    .max(200)
    .regex(/^[^:]*$/, 'the user name cannot contain a colon')
    .optional()
    .describe('The user name for basic authentication.'),
  tls: tlsSchema().optional(),
  timeout: duration(100, 60_000).default(10_000).describe('The timeout for a request to one Alertmanager server.'),
  firingFor: duration(2 * MINUTE_MS, 168 * HOUR_MS)
    .default(5 * MINUTE_MS)
    .describe(
      'How long Alertmanager keeps an alert firing after the last push. Alerts are pushed every minute, so they expire only if the ' +
        'pushes stop, for example when the watchdog is shut down or the channel is removed. Allow enough time for the watchdog’s machine to reboot.',
    ),
}

const publicSchema = z.strictObject(publicSettings)

/** The configuration of an `alertmanager` channel. */
export const schema = z
  .strictObject({
    ...publicSettings,
    password: secret().optional().describe('The password for `user`, given as a secret.'),
    token: secret('token')
      .optional()
      .describe('A token that is sent as `Authorization: Bearer TOKEN`, instead of user and password.'),
  })
  .superRefine(({ user, password, token }, context) => {
    if ((user === undefined) !== (password === undefined)) {
      context.addIssue({
        code: 'custom',
        path: ['password'],
        message: 'user and password must be set together',
      })
    }
    if (user !== undefined && token !== undefined) {
      context.addIssue({
        code: 'custom',
        path: ['token'],
        message: 'set either a token or a user and password, not both',
      })
    }
  })

export type AlertmanagerSettings = InferSettings<typeof schema>

/** The channel driver for Prometheus Alertmanager. Alertmanager routes the watchdog's alerts like any other alerts. */
export const alertmanagerDriver = {
  type: 'alertmanager',
  schema,
  // Alertmanager has no rate limit of its own, so this limit only smooths out bursts of alerts.
  rate: { burst: 100, refillMs: 100 },
  forwardsToWatchdog: true,
  schemes: ['alertmanager', 'alertmanagers'],
  fromUrl,
  listServers: ({ servers }) => servers,
  async create(name, settings) {
    const { AlertmanagerNotifier } = await import('./notifier.ts')
    return new AlertmanagerNotifier(name, settings)
  },
} satisfies ChannelDriver<AlertmanagerSettings>

/** Parses `alertmanager://user:password@host:9093/path`, which uses http, or `alertmanagers://`, which uses https. */
export function fromUrl(url: URL): ShortUrlParseResult<AlertmanagerSettings> {
  if (url.search !== '' || url.hash !== '') return invalidShortUrl('the URL cannot have a query or a fragment')
  if (url.host === '') return invalidShortUrl('expected an Alertmanager hostname')
  const user = tryDecode(url.username)
  const password = tryDecode(url.password)
  if (user === undefined || password === undefined)
    return invalidShortUrl('the user or the password is not percent-encoded')
  if ((user === '') !== (password === '')) return invalidShortUrl('user and password must be set together')
  const scheme = url.protocol === 'alertmanagers:' ? 'https' : 'http'
  const parsed = publicSchema.safeParse({
    servers: [`${scheme}://${url.host}${url.pathname}`],
    ...(user === '' ? {} : { user }),
  })
  if (!parsed.success) return invalidShortUrl(parsed.error.issues.map(({ message }) => message).join('; '))
  return {
    ok: true,
    settings: { ...parsed.data, ...(password === '' ? {} : { password: new InMemorySecret(password) }) },
  }
}
