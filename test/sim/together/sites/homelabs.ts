import { isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import type { GuestSpec, WorldSpec } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { nodesOf, type SiteSpec } from './traits.ts'

const CONTAINER = { watchdog: 'guest' } as const
const PIHOLE = { nameServer: 'guest' } as const
const ROUTER = { router: 'guest' } as const
const NAS = { storage: 'nas', nasPower: 'mains' } as const
const UPS = { upses: 'one', primary: 'upsmon' } as const

/** Sites as their owners have them, with many guests and slow boots. docs/ordinary-nights.md describes each. */
export const HOMELABS = {
  mini: {
    nodes: '1',
    ...CONTAINER,
    ...PIHOLE,
    outlets: 'none',
    watts: '2 and 25',
    homelab: { guestCount: 15, bootMinutes: [2] },
  },
  tower: {
    nodes: '1',
    ...CONTAINER,
    ...PIHOLE,
    ...ROUTER,
    ...UPS,
    upsd: 'node',
    storage: 'nas guest',
    outlets: 'none',
    homelab: { guestCount: 20, bootMinutes: [3] },
  },
  server: { nodes: '1', ...PIHOLE, ...NAS, watts: '14 and 90', homelab: { guestCount: 21, bootMinutes: [5] } },
  duo: { nodes: '2', ...CONTAINER, ...PIHOLE, homelab: { guestCount: 18, bootMinutes: [2, 3] } },
  'duo-pi': {
    nodes: '2',
    ...PIHOLE,
    ...ROUTER,
    ...UPS,
    battery: 'small',
    homelab: { guestCount: 18, bootMinutes: [3, 2] },
  },
  trio: {
    ...CONTAINER,
    ...PIHOLE,
    ...NAS,
    watts: '2 and 25',
    on: { nameServer: 'pve2' },
    homelab: { guestCount: 21, bootMinutes: [2, 2, 2], withoutOutlet: 'pve3' },
  },
  rack: {
    ...PIHOLE,
    ...ROUTER,
    ...UPS,
    ha: 'yes',
    storage: 'ceph 3/2',
    version: '8.4',
    watts: '8 and 45',
    homelab: { guestCount: 23, bootMinutes: [4, 4, 5] },
  },
  'ha-nas': {
    ...CONTAINER,
    ha: 'yes',
    storage: 'nas guest',
    on: { watchdog: 'pve2' },
    homelab: { guestCount: 20, bootMinutes: [4, 2, 2] },
  },
} as const satisfies Record<string, SiteSpec>

type Workload = Omit<GuestSpec, 'vmid' | 'node'>

const VM = { agent: true, memoryMiB: 4096, shutdownMs: 20_000 }
const CT = { type: 'lxc', memoryMiB: 1024, shutdownMs: 5_000 } as const
/** These apply only on a site that has shared storage, or HA. */
const SHARED = { storage: 'shared' }
const HA = { ...SHARED, ha: 'started' } as const

/** A site takes as many of these as it needs, and deals them out to its nodes. */
const WORKLOADS: readonly Workload[] = [
  { name: 'postgres', ...VM, ...HA, shutdownMs: 30_000, startup: 'order=3,up=20' },
  { name: 'homeassistant', ...VM, ...HA, shutdownMs: 30_000, startup: 'order=3,up=15' },
  { name: 'mqtt', ...CT, startup: 'order=3' },
  { name: 'proxy', ...CT, ...HA, startup: 'order=4' },
  { name: 'docker', ...VM, memoryMiB: 8192, shutdownMs: 40_000, startup: 'order=5,up=30' },
  { name: 'nextcloud', ...VM, ...HA, startup: 'order=5,up=30' },
  { name: 'minecraft', ...VM, ...SHARED, onboot: false },
  { name: 'jellyfin', ...CT, ...SHARED, startup: 'order=6' },
  { name: 'zigbee', ...CT, startup: 'order=4,up=10' },
  { name: 'devbox', ...CT, onboot: false },
  { name: 'unifi', ...CT },
  { name: 'vaultwarden', ...CT, ...HA },
  { name: 'paperless', ...CT, ...SHARED },
  { name: 'wireguard', ...CT },
  { name: 'gitea', ...CT },
  { name: 'grafana', ...CT },
  { name: 'frigate', ...CT, ...SHARED },
  { name: 'immich', ...VM, ...SHARED },
  { name: 'influx', ...CT },
  { name: 'kuma', ...CT },
  { name: 'syncthing', ...CT, ...SHARED },
]
const FIRST_WORKLOAD_VMID = 200

/** These are off in the evening, and must stay off. */
const STOPPED_GUESTS: readonly GuestSpec[] = [
  { vmid: 900, name: 'win11', node: 'pve1', ...VM, memoryMiB: 8192, running: false },
  { vmid: 901, name: 'debian-base', node: 'pve1', ...VM, template: true },
]

/** The owner has put the services first, and has given the router and the NAS the time that they need. */
const PROVIDER_SETTINGS: Readonly<Record<string, Partial<GuestSpec>>> = {
  opnsense: { startup: 'order=1,up=45', shutdownMs: 20_000, memoryMiB: 4096, devices: { hostpci0: '0000:03:00.0' } },
  truenas: { startup: 'order=2,up=120', shutdownMs: 40_000, memoryMiB: 16_384, devices: { hostpci0: '0000:04:00.0' } },
  pihole: { startup: 'order=2', shutdownMs: 5_000 },
}
const ROUTER_BOOT_MS = 40_000
const NAS_BOOT_MS = 100_000
/** The rest of a slow boot is spent in the firmware. */
const KERNEL_TO_SERVICES_MS = 40_000
const NODE_MEMORY_BYTES = 64 * 2 ** 30

/** Gives the world of a homelab its boot times and its guests. Of the usual guests, only `providers` remain. */
export function furnishHomelab(world: WorldSpec, spec: SiteSpec, providers: readonly GuestSpec[]): WorldSpec {
  if (spec.homelab === undefined) return world
  const { guestCount, bootMinutes } = spec.homelab
  const hosts = world.hosts.map((host, index) => {
    const minutes = bootMinutes[index]
    if (minutes === undefined) return host
    const bootMs = minutes * MINUTE_MS
    return { ...host, bootMs, kernelBootMs: bootMs - KERNEL_TO_SERVICES_MS }
  })
  const clusters = world.clusters?.map((cluster) => ({
    ...cluster,
    nodes: cluster.nodes?.map((node) => ({ ...node, memoryBytes: NODE_MEMORY_BYTES })),
    guests: [
      ...providers.map((guest) => ({ ...guest, ...PROVIDER_SETTINGS[guest.name] })),
      ...placeWorkloads(spec, guestCount - providers.length),
      ...STOPPED_GUESTS,
    ],
    backupJobs: [{ id: 'nightly', schedule: '02:00', storage: 'local' }],
  }))
  return { ...world, hosts, clusters }
}

function placeWorkloads(spec: SiteSpec, count: number): GuestSpec[] {
  const nodes = nodesOf(spec)
  const { storage = 'local' } = spec
  return WORKLOADS.slice(0, count).map((workload, index) => {
    const isShared = storage.startsWith('ceph') || (storage !== 'local' && workload.storage === 'shared')
    return {
      onboot: true,
      ...workload,
      vmid: FIRST_WORKLOAD_VMID + index,
      node: nodes[index % nodes.length] as string,
      storage: isShared ? 'shared' : 'local',
      ha: spec.ha === 'yes' ? workload.ha : undefined,
    }
  })
}

/** Keeps the route and the share away until the guests that provide them have booted. Call it every few seconds. */
export function followProviderBoots({ world, cluster }: Site): void {
  const isAway = (name: string, bootMs: number) => {
    const guest = cluster.guests.find((each) => each.name === name)
    if (guest === undefined) return false
    const isBooting = guest.sinceMs > 0 && world.nowMs - guest.sinceMs < bootMs
    return isBooting || !isGuestServing(cluster, guest)
  }
  world.gatewayUp = !isAway('opnsense', ROUTER_BOOT_MS)
  const share = cluster.storages.find(({ name }) => name === 'shared')
  if (share === undefined) return
  const unmounted = isAway('truenas', NAS_BOOT_MS) ? cluster.nodes : []
  share.unmountedAtMsByNode = Object.fromEntries(unmounted.map(({ name }) => [name, Number.NEGATIVE_INFINITY]))
}
