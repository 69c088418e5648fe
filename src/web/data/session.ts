import type { LoginRequest, Session } from '../../api/session.ts'
import { callApi, type Reply } from './api-client.ts'
import { Observable } from './observable.ts'

export const SESSION_PATH = '/api/v1/session'

/** The current session. It is undefined until the watchdog has responded. */
export const session = new Observable<Session | undefined>(undefined)

/**
 * The number of logins and logouts so far. `refreshSession` discards its response if this number changed during the
 * request.
 */
let sessionChangeCount = 0

const LOGIN_CHECK_INTERVAL_MS = 10_000
let refreshedAtMs = 0

/**
 * Refreshes the session of a logged-in user, unless that was done recently. A login can be ended from a shell, and no
 * request fails after that if the page may be read without one.
 */
export function checkLogin(): void {
  const isDue = performance.now() - refreshedAtMs >= LOGIN_CHECK_INTERVAL_MS
  if (isDue && session.value?.user !== undefined) void refreshSession()
}

export async function refreshSession(): Promise<void> {
  refreshedAtMs = performance.now()
  const initialChangeCount = sessionChangeCount
  const reply = await callApi<Session>(SESSION_PATH)
  // The server reports a login error only once, so the previous error is kept if the new response has none.
  if (reply.ok && initialChangeCount === sessionChangeCount)
    session.set({ problem: session.value?.problem, ...reply.value })
}

/**
 * Sends a POST as the current user, and refreshes the session if the request is denied. The session may have expired,
 * or the user may have logged in or out in another tab.
 */
export async function post<Value>(path: string, body: object, timeoutMs?: number): Promise<Reply<Value>> {
  const reply = await callApi<Value>(path, { body, timeoutMs, csrf: session.value?.csrf })
  if (isDenied(reply)) await refreshSession()
  return reply
}

export function isDenied(reply: Reply<unknown>): boolean {
  return !reply.ok && (reply.code === 'unauthorized' || reply.code === 'forbidden')
}

export const logIn = (request: LoginRequest) => changeSession('login', request)
export const logOut = () => changeSession('logout', {})

async function changeSession(endpoint: 'login' | 'logout', body: object): Promise<Reply<Session>> {
  const reply = await post<Session>(`${SESSION_PATH}/${endpoint}`, body)
  if (reply.ok) {
    sessionChangeCount += 1
    session.set(reply.value)
  }
  return reply
}
