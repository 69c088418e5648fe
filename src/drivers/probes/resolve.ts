import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'
import type { Failure, Result } from '../../core/result.ts'

/** `noSuchName` is true if the resolver reported that the name does not exist, for example because of a typo. */
export type LookupResult = Result<{ address: string }, Failure<{ noSuchName?: boolean }>>

/**
 * Returns the IP address of a hostname, or the reason why the lookup failed. The promise resolves within `timeoutMs`
 * and never rejects.
 */
export type Resolver = (name: string, timeoutMs: number) => Promise<LookupResult>

/**
 * Creates a resolver that returns the first IP address of a hostname. It uses the system resolver, so /etc/hosts
 * applies. Concurrent requests for the same name share one lookup.
 *
 * At most two lookups run at a time. If the name server is down, each lookup blocks one of Node's four worker threads,
 * which file I/O also needs.
 *
 * Results are not cached. A stale address may now belong to another machine, and a failure of that machine must not be
 * attributed to the probed host.
 */
export function createResolver(
  lookupAddress = (name: string) => lookup(name).then(({ address }) => address),
): Resolver {
  const inFlight = new Map<string, Promise<LookupResult>>()
  const waiters: (() => void)[] = []
  let freeSlots = 2

  const runLookup = async (name: string): Promise<LookupResult> => {
    if (freeSlots > 0) freeSlots -= 1
    else await new Promise<void>((resolve) => waiters.push(resolve))
    try {
      return { ok: true, address: await lookupAddress(name) }
    } catch (error) {
      const code = (error as NodeJS.ErrnoException).code ?? 'no reason given'
      const sentence = `could not resolve ${name} (${code})`
      return code === 'ENOTFOUND' ? { ok: false, sentence, noSuchName: true } : { ok: false, sentence }
    } finally {
      inFlight.delete(name)
      const next = waiters.shift()
      if (next) next()
      else freeSlots += 1
    }
  }

  return (name, timeoutMs) => {
    if (isIP(name) !== 0) return Promise.resolve({ ok: true, address: name })
    let pending = inFlight.get(name)
    if (!pending) {
      pending = runLookup(name)
      inFlight.set(name, pending)
    }
    return raceWithTimeout(timeoutMs, pending, { ok: false, sentence: `the DNS lookup of ${name} timed out` })
  }
}

async function raceWithTimeout<T>(timeoutMs: number, promise: Promise<T>, timeoutValue: T): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<T>((resolve) => {
    timer = setTimeout(() => resolve(timeoutValue), timeoutMs)
  })
  const result = await Promise.race([promise, timeout])
  clearTimeout(timer)
  return result
}
