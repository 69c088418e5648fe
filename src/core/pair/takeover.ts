import { slowestCommandMsOf, updateOutletProgress } from '../operations/command.ts'
import { list } from '../phrase.ts'
import type { Draft } from '../state/draft.ts'
import {
  OFF_SEND_DEADLINE_MS,
  OPERATION_NAMES,
  type OutletProgress,
  outletKey,
  type PowerOperation,
} from '../state/features/power.ts'
import { metaOf } from '../state/initial.ts'
import { sinceMs } from '../state/since.ts'
import type { State, Takeover } from '../state/types.ts'
import { type At, later, reached } from '../time.ts'

/** The number of takeovers that counts as flapping: one more than a rolling restart of three instances can cause. */
export const FLAPPING_TAKEOVERS = 4
export const FLAPPING_WINDOW_MS = 1_800_000

/**
 * Records a change of leader, and the outlets that the former leader may still switch. It runs before unfinished
 * operations are resumed.
 */
export function recordTakeover(draft: Draft, { name, from, leaseMs }: Takeover): void {
  const { inheritedPowerOns = {}, takeovers = [] } = metaOf(draft.state)
  const debts = Object.fromEntries(
    Object.entries(inheritedPowerOns).filter(([, { until }]) => !reached(until, draft.now)),
  )
  for (const { operation, leg } of outletsPossiblyOff(draft.state)) {
    const heldMs = leg.offConfirmedAt === undefined ? 0 : sinceMs(draft.state, leg.offConfirmedAt, draft.now)
    // The former leader needs one lease period to notice that it has lost leadership, and then the time for two
    // commands: one to read the outlet and one to switch it.
    const leftMs = Math.max(0, operation.holdMs - heldMs) + leaseMs + 2 * slowestCommandMsOf(draft, leg)
    debts[outletKey(leg.ref)] = { operation: operation.id, until: later(draft.now, leftMs) }
  }
  draft.putMeta({
    inheritedPowerOns: debts,
    takeovers: from === undefined ? [] : [...takeovers, draft.now].slice(-FLAPPING_TAKEOVERS),
  })
  const open = Object.values(draft.state.operations).filter(({ phase }) => phase !== 'checking')
  for (const { outlets } of open) for (const leg of outlets) forgetReading(draft, leg)
  const names = list(open.map(({ kind, target }) => `the ${OPERATION_NAMES[kind]} of ${target}`))
  const carries = open.length === 0 ? '' : ` It is resuming ${names}.`
  if (from === undefined || from === name) draft.report('pair-leading', `${name} is now the leader.${carries}`)
  else draft.report('pair-failover', `${name} has taken over from ${from}.${carries}`)
}

/** Returns the outlets that a running power cycle may have turned off. */
export function outletsPossiblyOff(state: State): { operation: PowerOperation; leg: OutletProgress }[] {
  return Object.values(state.operations)
    .filter(({ kind }) => kind === 'cycle')
    .flatMap((operation) =>
      operation.outlets.filter((leg) => leg.offCommittedAt !== undefined).map((leg) => ({ operation, leg })),
    )
}

/**
 * Discards an outlet's reading. A reading from before the former leader turned the outlet off would wrongly suggest
 * that the outlet is on again.
 */
function forgetReading(draft: Draft, { ref }: OutletProgress): void {
  const device = draft.state.devicesNow[ref.device]
  if (device === undefined) return
  const { [ref.outlet]: _stale, ...readings } = device.readings
  draft.put('devicesNow', ref.device, { ...device, readings })
}

/**
 * Extends the time in which an OFF command may take effect. Unlike a process that has exited, a former leader may still
 * send the last command that it committed to etcd.
 */
export function extendPendingOffDeadlines(draft: Draft): void {
  const leavesMs = draft.state.policy.offLeavesWithinMs ?? OFF_SEND_DEADLINE_MS
  for (const { id, outlets } of Object.values(draft.state.operations)) {
    for (const [index, { offMayLandUntil }] of outlets.entries()) {
      if (offMayLandUntil !== undefined)
        updateOutletProgress(draft, id, index, { offMayLandUntil: later(offMayLandUntil, leavesMs) })
    }
  }
}

export function isFlapping(state: State, now: At): boolean {
  const { takeovers = [] } = metaOf(state)
  return takeovers.filter((at) => sinceMs(state, at, now) < FLAPPING_WINDOW_MS).length >= FLAPPING_TAKEOVERS
}
