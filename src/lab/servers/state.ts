import {
  buildNodeView,
  type Cluster,
  type HostState,
  hostWatts,
  isHostPowered,
  isStripReachable,
  type OutletView,
  type PowerCut,
  type RelayChange,
  readOutlets,
  readUps,
  simulateGatewayProbe,
  type UpsView,
  type World,
} from '../world/index.ts'
import type { HostServer } from './host-server.ts'
import type { StripPorts, StripServer, Transport } from './kasa/strip-server.ts'
import type { ProtocolViolation } from './kasa/violations.ts'

export type LabHostState = {
  readonly name: string
  readonly cluster: string
  readonly state: HostState
  readonly forMs: number
  readonly hasPower: boolean
  readonly isNetworkDown: boolean
  readonly watts: number
  /** The outlets that power the host, each as `STRIP/OUTLET`. */
  readonly supplies: readonly string[]
  readonly address: string
  readonly httpsPort: number
  readonly bannerPort: number
}

export type LabNodeState = {
  readonly name: string
  readonly running: boolean
  readonly quorate: boolean
  /** The nodes that this node considers to be cluster members. */
  readonly members: readonly string[]
  /** The node's state according to the cluster resource manager. */
  readonly haState: string
  readonly lrm: string
}

/**
 * The state of a simulated Proxmox cluster. Each node's entry shows the cluster as that node sees it, and the other
 * fields show the actual state.
 */
export type LabClusterState = {
  readonly name: string
  readonly nodes: readonly LabNodeState[]
  readonly qdevice: 'none' | 'up' | 'down'
  readonly armed: string
  readonly services: readonly { readonly sid: string; readonly node: string; readonly state: string }[]
  readonly guests: readonly {
    readonly id: string
    readonly name: string
    readonly node: string
    readonly running: boolean
  }[]
}

export type LabStripState = {
  readonly name: string
  readonly deviceId: string
  readonly address: string
  readonly ports: StripPorts
  readonly transport: Transport
  readonly reachable: boolean
  readonly outlets: readonly OutletView[]
}

/** A snapshot of the whole lab as plain data, for display and for assertions. All times are simulated times. */
export type LabState = {
  readonly nowMs: number
  readonly timeScale: number
  readonly mainsOn: boolean
  readonly isWatchdogIsolated: boolean
  readonly gateway: { readonly up: boolean; readonly address: string; readonly port: number }
  readonly hosts: readonly LabHostState[]
  readonly strips: readonly LabStripState[]
  readonly clusters: readonly LabClusterState[]
  readonly upses: readonly UpsView[]
  /** The address of upsd, or undefined if the lab has no UPS. */
  readonly upsd?: { readonly address: string; readonly port: number }
  readonly cuts: readonly PowerCut[]
  readonly relayChanges: readonly RelayChange[]
  readonly violations: readonly ProtocolViolation[]
  /** The sleeping disks that API requests have woken, such as `pve1:/dev/sda`. A disk is listed once per wake-up. */
  readonly wokenDisks: readonly string[]
}

export type LabServers = {
  readonly hosts: ReadonlyMap<string, HostServer>
  readonly strips: ReadonlyMap<string, StripServer>
  readonly gateway: { readonly address: string; readonly port: number }
  readonly upsd?: { readonly address: string; readonly port: number }
}

export function describeLab(world: World, servers: LabServers, timeScale: number): LabState {
  const { address, port } = servers.gateway
  return {
    nowMs: world.nowMs,
    timeScale,
    mainsOn: world.mainsOn,
    isWatchdogIsolated: world.isWatchdogIsolated,
    gateway: { up: simulateGatewayProbe(world).says === 'life', address, port },
    hosts: describeHosts(world, servers),
    strips: describeStrips(world, servers),
    clusters: world.clusters.map((cluster) => describeCluster(world, cluster)),
    upses: world.upses.map((ups) => readUps(world, ups)),
    ...(servers.upsd === undefined ? {} : { upsd: { address: servers.upsd.address, port: servers.upsd.port } }),
    cuts: [...world.cuts],
    relayChanges: [...world.relayChanges],
    violations: [...servers.strips.values()].flatMap((strip) => strip.violations()),
    wokenDisks: world.clusters
      .flatMap(({ nodes }) => nodes)
      .flatMap(({ name, health }) => health.wokenDisks.map((disk) => `${name}:${disk}`)),
  }
}

function describeCluster(world: World, cluster: Cluster): LabClusterState {
  const { qdevice, ha } = cluster
  return {
    name: cluster.name,
    nodes: cluster.nodes.map((node) => ({
      name: node.name,
      running: node.running,
      quorate: node.quorate,
      members: buildNodeView(world, cluster, node).members,
      haState: ha.nodeStates[node.name] ?? 'online',
      lrm: node.lrm.state,
    })),
    qdevice: qdevice === undefined ? 'none' : qdevice.up ? 'up' : 'down',
    armed: ha.armed,
    services: ha.services.map(({ sid, node, state }) => ({ sid, node, state })),
    guests: cluster.guests.map(({ id, name, node, running }) => ({ id, name, node, running })),
  }
}

function describeHosts(world: World, servers: LabServers): LabHostState[] {
  return world.hosts.flatMap((host) => {
    const server = servers.hosts.get(host.name)
    if (server === undefined) return []
    const { name, cluster, state, isNetworkDown } = host
    const { address, httpsPort, bannerPort } = server
    const supplies = host.supplies.map((outlet) => `${outlet.strip.name}/${outlet.index}`)
    const forMs = world.nowMs - host.sinceMs
    const hasPower = isHostPowered(world, host)
    const watts = hostWatts(host)
    return [{ name, cluster, state, forMs, hasPower, isNetworkDown, watts, supplies, address, httpsPort, bannerPort }]
  })
}

function describeStrips(world: World, servers: LabServers): LabStripState[] {
  return world.strips.flatMap((strip) => {
    const server = servers.strips.get(strip.name)
    if (server === undefined) return []
    const { address, ports, transport } = server
    const { name, deviceId } = strip
    const reachable = isStripReachable(world, strip)
    return [{ name, deviceId, address, ports, transport, reachable, outlets: readOutlets(world, strip) }]
  })
}
