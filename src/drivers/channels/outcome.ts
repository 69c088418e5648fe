import { MissingSecretError } from '../../config/secret.ts'
import type { HttpFailure, HttpResponse } from '../../io/http-client/call.ts'
import { redactSecretEncodings } from '../../io/process/last-output-line.ts'
import type { NotifyFailure, SendOutcome } from '../../ports/notifier.ts'

type SendFailure = Extract<SendOutcome, { ok: false }>

export function sendFailure(
  code: NotifyFailure,
  retryAdvice: SendFailure['retryAdvice'],
  sentence: string,
  extra: Pick<SendFailure, 'retryAfterMs' | 'progress'> & { readonly mayHaveArrived?: boolean } = {},
): SendFailure {
  const { mayHaveArrived = false, ...rest } = extra
  return { ok: false, code, retryAdvice, sentence, mayHaveArrived, ...rest }
}

/** Returns the outcome of a request that got no response. Such a request is always retried. */
export function noResponseFailure(failure: HttpFailure): SendFailure {
  const { code, sentence, mayHaveArrived } = failure
  return sendFailure(code, 'later', sentence, { mayHaveArrived })
}

/**
 * Maps an unsuccessful HTTP status to a failure. Drivers use it for statuses that need no service-specific handling.
 * Redirects are not followed, and are reported as a misconfigured URL.
 */
export function failureFromStatus(response: HttpResponse, detail = ''): SendFailure {
  const { status, retryAfterMs, sentBytes } = response
  const message = detail === '' ? `the server returned HTTP ${status}` : `the server returned HTTP ${status}: ${detail}`
  const retryOptions = retryAfterMs === undefined ? {} : { retryAfterMs }
  if (status === 429) return sendFailure('rate-limited', 'later', message, retryOptions)
  if (status === 408 || status === 425) return sendFailure('timeout', 'later', message, retryOptions)
  if (status >= 500)
    return sendFailure('server-error', 'later', message, { ...retryOptions, mayHaveArrived: status === 504 })
  if (status === 401 || status === 403) return sendFailure('credentials-refused', 'never', message)
  if (status === 404 || status === 410) return sendFailure('not-found', 'never', message)
  if (status === 413) {
    const size = sentBytes === undefined ? '' : ` of ${sentBytes.toLocaleString('en')} bytes`
    return sendFailure('too-large', 'plain', `the message${size} is too large: ${message}`)
  }
  if (status >= 300 && status < 400) {
    return sendFailure('rejected', 'never', `${message}; redirects are not followed, so configure the final URL`)
  }
  if (status >= 400) return sendFailure('rejected', 'plain', message)
  return sendFailure('malformed-answer', 'later', message, { mayHaveArrived: true })
}

/** Runs `send` and turns an unreadable secret into a retryable failure. */
export async function catchMissingSecret(send: () => Promise<SendOutcome>): Promise<SendOutcome> {
  try {
    return await send()
  } catch (error) {
    if (error instanceof MissingSecretError) return sendFailure('secret-missing', 'later', error.message)
    throw error
  }
}

/**
 * Prevents a plain-text attempt from being retried as plain text again, by changing its retry advice from `plain` to
 * `never`.
 */
export function preventRepeatedPlainTextRetry(failure: SendFailure, plain: boolean): SendFailure {
  return plain && failure.retryAdvice === 'plain' ? { ...failure, retryAdvice: 'never' } : failure
}

/**
 * Falls back to a new message if the service permanently rejected an edit. It does so by changing the retry advice to
 * `anew`.
 */
export function resendIfEditRejected<Outcome extends { readonly ok: true }>(
  outcome: Outcome | SendFailure,
  plain: boolean,
): Outcome | SendFailure {
  if (outcome.ok) return outcome
  return preventRepeatedPlainTextRetry(outcome, plain).retryAdvice === 'never'
    ? { ...outcome, retryAdvice: 'anew' }
    : outcome
}

/**
 * Returns a short, printable excerpt of an untrusted response. Services often echo their input, so secrets are redacted
 * in all their common encodings.
 */
export function redactedExcerpt(text: string, secrets: readonly string[] = []): string {
  return redactSecretEncodings(text, secrets)
    .replace(/[\p{Cc}\p{Cf}\s]+/gu, ' ')
    .trim()
    .slice(0, 200)
    .toWellFormed()
}
