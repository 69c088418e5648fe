import { isRecord } from '../json.ts'

// Up to schema 4, the database, etcd, the reserve and exports had other names than the code. Recordings and support files
// have always had those of the code.

/** Maps the name of a collection to its old one. */
const OLD_COLLECTION_NAMES = {
  requests: 'claims',
  operations: 'intents',
  liveHosts: 'hostsNow',
  liveDevices: 'devicesNow',
  liveRound: 'roundNow',
  liveUps: 'upsNow',
}

/** Maps the path of a field to its old name. In a path, `*` matches every item of a list or every value of a record. */
const OLD_FIELD_NAMES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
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
  // The following collections are not durable. Their old names appear only in exported states.
  liveHosts: { holdReported: 'heldTold' },
  liveDevices: { failureReported: 'troubleTold', 'highPower.*.reported': 'told' },
  liveRound: { brokenProbes: 'brokenChannels', hasUnreadBreadcrumbs: 'marksUnread' },
  liveUps: { reportedProblems: 'told' },
  feeds: { 'peers.*.watchdogHosts': 'carriesUs' },
}

/**
 * The renames at one level of a row. The two names of a field are swapped, so that an unknown field that already has
 * the new name cannot take the place of the real one.
 */
type Renames = { readonly swaps: Map<string, string>; readonly children: Map<string, Renames> }

function buildRenames(oldNames: Readonly<Record<string, string>>): Renames {
  const root: Renames = { swaps: new Map(), children: new Map() }
  for (const [path, oldName] of Object.entries(oldNames)) {
    const parents = path.split('.')
    const name = parents.pop() as string
    let level = root
    for (const parent of parents)
      level = level.children.getOrInsertComputed(parent, () => ({ swaps: new Map(), children: new Map() }))
    level.swaps.set(name, oldName).set(oldName, name)
  }
  return root
}

const COLLECTION_RENAMES = buildRenames(OLD_COLLECTION_NAMES).swaps
const ROW_RENAMES = new Map(Object.entries(OLD_FIELD_NAMES).map(([name, fields]) => [name, buildRenames(fields)]))

export function renameCollection(oldName: string): string {
  return COLLECTION_RENAMES.get(oldName) ?? oldName
}

/** Renames the fields of a row of `collection`, which is the new name. A part of an unexpected shape is left as it is. */
export function renameFields(collection: string, oldRow: unknown): unknown {
  return rename(oldRow, ROW_RENAMES.get(collection))
}

function rename(value: unknown, renames: Renames | undefined): unknown {
  if (renames === undefined) return value
  const itemRenames = renames.children.get('*')
  if (Array.isArray(value)) return value.map((item) => rename(item, itemRenames))
  if (!isRecord(value)) return value
  return Object.fromEntries(
    Object.entries(value).map(([oldName, field]) => {
      const name = renames.swaps.get(oldName) ?? oldName
      return [name, rename(field, itemRenames ?? renames.children.get(name))]
    }),
  )
}
