import type { RateLimit } from '../policy.ts'

/**
 * A token bucket for rate limiting. `tokens` is the number of messages that a channel may send as of the monotonic time
 * `atMs`.
 */
export type TokenBucket = { readonly tokens: number; readonly atMs: number }

export function createFullBucket({ burst }: RateLimit, nowMs: number): TokenBucket {
  return { tokens: Math.max(1, burst), atMs: nowMs }
}

/** Returns the time until the next message may be sent, or 0 if it may be sent now. */
export function msUntilNextToken(bucket: TokenBucket, rate: RateLimit, nowMs: number): number {
  const { tokens } = refillBucket(bucket, rate, nowMs)
  return tokens >= 1 ? 0 : Math.ceil((1 - tokens) * rate.refillMs)
}

export function takeToken(bucket: TokenBucket, rate: RateLimit, nowMs: number): TokenBucket {
  const { tokens } = refillBucket(bucket, rate, nowMs)
  return { tokens: Math.max(0, tokens - 1), atMs: nowMs }
}

function refillBucket({ tokens, atMs }: TokenBucket, { burst, refillMs }: RateLimit, nowMs: number): TokenBucket {
  const max = Math.max(1, burst)
  const addedTokens = refillMs <= 0 ? max : Math.max(0, nowMs - atMs) / refillMs
  return { tokens: Math.min(max, tokens + addedTokens), atMs: nowMs }
}
