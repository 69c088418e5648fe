import { isIP } from 'node:net'
import type { ProbeAnswer, ProbeTarget } from '../../../ports/probe.ts'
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
/** The part of the deadline that is reserved for processing the results. */
const DEADLINE_MARGIN_MS = 100

/**
 * Returns the concurrency needed to probe `count` targets within `leftMs`, even if each one takes its full `timeoutMs`.
 * The result is at least `usually`, unless there are fewer targets.
 */
export function requiredConcurrency(
  count: number,
  timeoutMs: number,
  leftMs: number,
  usually = DEFAULT_CONCURRENCY,
): number {
  const waves = Math.max(1, Math.floor(leftMs / timeoutMs))
  return Math.min(count, Math.max(usually, Math.ceil(count / waves)))
}

/**
 * Probes every target once within `deadlineMs`. It starts with low concurrency and raises it only if the round would
 * not finish in time. A hanging host costs nothing but its timeout, so the concurrency grows as far as needed if most
 * hosts hang.
 */
export async function probeAllTargets<Settings extends { readonly timeout: number }>(
  targets: readonly ProbeTarget<Settings>[],
  deadlineMs: number,
  signal: AbortSignal,
  resolve: Resolver,
  ask: ProbeFunction<Settings>,
): Promise<ProbeAnswer[]> {
  const endsMs = performance.now() + deadlineMs - DEADLINE_MARGIN_MS
  const longestMs = targets.reduce((longest, { settings }) => Math.max(longest, settings.timeout), 1)
  const answers: ProbeAnswer[] = []
  const workers: Promise<void>[] = []
  let next = 0
  const worker = async () => {
    for (let target = targets[next++]; target !== undefined; target = targets[next++]) {
      answers.push({ id: target.id, ...(await probeOne(target, endsMs, signal, resolve, ask)) })
    }
  }
  const widenTo = (count: number) => {
    while (workers.length < count) workers.push(worker())
  }

  const lookEveryMs = longestMs / 4
  let before = 0
  const widen = () => {
    const left = targets.length - Math.min(next, targets.length)
    const leftMs = endsMs - performance.now()
    const asked = targets.length - left - before
    before += asked
    const paceMs = asked === 0 ? Number.POSITIVE_INFINITY : (left / asked) * lookEveryMs
    // At the current pace, less than one full timeout may be left when the last target is started. In that case, more
    // workers are added.
    if (left > 0 && paceMs > leftMs - longestMs)
      widenTo(workers.length + requiredConcurrency(left, longestMs, leftMs, 0))
  }
  // If the deadline allows for two full timeouts, the round starts slowly and measures its progress. Otherwise all
  // targets are probed at once.
  widenTo(
    deadlineMs - DEADLINE_MARGIN_MS < 2 * longestMs ? targets.length : Math.min(targets.length, DEFAULT_CONCURRENCY),
  )
  const timer = setInterval(widen, lookEveryMs)
  try {
    // The loop repeats if more workers were started in the meantime.
    while (answers.length < targets.length) await Promise.all(workers)
  } finally {
    clearInterval(timer)
  }
  return answers
}

async function probeOne<Settings extends { readonly timeout: number }>(
  target: ProbeTarget<Settings>,
  endsMs: number,
  signal: AbortSignal,
  resolve: Resolver,
  ask: ProbeFunction<Settings>,
): Promise<SocketResult> {
  const startedMs = performance.now()
  const giveUpMs = Math.min(startedMs + target.settings.timeout, endsMs)
  const broken = (detail: string): SocketResult => ({
    says: 'probe-broken',
    proves: 'none',
    durationMs: performance.now() - startedMs,
    detail,
  })
  if (signal.aborted) return broken('the check was cancelled')
  let address = target.address
  if (isIP(address) === 0) {
    const resolved = await resolve(address, Math.max(0, giveUpMs - startedMs))
    if (!resolved.ok)
      return { ...broken(resolved.sentence), ...(resolved.noSuchName === true ? { noSuchName: true } : {}) }
    address = resolved.address
  }
  const timeoutMs = giveUpMs - performance.now()
  if (timeoutMs <= 0) return broken('the probe interval ended before this probe could run')
  const answer = await ask(target, address, timeoutMs, signal)
  // A missing reply proves nothing if the host was given less than half of its timeout.
  const fair = timeoutMs >= target.settings.timeout / 2
  return answer.says === 'silence' && !fair
    ? broken(`not enough time was left in the probe interval (${answer.detail})`)
    : answer
}
