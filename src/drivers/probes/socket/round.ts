import { isIP } from 'node:net'
import type { ProbeResult, ProbeTarget } from '../../../ports/probe.ts'
import type { Resolver } from '../resolve.ts'
import type { SocketResult } from './exchange.ts'

export type ProbeFunction<Settings> = (
  target: ProbeTarget<Settings>,
  address: string,
  timeoutMs: number,
  signal: AbortSignal,
) => Promise<SocketResult>

/**
 * The initial number of concurrent probes. It is enough for responsive hosts, and low enough that TLS handshakes use
 * little memory and do not block the event loop.
 */
const DEFAULT_CONCURRENCY = 32
/** The time reserved at the end of a probe round for processing the results. */
const DEADLINE_MARGIN_MS = 100

/**
 * Returns the concurrency needed to probe `count` targets within `remainingMs`, even if each one takes its full
 * `timeoutMs`. The result is at least `minConcurrency`, unless there are fewer targets.
 */
export function requiredConcurrency(
  count: number,
  timeoutMs: number,
  remainingMs: number,
  minConcurrency = DEFAULT_CONCURRENCY,
): number {
  const waves = Math.max(1, Math.floor(remainingMs / timeoutMs))
  return Math.min(count, Math.max(minConcurrency, Math.ceil(count / waves)))
}

/**
 * Probes every target once within `deadlineMs`. The round starts with low concurrency, which is only raised if the
 * round would not finish in time. There is no upper limit on the concurrency, because waiting for an unresponsive host
 * takes time but almost no other resources.
 */
export async function probeAllTargets<Settings extends { readonly timeout: number }>(
  targets: readonly ProbeTarget<Settings>[],
  deadlineMs: number,
  signal: AbortSignal,
  resolve: Resolver,
  probeTarget: ProbeFunction<Settings>,
): Promise<ProbeResult[]> {
  const roundEndMs = performance.now() + deadlineMs - DEADLINE_MARGIN_MS
  const maxTimeoutMs = targets.reduce((longest, { settings }) => Math.max(longest, settings.timeout), 1)
  const results: ProbeResult[] = []
  const workers: Promise<void>[] = []
  let next = 0
  const worker = async () => {
    for (let target = targets[next++]; target !== undefined; target = targets[next++]) {
      results.push({ id: target.id, ...(await probeOne(target, roundEndMs, signal, resolve, probeTarget)) })
    }
  }
  const growPoolTo = (count: number) => {
    while (workers.length < count) workers.push(worker())
  }

  const checkIntervalMs = maxTimeoutMs / 4
  let previousStartedCount = 0
  const growPoolIfBehind = () => {
    const remainingCount = targets.length - Math.min(next, targets.length)
    const remainingMs = roundEndMs - performance.now()
    const newlyStartedCount = targets.length - remainingCount - previousStartedCount
    previousStartedCount += newlyStartedCount
    const projectedMs =
      newlyStartedCount === 0 ? Number.POSITIVE_INFINITY : (remainingCount / newlyStartedCount) * checkIntervalMs
    // Add workers if the probe round is falling behind. The last target must start at least one full timeout before the
    // deadline.
    if (remainingCount > 0 && projectedMs > remainingMs - maxTimeoutMs)
      growPoolTo(workers.length + requiredConcurrency(remainingCount, maxTimeoutMs, remainingMs, 0))
  }
  // If there is time for two full timeouts, start with the default concurrency and let `growPoolIfBehind` raise it.
  // Otherwise probe all targets at once.
  growPoolTo(
    deadlineMs - DEADLINE_MARGIN_MS < 2 * maxTimeoutMs ? targets.length : Math.min(targets.length, DEFAULT_CONCURRENCY),
  )
  const timer = setInterval(growPoolIfBehind, checkIntervalMs)
  try {
    // Wait in a loop, because `Promise.all` does not cover workers that are added while it is waiting.
    while (results.length < targets.length) await Promise.all(workers)
  } finally {
    clearInterval(timer)
  }
  return results
}

async function probeOne<Settings extends { readonly timeout: number }>(
  target: ProbeTarget<Settings>,
  roundEndMs: number,
  signal: AbortSignal,
  resolve: Resolver,
  probeTarget: ProbeFunction<Settings>,
): Promise<SocketResult> {
  const startedMs = performance.now()
  let timeoutMs = Math.min(target.settings.timeout, roundEndMs - startedMs)
  const brokenResult = (detail: string): SocketResult => ({
    outcome: 'probe-broken',
    proves: 'none',
    durationMs: performance.now() - startedMs,
    detail,
  })
  if (signal.aborted) return brokenResult('the check was cancelled')
  let address = target.address
  if (isIP(address) === 0) {
    const resolved = await resolve(address, Math.max(0, timeoutMs))
    if (!resolved.ok)
      return { ...brokenResult(resolved.sentence), ...(resolved.noSuchName === true ? { noSuchName: true } : {}) }
    address = resolved.address
    timeoutMs -= performance.now() - startedMs
  }
  if (timeoutMs <= 0) return brokenResult('the probe interval ended before this probe could run')
  const result = await probeTarget(target, address, timeoutMs, signal)
  // A missing reply proves nothing if the host was given less than half of its timeout.
  const hadEnoughTime = timeoutMs >= target.settings.timeout / 2
  if (result.outcome === 'silence' && !hadEnoughTime)
    return brokenResult(`not enough time was left in the probe interval (${result.detail})`)
  return address === target.address ? result : { ...result, resolvedAddress: address }
}
