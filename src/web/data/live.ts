import {
  applyUpdate,
  type CountdownMessage,
  type Overview,
  type OverviewUpdate,
  PAGE_PATHS,
  type ServerTimeMs,
  STREAM_HEARTBEAT_MS,
} from '../../api/page.ts'
import { appendDeadline, formatDurationText } from '../../api/text/format.ts'
import { DAY_MS } from '../../core/time.ts'
import { callApi, toRelativeUrl } from './api-client.ts'
import { Observable } from './observable.ts'
import { checkLogin, isDenied, refreshSession, session } from './session.ts'

const POLL_MS = 1_000
/**
 * The maximum delay of a streamed update. A stream with a longer delay is assumed to be disconnected or buffered by a
 * proxy.
 */
const MAX_LAG_MS = 1_500
/** The age at which data is treated as stale. It leaves enough time to fall back to polling when the stream lags. */
const STALE_AFTER_MS = STREAM_HEARTBEAT_MS + 2 * MAX_LAG_MS
const STREAM_RETRY_DELAY_MS = 30_000

/** The current overview. `problem` is the reason why the last request for it failed. */
export const liveOverview = new Observable<{ readonly overview?: Overview; readonly problem?: string }>({})

let lastUpdate:
  | { readonly version: string; readonly now: ServerTimeMs; readonly wallMs: number; readonly monotonicMs: number }
  | undefined

/**
 * Returns the age of the displayed data. The age is measured with both the monotonic clock and the wall clock, and the
 * larger value is used. Neither is reliable alone: the monotonic clock stops while a phone sleeps, and the wall clock
 * can be set back.
 */
export function dataAgeMs(): number {
  return lastUpdate === undefined
    ? 0
    : Math.max(performance.now() - lastUpdate.monotonicMs, Date.now() - lastUpdate.wallMs)
}

export const isStale = () => liveOverview.value.problem !== undefined || dataAgeMs() > STALE_AFTER_MS

/** Returns the current time on the watchdog's clock, regardless of this device's clock. */
export const serverNow = (): ServerTimeMs => (lastUpdate?.now ?? 0) + dataAgeMs()

export const formatServerAge = (time: ServerTimeMs) => formatDurationText(serverNow() - time)

/**
 * Formats an age like `formatServerAge`, but without seconds after the first minute, so that a list does not keep
 * flickering.
 */
export function formatApproximateAge(time: ServerTimeMs): string {
  const ms = serverNow() - time
  if (ms >= 7 * DAY_MS) return `${Math.floor(ms / DAY_MS)} d`
  return formatDurationText(ms < 60_000 ? Math.round(ms / 1000) * 1000 : Math.floor(ms / 60_000) * 60_000)
}

/** Returns the time left until `due`, or undefined if `due` has passed or the displayed data is stale. */
export function getRemainingMs(due: ServerTimeMs | undefined): number | undefined {
  const remainingMs = (due ?? 0) - serverNow()
  return remainingMs < 500 || isStale() ? undefined : remainingMs
}

export function withCountdown({ sentence, due }: CountdownMessage): string {
  const inMs = getRemainingMs(due)
  return appendDeadline(sentence, inMs === undefined ? undefined : { inMs })
}

/**
 * Keeps the overview up to date while the page is visible. Hidden tabs disconnect, because browsers allow only six
 * connections per server. That limit is easy to reach, since each link in a notification opens a new tab.
 */
export function startLiveUpdates(): void {
  let controller: AbortController | undefined
  let mayRead = true
  const restart = () => {
    controller?.abort()
    controller = new AbortController()
    if (!mayRead) lastUpdate = undefined
    liveOverview.set(mayRead ? liveOverview.value : {})
    if (!document.hidden) void (mayRead ? followUpdates : pollUntilAuthorized)(controller.signal)
  }
  const reconnect = () => {
    if (!document.hidden) void refreshSession()
    restart()
  }
  session.subscribe(() => {
    if (session.value?.mayRead === mayRead) return
    mayRead = !mayRead
    restart()
  })
  document.addEventListener('visibilitychange', reconnect)
  addEventListener('online', reconnect)
  addEventListener('offline', restart)
  reconnect()
}

/** Polls the session until read access is granted, so that an unattended display recovers without a page reload. */
async function pollUntilAuthorized(signal: AbortSignal): Promise<void> {
  for (await sleep(STREAM_RETRY_DELAY_MS); !signal.aborted; await sleep(STREAM_RETRY_DELAY_MS)) await refreshSession()
}

/**
 * Fetches updates by polling or streaming. Only one method is active at a time, because each update builds on the
 * previous one.
 */
async function followUpdates(signal: AbortSignal): Promise<void> {
  let streamAtMs = 0
  while (!signal.aborted) {
    const pollDelay = sleep(POLL_MS)
    // The first attempt uses a short timeout, in case the connection is dead. A retry uses the longer default timeout,
    // in case the network is merely slow.
    const timeoutMs = lastUpdate !== undefined && liveOverview.value.problem === undefined ? STALE_AFTER_MS : undefined
    const reply = await callApi<OverviewUpdate>(appendVersionQuery(PAGE_PATHS.overview), { signal, timeoutMs })
    if (isDenied(reply)) await refreshSession()
    if (signal.aborted) return
    if (reply.ok) {
      if (session.value === undefined || liveOverview.value.problem !== undefined) void refreshSession()
      receiveUpdate(reply.value)
      if (performance.now() >= streamAtMs) {
        const endReason = await streamUpdates(reply.value.now, signal)
        if (endReason === 'unusable') streamAtMs = performance.now() + STREAM_RETRY_DELAY_MS
      }
    } else {
      liveOverview.set({ ...liveOverview.value, problem: reply.sentence })
      streamAtMs = 0
    }
    await pollDelay
  }
}

type StreamEndReason = 'closed' | 'unusable' | 'aborted'

/**
 * Applies streamed updates until the stream closes or lags. Lag is measured relative to `openedAt`, the server time in
 * the preceding poll response. A poll response is a reliable baseline, because proxies may buffer streams but not
 * polls.
 */
function streamUpdates(openedAt: ServerTimeMs, signal: AbortSignal): Promise<StreamEndReason> {
  return new Promise((resolve) => {
    const offsetMs = openedAt - performance.now()
    const source = new EventSource(toRelativeUrl(appendVersionQuery(PAGE_PATHS.stream)))
    const end = (endReason: StreamEndReason) => {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
      source.close()
      resolve(endReason)
    }
    const abort = () => end('aborted')
    const giveUp = () => end('unusable')
    let timer = setTimeout(giveUp, MAX_LAG_MS)
    signal.addEventListener('abort', abort)
    source.onerror = giveUp
    source.onmessage = ({ data }) => {
      const update: OverviewUpdate = JSON.parse(data)
      if (performance.now() + offsetMs - update.now > MAX_LAG_MS) return giveUp()
      clearTimeout(timer)
      timer = setTimeout(giveUp, STREAM_HEARTBEAT_MS + MAX_LAG_MS)
      source.onerror = () => end('closed')
      receiveUpdate(update)
    }
  })
}

function receiveUpdate(update: OverviewUpdate): void {
  const previous = liveOverview.value.overview
  const overview = applyUpdate(previous, update)
  // Reload the page after the watchdog was upgraded, because this script works only with the version that served it.
  if (previous !== undefined && previous.watchdog.version !== overview.watchdog.version) return location.reload()
  lastUpdate = { version: update.version, now: update.now, wallMs: Date.now(), monotonicMs: performance.now() }
  liveOverview.set({ overview })
  checkLogin()
}

const appendVersionQuery = (path: string) =>
  lastUpdate === undefined ? path : `${path}?after=${encodeURIComponent(lastUpdate.version)}`

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))
