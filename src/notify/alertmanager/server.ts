import { setTimeout as sleep } from 'node:timers/promises'
import { type HttpAnswer, type HttpCall, type HttpFailure, httpCall } from '../../http-client/call.ts'
import type { SendOutcome, SendRequest, StateServer } from '../../ports/notifier.ts'
import { fewWords, finalIfPlain, refused, refusedBy, unanswered, withSecrets } from '../outcome.ts'
import { type Postable, postables } from './postable.ts'
import type { AlertmanagerSettings } from './settings.ts'

/** The network and the time as a test may give them. */
export type Surroundings = {
  readonly call: (call: HttpCall) => Promise<HttpAnswer | HttpFailure>
  readonly nowMs: () => number
  readonly sleep: (ms: number, signal: AbortSignal) => Promise<unknown>
}
export const REAL: Surroundings = {
  call: httpCall,
  nowMs: Date.now,
  sleep: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => undefined),
}

const MAX_BYTES_OF_ALERTS = 4 * 1024 * 1024
/** Calls that wait for one that is slow. Whatever is more is missed, and told once it answers. */
const MAX_WAITING = 2
/** `Date` has whole seconds, and an answer takes its time: clocks that are closer than this agree. */
const CLOCKS_AGREE_MS = 30_000

/**
 * One Alertmanager. Its calls are made one after the other, since of what is pushed about an alert the last word counts. The
 * end of an alert is compared to its own clock, so that times are told by that: a Raspberry Pi that starts without the network
 * is hours late, and all that it said would be over already.
 */
export class AlertmanagerServer implements StateServer {
  readonly name: string
  readonly #url: string
  readonly #settings: AlertmanagerSettings
  readonly #around: Surroundings
  readonly #closing: AbortSignal
  #missed = 0
  #trouble: StateServer['trouble']
  #waiting = 0
  #last: Promise<unknown> = Promise.resolve()
  #aheadMs = 0

  constructor(url: string, settings: AlertmanagerSettings, around: Surroundings, closing: AbortSignal) {
    this.name = new URL(url).host
    this.#url = url
    this.#settings = settings
    this.#around = around
    this.#closing = closing
  }

  get forgetsMs(): number {
    return this.#settings.firingFor
  }

  get missed(): number {
    return this.#missed
  }

  get trouble(): StateServer['trouble'] {
    return this.#trouble
  }

  /** Nothing is under way, and it took the last call. */
  get isReady(): boolean {
    return this.#waiting === 0 && this.#trouble === undefined
  }

  async send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    if (this.#waiting > MAX_WAITING) {
      this.#missed += 1
      return refused('timeout', 'later', 'it has not answered the calls before this one yet')
    }
    this.#waiting += 1
    const sent = this.#last
      .then(() => withSecrets(() => this.#post(request, AbortSignal.any([signal, this.#closing]))))
      // A mistake of ours. Nobody may be waiting for this call any more who would hear of it.
      .catch((error) =>
        refused('agent-failed', 'later', `the integration failed: ${error?.name}`, { mayHaveArrived: true }),
      )
    this.#last = sent
    const outcome = await sent
    this.#waiting -= 1
    const isMissed = !outcome.ok && !isOfAlert(outcome, request)
    if (isMissed) this.#missed += 1
    const isTrouble = isMissed && outcome.code !== 'aborted'
    this.#trouble = isTrouble ? { code: outcome.code, sentence: outcome.sentence } : undefined
    return outcome
  }

  ask(path: string, call: Pick<HttpCall, 'method' | 'body' | 'headers' | 'signal'>): Promise<HttpAnswer | HttpFailure> {
    const { timeout, tls } = this.#settings
    return this.#around.call({
      url: `${this.#url}/api/v2${path}`,
      timeoutMs: timeout,
      maxAnswerBytes: MAX_BYTES_OF_ALERTS,
      ...call,
      headers: { ...credentialsOf(this.#settings).header, ...call.headers },
      tls,
    })
  }

  async #post(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    const answer = await this.#push(request, signal)
    // It took every end for one that has passed, or for one that is far ahead.
    return this.#learnClock(answer)
      ? this.#outcomeOf(await this.#push(request, signal), request)
      : this.#outcomeOf(answer, request)
  }

  #push({ message, plain }: SendRequest, signal: AbortSignal): Promise<HttpAnswer | HttpFailure> {
    const nowMs = this.#around.nowMs() + this.#aheadMs
    const alerts: readonly Postable[] = postables(message, { nowMs, firingForMs: this.#settings.firingFor, plain })
    const headers = { 'content-type': 'application/json' }
    return this.ask('/alerts', { method: 'POST', body: JSON.stringify(alerts), headers, signal })
  }

  /** Answers whether its clock is not where it was thought to be. */
  #learnClock(answer: HttpAnswer | HttpFailure): boolean {
    const date = answer.ok ? answer.headers.date : undefined
    const aheadMs = typeof date === 'string' ? Date.parse(date) - this.#around.nowMs() : Number.NaN
    if (Number.isNaN(aheadMs)) return false
    const before = this.#aheadMs
    this.#aheadMs = Math.abs(aheadMs) < CLOCKS_AGREE_MS ? 0 : aheadMs
    return Math.abs(this.#aheadMs - before) >= CLOCKS_AGREE_MS
  }

  #outcomeOf(answer: HttpAnswer | HttpFailure, { plain }: SendRequest): SendOutcome {
    if (!answer.ok) return unanswered(answer)
    if (answer.status === 200) return { ok: true }
    const { secrets } = credentialsOf(this.#settings)
    return finalIfPlain(refusedBy(answer, fewWords(answer.text, secrets)), plain)
  }
}

/** One of the alerts is what it does not like. */
function isOfAlert({ advice, code }: Extract<SendOutcome, { ok: false }>, { plain }: SendRequest): boolean {
  return advice === 'plain' || (plain && (code === 'rejected' || code === 'too-large'))
}

/** Throws `SecretMissing`. */
function credentialsOf({ user, password, token }: AlertmanagerSettings): {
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
