import { z } from 'zod'
import { InMemorySecret } from '../../../config/secret.ts'
import { duration, secret } from '../../../config/values.ts'
import { tlsSchema } from '../../../io/tls/pinning.ts'
import type { ChannelDriver, ShortUrlResult } from '../../../ports/notifier.ts'
import type { SettingsOf } from '../../../ports/settings.ts'
import { serverUrlSchema, tryDecode } from '../addresses.ts'
import { parseUrlOptions } from '../short-url.ts'

export const schema = z.strictObject({
  server: serverUrlSchema().describe('The URL of the Gotify server, including any base path.'),
  token: secret('token').describe('The token of the Gotify application that sends the messages.'),
  clientToken: secret('token')
    .optional()
    .describe(
      'A client token for the same Gotify user. It lets the watchdog verify that its test messages (drills) were delivered.',
    ),
  tls: tlsSchema().optional(),
  timeout: duration(100, 60_000).prefault('10s').describe('The timeout for sending one message.'),
})

export type GotifySettings = SettingsOf<typeof schema>

const URL_FORMAT = 'gotify://HOST/TOKEN, with any base path before the token, and ?disabletls=yes for plain HTTP'

const URL_PARAMETER_ALIASES = { disabletls: 'disabletls', insecureskipverify: 'insecureskipverify' }
/** `useheader` can be ignored because the token is always sent in a header. */
const IGNORED_URL_PARAMETERS = ['priority', 'title', 'useheader', 'date', 'extras']

/** The channel driver for Gotify. */
export const gotifyDriver = {
  type: 'gotify',
  schema,
  // Gotify has no rate limit of its own.
  rate: { burst: 50, refillMs: 200 },
  schemes: ['gotify'],
  fromUrl,
  async create(name, settings) {
    const { GotifyNotifier } = await import('./notifier.ts')
    return new GotifyNotifier(name, settings)
  },
} satisfies ChannelDriver<GotifySettings>

function fromUrl(url: URL): ShortUrlResult<GotifySettings> {
  const wrong = (why: string) => ({ ok: false, sentence: `${why}; expected ${URL_FORMAT}` }) as const
  const segments = url.pathname.split('/').filter((segment) => segment !== '')
  const token = tryDecode(segments.at(-1) ?? '')
  const options = parseUrlOptions(url, URL_PARAMETER_ALIASES, IGNORED_URL_PARAMETERS)
  if (url.host === '') return wrong('the host is missing')
  if (url.username !== '' || url.password !== '') return wrong('the URL cannot contain a user or password')
  if (token === undefined || !/^[\x21-\x7e]{1,200}$/.test(token)) return wrong('the path must end with the token')
  if (options === undefined) return wrong('the only supported query parameters are disabletls and insecureskipverify')
  const isPlain = options.isYes('disabletls', false)
  const skipsVerification = options.isYes('insecureskipverify', false)
  if (isPlain === undefined) return wrong('disabletls must be yes or no')
  if (skipsVerification === undefined) return wrong('insecureskipverify must be yes or no')
  const scheme = isPlain ? 'http' : 'https'
  const server = [`${scheme}://${url.host}`, ...segments.slice(0, -1)].join('/')
  const tls = skipsVerification ? { tls: { verify: false } as const } : {}
  return { ok: true, settings: { server, token: new InMemorySecret(token), ...tls, timeout: 10_000 } }
}
