import { readingOfNode, type TrustedReading } from '../../core/cluster/believed.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { combinedQdevice } from '../../core/cluster/qdevice.ts'
import type {
  ApiVersion,
  Backups,
  ClusterStatus,
  ClusterViews,
  GuestConfig,
  NodeView,
  Replication,
  Resources,
} from '../../core/cluster/types.ts'
import type { Failure, Result } from '../../core/result.ts'
import type { QDevice } from '../../core/state/features/update-observation.ts'
import type { At } from '../../core/time.ts'
import type { WatchedClusterModel } from '../views/cluster-models.ts'

export type ScrapeDataResult = Result<{ scope: ScrapeData }, Failure<{ status: 400 | 404 }>>

/**
 * Resolves the target of a scrape. It is a cluster (by its configured or its own name) or a node (by name, address or
 * API endpoint). A missing target selects the only cluster, and so does `localhost`, the default of
 * prometheus-pve-exporter.
 */
export function resolveScrapeTarget(
  seen: readonly WatchedClusterModel[],
  target: string | undefined,
): ScrapeDataResult {
  if (seen.length === 0) return { ok: false, status: 404, sentence: 'No Proxmox cluster is configured.' }
  if (target === undefined || target === '' || target === 'localhost') return onlyClusterScrapeData(seen)
  for (const { watch, model } of seen) {
    if (model.cluster === target || model.ownName === target) {
      return { ok: true, scope: clusterScrapeData(snapshotOf({ watch, model })) }
    }
  }
  const bare = hostnameOf(target)
  for (const { watch, model } of seen) {
    const views = watch.views()
    const asked = Object.values(views.views).find(({ endpoint }) => hostnameOf(endpoint) === bare)
    const node = asked ?? model.nodes.find(({ name, ip }) => name === bare || ip === bare)
    if (node === undefined) continue
    const name = 'node' in node ? node.node : node.name
    return { ok: true, scope: nodeScrapeData(snapshotOf({ watch, model }), views.views[name]) }
  }
  return { ok: false, status: 404, sentence: `There is no cluster or node called ${target}. ${listKnownTargets(seen)}` }
}

function onlyClusterScrapeData(seen: readonly WatchedClusterModel[]): ScrapeDataResult {
  const [first, second] = seen
  if (first === undefined || second !== undefined) {
    return {
      ok: false,
      status: 400,
      sentence: `Several clusters are configured. Specify one with ?target=. ${listKnownTargets(seen)}`,
    }
  }
  return { ok: true, scope: clusterScrapeData(snapshotOf(first)) }
}

function snapshotOf({ watch, model }: WatchedClusterModel): ClusterSnapshot {
  return { views: watch.views(), model, pollMs: watch.pollMs }
}

function listKnownTargets(seen: readonly WatchedClusterModel[]): string {
  const names = seen.flatMap(({ model }) => [model.cluster, ...model.nodes.map(({ name }) => name)])
  return `Known targets: ${names.join(', ')}.`
}

/** Extracts the host from an address such as `https://10.0.0.1:8006`, `10.0.0.1:8006` or `[fd00::1]:8006`. */
function hostnameOf(text: string): string {
  const host = text.replace(/^https?:\/\//, '').replace(/\/.*$/, '')
  const bracketed = /^\[([^\]]*)\]/.exec(host)?.[1]
  return bracketed ?? (host.split(':').length === 2 ? host.replace(/:\d+$/, '') : host)
}

/** The recently polled data for one scrape. A field is missing if it could not be read. */
export type ScrapeData = {
  readonly status?: ClusterStatus
  readonly resources?: Resources
  readonly version?: ApiVersion
  readonly backups?: Backups
  readonly qdevice?: QDevice
  /** The data that each requested node reports only for itself. */
  readonly nodes: readonly NodeLocalData[]
  /** The per-node poll results from which this data was built. */
  readonly views: readonly NodeView[]
  readonly now: At
}
export type NodeLocalData = {
  readonly node: string
  readonly guests?: Readonly<Record<string, GuestConfig>>
  readonly replication?: readonly Replication[]
}

type ClusterSnapshot = {
  readonly views: ClusterViews
  readonly model: ClusterModel
  readonly pollMs?: number | undefined
}

/** Returns the scrape data for a whole cluster: the cluster-wide data, plus the local data of every node. */
function clusterScrapeData(snapshot: ClusterSnapshot): ScrapeData {
  const views = Object.values(snapshot.views.views)
  return {
    ...clusterWideData(snapshot, views),
    nodes: views.map((view) => nodeLocalData(snapshot, view)),
    views,
    now: snapshot.model.at,
  }
}

/**
 * Returns the scrape data for one node. Data that it did not report is taken from the other nodes, so that scraping a
 * dead node reports it as down.
 */
function nodeScrapeData(snapshot: ClusterSnapshot, view: NodeView | undefined): ScrapeData {
  const all = Object.values(snapshot.views.views)
  const others = clusterWideData(snapshot, all)
  if (view === undefined) return { ...others, nodes: [], views: [], now: snapshot.model.at }
  const own = clusterWideData(snapshot, [view])
  return { ...others, ...own, nodes: [nodeLocalData(snapshot, view)], views: [view], now: snapshot.model.at }
}

function clusterWideData(snapshot: ClusterSnapshot, views: readonly NodeView[]): Partial<ScrapeData> {
  const quorate = views.filter(({ node }) => snapshot.model.agreement.views[node]?.standing === 'fresh')
  // Even a node without quorum reliably reports that it has no quorum, as well as the state of its own guests.
  const status = newestSection(snapshot, quorate, 'status') ?? newestSection(snapshot, views, 'status')
  const resources = newestSection(snapshot, quorate, 'resources') ?? nodeLocalResources(snapshot, views)
  const version = newestSection(snapshot, views, 'version')
  const backups = newestSection(snapshot, quorate, 'backups')
  const qdevice = qdeviceOf(snapshot, quorate)
  return {
    ...(status === undefined ? {} : { status }),
    ...(resources === undefined ? {} : { resources }),
    ...(version === undefined ? {} : { version }),
    ...(backups === undefined ? {} : { backups }),
    ...(qdevice === undefined ? {} : { qdevice }),
  }
}

type ViewSectionName = 'status' | 'resources' | 'version' | 'backups' | 'qdevice' | 'guests' | 'replication'

function freshSection<F extends ViewSectionName>({ views, model, pollMs }: ClusterSnapshot, view: NodeView, field: F) {
  const asked = { views, agreement: model.agreement, now: model.at }
  const read = readingOfNode(pollMs === undefined ? asked : { ...asked, pollMs }, view, field)
  return read?.fresh === true ? (read as TrustedReading<NonNullable<NodeView[F]>['value']>) : undefined
}

function newestSection<F extends ViewSectionName>(snapshot: ClusterSnapshot, views: readonly NodeView[], field: F) {
  let best: TrustedReading<NonNullable<NodeView[F]>['value']> | undefined
  for (const view of views) {
    const read = freshSection(snapshot, view, field)
    if (read !== undefined && (best === undefined || read.ageMs < best.ageMs)) best = read
  }
  return best?.value
}

/**
 * Returns the QDevice status that the given nodes report. If they report no QDevice although the cluster is known to
 * have one, the cluster-wide status is taken into account too.
 */
function qdeviceOf(snapshot: ClusterSnapshot, views: readonly NodeView[]): QDevice | undefined {
  const read = views.flatMap((view) => freshSection(snapshot, view, 'qdevice') ?? [])
  const { qdevice } = snapshot.model
  const own = combinedQdevice(read)?.value
  return own?.state === 'none' && qdevice?.fresh === true ? combinedQdevice([...read, qdevice])?.value : own
}

/**
 * Returns only each node's own resources. A node without quorum reports other nodes' guests as `running` long after
 * they stopped.
 */
function nodeLocalResources(snapshot: ClusterSnapshot, views: readonly NodeView[]): Resources | undefined {
  const read = views.flatMap((view) => {
    const rows = freshSection(snapshot, view, 'resources')?.value
    if (rows === undefined) return []
    const own = <T extends { readonly node: string }>(all: readonly T[]) => all.filter(({ node }) => node === view.node)
    return [{ guests: own(rows.guests), nodes: own(rows.nodes), storages: own(rows.storages) }]
  })
  if (read.length === 0) return undefined
  return {
    guests: read.flatMap(({ guests }) => guests),
    nodes: read.flatMap(({ nodes }) => nodes),
    storages: read.flatMap(({ storages }) => storages),
  }
}

function nodeLocalData(snapshot: ClusterSnapshot, view: NodeView): NodeLocalData {
  const guests = freshSection(snapshot, view, 'guests')?.value
  const replication = freshSection(snapshot, view, 'replication')?.value
  return {
    node: view.node,
    guests,
    replication,
  }
}
