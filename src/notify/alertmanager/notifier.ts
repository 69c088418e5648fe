import { setTimeout as sleep } from 'node:timers/promises'
import { SecretMissing } from '../../config/secret.ts'
import { parseJson, parseJsonObject } from '../../core/json.ts'
import { type HttpAnswer, type HttpCall, type HttpFailure, httpCall } from '../../http-client/call.ts'
import type { Notifier, ReadBack, SendOutcome, SendRequest, StateServer } from '../../ports/notifier.ts'
import { fewWords, finalIfPlain, refused, refusedBy, unanswered, withSecrets } from '../outcome.ts'
import type { AlertmanagerSettings } from './driver.ts'
import { identityOf, type Postable, postables } from './postable.ts'

type Refused = Extract<SendOutcome, { ok: false }>

const WORST_LAST: readonly Refused['advice'][] = ['later', 'plain', 'anew', 'never']
/** Once one server has it, the others that seem healthy have this long to say so, too. */
const OTHERS_MS = 250

/**
 * Hands alerts to Alertmanager (`POST /api/v2/alerts`), which routes them as it does with those of Prometheus. All
 * servers get them, since an Alertmanager passes on what it notified, but never an alert; one that took them is success,
 * and whoever is slow keeps nobody waiting (as `sendLoop` of Prometheus' notifier/sendloop.go). Pushing again is harmless: an
 * alert is known by its labels.
 */
export class AlertmanagerNotifier implements Notifier {
  readonly name: string
  readonly type = 'alertmanager'
  readonly edits = false
  readonly servers: readonly AlertmanagerServer[]
  readonly #settings: AlertmanagerSettings
  readonly #around: Surroundings
  readonly #closing = new AbortController()

  constructor(name: string, settings: AlertmanagerSettings, around: Surroundings = REAL) {
    this.name = name
    this.#settings = settings
    this.#around = around
    this.servers = settings.servers.map((url) => new AlertmanagerServer(url, settings, around, this.#closing.signal))
  }

  /** `ref` is by what the first alert is found again. */
  async send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    const { message, plain } = request
    const [first] = postables(message, { nowMs: this.#around.nowMs(), firingForMs: this.#settings.firingFor, plain })
    if (first === undefined) return { ok: true }
    const readyBefore = this.servers.map(({ isReady }) => isReady)
    const outcomes: (SendOutcome | undefined)[] = this.servers.map(() => undefined)
    const calls = this.servers.map(async (server, at) => {
      const outcome = await server.send(request, signal)
      outcomes[at] = outcome
      return outcome
    })
    await firstTaken(calls)
    // Whoever tries a channel wants to know of each server.
    const isTry = message.kind === 'drill' || message.kind === 'test'
    const awaited = Promise.all(calls.filter((_, at) => isTry || readyBefore[at]))
    const ended = new AbortController()
    await Promise.race(isTry ? [awaited] : [awaited, this.#around.sleep(OTHERS_MS, ended.signal)])
    ended.abort()
    return this.#together(outcomes, JSON.stringify(identityOf(first)))
  }

  /** Whether any of the servers has the alert. One that has been resolved is soon forgotten. */
  async readBack(ref: string, signal: AbortSignal): Promise<ReadBack> {
    const { alertname, fingerprint } = parseJsonObject(ref) ?? {}
    if (typeof alertname !== 'string') return { ok: false, sentence: 'the message has no usable id' }
    try {
      const filter = encodeURIComponent(`alertname=${quoted(alertname)}`)
      const answers = await Promise.all(
        this.servers.map((server) => server.ask(`/alerts?filter=${filter}`, { signal })),
      )
      const lists = answers.map(alertsIn)
      if (lists.some((alerts) => alerts?.includes(fingerprint))) return { ok: true, found: true }
      if (lists.some((alerts) => alerts !== undefined)) return { ok: true, found: false }
      return { ok: false, sentence: 'no Alertmanager listed its alerts' }
    } catch (error) {
      if (error instanceof SecretMissing) return { ok: false, sentence: error.message }
      throw error
    }
  }

  /** Calls under way are cancelled. */
  close(): Promise<void> {
    this.#closing.abort()
    return Promise.resolve()
  }

  /** One that took it is enough; else the refusal that leaves most hope. */
  #together(outcomes: readonly (SendOutcome | undefined)[], ref: string): SendOutcome {
    const of = (at: number) => (this.servers.length === 1 ? '' : `${this.servers[at]?.name}: `)
    const refusals = outcomes.flatMap((outcome, at) =>
      outcome === undefined || outcome.ok ? [] : [{ ...outcome, sentence: `${of(at)}${outcome.sentence}` }],
    )
    const late = outcomes.flatMap((outcome, at) => (outcome === undefined ? [`${of(at)}it has not answered yet`] : []))
    const [first, ...others] = [...refusals].sort((a, b) => WORST_LAST.indexOf(a.advice) - WORST_LAST.indexOf(b.advice))
    const sentence = [...[first, ...others].flatMap((refusal) => refusal?.sentence ?? []), ...late].join('; ')
    const without = refusals.length + late.length
    if (without === 0) return { ok: true, ref }
    if (first === undefined || without < outcomes.length) {
      return { ok: true, ref, note: `${without} of ${outcomes.length} Alertmanagers did not take it: ${sentence}` }
    }
    return { ...first, sentence, mayHaveArrived: refusals.some(({ mayHaveArrived }) => mayHaveArrived) }
  }
}

/** Resolves once one of them has taken it, or all have ended. */
function firstTaken(calls: readonly Promise<SendOutcome>[]): Promise<unknown> {
  const taken = calls.map((call) => new Promise((resolve) => void call.then(({ ok }) => ok && resolve(ok))))
  return Promise.race([...taken, Promise.all(calls)])
}

/** The fingerprints of an answer to `GET /alerts`. */
function alertsIn(answer: HttpAnswer | HttpFailure): readonly unknown[] | undefined {
  if (!answer.ok || answer.status !== 200) return undefined
  const alerts = parseJson(answer.text)
  if (!Array.isArray(alerts)) return undefined
  return alerts.map((alert: { fingerprint?: unknown } | null) => alert?.fingerprint)
}

/** As a matcher of Alertmanager takes a value. */
function quoted(value: string): string {
  return `"${value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`
}

/** The network and the time as a test may give them. */
type Surroundings = {
  readonly call: (call: HttpCall) => Promise<HttpAnswer | HttpFailure>
  readonly nowMs: () => number
  readonly sleep: (ms: number, signal: AbortSignal) => Promise<unknown>
}
const REAL: Surroundings = {
  call: httpCall,
  nowMs: Date.now,
  sleep: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => undefined),
}

const MAX_BYTES_OF_ALERTS = 4 * 1024 * 1024
/** Calls that wait for one that is slow. Whatever is more is missed, and sent once it answers. */
const MAX_WAITING = 2
/** `Date` has whole seconds, and an answer takes its time: clocks that are closer than this agree. */
const CLOCKS_AGREE_MS = 30_000

/**
 * One Alertmanager. Its calls are made one after the other, since of what is pushed about an alert the last word counts. The
 * end of an alert is compared to its own clock, so that times are given by that: a Raspberry Pi that starts without the network
 * is hours late, and all that it said would be over already.
 */
class AlertmanagerServer implements StateServer {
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
      // An internal error. Nobody may be waiting for this call any more who would hear of it.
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
