import {
  applyUpdate,
  HEARTBEAT_MS,
  type Overview,
  type OverviewUpdate,
  PAGE_PATHS,
  type ServerTimeMs,
  type TimedSentence,
} from '../../api/page.ts'
import { appendDeadline, durationText } from '../../api/words/format.ts'
import { callApi, toRelativeUrl } from './call.ts'
import { isDenied, refreshSession, session } from './session.ts'
import { Observable } from './shared.ts'

const DAY_MS = 86_400_000
const POLL_MS = 1_000
/** A stream that lags by this much is either being buffered or dead. */
const MAX_LAG_MS = 1_500
/** Data counts as stale after this time, which is long enough for a poll to replace a lagging stream. */
const STALE_AFTER_MS = HEARTBEAT_MS + 2 * MAX_LAG_MS
const RETRY_STREAM_MS = 30_000

/** The current overview. `problem` is the reason why the last request for it failed. */
export const liveOverview = new Observable<{ readonly overview?: Overview; readonly problem?: string }>({})

let lastUpdate:
  | { readonly version: string; readonly now: ServerTimeMs; readonly wallMs: number; readonly monotonicMs: number }
  | undefined

/**
 * Returns the age of the displayed data. It uses both clocks, because the monotonic one stops while a phone sleeps and
 * the wall clock can be set back.
 */
export function dataAgeMs(): number {
  return lastUpdate === undefined
    ? 0
    : Math.max(performance.now() - lastUpdate.monotonicMs, Date.now() - lastUpdate.wallMs)
}

export const isStale = () => liveOverview.value.problem !== undefined || dataAgeMs() > STALE_AFTER_MS

/** Returns the current time on the watchdog's clock, regardless of this device's clock. */
export const serverNow = (): ServerTimeMs => (lastUpdate?.now ?? 0) + dataAgeMs()

export const ageOf = (moment: ServerTimeMs) => durationText(serverNow() - moment)

/** Formats an age like `ageOf`, but without seconds after the first minute, so that a list does not keep flickering. */
export function roughAgeOf(moment: ServerTimeMs): string {
  const ms = serverNow() - moment
  if (ms >= 7 * DAY_MS) return `${Math.floor(ms / DAY_MS)} d`
  return durationText(ms < 60_000 ? Math.round(ms / 1000) * 1000 : Math.floor(ms / 60_000) * 60_000)
}

/** Returns the time left until `due`, or undefined if it has passed or the data is too old to count down. */
export function msLeftUntil(due: ServerTimeMs | undefined): number | undefined {
  const leftMs = (due ?? 0) - serverNow()
  return leftMs < 500 || isStale() ? undefined : leftMs
}

export function withCountdown({ sentence, due }: TimedSentence): string {
  const inMs = msLeftUntil(due)
  return appendDeadline(sentence, inMs === undefined ? undefined : { inMs })
}

/**
 * Keeps the overview up to date while the page is visible. A hidden tab disconnects, because a browser allows only six
 * connections per server, and every notification link that the user follows opens another tab.
 */
export function stayConnected(): void {
  let following: AbortController | undefined
  let mayRead = true
  const restart = () => {
    following?.abort()
    following = new AbortController()
    if (!mayRead) lastUpdate = undefined
    liveOverview.set(mayRead ? liveOverview.value : {})
    if (!document.hidden) void (mayRead ? followUpdates : awaitAccess)(following.signal)
  }
  const wake = () => {
    if (!document.hidden) void refreshSession()
    restart()
  }
  session.subscribe(() => {
    if (session.value?.mayRead === mayRead) return
    mayRead = !mayRead
    restart()
  })
  document.addEventListener('visibilitychange', wake)
  addEventListener('online', wake)
  addEventListener('offline', restart)
  wake()
}

/**
 * Polls the session until read access is granted, because nobody is there to reload the page on an unattended display.
 */
async function awaitAccess(signal: AbortSignal): Promise<void> {
  for (await sleep(RETRY_STREAM_MS); !signal.aborted; await sleep(RETRY_STREAM_MS)) await refreshSession()
}

/** Alternates between polling and streaming. They never overlap, because each update builds on the previous one. */
async function followUpdates(signal: AbortSignal): Promise<void> {
  let streamAtMs = 0
  while (!signal.aborted) {
    const pause = sleep(POLL_MS)
    // The first attempt uses a short timeout, in case the connection is dead. A retry uses the longer default timeout,
    // in case the network is merely slow.
    const timeoutMs = lastUpdate !== undefined && liveOverview.value.problem === undefined ? STALE_AFTER_MS : undefined
    const reply = await callApi<OverviewUpdate>(withLastVersion(PAGE_PATHS.overview), { signal, timeoutMs })
    if (isDenied(reply)) await refreshSession()
    if (signal.aborted) return
    if (reply.ok) {
      if (session.value === undefined || liveOverview.value.problem !== undefined) void refreshSession()
      receiveUpdate(reply.value)
      if (performance.now() >= streamAtMs) {
        const ending = await streamUpdates(reply.value.now, signal)
        if (ending === 'unusable') streamAtMs = performance.now() + RETRY_STREAM_MS
      }
    } else {
      liveOverview.set({ ...liveOverview.value, problem: reply.sentence })
      streamAtMs = 0
    }
    await pause
  }
}

type StreamEndReason = 'closed' | 'unusable' | 'aborted'

/**
 * Applies streamed updates for as long as they arrive on time. `opened` is the server time from a poll, which proxies
 * do not buffer.
 */
function streamUpdates(opened: ServerTimeMs, signal: AbortSignal): Promise<StreamEndReason> {
  return new Promise((resolve) => {
    const offsetMs = opened - performance.now()
    const source = new EventSource(toRelativeUrl(withLastVersion(PAGE_PATHS.stream)))
    const end = (ending: StreamEndReason) => {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
      source.close()
      resolve(ending)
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
      timer = setTimeout(giveUp, HEARTBEAT_MS + MAX_LAG_MS)
      source.onerror = () => end('closed')
      receiveUpdate(update)
    }
  })
}

function receiveUpdate(update: OverviewUpdate): void {
  const before = liveOverview.value.overview
  const overview = applyUpdate(before, update)
  // Reload after an upgrade, because this script works only with the version that served it.
  if (before !== undefined && before.watchdog.version !== overview.watchdog.version) return location.reload()
  lastUpdate = { version: update.version, now: update.now, wallMs: Date.now(), monotonicMs: performance.now() }
  liveOverview.set({ overview })
}

const withLastVersion = (path: string) =>
  lastUpdate === undefined ? path : `${path}?after=${encodeURIComponent(lastUpdate.version)}`

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))
