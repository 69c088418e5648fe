import { expect, test } from 'vitest'
import { POLICY } from '../../test/faces/situation.ts'
import { UPS } from '../../test/faces/ups-situation.ts'
import { decide, recordInput } from './decide.ts'
import { findMappingVerifiedAt } from './queries/proofs.ts'
import { Draft } from './state/draft.ts'
import type { UpsReading } from './state/features/ups-observation.ts'
import { EMPTY_SNAPSHOT, initialState } from './state/initial.ts'
import type { HostPolicy, Policy } from './state/policy.ts'
import type { HostRecord, Input, Snapshot, State } from './state/types.ts'
import { DAY_MS } from './time.ts'

const at = (monoMs: number) => ({ wallMs: 10 * DAY_MS + monoMs, bootId: 'boot', monoMs })
const WITH_UPS: Policy = { ...POLICY, ups: { ...UPS, units: [{ name: 'rack', deadMs: 60_000 }] } }
const NOTE = { at: at(0), sentence: 'It is so.' }

const stateOf = (rows: Partial<Snapshot>) => initialState({ ...EMPTY_SNAPSHOT, ...rows }, WITH_UPS, at(0))
const hostRows = (records: Readonly<Record<string, Partial<HostRecord>>>) =>
  Object.fromEntries(Object.entries(records).map(([host, record]) => [host, { host, cycleTimes: [], ...record }]))

test.each<Input>([
  { kind: 'started', breadcrumbs: [] },
  { kind: 'configured', policy: WITH_UPS },
])('the rows of what is no longer configured end, except those that hold power cycles back: $kind', (input) => {
  const unit = { supply: 'mains', since: at(0), lastReplyAt: at(0), low: false, fsd: 'none' } as const
  const offOnPurpose = { request: 'claim-1', target: 'gone/2', by: 'anna', at: at(0) }
  const before = stateOf({
    hosts: hostRows({
      pve1: { provenOutlets: ['strip/0'] },
      gone: { provenOutlets: ['strip/3'], cycleTimes: [at(-2 * DAY_MS)] },
      locked: { lockout: NOTE },
      suspect: { mappingSuspect: NOTE },
      stopped: { stop: { kind: 'shut-down', by: 'owner', at: at(-1_000) } },
      cycled: { cycleTimes: [at(-1_000)] },
    }),
    learnedTimes: Object.fromEntries(
      ['node:pve1', 'node:gone', 'boot:gone', 'guest:home/qemu/100'].map((key) => [key, { key, tookMs: [1] }]),
    ),
    outlets: { 'strip/0': { key: 'strip/0' }, 'gone/1': { key: 'gone/1' }, 'gone/2': { key: 'gone/2', offOnPurpose } },
    pins: { gone: { device: 'gone', deviceId: 'A', model: 'B', at: at(0), aliases: {} } },
    upsUnits: { rack: { ...unit, unit: 'rack' }, gone: { ...unit, unit: 'gone' } },
  })
  const draft = new Draft(before, at(0))
  recordInput(draft, input)
  const { hosts, learnedTimes, outlets, pins, upsUnits } = draft.state
  expect([hosts, learnedTimes, outlets, pins, upsUnits].map((rows) => Object.keys(rows).sort())).toEqual([
    ['cycled', 'locked', 'pve1', 'stopped', 'suspect'],
    ['guest:home/qemu/100', 'node:pve1'],
    ['gone/2', 'strip/0'],
    ['gone'],
    ['rack'],
  ])
})

test('a mapping counts as verified only while the host has the outlets that were tested', () => {
  const test = { at: at(0), by: 'test', outlets: ['strip/0'] } as const
  const record = { mappingVerifiedAt: at(0), provenOutlets: ['strip/0'], proofs: [test] }
  const host = POLICY.hosts[0] as HostPolicy
  const moved = { ...host, levels: [[{ device: 'strip', outlet: '3' }]] }
  const recovered = { ...record, provenOutlets: ['strip/3'] }
  const find = (pve1: Partial<HostRecord>, policy: HostPolicy) =>
    findMappingVerifiedAt(stateOf({ hosts: hostRows({ pve1 }) }), policy)
  expect([find(record, host), find({ ...record, proofs: undefined }, host)]).toEqual([at(0), at(0)])
  expect([find(record, moved), find(recovered, moved)]).toEqual([undefined, undefined])
})

function readUps(...readings: readonly Partial<UpsReading>[]) {
  let state: State = stateOf({})
  const replacements = readings.flatMap((part, index) => {
    const now = at(index * 1_000)
    const reading = { ups: 'rack', at: now, hearing: 'heard', connection: 1, status: ['OL'], ...part } as const
    const decision = decide(state, { kind: 'ups-read', readings: [reading] }, now)
    state = decision.state
    return decision.events.filter(({ code }) => code === 'ups-replaced').map(({ facts }) => facts?.ups)
  })
  return { replacements, charge: state.liveUps.rack?.reading.chargePercent }
}

test('a UPS with another serial number or model does not inherit the sensors of the old one', () => {
  const old = { model: 'A', serial: '1', chargePercent: 100 }
  const replaced = { replacements: ['rack'], charge: undefined }
  expect(readUps(old, { ...old, serial: '2', chargePercent: 0 })).toEqual(replaced)
  expect(readUps(old, {}, { model: 'B', chargePercent: 0 })).toEqual(replaced)
})

test('a UPS is the same if a field is missing, if only its model is spelled differently, or on battery', () => {
  const old = { model: 'A', serial: '1', chargePercent: 100 }
  for (const later of [{ serial: undefined }, { model: 'A 1500' }, { serial: '2', status: ['OB', 'LB'] }])
    expect(readUps(old, { ...old, ...later, chargePercent: 0 })).toEqual({ replacements: [], charge: 0 })
})
