import { setTimeout as sleep } from 'node:timers/promises'
import { createFullBucket, msUntilNextToken, takeToken } from '../../../core/alerts/delivery/rate-limit.ts'
import { parseJsonObject } from '../../../core/json.ts'
import type { Result } from '../../../core/result.ts'
import type { HttpFailure, HttpResponse } from '../../../io/http-client/call.ts'
import {
  BUTTON_KEY_PATTERN,
  type Press,
  type PressReader,
  type PressReadResult,
  type PrivacyResult,
} from '../../../ports/buttons.ts'
import { truncate } from '../format.ts'
import type { NtfySettings } from './driver.ts'
import { callServer, SILENT_PRIORITY, type TopicCredentials, toStatusFailure, withCredentials } from './requests.ts'
import { isGeneratedTopic, type Topic } from './topics.ts'

/** Reads share ntfy's allowance with the rings. They take at most a sixth of it, however often someone presses. */
const READ_RATE_LIMIT = { burst: 6, refillMs: 30_000 }
const READ_DURATION_MS = 50_000
const WAIT_AFTER_REFUSAL_MS = 60_000
/**
 * Each read begins this far back by the server's clock. Continuing from a message's ID would return the whole cache if
 * the server did not know that ID. `usual` covers every press that can still act. The others find the presses that were
 * missed during a restart or without a connection, which have to be answered. By default, ntfy keeps 12 hours.
 */
const LOOK_BACK = { usual: '6m', first: '60m', afterFailure: '720m' }
/** This is more than one response can hold. */
const MAX_SEEN_IDS = 5000
const MAX_ANSWER_LENGTH = 1000

type PostedKey = { readonly id: string; readonly key: string; readonly timeS: number }

/** Reads the keys that buttons post to the answer topic. See "Subscribe as JSON stream" on docs.ntfy.sh. */
export class NtfyPressReader implements PressReader {
  readonly minIntervalMs = 1000
  readonly #settings: NtfySettings
  readonly #answerTopic: Topic
  #seenIds = new Set<string>()
  #lookBack = LOOK_BACK.first
  #bucket = createFullBucket(READ_RATE_LIMIT, performance.now())

  constructor(settings: NtfySettings, answerTopic: Topic) {
    this.#settings = settings
    this.#answerTopic = answerTopic
  }

  read(signal: AbortSignal): Promise<PressReadResult> {
    return withCredentials({ ...this.#settings, topic: this.#answerTopic }, async (credentials) => {
      const waitMs = msUntilNextToken(this.#bucket, READ_RATE_LIMIT, performance.now())
      await sleep(waitMs, undefined, { signal }).catch(() => {})
      if (signal.aborted) return { ok: false, sentence: 'the request was cancelled' }
      this.#bucket = takeToken(this.#bucket, READ_RATE_LIMIT, performance.now())
      return this.#listen(credentials, READ_DURATION_MS - waitMs, signal)
    })
  }

  /** The answer topic counts too, because it shows the keys of refused presses, which are still live. */
  async checkPrivacy(signal: AbortSignal): Promise<PrivacyResult> {
    const rings = await this.#checkTopic(this.#settings.topic, signal)
    if (!rings.ok) return rings
    const answers = await this.#checkTopic(this.#answerTopic, signal)
    return answers.ok ? answers : { ...answers, sentence: `answerTopic: ${answers.sentence}` }
  }

  async #checkTopic(checked: Topic, signal: AbortSignal): Promise<PrivacyResult> {
    const access = await withCredentials({ ...this.#settings, topic: checked }, (credentials) =>
      this.#readAsStranger(credentials, signal),
    )
    if (!access.ok) {
      const sentence = `could not check whether the topic is protected: ${access.sentence}`
      return { ok: false, sentence, isUnknown: true }
    }
    if (!access.isReadable) return { ok: true }
    const sentence =
      'anyone who guesses the topic can read it and press its buttons; protect it on the server, or let "setup notifications" generate one'
    return { ok: false, sentence }
  }

  /** Finds out whether someone without a login could read the topic. Nobody can guess a generated one. */
  async #readAsStranger(
    { topic, secrets }: TopicCredentials,
    signal: AbortSignal,
  ): Promise<Result<{ isReadable: boolean }>> {
    if (isGeneratedTopic(topic)) return { ok: true, isReadable: false }
    const response = await callServer(this.#settings, `/${topic}/json?poll=1&since=none`, { signal })
    if (!response.ok) return response
    if (isAccessDenied(response)) return { ok: true, isReadable: false }
    if (response.status !== 200) return toStatusFailure(response, secrets)
    // A proxy may answer with a page of its own, which says nothing about the topic.
    const isFromNtfy = response.text.split('\n').every((line) => line === '' || parseJsonObject(line) !== undefined)
    return isFromNtfy ? { ok: true, isReadable: true } : { ok: false, sentence: 'the response is not from ntfy' }
  }

  /** Follows the stream until a new press arrives, the stream ends or the time is over. */
  async #listen(credentials: TopicCredentials, timeoutMs: number, signal: AbortSignal): Promise<PressReadResult> {
    const { topic, headers, secrets } = credentials
    const startedMs = performance.now()
    const stream = new KeyStream(this.#seenIds)
    const pressed = new AbortController()
    const response = await callServer(this.#settings, `/${topic}/json?since=${this.#lookBack}`, {
      headers,
      timeoutMs,
      signal: AbortSignal.any([signal, pressed.signal]),
      onData(chunk) {
        stream.append(chunk)
        // The delay lets the lines that have arrived together be read together.
        if (stream.openedS !== undefined && stream.newKeys.size > 0) setImmediate(() => pressed.abort())
      },
    })
    const { openedS, newKeys } = stream
    const isFlooded = !response.ok && response.code === 'malformed-answer' && newKeys.size === 0
    // The cache arrives in pieces, so a read that ends with a press may not have seen all of it.
    const isCaughtUp = openedS !== undefined && newKeys.size === 0
    if (isFlooded || isCaughtUp) this.#lookBack = LOOK_BACK.usual
    else if (openedS === undefined && !signal.aborted) this.#lookBack = LOOK_BACK.afterFailure
    if (openedS === undefined || isFlooded || signal.aborted) return toReadFailure(response, [...secrets, topic])
    this.#seenIds = new Set([...this.#seenIds, ...newKeys.keys()].slice(-MAX_SEEN_IDS))
    // The server rounds its times down to seconds.
    const serverNowMs = (openedS + 1) * 1000 + Math.ceil(performance.now() - startedMs)
    return { ok: true, presses: [...newKeys.values()].map((posted) => this.#toPress(posted, serverNowMs)) }
  }

  #toPress({ id, key, timeS }: PostedKey, serverNowMs: number): Press {
    return {
      id,
      key,
      ageMs: Math.max(0, serverNowMs - timeS * 1000),
      confirmReceipt: () => Promise.resolve(),
      answer: (text, signal) => this.#answer(text, signal),
    }
  }

  #answer(text: string, signal: AbortSignal): Promise<Result> {
    return withCredentials(this.#settings, async ({ topic, headers, secrets }): Promise<Result> => {
      // An email would not be silent.
      const { email: _, ...extraFields } = this.#settings.extraFields ?? {}
      const message = truncate(text, MAX_ANSWER_LENGTH)
      const body = JSON.stringify({ ...extraFields, topic, title: 'Watchdog', message, priority: SILENT_PRIORITY })
      const response = await callServer(this.#settings, '/', { headers, body, signal })
      if (response.ok && response.status === 200) return { ok: true }
      return { ok: false, sentence: (response.ok ? toStatusFailure(response, secrets) : response).sentence }
    })
  }
}

/** Collects the new keys from a stream that has one event on each line. */
class KeyStream {
  /** The server's time when it opened the stream. */
  openedS: number | undefined
  /** The keys by the ID of their message. */
  readonly newKeys = new Map<string, PostedKey>()
  readonly #seenIds: ReadonlySet<string>
  #partialLine = ''

  constructor(seenIds: ReadonlySet<string>) {
    this.#seenIds = seenIds
  }

  append(chunk: Buffer): void {
    const lines = `${this.#partialLine}${chunk}`.split('\n')
    this.#partialLine = lines.pop() ?? ''
    for (const line of lines) this.#readEvent(line)
  }

  #readEvent(line: string): void {
    const { event, id, time, message } = parseJsonObject(line) ?? {}
    if (typeof id !== 'string' || typeof time !== 'number') return
    if (event === 'open') this.openedS = time
    const isKey = event === 'message' && typeof message === 'string' && BUTTON_KEY_PATTERN.test(message)
    if (isKey && !this.#seenIds.has(id)) this.newKeys.set(id, { id, key: message, timeS: time })
  }
}

const isAccessDenied = ({ status }: HttpResponse) => status === 401 || status === 403

function toReadFailure(response: HttpResponse | HttpFailure, secrets: readonly string[]): PressReadResult {
  if (!response.ok) {
    const advice = response.code === 'timeout' ? '; if ntfy is behind a proxy, turn off its buffering' : ''
    return { ok: false, sentence: `${response.sentence}${advice}` }
  }
  if (response.status === 200) {
    return { ok: false, sentence: 'the response is not a stream of messages: check that this is an ntfy server' }
  }
  const { sentence, retryAfterMs = WAIT_AFTER_REFUSAL_MS } = toStatusFailure(response, secrets)
  const advice = isAccessDenied(response) ? '; give the channel a login that may read its answerTopic' : ''
  return { ok: false, sentence: `${sentence}${advice}`, retryAfterMs }
}
