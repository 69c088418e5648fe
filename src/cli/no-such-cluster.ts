import type { Cluster } from '../api/cluster.ts'
import { findName } from '../core/find-name.ts'
import type { CliFailure } from './client.ts'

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
    const sentence = 'No Proxmox cluster is configured: the section `proxmox` of the configuration says how to ask one.'
    return { ok: false, exit: 'no', sentence }
  }
  const sentence =
    name === undefined
      ? `Several Proxmox clusters are configured: say which with --cluster. There are ${there}.`
      : `No Proxmox cluster called ${name} is configured. There ${all.length === 1 ? 'is' : 'are'} ${there}.`
  return { ok: false, exit: 'usage', sentence }
}
