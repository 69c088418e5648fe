import { z } from 'zod'
import { InMemorySecret, type Revealable } from '../../../config/secret.ts'
import { duration, secret } from '../../../config/values.ts'
import { tlsSchema } from '../../../io/tls/pinning.ts'
import type { ChannelDriver, ShortUrlParseResult } from '../../../ports/notifier.ts'
import type { InferSettings } from '../../../ports/settings.ts'
import { invalidShortUrl, parseYesNo } from '../short-url.ts'

const HEADER_NAME = /^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,100}$/
const HEADER_VALUE = /^[\t\x20-\x7e]*$/
/** Matches the headers that the watchdog or the HTTP client sets. */
const RESERVED_HEADERS =
  /^(?:content-type|content-length|host|connection|transfer-encoding|expect|upgrade|te|trailer|user-agent|x-watchdog-.*)$/i

export const schema = z
  .strictObject({
    url: z
      .union([z.string().refine(isWebAddress, 'expected a URL that begins with http:// or https://'), secret('token')])
      .describe(
        'The URL to which each message is posted as JSON. If the URL contains a token or password, specify it as a secret.',
      ),
    token: secret('token').optional().describe('A token that is sent as `Authorization: Bearer TOKEN`.'),
    headers: z
      .record(
        z
          .string()
          .regex(HEADER_NAME, 'expected a header name')
          .refine((name) => !RESERVED_HEADERS.test(name), 'this header is reserved and cannot be overridden'),
        z.union([
          z.string().regex(HEADER_VALUE, 'a header value must be one line of printable ASCII'),
          secret('header'),
        ]),
      )
      .prefault({})
      .describe('Additional HTTP headers to send.'),
    signingSecret: secret()
      .optional()
      .describe(
        'The secret for signing each message with `X-Watchdog-Signature: t=SECONDS,v1=HEX`. HEX is the HMAC-SHA256 of `SECONDS.BODY`.',
      ),
    tls: tlsSchema().optional(),
    timeout: duration(100, 60_000).prefault('10s').describe('The timeout for one request.'),
  })
  .refine(({ token, headers }) => token === undefined || !Object.keys(headers).some(isAuthorization), {
    error: 'set either token or an Authorization header, not both',
    path: ['token'],
  })

const isAuthorization = (name: string) => name.toLowerCase() === 'authorization'

function isWebAddress(text: string): boolean {
  return /^https?:\/\//i.test(text) && URL.canParse(text)
}

const METHODS = ['POST', 'PUT', 'PATCH', 'GET'] as const
export type WebhookMethod = (typeof METHODS)[number]

/** The format of the request body, as configured by a shoutrrr-style `generic://` URL. */
export type BodyFormat = {
  /**
   * If true, the body contains only the title, the message and the extra fields, instead of the standard payload. This
   * matches `template=json` in shoutrrr.
   */
  readonly omitsStandardPayload: boolean
  readonly titleKey?: string | undefined
  readonly messageKey?: string | undefined
  /** Additional body fields. Each value is treated as a secret. */
  readonly extraFields: Readonly<Record<string, Revealable>>
}

export type WebhookSettings = InferSettings<typeof schema> & {
  /** `method` and `form` can be set only through a `generic://` URL. */
  readonly method?: WebhookMethod
  readonly form?: BodyFormat
}

/** The channel driver that posts each message as JSON over HTTP. The format of the body is documented in payload.ts. */
export const webhookDriver = {
  type: 'webhook',
  schema,
  rate: { burst: 50, refillMs: 200 },
  schemes: ['generic', 'generic+https', 'generic+http'],
  fromUrl,
  listServers: ({ url }) => [url],
  canSendProblems: true,
  async create(name, settings, sends) {
    const { WebhookNotifier } = await import('./notifier.ts')
    return new WebhookNotifier(name, settings, sends)
  },
} satisfies ChannelDriver<WebhookSettings>

/**
 * The query parameters that configure the channel itself. They are removed from the target URL. To send a parameter
 * with one of these names to the target, prefix the name with two underscores, as in `__title`.
 */
const CHANNEL_URL_PARAMETERS = ['contenttype', 'disabletls', 'template', 'title', 'titlekey', 'messagekey', 'method']
/** Matches the headers that are reserved for the HTTP client or the watchdog. A `generic://` URL may not set them. */
const FORBIDDEN_URL_HEADERS =
  /^(?:content-length|host|connection|transfer-encoding|expect|upgrade|te|trailer|x-watchdog-.*)$/i

/**
 * The query parameters of a `generic://` URL, grouped by purpose. `targetParams` holds the parameters to pass on to the
 * target URL, in their original encoding.
 */
type ClassifiedQuery = {
  readonly targetParams: readonly string[]
  readonly headers: ReadonlyMap<string, string>
  readonly extraFields: ReadonlyMap<string, string>
  readonly options: ReadonlyMap<string, string>
}

/**
 * Parses `generic://HOST/PATH?QUERY` into webhook settings. The target URL uses HTTPS, unless the scheme is
 * `generic+http` or a `generic://` URL has `disabletls=yes`.
 *
 * As in shoutrrr, `@NAME=VALUE` sets a header and `$NAME=VALUE` sets a body field. These parameters are removed from
 * the target URL, because other servers may log that URL. Unrecognised parameters are kept. See
 * pkg/services/specialized/generic in nicholas-fedor/shoutrrr 0.9.1.
 */
export function fromUrl(url: URL): ShortUrlParseResult<WebhookSettings> {
  const { protocol, host } = url
  if (host === '') return invalidShortUrl('the host is missing; expected generic://HOST/PATH')
  const { targetParams, headers, extraFields, options } = classifyQuery(url.search)
  const disableTls = parseYesNo(options.get('disabletls') ?? 'no') === true
  const scheme = protocol === 'generic+http:' || (protocol === 'generic:' && disableTls) ? 'http' : 'https'
  const user = url.username === '' && url.password === '' ? '' : `${url.username}:${url.password}@`
  const address = `${scheme}://${user}${host}${url.pathname}${targetParams.length === 0 ? '' : `?${targetParams.join('&')}`}`
  if (!URL.canParse(address)) return invalidShortUrl('the URL is not valid; expected generic://HOST/PATH')
  const method = METHODS.find((candidate) => candidate === (options.get('method') || 'POST').toUpperCase())
  if (method === undefined) return invalidShortUrl(`method must be one of ${METHODS.join(', ')}`)
  if (!/^(?:json)?$/i.test(options.get('template') ?? '')) return invalidShortUrl('the only supported template is json')
  const type = options.get('contenttype') || undefined
  const allHeaders = [...(type === undefined ? [] : [['content-type', type] as const]), ...headers]
  // The error omits the header's name and value, because either could contain a secret if an `&` is missing from the
  // URL.
  if (
    allHeaders.some(
      ([name, value]) => !HEADER_NAME.test(name) || FORBIDDEN_URL_HEADERS.test(name) || !HEADER_VALUE.test(value),
    )
  ) {
    return invalidShortUrl('a header (@NAME=VALUE) is reserved or contains invalid characters')
  }
  const form = parseBodyFormat(options, extraFields)
  return {
    ok: true,
    settings: {
      url: new InMemorySecret(address),
      headers: Object.fromEntries(allHeaders.map(([name, value]) => [name, new InMemorySecret(value)])),
      ...(method === 'POST' ? {} : { method }),
      form,
      timeout: 10_000,
    },
  }
}

function classifyQuery(search: string): ClassifiedQuery {
  const targetParams: string[] = []
  const headers = new Map<string, string>()
  const extraFields = new Map<string, string>()
  const options = new Map<string, string>()
  /** If a name is repeated, its first value wins. */
  const setIfAbsent = (target: Map<string, string>, name: string, value: string) => {
    if (!target.has(name)) target.set(name, value)
  }
  for (const part of search.slice(1).split('&')) {
    const [name = '', value = ''] = [...new URLSearchParams(part)][0] ?? []
    if (/^@./.test(name)) setIfAbsent(headers, toHeaderName(name.slice(1)), value)
    else if (/^\$./.test(name)) setIfAbsent(extraFields, name.slice(1), value)
    else if (CHANNEL_URL_PARAMETERS.includes(name.toLowerCase())) setIfAbsent(options, name.toLowerCase(), value)
    else if (name.startsWith('__') && CHANNEL_URL_PARAMETERS.includes(name.slice(2).toLowerCase()))
      targetParams.push(part.replace('__', ''))
    else if (part !== '') targetParams.push(part)
  }
  return { targetParams, headers, extraFields, options }
}

/** Converts a name such as `acceptLanguage` to `accept-language`. A name that contains a dash is only lowercased. */
function toHeaderName(name: string): string {
  const dashed = name.includes('-') ? name : name.replace(/(?<=[a-z0-9])(?=[A-Z])/g, '-')
  return dashed.toLowerCase()
}

function parseBodyFormat(
  options: ClassifiedQuery['options'],
  extra: ClassifiedQuery['extraFields'],
): BodyFormat | undefined {
  const omitsStandardPayload = (options.get('template') ?? '') !== ''
  const [titleKey, messageKey] = [options.get('titlekey') || undefined, options.get('messagekey') || undefined]
  if (!omitsStandardPayload && titleKey === undefined && messageKey === undefined && extra.size === 0) return undefined
  return {
    omitsStandardPayload,
    titleKey: titleKey ?? (omitsStandardPayload ? 'title' : undefined),
    messageKey: messageKey ?? (omitsStandardPayload ? 'message' : undefined),
    extraFields: Object.fromEntries([...extra].map(([name, value]) => [name, new InMemorySecret(value)])),
  }
}
