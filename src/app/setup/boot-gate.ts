import { isIP } from 'node:net'
import { parseTags } from '../../clients/proxmox/reading/resources.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { ProxmoxConfiguration } from '../../config/proxmox.ts'
import { parseStorageBackend } from '../../core/checks/cluster/failover-readings.ts'
import { matchNodesToHosts } from '../../core/cluster/host-matching.ts'
import { listMountSources, parseStorageFolders } from '../../core/cluster/storage-folders.ts'
import type { GuestConfig } from '../../core/cluster/types.ts'
import type { DependencySources } from '../../core/dependencies/detect.ts'
import { asBoolean, asText, maybeText, type Row } from '../../core/lenient-parse.ts'
import { queryClusters } from './cluster-discovery.ts'
import { discoverGuest } from './guest-discovery.ts'

export type BootGatePlan = {
  /** The storages that can be late, and that hold disks or bind mounts of guests which start at boot. */
  readonly storages: readonly string[]
  /** The hosts that must not wait, each with the reason. */
  readonly exceptions: ReadonlyMap<string, string>
}

type BootGuest = GuestConfig & { readonly row: Row }

/** A guest with the storages that can be late: those of its disks, and those that may be behind its bind mounts. */
type GatedGuest = BootGuest & { readonly disks: readonly string[]; readonly mounts: readonly string[] }

type SurveyedNode = {
  /** The guests that the boot gate would delay. */
  readonly guests: readonly GatedGuest[]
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
  const planFor = (storages: readonly string[]): BootGatePlan => {
    const exceptions = new Map<string, string>()
    for (const host of configuration.nodes?.hosts ?? []) {
      const node = nodes.get(host)
      const reason = node === undefined ? 'its guests could not be read' : findReasonNotToWait(node, storages, sources)
      if (reason !== undefined) exceptions.set(host, reason)
    }
    return { storages: [...new Set(storages)].sort(), exceptions }
  }
  const listUsed = (kind: 'disks' | 'mounts') => {
    const names = [...nodes.values()].flatMap(({ guests }) => guests.flatMap((guest) => guest[kind]))
    return [...new Set(names)].sort()
  }
  // All nodes wait for the same storages, so a bind mount is added only if that costs no node its wait for the others.
  let plan = planFor(listUsed('disks'))
  const countExceptions = (storage: string) => planFor([storage]).exceptions.size
  for (const storage of listUsed('mounts').sort((a, b) => countExceptions(a) - countExceptions(b))) {
    const wider = planFor([...plan.storages, storage])
    if ([...wider.exceptions.keys()].every((host) => plan.exceptions.has(host))) plan = wider
  }
  return plan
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
  const folders = parseStorageFolders(storages.filter(({ disable }) => !asBoolean(disable)))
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
    const isActive = (name: string) =>
      resources.some((row) => row.node === node && row.storage === name && row.status === 'available')
    const toGated = (guest: BootGuest): GatedGuest => ({
      ...guest,
      disks: guest.storages?.filter((name) => servers.has(name)) ?? [],
      mounts: listMountSources(guest.hostPaths ?? [], node, folders, isActive)
        .filter(({ isMount }) => isMount)
        .map(({ storage }) => storage),
    })
    if (guests !== undefined) nodes.push([host, { guests: guests.map(toGated), servers }])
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
  if (storages.length === 0)
    return 'no guest that it starts at boot has a disk or a bind mount on a storage that can be late'
  for (const storage of storages) {
    // The server behind a mounted directory is not known.
    const getServer = (name: string) => servers.get(name) ?? name
    const server = getServer(storage)
    const isOnServer = (name: string) => getServer(name) === server
    if (!guests.some(({ disks, mounts }) => [...disks, ...mounts].some(isOnServer)))
      return `no guest that it starts at boot needs ${storage}`
    // A guest can start without its bind mount, and may even be what serves it.
    for (const guest of guests.filter(({ disks }) => !disks.some(isOnServer))) {
      const role =
        describeEssentialRole(guest, server, sources) ??
        (guest.mounts.some(isOnServer) ? undefined : describePossibleRole(guest, server))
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
  const isTagged = parseTags(row.tags).some((tag) => /^provides-/i.test(tag))
  return providesService || isTagged ? 'the site depends on' : undefined
}

function describePossibleRole({ addresses }: BootGuest, server: string): string | undefined {
  if (addresses.length === 0) return 'has no known address and may be the NAS or the router'
  return isIP(server) === 0 ? `may be needed to resolve or serve ${server}` : undefined
}
