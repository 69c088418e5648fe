import { isRecord } from '../json.ts'
import type { CollectionName, Collections } from './types.ts'

// Released versions read the same database, etcd keys and exported states, so stored collections and fields keep their
// original names. Adding an entry here renames a field in the code only. Changing or removing a stored name breaks
// existing installations.

/** Maps collection names in the code to their stored names. Collections that were never renamed are omitted. */
export const STORED_COLLECTION_NAMES = {
  requests: 'claims',
  operations: 'intents',
  liveHosts: 'hostsNow',
  liveDevices: 'devicesNow',
  liveRound: 'roundNow',
  liveUps: 'upsNow',
} as const satisfies { readonly [C in CollectionName]?: string }

/**
 * Maps the paths of renamed fields to their stored names. Paths use the names in the code. In a path, `*` matches every
 * item of a list or every value of a record.
 */
export const STORED_FIELD_NAMES = {
  hosts: {
    'outage.limitReported': 'limitTold',
    'verifying.operation': 'intent',
    'verifying.stoppedResponding': 'sawSilence',
  },
  operations: {
    request: 'claim',
    outlets: 'legs',
    evidence: 'basis',
    phase: 'barrier',
    stoppedResponding: 'sawSilence',
    othersUnresponsive: 'othersSilent',
    onFailureReported: 'onFailedTold',
  },
  commands: { operation: 'intent', outletIndex: 'leg' },
  outlets: { manuallyOffSince: 'personOffSince', 'offOnPurpose.request': 'claim' },
  upsUnits: { lastReplyAt: 'heardAt' },
  powerOutages: {
    timeline: 'story',
    notBackReported: 'toldNotBack',
    'stages.*.lastOnBatteryAt': 'batteryHeardAt',
    'hosts.*.hostPlan': 'fed',
    'hosts.*.attempt': 'ask',
    'hosts.*.attempt.actionId': 'errand',
    'hosts.*.startMethodIndex': 'way',
    'hosts.*.startMethodSince': 'wayAt',
    'hosts.*.lateReported': 'toldLate',
    'clusters.*.haMethod': 'haWay',
    'clusters.*.haAttempt': 'haAsk',
    'clusters.*.haAttempt.actionId': 'errand',
    'clusters.*.cephAttempt': 'cephAsk',
    'clusters.*.cephAttempt.actionId': 'errand',
    'clusters.*.replicationAttempt': 'replicateAsk',
    'clusters.*.replicationAttempt.actionId': 'errand',
    'clusters.*.lateReported': 'toldLate',
    'guests.*.attempt': 'ask',
    'guests.*.attempt.actionId': 'errand',
  },
  updateRuns: {
    'lastAction.actionId': 'errand',
    'hosts.*.guests.*.handling': 'way',
    'hosts.*.haRelease.method': 'way',
    'hosts.*.proof.overdueAt': 'wokenAt',
  },
  disarms: { permanent: 'forGood', mustRearmHa: 'haAsked', muxModified: 'muxTouched' },
  meta: { recordsProvenOutlets: 'notesProofs', inheritedPowerOns: 'inheritedDebts' },
  // The following collections are not durable. Their stored names appear only in exported states.
  liveHosts: { holdReported: 'heldTold' },
  liveDevices: { failureReported: 'troubleTold', 'highPower.*.reported': 'told' },
  liveRound: { brokenProbes: 'brokenChannels', hasUnreadBreadcrumbs: 'marksUnread' },
  liveUps: { reportedProblems: 'told' },
  feeds: { 'peers.*.watchdogHosts': 'carriesUs' },
} as const satisfies {
  readonly [C in CollectionName]?: { readonly [P in FieldPath<Collections[C][string]>]?: string }
}

/** The path of every field in `T`. */
type FieldPath<T> = T extends readonly (infer Item)[]
  ? `*.${FieldPath<Item>}`
  : T extends object
    ? string extends keyof T
      ? `*.${FieldPath<T[keyof T]>}`
      : { [K in keyof T & string]-?: K | `${K}.${FieldPath<T[K]>}` }[keyof T & string]
    : never

/**
 * The field renames at one nesting level of a row. `swaps` maps each name in the code to its stored name, and vice
 * versa.
 *
 * For example, the stored field `legs` is loaded as `outlets`. If the stored row also has an unknown field named
 * `outlets`, that field is loaded as `legs`. This preserves the unknown field and avoids a name collision.
 */
type Renames = { readonly swaps: Map<string, string>; readonly children: Map<string, Renames> }

function buildRenames(storedNames: Readonly<Record<string, string>>): Renames {
  const root: Renames = { swaps: new Map(), children: new Map() }
  for (const [path, storedName] of Object.entries(storedNames)) {
    const parents = path.split('.')
    const name = parents.pop() as string
    let level = root
    for (const parent of parents) {
      const child = level.children.getOrInsertComputed(parent, () => ({ swaps: new Map(), children: new Map() }))
      level = child
    }
    level.swaps.set(name, storedName).set(storedName, name)
  }
  return root
}

const COLLECTION_RENAMES = buildRenames(STORED_COLLECTION_NAMES).swaps
const ROW_RENAMES = new Map(Object.entries(STORED_FIELD_NAMES).map(([name, fields]) => [name, buildRenames(fields)]))
const BREADCRUMB_RENAMES = buildRenames({ operation: 'intent' })

type Direction = 'to-stored' | 'from-stored'

/**
 * Returns a copy of `value` with its fields renamed and their order preserved. A value with an unexpected shape is
 * returned unchanged.
 */
function translate(value: unknown, renames: Renames | undefined, direction: Direction): unknown {
  if (renames === undefined) return value
  const itemRenames = renames.children.get('*')
  if (Array.isArray(value)) return value.map((item) => translate(item, itemRenames, direction))
  if (!isRecord(value)) return value
  return Object.fromEntries(
    Object.entries(value).map(([key, field]) => {
      const newKey = renames.swaps.get(key) ?? key
      const fieldRenames = itemRenames ?? renames.children.get(direction === 'to-stored' ? key : newKey)
      return [newKey, translate(field, fieldRenames, direction)]
    }),
  )
}

export function toStoredCollection(collection: string): string {
  return COLLECTION_RENAMES.get(collection) ?? collection
}

/**
 * Converts a stored collection name to the name used in the code.
 *
 * The two names of a renamed collection are swapped. If the stored data has an unknown collection that uses the new
 * name, it is loaded under the old name. This avoids a name collision.
 */
export function fromStoredCollection(storedName: string): string {
  return COLLECTION_RENAMES.get(storedName) ?? storedName
}

/** Converts a row to its stored form. `collection` is the name used in the code, not the stored name. */
export function toStoredRow(collection: string, row: unknown): unknown {
  return translate(row, ROW_RENAMES.get(collection), 'to-stored')
}

/**
 * Converts a stored row to the form that the code uses, without validating it. `collection` is the name used in the
 * code, not the stored name.
 */
export function fromStoredRow(collection: string, storedRow: unknown): unknown {
  return translate(storedRow, ROW_RENAMES.get(collection), 'from-stored')
}

export function toStoredBreadcrumb(breadcrumb: unknown): unknown {
  return translate(breadcrumb, BREADCRUMB_RENAMES, 'to-stored')
}

export function fromStoredBreadcrumb(storedBreadcrumb: unknown): unknown {
  return translate(storedBreadcrumb, BREADCRUMB_RENAMES, 'from-stored')
}

/** Converts the collections of a state to their stored form, and leaves the policy unchanged. */
export function toStoredState(state: object): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(state).map(([name, rows]) => [toStoredCollection(name), translateRows(name, rows, 'to-stored')]),
  )
}

/** Reverses `toStoredState`. */
export function fromStoredState(storedState: object): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(storedState).map(([storedName, rows]) => {
      const name = fromStoredCollection(storedName)
      return [name, translateRows(name, rows, 'from-stored')]
    }),
  )
}

function translateRows(collection: string, rows: unknown, direction: Direction): unknown {
  const renames = ROW_RENAMES.get(collection)
  if (renames === undefined || !isRecord(rows)) return rows
  return Object.fromEntries(Object.entries(rows).map(([key, row]) => [key, translate(row, renames, direction)]))
}
