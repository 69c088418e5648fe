import { describe, expect, test } from 'vitest'
import { POLICY } from '../../../test/faces/situation.ts'
import { UPS } from '../../../test/faces/ups-situation.ts'
import { decide } from '../decide.ts'
import { findLatestRecoveryProof } from '../queries/proofs.ts'
import { toDurableSnapshot } from '../state/apply.ts'
import { Draft } from '../state/draft.ts'
import type { TimedOutletReading } from '../state/features/power.ts'
import { EMPTY_SNAPSHOT, initialState } from '../state/initial.ts'
import type { HostPolicy, Policy } from '../state/policy.ts'
import type { Effect, HostRecord, Input, State } from '../state/types.ts'
import { addMs, DAY_MS, type Instant, MINUTE_MS } from '../time.ts'
import { listFirmwareRisks } from '../ups/firmware-risks.ts'
import {
  computeRestartMethods,
  isKnownToBeWakeable,
  listDestinations,
  predictStartAfterCut,
  withExperience,
  withLearnedMethods,
  withoutRouters,
} from './start.ts'

const MAC = 'bc:24:11:00:00:01'
const ROUTER_MAC = '02:00:00:00:00:fe'
const PVE1 = POLICY.hosts[0] as HostPolicy
const WAKE_ON_LAN = { mac: 'bc:24:11:00:00:99', broadcast: '192.168.9.255', port: 7 }
const HOST_PLAN = {
  ...UPS.hosts[0]!,
  host: 'pve1',
  units: [],
  mac: undefined,
  startBy: ['firmware', 'wake', 'outlet'],
} as const
const PLAN = { ...UPS, units: [], hosts: [HOST_PLAN], stages: [{ ...UPS.stages[0]!, hosts: ['pve1'] }] }
const WITH_BMC = {
  hosts: [{ ...PVE1, levels: [...PVE1.levels, [{ device: 'bmc', outlet: '' }]] }],
  devices: [...POLICY.devices, { name: 'bmc', driver: 'redfish', slowestCommandMs: 1_000, outlets: [] }],
}

/** Plays the probes and readings of one host, whose MAC address has been learned, to the real core. */
class Bench {
  state: State
  now: Instant = { wallMs: 10 * DAY_MS, bootId: 'first', monoMs: DAY_MS }
  isUp = true
  poweredAtMs = 0
  isStripReachable = true
  restorePolicy: TimedOutletReading['restorePolicy']
  upsStatus: 'OL' | 'OB' | undefined
  readonly effects: Effect[] = []
  #round = 0

  constructor(policy: Partial<Policy> = {}) {
    const gateway = {
      kind: 'gateway',
      name: '',
      addresses: ['192.168.1.1'],
      macs: [ROUTER_MAC],
      providers: [],
      unknownHosts: [],
    } as const
    const site = { key: 'site', services: [gateway], subnets: ['192.168.1.50/23'], hostAddresses: {} } as const
    const defaults = { ...POLICY, hosts: [PVE1], standbyWatts: undefined, wakeAfterBlackout: true }
    this.state = initialState({ ...EMPTY_SNAPSHOT, dependencies: { site } }, { ...defaults, ...policy }, this.now)
    this.send({ kind: 'started', breadcrumbs: [] }).learn(MAC).pass(2)
  }

  get host(): HostPolicy {
    return this.state.policy.hosts[0] as HostPolicy
  }

  get packets(): number {
    return this.effects.filter(({ kind }) => kind === 'wake-on-lan').length
  }

  send(input: Input): this {
    const { state, effects } = decide(this.state, input, this.now)
    this.state = state
    this.effects.push(...effects)
    return this
  }

  learn(learned: string): this {
    return this.send({ kind: 'macs-read', hosts: [{ host: 'pve1', macs: { address: PVE1.address, learned } }] })
  }

  record(patch: Partial<HostRecord>): this {
    const draft = new Draft(this.state, this.now)
    draft.updateHostRecord('pve1', patch)
    this.state = draft.state
    return this
  }

  set(world: Partial<Pick<Bench, 'isUp' | 'poweredAtMs' | 'isStripReachable' | 'restorePolicy' | 'upsStatus'>>): this {
    return Object.assign(this, world)
  }

  pass(minutes: number): this {
    for (let half = 0; half < 2 * minutes; half += 1) {
      this.now = addMs(this.now, MINUTE_MS / 2)
      this.#readDevices()
      const round = ++this.#round
      const probe = { host: 'pve1', vantage: 'here', round, sentAt: this.now, receivedAt: this.now, detail: '' }
      const says = this.isUp ? ('life' as const) : ('silence' as const)
      this.send({
        kind: 'round',
        round,
        evidence: PVE1.channels.map(({ name, proves }) => ({ ...probe, channel: name, proves, says })),
      })
    }
    return this
  }

  shutDown(): this {
    return this.record({ stop: { kind: 'shut-down', by: 'owner', at: this.now, isFromJournal: true } }).set({
      isUp: false,
    })
  }

  losePower(): this {
    return this.set({ isUp: false, poweredAtMs: this.now.wallMs + 10_000 })
  }

  rebootWatchdog(): this {
    this.now = { wallMs: this.now.wallMs + MINUTE_MS, bootId: `${this.now.bootId}+`, monoMs: 40_000 }
    this.state = initialState(toDurableSnapshot(this.state), this.state.policy, this.now)
    return this.send({ kind: 'started', breadcrumbs: [] })
  }

  turnOn(): this {
    return this.send({
      kind: 'operator',
      order: { order: 'switch', target: 'pve1', goal: 'on', by: 'anna', reason: 'a test', protected: false },
    })
  }

  /** Leaves the host off, as at the end of a power cycle. */
  endCycle(after: 'cut' | 'shutdown'): this {
    this.set({ isUp: false }).pass(4)
    return this.record({ waking: { since: this.now, purpose: 'recovery', after, begunBy: 'firmware' } })
  }

  #readDevices(): void {
    const { now: at, isUp, restorePolicy, upsStatus } = this
    if (upsStatus !== undefined)
      this.send({
        kind: 'ups-read',
        readings: [{ ups: 'rack', at, hearing: 'heard', connection: 1, status: [upsStatus] }],
      })
    const outlet = { state: 'on', watts: isUp ? 60 : 3, onForMs: at.wallMs - this.poweredAtMs, at } as const
    if (this.isStripReachable) this.send({ kind: 'device-read', device: 'strip', readings: { 0: outlet } })
    else this.send({ kind: 'device-failed', device: 'strip', code: 'timeout', sentence: 'It timed out.' })
    if (this.host.levels.length > 1)
      this.send({
        kind: 'device-read',
        device: 'bmc',
        readings: { '': { state: isUp ? 'on' : 'off', restorePolicy, at } },
      })
  }
}

describe('MAC addresses', () => {
  test('packets go to every configured address, and to the learned one in the host’s subnet', () => {
    const ups = { ...PLAN, hosts: [{ ...HOST_PLAN, mac: 'bc:24:11:00:00:98' }] }
    const { state, host } = new Bench({ hosts: [{ ...PVE1, wakeOnLan: WAKE_ON_LAN }], ups })
    expect(listDestinations(state, host)).toEqual([
      WAKE_ON_LAN,
      { mac: 'bc:24:11:00:00:98', broadcast: '255.255.255.255', port: 9 },
      { mac: MAC, broadcast: '192.168.1.255', port: 9 },
    ])
  })

  test('the address of a router, or one that replies for several machines, is not learned', () => {
    const table = {
      '192.168.1.5': MAC.toUpperCase(),
      '192.168.1.6': ROUTER_MAC,
      '192.168.1.7': '02:00:00:00:00:07',
      '192.168.1.8': '02:00:00:00:00:07',
    }
    expect([...withoutRouters(new Bench().state, new Map(Object.entries(table)))]).toEqual([['192.168.1.5', MAC]])
  })

  test.each([
    ['is removed', []],
    ['gets another address', [{ ...PVE1, address: '192.168.1.9' }]],
  ])('the MAC address is forgotten when its host %s', (_, hosts) => {
    const bench = new Bench().shutDown()
    const policy = { ...bench.state.policy, hosts }
    bench.state = { ...bench.state, policy }
    expect(bench.send({ kind: 'configured', policy }).state.hosts.pve1).toMatchObject({ macs: undefined })
  })

  test('a learned address is relied on only once it has woken the host, and until the card changes', () => {
    const bench = new Bench({ ups: PLAN, hosts: [{ ...PVE1, levels: [] }] })
    const outlook = () => [
      isKnownToBeWakeable(bench.state, 'pve1'),
      computeRestartMethods(PLAN, [withExperience(bench.state, bench.host)], []).get('pve1')?.kind,
    ]
    const wakeIn = (minutes: number) => bench.shutDown().pass(6).turnOn().pass(minutes).set({ isUp: true }).pass(1)
    wakeIn(5)
    expect(outlook()).toEqual([false, 'nothing'])
    wakeIn(1)
    expect(outlook()).toEqual([true, 'packet'])
    bench.learn('bc:24:11:00:00:02')
    expect(outlook()).toEqual([false, 'nothing'])
  })

  test('the plan tries a learned address unless the owner has set startBy', () => {
    const { state } = new Bench()
    const hostPlan = { ...HOST_PLAN, startBy: ['firmware'] } as const
    expect(withLearnedMethods(state, hostPlan).startBy).toEqual(['firmware', 'wake'])
    // The configuration decides, and not the copy that a power failure has stored.
    const configured = new Bench({ ups: { ...PLAN, hosts: [{ ...hostPlan, hasOwnStartBy: true }] } })
    expect(withLearnedMethods(configured.state, hostPlan).startBy).toEqual(['firmware'])
  })
})

describe('blackouts', () => {
  const blackout = (bench: Bench) => bench.losePower().rebootWatchdog()
  const maintenance = { order: 'maintenance', host: 'pve1', forMs: DAY_MS, by: 'anna', reason: 'a disk' } as const
  const loseStrip = (bench: Bench) =>
    bench.set({ isUp: false, isStripReachable: false }).pass(30).set({ isStripReachable: true })
  type Story = [string, (bench: Bench) => Bench, Partial<Policy>?]

  test.each<Story>([
    ['the watchdog lost power with it', blackout],
    ['only its outlet lost power', (bench) => bench.losePower()],
    ['its strip had no power for half an hour', (bench) => loseStrip(bench).losePower()],
    ['the power failed again while it was being woken', (bench) => blackout(blackout(bench).pass(9))],
    [
      'an existing configuration has its address',
      blackout,
      { wakeAfterBlackout: undefined, hosts: [{ ...PVE1, wakeOnLan: WAKE_ON_LAN }] },
    ],
  ])('a host is woken for one boot grace period if %s', (_, play, policy) => {
    const bench = play(new Bench(policy))
    const before = bench.pass(2).packets
    const after = bench.pass(11).packets
    expect(after).toBeGreaterThan(before)
    expect(bench.pass(20).packets).toBe(after)
  })

  test.each<Story>([
    ['it was shut down just before the blackout', (bench) => blackout(bench.shutDown().pass(0.5))],
    ['it was silent before the blackout', (bench) => blackout(bench.set({ isUp: false }).pass(4))],
    [
      'it was in maintenance at the blackout',
      (bench) =>
        blackout(bench.send({ kind: 'operator', order: maintenance })).send({
          kind: 'operator',
          order: { ...maintenance, order: 'maintenance-end' },
        }),
    ],
    ['the watchdog was stopped before the blackout', (bench) => blackout(bench.send({ kind: 'stopping' }))],
    ['only the watchdog lost power', (bench) => bench.set({ isUp: false }).rebootWatchdog()],
    ['its strip lost only its network', loseStrip],
    ['it was out of sight long before the watchdog lost power', (bench) => blackout(loseStrip(bench))],
    [
      'it was out of sight for over an hour',
      (bench) => loseStrip(bench.set({ isUp: false, isStripReachable: false }).pass(35)).losePower(),
    ],
    ['an existing configuration lacks its address', blackout, { wakeAfterBlackout: undefined }],
    ['wakeAfterBlackout is off', blackout, { wakeAfterBlackout: false, hosts: [{ ...PVE1, wakeOnLan: WAKE_ON_LAN }] }],
    [
      'its startBy lacks wake',
      blackout,
      { ups: { ...PLAN, hosts: [{ ...HOST_PLAN, startBy: ['firmware'], hasOwnStartBy: true }] } },
    ],
    ['the mode is dry-run', blackout, { mode: 'dry-run' }],
  ])('a host is not woken if %s', (_, play, policy) => {
    expect(play(new Bench(policy)).pass(15).packets).toBe(0)
  })

  test.each([
    [0, true],
    [5, false],
  ])('a host without an outlet falls silent %i min before a UPS goes on battery (woken: %s)', (minutes, isWoken) => {
    const units = [{ name: 'rack', deadMs: MINUTE_MS }]
    const bench = new Bench({ hosts: [{ ...PVE1, levels: [] }], ups: { ...UPS, units, hosts: [], stages: [] } })
    bench.set({ upsStatus: 'OL' }).pass(1).set({ isUp: false }).pass(minutes)
    bench.set({ upsStatus: 'OB' }).pass(3).set({ upsStatus: 'OL' }).pass(8)
    expect(bench.packets > 0).toBe(isWoken)
  })

  const OWN_NODE = { ...PVE1, name: 'pve2', levels: [], runsHere: true }

  test.each([
    [4, true],
    [12, false],
  ])('a watchdog on a node reaches the outlet %i min after a blackout (woken: %s)', (minutes, isWoken) => {
    const bench = blackout(new Bench({ hosts: [PVE1, OWN_NODE] })).set({ isStripReachable: false })
    expect(bench.pass(minutes).packets).toBe(0)
    expect(bench.set({ isStripReachable: true }).pass(2).packets > 0).toBe(isWoken)
  })

  test.each([
    ['outside the nodes', [{ ...PVE1, levels: [] }], false],
    ['on a node, with an outlet that counts', [PVE1, OWN_NODE], false],
    ['on a node, with no other sign', [{ ...PVE1, levels: [] }, OWN_NODE], true],
  ])('the risks say whether a watchdog %s would leave a host off', (_, hosts, isListed) => {
    const bench = new Bench({ hosts })
    bench.record({ starts: { cut: { at: bench.now, startedBy: 'wake', failed: ['firmware'] } } })
    expect(listFirmwareRisks(bench.state).some(({ code }) => code === 'firmware-stays-off')).toBe(isListed)
  })
})

test('an order to start a lone node ends the doubt about its unwatched silence', () => {
  const bench = new Bench().set({ isUp: false }).pass(4)
  bench.record({ unwatchedSince: bench.now }).rebootWatchdog().pass(4)
  expect(bench.state.hosts.pve1?.unwatchedSince).toBeDefined()
  expect(bench.turnOn().pass(1).state.hosts.pve1?.unwatchedSince).toBeUndefined()
})

describe('results', () => {
  test.each([
    [0, 'firmware', { startedBy: 'firmware', failed: [] }],
    [1, 'wake', { startedBy: 'wake', failed: ['firmware'] }],
    [3, 'stayed-off', { failed: ['firmware', 'wake'] }],
  ])('a test in which the host stays in standby for %i min is remembered as %s', (minutes, outlook, result) => {
    const bench = new Bench().endCycle('cut')
    bench.record({
      verifying: {
        operation: 'plan-1',
        outlets: ['strip/0'],
        stoppedResponding: true,
        since: bench.now,
        until: addMs(bench.now, 10 * MINUTE_MS),
      },
    })
    const { state, host } = bench.pass(minutes).set({ isUp: true }).pass(1)
    expect(state.hosts.pve1).toMatchObject({ starts: { cut: result }, provenOutlets: ['strip/0'] })
    expect(predictStartAfterCut(state, host)).toBe(outlook)
    expect(findLatestRecoveryProof(state, host) === undefined).toBe(outlook === 'stayed-off')
  })

  test.each([
    [1, 0],
    [2, 1],
  ])('power cycle %i of an outage is followed at once by %i packets', (cycles, packets) => {
    const bench = new Bench().endCycle('cut')
    bench.record({ outage: { ...bench.state.hosts.pve1!.outage!, cycles } })
    expect(bench.send({ kind: 'wake' }).packets).toBe(packets)
  })

  test.each([
    [1, 'a packet', true],
    [3, 'its owner', false],
  ])('the firmware is not blamed if, %i min after a short cut, %s starts the host', (minutes, _, isProved) => {
    const bench = new Bench().endCycle('cut')
    const { now } = bench
    const outage = { ...bench.state.hosts.pve1!.outage!, cycles: 1, cycledBy: ['strip/0'], shortCutAt: now, onAt: now }
    bench.record({ provenOutlets: ['strip/0'] })
    bench.record({ outage, bootGraceUntil: addMs(now, PVE1.bootGraceMs) })
    const { state, host } = bench.pass(minutes).set({ isUp: true }).pass(1)
    expect(predictStartAfterCut(state, host)).toBe('firmware')
    expect(findLatestRecoveryProof(state, host) !== undefined).toBe(isProved)
  })

  test('an outlet that has failed to start a host after a shutdown no longer counts for the plan', () => {
    const bench = new Bench().endCycle('shutdown')
    const method = () => computeRestartMethods(PLAN, [withExperience(bench.state, bench.host)], []).get('pve1')?.kind
    expect(method()).toBe('outlet')
    expect([bench.pass(7).packets, method()]).toEqual([4, 'nothing'])
  })

  test.each([
    ['off', 'cut', true],
    ['last', 'shutdown', true],
    ['last', 'cut', false],
    ['on', 'shutdown', false],
  ] as const)(
    'a BMC with the restore policy %s starts its host after a %s (at once: %s)',
    (restorePolicy, after, isAtOnce) => {
      const bench = new Bench(WITH_BMC).set({ restorePolicy }).endCycle(after).pass(0.5)
      expect(Object.keys(bench.state.operations).length > 0).toBe(isAtOnce)
      expect(Object.values(bench.pass(1).state.operations)).toMatchObject([
        { kind: 'on', outlets: [{ ref: { device: 'bmc' } }] },
      ])
    },
  )
})
