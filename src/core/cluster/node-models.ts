import type { QuorumMargin } from '../state/features/update-observation.ts'
import { elapsedMs } from '../time.ts'
import { listViewsNewestFirst, type ViewQuality } from './agreement.ts'
import { maintenanceFactKey } from './change-times.ts'
import type { NodeModel } from './model-types.ts'
import { SECTIONS } from './sections.ts'
import { getNodeReading, type TrustedReading, type TrustedViewContext, type ViewField } from './trusted-readings.ts'
import type { ClusterStatus, CorosyncMember, HaStatus, NodeUpdates, NodeView, Resources, Section } from './types.ts'

export type NodeModelInputs = {
  readonly viewContext: TrustedViewContext
  readonly trustedStatus: ClusterStatus | undefined
  readonly margin: QuorumMargin | undefined
  readonly ha: TrustedReading<HaStatus> | undefined
  /** The last known HA status. If it comes from a node without quorum, it dates from when that node lost quorum. */
  readonly lastKnownHaStatus: HaStatus | undefined
  readonly resources: TrustedReading<Resources> | undefined
}

/** Builds a model of every node that has an API endpoint or that any node lists as a cluster member. */
export function buildNodeModels(sources: NodeModelInputs): readonly NodeModel[] {
  const { viewContext, trustedStatus } = sources
  const views = Object.values(viewContext.views.views)
  const names = new Set<string>([
    ...(trustedStatus?.members.map(({ name }) => name) ?? []),
    ...views.map(({ node }) => node),
    // If no node with quorum has responded recently, fall back to the last reported list of members.
    ...(trustedStatus === undefined
      ? views.flatMap(({ status }) => status?.value.members.map(({ name }) => name) ?? [])
      : []),
  ])
  return [...names].sort().map((name) => buildNodeModel(name, sources))
}

function buildNodeModel(name: string, sources: NodeModelInputs): NodeModel {
  const { viewContext, trustedStatus, margin, ha, lastKnownHaStatus, resources } = sources
  const view = viewContext.views.views[name]
  const ratedView = viewContext.viewComparison.views[name]
  const member =
    trustedStatus?.members.find((candidate) => candidate.name === name) ?? lastKnownMember(viewContext, name)
  // A node that is missing from the trusted member list has been removed from the cluster.
  const online = trustedStatus?.members.some((candidate) => candidate.name === name && candidate.online)
  const resourceRow = online === true ? resources?.value.nodes.find(({ node }) => node === name) : undefined
  const lrm = ha?.value.lrms.find(({ node }) => node === name)
  const haState = ha?.value.nodeStates[name]
  const isPresent = isNodePresent(name, viewContext)
  return {
    name,
    nodeId: member?.nodeId,
    ip: member?.ip,
    online,
    viewQuality: ratedView?.viewQuality ?? 'silent',
    hasResponded: view !== undefined,
    endpoint: view?.endpoint,
    viewAgeMs: ratedView?.ageMs,
    costsQuorum: margin?.isQuorumCritical[name],
    haState,
    lrm,
    inMaintenance: isInHaMaintenance(name, lastKnownHaStatus, isPresent),
    isPresent,
    stopping: inferShutdownKindFromLrmMode(name, lastKnownHaStatus, isPresent, viewContext),
    resourceRow,
    ...selfReportedFields(viewContext, view, online, resourceRow?.uptimeS),
    errors: view?.errors ?? {},
    sectionAgesMs: view === undefined ? {} : computeSectionAges(viewContext, view),
  }
}

function isNodePresent(name: string, { views, viewComparison }: TrustedViewContext): boolean | undefined {
  const findNewestView = (standing: ViewQuality) =>
    listViewsNewestFirst(viewComparison).find((view) => view.node !== name && view.viewQuality === standing)
  const peerView = findNewestView('fresh') ?? findNewestView('no-quorum')
  if (peerView !== undefined) return peerView.visibleNodes.includes(name)
  const ownView = views.views[name]
  if (ownView?.status === undefined) return undefined
  const standing = viewComparison.views[name]?.viewQuality
  if (ownView.errors.status === undefined && (standing === 'fresh' || standing === 'no-quorum')) return true
  // The node is not responding, and no other node can report on it. A standalone node is treated as absent. A cluster
  // member may still be connected to nodes that the watchdog cannot reach, so its state is unknown.
  return ownView.status.value.members.length === 1 ? false : undefined
}

/**
 * Reports whether a node is in HA maintenance mode. If the list of maintenance requests could not be read, the result
 * is based on the node's HA state alone.
 */
function isInHaMaintenance(name: string, ha: HaStatus | undefined, isPresent: boolean | undefined): boolean {
  if (ha === undefined) return false
  const { maintenanceWanted } = ha
  const reportsMaintenance =
    ha.nodeStates[name] === 'maintenance' || /^maintenance/.test(findLrm(name, ha)?.state ?? '')
  return (
    maintenanceWanted?.includes(name) === true ||
    (reportsMaintenance && (maintenanceWanted === undefined || isPresent === true))
  )
}

/**
 * Infers whether a node is rebooting or shutting down, based on the mode of its local resource manager (LRM). The LRM
 * records its mode before it stops. The mode persists until the LRM starts again (`shutdown_request` in pve-ha-manager,
 * PVE/HA/LRM.pm).
 *
 * The mode is less reliable than the node's journal. Some HA shutdown policies record a reboot as a shutdown, and a
 * package update also sets the mode to `restart`.
 *
 * If the LRM enters maintenance mode without an operator's request, the node may be either rebooting or shutting down.
 * A reboot is assumed, because it blocks recovery for a shorter time.
 */
function inferShutdownKindFromLrmMode(
  name: string,
  ha: HaStatus | undefined,
  isPresent: boolean | undefined,
  viewContext: TrustedViewContext,
): NodeModel['stopping'] {
  const lrm = ha && findLrm(name, ha)
  if (lrm === undefined) return undefined
  const { mode, state } = lrm
  // Ignore the status text of an offline node, because it has not been updated since the node went down.
  const statusText = isPresent === true && !lrm.dead ? `${state} ${lrm.words}` : ''
  if (mode === 'restart' || /\bre(?:start|boot) mode\b/.test(statusText)) return 'rebooting'
  if (mode === 'shutdown' || /\bshutdown (?:mode|request)\b/.test(statusText)) return 'shut-down'
  const maintenanceNodes = ha?.maintenanceWanted
  if (maintenanceNodes === undefined || maintenanceNodes.includes(name)) return undefined
  const isInMaintenance = mode === 'maintenance' || state.startsWith('maintenance')
  return isInMaintenance && !isLeavingMaintenance(name, viewContext) ? 'rebooting' : undefined
}

/**
 * How long a node is considered to be leaving maintenance mode after the maintenance request is withdrawn. Its LRM
 * needs about 20 s to notice the change (`update_service_status` in PVE/HA/LRM.pm).
 */
const MAINTENANCE_EXIT_DELAY_MS = 60_000

function isLeavingMaintenance(name: string, { views, now }: TrustedViewContext): boolean {
  const key = maintenanceFactKey(name)
  return Object.values(views.views).some(({ ha }) => {
    const changedAt = ha?.since?.[key]
    return changedAt !== undefined && elapsedMs(changedAt, now) < MAINTENANCE_EXIT_DELAY_MS
  })
}

function findLrm(name: string, ha: HaStatus) {
  return ha.lrms.find(({ node }) => node === name)
}

/** Returns the fields that come from the node's own endpoint. */
function selfReportedFields(
  context: TrustedViewContext,
  view: NodeView | undefined,
  online: boolean | undefined,
  rowUptimeS: number | undefined,
) {
  const getReading = <F extends ViewField>(field: F) =>
    view === undefined ? undefined : getNodeReading(context, view, field)
  const own = getReading('own')
  const status = own?.fresh === true ? own.value : undefined
  const updates = getReading('updates')
  return {
    own,
    uptimeS: status?.uptimeS ?? (online === true ? rowUptimeS : undefined),
    version: getReading('version')?.value.version ?? own?.value.pveVersion,
    kernel: own?.value.kernel,
    updates,
    rebootRequired: updates && isRebootRequired(updates.value),
    certificates: getReading('certificates'),
    services: getReading('services'),
    clockOffsetS:
      status?.clockS === undefined || status.clockOursS === undefined ? undefined : status.clockS - status.clockOursS,
  }
}

/** Reports whether a newer kernel is installed. Returns undefined if the running kernel is not from Proxmox. */
function isRebootRequired({ runningKernel, newestKernel }: NodeUpdates): boolean | undefined {
  if (runningKernel === undefined || newestKernel === undefined || !runningKernel.endsWith('-pve')) return undefined
  return runningKernel !== newestKernel
}

function lastKnownMember(context: TrustedViewContext, name: string): CorosyncMember | undefined {
  const views = Object.values(context.views.views)
  return views.flatMap(({ status }) => status?.value.members ?? []).find((member) => member.name === name)
}

function computeSectionAges({ now }: TrustedViewContext, view: NodeView): NodeModel['sectionAgesMs'] {
  const ages: Partial<Record<Section, number>> = {}
  for (const section of SECTIONS) {
    const reading = view[section === 'node' ? 'own' : section]
    if (reading !== undefined) ages[section] = elapsedMs(reading.at, now)
  }
  return ages
}
