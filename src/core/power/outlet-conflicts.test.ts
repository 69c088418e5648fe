import { describe, expect, test } from 'vitest'
import { healthySiteState, POLICY, powerCyclingState } from '../../../test/faces/situation.ts'
import { applyChanges } from '../../../test/support/core/apply-changes.ts'
import { decide } from '../decide.ts'
import { initialState } from '../state/initial.ts'
import type { HostPolicy, Policy } from '../state/policy.ts'
import type { HostRecord, Input, PinnedDeviceIdentity, State } from '../state/types.ts'
import { listOutletConflicts, matchHostsByAlias, type OutletFacts } from './outlet-conflicts.ts'

const at = (monoMs: number) => ({ wallMs: 1_000_000 + monoMs, bootId: 'boot', monoMs })
const [MODEL] = POLICY.hosts as [HostPolicy]

/** Builds a policy from host names and their outlets, given as `DEVICE/OUTLET`. */
function policyOf(hosts: Readonly<Record<string, readonly string[]>>): Policy {
  const refs = (keys: readonly string[]) =>
    keys.map((key) => ({ device: key.split('/')[0] ?? '', outlet: key.split('/')[1] ?? '' }))
  return { ...POLICY, hosts: Object.entries(hosts).map(([name, keys]) => ({ ...MODEL, name, levels: [refs(keys)] })) }
}

function pin(device: string, names: readonly string[]): PinnedDeviceIdentity {
  const aliases = Object.fromEntries(names.entries())
  return { device, deviceId: device, model: 'HS300(US)', at: at(0), aliases, outlets: Object.keys(aliases) }
}

function doubts(
  hosts: Parameters<typeof policyOf>[0],
  pins: readonly PinnedDeviceIdentity[],
  records: OutletFacts['hosts'] = {},
) {
  const facts = {
    policy: policyOf(hosts),
    pins: Object.fromEntries(pins.map((each) => [each.device, each])),
    hosts: records,
  }
  return facts.policy.hosts.flatMap((host) => listOutletConflicts(facts, host)).map(({ sentence }) => sentence)
}

describe('matchHostsByAlias', () => {
  const names = ['pve1', 'pve2', 'pve10', 'nas', 'nas-backup', 'node3.home.lan', 'Büro', '7', '192.168.1.9']
  const policy = policyOf(Object.fromEntries(names.map((name) => [name, []])))
  test.each([
    ['pve1', ['pve1']],
    ['PVE2 server', ['pve2']],
    ['Proxmox 2', ['pve2']],
    ['Proxmox VE 02', ['pve2']],
    ['rack: pve-10!', ['pve10']],
    ['pve100', []],
    ['spve1', []],
    ['NAS', ['nas']],
    ['nas backup', ['nas-backup']],
    ['nas 2', []],
    ['node3', ['node3.home.lan']],
    ['pve1 + pve2', ['pve1', 'pve2']],
    ['BÜRO', ['Büro']],
    ['Plug 1', []],
    ['Plug 7', []],
    ['TP-LINK_Smart Plug_ABCD', []],
    ['', []],
  ])('the outlet name %j is matched to the expected hosts', (alias, hosts) => {
    expect(matchHostsByAlias(policy, alias)).toEqual(hosts)
  })
})

describe('conflicts of a configured outlet', () => {
  const strip = pin('strip', ['pve1', 'pve2', 'pve3', 'unused', 'nas', 'pve4'])

  test('outlets numbered from 1 by mistake are reported as another host’s, unnamed or missing', () => {
    const hosts = { pve1: ['strip/1'], pve2: ['strip/2'], pve3: ['strip/3'], pve4: ['strip/6'] }
    expect(doubts(hosts, [strip])).toEqual([
      'Outlet strip/1 is called “pve2” on the device but is configured for pve1; outlets are numbered from 0, and “pve1” is strip/0.',
      'Outlet strip/2 is called “pve3” on the device but is configured for pve2; outlets are numbered from 0, and “pve2” is strip/1.',
      'Outlet strip/3 is configured for pve3, but another outlet on the device is named after that host; outlets are numbered from 0, and “pve3” is strip/2.',
      'Outlet strip/6 is configured for pve4 but does not exist: strip has outlets 0 to 5; outlets are numbered from 0.',
    ])
  })

  test('an outlet has no conflict if its name matches, names no host, or was never read', () => {
    const hosts = { pve1: ['strip/0'], pve2: ['strip/1'] }
    expect(doubts(hosts, [strip])).toEqual([])
    expect(doubts(hosts, [pin('strip', ['Plug 1', 'Plug 2'])])).toEqual([])
    expect(doubts(hosts, [])).toEqual([])
  })

  test('two outlets with the same name may both power that host, on one strip or on two', () => {
    const rack = pin('rack', ['pve1', 'pve1 ', 'pve2'])
    expect(doubts({ pve1: ['rack/0', 'rack/1'], pve2: ['rack/2'] }, [rack])).toEqual([])
    expect(doubts({ pve1: ['rack/0', 'strip/0'] }, [rack, strip])).toEqual([])
    expect(doubts({ pve1: ['rack/0'], pve2: ['rack/1'] }, [rack])).toHaveLength(1)
    expect(doubts({ pve1: ['rack/0', 'strip/1'], pve2: [] }, [rack, strip])).toHaveLength(1)
  })

  test('a proven outlet has no conflict, but one that replaces it in the configuration does', () => {
    const records = { pve1: { host: 'pve1', cycleTimes: [], provenOutlets: ['strip/1'] } }
    expect(doubts({ pve1: ['strip/1'], pve2: [] }, [strip], records)).toEqual([])
    expect(doubts({ pve1: ['strip/2'], pve3: [] }, [strip], records)).toHaveLength(1)
  })
})

const step = (state: State, input: Input): State => applyChanges(state, decide(state, input, at(1_000)).changes)

test('after a strip is replaced by a smaller one, its extra outlets are forgotten', () => {
  const read = (deviceId: string, count: number): Input => {
    const readings = Array.from({ length: count }, (_, outlet) => {
      return [`${outlet}`, { state: 'on' as const, alias: `Plug ${outlet + 1}`, at: at(1_000) }] as const
    })
    const identity = { deviceId, model: 'M' }
    return {
      kind: 'device-read',
      device: 'strip',
      identity,
      readings: Object.fromEntries(readings),
      coversAllOutlets: true,
    }
  }
  const pve4 = POLICY.hosts.find(({ name }) => name === 'pve4') as HostPolicy
  let state = step(healthySiteState({ pins: {} }), read('LARGE', 6))
  expect(listOutletConflicts(state, pve4)).toEqual([])
  state = step(state, read('SMALL', 3))
  expect(listOutletConflicts(state, pve4)).toEqual([])
  state = step(state, { kind: 'operator', order: { by: 'op', order: 'accept-device', device: 'strip' } })
  state = step(state, read('SMALL', 3))
  expect(listOutletConflicts(state, pve4)).toMatchObject([{ code: 'outlet-missing' }])
  expect(Object.keys(state.liveDevices.strip?.readings ?? {})).toEqual(['0', '1', '2'])
})

test('a device is not accepted while any of the operations that use it is about to cut power', () => {
  const state = powerCyclingState()
  const holding = state.operations['plan-9']!
  const checking = { ...holding, id: 'plan-10', target: 'pve3', phase: 'checking' } as const
  const order = { by: 'op', order: 'accept-device', device: 'strip' } as const
  const operations = { 'plan-9': holding, 'plan-10': checking }
  const { effects } = decide({ ...state, operations }, { kind: 'operator', order }, at(1_000))
  expect(effects.find(({ kind }) => kind === 'answer')).toMatchObject({ ok: false, code: 'cycle-in-flight' })
})

describe('migrating a state from before proven outlets were stored', () => {
  const outage = { id: 'outage-1', startedAt: at(-5_000), verdict: 'down' as const, cycles: 1, wouldCycles: 0 }
  const suspect = { at: at(0), sentence: 'In doubt.' }
  test.each<[string, Partial<HostRecord>, boolean]>([
    ['verified', { mappingVerifiedAt: at(-9_000) }, true],
    ['recovered, and healthy for long', { cycleTimes: [at(-9_000)] }, true],
    ['recovered a moment ago', { cycleTimes: [at(-9_000)], outage: { ...outage, recoveredAt: at(-1_000) } }, true],
    ['cycled, and still dead', { cycleTimes: [at(-9_000)], outage }, false],
    ['recovered, and doubted since', { cycleTimes: [at(-9_000)], mappingSuspect: suspect }, false],
    ['never switched', {}, false],
  ])('%s', (_, part, trusted) => {
    const stored = healthySiteState({
      pins: { strip: pin('strip', ['pve4', 'pve2']) },
      hosts: { pve1: { host: 'pve1', cycleTimes: [], ...part } },
      meta: { meta: { key: 'meta', epoch: 1, nextId: 1, awaitsConfiguration: true } },
    })
    const started: Input = { kind: 'started', breadcrumbs: [] }
    const state = step(initialState(stored, POLICY, at(0)), started)
    expect(listOutletConflicts(state, MODEL)).toHaveLength(trusted ? 0 : 1)
    // After the migration, earlier cycles no longer count as proof.
    const later = step({ ...state, hosts: { pve1: { host: 'pve1', cycleTimes: [at(0)] } } }, started)
    expect(listOutletConflicts(later, MODEL)).toHaveLength(1)
  })
})
