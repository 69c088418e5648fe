import { expect, test } from 'vitest'
import { POLICY } from '../../../test/faces/situation.ts'
import { decide } from '../decide.ts'
import { listPowerCutHolds } from '../guards/evaluate.ts'
import { applyProbeResults } from '../operations/final-probe.ts'
import { findLastServiceReply } from '../power/presence/stops.ts'
import { getTimerCommand } from '../queries/hardware-timer.ts'
import { listResetRisks } from '../risks/installation.ts'
import { Draft } from '../state/draft.ts'
import type { Evidence } from '../state/features/evidence.ts'
import type { PowerOperation } from '../state/features/power.ts'
import { EMPTY_SNAPSHOT, initialState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { type ClusterPeerStatus, type Input, mapDurableCollections, type Snapshot, type State } from '../state/types.ts'

type Behaviour = 'answers' | 'refuses' | 'drops' | 'dead'

const NODE: HostPolicy = { ...(POLICY.hosts[0] as HostPolicy), levels: [] }
const NAS: HostPolicy = { ...NODE, name: 'nas', address: '192.0.2.30', cluster: 'default' }

/** A watchdog whose last host is the one under test. The others are healthy. */
class Watchdog {
  state: State
  now = { wallMs: 1e9, bootId: 'boot', monoMs: 1e9 }

  constructor(...hosts: HostPolicy[]) {
    this.state = initialState(EMPTY_SNAPSHOT, { ...POLICY, references: [], devices: [], hosts }, this.now)
  }

  get host(): HostPolicy {
    return this.state.policy.hosts.at(-1) as HostPolicy
  }

  restart(hosts = this.state.policy.hosts): this {
    const snapshot = mapDurableCollections((name) => this.state[name]) as Snapshot
    this.state = initialState(snapshot, { ...this.state.policy, hosts }, this.now)
    return this
  }

  /** Without `nodes`, Proxmox is configured but cannot be read. */
  connect(nodes?: string[], rest: Partial<ClusterPeerStatus> = {}): this {
    const idle = { fencedNodes: [], costsQuorum: [], inMaintenance: [], watchdogHosts: [], tasks: {}, cleanStops: {} }
    const home = nodes && { ...idle, at: this.now, quorate: true, nodes, members: nodes, size: nodes.length, ...rest }
    this.#decide({ kind: 'fed', feeds: { peers: home ? { home } : {}, peersConfigured: ['home'] } })
    return this
  }

  probe({ name, channels }: HostPolicy, behaviour: Behaviour): Evidence[] {
    const common = { host: name, vantage: 'here', round: 1, sentAt: this.now, receivedAt: this.now, detail: behaviour }
    return channels.map(({ name: channel, proves }) =>
      behaviour === 'dead' || (behaviour === 'drops' && channel !== 'icmp')
        ? { ...common, channel, says: 'silence', proves: 'none' }
        : { ...common, channel, says: 'life', proves: behaviour === 'answers' ? proves : 'kernel' },
    )
  }

  /** Returns the verdict after 30 rounds. */
  watch(behaviour: Behaviour) {
    const { hosts, intervalMs } = this.state.policy
    for (let round = 1; round <= 30; round++) {
      this.now = { ...this.now, wallMs: this.now.wallMs + intervalMs, monoMs: this.now.monoMs + intervalMs }
      const evidence = hosts.flatMap((host) => this.probe(host, host === this.host ? behaviour : 'answers'))
      this.#decide({ kind: 'round', round, evidence })
    }
    return this.state.liveHosts[this.host.name]?.verdict
  }

  #decide(input: Input): void {
    this.state = decide(this.state, input, this.now).state
  }
}

const besideNode = (host: Partial<HostPolicy> = {}) => new Watchdog(NODE, { ...NAS, ...host }).connect(['pve1'])

test.each([{}, { cluster: 'home' }, { node: 'none' }])(
  'a NAS with %j is up without port 8006, and can be down',
  (keys) => {
    const watchdog = besideNode(keys)
    const verdicts = (['refuses', 'drops', 'dead', 'refuses'] as const).map((behaviour) => watchdog.watch(behaviour))
    expect(verdicts).toEqual(['up', 'up', 'down', 'up'])
    expect(watchdog.restart().connect().watch('refuses')).toBe('up')
  },
)

test('a NAS stays up when a node joins that is not a host yet', () => {
  expect(besideNode({ cluster: 'home' }).connect(['pve1'], { size: 2 }).watch('refuses')).toBe('up')
})

test('without a connected Proxmox, only `node: none` excuses a closed port 8006', () => {
  expect(new Watchdog(NAS).watch('refuses')).toBe('wedged')
  expect(new Watchdog(NAS).connect().watch('refuses')).toBe('wedged')
  expect(new Watchdog({ ...NAS, node: 'none' }).watch('refuses')).toBe('up')
})

test.each([{}, { node: 'none' }])(
  'an answer on 8006 by a host with %j outlasts a restart, but not its address',
  (keys) => {
    const watchdog = besideNode(keys)
    watchdog.watch('answers')
    expect(watchdog.restart().connect(['pve1']).watch('refuses')).toBe('wedged')
    watchdog.restart([NODE, { ...watchdog.host, address: '192.0.2.31' }]).connect(['pve1'])
    expect(watchdog.watch('refuses')).toBe('up')
  },
)

test.each<[string, () => Watchdog]>([
  ['is matched', () => new Watchdog(NODE).connect(['pve1'])],
  ['has never been read', () => new Watchdog(NODE).connect()],
  [
    'has a new address',
    () =>
      besideNode()
        .restart([{ ...NODE, address: '192.0.2.9' }])
        .connect(),
  ],
  [
    'has a new name',
    () =>
      besideNode()
        .restart([{ ...NODE, name: 'mini' }])
        .connect(),
  ],
  [
    'is added while Proxmox is unreadable',
    () =>
      new Watchdog(NODE)
        .connect(['pve1'], { size: 2 })
        .restart([NODE, { ...NODE, name: 'pve2' }])
        .connect(),
  ],
  ['has a mistyped `node`', () => besideNode({ node: 'pve22' })],
  ['has left its cluster', () => besideNode({ cluster: 'home' }).connect(['pve1'], { formerNodes: ['nas'] })],
])('a node that %s is wedged even if it has never answered', (_, open) => {
  expect(open().watch('refuses')).toBe('wedged')
})

test('a NAS is still wedged if a service that its owner probes fails', () => {
  const channels = [...NAS.channels, { name: 'http:80', proves: 'userland' } as const]
  expect(besideNode({ node: 'none', channels }).watch('refuses')).toBe('wedged')
})

test.each([
  ['refuses', 'up'],
  ['answers', 'wedged'],
] as const)('once Proxmox is connected, a wedged host whose port at first %s is %s', (behaviour, verdict) => {
  const watchdog = new Watchdog(NODE, NAS)
  watchdog.watch(behaviour)
  expect(watchdog.state.hosts.nas?.proxmoxPortAddress).toBeUndefined()
  expect(watchdog.watch('refuses')).toBe('wedged')
  expect(watchdog.restart().connect(['pve1']).watch('refuses')).toBe(verdict)
})

test('a ping shows that a NAS is alive and stops a cut, even with `onWedged: cycle`', () => {
  const watchdog = besideNode({ onWedged: 'cycle' })
  watchdog.watch('drops')
  const { state, host, now } = watchdog
  expect(findLastServiceReply(state, host)).toEqual(now)
  expect(listPowerCutHolds(state, host, 'recovery', now).map(({ code }) => code)).toContain('host-alive')

  const draft = new Draft(state, now)
  const operation = { id: 'cut', target: 'nas', purpose: 'recovery', phase: 'checking', finalProbe: { askedAt: now } }
  draft.put('operations', 'cut', operation as PowerOperation)
  applyProbeResults(draft, operation as PowerOperation, watchdog.probe(host, 'drops'))
  expect(draft.state.operations.cut?.finalProbe).toMatchObject({ alive: true })
})

test.each([{}, { cluster: 'home', node: 'none' }])(
  'a node beside a NAS with %j has the risks of a lone node',
  (keys) => {
    const { state } = besideNode(keys)
    expect(listResetRisks(state)).toEqual(listResetRisks(new Watchdog(NODE).connect(['pve1']).state))
    expect(getTimerCommand(state, 'pve1')).toBe('setup ssh --ssh-for timer')
  },
)
