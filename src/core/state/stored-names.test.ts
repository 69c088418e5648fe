import { expect, test } from 'vitest'
import {
  fromStoredCollection,
  fromStoredRow,
  fromStoredState,
  STORED_FIELD_NAMES,
  toStoredCollection,
  toStoredRow,
  toStoredState,
} from './stored-names.ts'

/** For each collection, a stored row and the same row in the code. Every renamed field has a distinct value. */
const ROWS: Record<keyof typeof STORED_FIELD_NAMES, { stored: object; code: object }> = {
  hosts: {
    stored: { host: 'pve1', outage: { limitTold: 1 }, verifying: { intent: 2, sawSilence: 3, outlets: [] } },
    code: {
      host: 'pve1',
      outage: { limitReported: 1 },
      verifying: { operation: 2, stoppedResponding: 3, outlets: [] },
    },
  },
  operations: {
    stored: { claim: 1, legs: 2, basis: 3, barrier: 4, sawSilence: 5, othersSilent: 6, onFailedTold: 7 },
    code: {
      request: 1,
      outlets: 2,
      evidence: 3,
      phase: 4,
      stoppedResponding: 5,
      othersUnresponsive: 6,
      onFailureReported: 7,
    },
  },
  liveHosts: { stored: { heldTold: 1 }, code: { holdReported: 1 } },
  liveDevices: {
    stored: { troubleTold: 1, highPower: { told: { told: 2 } } },
    code: { failureReported: 1, highPower: { told: { reported: 2 } } },
  },
  liveRound: { stored: { brokenChannels: 1, marksUnread: 2 }, code: { brokenProbes: 1, hasUnreadBreadcrumbs: 2 } },
  liveUps: { stored: { told: 1 }, code: { reportedProblems: 1 } },
  feeds: { stored: { peers: { main: { carriesUs: 1 } } }, code: { peers: { main: { watchdogHosts: 1 } } } },
  commands: { stored: { intent: 1, leg: 2, attempt: 3 }, code: { operation: 1, outletIndex: 2, attempt: 3 } },
  outlets: {
    stored: { personOffSince: 1, offOnPurpose: { claim: 2 } },
    code: { manuallyOffSince: 1, offOnPurpose: { request: 2 } },
  },
  upsUnits: { stored: { heardAt: 1 }, code: { lastReplyAt: 1 } },
  powerOutages: {
    stored: {
      phase: 'over',
      story: 1,
      toldNotBack: 2,
      stages: [{ batteryHeardAt: 3 }, { batteryHeardAt: 4 }],
      hosts: { pve1: { fed: 5, ask: { errand: 6 }, way: 7, wayAt: 8, toldLate: 9 } },
      clusters: {
        main: {
          haWay: 10,
          haServices: [{ request: 'started' }],
          haAsk: { errand: 11 },
          cephAsk: { errand: 12 },
          replicateAsk: { errand: 13 },
          toldLate: 14,
        },
      },
      guests: { 'main/qemu/100': { ask: { errand: 15 } } },
    },
    code: {
      phase: 'over',
      timeline: 1,
      notBackReported: 2,
      stages: [{ lastOnBatteryAt: 3 }, { lastOnBatteryAt: 4 }],
      hosts: {
        pve1: { hostPlan: 5, attempt: { actionId: 6 }, startMethodIndex: 7, startMethodSince: 8, lateReported: 9 },
      },
      clusters: {
        main: {
          haMethod: 10,
          haServices: [{ request: 'started' }],
          haAttempt: { actionId: 11 },
          cephAttempt: { actionId: 12 },
          replicationAttempt: { actionId: 13 },
          lateReported: 14,
        },
      },
      guests: { 'main/qemu/100': { attempt: { actionId: 15 } } },
    },
  },
  updateRuns: {
    stored: {
      lastAction: { errand: 1 },
      hosts: [{ guests: [{ way: 2 }], haRelease: { way: 3 }, proof: { wokenAt: 4 } }],
    },
    code: {
      lastAction: { actionId: 1 },
      hosts: [{ guests: [{ handling: 2 }], haRelease: { method: 3 }, proof: { overdueAt: 4 } }],
    },
  },
  disarms: {
    stored: { forGood: 1, haAsked: 2, muxTouched: 3 },
    code: { permanent: 1, mustRearmHa: 2, muxModified: 3 },
  },
  meta: {
    stored: { notesProofs: 1, inheritedDebts: { 'strip/0': { operation: 'plan-1' } } },
    code: { recordsProvenOutlets: 1, inheritedPowerOns: { 'strip/0': { operation: 'plan-1' } } },
  },
}

function valuesAt(value: unknown, [key, ...rest]: readonly string[]): unknown[] {
  if (value === undefined) return []
  if (key === undefined) return [value]
  const fields = value as Record<string, unknown>
  return (key === '*' ? Object.values(fields) : [fields[key]]).flatMap((field) => valuesAt(field, rest))
}

test.each(Object.entries(ROWS))('a row of %s is translated both ways, in order and without mutation', (name, row) => {
  const before = structuredClone(row)
  expect(JSON.stringify(toStoredRow(name, row.code))).toBe(JSON.stringify(row.stored))
  expect(JSON.stringify(fromStoredRow(name, row.stored))).toBe(JSON.stringify(row.code))
  expect(row).toEqual(before)
})

test('the sample rows cover every entry of the table', () => {
  for (const [name, fields] of Object.entries(STORED_FIELD_NAMES)) {
    const { code } = ROWS[name as keyof typeof ROWS]
    for (const path of Object.keys(fields)) expect(valuesAt(code, path.split('.')), `${name}: ${path}`).not.toEqual([])
  }
})

test.each([
  ['requests', 'claims'],
  ['operations', 'intents'],
  ['liveHosts', 'hostsNow'],
  ['liveDevices', 'devicesNow'],
  ['liveRound', 'roundNow'],
  ['liveUps', 'upsNow'],
  ['hosts', 'hosts'],
  ['unknown', 'unknown'],
])('the collection %s is stored as %s', (name, storedName) => {
  expect([toStoredCollection(name), fromStoredCollection(storedName)]).toEqual([storedName, name])
})

test.each(['ask', 'attempt', 'story', '*', '__proto__'])('a host named %s keeps its name', (host) => {
  const [stored, code] = [{ hosts: { [host]: { ask: 1 } } }, { hosts: { [host]: { attempt: 1 } } }]
  expect(JSON.stringify(toStoredRow('powerOutages', code))).toBe(JSON.stringify(stored))
  expect(JSON.stringify(fromStoredRow('powerOutages', stored))).toBe(JSON.stringify(code))
})

test('unknown fields are preserved, even if they have a name that the code uses', () => {
  const stored = { barrier: 'holding', phase: 'unknown field', later: { legs: 1 } }
  const row = fromStoredRow('operations', stored)
  expect(row).toMatchObject({ phase: 'holding', later: { legs: 1 } })
  expect(toStoredRow('operations', row)).toEqual(stored)
})

test('an unknown collection is not mistaken for a renamed one', () => {
  expect(fromStoredCollection('operations')).not.toBe('operations')
})

test.each([[undefined], [null], ['text'], [[1]], [{ hosts: null, stages: 3, guests: { a: 'text' } }]])(
  'the malformed row %j is left for validation to reject',
  (row) => {
    expect(fromStoredRow('powerOutages', row)).toEqual(row)
  },
)

test('the collections of a state are translated, but not its policy', () => {
  const rest = { policy: { operations: 1 }, powerSites: { main: { phase: 2 } } }
  const stored = { claims: {}, intents: { 'plan-1': ROWS.operations.stored }, ...rest }
  const state = { requests: {}, operations: { 'plan-1': ROWS.operations.code }, ...rest }
  expect([toStoredState(state), fromStoredState(stored)]).toEqual([stored, state])
})
