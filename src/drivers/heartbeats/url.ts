import { z } from 'zod'
import { secret } from '../../config/values.ts'
import type { HeartbeatDriver, HeartbeatOutcome, HeartbeatReport, HeartbeatSender } from '../../ports/heartbeat.ts'
import type { InferSettings } from '../../ports/settings.ts'
import {
  catchMissingSecret,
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

/** The configuration of a `url` heartbeat. */
export const schema = z.strictObject({
  url: secret('token').describe(
    'The URL to request while the watchdog is healthy. Keep it secret: anyone who has it can report the watchdog as healthy.',
  ),
  failUrl: secret('token')
    .optional()
    .describe(
      'The URL to request while the watchdog is unhealthy. Without it, no request is sent, and the missing heartbeat raises the alarm.',
    ),
  method: z
    .enum(['GET', 'POST', 'PUT', 'HEAD'])
    .default('GET')
    .describe(
      'The HTTP method. POST and PUT send a short text body that either reports the watchdog as healthy or lists its problems.',
    ),
  token: secret('token')
    .optional()
    .describe('A token to send as `Authorization: Bearer ...`, if the service requires one.'),
  ...httpSettings(),
})

type UrlSettings = InferSettings<typeof schema>

/** The heartbeat driver for an arbitrary URL. */
export const urlDriver = {
  type: 'url',
  schema,
  listServers: ({ url, failUrl }) => [url, failUrl],
  create: async (name, settings) => new UrlHeartbeat(name, settings, await loadHttpClient()),
} satisfies HeartbeatDriver<UrlSettings>

const MAX_BODY_BYTES = 10_000

/**
 * Sends heartbeats by requesting a URL, for any service that alerts when the requests stop. Any 2xx status is a
 * success.
 */
class UrlHeartbeat implements HeartbeatSender {
  readonly name: string
  readonly type = 'url'
  readonly #settings: UrlSettings
  readonly #call: HttpCaller

  constructor(name: string, settings: UrlSettings, call: HttpCaller) {
    this.name = name
    this.#settings = settings
    this.#call = call
  }

  send(report: HeartbeatReport, signal: AbortSignal): Promise<HeartbeatOutcome> {
    const { url, failUrl, method, token, timeout, tls } = this.#settings
    const secret = report.isHealthy ? url : failUrl
    if (secret === undefined) return Promise.resolve({ ok: true, skipped: true })
    return catchMissingSecret(async () => {
      const address = parseSecretUrl(secret.reveal())
      if (address === undefined) return heartbeatFailure('bad-address', INVALID_URL_MESSAGE)
      const hasBody = method === 'POST' || method === 'PUT'
      const response = await this.#call({
        url: address.href,
        method,
        headers: {
          ...(hasBody ? { 'content-type': 'text/plain; charset=utf-8' } : {}),
          ...(token === undefined ? {} : { authorization: `Bearer ${token.reveal()}` }),
        },
        ...(hasBody ? { body: truncateUtf8(formatHeartbeatText(report), MAX_BODY_BYTES) } : {}),
        timeoutMs: timeout,
        signal,
        tls,
      })
      return response.ok ? outcomeFromStatus(response) : noResponseFailure(response)
    })
  }
}
