import { ChangeApplier } from '../../../src/core/state/apply.ts'
import type { Change, State } from '../../../src/core/state/types.ts'

/** Returns a new state with `changes` applied. The given state is not modified. */
export function applyChanges(state: State, changes: readonly Change[]): State {
  const applier = new ChangeApplier(state)
  for (const change of changes) applier.put(change)
  return applier.state
}
