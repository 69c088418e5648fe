import { formatList } from '../format.ts'
import { getSlowestCommandMs, updateOutletProgress } from '../operations/command.ts'
import type { Draft } from '../state/draft.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import {
  OFF_COMMAND_SEND_DEADLINE_MS,
  OPERATION_NAMES,
  type OutletProgress,
  outletKey,
  type PowerOperation,
} from '../state/features/power.ts'
import { getMeta } from '../state/initial.ts'
import type { State, Takeover } from '../state/types.ts'
import { addMs, type Instant, isReached } from '../time.ts'

/**
 * Leadership is considered to be flapping after this many takeovers within `FLAPPING_WINDOW_MS`. A rolling restart of
 * three instances causes at most three takeovers, so it stays below this threshold.
 */
export const FLAPPING_TAKEOVER_COUNT = 4
export const FLAPPING_WINDOW_MS = 1_800_000

/**
 * Records a change of leader and notes which outlets the former leader may still switch. Runs before the new leader
 * resumes unfinished power operations.
 */
export function recordTakeover(draft: Draft, { name, from, leaseMs }: Takeover): void {
  const { inheritedPowerOns = {}, takeovers = [] } = getMeta(draft.state)
  const pendingRestores = Object.fromEntries(
    Object.entries(inheritedPowerOns).filter(([, { until }]) => !isReached(until, draft.now)),
  )
  for (const { operation, outlet } of listPossiblyOffOutlets(draft.state)) {
    const offElapsedMs =
      outlet.offConfirmedAt === undefined ? 0 : elapsedSinceMs(draft.state, outlet.offConfirmedAt, draft.now)
    // The former leader may keep running this power cycle until its etcd lease expires. Add time for two more device
    // commands, because it may still read the outlet and then switch it.
    const remainingMs = Math.max(0, operation.holdMs - offElapsedMs) + leaseMs + 2 * getSlowestCommandMs(draft, outlet)
    pendingRestores[outletKey(outlet.ref)] = { operation: operation.id, until: addMs(draft.now, remainingMs) }
  }
  draft.updateMeta({
    inheritedPowerOns: pendingRestores,
    takeovers: from === undefined ? [] : [...takeovers, draft.now].slice(-FLAPPING_TAKEOVER_COUNT),
    successor: from === name ? undefined : name,
  })
  const runningOperations = Object.values(draft.state.operations).filter(({ phase }) => phase !== 'checking')
  for (const { outlets } of runningOperations) for (const outlet of outlets) discardReading(draft, outlet)
  const names = formatList(runningOperations.map(({ kind, target }) => `the ${OPERATION_NAMES[kind]} of ${target}`))
  const resumeNote = runningOperations.length === 0 ? '' : ` It is resuming ${names}.`
  if (from === undefined || from === name) draft.report('pair-leading', `${name} is now the leader.${resumeNote}`)
  else draft.report('pair-failover', `${name} has taken over from ${from}.${resumeNote}`)
}

/** Returns the outlets that a running power cycle may have turned off. */
export function listPossiblyOffOutlets(state: State): { operation: PowerOperation; outlet: OutletProgress }[] {
  return Object.values(state.operations)
    .filter(({ kind }) => kind === 'cycle')
    .flatMap((operation) =>
      operation.outlets
        .filter((outlet) => outlet.offCommittedAt !== undefined)
        .map((outlet) => ({ operation, outlet })),
    )
}

/**
 * Discards an outlet's last reading, which may have been taken before the former leader turned the outlet off. Such a
 * reading would wrongly suggest that the outlet is back on.
 */
function discardReading(draft: Draft, { ref }: OutletProgress): void {
  const device = draft.state.liveDevices[ref.device]
  if (device === undefined) return
  const { [ref.outlet]: _stale, ...readings } = device.readings
  draft.put('liveDevices', ref.device, { ...device, readings })
}

/**
 * Allows more time for pending OFF commands to take effect. The former leader may have recorded a command in etcd
 * without sending it yet. If that instance is still running, it could send the command after the takeover.
 */
export function extendOffCommandDeadlines(draft: Draft): void {
  const sendDeadlineMs = draft.state.policy.offLeavesWithinMs ?? OFF_COMMAND_SEND_DEADLINE_MS
  for (const { id, outlets } of Object.values(draft.state.operations)) {
    for (const [index, { offMayLandUntil }] of outlets.entries()) {
      if (offMayLandUntil !== undefined)
        updateOutletProgress(draft, id, index, { offMayLandUntil: addMs(offMayLandUntil, sendDeadlineMs) })
    }
  }
}

export function isFlapping(state: State, now: Instant): boolean {
  const { takeovers = [] } = getMeta(state)
  return takeovers.filter((at) => elapsedSinceMs(state, at, now) < FLAPPING_WINDOW_MS).length >= FLAPPING_TAKEOVER_COUNT
}
