import { z } from 'zod'
import { secret } from '../config/values.ts'
import { parseJsonObject } from '../core/json.ts'
import type { HttpAnswer } from '../http-client/call.ts'
import type { BeatOutcome, HeartbeatDriver, HeartbeatReport, HeartbeatSender } from '../ports/heartbeat.ts'
import type { SettingsOf } from '../ports/settings.ts'
import {
  addressOf,
  type Call,
  callKeys,
  loadHttpCall,
  missed,
  NO_ADDRESS,
  outcomeOf,
  TAKEN,
  unanswered,
  withSecrets,
} from './call.ts'
import { cutBytes, reportLine } from './report-text.ts'

/** The `uptime-kuma` part of a heartbeat in the configuration. */
export const schema = z.strictObject({
  url: secret('token').describe(
    'The push URL of a monitor of type Push, as Uptime Kuma shows it (`https://HOST/api/push/TOKEN...`). A secret: whoever has it can report the watchdog as healthy.',
  ),
  ...callKeys(),
})

type UptimeKumaSettings = SettingsOf<typeof schema>

/**
 * A Push monitor of Uptime Kuma. It is down once nothing came for its heartbeat interval and one second
 * (`bufferTime` in server/model/monitor.js of 2.5.3), so that a call a period would make an alarm of each one that is
 * late. Its push route has no limit of calls.
 */
export const uptimeKumaDriver = {
  type: 'uptime-kuma',
  schema,
  callsAPeriod: 3,
  maxPerMinute: 30,
  create: async (name, settings) => new UptimeKuma(name, settings, await loadHttpCall()),
} satisfies HeartbeatDriver<UptimeKumaSettings>

/** It goes into a query, and on to whoever Kuma notifies. */
const MAX_MESSAGE_BYTES = 1_000

/**
 * A Push monitor of Uptime Kuma (`server/routers/api-router.js`): `status` is up or down, `msg` what people read, `ping`
 * a number of milliseconds that it draws: how long our last call took. It answers `{"ok":true}`; a token that it does
 * not know, or a monitor that is paused, is 404 with `ok: false`.
 */
class UptimeKuma implements HeartbeatSender {
  readonly name: string
  readonly type = 'uptime-kuma'
  readonly #settings: UptimeKumaSettings
  readonly #call: Call
  #lastTookMs: number | undefined

  constructor(name: string, settings: UptimeKumaSettings, call: Call) {
    this.name = name
    this.#settings = settings
    this.#call = call
  }

  beat(report: HeartbeatReport, signal: AbortSignal): Promise<BeatOutcome> {
    return withSecrets(async () => {
      const url = addressOf(this.#settings.url.reveal())
      if (url === undefined) return missed('bad-address', NO_ADDRESS)
      // The URL that Kuma shows has these already, with its own values.
      url.searchParams.set('status', report.well ? 'up' : 'down')
      url.searchParams.set('msg', cutBytes(reportLine(report), MAX_MESSAGE_BYTES))
      url.searchParams.set('ping', this.#lastTookMs === undefined ? '' : String(Math.round(this.#lastTookMs)))
      const begunMs = performance.now()
      const answer = await this.#call({
        url: url.href,
        timeoutMs: this.#settings.timeout,
        signal,
        tls: this.#settings.tls,
      })
      if (!answer.ok) return unanswered(answer)
      this.#lastTookMs = performance.now() - begunMs
      return outcomeFrom(answer)
    })
  }
}

function outcomeFrom(answer: HttpAnswer): BeatOutcome {
  const { status, text } = answer
  const said = wordOf(text)
  // Which status goes with it has changed over its versions: 404, 500, 200.
  if (status === 404 || (said?.ok === false && /not found or not active/i.test(said.msg))) {
    const sentence = `Uptime Kuma has no active Push monitor with this URL (${status}): is it paused, or deleted?`
    return missed('not-found', sentence)
  }
  if (status < 200 || status >= 300) return outcomeOf(answer)
  if (said === undefined) {
    return missed(
      'malformed-answer',
      `it answered ${status}, but not as Uptime Kuma does: is this the URL of a Push monitor?`,
    )
  }
  return said.ok ? TAKEN : missed('rejected', 'Uptime Kuma did not take it (ok: false)')
}

function wordOf(text: string): { readonly ok: boolean; readonly msg: string } | undefined {
  const { ok, msg } = parseJsonObject(text) ?? {}
  return typeof ok === 'boolean' ? { ok, msg: typeof msg === 'string' ? msg : '' } : undefined
}
