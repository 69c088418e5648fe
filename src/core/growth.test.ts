import { expect, test } from 'vitest'
import { POLICY } from '../../test/faces/situation.ts'
import { DEFAULT_HOST } from '../../test/support/config/defaults.ts'
import { applyChanges } from '../../test/support/core/apply-changes.ts'
import { decide } from './decide.ts'
import { previewNextDecision } from './plan/plan.ts'
import { SNAPSHOT_FORMAT_NAME, SNAPSHOT_FORMAT_VERSION } from './plan/snapshot.ts'
import type { Evidence } from './state/features/evidence.ts'
import { EMPTY_SNAPSHOT, initialState } from './state/initial.ts'
import type { DevicePolicy, HostPolicy, Policy } from './state/policy.ts'
import type { Input, State } from './state/types.ts'

const INTERVAL_MS = 30_000
const at = (monoMs: number) => ({ wallMs: 1_000_000 + monoMs, bootId: 'boot', monoMs })

function siteOf(count: number): Policy {
  const hosts = Array.from({ length: count }, (_, index): HostPolicy => {
    return {
      ...DEFAULT_HOST,
      name: `host-${index}`,
      address: '192.0.2.1',
      cluster: 'main',
      channels: [{ name: 'icmp', proves: 'kernel' }],
      levels: [[{ device: 'strip', outlet: `${index}` }], [{ device: `bmc-${index}`, outlet: '' }]],
      mappingHash: `${index}`,
    }
  })
  const outlets = hosts.map((_, outlet) => ({ outlet: `${outlet}`, protected: false }))
  const strip: DevicePolicy = { name: 'strip', driver: 'kasa', slowestCommandMs: 10_000, outlets }
  const bmcs = hosts.map((_, index): DevicePolicy => {
    const outlet = { outlet: '', protected: false }
    return { name: `bmc-${index}`, driver: 'fence', slowestCommandMs: 10_000, outlets: [outlet] }
  })
  return {
    ...POLICY,
    cycleSpacingMs: 60_000,
    standbyWatts: 5,
    hosts,
    references: [{ name: 'gateway', address: '192.0.2.254', channels: ['icmp'] }],
    devices: [strip, ...bmcs],
  }
}

function roundOf(policy: Policy, round: number, says: 'life' | 'silence', atMs: number): Input {
  const times = { sentAt: at(atMs - 500), receivedAt: at(atMs - 100) }
  const answer = (host: string, word: 'life' | 'silence'): Evidence => {
    const proves = word === 'life' ? 'kernel' : 'none'
    return { host, vantage: 'here', channel: 'icmp', round, says: word, proves, ...times, detail: word }
  }
  const evidence = [...policy.hosts.map(({ name }) => answer(name, says)), answer('reference:gateway', 'life')]
  return { kind: 'round', round, evidence }
}

/** Measures work by counting reads of hosts, devices and rows, because timings are unreliable on a busy machine. */
class Counter {
  count = 0

  /** Wraps an object so that every property read is counted. */
  of<T extends object>(thing: T): T {
    return new Proxy(thing, {
      get: (target, key, receiver) => {
        this.count += 1
        return Reflect.get(target, key, receiver)
      },
    })
  }

  during(act: () => unknown): number {
    const before = this.count
    act()
    return this.count - before
  }
}

class Site {
  readonly counter = new Counter()
  readonly policy: Policy
  state: State
  nowMs = 0

  constructor(count: number) {
    const { hosts, devices, ...rest } = siteOf(count)
    const counted = <T extends object>(all: readonly T[]) => all.map((one) => this.counter.of(one))
    this.policy = { ...rest, hosts: counted(hosts), devices: counted(devices) }
    this.state = initialState(EMPTY_SNAPSHOT, this.policy, at(0))
    this.take({ kind: 'started', breadcrumbs: [] })
  }

  take(input: Input): void {
    this.state = applyChanges(this.state, decide(this.state, input, at(this.nowMs)).changes)
  }

  inspect(): void {
    for (const { name, outlets } of this.policy.devices) {
      const readings = Object.fromEntries(outlets.map(({ outlet }) => [outlet, { state: 'on' as const, at: at(0) }]))
      this.take({ kind: 'device-read', device: name, identity: { deviceId: name, model: 'M' }, readings })
    }
  }

  stopResponding(): void {
    for (let round = 1; round <= 8; round += 1) {
      this.nowMs += INTERVAL_MS
      this.take(roundOf(this.policy, round, round <= 4 ? 'life' : 'silence', this.nowMs))
    }
    expect(Object.values(this.state.liveHosts).every(({ verdict }) => verdict === 'down')).toBe(true)
  }
}

/** The maximum growth of the work for ten times as many hosts. */
const MAX_GROWTH = 12

test.each<[string, (site: Site) => number]>([
  ['is decided on', (site) => site.counter.during(() => site.take({ kind: 'wake' }))],
  [
    'is planned for offline',
    ({ counter, state, nowMs }) =>
      counter.during(() => {
        previewNextDecision({ format: SNAPSHOT_FORMAT_NAME, version: SNAPSHOT_FORMAT_VERSION, at: at(nowMs), state })
      }),
  ],
])('a site whose hosts are all dead %s with linear rather than quadratic work', (_, work) => {
  const workOf = (count: number) => {
    const site = new Site(count)
    site.inspect()
    site.stopResponding()
    return work(site)
  }
  expect(workOf(500)).toBeLessThan(MAX_GROWTH * workOf(50))
})
