import { type CodedFailure, failure, type Result } from '../../core/result.ts'

/** Its code is one of the API's, or `no-reply`: then a POST may or may not have been carried out. */
export type Reply<Value> = Result<{ value: Value }, CodedFailure>

type Options = {
  readonly body?: object
  readonly csrf?: string
  readonly timeoutMs?: number
  readonly signal?: AbortSignal
}

const TIMEOUT_MS = 15_000
/** For calls that wait for other systems: an audit, a drill, a look into a node. */
export const SLOW_TIMEOUT_MS = 180_000

/** A path of the API as seen from the page, which a proxy may serve under a path of its own. */
export const relative = (path: string) => `.${path}`

/** A template tag for paths: names in them are escaped. */
export function path(parts: TemplateStringsArray, ...names: readonly (string | number)[]): string {
  return String.raw(parts, ...names.map(encodeURIComponent))
}

/** A GET, or with a body a POST. Never throws and never repeats a request. */
export async function call<Value>(
  to: string,
  { body, csrf = '', timeoutMs = TIMEOUT_MS, signal }: Options = {},
): Promise<Reply<Value>> {
  const request = new AbortController()
  const abort = () => request.abort()
  const timer = setTimeout(abort, timeoutMs)
  signal?.addEventListener('abort', abort)
  try {
    const post = body && {
      method: 'POST',
      body: JSON.stringify(body),
      headers: { 'content-type': 'application/json', 'x-csrf-token': csrf },
    }
    const response = await fetch(relative(to), { ...post, redirect: 'manual', signal: request.signal })
    if (response.type === 'opaqueredirect')
      return failure('no-reply', 'A proxy redirected the request. Reload the page to log in there.')
    const answer = await response.json()
    if (response.ok) return { ok: true, value: answer }
    const { code, sentence } = answer.error ?? answer
    return typeof sentence === 'string'
      ? failure(code, sentence)
      : failure('no-reply', `A proxy answered with status ${response.status}.`)
  } catch {
    return failure('no-reply', 'The watchdog is not responding.')
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', abort)
  }
}
