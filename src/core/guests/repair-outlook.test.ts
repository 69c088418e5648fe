import { expect, test } from 'vitest'
import { POLICY } from '../../../test/support/engine/fakes.ts'
import { EMPTY_SNAPSHOT, initialState } from '../state/initial.ts'
import { predictRepair } from './repair-outlook.ts'

const now = { bootId: 'boot', monoMs: 0, wallMs: 0 }
const state = initialState(EMPTY_SNAPSHOT, { ...POLICY, mode: 'act', guests: { restart: true } }, now)
const guest = { id: 'qemu/100', vmid: 100, node: 'pve1', tags: [], row: {} }

test.each([
  ['node-failure', { '/vms': ['VM.PowerMgmt'] }, 'expected'],
  ['node-failure', { '/vms': ['VM.PowerMgmt'], '/vms/100': ['VM.Audit'] }, 'refused'],
  ['ha-error', { '/': ['VM.PowerMgmt'] }, 'refused'],
  ['ha-error', { '/': ['Sys.Console'] }, 'expected'],
])('the repair of a %s with the privileges %j is %s', (cause, privileges, kind) => {
  const model = { cluster: 'main', at: now, nodes: [] }
  const inputs = { state, model, readiness: { runs: {}, nodeRuns: {} }, getHoldTarget: () => ({}), privileges }
  expect(predictRepair(inputs, guest, cause).kind).toBe(kind)
})
