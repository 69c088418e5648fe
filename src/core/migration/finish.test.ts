import { expect, test } from 'vitest'
import { healthySiteState, POLICY } from '../../../test/faces/situation.ts'
import { decide } from '../decide.ts'
import { decideWithMultipleInstances } from '../pair/decide.ts'
import { findLatestRecoveryProof } from '../queries/proofs.ts'
import { EMPTY_SNAPSHOT, initialState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { finishState, listFinishedRows } from './finish.ts'
import { upgradeRow } from './rows/upgrade.ts'
import { upgradeState } from './state.ts'

const AT = { wallMs: 1e9, bootId: 'boot', monoMs: 1e6 }
const STARTED = { kind: 'started', breadcrumbs: [] } as const
const PVE1 = POLICY.hosts[0] as HostPolicy
const OUTLETS = ['strip/0']

const OLD_META = { key: 'meta', epoch: 1, nextId: 1 }
const OLD_HOST = { host: 'pve1', cycleTimes: [], mappingVerifiedAt: AT }
const FINISHED_HOST = { ...OLD_HOST, provenOutlets: OUTLETS, proofs: [{ at: AT, by: 'test', outlets: OUTLETS }] }

function convert(host: object = OLD_HOST, meta: object = OLD_META) {
  return { ...EMPTY_SNAPSHOT, hosts: { pve1: upgradeRow('hosts', host) }, meta: { meta: upgradeRow('meta', meta) } }
}

test('the first start proves the outlets that an old release has verified, and leaves nothing to finish', () => {
  const { state } = decide(initialState(convert(), POLICY, AT), STARTED, AT)
  expect(state.hosts.pve1).toEqual(FINISHED_HOST)
  expect(findLatestRecoveryProof(state, PVE1)).toEqual({ at: AT, by: 'test', outlets: OUTLETS })
  expect(listFinishedRows(state, POLICY.hosts)).toEqual([])
})

test.each([[[]], [['hosts']]])('a start that has stored only %j is completed by the next one', (stored) => {
  const { state } = decide(initialState(convert(), POLICY, AT), STARTED, AT)
  const onDisk = { ...convert(), ...Object.fromEntries(stored.map((collection) => [collection, state[collection]])) }
  expect(decide(initialState(onDisk, POLICY, AT), STARTED, AT).state.hosts.pve1).toEqual(FINISHED_HOST)
})

test('a new leader completes the rows that it inherits from etcd', () => {
  const { hosts, meta } = convert()
  const rows = [
    { collection: 'hosts', key: 'pve1', value: hosts.pve1 },
    { collection: 'meta', key: 'meta', value: meta.meta },
  ]
  const takeover = { name: 'b', from: 'a', leaseMs: 10_000, breadcrumbs: [] }
  const input = { kind: 'pair', pair: { role: 'leader', name: 'b', others: [] }, rows, takeover }
  const { state } = decideWithMultipleInstances(initialState(EMPTY_SNAPSHOT, POLICY, AT), input, AT)
  expect(state.hosts.pve1).toEqual(FINISHED_HOST)
})

test('the state of an export or a recording is completed with its own policy', () => {
  const state = upgradeState({ ...healthySiteState(), hosts: { pve1: OLD_HOST }, meta: { meta: OLD_META } })
  expect([state.hosts.pve1, state.meta.meta]).toEqual([FINISHED_HOST, OLD_META])
})

test('a state that records its proven outlets gains none for an earlier power cycle', () => {
  const host = { host: 'pve1', cycleTimes: [AT] }
  const rows = convert(host, { ...OLD_META, recordsProvenOutlets: true })
  expect(upgradeRow('meta', rows.meta.meta)).toEqual(rows.meta.meta)
  const { hosts, meta } = finishState(rows, POLICY.hosts)
  expect([hosts.pve1, meta.meta]).toEqual([host, OLD_META])
})

test('a host that is not configured at the first start is completed at a later one', () => {
  const first = finishState(convert({ ...OLD_HOST, provenOutlets: OUTLETS }), [])
  expect(finishState(first, POLICY.hosts).hosts.pve1).toEqual(FINISHED_HOST)
})

test('a verification that was under way is one of the primary outlets', () => {
  const rows = convert({ host: 'pve1', cycleTimes: [], verifying: { operation: 'plan-1' } })
  expect(upgradeRow('hosts', rows.hosts.pve1)).toEqual(rows.hosts.pve1)
  expect(finishState(rows, POLICY.hosts).hosts.pve1.verifying).toEqual({ operation: 'plan-1', outlets: OUTLETS })
})

test.each([
  ['was seen up', { noticeMs: 60_000 }, [], PVE1.address],
  ['was never seen up', {}, [], undefined],
  ['has recovered', { noticeMs: 60_000, recoveredAt: AT }, [], undefined],
  ['has another service', { noticeMs: 60_000 }, [{ name: 'http:80', proves: 'userland' }], undefined],
])('whether a wedged host that %s has answered on port 8006', (_, outage, otherProbes, address) => {
  const rows = convert({ host: 'pve1', cycleTimes: [], outage: { verdict: 'wedged', ...outage } })
  const channels = [{ name: 'https:8006', proves: 'userland' }, ...otherProbes]
  expect(finishState(rows, [{ ...PVE1, channels }]).hosts.pve1.proxmoxPortAddress).toBe(address)
})
