import { isIP } from 'node:net'
import { parseTags } from '../../clients/proxmox/reading/resources.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { ProxmoxConfiguration } from '../../config/proxmox.ts'
import { parseStorageBackend } from '../../core/checks/cluster/failover-readings.ts'
import { matchNodesToHosts } from '../../core/cluster/host-matching.ts'
import type { GuestConfig } from '../../core/cluster/types.ts'
import type { DependencySources } from '../../core/dependencies/detect.ts'
import { asBoolean, asText, maybeText, type Row } from '../../core/lenient-parse.ts'
import { queryClusters } from './cluster-discovery.ts'
import { discoverGuest } from './guest-discovery.ts'

export type BootGatePlan = {
  /** The network storages that hold disks of guests which start at boot. */
  readonly storages: readonly string[]
  /** The hosts that must not wait, each with the reason. */
  readonly exceptions: ReadonlyMap<string, string>
}

type BootGuest = GuestConfig & { readonly row: Row }

type SurveyedNode = {
  /** The guests that the boot gate would delay. */
  readonly guests: readonly BootGuest[]
  /** The servers of the cluster's network storages, by storage. */
  readonly servers: ReadonlyMap<string, string>
}

/**
 * Finds out which storages the nodes should wait for at boot. The gate holds back every guest of a node, so a node is
 * left out unless the wait helps it, and is known to delay nothing that the storage or the watchdog needs.
 */
export async function planBootGate(configuration: Configuration, sources: DependencySources): Promise<BootGatePlan> {
  const surveys = await Promise.all(configuration.proxmox.map((cluster) => surveyNodes(configuration, cluster)))
  const nodes = new Map(surveys.flat())
  const usedStorages = [...nodes.values()].flatMap(({ guests, servers }) =>
    guests.flatMap(({ storages = [] }) => storages.filter((name) => servers.has(name))),
  )
  const storages = [...new Set(usedStorages)].sort()
  const exceptions = new Map<string, string>()
  for (const host of configuration.nodes?.hosts ?? []) {
    const node = nodes.get(host)
    const reason = node === undefined ? 'its guests could not be read' : findReasonNotToWait(node, storages, sources)
    if (reason !== undefined) exceptions.set(host, reason)
  }
  return { storages, exceptions }
}

/** Returns the nodes whose guests could all be read, each with the name of its host. */
async function surveyNodes({ hosts }: Configuration, cluster: ProxmoxConfiguration): Promise<[string, SurveyedNode][]> {
  const query = async (path: string) => (await queryClusters({ proxmox: [cluster] }, path))[0]?.rows
  const [members, storages, resources] = await Promise.all(
    ['/cluster/status', '/storage', '/cluster/resources'].map(query),
  )
  if (members === undefined || storages === undefined || resources === undefined) return []
  const servers = new Map<string, string>()
  for (const row of storages) {
    const { server } = parseStorageBackend(row)
    if (server !== undefined && !asBoolean(row.disable)) servers.set(asText(row.storage), server)
  }
  const onlineNodes = members
    .filter(({ type, online }) => type === 'node' && asBoolean(online))
    .map(({ name, ip }) => ({ name: asText(name), ip: maybeText(ip) }))
  const clusterHosts = hosts.filter((host) => host.cluster === cluster.cluster)
  const nodes: [string, SurveyedNode][] = []
  for (const [node, host] of matchNodesToHosts(onlineNodes, clusterHosts)) {
    const guests = await readBootGuests(
      cluster,
      resources.filter((row) => row.node === node),
    )
    if (guests !== undefined) nodes.push([host, { guests, servers }])
  }
  return nodes
}

async function readBootGuests(cluster: ProxmoxConfiguration, resources: readonly Row[]) {
  const guests: BootGuest[] = []
  for (const row of resources) {
    // HA starts its guests without waiting for the gate.
    const isManagedByHa = row.hastate !== undefined && row.hastate !== 'ignored'
    if (row.vmid === undefined || asBoolean(row.template) || isManagedByHa) continue
    const config = await discoverGuest(cluster, row)
    if (config === undefined) return undefined
    if (config.onboot) guests.push({ ...config, row })
  }
  return guests
}

function findReasonNotToWait(
  { guests, servers }: SurveyedNode,
  storages: readonly string[],
  sources: DependencySources,
): string | undefined {
  if (storages.length === 0) return 'no guest that it starts at boot has a disk on an NFS, SMB or iSCSI storage'
  for (const storage of storages) {
    const server = servers.get(storage)
    const delayedGuests = guests.filter((guest) => !guest.storages?.some((name) => servers.get(name) === server))
    if (server === undefined || delayedGuests.length === guests.length)
      return `no guest that it starts at boot needs ${storage}`
    for (const guest of delayedGuests) {
      const role = describeEssentialRole(guest, server, sources)
      if (role !== undefined) return `that would delay ${guest.row.name} (${guest.row.vmid}), which ${role}`
    }
  }
  return undefined
}

function describeEssentialRole(
  { row, addresses, macs = [] }: BootGuest,
  server: string,
  { services, runsIn }: DependencySources,
): string | undefined {
  if (runsIn?.split('/').at(-1) === String(row.vmid)) return 'runs the watchdog'
  if (addresses.includes(server)) return 'serves the storage'
  const providesService = services.some(
    (service) =>
      service.addresses.some((address) => addresses.includes(address)) ||
      service.macs?.some((mac) => macs.includes(mac)),
  )
  if (providesService || parseTags(row.tags).some((tag) => /^provides-/i.test(tag))) return 'the site depends on'
  if (addresses.length === 0) return 'has no known address and may be the NAS or the router'
  return isIP(server) === 0 ? `may be needed to resolve or serve ${server}` : undefined
}
