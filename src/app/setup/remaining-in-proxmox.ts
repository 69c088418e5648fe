import { readJournal } from '../../clients/proxmox/reading/journal.ts'
import type { Configuration } from '../../config/configuration.ts'
import { showsPackagePurge } from '../../core/cluster/node-reports.ts'
import { ManagedNode } from '../node-package/managed-node.ts'
import { type ApiCaller, createApiCaller } from './cluster-discovery.ts'
import { type AccessRemoval, planAccessRemoval, readAccessState } from './proxmox-access.ts'

// This file finds out what the watchdog would leave on a cluster if it were removed. It changes nothing.

/** A purge that lies further back in the journal is not noticed. */
const JOURNAL_ENTRIES = 5_000

type Cluster = Configuration['proxmox'][number]

/** Asks all endpoints at once, because the package's removal waits for this command. */
async function readFromAnyNode<Value>(
  { endpoints, tls, auth }: Cluster,
  read: (call: ApiCaller) => Promise<Value | undefined>,
): Promise<Value | undefined> {
  const replies = endpoints.map(async (endpoint) => {
    const value = await read(createApiCaller({ url: endpoint.url, tls: endpoint.tls ?? tls }, auth))
    return value ?? Promise.reject()
  })
  return Promise.any(replies).catch(() => undefined)
}

/** Returns undefined if the users and permissions cannot be read. */
export function readAccessRemoval(cluster: Cluster): Promise<AccessRemoval | undefined> {
  const { auth } = cluster
  return readFromAnyNode(cluster, async (call) => {
    const result = await readAccessState(call)
    return result.ok ? planAccessRemoval(result.state, auth.kind === 'token' ? auth.id : auth.username) : undefined
  })
}

/** Lists the configured hosts of the node package, except for those from which it is known to be gone. */
export async function listHostsWithNodePackage(configuration: Configuration): Promise<string[]> {
  const hosts = configuration.nodes?.hosts ?? []
  const areGone = await Promise.all(hosts.map((host) => isNodePackageGone(configuration, host)))
  return hosts.filter((_, index) => !areGone[index])
}

async function isNodePackageGone(configuration: Configuration, name: string): Promise<boolean> {
  const removal = await new ManagedNode(configuration, name).plan('remove')
  if (removal.ok) return removal.diff.length === 0
  const host = configuration.hosts.find((candidate) => candidate.name === name)
  const cluster = configuration.proxmox.find((candidate) => candidate.cluster === host?.cluster)
  if (cluster === undefined) return false
  const params = { node: host?.node ?? name, lastentries: JOURNAL_ENTRIES }
  const lines = await readFromAnyNode(cluster, async (call) => {
    const journal = await call({ method: 'GET', path: '/nodes/{node}/journal', params })
    return journal.ok ? readJournal(JSON.stringify({ data: journal.data }), 0)?.lines : undefined
  })
  return showsPackagePurge(lines ?? [])
}
