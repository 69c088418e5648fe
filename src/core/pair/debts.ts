import { outletKey } from '../state/features/power.ts'
import { metaOf } from '../state/initial.ts'
import { sinceMs } from '../state/since.ts'
import type { FoundBreadcrumb, State } from '../state/types.ts'
import { type At, reached } from '../time.ts'

export type Knowledge = {
  /** etcd names a leader, and the rows are that leader's as of now. */
  readonly isInformed: boolean
  /** The OFF may have left after the term had ended, so that the leader knows nothing of it. */
  readonly mayBeLate: boolean
}

/** What an instance that does not lead does about a breadcrumb of its own. `pay`: turn the outlet on if it is off. */
export function judgeDebt(state: State, debt: FoundBreadcrumb, known: Knowledge, now: At): 'wait' | 'pay' | 'forget' {
  const key = outletKey(debt)
  const outlet = state.outlets[key]
  if (outlet?.offOnPurpose !== undefined) return 'forget'
  const operation = Object.values(state.intents).find(({ legs }) =>
    legs.some(({ ref, offCommittedAt }) => outletKey(ref) === key && offCommittedAt !== undefined),
  )
  if (operation === undefined) {
    // A leader that does not know of an OFF takes it for a person's.
    const mayBeOurs = known.mayBeLate || metaOf(state).forcedDryRun !== undefined
    return outlet?.personOffSince === undefined || mayBeOurs ? 'pay' : 'forget'
  }
  if (operation.id !== debt.intent || operation.kind === 'off') return 'forget'
  // The leader may be the one that cannot reach the device.
  if (known.isInformed) return operation.mustBeOnBy !== undefined && reached(operation.mustBeOnBy, now) ? 'pay' : 'wait'
  const isHolding = operation.barrier === 'all-off' || operation.barrier === 'holding'
  return isHolding && sinceMs(state, debt.offAt, now) < debt.holdMs ? 'wait' : 'pay'
}
