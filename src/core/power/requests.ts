import { derived } from '../state/derived.ts'
import type { Draft } from '../state/draft.ts'
import { OPERATION_NAMES, type PowerRequest, PURPOSES, type Purpose, type Until } from '../state/features/power.ts'
import { operationsIn, requestsIn } from '../state/rows.ts'
import { sinceStartMs } from '../state/since.ts'
import type { State } from '../state/types.ts'
import { type At, elapsedMs, later, reached } from '../time.ts'

/** When a request ends by itself; undefined where only its owner ends it. */
export function endOf(until: Until): At | undefined {
  if (until === 'release') return undefined
  return 'at' in until ? until.at : later(until.renewedAt, until.ttlMs)
}

export function requestsOn(state: State, target: string): readonly PowerRequest[] {
  const { byTarget, onAll } = requestsByTarget(state.claims)
  return byTarget.get(target) ?? onAll
}

/** The requests on each target, those on all targets among them, in their order. */
const requestsByTarget = derived((requests: State['claims']) => {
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

/** The request that keeps `purpose` from the target, if any. */
export function blockerOf(state: State, target: string, purpose: Purpose): PowerRequest | undefined {
  return requestsOn(state, target).find((request) => request.blocks.includes(purpose))
}

/**
 * The request that counts for a target: of those that nobody blocks, the one with the strongest purpose, and of those the
 * newest. A hands-off request asks for nothing itself; it only blocks.
 */
export function winnerOf(state: State, target: string): PowerRequest | undefined {
  let winner: PowerRequest | undefined
  for (const request of requestsOn(state, target)) {
    if (request.goal === 'hands-off' || blockerOf(state, target, request.purpose) !== undefined) continue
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
  draft.put('claims', request.id, request)
  return request
}

export function endRequest(draft: Draft, id: string): void {
  if (draft.state.claims[id] !== undefined) draft.put('claims', id, undefined)
}

/** Ends what has run out, and asks to be woken for what will. */
export function expireRequests(draft: Draft): void {
  for (const request of requestsIn(draft.state.claims)) {
    const end = endOf(request.until)
    if (end === undefined || cyclesFor(draft.state, request.id)) continue
    if (!reached(end, draft.now) && !outlasted(draft, request, end)) {
      draft.wakeBy(end)
      continue
    }
    draft.put('claims', request.id, undefined)
    draft.report('claim-ended', `${describeRequest(request)} has expired.`, targetOf(request))
  }
}

/**
 * From another boot, with a clock that was set back, a request never lasts longer than it was meant to from our own
 * start.
 */
function outlasted(draft: Draft, request: PowerRequest, end: At): boolean {
  if (end.bootId === draft.now.bootId) return false
  const from = request.until !== 'release' && 'renewedAt' in request.until ? request.until.renewedAt : request.madeAt
  const leftMs = end.wallMs - from.wallMs - sinceStartMs(draft.state, draft.now)
  if (leftMs > 0) draft.wakeIn(leftMs)
  return leftMs <= 0
}

/** A cycle that has begun is carried to its end: its request does not run out on the way. */
function cyclesFor(state: State, request: string): boolean {
  return cyclingRequests(state.intents).has(request)
}

const cyclingRequests = derived((operations: State['intents']) => {
  const cycles = operationsIn(operations).filter(({ kind }) => kind === 'cycle')
  return new Set(cycles.map(({ claim: request }) => request.id))
})

export function describeRequest(request: PowerRequest): string {
  const handsOff = request.purpose === 'operator' ? 'pause' : request.purpose
  const what = request.goal === 'hands-off' ? handsOff : OPERATION_NAMES[request.goal]
  const on = request.target === '*' ? 'all hosts' : request.target
  return `The ${what} of ${on} by ${request.by} (${request.reason})`
}

export function targetOf(request: PowerRequest): { host?: string } {
  return request.target === '*' ? {} : { host: request.target }
}
