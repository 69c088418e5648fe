import { findEventHost } from '../../core/state/node-hosts.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { currentClusters } from './cluster-models.ts'

/** Lists the guests that are on a host now, as their events name them: `main/qemu/100`. */
export function listHostGuests(daemon: Daemon, host: string | undefined): string[] {
  if (host === undefined) return []
  const state = daemon.state()
  return currentClusters(daemon).flatMap(({ model: { cluster, nodes, guests } }) => {
    const own = nodes.find(({ name }) => findEventHost(state, cluster, name) === host)
    return guests.flatMap(({ id, node }) => (node === own?.name ? `${cluster}/${id}` : []))
  })
}
