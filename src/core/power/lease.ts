import type { Draft } from '../state/draft.ts'
import type { PowerRequest } from '../state/features/power.ts'
import { elapsedMs } from '../time.ts'
import { makeRequest } from './requests.ts'

/** Without a plan that renews it, the lease ends by itself: a plan that was lost does not mute recovery for ever. */
const TTL_MS = 15 * 60_000
const RENEW_AFTER_MS = 5 * 60_000

/** Makes a hands-off request that expires, or renews `held` when that is due. To be called with every decision. */
export function holdLease(
  draft: Draft,
  held: PowerRequest | undefined,
  fields: Pick<PowerRequest, 'target' | 'purpose' | 'by' | 'reason' | 'blocks'>,
): void {
  const until = { renewedAt: draft.now, ttlMs: TTL_MS }
  if (held === undefined) makeRequest(draft, { ...fields, goal: 'hands-off', until })
  else if (isAged(held, draft)) draft.put('claims', held.id, { ...held, revision: held.revision + 1, until })
  draft.wakeIn(RENEW_AFTER_MS)
}

/** One from another boot is renewed at once: its age is unknown. */
function isAged({ until }: PowerRequest, { now }: Draft): boolean {
  if (until === 'release' || !('renewedAt' in until)) return true
  return until.renewedAt.bootId !== now.bootId || elapsedMs(until.renewedAt, now) >= RENEW_AFTER_MS
}
