import type { Configuration } from '../../config/configuration.ts'
import type { CardReset } from '../../core/risks/cluster.ts'

/** Reports whether install.sh has set up a host's node package, and there is no SSH access with which to manage it. */
export function isOutOfReach({ nodes, hosts, proxmox }: Configuration, host: string): boolean {
  if (!nodes?.actInDryRun?.includes(host)) return false
  const cluster = hosts.find(({ name }) => name === host)?.cluster
  return !proxmox.some((entry) => entry.cluster === cluster && entry.ssh !== undefined)
}

export function listCardResets(configuration: Configuration): CardReset[] {
  const { nodes, hosts } = configuration
  if (!nodes?.networkCards.reset) return []
  const listed = new Set(nodes.hosts)
  return hosts
    .filter(({ name }) => listed.has(name))
    .map(({ name, cluster }) => ({ host: name, cluster, isUnchecked: isOutOfReach(configuration, name) }))
}
