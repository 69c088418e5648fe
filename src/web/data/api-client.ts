import { type CodedFailure, failure, type Result } from '../../core/result.ts'

/**
 * The result of an API request. A failure has the API's error code, or `no-reply` if the watchdog did not respond.
 * After `no-reply`, a POST may or may not have been carried out.
 */
export type Reply<Value> = Result<{ value: Value }, CodedFailure>

type Options = {
  readonly body?: object
  readonly csrf?: string
  /** Set if a successful response is to be returned as a `Blob`. */
  readonly isFile?: boolean
  readonly timeoutMs?: number
  readonly signal?: AbortSignal
}

const TIMEOUT_MS = 15_000
/** The timeout for requests that wait for other systems, such as an audit, a drill or the inspection of a node. */
export const SLOW_REQUEST_TIMEOUT_MS = 180_000

/** Makes an API path relative, because a proxy may serve the page under a sub-path. */
export const toRelativeUrl = (path: string) => `.${path}`

/** A template tag that URL-encodes the values interpolated into a path. */
export function encodedPath(parts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  return String.raw(parts, ...values.map(encodeURIComponent))
}

/** Sends a GET, or a POST if there is a body. It never throws and never retries. */
export async function callApi<Value>(
  path: string,
  { body, csrf = '', isFile, timeoutMs = TIMEOUT_MS, signal }: Options = {},
): Promise<Reply<Value>> {
  const controller = new AbortController()
  const abort = () => controller.abort()
  const timer = setTimeout(abort, timeoutMs)
  signal?.addEventListener('abort', abort)
  try {
    const postOptions = body && {
      method: 'POST',
      body: JSON.stringify(body),
      headers: { 'content-type': 'application/json', 'x-csrf-token': csrf },
    }
    const response = await fetch(toRelativeUrl(path), { ...postOptions, redirect: 'manual', signal: controller.signal })
    if (response.type === 'opaqueredirect')
      return failure('no-reply', 'A proxy redirected the request. Reload the page to log in to the proxy.')
    const payload = await (isFile && response.ok ? response.blob() : response.json())
    if (response.ok) return { ok: true, value: payload }
    const { code, sentence } = payload.error ?? payload
    return typeof sentence === 'string'
      ? failure(code, sentence)
      : failure('no-reply', `A proxy responded with status ${response.status}.`)
  } catch {
    return failure('no-reply', 'The watchdog is not responding.')
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', abort)
  }
}
