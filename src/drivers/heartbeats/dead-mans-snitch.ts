import { z } from 'zod'
import { secret } from '../../config/values.ts'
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
import { formatHeartbeatLine, truncateUtf8 } from './report-text.ts'

/** The configuration of a `dead-mans-snitch` heartbeat. */
export const schema = z.strictObject({
  token: secret('token').describe(
    'The snitch token: the part after the last slash of its check-in URL. Anyone who has it can report the watchdog as healthy.',
  ),
  base: z
    .url({ protocol: /^https?$/, error: 'expected a server URL such as https://nosnch.in' })
    .prefault('https://nosnch.in')
    .describe('The base URL for check-ins.'),
  ...httpSettings(),
})

type DeadMansSnitchSettings = InferSettings<typeof schema>

export const deadMansSnitchDriver = {
  type: 'dead-mans-snitch',
  schema,
  listServers: ({ base }) => [base],
  create: async (name, settings) => new DeadMansSnitch(name, settings, await loadHttpClient()),
} satisfies HeartbeatDriver<DeadMansSnitchSettings>

/** Dead Man's Snitch truncates longer messages. */
const MAX_MESSAGE_BYTES = 256

/**
 * Checks in with Dead Man's Snitch using `GET <base>/<token>?m=<message>&s=<exit status>`. An exit status of 0 means
 * success. Any other status triggers an immediate alert, if the user's subscription includes error notices.
 */
class DeadMansSnitch implements HeartbeatSender {
  readonly name: string
  readonly type = 'dead-mans-snitch'
  readonly #settings: DeadMansSnitchSettings
  readonly #call: HttpCaller

  constructor(name: string, settings: DeadMansSnitchSettings, call: HttpCaller) {
    this.name = name
    this.#settings = settings
    this.#call = call
  }

  send(report: HeartbeatReport, signal: AbortSignal): Promise<HeartbeatOutcome> {
    return catchMissingSecret(async () => {
      const { base, token, timeout, tls } = this.#settings
      const server = parseSecretUrl(base)
      if (server === undefined)
        return heartbeatFailure('bad-address', 'the configured URL does not begin with https:// or http://')
      const url = appendPath(server, token.reveal())
      url.searchParams.set('m', truncateUtf8(formatHeartbeatLine(report), MAX_MESSAGE_BYTES))
      url.searchParams.set('s', report.isHealthy ? '0' : '1')
      const response = await this.#call({
        url: url.href,
        timeoutMs: timeout,
        signal,
        tls,
      })
      if (!response.ok) return noResponseFailure(response)
      if (response.status === 404) {
        return heartbeatFailure('not-found', "Dead Man's Snitch does not recognize this token (404): check the token")
      }
      return outcomeFromStatus(response)
    })
  }
}
