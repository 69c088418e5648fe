import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { mergeQdeviceReadings } from '../../core/cluster/qdevice.ts'
import { getNodeReading, type TrustedReading } from '../../core/cluster/trusted-readings.ts'
import type {
  ApiVersion,
  BackupSettings,
  ClusterStatus,
  ClusterViews,
  GuestConfig,
  NodeView,
  ReplicationStatus,
  Resources,
} from '../../core/cluster/types.ts'
import type { Failure, Result } from '../../core/result.ts'
import type { QDevice } from '../../core/state/features/update-observation.ts'
import type { Instant } from '../../core/time.ts'
import type { WatchedClusterModel } from '../views/cluster-models.ts'

export type ScrapeDataResult = Result<{ scope: ScrapeData }, Failure<{ status: 400 | 404 }>>

/**
 * Resolves a scrape target to a cluster or a node. A cluster matches by its configured name or its name in Proxmox. A
 * node matches by name, address or API endpoint.
 *
 * If exactly one cluster is configured, the target may also be empty or `localhost` (the default of
 * prometheus-pve-exporter). With several clusters, such a target is an error.
 */
export function resolveScrapeTarget(
  clusters: readonly WatchedClusterModel[],
  target: string | undefined,
): ScrapeDataResult {
  if (clusters.length === 0) return { ok: false, status: 404, sentence: 'No Proxmox cluster is configured.' }
  if (target === undefined || target === '' || target === 'localhost') return resolveDefaultTarget(clusters)
  for (const { watch, model } of clusters) {
    if (model.cluster === target || model.ownName === target) {
      return { ok: true, scope: buildClusterScrapeData(toClusterSnapshot({ watch, model })) }
    }
  }
  const hostname = parseHostname(target)
  for (const { watch, model } of clusters) {
    const views = watch.views()
    const endpointView = Object.values(views.views).find(({ endpoint }) => parseHostname(endpoint) === hostname)
    const node = endpointView ?? model.nodes.find(({ name, ip }) => name === hostname || ip === hostname)
    if (node === undefined) continue
    const name = 'node' in node ? node.node : node.name
    return { ok: true, scope: buildNodeScrapeData(toClusterSnapshot({ watch, model }), views.views[name]) }
  }
  return {
    ok: false,
    status: 404,
    sentence: `There is no cluster or node called ${target}. ${listKnownTargets(clusters)}`,
  }
}

function resolveDefaultTarget(clusters: readonly WatchedClusterModel[]): ScrapeDataResult {
  const [first, second] = clusters
  if (first === undefined || second !== undefined) {
    return {
      ok: false,
      status: 400,
      sentence: `Several clusters are configured. Specify one with ?target=. ${listKnownTargets(clusters)}`,
    }
  }
  return { ok: true, scope: buildClusterScrapeData(toClusterSnapshot(first)) }
}

function toClusterSnapshot({ watch, model }: WatchedClusterModel): ClusterSnapshot {
  return { views: watch.views(), model, pollMs: watch.pollMs }
}

function listKnownTargets(clusters: readonly WatchedClusterModel[]): string {
  const names = clusters.flatMap(({ model }) => [model.cluster, ...model.nodes.map(({ name }) => name)])
  return `Known targets: ${names.join(', ')}.`
}

/** Extracts the host from an address such as `https://10.0.0.1:8006`, `10.0.0.1:8006` or `[fd00::1]:8006`. */
function parseHostname(text: string): string {
  const host = text.replace(/^https?:\/\//, '').replace(/\/.*$/, '')
  const bracketed = /^\[([^\]]*)\]/.exec(host)?.[1]
  return bracketed ?? (host.split(':').length === 2 ? host.replace(/:\d+$/, '') : host)
}

/** The recently polled data for one scrape. A field is missing if it could not be read. */
export type ScrapeData = {
  readonly status?: ClusterStatus
  readonly resources?: Resources
  readonly version?: ApiVersion
  readonly backups?: BackupSettings
  readonly qdevice?: QDevice
  /** The node-local data (guest settings and replication jobs) of each requested node. */
  readonly nodes: readonly NodeLocalData[]
  /** The per-node poll results from which this data was built. */
  readonly views: readonly NodeView[]
  readonly now: Instant
}
export type NodeLocalData = {
  readonly node: string
  readonly guests?: Readonly<Record<string, GuestConfig>>
  readonly replication?: readonly ReplicationStatus[]
}

type ClusterSnapshot = {
  readonly views: ClusterViews
  readonly model: ClusterModel
  readonly pollMs?: number | undefined
}

/** Returns the scrape data for a whole cluster: the cluster-wide data, plus the local data of every node. */
function buildClusterScrapeData(snapshot: ClusterSnapshot): ScrapeData {
  const views = Object.values(snapshot.views.views)
  return {
    ...buildClusterWideData(snapshot, views),
    nodes: views.map((view) => buildNodeLocalData(snapshot, view)),
    views,
    now: snapshot.model.at,
  }
}

/**
 * Returns the scrape data for one node. If the node has no recent cluster-wide data, the data from other nodes is used.
 * A scrape of a dead node therefore still succeeds and shows the node as down.
 */
function buildNodeScrapeData(snapshot: ClusterSnapshot, view: NodeView | undefined): ScrapeData {
  const allViews = Object.values(snapshot.views.views)
  const fallbackData = buildClusterWideData(snapshot, allViews)
  if (view === undefined) return { ...fallbackData, nodes: [], views: [], now: snapshot.model.at }
  const nodeData = buildClusterWideData(snapshot, [view])
  return {
    ...fallbackData,
    ...nodeData,
    nodes: [buildNodeLocalData(snapshot, view)],
    views: [view],
    now: snapshot.model.at,
  }
}

function buildClusterWideData(snapshot: ClusterSnapshot, views: readonly NodeView[]): Partial<ScrapeData> {
  const quorateViews = views.filter(({ node }) => snapshot.model.viewComparison.views[node]?.viewQuality === 'fresh')
  // Prefer data from nodes with quorum, but fall back to the other nodes. A node without quorum still reliably reports
  // its loss of quorum and the state of its own guests.
  const status = findNewestSection(snapshot, quorateViews, 'status') ?? findNewestSection(snapshot, views, 'status')
  const resources = findNewestSection(snapshot, quorateViews, 'resources') ?? mergeNodeLocalResources(snapshot, views)
  const version = findNewestSection(snapshot, views, 'version')
  const backups = findNewestSection(snapshot, quorateViews, 'backups')
  const qdevice = resolveQdevice(snapshot, quorateViews)
  return {
    ...(status === undefined ? {} : { status }),
    ...(resources === undefined ? {} : { resources }),
    ...(version === undefined ? {} : { version }),
    ...(backups === undefined ? {} : { backups }),
    ...(qdevice === undefined ? {} : { qdevice }),
  }
}

type ViewSectionName = 'status' | 'resources' | 'version' | 'backups' | 'qdevice' | 'guests' | 'replication'

function getFreshSection<F extends ViewSectionName>(
  { views, model, pollMs }: ClusterSnapshot,
  view: NodeView,
  field: F,
) {
  const input = { views, viewComparison: model.viewComparison, now: model.at }
  const reading = getNodeReading(pollMs === undefined ? input : { ...input, pollMs }, view, field)
  return reading?.fresh === true ? (reading as TrustedReading<NonNullable<NodeView[F]>['value']>) : undefined
}

function findNewestSection<F extends ViewSectionName>(snapshot: ClusterSnapshot, views: readonly NodeView[], field: F) {
  let newest: TrustedReading<NonNullable<NodeView[F]>['value']> | undefined
  for (const view of views) {
    const reading = getFreshSection(snapshot, view, field)
    if (reading !== undefined && (newest === undefined || reading.ageMs < newest.ageMs)) newest = reading
  }
  return newest?.value
}

/**
 * Returns the QDevice status that the given nodes report. If a node's QDevice service has stopped, the node wrongly
 * reports `none` (no QDevice). So `none` is checked against the cluster-wide status, and becomes `failed` if other
 * nodes see a QDevice.
 */
function resolveQdevice(snapshot: ClusterSnapshot, views: readonly NodeView[]): QDevice | undefined {
  const readings = views.flatMap((view) => getFreshSection(snapshot, view, 'qdevice') ?? [])
  const { qdevice } = snapshot.model
  const combinedStatus = mergeQdeviceReadings(readings)?.value
  return combinedStatus?.state === 'none' && qdevice?.fresh === true
    ? mergeQdeviceReadings([...readings, qdevice])?.value
    : combinedStatus
}

/**
 * Merges the resources that each node reports about itself. Reports about other nodes are ignored, because a node
 * without quorum lists other nodes' guests as `running` long after they stopped.
 */
function mergeNodeLocalResources(snapshot: ClusterSnapshot, views: readonly NodeView[]): Resources | undefined {
  const resourcesPerNode = views.flatMap((view) => {
    const rows = getFreshSection(snapshot, view, 'resources')?.value
    if (rows === undefined) return []
    const filterByNode = <T extends { readonly node: string }>(items: readonly T[]) =>
      items.filter(({ node }) => node === view.node)
    return [
      { guests: filterByNode(rows.guests), nodes: filterByNode(rows.nodes), storages: filterByNode(rows.storages) },
    ]
  })
  if (resourcesPerNode.length === 0) return undefined
  return {
    guests: resourcesPerNode.flatMap(({ guests }) => guests),
    nodes: resourcesPerNode.flatMap(({ nodes }) => nodes),
    storages: resourcesPerNode.flatMap(({ storages }) => storages),
  }
}

function buildNodeLocalData(snapshot: ClusterSnapshot, view: NodeView): NodeLocalData {
  const guests = getFreshSection(snapshot, view, 'guests')?.value
  const replication = getFreshSection(snapshot, view, 'replication')?.value
  return {
    node: view.node,
    guests,
    replication,
  }
}
