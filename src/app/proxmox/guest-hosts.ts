import { buildClusterModel } from '../../core/cluster/model.ts'
import { findEventHost } from '../../core/state/node-hosts.ts'
import type { Daemon } from '../../ports/daemon.ts'

/** Many guests can have an event at once, so each poll of a cluster is indexed only once. */
const nodesByViews = new WeakMap<object, ReadonlyMap<string, string>>()

/** Returns the host that a guest such as `main/qemu/100` was on at the last poll. */
export function findGuestHost(daemon: Pick<Daemon, 'clusters' | 'state' | 'now'>, guest: string): string | undefined {
  const watch = daemon.clusters?.().find(({ cluster }) => guest.startsWith(`${cluster}/`))
  if (watch === undefined) return undefined
  const views = watch.views()
  const nodes = nodesByViews.getOrInsertComputed(views, () => {
    const { cluster, guests } = buildClusterModel(views, daemon.now(), watch.pollMs)
    return new Map(guests.map(({ id, node }) => [`${cluster}/${id}`, node]))
  })
  const node = nodes.get(guest)
  return node && findEventHost(daemon.state(), watch.cluster, node)
}
