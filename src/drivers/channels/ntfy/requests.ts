import { MissingSecretError } from '../../../config/secret.ts'
import { parseJsonObject } from '../../../core/json.ts'
import type { Failure } from '../../../core/result.ts'
import { type HttpCall, type HttpResponse, httpCall } from '../../../io/http-client/call.ts'
import { failureFromStatus, redactedExcerpt } from '../outcome.ts'
import type { NtfySettings } from './driver.ts'

/** The highest priority that neither sounds nor vibrates. */
export const SILENT_PRIORITY = 2

export type TopicCredentials = {
  readonly topic: string
  readonly headers: Readonly<Record<string, string>>
  readonly secrets: readonly string[]
}

/** Throws `MissingSecretError` if a secret cannot be read. */
export function readCredentials({ topic, token, username, password }: NtfySettings): TopicCredentials {
  const topicName = typeof topic === 'string' ? topic : topic.reveal()
  const secrets = typeof topic === 'string' ? [] : [topicName]
  if (token !== undefined) {
    const bearer = token.reveal()
    return { topic: topicName, headers: { authorization: `Bearer ${bearer}` }, secrets: [...secrets, bearer] }
  }
  if (username === undefined || password === undefined) return { topic: topicName, headers: {}, secrets }
  const pair = `${username}:${password.reveal()}`
  const basic = Buffer.from(pair).toString('base64')
  const headers = { authorization: `Basic ${basic}` }
  return { topic: topicName, headers, secrets: [...secrets, pair, basic, password.reveal()] }
}

/** Runs `work` with the credentials, or fails if a secret cannot be read. */
export async function withCredentials<Outcome>(
  settings: NtfySettings,
  work: (credentials: TopicCredentials) => Promise<Outcome>,
): Promise<Outcome | Failure> {
  try {
    return await work(readCredentials(settings))
  } catch (error) {
    if (error instanceof MissingSecretError) return { ok: false, sentence: error.message }
    throw error
  }
}

export function callServer({ server, timeout, tls }: NtfySettings, path: string, call: Partial<HttpCall>) {
  const headers = { ...(call.body ? { 'content-type': 'application/json' } : {}), ...call.headers }
  return httpCall({ url: `${server}${path}`, timeoutMs: timeout, tls, ...call, headers })
}

/** Classifies an unsuccessful response, and quotes ntfy's explanation without the secrets. */
export function toStatusFailure(response: HttpResponse, secrets: readonly string[]) {
  const { error } = parseJsonObject(response.text) ?? {}
  return failureFromStatus(response, typeof error === 'string' ? redactedExcerpt(error, secrets) : '')
}
