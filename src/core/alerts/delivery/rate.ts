import type { Rate } from '../policy.ts'

/**
 * A token bucket for rate limiting. `tokens` is the number of messages that a channel may send as of the monotonic time
 * `atMs`.
 */
export type Bucket = { readonly tokens: number; readonly atMs: number }

export function fullBucket({ burst }: Rate, nowMs: number): Bucket {
  return { tokens: Math.max(1, burst), atMs: nowMs }
}

/** Returns the time until the next message may be sent, or 0 if it may be sent now. */
export function untilNextTokenMs(bucket: Bucket, rate: Rate, nowMs: number): number {
  const { tokens } = refilled(bucket, rate, nowMs)
  return tokens >= 1 ? 0 : Math.ceil((1 - tokens) * rate.refillMs)
}

export function takeToken(bucket: Bucket, rate: Rate, nowMs: number): Bucket {
  const { tokens } = refilled(bucket, rate, nowMs)
  return { tokens: Math.max(0, tokens - 1), atMs: nowMs }
}

function refilled({ tokens, atMs }: Bucket, { burst, refillMs }: Rate, nowMs: number): Bucket {
  const max = Math.max(1, burst)
  const more = refillMs <= 0 ? max : Math.max(0, nowMs - atMs) / refillMs
  return { tokens: Math.min(max, tokens + more), atMs: nowMs }
}
