import { z } from 'zod'
import { secret } from '../../config/values.ts'
import { parseJsonObject } from '../../core/json.ts'
import type { HttpResponse } from '../../io/http-client/call.ts'
import type { HeartbeatDriver, HeartbeatOutcome, HeartbeatReport, HeartbeatSender } from '../../ports/heartbeat.ts'
import type { InferSettings } from '../../ports/settings.ts'
import {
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
import { formatHeartbeatLine, truncateUtf8 } from './report-text.ts'

/** The configuration of an `uptime-kuma` heartbeat. */
export const schema = z.strictObject({
  url: secret('token').describe(
    'The Push monitor’s URL, as shown in Uptime Kuma (`https://HOST/api/push/TOKEN...`). Keep it secret: anyone who has it can report the watchdog as healthy.',
  ),
  ...httpSettings(),
})

type UptimeKumaSettings = InferSettings<typeof schema>

/**
 * The heartbeat driver for an Uptime Kuma Push monitor. Kuma marks the monitor as down if a push is more than one
 * second late (`bufferTime` in server/model/monitor.js, 2.5.3). The driver therefore pushes three times per period, so
 * that a single late push does not raise an alarm. Kuma does not rate-limit pushes.
 */
export const uptimeKumaDriver = {
  type: 'uptime-kuma',
  schema,
  heartbeatsPerPeriod: 3,
  maxPerMinute: 30,
  listServers: ({ url }) => [url],
  create: async (name, settings) => new UptimeKuma(name, settings, await loadHttpClient()),
} satisfies HeartbeatDriver<UptimeKumaSettings>

/** The message is kept short because it is sent in the query string and appears in Kuma's notifications. */
const MAX_MESSAGE_BYTES = 1_000

/**
 * Sends heartbeats to an Uptime Kuma Push monitor (see `server/routers/api-router.js`). The query parameters are:
 * - `status`: `up` or `down`.
 * - `msg`: a human-readable description.
 * - `ping`: the duration of the previous request in milliseconds, which Kuma plots.
 *
 * Kuma responds with `{"ok":true}`. It responds to every error with 404 and `ok: false`, and only `msg` tells an
 * unknown token or a paused monitor from a failure of its database.
 */
class UptimeKuma implements HeartbeatSender {
  readonly name: string
  readonly type = 'uptime-kuma'
  readonly #settings: UptimeKumaSettings
  readonly #call: HttpCaller
  #lastDurationMs: number | undefined

  constructor(name: string, settings: UptimeKumaSettings, call: HttpCaller) {
    this.name = name
    this.#settings = settings
    this.#call = call
  }

  send(report: HeartbeatReport, signal: AbortSignal): Promise<HeartbeatOutcome> {
    return catchMissingSecret(async () => {
      const url = parseSecretUrl(this.#settings.url.reveal())
      if (url === undefined) return heartbeatFailure('bad-address', INVALID_URL_MESSAGE)
      // The push URL that users copy from Kuma already contains these parameters, so overwrite them instead of
      // appending.
      url.searchParams.set('status', report.isHealthy ? 'up' : 'down')
      url.searchParams.set('msg', truncateUtf8(formatHeartbeatLine(report), MAX_MESSAGE_BYTES))
      url.searchParams.set('ping', this.#lastDurationMs === undefined ? '' : String(Math.round(this.#lastDurationMs)))
      const startedMs = performance.now()
      const response = await this.#call({
        url: url.href,
        timeoutMs: this.#settings.timeout,
        signal,
        tls: this.#settings.tls,
      })
      if (!response.ok) return noResponseFailure(response)
      this.#lastDurationMs = performance.now() - startedMs
      return classifyPushResponse(response)
    })
  }
}

function classifyPushResponse(response: HttpResponse): HeartbeatOutcome {
  const { status, text } = response
  const body = parsePushResponse(text)
  // Depending on its version, Kuma sends this error with status 404, 500 or 200.
  if (body?.ok === false && /not found or not active/i.test(body.msg)) {
    const sentence = `Uptime Kuma has no active Push monitor with this URL (${status}): check whether it is paused or deleted`
    return heartbeatFailure('not-found', sentence)
  }
  // The message is not quoted, because that of a database error may have the query with the token.
  if (body?.ok === false && (status === 404 || status === 500)) {
    const sentence = `Uptime Kuma could not record the heartbeat (${status}): check its database and its log`
    return heartbeatFailure('server-error', sentence)
  }
  if (status < 200 || status >= 300) return outcomeFromStatus(response)
  if (body === undefined) {
    return heartbeatFailure(
      'malformed-answer',
      `the response (HTTP ${status}) is not from Uptime Kuma: check that the URL belongs to a Push monitor`,
    )
  }
  return body.ok ? HEARTBEAT_ACCEPTED : heartbeatFailure('rejected', 'Uptime Kuma rejected the heartbeat (ok: false)')
}

function parsePushResponse(text: string): { readonly ok: boolean; readonly msg: string } | undefined {
  const { ok, msg } = parseJsonObject(text) ?? {}
  return typeof ok === 'boolean' ? { ok, msg: typeof msg === 'string' ? msg : '' } : undefined
}
