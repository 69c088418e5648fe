import { isRecord } from '../../../src/core/json.ts'
import {
  fromStoredCollection,
  fromStoredRow,
  fromStoredState,
  toStoredBreadcrumb,
  toStoredState,
} from '../../../src/core/state/stored-names.ts'
import type { Change, Decision, Effect, Input, State } from '../../../src/core/state/types.ts'
import type { Instant } from '../../../src/core/time.ts'
import type { Core } from '../core.ts'

// Translates between the current field names and those of release 3772619. The release uses the stored names for its
// state. No field of the policy has been renamed.

type Names = Readonly<Record<string, string>>

/** The release's name for each renamed field of an input, at any depth. */
const RELEASED_INPUT_FIELDS: Names = {
  clusterStates: 'sites',
  coversAllOutlets: 'areAll',
  devicePolls: 'looks',
  disarmBlocker: 'cannotRelease',
  exclusionReasons: 'refusedBy',
  failingChecks: 'troubles',
  haAllowedNodes: 'confinedTo',
  inspection: 'inspected',
  isPatching: 'patching',
  isQuorumCritical: 'losingCosts',
  isResponding: 'answers',
  isStartingGuests: 'startsGuests',
  localResources: 'ties',
  migrationConstraints: 'mobility',
  nodesHoldingWatchdog: 'holding',
  observation: 'sight',
  oneShotUnsupportedReason: 'noOneShot',
  overheadMemoryBytes: 'ownMemoryBytes',
  readdressedHosts: 'moved',
  servedStorages: 'serves',
  stateLossReason: 'storeLost',
  uncertaintyReason: 'doubt',
  upgradeCheck: 'checked',
  watchdogHosts: 'carriesUs',
}

/** The current name for each renamed field of the release's events and effects, at any depth. */
const CURRENT_OUTPUT_FIELDS: Names = { intent: 'operation', leg: 'outletIndex', way: 'method' }

function renameFields(value: unknown, names: Names): unknown {
  if (Array.isArray(value)) return value.map((item) => renameFields(item, names))
  if (!isRecord(value)) return value
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [names[key] ?? key, renameFields(item, names)]))
}

function toReleasedInput(input: Input): unknown {
  if (input.kind === 'pair' || input.kind === 'service-changes')
    throw new Error(`cannot translate a ${input.kind} input`)
  const kind = input.kind === 'update-observation' ? 'update-sight' : input.kind
  const breadcrumbs = 'breadcrumbs' in input && { breadcrumbs: input.breadcrumbs.map(toStoredBreadcrumb) }
  return renameFields({ ...input, kind, ...breadcrumbs }, RELEASED_INPUT_FIELDS)
}

function fromReleasedChange(change: Change): Change {
  const collection = fromStoredCollection(change.collection)
  return { ...change, collection, value: fromStoredRow(collection, change.value) } as Change
}

/** Wraps the release's `decide`, so that the simulation can call it with the current names. */
export function adaptReleasedDecide(
  decide: (state: unknown, input: unknown, now: Instant) => Decision,
): Core['decide'] {
  return (state, input, now) => {
    const decision = decide(toStoredState(state), toReleasedInput(input), now)
    return {
      ...decision,
      state: fromStoredState(decision.state) as State,
      changes: decision.changes.map(fromReleasedChange),
      events: renameFields(decision.events, CURRENT_OUTPUT_FIELDS) as Decision['events'],
      effects: renameFields(decision.effects, CURRENT_OUTPUT_FIELDS) as Effect[],
    }
  }
}
