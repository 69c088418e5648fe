import { durationText } from '../phrase.ts'
import { outletSubjectPhrase } from '../power/arbiter.ts'
import type { Draft } from '../state/draft.ts'
import { isProofCut, outletKey, type PowerOperation } from '../state/features/power.ts'
import { roundOf } from '../state/initial.ts'
import { type At, later, reached } from '../time.ts'
import { issueCommand, putOperation } from './command.ts'
import { abortAndRestorePower, abortReasonIfBackOn, startTurningOn } from './turning-off.ts'

/**
 * The delays after a power cut at which the host is probed. A host that still replies is not powered by the outlet that
 * was turned off.
 */
export const MAPPING_PROBE_DELAYS_MS: readonly number[] = [10_000, 20_000]
/**
 * A recovery test probes sooner and more often, so that if it has cut the wrong outlet, the affected host gets its
 * power back quickly.
 */
const PROOF_PROBE_DELAYS_MS: readonly number[] = [1_000, 5_000, ...MAPPING_PROBE_DELAYS_MS]

/**
 * Handles an operation whose outlets are confirmed to be off. A power cycle waits for its off time to pass, and a
 * power-off operation finishes.
 */
export function stepOffPeriod(draft: Draft, operation: PowerOperation): void {
  if (operation.aborted !== undefined) return abortAndRestorePower(draft, operation)
  if (operation.kind === 'off') return finishRequestedOff(draft, operation)
  const aborted = abortReasonIfBackOn(draft, operation)
  if (aborted !== undefined) return abortAndRestorePower(draft, { ...operation, aborted })
  const end = offPeriodEnd(draft, operation)
  if (reached(end, draft.now)) return endOffPeriod(draft, operation)
  probeForMapping(draft, operation)
  draft.wakeBy(end)
}

function endOffPeriod(draft: Draft, operation: PowerOperation): void {
  draft.report(
    'outlets-turning-on',
    `${outletSubjectPhrase(operation)} being turned on after ${durationText(operation.holdMs)}.`,
    {
      host: operation.target,
      operation: operation.id,
    },
  )
  startTurningOn(draft, operation)
}

/**
 * Returns when the off time ends. Within one boot, the time is measured on the monotonic clock. After a reboot the wall
 * clock may be wrong, so the off time ends at most `holdMs` after this process started.
 */
export function offPeriodEnd(draft: Draft, operation: PowerOperation): At {
  const allOffAt = operation.allOffAt ?? draft.now
  const full = later(allOffAt, operation.holdMs)
  if (allOffAt.bootId === draft.now.bootId) return full
  const fromStart = later(roundOf(draft.state).startedAt, operation.holdMs)
  const leftByWallMs = full.wallMs - draft.now.wallMs
  const byWall = later(draft.now, Math.max(0, leftByWallMs))
  return byWall.monoMs < fromStart.monoMs ? byWall : fromStart
}

function probeForMapping(draft: Draft, operation: PowerOperation): void {
  const delaysMs = isProofCut(operation) ? PROOF_PROBE_DELAYS_MS : MAPPING_PROBE_DELAYS_MS
  const asked = operation.mappingProbes ?? delaysMs.length
  const wait = delaysMs[asked]
  if (wait === undefined || operation.allOffAt === undefined) return
  const at = later(operation.allOffAt, wait)
  if (!reached(at, draft.now)) return draft.wakeBy(at)
  putOperation(draft, operation.id, { mappingProbes: asked + 1 })
  draft.effect({ kind: 'probe', hosts: [operation.target, ...(operation.othersAlive ?? [])] })
  const next = delaysMs[asked + 1]
  if (next !== undefined) draft.wakeBy(later(operation.allOffAt, next))
}

/**
 * Finishes turning a host off for an operator. The device's auto-on timer is disarmed first, because it would turn the
 * outlet back on.
 */
function finishRequestedOff(draft: Draft, operation: PowerOperation): void {
  for (const [index, leg] of operation.outlets.entries()) {
    if (leg.timerArmed !== 'yes') continue
    if (leg.nextAt !== undefined && !reached(leg.nextAt, draft.now)) draft.wakeBy(leg.nextAt)
    else issueCommand(draft, operation, index, 'disarm')
  }
  const current = draft.state.operations[operation.id] as PowerOperation
  if (current.outlets.some(({ timerArmed, command }) => timerArmed === 'yes' || command !== undefined)) return
  const request = draft.state.requests[operation.request.id]
  for (const { ref } of operation.outlets) {
    const key = outletKey(ref)
    const by = request?.by ?? operation.reason
    draft.put('outlets', key, {
      key,
      lastState: 'off',
      offOnPurpose: { request: operation.request.id, target: operation.target, by, at: draft.now },
    })
  }
  draft.put('operations', operation.id, undefined)
  draft.effect({ kind: 'breadcrumb-remove', operation: operation.id })
  draft.wakeIn(0)
}
