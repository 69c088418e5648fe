import type { ClusterViews, GuestResource, Resources, Task, TimedReading } from '../../../core/cluster/types.ts'
import { elapsedMs, type Instant, isReached, MINUTE_MS } from '../../../core/time.ts'

const REMOVED_AFTER_MS = 2 * MINUTE_MS

type MissingGuest = { readonly row: GuestResource; readonly since: Instant }

/** What the watchdog remembers of a guest across its restart. */
export type KnownGuest = { readonly id: string; readonly node: string; readonly name?: string }

/**
 * Keeps a guest that has left the list without being destroyed, as it does while its permissions are being changed. For two
 * minutes its status is `unknown`, so that its alerts do not end and its records are not removed.
 */
export class MissingGuests {
  #listed: TimedReading<Resources> | undefined
  #missing: readonly MissingGuest[] = []
  readonly #known: readonly KnownGuest[]

  /** The first list is compared with the `known` guests. */
  constructor(known: readonly KnownGuest[] = []) {
    this.#known = known
  }

  /** Takes a list from a node with quorum, and that node's tasks. */
  follow(resources: TimedReading<Resources>, tasks: readonly Task[] = []): void {
    const { at, value } = resources
    if (this.#listed !== undefined && isReached(at, this.#listed.at)) return
    const vmids = new Set(value.guests.map(({ vmid }) => vmid))
    const earlier = this.#listed?.value.guests ?? this.#known.map(toRow)
    const gone = earlier.flatMap((row) => (vmids.has(row.vmid) ? [] : { row, since: at }))
    const wasDestroyed = ({ vmid }: GuestResource) =>
      tasks.some(({ type, id }) => type.endsWith('destroy') && id === `${vmid}`)
    this.#listed = resources
    this.#missing = [...this.#missing, ...gone].filter(
      ({ row, since }) => !vmids.has(row.vmid) && elapsedMs(since, at) < REMOVED_AFTER_MS && !wasDestroyed(row),
    )
  }

  /** Adds the missing guests to every view. */
  complete(all: ClusterViews): ClusterViews {
    if (this.#missing.length === 0) return all
    const views = Object.entries(all.views).map(([node, view]) => {
      const resources = view.resources && { ...view.resources, value: this.#completeList(view.resources.value) }
      return [node, { ...view, resources }]
    })
    return { ...all, views: Object.fromEntries(views) }
  }

  #completeList(list: Resources): Resources {
    const missing = this.#missing.filter(({ row }) => !list.guests.some(({ vmid }) => vmid === row.vmid))
    return { ...list, guests: [...list.guests, ...missing.map(({ row }) => ({ ...row, status: 'unknown' }))] }
  }
}

function toRow({ id, node, name = id }: KnownGuest): GuestResource {
  const [type, vmid] = id.split('/')
  return {
    id,
    vmid: Number(vmid),
    type: type === 'lxc' ? 'lxc' : 'qemu',
    name,
    node,
    status: 'unknown',
    template: false,
    tags: [],
    uptimeS: 0,
    cpuRatio: 0,
    cpus: 0,
    memoryBytes: 0,
    memoryMaxBytes: 0,
    diskBytes: 0,
    diskMaxBytes: 0,
    netInBytes: 0,
    netOutBytes: 0,
    diskReadBytes: 0,
  }
}
