import type { Draft } from '../state/draft.ts'
import type { PowerOperation } from '../state/features/power.ts'
import { listOperations } from '../state/rows.ts'
import type { State } from '../state/types.ts'
import { isReached } from '../time.ts'
import { advanceOffPeriod } from './off-period.ts'
import { runChecksBeforePowerCut } from './prechecks.ts'
import { advancePowerOffPhase, startTurningOn } from './turning-off.ts'
import { advancePowerOnPhase } from './turning-on.ts'

/** Advances each running power operation by one step. A new operation is skipped until it has been saved. */
export function advanceOperations(draft: Draft, before: State['operations']): void {
  for (const { id } of listOperations(draft.state.operations)) {
    const operation = draft.state.operations[id]
    if (operation === undefined || before[id] === undefined) continue
    advanceOperation(draft, turnOnIfOverdue(draft, operation) ?? operation)
  }
}

function advanceOperation(draft: Draft, operation: PowerOperation): void {
  switch (operation.phase) {
    case 'checking':
      return runChecksBeforePowerCut(draft, operation)
    case 'all-off':
      return advancePowerOffPhase(draft, operation)
    case 'holding':
      return advanceOffPeriod(draft, operation)
    case 'all-on':
    case 'stuck':
      return advancePowerOnPhase(draft, operation)
  }
}

/**
 * Starts turning the outlets on if the deadline for restoring power (`mustBeOnBy`) has passed. This happens even if the
 * operation is still waiting for an earlier step.
 */
function turnOnIfOverdue(draft: Draft, operation: PowerOperation): PowerOperation | undefined {
  if (operation.mustBeOnBy === undefined || (operation.phase !== 'all-off' && operation.phase !== 'holding'))
    return undefined
  if (!isReached(operation.mustBeOnBy, draft.now)) {
    draft.scheduleWakeAt(operation.mustBeOnBy)
    return undefined
  }
  startTurningOn(draft, operation)
  return draft.state.operations[operation.id]
}
