import { cachedPerCollection } from '../state/derived.ts'
import type { Draft } from '../state/draft.ts'
import {
  OPERATION_NAMES,
  type PowerRequest,
  PURPOSES,
  type Purpose,
  type RequestExpiry,
} from '../state/features/power.ts'
import { operationsIn, requestsIn } from '../state/rows.ts'
import { sinceStartMs } from '../state/since.ts'
import type { State } from '../state/types.ts'
import { type At, elapsedMs, later, reached } from '../time.ts'

/** Returns when a request expires, or undefined if only its owner can end it. */
export function requestExpiryOf(until: RequestExpiry): At | undefined {
  if (until === 'release') return undefined
  return 'at' in until ? until.at : later(until.renewedAt, until.ttlMs)
}

export function requestsForTarget(state: State, target: string): readonly PowerRequest[] {
  const { byTarget, onAll } = requestsByTarget(state.requests)
  return byTarget.get(target) ?? onAll
}

/** Indexes the requests by target, in order. Requests for all hosts are included under every target. */
const requestsByTarget = cachedPerCollection((requests: State['requests']) => {
  const byTarget = new Map<string, PowerRequest[]>()
  const onAll: PowerRequest[] = []
  for (const request of requestsIn(requests)) {
    if (request.target === '*') {
      onAll.push(request)
      for (const known of byTarget.values()) known.push(request)
      continue
    }
    const known = byTarget.get(request.target)
    if (known === undefined) byTarget.set(request.target, [...onAll, request])
    else known.push(request)
  }
  return { byTarget, onAll }
})

/** Returns the request that blocks `purpose` on the target, if there is one. */
export function blockingRequestOf(state: State, target: string, purpose: Purpose): PowerRequest | undefined {
  return requestsForTarget(state, target).find((request) => request.blocks.includes(purpose))
}

/**
 * Returns the effective request for a target, which is the unblocked one with the highest priority, or the newest if
 * several tie. A `hands-off` request only blocks other requests, so it is never chosen.
 */
export function winningRequestOf(state: State, target: string): PowerRequest | undefined {
  let winner: PowerRequest | undefined
  for (const request of requestsForTarget(state, target)) {
    if (request.goal === 'hands-off' || blockingRequestOf(state, target, request.purpose) !== undefined) continue
    if (winner === undefined || outranks(request, winner)) winner = request
  }
  return winner
}

function outranks(a: PowerRequest, b: PowerRequest): boolean {
  const rank = PURPOSES.indexOf(a.purpose) - PURPOSES.indexOf(b.purpose)
  return rank < 0 || (rank === 0 && elapsedMs(b.madeAt, a.madeAt) > 0)
}

export function makeRequest(draft: Draft, fields: Omit<PowerRequest, 'id' | 'revision' | 'madeAt'>): PowerRequest {
  const request: PowerRequest = { ...fields, id: draft.newId('claim'), revision: 1, madeAt: draft.now }
  draft.put('requests', request.id, request)
  return request
}

export function endRequest(draft: Draft, id: string): void {
  if (draft.state.requests[id] !== undefined) draft.put('requests', id, undefined)
}

/** Ends the expired requests, and schedules a wake-up for the next expiry. */
export function expireRequests(draft: Draft): void {
  for (const request of requestsIn(draft.state.requests)) {
    const end = requestExpiryOf(request.until)
    if (end === undefined || hasRunningCycle(draft.state, request.id)) continue
    if (!reached(end, draft.now) && !hasOutlivedDuration(draft, request, end)) {
      draft.wakeBy(end)
      continue
    }
    draft.put('requests', request.id, undefined)
    draft.report('claim-ended', `${describeRequest(request)} has expired.`, eventHostOfRequest(request))
  }
}

/**
 * Reports whether a request from an earlier boot has used up its duration since this process started. This guards
 * against a clock that was set back.
 */
function hasOutlivedDuration(draft: Draft, request: PowerRequest, end: At): boolean {
  if (end.bootId === draft.now.bootId) return false
  const from = request.until !== 'release' && 'renewedAt' in request.until ? request.until.renewedAt : request.madeAt
  const leftMs = end.wallMs - from.wallMs - sinceStartMs(draft.state, draft.now)
  if (leftMs > 0) draft.wakeIn(leftMs)
  return leftMs <= 0
}

/** Reports whether a power cycle is running for the request. The request must not expire until that cycle ends. */
function hasRunningCycle(state: State, request: string): boolean {
  return cyclingRequests(state.operations).has(request)
}

const cyclingRequests = cachedPerCollection((operations: State['operations']) => {
  const cycles = operationsIn(operations).filter(({ kind }) => kind === 'cycle')
  return new Set(cycles.map(({ request }) => request.id))
})

export function describeRequest(request: PowerRequest): string {
  if (request.purpose === 'ups' && request.goal === 'hands-off') return `The power failure plan for ${request.target}`
  const handsOff = request.purpose === 'operator' ? 'pause' : request.purpose
  const what = request.goal === 'hands-off' ? handsOff : OPERATION_NAMES[request.goal]
  const on = request.target === '*' ? 'all hosts' : request.target
  return `The ${what} of ${on} requested by ${request.by} (${request.reason})`
}

/**
 * Describes who made a request and why. The reason `by hand` is omitted, because the CLI and the web page send it by
 * default.
 */
export function startedBy({ by, reason }: PowerRequest): string {
  return reason === 'by hand' ? `started by ${by}` : `started by ${by}, reason: ${reason}`
}

export function eventHostOfRequest(request: PowerRequest): { host?: string } {
  return request.target === '*' ? {} : { host: request.target }
}
