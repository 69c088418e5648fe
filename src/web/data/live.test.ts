import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { STREAM_HEARTBEAT_MS } from '../../api/page.ts'

// These tests use virtual time for cases that are too slow or impossible in a real browser. The others are in
// test/page/.

beforeEach(() => {
  vi.useFakeTimers()
  vi.resetModules()
})
afterEach(() => {
  vi.useRealTimers()
  vi.unstubAllGlobals()
})

async function openPage() {
  const watchdog = { version: '1.0.0', mayRead: true, hangs: false, polls: 0, isLoggedIn: true }
  const update = (lagMs = 0) => ({
    version: 'v',
    now: performance.now() - lagMs,
    sections: { watchdog: { version: watchdog.version } },
  })
  const streams = new Set<Stream>()
  class Stream {
    onmessage?: (message: { data: string }) => void
    onerror?: () => void
    constructor() {
      streams.add(this)
    }
    close() {
      streams.delete(this)
    }
  }
  const document = Object.assign(new EventTarget(), { hidden: false })
  const reload = vi.fn()
  vi.stubGlobal('document', document)
  vi.stubGlobal('location', { reload })
  vi.stubGlobal('addEventListener', () => {})
  vi.stubGlobal('EventSource', Stream)
  vi.stubGlobal('fetch', async (path: string, { signal }: { signal: AbortSignal }) => {
    if (watchdog.hangs) await new Promise((_, reject) => signal.addEventListener('abort', reject))
    const { mayRead } = watchdog
    const user = watchdog.isLoggedIn ? { name: 'anna' } : undefined
    if (path.endsWith('/session')) return { ok: true, json: async () => ({ mayRead, user }) }
    watchdog.polls += 1
    return {
      ok: mayRead,
      json: async () => (mayRead ? update() : { error: { code: 'unauthorized', sentence: 'Log in.' } }),
    }
  })
  const page = await import('./live.ts')
  const send = (lagMs = 0) => {
    for (const stream of streams) stream.onmessage?.({ data: JSON.stringify(update(lagMs)) })
  }
  const hide = (hidden: boolean) => Object.assign(document, { hidden }).dispatchEvent(new Event('visibilitychange'))
  page.startLiveUpdates()
  await vi.advanceTimersByTimeAsync(0)
  send()
  return { page, watchdog, streams, send, hide, reload }
}

test('the page does not poll while its stream is on time, and leaves no timers behind', async () => {
  const { page, watchdog, send } = await openPage()
  for (let beat = 0; beat < 100; beat += 1) {
    await vi.advanceTimersByTimeAsync(STREAM_HEARTBEAT_MS)
    expect(page.isStale()).toBe(false)
    send()
  }
  // The last update has begun a check of the login, whose timeout ends with its response.
  await vi.advanceTimersByTimeAsync(0)
  expect([watchdog.polls, vi.getTimerCount()]).toEqual([1, 1])
})

test('a stream that gradually falls behind is replaced by polling, and is retried later', async () => {
  const { page, streams, send } = await openPage()
  for (const lagMs of [500, 1000, 1500, 2000]) {
    await vi.advanceTimersByTimeAsync(STREAM_HEARTBEAT_MS + 500)
    expect(streams.size).toBe(1)
    send(lagMs)
  }
  await vi.advanceTimersByTimeAsync(29_000)
  expect([streams.size, page.isStale()]).toEqual([0, false])
  await vi.advanceTimersByTimeAsync(1_500)
  expect(streams.size).toBe(1)
})

test('a connection that hangs without an error is stale after five seconds, and then recovers', async () => {
  const { page, watchdog } = await openPage()
  watchdog.hangs = true
  await vi.advanceTimersByTimeAsync(5_001)
  expect(page.isStale()).toBe(true)
  watchdog.hangs = false
  await vi.advanceTimersByTimeAsync(4_000)
  expect(page.isStale()).toBe(false)
})

test('a phone that wakes from sleep with stopped timers marks its data as stale', async () => {
  const { page } = await openPage()
  vi.setSystemTime(Date.now() + 8 * 3_600_000)
  expect([page.isStale(), page.dataAgeMs()]).toEqual([true, 8 * 3_600_000])
})

test('a hidden tab holds no connection, and catches up when it is shown', async () => {
  const { page, watchdog, streams, hide } = await openPage()
  hide(true)
  await vi.advanceTimersByTimeAsync(60_000)
  expect([streams.size, watchdog.polls]).toEqual([0, 1])
  hide(false)
  await vi.advanceTimersByTimeAsync(0)
  expect([streams.size, page.isStale()]).toEqual([1, false])
})

test('a page that loses read access discards its data, and reconnects when access returns', async () => {
  const { page, watchdog, streams } = await openPage()
  watchdog.mayRead = false
  for (const stream of streams) stream.onerror?.()
  await vi.advanceTimersByTimeAsync(1_000)
  expect(page.liveOverview.value).toEqual({})
  watchdog.mayRead = true
  await vi.advanceTimersByTimeAsync(30_000)
  expect(page.liveOverview.value.overview).toBeDefined()
})

test('a page that may be read without a login notices that its login has ended', async () => {
  const { watchdog, send } = await openPage()
  const { session } = await import('./session.ts')
  expect(session.value?.user).toEqual({ name: 'anna' })
  watchdog.isLoggedIn = false
  for (let elapsedMs = 0; elapsedMs < 15_000; elapsedMs += STREAM_HEARTBEAT_MS) {
    await vi.advanceTimersByTimeAsync(STREAM_HEARTBEAT_MS)
    send()
  }
  expect(session.value).toEqual({ mayRead: true })
})

test('the page reloads after the watchdog is upgraded', async () => {
  const { watchdog, send, reload } = await openPage()
  expect(reload).not.toHaveBeenCalled()
  watchdog.version = '1.1.0'
  send()
  expect(reload).toHaveBeenCalledOnce()
})
