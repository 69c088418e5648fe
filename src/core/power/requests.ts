import type { Draft } from '../state/draft.ts'
import { processUptimeMs } from '../state/elapsed.ts'
import {
  OPERATION_NAMES,
  type PowerRequest,
  REQUEST_PURPOSES,
  type RequestExpiry,
  type RequestPurpose,
} from '../state/features/power.ts'
import { memoizeByCollection } from '../state/memoize.ts'
import { listOperations, listRequests } from '../state/rows.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../time.ts'

/** Returns the time at which a request expires, or undefined if only its owner can end it. */
export function getRequestExpiry(until: RequestExpiry): Instant | undefined {
  if (until === 'release') return undefined
  return 'at' in until ? until.at : addMs(until.renewedAt, until.ttlMs)
}

export function requestsForTarget(state: State, target: string): readonly PowerRequest[] {
  const { byTarget, onAll } = requestsByTarget(state.requests)
  return byTarget.get(target) ?? onAll
}

/** Indexes the requests by target, preserving their order. Requests for all hosts are included under every target. */
const requestsByTarget = memoizeByCollection((requests: State['requests']) => {
  const byTarget = new Map<string, PowerRequest[]>()
  const onAll: PowerRequest[] = []
  for (const request of listRequests(requests)) {
    if (request.target === '*') {
      onAll.push(request)
      for (const targetRequests of byTarget.values()) targetRequests.push(request)
      continue
    }
    const targetRequests = byTarget.get(request.target)
    if (targetRequests === undefined) byTarget.set(request.target, [...onAll, request])
    else targetRequests.push(request)
  }
  return { byTarget, onAll }
})

/** Returns the request that blocks `purpose` on the target, if there is one. */
export function findBlockingRequest(state: State, target: string, purpose: RequestPurpose): PowerRequest | undefined {
  return requestsForTarget(state, target).find((request) => request.blocks.includes(purpose))
}

/**
 * Returns the target's highest-priority request, ignoring blocked requests. If priorities are equal, the newest request
 * wins. A `hands-off` request is never returned, because it only blocks other requests.
 */
export function findWinningRequest(state: State, target: string): PowerRequest | undefined {
  let winner: PowerRequest | undefined
  for (const request of requestsForTarget(state, target)) {
    if (request.goal === 'hands-off' || findBlockingRequest(state, target, request.purpose) !== undefined) continue
    if (winner === undefined || outranks(request, winner)) winner = request
  }
  return winner
}

function outranks(a: PowerRequest, b: PowerRequest): boolean {
  const rank = REQUEST_PURPOSES.indexOf(a.purpose) - REQUEST_PURPOSES.indexOf(b.purpose)
  return rank < 0 || (rank === 0 && elapsedMs(b.madeAt, a.madeAt) > 0)
}

export function createRequest(draft: Draft, fields: Omit<PowerRequest, 'id' | 'revision' | 'madeAt'>): PowerRequest {
  const request: PowerRequest = { ...fields, id: draft.newId('claim'), revision: 1, madeAt: draft.now }
  draft.put('requests', request.id, request)
  return request
}

export function endRequest(draft: Draft, id: string): void {
  if (draft.state.requests[id] !== undefined) draft.put('requests', id, undefined)
}

export function listMaintenanceRequests(state: State, host: string): readonly PowerRequest[] {
  return requestsForTarget(state, host).filter(({ purpose, target }) => purpose === 'maintenance' && target === host)
}

/** Puts a host into maintenance, in place of any earlier maintenance. Without `forMs`, it lasts until it is ended. */
export function requestMaintenance(
  draft: Draft,
  { host, by, reason, forMs }: { host: string; by: string; reason: string; forMs?: number },
): void {
  for (const { id } of listMaintenanceRequests(draft.state, host)) endRequest(draft, id)
  createRequest(draft, {
    target: host,
    purpose: 'maintenance',
    by,
    reason,
    goal: 'hands-off',
    blocks: ['recovery', 'update'],
    until: forMs === undefined ? 'release' : { at: addMs(draft.now, forMs) },
  })
}

/** Ends the expired requests, and schedules a wake-up for the next expiry. */
export function expireRequests(draft: Draft): void {
  for (const request of listRequests(draft.state.requests)) {
    const end = getRequestExpiry(request.until)
    if (end === undefined || hasRunningCycle(draft.state, request.id)) continue
    if (!isReached(end, draft.now) && !hasUptimeExceededRequestDuration(draft, request, end)) {
      draft.scheduleWakeAt(end)
      continue
    }
    draft.put('requests', request.id, undefined)
    draft.report('claim-ended', `${describeRequest(request)} has expired.`, toEventHostField(request))
  }
}

/**
 * Checks the expiry of a request that was made before the watchdog's machine last rebooted. Returns true if this
 * process has been running for longer than the request's duration. The check works even if the wall clock was set back.
 */
function hasUptimeExceededRequestDuration(draft: Draft, request: PowerRequest, end: Instant): boolean {
  if (end.bootId === draft.now.bootId) return false
  const from = request.until !== 'release' && 'renewedAt' in request.until ? request.until.renewedAt : request.madeAt
  const remainingMs = end.wallMs - from.wallMs - processUptimeMs(draft.state, draft.now)
  if (remainingMs > 0) draft.scheduleWakeIn(remainingMs)
  return remainingMs <= 0
}

/** Reports whether a power cycle is running for the request. The request must not expire until that cycle ends. */
function hasRunningCycle(state: State, request: string): boolean {
  return getRequestIdsWithRunningCycle(state.operations).has(request)
}

const getRequestIdsWithRunningCycle = memoizeByCollection((operations: State['operations']) => {
  const cycles = listOperations(operations).filter(({ kind }) => kind === 'cycle')
  return new Set(cycles.map(({ request }) => request.id))
})

export function describeRequest(request: PowerRequest): string {
  if (request.purpose === 'ups' && request.goal === 'hands-off') return `The power failure plan for ${request.target}`
  const blockLabel = request.purpose === 'operator' ? 'pause' : request.purpose
  const action = request.goal === 'hands-off' ? blockLabel : OPERATION_NAMES[request.goal]
  const targetLabel = request.target === '*' ? 'all hosts' : request.target
  return `The ${action} of ${targetLabel} requested by ${request.by} (${request.reason})`
}

/**
 * Describes who made a request and why. The reason `by hand` is omitted, because the CLI and the web page send it by
 * default.
 */
export function describeRequester({ by, reason }: PowerRequest): string {
  return reason === 'by hand' ? `started by ${by}` : `started by ${by}, reason: ${reason}`
}

export function toEventHostField(request: PowerRequest): { host?: string } {
  return request.target === '*' ? {} : { host: request.target }
}

export function hasRequest(state: State, target: string, purpose: PowerRequest['purpose']): boolean {
  return requestsForTarget(state, target).some((request) => request.purpose === purpose)
}
