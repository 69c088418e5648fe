import type { Delivery } from '../../alert-catalog/types.ts'
import type { Failure, Result } from '../../result.ts'

/** What came of a try. A `SendOutcome` of a notifier is one. */
export type Tried = Result<
  { rest?: string },
  Failure<{
    code: string
    advice: 'later' | 'plain' | 'anew' | 'never'
    retryAfterMs?: number
    progress?: string
  }>
>

export type AfterTry = {
  readonly delivery: Delivery
  /** How many tries of the channel in a row have failed now. */
  readonly failures: number
  /** How long the channel is left alone. */
  readonly pauseMs: number
  /** The service itself asked for that. */
  readonly asked: boolean
}

export type TryContext = {
  readonly nowMs: number
  /** Failed tries of the channel in a row before this one. */
  readonly failures: number
  readonly random: number
  /** The message as it was sent, to be kept where a part of it has left. */
  readonly sent: string
}

/** Every so many tries another message is let go first: it may be this one that the channel cannot take. */
const STEP_ASIDE_EVERY = 3
const STEP_ASIDE_MS = 15_000

/** A delivery after a try. Its `attempts` count the try already. */
export function afterTry(delivery: Delivery, tried: Tried, context: TryContext): AfterTry {
  const { nowMs } = context
  if (tried.ok) {
    if (isRest(delivery) && tried.rest !== undefined)
      return { ...restAgain(delivery, tried.rest, context), failures: 0 }
    return { delivery: { ...delivery, state: 'delivered', deliveredMs: nowMs }, failures: 0, pauseMs: 0, asked: false }
  }
  const { code, sentence, advice } = tried
  const lastError = { code, sentence }
  if (advice === 'never' || (advice === 'plain' && delivery.plain)) {
    return { delivery: { ...delivery, state: 'dead', lastError }, failures: 0, pauseMs: 0, asked: false }
  }
  const queued = keptParts({ ...delivery, state: 'queued', dueMs: nowMs, lastError }, tried.progress, context.sent)
  if (advice === 'plain') {
    return { delivery: { ...queued, plain: true }, failures: 0, pauseMs: 0, asked: false }
  }
  // A message that got further is no failure of the channel.
  const further = tried.progress !== undefined && tried.progress !== delivery.progress
  const failures = further ? 1 : context.failures + 1
  if (advice === 'anew') return { delivery: withoutParts(queued), failures, pauseMs: pauseAnew(context), asked: false }
  const pauseMs = waitMs(failures, context.random, tried.retryAfterMs)
  const asideMs = delivery.attempts % STEP_ASIDE_EVERY === 0 ? STEP_ASIDE_MS : 0
  return {
    delivery: { ...queued, dueMs: nowMs + pauseMs + asideMs },
    failures,
    pauseMs,
    asked: tried.retryAfterMs !== undefined,
  }
}

/** A delivery that most of those behind the channel have, made for the few that are left. It keeps nothing else waiting. */
export function isRest({ state, deliveredMs }: Pick<Delivery, 'state' | 'deliveredMs'>): boolean {
  return deliveredMs !== undefined && (state === 'queued' || state === 'sending')
}

/** The channel works, so only this one waits. */
function restAgain(
  delivery: Delivery,
  progress: string,
  { nowMs, random }: TryContext,
): Pick<AfterTry, 'delivery' | 'pauseMs' | 'asked'> {
  const dueMs = nowMs + waitMs(delivery.attempts, random)
  return { delivery: { ...delivery, state: 'queued', progress, dueMs }, pauseMs: 0, asked: false }
}

/** At once, but for a channel that says it again and again. */
function pauseAnew({ failures, random }: TryContext): number {
  return failures === 0 ? 0 : waitMs(failures, random)
}

/** What has left in part is said to its end as it was begun. */
export function keptParts(delivery: Delivery, progress: string | undefined, sent: string): Delivery {
  return progress === undefined ? delivery : { ...delivery, progress, frozen: delivery.frozen ?? sent }
}

export function withoutParts(delivery: Delivery): Delivery {
  const { progress: _, frozen: __, ...whole } = delivery
  return whole
}

/** The delivery as a dead letter. The sentence says why. */
export function dead(delivery: Delivery, code: string, sentence: string): Delivery {
  return { ...delivery, state: 'dead', lastError: { code, sentence } }
}

const FIRST_RETRY_MS = 5_000
const MAX_RETRY_MS = 600_000
/** A service may ask for more patience than our own schedule has, but not for ever. */
const MAX_ASKED_MS = 3_600_000
const MIN_ASKED_MS = 250
const JITTER = 0.25

/**
 * How long to leave a channel alone after so many failures in a row (1 for the first): 5 s, doubled each time up to
 * 10 min, a quarter more or less by `random` (from 0 up to 1). Where the service said how long, that long and a little
 * more, up to an hour; one that always asks for nothing is asked less and less often all the same.
 */
export function waitMs(failures: number, random: number, retryAfterMs?: number): number {
  const doublings = Math.min(20, Math.max(0, failures - 1))
  if (retryAfterMs !== undefined) {
    const minMs = Math.min(MAX_RETRY_MS, MIN_ASKED_MS * 2 ** doublings)
    return Math.min(MAX_ASKED_MS, Math.max(minMs, retryAfterMs)) + Math.round(random * MIN_ASKED_MS)
  }
  const baseMs = Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** doublings)
  return Math.round(baseMs * (1 - JITTER + random * 2 * JITTER))
}

/** The furthest that anything of a delivery is ever put off. */
export const MAX_WAIT_MS = MAX_ASKED_MS + MIN_ASKED_MS
