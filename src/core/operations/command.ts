import { deviceOf } from '../power/outlets.ts'
import type { Draft } from '../state/draft.ts'
import type { Command, CommandOp, OutletProgress, PowerOperation } from '../state/features/power.ts'
import { metaOf } from '../state/initial.ts'
import { later } from '../time.ts'

/**
 * A command that cannot be sent within this time is dropped, because the observations that it was based on are out of
 * date.
 */
const COMMAND_SEND_DEADLINE_MS = 5_000
const DEFAULT_MAX_COMMAND_MS = 60_000
/**
 * The device's auto-on timer runs this much longer than the off time, so that it never fires before the watchdog turns
 * the outlet on.
 */
export const TIMER_SLACK_MS = 60_000

export function autoOnTimerSeconds({ holdMs }: PowerOperation): number {
  return Math.ceil((holdMs + TIMER_SLACK_MS) / 1000)
}

/** Updates the progress of one outlet in a power operation. */
export function updateOutletProgress(
  draft: Draft,
  operation: string,
  index: number,
  part: Partial<OutletProgress>,
): void {
  const before = draft.state.operations[operation]
  if (before === undefined) return
  const legs = before.outlets.map((leg, at) => (at === index ? { ...leg, ...part } : leg))
  draft.put('operations', operation, { ...before, outlets: legs })
}

export function putOperation(draft: Draft, operation: string, part: Partial<PowerOperation>): void {
  const before = draft.state.operations[operation]
  if (before !== undefined) draft.put('operations', operation, { ...before, ...part })
}

/** Records a device command, which is sent after the commit. Each outlet has at most one command in flight. */
export function issueCommand(
  draft: Draft,
  operation: PowerOperation,
  index: number,
  op: CommandOp,
  more: Partial<Pick<Command, 'sendBefore' | 'armSeconds'>> = {},
): void {
  const leg = draft.state.operations[operation.id]?.outlets[index]
  if (leg === undefined || leg.command !== undefined) return
  const id = draft.newId('cmd')
  const command = {
    id,
    operation: operation.id,
    outletIndex: index,
    ref: leg.ref,
    op,
    attempt: leg.attempts + 1,
    epoch: metaOf(draft.state).epoch,
    sendBefore: later(draft.now, COMMAND_SEND_DEADLINE_MS),
    ...more,
  }
  draft.put('commands', id, command)
  updateOutletProgress(draft, operation.id, index, { command: id, attempts: leg.attempts + 1, nextAt: undefined })
  draft.effect({ kind: 'command', command })
}

/** Returns the longest time that one switching command can take on the outlet's device, in milliseconds. */
export function slowestCommandMsOf(draft: Draft, leg: OutletProgress): number {
  return deviceOf(draft.state, leg.ref.device)?.slowestCommandMs ?? DEFAULT_MAX_COMMAND_MS
}

/** Returns an exponential backoff that starts at 1 s and is capped at `maxMs`. */
export function backoffMs(attempts: number, maxMs: number): number {
  return Math.min(maxMs, 1000 * 2 ** Math.max(0, Math.min(attempts, 16) - 1))
}
