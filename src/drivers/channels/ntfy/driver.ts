import { z } from 'zod'
import { InMemorySecret } from '../../../config/secret.ts'
import { duration, secret } from '../../../config/values.ts'
import { tlsSchema } from '../../../io/tls/pinning.ts'
import type { ButtonFacts, ChannelDriver, ShortUrlParseResult } from '../../../ports/notifier.ts'
import type { InferSettings } from '../../../ports/settings.ts'
import { serverUrlSchema, tryDecode } from '../addresses.ts'
import { QUIET_HOURS_ADVICE } from '../ring-advice.ts'
import { parseUrlOptions, type UrlOptions } from '../short-url.ts'
import { isGeneratedTopic, tryRevealTopic } from './topics.ts'

export { generateTopic, isGeneratedTopic } from './topics.ts'

export const TOPIC_PATTERN = /^[-_A-Za-z0-9]{1,64}$/

const topicSchema = () =>
  z.union([
    z.string().regex(TOPIC_PATTERN, 'a topic must be 1 to 64 letters, digits, dashes or underscores'),
    secret('token'),
  ])

export const schema = z
  .strictObject({
    server: serverUrlSchema().prefault('https://ntfy.sh').describe('The ntfy server.'),
    topic: topicSchema().describe(
      'The ntfy topic to publish to. On a public server, anyone who knows the topic can read the messages, so make it `watchdog-` followed by 32 random hex digits, and specify it as a secret.',
    ),
    answerTopic: topicSchema()
      .optional()
      .describe(
        'A second, random topic, to which `buttons` post their presses. It must be protected by a login, or be `watchdog-` followed by 32 random hex digits. On a server that requires a login, run `ntfy access everyone TOPIC write-only` for it, and let the channel’s user read it.',
      ),
    clear: z
      .boolean()
      .optional()
      .describe(
        'Whether to remove a notification from the phone once it is resolved or acknowledged. It is off by default, because an iPhone can show an empty notification with a sound instead.',
      ),
    token: secret('token').optional().describe('An access token, if the server requires one.'),
    username: z.string().min(1).optional().describe('A user name to use with `password` instead of a token.'),
    password: secret().optional().describe('The password for `username`.'),
    tls: tlsSchema().optional(),
    timeout: duration(100, 60_000).prefault('10s').describe('The timeout for sending one message.'),
  })
  .refine(({ username, password }) => (username === undefined) === (password === undefined), {
    error: 'username and password must be set together',
    path: ['username'],
  })
  .refine(({ token, username }) => token === undefined || username === undefined, {
    error: 'set either token or username and password, not both',
    path: ['token'],
  })

export type NtfySettings = InferSettings<typeof schema> & {
  /** Extra fields to send with every message. Only a short URL can set them. */
  readonly extraFields?: Readonly<Record<string, string>>
}

const URL_FORMAT =
  'ntfy://HOST/TOPIC, with USER:PASSWORD@ before the host or ?token=TOKEN, and ?scheme=http for plain HTTP'

const URL_PARAMETER_ALIASES = {
  scheme: 'scheme',
  token: 'token',
  disabletls: 'disabletls',
  disabletlsverification: 'unverified',
  cache: 'cache',
  firebase: 'firebase',
  email: 'email',
  answertopic: 'answertopic',
  clear: 'clear',
}
/**
 * The ntfy options that are accepted in a short URL but have no effect. `delay` is deliberately not listed. A URL that
 * sets it is rejected, because alerts must not be delayed.
 */
const IGNORED_URL_PARAMETERS = [
  'title',
  'tags',
  'priority',
  'actions',
  'click',
  'attach',
  'filename',
  'icon',
  'markdown',
]

/** The channel driver for ntfy.sh and self-hosted ntfy servers. */
export const ntfyDriver = {
  type: 'ntfy',
  schema,
  // ntfy allows each client a burst of 60 requests, then one every 5 s. Ten requests are reserved for verifying
  // delivery.
  rate: { burst: 50, refillMs: 5000 },
  ringAdvice: `On Android, open the notification settings of ntfy, and let its high and max priorities override "Do Not Disturb". On an iPhone, turn on critical alerts in ntfy 1.8 or later, because nothing else passes the mute switch. A server of your own needs \`upstream-base-url\` to reach an iPhone in time. If the app has no critical alerts, leave the sound on, and allow ntfy in each Focus under Settings. ${QUIET_HOURS_ADVICE}`,
  findButtonProblem,
  inspectButtons,
  schemes: ['ntfy'],
  fromUrl,
  listServers: ({ server }) => [server],
  async create(name, settings) {
    const { NtfyNotifier } = await import('./notifier.ts')
    return new NtfyNotifier(name, settings)
  },
} satisfies ChannelDriver<NtfySettings>

const RANDOM_TOPIC_FORM = '"watchdog-" followed by the output of "openssl rand -hex 16"'

export const hasLogin = ({ token, username }: NtfySettings) => token !== undefined || username !== undefined

function findButtonProblem(settings: NtfySettings): string | undefined {
  if (settings.answerTopic === undefined) {
    return `buttons need a second, random topic; set answerTopic (answertopic in a URL) to ${RANDOM_TOPIC_FORM}, or run \`setup notifications\``
  }
  const topic = tryRevealTopic(settings.topic)
  const answerTopic = tryRevealTopic(settings.answerTopic)
  if (topic !== undefined && topic === answerTopic) return 'answerTopic must differ from topic; choose a random name'
  if (hasLogin(settings)) return undefined
  if (isGuessable(topic))
    return 'whoever can read the topic can press, so buttons need a protected topic with a login, or one that "setup notifications" has generated'
  if (!isGuessable(answerTopic)) return undefined
  return `its answerTopic has no login, and does not count as random; set it to ${RANDOM_TOPIC_FORM}, or run \`setup notifications\``
}

/** A secret that cannot be read yet is checked at the press. */
const isGuessable = (topic: string | undefined) => topic !== undefined && !isGeneratedTopic(topic)

/** Says what `NtfyPressReader.checkPrivacy` will ask the server at a press. */
function inspectButtons(settings: NtfySettings): ButtonFacts {
  const { server } = settings
  const keys = (['topic', 'answerTopic'] as const).filter((key) => isGuessable(tryRevealTopic(settings[key])))
  if (keys.length === 0) return { server }
  return { server, pressCondition: `the server refuses to show its ${keys.join(' and ')} without a login` }
}

function fromUrl(url: URL): ShortUrlParseResult<NtfySettings> {
  const invalid = (reason: string) => ({ ok: false, sentence: `${reason}; expected ${URL_FORMAT}` }) as const
  const [username, password] = [tryDecode(url.username), tryDecode(url.password)]
  const topic = tryDecode(url.pathname.replace(/^\/|\/$/g, ''))
  const options = parseUrlOptions(url, URL_PARAMETER_ALIASES, IGNORED_URL_PARAMETERS)
  if (url.host === '') return invalid('the host is missing')
  if (topic === undefined || !TOPIC_PATTERN.test(topic)) return invalid('exactly one topic must follow the host')
  if (options === undefined) {
    return invalid(
      'the only supported query parameters are scheme, token, disabletls, disabletlsverification, cache, firebase, email, answertopic and clear',
    )
  }
  const [disablesTls, skipsVerification] = [
    options.getBoolean('disabletls', false),
    options.getBoolean('unverified', false),
  ]
  const scheme = disablesTls === true ? 'http' : (options.get('scheme') ?? 'https')
  if (scheme !== 'https' && scheme !== 'http') return invalid('scheme must be http or https')
  if (disablesTls === undefined || skipsVerification === undefined)
    return invalid('disabletls and disabletlsverification must be yes or no')
  if (username === undefined || password === undefined)
    return invalid('the user or the password is not percent-encoded')
  if (username !== '' && password === '') return invalid('the password is missing')
  // As in other ntfy clients, a password without a user name is treated as an access token.
  const bearer = options.get('token') ?? (username === '' && password !== '' ? password : undefined)
  if (bearer !== undefined && username !== '') return invalid('use either a token or a user and password, not both')
  const [answerTopic, clear] = [options.get('answertopic'), options.getBoolean('clear', false)]
  if (answerTopic !== undefined && !TOPIC_PATTERN.test(answerTopic)) return invalid('answertopic is not a valid topic')
  if (clear === undefined) return invalid('clear must be yes or no')
  return {
    ok: true,
    settings: {
      server: `${scheme}://${url.host}`,
      topic: new InMemorySecret(topic),
      ...(answerTopic === undefined ? {} : { answerTopic: new InMemorySecret(answerTopic) }),
      ...(clear ? { clear } : {}),
      ...(bearer === undefined ? {} : { token: new InMemorySecret(bearer) }),
      ...(username === '' ? {} : { username, password: new InMemorySecret(password) }),
      ...(skipsVerification ? { tls: { verify: false } } : {}),
      ...parseExtraFields(options),
      timeout: 10_000,
    },
  }
}

/**
 * Converts the `cache`, `firebase` and `email` options of a short URL to message fields. These options control where
 * messages are stored or forwarded, so it would be unsafe to ignore them.
 */
function parseExtraFields(options: UrlOptions): Pick<NtfySettings, 'extraFields'> {
  const disabledField = (name: 'cache' | 'firebase') =>
    options.getBoolean(name, true) === true ? {} : { [name]: 'no' }
  const email = options.get('email')
  const extraFields = {
    ...disabledField('cache'),
    ...disabledField('firebase'),
    ...(email === undefined ? {} : { email }),
  }
  return Object.keys(extraFields).length === 0 ? {} : { extraFields }
}
