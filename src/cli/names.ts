import type { Cluster } from '../api/cluster.ts'
import { findName } from '../core/find-name.ts'
import type { Client, CliFailure } from './client.ts'

type NameKind = 'host' | 'device' | 'cluster' | 'node' | 'ups' | 'channel'

/** The functions that fetch the known names of hosts, devices, clusters and so on from the watchdog. */
const NAME_FETCHERS: Readonly<Record<NameKind, (client: Client) => Promise<readonly string[]>>> = {
  host: async (client) => {
    const reply = await client.call('status')
    return reply.ok ? reply.value.hosts.map(({ name }) => name) : []
  },
  device: async (client) => {
    const reply = await client.call('outlets')
    return reply.ok ? reply.value.devices.map(({ name }) => name) : []
  },
  cluster: async (client) => {
    const reply = await client.call('clusters')
    return reply.ok ? reply.value.clusters.flatMap(({ name, ownName }) => [name, ownName ?? name]) : []
  },
  /** A node can be specified as NODE, as CLUSTER/NODE or by its host name. */
  node: async (client) => {
    const reply = await client.call('clusters')
    const nodes = reply.ok
      ? reply.value.clusters.flatMap((cluster) =>
          cluster.nodes.flatMap(({ name }) => [name, `${cluster.name}/${name}`]),
        )
      : []
    return [...nodes, ...(await NAME_FETCHERS.host(client))]
  },
  ups: async (client) => {
    const reply = await client.call('ups')
    return reply.ok ? reply.value.units.map(({ name }) => name) : []
  },
  channel: async (client) => {
    const reply = await client.call('alerting')
    return reply.ok ? reply.value.channels.map(({ name }) => name) : []
  },
}

/**
 * Looks up a name case-insensitively and returns it as it is spelled in the configuration. An unknown name is returned
 * unchanged, so that the calling command can report the error.
 */
export async function canonicalName<Name extends string | undefined>(
  client: Client,
  kind: NameKind,
  requestedName: Name,
): Promise<Name> {
  if (requestedName === undefined) return requestedName
  return (findName(await NAME_FETCHERS[kind](client), requestedName) ?? requestedName) as Name
}

/**
 * Returns the clusters with the given name, or all clusters if no name is given. Both the configured name and the name
 * in Proxmox are compared, ignoring case.
 */
export function filterClustersByName(clusters: readonly Cluster[], requestedName: string | undefined): Cluster[] {
  if (requestedName === undefined) return [...clusters]
  const name = findName(
    clusters.flatMap((cluster) => [cluster.name, cluster.ownName ?? cluster.name]),
    requestedName,
  )
  return clusters.filter((cluster) => cluster.name === name || (name !== undefined && cluster.ownName === name))
}

/** Returns the error for an unknown or ambiguous cluster. `clusters` must list all configured clusters. */
export function unknownClusterFailure(clusters: readonly Cluster[], name: string | undefined): CliFailure {
  const clusterNames = clusters.map((cluster) => cluster.name).join(', ')
  if (clusters.length === 0) {
    const sentence = 'No Proxmox cluster is configured: add one under `proxmox` in the configuration file.'
    return { ok: false, exit: 'no', sentence }
  }
  const sentence =
    name === undefined
      ? `Several Proxmox clusters are configured: choose one with --cluster. Available clusters: ${clusterNames}.`
      : `No Proxmox cluster called ${name} is configured. Available ${clusters.length === 1 ? 'cluster' : 'clusters'}: ${clusterNames}.`
  return { ok: false, exit: 'usage', sentence }
}
