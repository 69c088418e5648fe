import { z } from 'zod'
import { entryName, secret } from '../../config/values.ts'
import type { HeartbeatDriver, HeartbeatOutcome, HeartbeatReport, HeartbeatSender } from '../../ports/heartbeat.ts'
import type { InferSettings } from '../../ports/settings.ts'
import {
  appendPath,
  catchMissingSecret,
  type HttpCaller,
  heartbeatFailure,
  httpSettings,
  loadHttpClient,
  noResponseFailure,
  outcomeFromStatus,
  parseSecretUrl,
} from './call.ts'
import { truncateUtf8 } from './report-text.ts'

const INVALID_ADDRESS_MESSAGE =
  'expected the other watchdog’s URL, such as https://watch.example.org:8000, without credentials, query or fragment'

/** The configuration of a `watchdog` heartbeat. */
export const schema = z.strictObject({
  url: z
    .url({ protocol: /^https?$/, error: INVALID_ADDRESS_MESSAGE })
    .refine((text) => {
      const url = URL.parse(text)
      return url !== null && url.username === '' && url.password === '' && url.search === '' && url.hash === ''
    }, INVALID_ADDRESS_MESSAGE)
    .describe('The HTTP address of the other watchdog. Behind a proxy, include the path.'),
  expectedAs: entryName().describe('The name of this watchdog’s entry in the other watchdog’s `deadman.expect`.'),
  token: secret('token').describe(
    'The token configured for this watchdog in the other watchdog’s `deadman.expect`, or the other watchdog’s `hooks` token.',
  ),
  ...httpSettings(),
})

type WatchdogSettings = InferSettings<typeof schema>

/** The heartbeat driver for another proxmox-watchdog instance. */
export const watchdogDriver = {
  type: 'watchdog',
  schema,
  listServers: ({ url }) => [url],
  create: async (name, settings) => new WatchdogHeartbeat(name, settings, await loadHttpClient()),
} satisfies HeartbeatDriver<WatchdogSettings>

const MAX_REASONS = 20
const MAX_REASON_BYTES = 500

/**
 * Sends heartbeats to another proxmox-watchdog by `POST /heartbeats/<name>`, with a bearer token and the body `{
 * status: "well" | "ill", reasons, sender }`.
 */
class WatchdogHeartbeat implements HeartbeatSender {
  readonly name: string
  readonly type = 'watchdog'
  readonly #settings: WatchdogSettings
  readonly #call: HttpCaller

  constructor(name: string, settings: WatchdogSettings, call: HttpCaller) {
    this.name = name
    this.#settings = settings
    this.#call = call
  }

  send(report: HeartbeatReport, signal: AbortSignal): Promise<HeartbeatOutcome> {
    return catchMissingSecret(async () => {
      const { url, expectedAs, token, timeout, tls } = this.#settings
      const server = parseSecretUrl(url)
      if (server === undefined)
        return heartbeatFailure('bad-address', 'the other watchdog’s URL does not begin with https:// or http://')
      const response = await this.#call({
        url: appendPath(server, 'heartbeats', expectedAs).href,
        body: JSON.stringify({
          status: report.isHealthy ? 'well' : 'ill',
          reasons: report.reasons.slice(0, MAX_REASONS).map((reason) => truncateUtf8(reason, MAX_REASON_BYTES)),
          sender: report.sender,
        }),
        headers: { 'content-type': 'application/json', authorization: `Bearer ${token.reveal()}` },
        timeoutMs: timeout,
        signal,
        tls,
      })
      if (!response.ok) return noResponseFailure(response)
      if (response.status === 404) {
        return heartbeatFailure(
          'not-found',
          `the other watchdog does not expect a heartbeat named ${expectedAs} (404): add this name to its deadman.expect`,
        )
      }
      return outcomeFromStatus(response)
    })
  }
}
