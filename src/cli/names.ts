import type { Cluster } from '../api/cluster.ts'
import { findName } from '../core/find-name.ts'
import type { Client, CliFailure } from './client.ts'

type Kind = 'host' | 'device' | 'cluster' | 'node' | 'ups' | 'channel'

/** The names that the watchdog knows. */
const NAMES: Readonly<Record<Kind, (client: Client) => Promise<readonly string[]>>> = {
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
  /** A node alone, with its cluster, or as the host that it is. */
  node: async (client) => {
    const reply = await client.call('clusters')
    const nodes = reply.ok
      ? reply.value.clusters.flatMap((each) => each.nodes.flatMap(({ name }) => [name, `${each.name}/${name}`]))
      : []
    return [...nodes, ...(await NAMES.host(client))]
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
 * A name as the watchdog has it, in whatever case it was typed. One that is not known stays as it is: the answer to the
 * command says so.
 */
export async function spelled<Name extends string | undefined>(client: Client, kind: Kind, given: Name): Promise<Name> {
  if (given === undefined) return given
  return (findName(await NAMES[kind](client), given) ?? given) as Name
}

/** By our name for it or its own, in whatever case it was typed; all of them without a name. */
export function clustersCalled(all: readonly Cluster[], given: string | undefined): Cluster[] {
  if (given === undefined) return [...all]
  const name = findName(
    all.flatMap((each) => [each.name, each.ownName ?? each.name]),
    given,
  )
  return all.filter((each) => each.name === name || (name !== undefined && each.ownName === name))
}

/** `all` are those that there are. */
export function noSuchCluster(all: readonly Cluster[], name: string | undefined): CliFailure {
  const there = all.map((each) => each.name).join(', ')
  if (all.length === 0) {
    const sentence = 'No Proxmox cluster is configured: add one under `proxmox` in the configuration.'
    return { ok: false, exit: 'no', sentence }
  }
  const sentence =
    name === undefined
      ? `Several Proxmox clusters are configured: choose one with --cluster. There are ${there}.`
      : `No Proxmox cluster called ${name} is configured. There ${all.length === 1 ? 'is' : 'are'} ${there}.`
  return { ok: false, exit: 'usage', sentence }
}
