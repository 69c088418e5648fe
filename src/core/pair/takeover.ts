import { putLeg, slowestMs } from '../operations/command.ts'
import { list } from '../phrase.ts'
import type { Draft } from '../state/draft.ts'
import {
  type Leg,
  OFF_LEAVES_WITHIN_MS,
  OPERATION_NAMES,
  outletKey,
  type PowerOperation,
} from '../state/features/power.ts'
import { metaOf } from '../state/initial.ts'
import { sinceMs } from '../state/since.ts'
import type { State, Takeover } from '../state/types.ts'
import { type At, later, reached } from '../time.ts'

/** One more than a rolling restart of three instances can cause. */
export const FLAPS = 4
export const FLAPS_WITHIN_MS = 1_800_000

/** What a new leader notes before it goes through the restart path. */
export function inherit(draft: Draft, { name, from, leaseMs }: Takeover): void {
  const { inheritedDebts = {}, takeovers = [] } = metaOf(draft.state)
  const debts = Object.fromEntries(Object.entries(inheritedDebts).filter(([, { until }]) => !reached(until, draft.now)))
  for (const { operation, leg } of cutLegs(draft.state)) {
    const heldMs = leg.offConfirmedAt === undefined ? 0 : sinceMs(draft.state, leg.offConfirmedAt, draft.now)
    // The former leader needs a lease to notice, and one command each to look and to switch.
    const leftMs = Math.max(0, operation.holdMs - heldMs) + leaseMs + 2 * slowestMs(draft, leg)
    debts[outletKey(leg.ref)] = { operation: operation.id, until: later(draft.now, leftMs) }
  }
  draft.putMeta({ inheritedDebts: debts, takeovers: from === undefined ? [] : [...takeovers, draft.now].slice(-FLAPS) })
  const open = Object.values(draft.state.intents).filter(({ barrier }) => barrier !== 'checking')
  for (const { legs } of open) for (const leg of legs) forgetReading(draft, leg)
  const names = list(open.map(({ kind, target }) => `the ${OPERATION_NAMES[kind]} of ${target}`))
  const carries = open.length === 0 ? '' : ` It carries on ${names}.`
  if (from === undefined || from === name) draft.report('pair-leading', `${name} leads now.${carries}`)
  else draft.report('pair-failover', `${name} has taken over from ${from}.${carries}`)
}

/** The outlets that a cycle may have turned off. */
export function cutLegs(state: State): { operation: PowerOperation; leg: Leg }[] {
  return Object.values(state.intents)
    .filter(({ kind }) => kind === 'cycle')
    .flatMap((operation) =>
      operation.legs.filter((leg) => leg.offCommittedAt !== undefined).map((leg) => ({ operation, leg })),
    )
}

/** One from before the other's OFF would pass for somebody having turned the outlet on again. */
function forgetReading(draft: Draft, { ref }: Leg): void {
  const device = draft.state.devicesNow[ref.device]
  if (device === undefined) return
  const { [ref.outlet]: _stale, ...readings } = device.readings
  draft.put('devicesNow', ref.device, { ...device, readings })
}

/** Unlike a process that has ended, a former leader may still be about to send the OFF that etcd allowed last. */
export function extendLanding(draft: Draft): void {
  const leavesMs = draft.state.policy.offLeavesWithinMs ?? OFF_LEAVES_WITHIN_MS
  for (const { id, legs } of Object.values(draft.state.intents)) {
    for (const [index, { offMayLandUntil }] of legs.entries()) {
      if (offMayLandUntil !== undefined) putLeg(draft, id, index, { offMayLandUntil: later(offMayLandUntil, leavesMs) })
    }
  }
}

export function isFlapping(state: State, now: At): boolean {
  const { takeovers = [] } = metaOf(state)
  return takeovers.filter((at) => sinceMs(state, at, now) < FLAPS_WITHIN_MS).length >= FLAPS
}
