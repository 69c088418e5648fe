import { EMPTY_SNAPSHOT, initialState } from '../../core/state/initial.ts'
import { ActionRunner, type ActionRunnerParts } from '../actions/runner.ts'
import { POLICY } from './fakes.ts'

/**
 * Returns a real `ActionRunner` that uses the given clients. Unless the test provides a state, nothing blocks its
 * actions.
 */
export function createTestRunner(parts: Pick<ActionRunnerParts, 'clock' | 'watches'> & Partial<ActionRunnerParts>) {
  const calm = initialState(EMPTY_SNAPSHOT, { ...POLICY, mode: 'act' }, parts.clock.now())
  return new ActionRunner({ state: () => calm, hostOf: (_, node) => node, ...parts })
}
