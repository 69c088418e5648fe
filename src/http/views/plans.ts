import type { Plan, PowerRequest as RequestView } from '../../api/plans.ts'
import type { Leg, PowerOperation, PowerRequest } from '../../core/power/types.ts'
import type { State } from '../../core/state/types.ts'
import { type At, later } from '../../core/time.ts'
import { futureOf, leftMs, maybe, pastOf } from './moments.ts'

/** We turned it off, it is to come back, and it is not verified on: the one thing that must never be forgotten. */
export function owesOn(operation: PowerOperation, leg: Leg): boolean {
  return operation.kind !== 'off' && leg.offCommittedAt !== undefined && leg.step !== 'on'
}

export function plansOf(state: State, now: At): Plan[] {
  return Object.values(state.intents).map((operation) => planOf(operation, now))
}

export function planOf(operation: PowerOperation, now: At): Plan {
  return {
    id: operation.id,
    target: operation.target,
    kind: operation.kind,
    purpose: operation.purpose,
    reason: operation.reason,
    barrier: operation.barrier,
    level: operation.level,
    basis: [...operation.basis],
    created: pastOf(operation.createdAt, now),
    holdMs: operation.holdMs,
    holdEnds: maybe(holdEnd(operation, now), (at) => futureOf(at, now)),
    mustBeOnBy: maybe(operation.mustBeOnBy, (at) => futureOf(at, now)),
    aborted: operation.aborted,
    verifiesMapping: operation.verifiesMapping === true,
    legs: operation.legs.map((leg) => ({
      device: leg.ref.device,
      outlet: leg.ref.outlet,
      step: leg.step,
      attempts: leg.attempts,
      state: leg.last?.state,
      watts: leg.last?.watts,
      owesOn: owesOn(operation, leg),
      deviceTimer: maybe(armedTimer(leg), (at) => futureOf(at, now)),
      lastError: leg.lastError,
    })),
  }
}

export function armedTimer(leg: Leg): At | undefined {
  return leg.timerArmed === 'yes' ? leg.deviceTimerAt : undefined
}

/** Whichever is sooner: the hold from the OFF, or a whole hold from when this process first saw it. */
function holdEnd(operation: PowerOperation, now: At): At | undefined {
  const ends = [operation.allOffAt, operation.holdSeenAt]
    .filter((at) => at !== undefined)
    .map((at) => later(at, operation.holdMs))
    .sort((one, other) => leftMs(one, now) - leftMs(other, now))
  return operation.allOffAt === undefined ? undefined : ends[0]
}

export function requestOf(request: PowerRequest, now: At): RequestView {
  const { until } = request
  const end = until === 'release' ? undefined : 'at' in until ? until.at : later(until.renewedAt, until.ttlMs)
  return {
    id: request.id,
    target: request.target,
    purpose: request.purpose,
    by: request.by,
    reason: request.reason,
    goal: request.goal,
    blocks: [...request.blocks],
    made: pastOf(request.madeAt, now),
    ends: maybe(end, (at) => futureOf(at, now)),
    renewed: until !== 'release' && 'renewedAt' in until,
  }
}
