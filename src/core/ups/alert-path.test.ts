import { expect, test } from 'vitest'
import { night } from '../../../test/sim/power/story.ts'
import type { CephStorage, Provider, Service, ServiceKind } from '../state/features/dependencies.ts'
import type { State } from '../state/types.ts'
import type { UpsPolicy } from '../state/ups-policy.ts'
import { explainOrder } from './order.ts'
import { findRemaining } from './remaining.ts'
import { listPlanRisks } from './risks.ts'

const node = (host: string): Provider => ({ host, cluster: 'main', node: host, knownBy: 'address' })

function guest(name: string, vmid: number, host = 'pve1', storage = 'local', isStopped = false): Provider {
  return {
    ...node(host),
    guest: { id: `qemu/${vmid}`, vmid, name, isStopped, isManagedByHa: false, storages: [storage] },
  }
}

function service(kind: ServiceKind, ...providers: Provider[]): Service {
  return { kind, name: kind, addresses: [], providers, unknownHosts: [] }
}

const router = (storage?: string, host?: string) => service('gateway', guest('router', 110, host, storage))
const tank = (...providers: Provider[]) => ({ ...service('storage', ...providers), name: 'tank', cluster: 'main' })
const CHAT = service('channel')
const NTFY = service('channel', guest('ntfy', 112))
const PIHOLE = service('name-server', guest('pihole', 111))
const CEPH: CephStorage = {
  cluster: 'main',
  name: 'ceph',
  providers: ['pve1', 'pve2', 'pve3'].map(node),
  spareCount: 1,
}

/** Assesses three nodes, of which pve1 runs the watchdog and stays up. */
function assess(services: readonly Service[]) {
  const state: State = {
    ...night({ runsHere: 'pve1', ups: { stayUp: true } }).state,
    dependencies: { site: { key: 'site', services, cephStorages: [CEPH], subnets: [], hostAddresses: {} } },
  }
  const ups = state.policy.ups as UpsPolicy
  const { hosts = [], alertPath } = findRemaining(state) ?? {}
  return {
    hosts: [...hosts],
    kept: [...(alertPath?.guests.values() ?? [])].map(({ provider }) => provider.guest?.name),
    isWarned: listPlanRisks(state, ups).some(({ code }) => code === 'no-alert-on-battery'),
    explanation: explainOrder(state, ups).join(' '),
  }
}

test.each<[string, Service[], string[]]>([
  ['the router, the name server and the server of a channel', [NTFY, router(), PIHOLE], ['router', 'pihole', 'ntfy']],
  ['the router for a heartbeat', [service('heartbeat'), router()], ['router']],
  ['no guest without a channel or a heartbeat', [router(), PIHOLE], []],
  ['no name server if another one is outside', [CHAT, PIHOLE, service('name-server')], []],
  ['a channel that works without the router', [CHAT, NTFY, router('local', 'pve2')], ['ntfy']],
  ['a router on a NAS outside', [CHAT, router('tank'), tank()], ['router']],
  ['a router with its NAS guest', [CHAT, router('tank'), tank(guest('nas', 114))], ['router', 'nas']],
  [
    'no NAS guest for a stopped router',
    [CHAT, service('gateway', guest('router', 110, 'pve1', 'tank', true)), tank(guest('nas', 114))],
    [],
  ],
])('the node that stays up keeps %s', (_title, services, kept) => {
  expect(assess(services)).toMatchObject({ hosts: ['pve1'], kept, isWarned: false })
})

test.each<[string, Service[]]>([
  ['the router is on another node', [CHAT, router('local', 'pve2')]],
  ['the only channel is on another node', [service('channel', guest('ntfy', 112, 'pve2'))]],
  ['the router is on Ceph', [CHAT, router('ceph')]],
  ['another host serves the router’s disk', [CHAT, router('tank'), tank(node('pve2'))]],
  ['the router’s NAS guest is on Ceph', [CHAT, router('tank'), tank(guest('nas', 114, 'pve1', 'ceph'))]],
  ['an unknown guest may serve the router’s disk', [CHAT, router('tank'), { ...tank(), unknownHosts: ['pve2'] }]],
])('the watchdog’s node stays up alone, with a warning, if %s', (_title, services) => {
  expect(assess(services)).toMatchObject({ hosts: ['pve1'], kept: [], isWarned: true })
})

test('a router on Ceph is kept if enough nodes stay up anyway', () => {
  const assessment = assess([CHAT, router('ceph'), service('upsd', node('pve2'))])
  expect(assessment).toMatchObject({ hosts: ['pve1', 'pve2'], kept: ['router'], isWarned: false })
})

test('the plan names the guests that it keeps for the alerts', () => {
  expect(assess([CHAT, router()]).explanation).toContain('pve1 stays up with only router (110) until')
})
