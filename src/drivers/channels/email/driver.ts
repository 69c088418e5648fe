import { z } from 'zod'
import { InMemorySecret } from '../../../config/secret.ts'
import { duration, networkAddress, port, secret } from '../../../config/values.ts'
import { tlsSchema } from '../../../io/tls/pinning.ts'
import type { ChannelDriver, ShortUrlParseResult } from '../../../ports/notifier.ts'
import type { InferSettings } from '../../../ports/settings.ts'
import { tryDecode } from '../addresses.ts'
import { adviseAllowingApp } from '../ring-advice.ts'
import { invalidShortUrl, parseUrlOptions, type UrlOptions } from '../short-url.ts'

export const SECURITY_MODES = ['starttls', 'tls', 'none'] as const
type Security = (typeof SECURITY_MODES)[number]

/** The default ports come from RFC 6409 (submission), RFC 8314 (implicit TLS) and RFC 5321. */
const DEFAULT_PORTS: Readonly<Record<Security, number>> = { starttls: 587, tls: 465, none: 25 }

/** A server on this port sends nothing until the TLS handshake is complete (RFC 8314, 3.3). */
const TLS_PORT = DEFAULT_PORTS.tls

/**
 * Returns the effective security mode. On the implicit TLS port, `starttls` is treated as `tls`, because the client and
 * the server would otherwise both wait for the other to send first.
 */
export function effectiveSecurity({ security, port }: Pick<EmailSettings, 'security' | 'port'>): Security {
  return security === 'starttls' && port === TLS_PORT ? 'tls' : security
}

/** Matches a bare envelope address in plain ASCII, without a display name or quoting. */
const ADDRESS_PATTERN = /^[\w.!#$%&'*+/=?^`{|}~-]{1,64}@[A-Za-z0-9](?:[A-Za-z0-9.-]{0,251}[A-Za-z0-9])?$/
const INVALID_ADDRESS_MESSAGE = 'expected an e-mail address such as admin@example.org'
const MAX_RECIPIENTS = 50

const emailAddressSchema = () =>
  z.string({ error: INVALID_ADDRESS_MESSAGE }).regex(ADDRESS_PATTERN, INVALID_ADDRESS_MESSAGE)

/** The settings that are not secret. They are also used to validate a short URL. */
const publicSettings = {
  host: networkAddress().describe('The mail server’s hostname or IP address.'),
  port: port()
    .optional()
    .describe(
      'The TCP port of the mail server. The default is 587 with `starttls`, 465 with `tls` and 25 with `none`.',
    ),
  security: z
    .enum(SECURITY_MODES)
    .default('starttls')
    .describe(
      'How the connection is encrypted: `starttls` (the server must offer it), `tls` (implicit TLS) or `none`. ' +
        'On port 465 `starttls` means `tls`, too. ' +
        'A password is never sent over an unencrypted connection.',
    ),
  user: z
    .string()
    .min(1)
    .max(320)
    .optional()
    .describe('The user to log in as. Omit it if the server requires no login.'),
  from: emailAddressSchema().describe(
    'The sender address. Its domain is also used in the Message-IDs that group messages into threads.',
  ),
  to: z
    .array(emailAddressSchema())
    .min(1, 'at least one address is required')
    .max(MAX_RECIPIENTS)
    .refine((addresses) => new Set(addresses).size === addresses.length, 'an address is listed twice')
    .describe(
      'The recipients. A message counts as delivered once the server accepts it for one of them. Temporarily rejected recipients are ' +
        'retried later. Permanently rejected ones are listed in the alert’s timeline. Use a separate channel for each recipient who ' +
        'must receive every message.',
    ),
  helo: networkAddress().optional().describe('The name to send in EHLO. The default is this machine’s hostname.'),
  tls: tlsSchema().optional(),
  timeout: duration(1_000, 600_000)
    .default(60_000)
    .describe('The timeout for sending one message, covering the whole SMTP session.'),
}

const publicSchema = z.strictObject(publicSettings)

/** Checks that a password comes with a user and is sent only over an encrypted connection. */
function validateCredentials(
  { user, security }: z.output<typeof publicSchema>,
  hasPassword: boolean,
): string | undefined {
  if (hasPassword !== (user !== undefined)) return 'user and password must be set together'
  if (hasPassword && security === 'none') return 'a password is only sent over TLS: set security to starttls or tls'
  return undefined
}

/** The configuration of an `email` channel. */
export const schema = z
  .strictObject({
    ...publicSettings,
    password: secret().optional().describe('The password for `user`, given as a secret.'),
  })
  .superRefine((settings, context) => {
    const message = validateCredentials(settings, settings.password !== undefined)
    if (message !== undefined) context.addIssue({ code: 'custom', path: ['password'], message })
  })

export type EmailSettings = InferSettings<typeof schema>

/** The email settings with the effective port and security mode filled in. */
export type SmtpSettings = EmailSettings & { readonly port: number }

export function toSmtpSettings(settings: EmailSettings): SmtpSettings {
  const port = settings.port ?? DEFAULT_PORTS[settings.security]
  return { ...settings, port, security: effectiveSecurity(settings) }
}

/** The channel driver that sends email through an SMTP server (RFC 5321). */
export const emailDriver = {
  type: 'email',
  schema,
  // SMTP servers do not advertise a rate limit. Mailbox providers start to reject at a few dozen messages per minute.
  rate: { burst: 20, refillMs: 5_000 },
  ringAdvice: `${adviseAllowingApp('your mail app')} No mail is silent, so also set \`alerts.drill.at\` to a time when you are awake. An app that fetches mail at intervals rings late.`,
  schemes: ['smtp', 'smtps'],
  fromUrl,
  listServers: ({ host }) => [host],
  async create(name, settings) {
    const { EmailNotifier } = await import('./notifier.ts')
    return new EmailNotifier(name, toSmtpSettings(settings))
  },
} satisfies ChannelDriver<EmailSettings>

/** The query parameters of a short URL, including shoutrrr's names (pkg/services/email/smtp/smtp_config.go). */
const URL_PARAMETER_ALIASES = {
  from: 'from',
  fromaddress: 'from',
  to: 'to',
  toaddresses: 'to',
  helo: 'helo',
  clienthost: 'helo',
  security: 'security',
  encryption: 'encryption',
  starttls: 'starttls',
  usestarttls: 'starttls',
  skiptlsverify: 'unverified',
  auth: 'auth',
  timeout: 'timeout',
}
/** `requirestarttls` can be ignored because STARTTLS is always mandatory when it is used. */
const IGNORED_URL_PARAMETERS = ['fromname', 'subject', 'title', 'usehtml', 'requirestarttls']
const SECURITY_BY_ENCRYPTION: Readonly<Record<string, Security>> = {
  none: 'none',
  explicittls: 'starttls',
  implicittls: 'tls',
}

/**
 * Parses `smtp://user:password@host:587/?from=watchdog@example.org&to=anna@example.org,ben@example.org`, which uses
 * STARTTLS, or `smtps://`, which uses implicit TLS. `security=none` disables encryption and cannot be combined with a
 * password.
 */
export function fromUrl(url: URL): ShortUrlParseResult<EmailSettings> {
  const options = parseUrlOptions(url, URL_PARAMETER_ALIASES, IGNORED_URL_PARAMETERS)
  // The error message omits the unknown parameter's name, because a missing `&` could make a password part of that
  // name.
  if (options === undefined)
    return invalidShortUrl(`the only supported query parameters are ${Object.keys(URL_PARAMETER_ALIASES).join(', ')}`)
  if (url.protocol === 'smtps:' && options.get('security'))
    return invalidShortUrl('security cannot be set with smtps://, which always uses TLS')
  if (url.pathname !== '' && url.pathname !== '/') return invalidShortUrl('the URL cannot have a path')
  const auth = options.get('auth')?.toLowerCase()
  if (auth === 'oauth2') return invalidShortUrl('OAuth2 login is not supported')
  const [user, password] = auth === 'none' ? ['', ''] : [tryDecode(url.username), tryDecode(url.password)]
  if (user === undefined || password === undefined)
    return invalidShortUrl('the user or the password is not percent-encoded')
  const helo = options.get('helo')
  const parsed = publicSchema.safeParse({
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    ...(url.port === '' ? {} : { port: Number(url.port) }),
    security: securityFromUrl(url, options),
    ...(user === '' ? {} : { user }),
    from: splitAddressLists(options.all('from'))[0],
    to: splitAddressLists(options.all('to')),
    helo: helo?.toLowerCase() === 'auto' ? undefined : helo,
    ...(options.getBoolean('unverified', false) ? { tls: { verify: false } } : {}),
    timeout: options.get('timeout'),
  })
  if (!parsed.success)
    return invalidShortUrl(parsed.error.issues.map(({ path, message }) => `${String(path[0])}: ${message}`).join('; '))
  const problem = validateCredentials(parsed.data, password !== '')
  if (problem !== undefined) return invalidShortUrl(problem)
  return {
    ok: true,
    settings: { ...parsed.data, ...(password === '' ? {} : { password: new InMemorySecret(password) }) },
  }
}

/** Returns the security mode of a short URL. An unknown value is passed on for the schema to reject. */
function securityFromUrl({ protocol, port }: URL, options: UrlOptions): string {
  if (protocol === 'smtps:') return 'tls'
  const encryption = options.get('encryption')?.toLowerCase() ?? 'auto'
  const explicitMode = options.get('security') ?? SECURITY_BY_ENCRYPTION[encryption]
  if (explicitMode !== undefined || encryption !== 'auto') return explicitMode ?? encryption
  if (Number(port) === TLS_PORT) return 'tls'
  return options.getBoolean('starttls', true) === false ? 'none' : 'starttls'
}

/**
 * Splits comma-separated lists of addresses. Spaces inside an address are converted back to `+`, because URL query
 * decoding turns `a+b@example.org` into `a b@example.org`.
 */
function splitAddressLists(lists: readonly string[]): string[] {
  return lists.flatMap((list) => list.split(',')).map((address) => address.trim().replaceAll(' ', '+'))
}
