import { EMPTY_SNAPSHOT, initialState } from '../../core/state/initial.ts'
import { ActionRunner, type ActionRunnerDeps } from '../actions/runner.ts'
import { POLICY } from './fakes.ts'

/**
 * Returns a real `ActionRunner` that uses the given clients. Unless the test provides a state, nothing blocks its
 * actions.
 */
export function createTestRunner(deps: Pick<ActionRunnerDeps, 'clock' | 'watches'> & Partial<ActionRunnerDeps>) {
  const defaultState = initialState(EMPTY_SNAPSHOT, { ...POLICY, mode: 'act' }, deps.clock.now())
  return new ActionRunner({ state: () => defaultState, findHostName: (_, node) => node, ...deps })
}
