import { httpCall } from '../../../io/http-client/call.ts'
import type { Notifier, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import { failureWithProgress, isAllSent, type PostResult, readProgress, sendParts } from '../message-parts.ts'
import {
  catchMissingSecret,
  failureFromStatus,
  noResponseFailure,
  preventRepeatedPlainTextRetry,
  redactedExcerpt,
  sendFailure,
} from '../outcome.ts'
import type { SlackSettings } from './driver.ts'
import { type Post, splitIntoSlackPosts } from './layout.ts'

/** Sends messages through a Slack incoming webhook, which cannot read back or edit them. */
export class SlackNotifier implements Notifier {
  readonly name: string
  readonly type = 'slack'
  readonly edits = false
  readonly #settings: SlackSettings

  constructor(name: string, settings: SlackSettings) {
    this.name = name
    this.#settings = settings
  }

  send({ message, isPlainText, progress }: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return catchMissingSecret(async () => {
      const { mention, timeout, webhook } = this.#settings
      const url = URL.parse(webhook.reveal().trim())
      if (url === null || !/^https?:$/.test(url.protocol)) {
        return sendFailure(
          'rejected',
          'later',
          'the webhook URL is not of the form https://hooks.slack.com/services/T/B/X',
        )
      }
      const initialProgress = readProgress(progress)
      const isSent = isAllSent(initialProgress, message.alerts.length)
      const parts = isSent ? [] : splitIntoSlackPosts(initialProgress.alerts, { message, isPlainText, mention })
      const options = { timeLimitMs: timeout, signal, now: () => performance.now() }
      const result = await sendParts(parts, initialProgress, (post) => this.#post(url, post, signal), options)
      return result.failure === undefined
        ? { ok: true }
        : failureWithProgress(preventRepeatedPlainTextRetry(result.failure, isPlainText), result.progress)
    })
  }

  async close(): Promise<void> {}

  /** Sends one post. Slack returns no ID for it, so the literal `ok` is used as the ID. */
  async #post(url: URL, post: Post, signal: AbortSignal): Promise<PostResult> {
    const { thread, timeout } = this.#settings
    const response = await httpCall({
      url: url.href,
      headers: { 'content-type': 'application/json; charset=utf-8' },
      body: JSON.stringify({ ...post, thread_ts: thread }),
      timeoutMs: timeout,
      signal,
    })
    if (!response.ok) return noResponseFailure(response)
    const detail = redactedExcerpt(response.text, [
      url.pathname,
      ...url.pathname.split('/').filter((part) => part.length > 7),
    ])
    if (response.status !== 200) return failureFromStatus(response, detail)
    if (response.text.trim() === 'ok') return { ok: true, id: 'ok' }
    const sentence = 'the response (HTTP 200) is not from Slack: check the webhook URL'
    return sendFailure('malformed-answer', 'later', sentence, { mayHaveArrived: true })
  }
}
