import { z } from 'zod'
import { secret } from '../../config/values.ts'
import type { HttpResponse } from '../../io/http-client/call.ts'
import type { HeartbeatDriver, HeartbeatOutcome, HeartbeatReport, HeartbeatSender } from '../../ports/heartbeat.ts'
import type { InferSettings } from '../../ports/settings.ts'
import {
  appendPath,
  catchMissingSecret,
  HEARTBEAT_ACCEPTED,
  type HttpCaller,
  heartbeatFailure,
  httpSettings,
  INVALID_URL_MESSAGE,
  loadHttpClient,
  noResponseFailure,
  outcomeFromStatus,
  parseSecretUrl,
} from './call.ts'
import { formatHeartbeatText, truncateUtf8 } from './report-text.ts'

/** The configuration of a `healthchecks` heartbeat. */
export const schema = z
  .strictObject({
    url: secret('token')
      .optional()
      .describe(
        'The ping URL of the check as shown in Healthchecks, in either the UUID or the slug format. Keep it secret: anyone who has it can report the watchdog as healthy.',
      ),
    pingKey: secret('token').optional().describe('The project’s ping key, as an alternative to `url`.'),
    slug: z
      .string()
      .regex(/^[a-z0-9_-]{1,100}$/, 'a slug can contain only a-z, 0-9, hyphens and underscores')
      .optional()
      .describe('The slug of the check. Required with `pingKey`.'),
    base: z
      .url({ protocol: /^https?$/, error: 'expected a server URL such as https://hc-ping.com' })
      .prefault('https://hc-ping.com')
      .describe('The base URL for pings, used with `pingKey`. For a self-hosted server, use `https://HOST/ping`.'),
    create: z
      .boolean()
      .default(false)
      .describe('Create the check on the first ping (`?create=1`) if it does not exist. This works only with a slug.'),
    ...httpSettings(),
  })
  .refine(({ url, pingKey, slug }) => (url === undefined) !== (pingKey === undefined && slug === undefined), {
    path: ['url'],
    error: 'set either a ping URL or a ping key with a slug, not both',
  })
  .refine(({ pingKey, slug }) => (pingKey === undefined) === (slug === undefined), {
    path: ['slug'],
    error: 'pingKey and slug must be set together',
  })

type HealthchecksSettings = InferSettings<typeof schema>

/** The heartbeat driver for hosted and self-hosted Healthchecks. */
export const healthchecksDriver = {
  type: 'healthchecks',
  schema,
  listServers: ({ url, base }) => [url ?? base],
  create: async (name, settings) => new Healthchecks(name, settings, await loadHttpClient()),
} satisfies HeartbeatDriver<HealthchecksSettings>

/**
 * The number of bytes of a ping's body that a Healthchecks server stores by default (`PING_BODY_LIMIT`). The hosted
 * service, hc-ping.com, accepts 100 kB.
 */
const DEFAULT_BODY_LIMIT = 10_000
const MAX_BODY_LIMIT = 100_000
const MAX_RESPONSE_LENGTH = 200

/**
 * Sends heartbeats through the Healthchecks pinging API (https://healthchecks.io/docs/http_api/). A request to the ping
 * URL reports success. Appending `/start` reports the start of a run, and appending `/fail` reports a failure.
 *
 * Requests deliberately omit the run ID (`rid`), so that any later success or failure ping finishes the run. With a run
 * ID, a killed process would leave its run unfinished. Healthchecks would then mark the check as down after the grace
 * time, even if other pings arrive. See `Check.ping` and `Check.get_status` in hc/api/models.py, healthchecks 4.3.
 */
export class Healthchecks implements HeartbeatSender {
  readonly name: string
  readonly type = 'healthchecks'
  readonly #settings: HealthchecksSettings
  readonly #call: HttpCaller
  #bodyLimit = DEFAULT_BODY_LIMIT

  constructor(name: string, settings: HealthchecksSettings, call: HttpCaller) {
    this.name = name
    this.#settings = settings
    this.#call = call
  }

  send(report: HeartbeatReport, signal: AbortSignal): Promise<HeartbeatOutcome> {
    return this.#ping(report.isHealthy ? [] : ['fail'], formatHeartbeatText(report), signal)
  }

  start(report: HeartbeatReport, signal: AbortSignal): Promise<HeartbeatOutcome> {
    return this.#ping(['start'], `${report.sender}: started`, signal)
  }

  #ping(action: readonly string[], body: string, signal: AbortSignal): Promise<HeartbeatOutcome> {
    return catchMissingSecret(async () => {
      const checkUrl = this.#pingUrl()
      if (checkUrl === undefined) return heartbeatFailure('bad-address', INVALID_URL_MESSAGE)
      const url = appendPath(checkUrl, ...action)
      const response = await this.#call({
        url: url.href,
        body: truncateUtf8(body, this.#bodyLimit),
        headers: { 'content-type': 'text/plain; charset=utf-8' },
        timeoutMs: this.#settings.timeout,
        signal,
        tls: this.#settings.tls,
      })
      if (!response.ok) return noResponseFailure(response)
      this.#updateBodyLimit(response)
      return this.#classifyResponse(response)
    })
  }

  #pingUrl(): URL | undefined {
    const { url, pingKey, slug = '', base, create } = this.#settings
    const address = parseSecretUrl(url?.reveal() ?? base)
    if (address === undefined) return undefined
    const checkUrl = pingKey === undefined ? address : appendPath(address, pingKey.reveal(), slug)
    if (create) checkUrl.searchParams.set('create', '1')
    return checkUrl
  }

  #updateBodyLimit({ headers }: HttpResponse): void {
    const limit = Number(headers['ping-body-limit'])
    if (Number.isInteger(limit) && limit >= 0) this.#bodyLimit = Math.min(limit, MAX_BODY_LIMIT)
  }

  #classifyResponse(response: HttpResponse): HeartbeatOutcome {
    const { status, text, retryAfterMs } = response
    // Older servers respond with 200 even if they ignored the ping. The body is then `OK (not found)` or `OK (rate
    // limited)`.
    const excerpt = status === 200 ? text.slice(0, 100) : ''
    if (status === 404 || /\(not found\)/i.test(excerpt))
      return heartbeatFailure('not-found', this.#notFoundMessage(status))
    if (status === 429 || /\(rate limited\)/i.test(excerpt)) {
      return heartbeatFailure(
        'rate-limited',
        'Healthchecks accepts at most 5 pings per minute for each check',
        retryAfterMs,
      )
    }
    if (status === 409) {
      return heartbeatFailure(
        'ambiguous',
        'several checks in the project have this slug (409), so none was pinged: make the slug unique, or use the check’s UUID ping URL',
      )
    }
    if (status === 400) {
      return heartbeatFailure(
        'rejected',
        'Healthchecks does not recognise this ping URL (400): copy it from the check again',
      )
    }
    // Healthchecks responds with a word or two of plain text. Anything else is probably a login page or a proxy.
    if (status >= 200 && status < 300 && (text.length > MAX_RESPONSE_LENGTH || text.includes('<'))) {
      return heartbeatFailure(
        'malformed-answer',
        `the response (HTTP ${status}) is not from Healthchecks: check the ping URL`,
      )
    }
    return status === 201 ? HEARTBEAT_ACCEPTED : outcomeFromStatus(response)
  }

  #notFoundMessage(status: number): string {
    const problem =
      this.#settings.slug === undefined ? 'no check with this ping URL' : 'no check with this ping key and slug'
    const remedy =
      this.#settings.slug === undefined || this.#settings.create
        ? 'copy the check’s ping URL again'
        : 'create the check, or set `create: true`'
    return `Healthchecks has ${problem} (${status}): ${remedy}`
  }
}
