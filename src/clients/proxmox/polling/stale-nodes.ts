import { mayStillBeRunning } from '../../../core/checks/frame/reading.ts'
import type {
  ClusterViews,
  GuestResource,
  NodeStatusReading,
  Resources,
  TimedReading,
} from '../../../core/cluster/types.ts'
import { addMs, elapsedMs, type Instant, isReached, MINUTE_MS } from '../../../core/time.ts'
import type { CheckSource } from '../../../ports/check-source.ts'
import type { Clock } from '../../../ports/clock.ts'
import { readNodeStatus } from '../reading/node.ts'
import { readNodeGuests } from '../reading/resources.ts'

/** pvestatd reports every ten seconds, so the uptime in a node's row changes within this time. */
const REPORT_INTERVAL_MS = 12_000
/** A storage that blocks pvestatd can also block a list of guests, which then occupies one of pvedaemon's three workers. */
const HUNG_REQUEST_PAUSE_MS = 15 * MINUTE_MS
const MAX_REPORT_AGE_POLLS = 3

type NodeReport = {
  readonly at: Instant
  readonly status: NodeStatusReading
  readonly guests: ReadonlyMap<string, GuestResource>
}

/** A node's row in the cluster's list, for as long as its uptime stays the same. */
type ListedNode = { readonly uptimeS: number; askAt: Instant; isAsking?: boolean; report?: NodeReport }

type StaleNodesDeps = {
  readonly clock: Pick<Clock, 'now'>
  readonly source: Pick<CheckSource, 'get'>
  readonly pollMs: number
  readonly signal: AbortSignal
  readonly onChange: () => void
}

/**
 * Asks a node for its guests while its pvestatd does not report. `/cluster/resources` then repeats the node's old rows for
 * five minutes and says `unknown` afterwards, while everything under `/nodes` stays true.
 */
export class StaleNodes {
  readonly #deps: StaleNodesDeps
  #nodes = new Map<string, ListedNode>()
  #listedAt: Instant | undefined

  constructor(deps: StaleNodesDeps) {
    this.#deps = deps
  }

  /** Takes a list from a node with quorum, and begins to ask those of the online nodes whose rows have not changed. */
  follow({ at, value }: TimedReading<Resources>, isOnline: (node: string) => boolean): void {
    if (this.#listedAt !== undefined && isReached(at, this.#listedAt)) return
    this.#listedAt = at
    const before = this.#nodes
    this.#nodes = new Map()
    for (const { node, uptimeS } of value.nodes.filter((row) => isOnline(row.node))) {
      const known = before.get(node)
      const isUnchanged = known !== undefined && (uptimeS === known.uptimeS || uptimeS === 0)
      const listed = isUnchanged ? known : { uptimeS, askAt: addMs(at, REPORT_INTERVAL_MS) }
      this.#nodes.set(node, listed)
      if (isReached(listed.askAt, at) && !listed.isAsking) void this.#ask(node, listed)
    }
  }

  /** Replaces the stale rows in every view with what their nodes have answered. */
  correct(all: ClusterViews): ClusterViews {
    if (![...this.#nodes.values()].some(({ report }) => report !== undefined)) return all
    const views = Object.entries(all.views).map(([node, view]) => {
      const resources = view.resources && { ...view.resources, value: this.#correctList(view.resources) }
      return [node, { ...view, resources }]
    })
    return { ...all, views: Object.fromEntries(views) }
  }

  #correctList({ at, value }: TimedReading<Resources>): Resources {
    const findReport = (node: string) => {
      const { report } = this.#nodes.get(node) ?? {}
      return report && elapsedMs(report.at, at) < MAX_REPORT_AGE_POLLS * this.#deps.pollMs ? report : undefined
    }
    const guests = value.guests.map((row) => {
      const own = findReport(row.node)?.guests.get(row.id)
      if (own === undefined) return row
      // These fields do not come from pvestatd, and are current in the list.
      const { tags, lock, pool, haState } = row
      return { ...row, ...own, tags, lock, pool, haState, hostMemoryBytes: own.hostMemoryBytes ?? row.hostMemoryBytes }
    })
    const nodes = value.nodes.map((row) => {
      const report = findReport(row.node)
      if (report === undefined) return row
      const { uptimeS, memoryBytes, memoryMaxBytes } = report.status
      return { ...row, memoryBytes, memoryMaxBytes, uptimeS: Math.round(uptimeS + elapsedMs(report.at, at) / 1000) }
    })
    return { ...value, guests, nodes }
  }

  async #ask(node: string, listed: ListedNode): Promise<void> {
    listed.isAsking = true
    const report = await this.#readReport(node, listed)
    listed.isAsking = false
    if (report === undefined) return
    listed.report = report
    this.#deps.onChange()
  }

  async #readReport(node: string, listed: ListedNode): Promise<NodeReport | undefined> {
    const { clock, source, signal } = this.#deps
    const get = (path: string, params = {}) =>
      source.get({ path: `/nodes/{node}/${path}`, params: { node, ...params } }, { section: 'resources', node, signal })
    const response = await get('status')
    const status = response.ok ? readNodeStatus(response.value) : undefined
    if (status === undefined) return undefined
    const at = clock.now()
    const guests = new Map<string, GuestResource>()
    for (const type of ['qemu', 'lxc'] as const) {
      // Only the full list tells a paused VM from a running one.
      const list = await get(type, type === 'qemu' ? { full: 1 } : {})
      if (!list.ok && mayStillBeRunning(list.code)) listed.askAt = addMs(clock.now(), HUNG_REQUEST_PAUSE_MS)
      if (!list.ok) return undefined
      for (const guest of readNodeGuests(list.value, node, type)) guests.set(guest.id, guest)
    }
    return { at, status, guests }
  }
}
