import { DEFAULT_WATTS, type GuestSpec, type StorageSpec, type WorldSpec } from '../../../../src/lab/world/index.ts'
import type { HostWatts } from '../../../../src/lab/world/spec.ts'
import type { Device, Home, Layout } from '../layout.ts'
import { installApplication } from './applications.ts'
import { configurationOf, type Inventory } from './configuration.ts'
import { furnishHomelab } from './homelabs.ts'
import { furnishMiniPc } from './mini-pc.ts'
import { listServicesOnCluster, nodesOf, type Service, type SiteSpec, traitsOf } from './traits.ts'

/** The guest that provides each service if it runs on the cluster. A service has the same address outside it. */
const PROVIDERS = {
  router: { vmid: 110, name: 'opnsense', address: '192.0.2.1', agent: true, hasPassthrough: true },
  nameServer: { vmid: 111, name: 'pihole', address: '192.0.2.53', type: 'lxc' },
  upsd: { vmid: 112, name: 'nutsrv', address: '192.0.2.34', agent: true, hasPassthrough: true },
  hub: { vmid: 113, name: 'hass', address: '192.0.2.81', agent: true },
  nas: { vmid: 114, name: 'truenas', address: '192.0.2.20', agent: true, hasPassthrough: true },
  qdevice: { vmid: 115, name: 'qnetd', address: '192.0.2.54', type: 'lxc' },
  watchdog: { vmid: 120, name: 'dogbox', address: '192.0.2.50', type: 'lxc', tags: ['proxmox-watchdog'] },
} as const
/** The VM that carries a pod has no tag, and nothing in the pod reveals its address. */
const POD_VM = { vmid: PROVIDERS.watchdog.vmid, name: 'kubelet', address: PROVIDERS.watchdog.address, agent: true }
/** The other providers have a device passed through, or must not move with the votes. */
const MOVABLE: readonly Service[] = ['nameServer', 'hub', 'watchdog']
export const SECOND_NAME_SERVER = '192.0.2.55'

/** How long a full battery lasts with every node running, and how long that of a second, cheaper UPS does. */
export const BATTERY_MINUTES = { large: 25, small: 12, 'too small': 4 }
const SECOND_BATTERY_MINUTES = { large: 13, small: 10, 'too small': 4 }
const SLOW_METER_MS = 300_000
/** How long slow guests need to shut down. */
const SHUTDOWN_MS = { database: 100_000, qemu: 30_000, lxc: 5_000 }
const QUICKEST_NODE_SHUTDOWN_MS = 6_000
/** A NAS without outlets is plugged into the wall. */
export const NAS = { name: 'nas', supplies: [], bootMs: 180_000 }
const RESTORE_POLICIES = { 'powers on': 'on', 'stays off': 'stay-off', 'last state': 'last' } as const
const UPS_BASE_WATTS = 30
const OWN_MACHINE = '192.0.2.51'
const BIND_SOURCES = {
  storage: '/mnt/pve/media',
  folder: '/mnt/pve/media/films',
  directory: '/mnt/media',
  'other path': '/srv/media',
}
const FIXED_ADDRESS = '192.0.2.77'
/** The size of a large guest, and what it uses. A node has 32 GiB. */
export const LARGE_GUEST_MIB = { size: 20_480, busy: 18_432, idle: 4_096 }

export const isProvider = (guest: { vmid: number }) => Object.values(PROVIDERS).some(({ vmid }) => vmid === guest.vmid)

const nodeOf = (spec: SiteSpec, service: Service) => spec.on?.[service] ?? 'pve1'

function nodeAddress(spec: SiteSpec, node: string): string {
  const isApart =
    spec.subnets === 'all nodes apart' || (spec.subnets === 'one node apart' && node === nodesOf(spec).at(-1))
  return `${isApart ? '198.51.100' : '192.0.2'}.10${node.at(-1)}`
}

export function serviceAddress(spec: SiteSpec, service: Service): string {
  const isOnNode = service !== 'nas' && spec[service] === 'node'
  return isOnNode ? nodeAddress(spec, nodeOf(spec, service)) : PROVIDERS[service].address
}

/** A node draws more while it boots or hangs, in the same proportion as the lab's usual one. */
function wattsOf(spec: SiteSpec): HostWatts {
  const [standby = 0, idle = 0] = traitsOf(spec).watts.split(' and ').map(Number)
  const scale = idle / DEFAULT_WATTS.idle
  return { standby, idle, booting: DEFAULT_WATTS.booting * scale, hung: DEFAULT_WATTS.hung * scale }
}

/** Returns the nodes in the order of the outlets that they are really plugged into. */
function asPlugged(spec: SiteSpec, nodes: readonly string[]): readonly string[] {
  return spec.mapping?.startsWith('swapped') ? [...nodes.slice(0, -2), ...nodes.slice(-2).toReversed()] : nodes
}

/** With two UPSes, the first half of the nodes are on the first one. Each UPS has its own strip. */
function listCircuits(spec: SiteSpec) {
  const nodes = nodesOf(spec)
  const { battery } = traitsOf(spec)
  if (spec.upses !== 'two') return [{ ups: 'ups', strip: 'strip', nodes, minutes: BATTERY_MINUTES[battery] }]
  const half = Math.floor(nodes.length / 2)
  return [
    { ups: 'ups', strip: 'strip', nodes: nodes.slice(0, half), minutes: BATTERY_MINUTES.large },
    { ups: 'second', strip: 'strip2', nodes: nodes.slice(half), minutes: SECOND_BATTERY_MINUTES[battery] },
  ]
}

export function guestsOf(spec: SiteSpec): GuestSpec[] {
  const nodes = nodesOf(spec)
  const [second = 'pve1', last = 'pve1'] = [nodes[1], nodes.at(-1)]
  const storage = spec.storage === undefined ? 'local' : 'shared'
  const usual = { onboot: true, storage, ...(spec.ha === 'yes' && { ha: 'started' as const }) }
  const providers = listServicesOnCluster(spec)
    .filter((service) => service === 'nas' || spec[service] !== 'node')
    .map((service) => {
      const { address, ...guest } = service === 'watchdog' && spec.watchdog === 'pod' ? POD_VM : PROVIDERS[service]
      const managed = spec.providers === 'under HA' && MOVABLE.includes(service) ? usual : {}
      const startup = ['router', 'nas', 'watchdog'].includes(service) ? 'order=1' : undefined
      return { ...guest, ...managed, node: nodeOf(spec, service), onboot: true, startup, addresses: [address] }
    })
  const large = (usedMemoryMiB: number) => spec.memory === 'tight' && { memoryMiB: LARGE_GUEST_MIB.size, usedMemoryMiB }
  const guests: GuestSpec[] = [
    { ...usual, vmid: 100, name: 'webshop', node: 'pve1' },
    { ...usual, vmid: 101, name: 'postgres', node: last, ...large(LARGE_GUEST_MIB.busy) },
    { vmid: 102, name: 'wiki', node: second, onboot: true },
    { vmid: 103, name: 'minecraft', node: last, storage, ...large(LARGE_GUEST_MIB.idle), ...containerOf(spec) },
    ...providers,
  ]
  // An update refuses a guest that it cannot migrate, unless the owner has allowed it to shut that guest down.
  const allowShutdown = (guest: GuestSpec) => ({ ...guest, tags: [...(guest.tags ?? []), 'update-shutdown'] })
  return guests
    .map((guest) => (guest.name === spec.agent ? { ...guest, agent: true } : guest))
    .map((guest) => (guest.storage === 'shared' ? guest : allowShutdown(guest)))
    .map((guest) => (spec.guestStop === 'slow' ? slowDown(guest) : guest))
}

function containerOf(spec: SiteSpec): Partial<GuestSpec> {
  const { bindMount, address } = traitsOf(spec)
  return {
    ...(address === 'fixed' && { type: 'lxc', addresses: [FIXED_ADDRESS] }),
    ...(bindMount !== 'none' && {
      type: 'lxc',
      storage: 'local',
      devices: { mp0: `${BIND_SOURCES[bindMount]},mp=/media` },
    }),
  }
}

function slowDown(guest: GuestSpec): GuestSpec {
  return { ...guest, shutdownMs: SHUTDOWN_MS[guest.name === 'postgres' ? 'database' : (guest.type ?? 'qemu')] }
}

function mediaStorage({ bindMount }: SiteSpec): StorageSpec[] {
  if (bindMount === undefined) return []
  const common = { name: 'media', content: 'iso', shared: true, serverHost: NAS.name }
  if (bindMount === 'directory') return [{ ...common, path: BIND_SOURCES.directory, isMountpoint: true }]
  return [{ ...common, type: 'nfs', alsoMountedAt: BIND_SOURCES['other path'] }]
}

function sharedStorage(spec: SiteSpec): StorageSpec[] {
  if (spec.storage === undefined) return []
  const common = { name: 'shared', content: 'images', shared: true }
  if (spec.storage.startsWith('ceph')) return [{ ...common, type: 'rbd' }]
  const machine = spec.nasPower === 'mains' ? NAS.name : undefined
  return [{ ...common, type: 'nfs', serverHost: spec.storage === 'nas' ? machine : PROVIDERS.nas.address }]
}

function worldOf(spec: SiteSpec): WorldSpec {
  const { version, firmware, bootSeconds, storage, qdevice } = traitsOf(spec)
  const [nodes, circuits] = [nodesOf(spec), listCircuits(spec)]
  const [size, minSize] = storage.match(/\d/g)?.map(Number) ?? []
  const upses = circuits.map(({ ups, strip, nodes, minutes }) => {
    const watts = UPS_BASE_WATTS + nodes.length * wattsOf(spec).idle
    // An optimistic UPS shows the usual minutes, but has only two thirds of them.
    const capacityWattHours = ((watts * minutes) / 60) * (spec.gauge === 'optimistic' ? 2 / 3 : 1)
    return { name: ups, strips: [strip], baseWatts: UPS_BASE_WATTS, capacityWattHours, gauge: spec.gauge }
  })
  const hosts = circuits.flatMap(({ strip, nodes }) =>
    nodes.map((name) => ({
      name,
      supplies: [{ strip, outlet: asPlugged(spec, nodes).indexOf(name) }],
      watts: wattsOf(spec),
      bootMs: 1000 * (name === nodesOf(spec).at(-1) ? Number(bootSeconds) : Math.min(60, Number(bootSeconds))),
      shutdownDurationMs: spec.guestStop === 'quickest' ? QUICKEST_NODE_SHUTDOWN_MS : undefined,
      powerRestorePolicy: RESTORE_POLICIES[firmware],
      forgetsWakeOnLan: spec.wakeOnLan === 'forgotten',
    })),
  )
  return {
    strips: circuits.map(({ strip, nodes }) => ({
      name: strip,
      deviceId: strip,
      outletCount: nodes.length,
      aliases: asPlugged(spec, nodes),
      meterIntervalMs: spec.meter === 'slow' ? SLOW_METER_MS : undefined,
    })),
    hosts: spec.nasPower === 'mains' || spec.bindMount !== undefined ? [...hosts, NAS] : hosts,
    upses: spec.upses === undefined ? [] : upses,
    clusters: [
      {
        ...{ name: 'main', version, standalone: nodes.length === 1 },
        ...(size && minSize && { ceph: true, cephPool: { size, minSize } }),
        ...(qdevice !== 'none' && { qdevice: { algorithm: 'ffsplit', host: serviceAddress(spec, 'qdevice') } }),
        nodes: nodes.map((host) => ({ host, address: nodeAddress(spec, host) })),
        storages: [{ name: 'local' }, ...mediaStorage(spec), ...sharedStorage(spec)],
        guests: guestsOf(spec),
      },
    ],
  }
}

/** Returns each power device with its entry in the configuration, and the outlet of each node. */
function wiringOf(spec: SiteSpec) {
  if (spec.outlets === 'none') return []
  return listCircuits(spec).flatMap(({ strip, nodes }, index) =>
    nodes.map((node, outlet) => {
      const common = { strip, hasMeter: spec.outlets !== 'unmetered' }
      if (spec.hub === undefined) {
        const entry = { name: strip, driver: 'kasa', address: `192.0.2.20${index}` }
        const device = { ...entry, ...common, hasNames: spec.mapping?.endsWith('named') }
        const firstNumber = spec.mapping === 'counted from 1, named' ? 1 : 0
        return { node, entry, device, power: { device: strip, outlet: firstNumber + outlet } }
      }
      const { address } = PROVIDERS.hub
      const named = { name: `plug${node.at(-1)}`, driver: 'home-assistant' }
      const entry = { ...named, url: `http://${address}:8123`, token: { env: 'TOKEN' }, entity: `switch.${named.name}` }
      return { node, entry, device: { ...named, ...common, address, outlet }, power: { device: named.name } }
    }),
  )
}

const distinct = <T extends { name: string }>(all: T[]) => [...new Map(all.map((each) => [each.name, each])).values()]

/** Returns what the owner would tell `setup` about the site, or what it would find out. */
function inventoryOf(spec: SiteSpec, world: WorldSpec): Inventory {
  const wiring = wiringOf(spec).filter(({ node }) => node !== spec.homelab?.withoutOutlet)
  return {
    gateway: PROVIDERS.router.address,
    upsServer: serviceAddress(spec, 'upsd'),
    ownNode: spec.watchdog === 'guest' ? nodeOf(spec, 'watchdog') : undefined,
    nodes: nodesOf(spec).map((name) => ({
      name,
      address: nodeAddress(spec, name),
      power: wiring.filter(({ node }) => node === name).map(({ power }) => power),
    })),
    circuits: listCircuits(spec),
    guests: world.clusters?.[0]?.guests ?? [],
    powerDevices: distinct(wiring.map(({ entry }) => entry)),
  }
}

export function buildLayout(spec: SiteSpec): Layout {
  const { watchdog, version } = traitsOf(spec)
  const machine = { address: OWN_MACHINE, hasOwnBattery: watchdog === 'laptop', bootMs: 60_000 }
  const guest = { address: PROVIDERS.watchdog.address, vmid: PROVIDERS.watchdog.vmid, bootMs: 10_000 }
  const providers = guestsOf(spec).filter(isProvider)
  const world =
    spec.subject === undefined
      ? installApplication(furnishHomelab(worldOf(spec), spec, providers), spec)
      : furnishMiniPc(worldOf(spec), spec, providers, NAS)
  const surroundings = {
    world,
    gateway: PROVIDERS.router.address,
    homes: { machine: [machine], laptop: [machine], guest: [guest], pod: [guest], pair: [guest, machine] }[watchdog],
    devices: distinct<Device>(wiringOf(spec).map(({ device }) => device)),
    hasNetworkRescue: spec.rescue === 'installed',
    configure: (home: Home) => configurationOf(spec, inventoryOf(spec, world), home),
  }
  return { nodes: nodesOf(spec), version, surroundings }
}
