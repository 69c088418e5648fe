import { setTimeout as sleep } from 'node:timers/promises'
import { MissingSecretError } from '../../../config/secret.ts'
import { parseJson, parseJsonObject } from '../../../core/json.ts'
import { type HttpCall, type HttpFailure, type HttpResponse, httpCall } from '../../../io/http-client/call.ts'
import type {
  Notifier,
  ReadBackResult,
  SendOutcome,
  SendRequest,
  StatefulAlertServer,
} from '../../../ports/notifier.ts'
import {
  catchMissingSecret,
  failureFromStatus,
  noResponseFailure,
  preventRepeatedPlainTextRetry,
  redactedExcerpt,
  sendFailure,
} from '../outcome.ts'
import type { AlertmanagerSettings } from './driver.ts'
import { type PostableAlert, toAlertIdentity, toPostableAlerts } from './postable.ts'

type SendFailure = Extract<SendOutcome, { ok: false }>

const RETRY_ADVICE_PRIORITY: readonly SendFailure['retryAdvice'][] = ['later', 'plain', 'anew', 'never']
/** How long to wait for the other healthy servers after the first server has accepted the alerts. */
const OTHER_SERVERS_WAIT_MS = 250

/**
 * Pushes alerts to Alertmanager (`POST /api/v2/alerts`). It sends them to every server, because Alertmanagers share
 * their notification log but not their alerts. Delivery succeeds if any server accepts them, and a slow server does not
 * delay the others (like `sendLoop` in Prometheus's notifier/sendloop.go). Pushing again is harmless, because an alert
 * is identified by its labels.
 */
export class AlertmanagerNotifier implements Notifier {
  readonly name: string
  readonly type = 'alertmanager'
  readonly edits = false
  readonly servers: readonly AlertmanagerServer[]
  readonly #settings: AlertmanagerSettings
  readonly #deps: AlertmanagerDeps
  readonly #closeController = new AbortController()

  constructor(name: string, settings: AlertmanagerSettings, deps: AlertmanagerDeps = DEFAULT_DEPS) {
    this.name = name
    this.#settings = settings
    this.#deps = deps
    this.servers = settings.servers.map(
      (url) => new AlertmanagerServer(url, settings, deps, this.#closeController.signal),
    )
  }

  /** Sends the message. The returned `ref` identifies its first alert. */
  async send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    const { message, isPlainText } = request
    const [first] = toPostableAlerts(message, {
      nowMs: this.#deps.nowMs(),
      firingTtlMs: this.#settings.firingFor,
      useMinimalPayload: isPlainText,
    })
    if (first === undefined) return { ok: true }
    const readyBefore = this.servers.map(({ isReady }) => isReady)
    const outcomes: (SendOutcome | undefined)[] = this.servers.map(() => undefined)
    const calls = this.servers.map(async (server, index) => {
      const outcome = await server.send(request, signal)
      outcomes[index] = outcome
      return outcome
    })
    await firstSuccess(calls)
    // For a drill or test message, the results of all servers are awaited so that each one can be reported.
    const isDrillOrTest = message.kind === 'drill' || message.kind === 'test'
    const pendingCalls = Promise.all(calls.filter((_, index) => isDrillOrTest || readyBefore[index]))
    const sleepController = new AbortController()
    await Promise.race(
      isDrillOrTest ? [pendingCalls] : [pendingCalls, this.#deps.sleep(OTHER_SERVERS_WAIT_MS, sleepController.signal)],
    )
    sleepController.abort()
    return this.#combineOutcomes(outcomes, JSON.stringify(toAlertIdentity(first)))
  }

  /** Checks whether any server has the alert. Alertmanager forgets resolved alerts quickly. */
  async readBack(ref: string, signal: AbortSignal): Promise<ReadBackResult> {
    const { alertname, fingerprint } = parseJsonObject(ref) ?? {}
    if (typeof alertname !== 'string') return { ok: false, sentence: 'the message has no usable ID' }
    try {
      const filter = encodeURIComponent(`alertname=${quoteMatcherValue(alertname)}`)
      const responses = await Promise.all(
        this.servers.map((server) => server.request(`/alerts?filter=${filter}`, { signal })),
      )
      const lists = responses.map(parseFingerprints)
      if (lists.some((alerts) => alerts?.includes(fingerprint))) return { ok: true, found: true }
      if (lists.some((alerts) => alerts !== undefined)) return { ok: true, found: false }
      return { ok: false, sentence: 'could not fetch the alerts from any Alertmanager' }
    } catch (error) {
      if (error instanceof MissingSecretError) return { ok: false, sentence: error.message }
      throw error
    }
  }

  /** Cancels the requests that are in flight. */
  close(): Promise<void> {
    this.#closeController.abort()
    return Promise.resolve()
  }

  /**
   * Combines the outcomes from all servers. Returns success if any server accepted the alerts. Otherwise it returns one
   * of the failures, preferring those that can be retried.
   */
  #combineOutcomes(outcomes: readonly (SendOutcome | undefined)[], ref: string): SendOutcome {
    const serverPrefix = (index: number) => (this.servers.length === 1 ? '' : `${this.servers[index]?.name}: `)
    const failures = outcomes.flatMap((outcome, index) =>
      outcome === undefined || outcome.ok
        ? []
        : [{ ...outcome, sentence: `${serverPrefix(index)}${outcome.sentence}` }],
    )
    const pendingNotes = outcomes.flatMap((outcome, index) =>
      outcome === undefined ? [`${serverPrefix(index)}no response yet`] : [],
    )
    const [first, ...others] = [...failures].sort(
      (a, b) => RETRY_ADVICE_PRIORITY.indexOf(a.retryAdvice) - RETRY_ADVICE_PRIORITY.indexOf(b.retryAdvice),
    )
    const sentence = [...[first, ...others].flatMap((failure) => failure?.sentence ?? []), ...pendingNotes].join('; ')
    const unacceptedCount = failures.length + pendingNotes.length
    if (unacceptedCount === 0) return { ok: true, ref }
    if (first === undefined || unacceptedCount < outcomes.length) {
      return {
        ok: true,
        ref,
        note: `${unacceptedCount} of ${outcomes.length} Alertmanagers did not accept the message: ${sentence}`,
      }
    }
    return { ...first, sentence, mayHaveArrived: failures.some(({ mayHaveArrived }) => mayHaveArrived) }
  }
}

/** Resolves when one request has succeeded or all of them have finished. */
function firstSuccess(calls: readonly Promise<SendOutcome>[]): Promise<unknown> {
  const successes = calls.map((call) => new Promise((resolve) => void call.then(({ ok }) => ok && resolve(ok))))
  return Promise.race([...successes, Promise.all(calls)])
}

/** Returns the alert fingerprints in a response to `GET /alerts`. */
function parseFingerprints(response: HttpResponse | HttpFailure): readonly unknown[] | undefined {
  if (!response.ok || response.status !== 200) return undefined
  const alerts = parseJson(response.text)
  if (!Array.isArray(alerts)) return undefined
  return alerts.map((alert: { fingerprint?: unknown } | null) => alert?.fingerprint)
}

/** Quotes a value for use in an Alertmanager matcher. */
function quoteMatcherValue(value: string): string {
  return `"${value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`
}

/** The HTTP client and clock, which tests can replace. */
type AlertmanagerDeps = {
  readonly call: (call: HttpCall) => Promise<HttpResponse | HttpFailure>
  readonly nowMs: () => number
  readonly sleep: (ms: number, signal: AbortSignal) => Promise<unknown>
}
const DEFAULT_DEPS: AlertmanagerDeps = {
  call: httpCall,
  nowMs: Date.now,
  sleep: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => undefined),
}

const MAX_RESPONSE_BYTES = 4 * 1024 * 1024
/**
 * The maximum number of requests that may queue behind a slow request. Further requests fail immediately and are
 * counted in `missed`, so that their alerts are pushed again once the server responds.
 */
const MAX_QUEUED_REQUESTS = 2
/**
 * The smallest clock offset that is corrected. Smaller offsets are ignored, because the `Date` header has a resolution
 * of one second and responses take time to arrive.
 */
const CLOCK_TOLERANCE_MS = 30_000

/**
 * A client for one Alertmanager. Requests are sent sequentially, because the last push for an alert wins.
 *
 * Timestamps are adjusted to the server's clock, which determines when an alert expires. For example, a Raspberry Pi
 * can be hours behind after booting offline. Without the adjustment, its alerts would expire on arrival.
 */
class AlertmanagerServer implements StatefulAlertServer {
  readonly name: string
  readonly #url: string
  readonly #settings: AlertmanagerSettings
  readonly #deps: AlertmanagerDeps
  readonly #closeSignal: AbortSignal
  #missedCount = 0
  #lastError: StatefulAlertServer['trouble']
  #pendingCount = 0
  #lastRequest: Promise<unknown> = Promise.resolve()
  #clockOffsetMs = 0

  constructor(url: string, settings: AlertmanagerSettings, deps: AlertmanagerDeps, closeSignal: AbortSignal) {
    this.name = new URL(url).host
    this.#url = url
    this.#settings = settings
    this.#deps = deps
    this.#closeSignal = closeSignal
  }

  get forgetsMs(): number {
    return this.#settings.firingFor
  }

  get missed(): number {
    return this.#missedCount
  }

  get trouble(): StatefulAlertServer['trouble'] {
    return this.#lastError
  }

  /** Whether no request is in flight and the last request succeeded. */
  get isReady(): boolean {
    return this.#pendingCount === 0 && this.#lastError === undefined
  }

  async send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    if (this.#pendingCount > MAX_QUEUED_REQUESTS) {
      this.#missedCount += 1
      return sendFailure('timeout', 'later', 'the server has not responded to earlier requests yet')
    }
    this.#pendingCount += 1
    const pendingOutcome = this.#lastRequest
      .then(() => catchMissingSecret(() => this.#post(request, AbortSignal.any([signal, this.#closeSignal]))))
      // An unexpected exception is converted to a failed result, because the caller may no longer be awaiting this
      // request and would not catch it.
      .catch((error) =>
        sendFailure('agent-failed', 'later', `unexpected error in the Alertmanager driver: ${error?.name}`, {
          mayHaveArrived: true,
        }),
      )
    this.#lastRequest = pendingOutcome
    const outcome = await pendingOutcome
    this.#pendingCount -= 1
    const isMissed = !outcome.ok && !isCausedByAlert(outcome, request)
    if (isMissed) this.#missedCount += 1
    const isServerError = isMissed && outcome.code !== 'aborted'
    this.#lastError = isServerError ? { code: outcome.code, sentence: outcome.sentence } : undefined
    return outcome
  }

  request(
    path: string,
    call: Pick<HttpCall, 'method' | 'body' | 'headers' | 'signal'>,
  ): Promise<HttpResponse | HttpFailure> {
    const { timeout, tls } = this.#settings
    return this.#deps.call({
      url: `${this.#url}/api/v2${path}`,
      timeoutMs: timeout,
      maxResponseBytes: MAX_RESPONSE_BYTES,
      ...call,
      headers: { ...buildCredentials(this.#settings).header, ...call.headers },
      tls,
    })
  }

  async #post(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    const response = await this.#push(request, signal)
    // If the clock offset changed, the alerts were just sent with wrong end times, so they are pushed again.
    return this.#updateClockOffset(response)
      ? this.#toOutcome(await this.#push(request, signal), request)
      : this.#toOutcome(response, request)
  }

  #push({ message, isPlainText }: SendRequest, signal: AbortSignal): Promise<HttpResponse | HttpFailure> {
    const nowMs = this.#deps.nowMs() + this.#clockOffsetMs
    const alerts: readonly PostableAlert[] = toPostableAlerts(message, {
      nowMs,
      firingTtlMs: this.#settings.firingFor,
      useMinimalPayload: isPlainText,
    })
    const headers = { 'content-type': 'application/json' }
    return this.request('/alerts', { method: 'POST', body: JSON.stringify(alerts), headers, signal })
  }

  /** Updates the estimate of the server's clock offset and reports whether it changed. */
  #updateClockOffset(response: HttpResponse | HttpFailure): boolean {
    const date = response.ok ? response.headers.date : undefined
    const aheadMs = typeof date === 'string' ? Date.parse(date) - this.#deps.nowMs() : Number.NaN
    if (Number.isNaN(aheadMs)) return false
    const before = this.#clockOffsetMs
    this.#clockOffsetMs = Math.abs(aheadMs) < CLOCK_TOLERANCE_MS ? 0 : aheadMs
    return Math.abs(this.#clockOffsetMs - before) >= CLOCK_TOLERANCE_MS
  }

  #toOutcome(response: HttpResponse | HttpFailure, { isPlainText }: SendRequest): SendOutcome {
    if (!response.ok) return noResponseFailure(response)
    if (response.status === 200) return { ok: true }
    const { secrets } = buildCredentials(this.#settings)
    return preventRepeatedPlainTextRetry(
      failureFromStatus(response, redactedExcerpt(response.text, secrets)),
      isPlainText,
    )
  }
}

/** Reports whether the failure was caused by the content of an alert rather than by the server. */
function isCausedByAlert(
  { retryAdvice, code }: Extract<SendOutcome, { ok: false }>,
  { isPlainText }: SendRequest,
): boolean {
  return retryAdvice === 'plain' || (isPlainText && (code === 'rejected' || code === 'too-large'))
}

/** Returns the authorization header and the secrets in it. Throws `MissingSecretError` if a secret is unreadable. */
function buildCredentials({ user, password, token }: AlertmanagerSettings): {
  readonly header: Record<string, string>
  readonly secrets: readonly string[]
} {
  if (token !== undefined) {
    const secret = token.reveal()
    return { header: { authorization: `Bearer ${secret}` }, secrets: [secret] }
  }
  if (user === undefined || password === undefined) return { header: {}, secrets: [] }
  const secret = password.reveal()
  const pair = Buffer.from(`${user}:${secret}`).toString('base64')
  return { header: { authorization: `Basic ${pair}` }, secrets: [secret, pair] }
}
