import { describe, expect, it } from 'vitest'
import { MissingSecretError } from '../../config/secret.ts'
import { parseJsonObject } from '../../core/json.ts'
import type { HttpResponse } from '../../io/http-client/call.ts'
import {
  catchMissingSecret,
  failureFromStatus,
  noResponseFailure,
  preventRepeatedPlainTextRetry,
  redactedExcerpt,
  sendFailure,
} from './outcome.ts'

const answer = (status: number, retryAfterMs?: number): HttpResponse => ({
  ok: true,
  status,
  headers: {},
  text: '',
  ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
})

describe('unsuccessful responses', () => {
  it.each([
    [400, 'rejected', 'plain', false],
    [401, 'credentials-refused', 'never', false],
    [403, 'credentials-refused', 'never', false],
    [404, 'not-found', 'never', false],
    [408, 'timeout', 'later', false],
    [410, 'not-found', 'never', false],
    [413, 'too-large', 'plain', false],
    [422, 'rejected', 'plain', false],
    [425, 'timeout', 'later', false],
    [429, 'rate-limited', 'later', false],
    [500, 'server-error', 'later', false],
    [502, 'server-error', 'later', false],
    [504, 'server-error', 'later', true],
    [507, 'server-error', 'later', false],
    [301, 'rejected', 'never', false],
    [307, 'rejected', 'never', false],
    [100, 'malformed-answer', 'later', true],
  ])('HTTP status %i is classified', (status, code, retryAdvice, mayHaveArrived) => {
    expect(failureFromStatus(answer(status))).toMatchObject({ ok: false, code, retryAdvice, mayHaveArrived })
  })

  it("a failure carries the retry delay and the service's error text", () => {
    expect(failureFromStatus(answer(429, 1500), 'slow down')).toEqual({
      ok: false,
      code: 'rate-limited',
      retryAdvice: 'later',
      sentence: 'the server returned HTTP 429: slow down',
      retryAfterMs: 1500,
      mayHaveArrived: false,
    })
    expect(failureFromStatus(answer(503, 9000)).retryAfterMs).toBe(9000)
    expect(failureFromStatus(answer(500))).not.toHaveProperty('retryAfterMs')
  })

  it('a redirect failure says that redirects are not followed', () => {
    expect(failureFromStatus(answer(302)).sentence).toContain('not followed')
  })
})

describe('no response', () => {
  it('a request without a response is retried', () => {
    const failure = { ok: false, code: 'timeout', sentence: 'no whole answer', mayHaveArrived: true } as const
    expect(noResponseFailure(failure)).toEqual({ ...failure, retryAdvice: 'later' })
  })
})

describe('the plain form', () => {
  it('a rejection of the plain form is permanent', () => {
    const refusal = sendFailure('rejected', 'plain', 'no')
    expect(preventRepeatedPlainTextRetry(refusal, false).retryAdvice).toBe('plain')
    expect(preventRepeatedPlainTextRetry(refusal, true).retryAdvice).toBe('never')
    expect(preventRepeatedPlainTextRetry(sendFailure('timeout', 'later', 'no'), true).retryAdvice).toBe('later')
  })
})

describe('a secret that is missing', () => {
  it('a missing secret is a failure that names the cause', async () => {
    const send = () => Promise.reject(new MissingSecretError('the environment variable X is not set'))
    expect(await catchMissingSecret(send)).toEqual({
      ok: false,
      code: 'secret-missing',
      retryAdvice: 'later',
      sentence: 'the environment variable X is not set',
      mayHaveArrived: false,
    })
  })

  it('a missing secret is distinguished from an internal error', async () => {
    await expect(catchMissingSecret(() => Promise.reject(new TypeError('ours')))).rejects.toThrow('ours')
  })
})

describe('response excerpts', () => {
  it('an excerpt is one short printable line', () => {
    expect(redactedExcerpt(' no\r\n\u0000such\u202e \u001b[31mtopic ')).toBe('no such [31mtopic')
    expect(redactedExcerpt('🔥'.repeat(500)).length).toBeLessThanOrEqual(200)
    expect(redactedExcerpt(`${'x'.repeat(199)}🔥`).isWellFormed()).toBe(true)
  })

  it('an excerpt contains no secret in any encoding', () => {
    const secret = 'T0k/en "1"'
    const said = [secret, encodeURIComponent(secret), JSON.stringify(secret), Buffer.from(secret).toString('base64')]
    for (const text of said) expect(redactedExcerpt(`wrong: ${text}!`, ['', secret])).toMatch(/^wrong: "?\*\*\*"?!$/)
  })

  it('an excerpt is truncated only after the secrets are redacted', () => {
    expect(redactedExcerpt(`${'x'.repeat(195)}SECRET-TOKEN`, ['SECRET-TOKEN'])).not.toContain('SECRE')
  })
})

describe('JSON objects in responses', () => {
  it.each(['', 'null', '12', '"x"', '<html>', '{'])('the text %j is not parsed as a JSON object', (text) => {
    expect(parseJsonObject(text)).toBeUndefined()
  })

  it('a JSON object is parsed', () => {
    expect(parseJsonObject('{"id":"x"}')).toEqual({ id: 'x' })
  })
})
