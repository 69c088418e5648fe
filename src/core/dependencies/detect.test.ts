import { describe, expect, it } from 'vitest'
import {
  buildClusterViews,
  buildGuestConfig,
  guest,
  NOW,
  type TestClusterSpec,
} from '../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../cluster/model.ts'
import type { DependencyMap, ServiceIdentity } from '../state/features/dependencies.ts'
import { type DependencySources, mapDependencies } from './detect.ts'
import {
  describeLookalikeGuests,
  describeProvider,
  findCircles,
  listNeeds,
  listServices,
  listServicesAt,
} from './queries.ts'
import { findSubnet, ROUTED } from './subnets.ts'

const hosts = [1, 2, 3].map((n) => ({ name: `pve${n}`, address: `10.0.0.${n}`, cluster: 'home' }))
const OWN: ServiceIdentity = { kind: 'watchdog', name: '', addresses: ['10.0.0.50'], macs: ['bc:24:11:00:00:50'] }
const GATEWAY: ServiceIdentity = { kind: 'gateway', name: '10.0.0.254', addresses: ['10.0.0.254'] }
const DNS: ServiceIdentity = { kind: 'name-server', name: '10.0.0.53', addresses: ['10.0.0.53'] }
const IN_GUEST: DependencySources = { services: [OWN], virtualization: 'guest' }
const without3 = { sees: ['pve1', 'pve2'] }
const DEAD_3 = { pve1: without3, pve2: without3, pve3: { noReply: true } }

function map(
  sources: DependencySources,
  spec: TestClusterSpec | undefined,
  previous?: DependencyMap,
  servers?: Record<string, string>,
) {
  const model = spec && buildClusterModel(buildClusterViews(spec), NOW)
  const settings = servers && { storages: new Map(Object.entries(servers).map(([name, server]) => [name, { server }])) }
  // The previous map has been through the store.
  const stored = previous && JSON.parse(JSON.stringify(previous))
  return mapDependencies(sources, { hosts, clusters: [{ name: 'home', model, settings }] }, stored)
}

const answer = ({ services }: DependencyMap, index = 0) => [
  ...(services[index]?.providers.map(describeProvider) ?? []),
  ...(services[index]?.unknownHosts.map((host) => `maybe ${host}`) ?? []),
]
const on = (node: string, config = {}, row = {}) => ({
  guests: [guest(100, node, { name: 'it', ...row })],
  configs: { 'qemu/100': buildGuestConfig(config) },
})

describe('where the watchdog runs', () => {
  it.each([
    ['address', { addresses: OWN.addresses }],
    ['MAC address', { macs: OWN.macs }],
  ])('the watchdog finds its guest by its %s, and remembers it while the node cannot be read', (_, config) => {
    const learnt = map(IN_GUEST, on('pve3', config))
    expect(answer(learnt)).toEqual(['guest it (100) on pve3'])
    const restarted = map(IN_GUEST, undefined, learnt)
    expect(answer(restarted)).toEqual(['guest it (100) on pve3'])
    expect(answer(map(IN_GUEST, { ...on('pve3'), specs: DEAD_3 }, restarted))).toEqual(['guest it (100) on pve3'])
  })

  it('a remembered guest is followed to another node before its configuration is read there', () => {
    const learnt = map(IN_GUEST, on('pve3', { macs: OWN.macs }))
    expect(answer(map(IN_GUEST, { ...on('pve1'), configs: {} }, learnt))).toEqual(['guest it (100) on pve1'])
  })

  it('a watchdog in a guest rules out only the nodes whose guests it has read', () => {
    expect(answer(map(IN_GUEST, undefined))).toEqual(['maybe pve1', 'maybe pve2', 'maybe pve3'])
    const unread = { ...on('pve3'), specs: DEAD_3 }
    expect(answer(map(IN_GUEST, unread))).toEqual(['maybe pve3'])
    expect(answer(map(IN_GUEST, undefined, map(IN_GUEST, unread)))).toEqual(['maybe pve3'])
    expect(answer(map(IN_GUEST, unread, map(IN_GUEST, undefined, map(IN_GUEST, on('pve3')))))).toEqual([])
    expect(answer(map({ services: [OWN] }, unread))).toEqual([])
  })

  it('what another machine has ruled out does not count', () => {
    const copied = map({ ...IN_GUEST, services: [{ ...OWN, macs: ['dc:a6:32:00:00:01'] }] }, on('pve3'))
    expect(answer(map(IN_GUEST, { ...on('pve3'), specs: DEAD_3 }, copied))).toEqual(['maybe pve3'])
  })

  it.each([
    ['100', ['guest it (100) on pve3']],
    ['home/100', ['guest it (100) on pve3']],
    ['none', []],
    ['999', ['maybe pve3']],
  ])('runsIn: %s needs no reply from the node', (runsIn, expected) => {
    expect(answer(map({ ...IN_GUEST, runsIn }, { ...on('pve3'), specs: DEAD_3 }))).toEqual(expected)
  })

  it('runsIn: none does not hide a guest that has the address of the watchdog', () => {
    expect(answer(map({ ...IN_GUEST, runsIn: 'none' }, on('pve3', { macs: OWN.macs })))).toHaveLength(1)
  })

  it('the MAC address outranks an outdated runsIn', () => {
    const { guests, configs } = on('pve3', { macs: OWN.macs })
    const found = map({ ...IN_GUEST, runsIn: '101' }, { guests: [...guests, guest(101, 'pve1')], configs })
    expect(answer(found)).toEqual(['guest it (100) on pve3'])
  })

  it('Docker inside a VM cannot rule out a node with running guests', () => {
    expect(answer(map({ ...IN_GUEST, virtualization: 'nested' }, on('pve3')))).toEqual(['maybe pve3'])
  })

  it('a host without an API is never ruled out, unless another one is declared', () => {
    const site = (runsHere: boolean) => ({
      hosts: hosts.map((host, i) => ({ ...host, runsHere: runsHere && i === 0 })),
      clusters: [],
    })
    expect(answer(mapDependencies(IN_GUEST, site(false)))).toEqual(['maybe pve1', 'maybe pve2', 'maybe pve3'])
    expect(answer(mapDependencies(IN_GUEST, site(true)))).toEqual(['pve1'])
  })

  it("the address of Docker's bridge identifies no guest", () => {
    const sources = { services: [{ ...OWN, addresses: ['172.17.0.1'] }] }
    expect(answer(map(sources, on('pve3', { addresses: ['172.17.0.1'] })))).toEqual([])
  })
})

describe('a watchdog in a container inside a VM', () => {
  const UUID = '5f3c1a9e-0b7d-4c21-9a55-3e8f6d2b7c10'
  const NESTED: DependencySources = { services: [OWN], virtualization: 'nested', uuid: UUID }
  const both = (own: object, other: object, otherRow = {}) => ({
    guests: [guest(100, 'pve3', { name: 'it' }), guest(101, 'pve1', { name: 'other', ...otherRow })],
    configs: { 'qemu/100': buildGuestConfig(own), 'qemu/101': buildGuestConfig(other) },
  })
  const [IT, OTHER] = ['guest it (100) on pve3', 'guest other (101) on pve1']
  const IDENTITIES = [
    ['UUID', { uuid: UUID }],
    ['address', { addresses: OWN.addresses }],
  ] as const

  it.each(IDENTITIES)('the VM is found by its %s, and remembered while its node cannot be read', (_, identity) => {
    const learnt = map(NESTED, both(identity, {}))
    expect([answer(learnt), describeLookalikeGuests(learnt)]).toEqual([[IT], undefined])
    expect(answer(map(NESTED, undefined, learnt))).toEqual([IT])
    expect(answer(map(NESTED, { ...both({}, {}), specs: DEAD_3 }, learnt))).toEqual([IT])
  })

  it.each(IDENTITIES)('two running VMs with its %s both count, until runsIn names one', (_, identity) => {
    const ambiguous = map(NESTED, both(identity, identity))
    expect(answer(ambiguous)).toEqual([IT, OTHER])
    expect(describeLookalikeGuests(ambiguous)).toContain(`${IT} and ${OTHER}`)
    expect(answer(map({ ...NESTED, runsIn: '100' }, both(identity, identity), ambiguous))).toEqual([IT])
    expect(answer(map(NESTED, both(identity, identity, { status: 'stopped' })))).toEqual([IT])
  })

  it.each(IDENTITIES)('a copy with its %s does not rule out a node that was never read', (_, identity) => {
    expect(answer(map(NESTED, { ...both(identity, identity), specs: DEAD_3 }))).toEqual([OTHER, 'maybe pve3'])
  })

  it.each([{ macs: OWN.macs }, { uuid: UUID }])(
    'an address that all Kubernetes nodes have yields to %j',
    (identity) => {
      const shared = { addresses: OWN.addresses }
      expect(answer(map(NESTED, both({ ...shared, ...identity }, shared)))).toEqual([IT])
    },
  )
})

describe('a runsIn that matches no guest', () => {
  it.each(['999', 'hmoe/100', 'watchdog'])('%s counts as unknown on a machine that does not look virtual', (runsIn) => {
    const found = map({ services: [OWN], runsIn }, on('pve3'))
    expect([answer(found), found.unmatchedRunsIn]).toEqual([['maybe pve3'], runsIn])
  })

  it('an ID is called unmatched only once the guests have been listed, and stays so while they cannot be', () => {
    const sources = { ...IN_GUEST, runsIn: '999' }
    expect(map(sources, undefined).unmatchedRunsIn).toBeUndefined()
    expect(map(sources, undefined, map(sources, on('pve3'))).unmatchedRunsIn).toBe('999')
    expect(map({ ...IN_GUEST, runsIn: '100' }, on('pve3')).unmatchedRunsIn).toBeUndefined()
  })

  it('an ID rules out no host without an API', () => {
    const found = mapDependencies({ services: [OWN], runsIn: '105' }, { hosts, clusters: [] })
    expect([answer(found), found.unmatchedRunsIn]).toEqual([['maybe pve1', 'maybe pve2', 'maybe pve3'], '105'])
  })
})

describe('the providers of services', () => {
  const sources = { services: [GATEWAY, { ...GATEWAY, kind: 'reference', name: 'router' } as const] }
  const learnt = map(sources, on('pve1', { addresses: GATEWAY.addresses }))

  it('a guest that has crashed still provides its service, until it has other addresses or is deleted', () => {
    expect(map(sources, on('pve1', {}, { status: 'stopped' }), learnt).services[0]?.providers).toMatchObject([
      { host: 'pve1', guest: { isStopped: true } },
    ])
    expect(answer(map(sources, on('pve1', { addresses: ['10.0.0.9'] }), learnt))).toEqual([])
    expect(answer(map(sources, {}, learnt))).toEqual([])
  })

  const stopped = (config: object) => on('pve1', config, { status: 'stopped' })
  const withMac = (mac: string) => ({ services: [{ ...GATEWAY, macs: [mac] }] })
  const router = { addresses: GATEWAY.addresses, macs: ['bc:24:11:e5:51:cb'] }

  it('a guest that never ran does not provide a service that replies from another MAC address', () => {
    expect(answer(map(withMac('ba:01:4a:95:ff:f9'), stopped(router)))).toEqual([])
    expect(answer(map(withMac('bc:24:11:e5:51:cb'), stopped(router)))).toEqual(['guest it (100) on pve1'])
  })

  it('a guest that never ran provides a service only as long as it is configured with its address', () => {
    const presumed = map(sources, stopped(router))
    expect(answer(presumed)).toEqual(['guest it (100) on pve1'])
    expect(answer(map(sources, stopped({}), presumed))).toEqual([])
  })

  it('a router that has run and is stopped is forgotten when the address is removed from its configuration', () => {
    const configured = { ...router, configuredAddresses: GATEWAY.addresses }
    const running = map(sources, on('pve1', configured))
    const unread = map(sources, { ...stopped({}), configs: {} }, running)
    for (const before of [running, unread, map(sources, stopped(configured), running)])
      expect(answer(map(sources, stopped({}), before))).toEqual([])
    // An address that only the guest itself has reported is not listed while it is stopped.
    expect(answer(map(sources, stopped({}), map(sources, on('pve1', router))))).toEqual(['guest it (100) on pve1'])
  })

  it('a stopped router with its own network card is remembered until another machine replies in its place', () => {
    const own = withMac('a0:36:9f:00:00:01')
    const crashed = map(own, stopped(router), map(own, on('pve1', router)))
    expect(answer(map(own, stopped(router), crashed))).toEqual(['guest it (100) on pve1'])
    expect(answer(map(withMac('ba:01:4a:95:ff:f9'), stopped(router), crashed))).toEqual([])
  })

  it('a stopped copy of a running guest provides nothing', () => {
    const config = buildGuestConfig({ addresses: GATEWAY.addresses })
    const guests = [guest(100, 'pve1', { status: 'stopped' }), guest(101, 'pve2', { name: 'new' })]
    const found = map(sources, { guests, configs: { 'qemu/100': config, 'qemu/101': config } }, learnt)
    expect(answer(found)).toEqual(['guest new (101) on pve2'])
  })

  it('a tag declares the gateway, and with it the reference target that has its address', () => {
    const found = map(sources, on('pve2', {}, { tags: ['provides-gateway'] }))
    expect(listServicesAt(found, { host: 'pve2' }).map(({ kind }) => kind)).toEqual(['gateway', 'reference'])
    expect(answer(map(sources, on('pve2'), found))).toEqual([])
  })

  it('a tag without a name does not cover a public name server', () => {
    const services = [DNS, { ...DNS, name: '9.9.9.9', addresses: ['9.9.9.9'] }]
    const found = map({ services }, on('pve2', {}, { tags: ['provides-name-server'] }))
    expect([answer(found, 0), answer(found, 1)]).toEqual([['guest it (100) on pve2'], []])
  })

  it('storages are found by address, name or tag, and are remembered while they cannot be read', () => {
    const servers = { a: '10.0.0.2', b: 'it.lan', c: '10.0.0.77', d: '10.0.0.78' }
    const found = map({ services: [] }, on('pve1', {}, { tags: ['provides-storage.c'] }), undefined, servers)
    const all = (each: DependencyMap) => each.services.map((_, index) => answer(each, index).join())
    expect(all(found)).toEqual(['pve2', 'guest it (100) on pve1', 'guest it (100) on pve1', ''])
    expect(all(map({ services: [] }, undefined, found))).toEqual(all(found))
  })

  it('a name server on a storage that is addressed by name is a circle', () => {
    const guests = [guest(100, 'pve1'), guest(101, 'pve2', { name: 'nas' })]
    const configs = {
      'qemu/100': buildGuestConfig({ addresses: DNS.addresses, storages: ['vault'] }),
      'qemu/101': buildGuestConfig({ addresses: ['10.0.0.20'], storages: ['local'] }),
    }
    const circles = (server: string) =>
      findCircles(map({ services: [DNS] }, { guests, configs }, undefined, { vault: server })).map((circle) =>
        circle.map(({ name }) => name),
      )
    expect(circles('nas.lan')).toEqual([['10.0.0.53', 'vault']])
    expect(circles('10.0.0.20')).toEqual([])
  })

  it('only services in other subnets need the gateway', () => {
    const channels = [['10.0.0.9'], ['10.0.1.9'], []].map(
      (addresses, i) => ({ kind: 'channel', name: `${i}`, addresses }) as const,
    )
    const found = map({ services: [GATEWAY, ...channels], subnets: ['10.0.0.50/24'] }, {})
    expect(listServices(found, 'channel').map((channel) => listNeeds(found, channel).length)).toEqual([0, 1, 1])
    expect([['10.0.0.255'], ['10.0.1.0'], ['fd00::1']].map((addresses) => findSubnet(found, addresses))).toEqual([
      '10.0.0.50/24',
      ROUTED,
      undefined,
    ])
  })
})

describe('storages on Ceph', () => {
  const nodes = hosts.map(({ name }) => name)
  const model = buildClusterModel(buildClusterViews({}), NOW)
  const settings = { storages: new Map([['vms', { cephPool: 'rbd' }]]) }
  const mapCeph = (size: number, minSize: number, copiesPerHost = 1) => {
    const ceph = {
      monitors: nodes.map((host) => ({ host, inQuorum: true })),
      osds: [...nodes, 'pve1'].map((host) => ({ host, up: host !== 'pve3' })),
      pools: [{ name: 'rbd', size, minSize, rule: { copiesPerHost } }],
    }
    return mapDependencies({ services: [] }, { hosts, clusters: [{ name: 'home', model, settings, ceph }] })
  }

  it('a pool can spare as many nodes as its copies, its rule and the monitors allow', () => {
    const maps = [mapCeph(3, 2), mapCeph(2, 2), mapCeph(3, 1), mapCeph(3, 2, 3)]
    expect(maps.map(({ cephStorages }) => cephStorages?.[0]?.spareCount)).toEqual([1, 0, 1, 0])
    expect(maps[0]?.cephStorages?.[0]?.providers.map(({ host }) => host)).toEqual(nodes)
  })

  it('a pool is remembered while Ceph cannot be read', () => {
    const before = mapCeph(2, 2)
    const after = mapDependencies({ services: [] }, { hosts, clusters: [{ name: 'home', model, settings }] }, before)
    expect(after.cephStorages).toEqual(before.cephStorages)
  })
})
