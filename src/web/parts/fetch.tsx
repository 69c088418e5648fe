import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { ServerTimeMs } from '../../api/page.ts'
import { callApi, SLOW_REQUEST_TIMEOUT_MS } from '../data/api-client.ts'
import { formatServerAge, serverNow } from '../data/live.ts'
import { session } from '../data/session.ts'
import { Note } from './tone.tsx'

const RETRY_MS = 5_000

export type FetchState<Value> = {
  readonly value?: Value
  readonly fetchedAt?: ServerTimeMs
  readonly problem?: string
  readonly needsLogin?: boolean
  readonly isLoading?: boolean
  readonly rerun: () => void
}

type Options = {
  /** The refresh interval. Without it, the data is fetched once. */
  readonly refreshIntervalMs?: number
  /** The data is also fetched again whenever this value changes. */
  readonly refetchKey?: unknown
  /** Whether to use `SLOW_REQUEST_TIMEOUT_MS`, for API routes that wait for other systems. */
  readonly useLongTimeout?: boolean
  /** Returns a suffix to append to the path, such as a start time. It is called again for each request. */
  readonly query?: () => string
}

/** Fetches details that are not in the overview. It sends one request at a time, and none while the tab is hidden. */
export function useFetch<Value>(
  path: string,
  { refreshIntervalMs, refetchKey, useLongTimeout, query }: Options = {},
): FetchState<Value> {
  const [state, setState] = useState<Omit<FetchState<Value>, 'rerun'> & { path: string }>({ path })
  const refetch = useRef(() => {})
  const suffix = useRef(query)
  suffix.current = query
  const visible = !document.hidden
  useEffect(() => refetch.current(), [refetchKey, session.value?.user?.name])
  useEffect(() => {
    if (!visible) return
    const controller = new AbortController()
    const merge = (patch: Partial<typeof state>) =>
      setState((previous) => ({ ...(previous.path === path ? previous : { path }), ...patch }))
    let timer: ReturnType<typeof setTimeout> | undefined
    let requestCount = 0
    const load = async () => {
      requestCount += 1
      if (requestCount > 1 || controller.signal.aborted) return
      clearTimeout(timer)
      merge({ isLoading: true })
      const reply = await callApi<Value>(path + (suffix.current?.() ?? ''), {
        signal: controller.signal,
        timeoutMs: useLongTimeout ? SLOW_REQUEST_TIMEOUT_MS : undefined,
      })
      if (controller.signal.aborted) return
      merge({
        isLoading: false,
        needsLogin: !reply.ok && reply.code === 'unauthorized',
        ...(reply.ok
          ? { value: reply.value, fetchedAt: serverNow(), problem: undefined }
          : { problem: reply.sentence }),
      })
      const intervalMs =
        !reply.ok && reply.code === 'no-reply' ? Math.min(RETRY_MS, refreshIntervalMs ?? RETRY_MS) : refreshIntervalMs
      const waitMs = requestCount > 1 ? 0 : intervalMs
      requestCount = 0
      if (waitMs !== undefined) timer = setTimeout(load, waitMs)
    }
    refetch.current = load
    void load()
    return () => {
      controller.abort()
      clearTimeout(timer)
    }
  }, [path, refreshIntervalMs, useLongTimeout, visible])
  return { ...(state.path === path ? state : {}), rerun: () => refetch.current() }
}

/**
 * Renders fetched data, or the reason why it is missing. If a refresh fails, the old data stays and is labelled with
 * its age.
 */
export function FetchedContent<Value>({
  state: { value, fetchedAt, problem, needsLogin },
  loadingText = 'Loading…',
  children,
}: {
  state: FetchState<Value>
  loadingText?: string
  children: (value: Value) => ComponentChildren
}) {
  if (needsLogin)
    return (
      <p class="dim">
        <a href="#/login">Log in</a> to see this.
      </p>
    )
  return (
    <>
      {problem && (
        <Note tone="unknown">
          {problem} {fetchedAt !== undefined && `The data below is ${formatServerAge(fetchedAt)} old.`}
        </Note>
      )}
      {value === undefined ? !problem && <p class="dim">{loadingText}</p> : children(value)}
    </>
  )
}
