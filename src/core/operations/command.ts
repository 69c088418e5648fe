import { findDevicePolicy } from '../power/outlets.ts'
import type { Draft } from '../state/draft.ts'
import type { Command, CommandOp, OutletProgress, PowerOperation } from '../state/features/power.ts'
import { getMeta } from '../state/initial.ts'
import { addMs } from '../time.ts'

/** A device command is dropped if it cannot be sent within this time, because it would be based on stale data. */
const COMMAND_SEND_DEADLINE_MS = 5_000
const DEFAULT_MAX_COMMAND_MS = 60_000
/**
 * The device's auto-on timer is set to the off time plus this margin. The margin keeps the timer from firing before the
 * watchdog turns the outlet on.
 */
export const AUTO_ON_TIMER_MARGIN_MS = 60_000

export function autoOnTimerSeconds({ holdMs }: PowerOperation): number {
  return Math.ceil((holdMs + AUTO_ON_TIMER_MARGIN_MS) / 1000)
}

/** Updates the progress of one outlet in a power operation. */
export function updateOutletProgress(
  draft: Draft,
  operationId: string,
  index: number,
  patch: Partial<OutletProgress>,
): void {
  const current = draft.state.operations[operationId]
  if (current === undefined) return
  const legs = current.outlets.map((outlet, position) => (position === index ? { ...outlet, ...patch } : outlet))
  draft.put('operations', operationId, { ...current, outlets: legs })
}

export function updateOperation(draft: Draft, operationId: string, patch: Partial<PowerOperation>): void {
  const current = draft.state.operations[operationId]
  if (current !== undefined) draft.put('operations', operationId, { ...current, ...patch })
}

/**
 * Records a device command, to be sent once the state has been committed. Does nothing if the outlet already has a
 * command in flight.
 */
export function issueCommand(
  draft: Draft,
  operation: PowerOperation,
  index: number,
  op: CommandOp,
  overrides: Partial<Pick<Command, 'sendBefore' | 'armSeconds'>> = {},
): void {
  const outlet = draft.state.operations[operation.id]?.outlets[index]
  if (outlet === undefined || outlet.command !== undefined) return
  const id = draft.newId('cmd')
  const command = {
    id,
    operation: operation.id,
    outletIndex: index,
    ref: outlet.ref,
    op,
    attempt: outlet.attempts + 1,
    epoch: getMeta(draft.state).epoch,
    sendBefore: addMs(draft.now, COMMAND_SEND_DEADLINE_MS),
    ...overrides,
  }
  draft.put('commands', id, command)
  updateOutletProgress(draft, operation.id, index, { command: id, attempts: outlet.attempts + 1, nextAt: undefined })
  draft.addEffect({ kind: 'command', command })
}

/** Returns the longest time that one switching command can take on the outlet's device, in milliseconds. */
export function getSlowestCommandMs(draft: Draft, outlet: OutletProgress): number {
  return findDevicePolicy(draft.state, outlet.ref.device)?.slowestCommandMs ?? DEFAULT_MAX_COMMAND_MS
}

/** Returns an exponential backoff that starts at 1 s and is capped at `maxMs`. */
export function backoffMs(attempts: number, maxMs: number): number {
  return Math.min(maxMs, 1000 * 2 ** Math.max(0, Math.min(attempts, 16) - 1))
}
