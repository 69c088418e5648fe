import type { QuorumMargin } from '../state/features/update-observation.ts'
import { elapsedMs } from '../time.ts'
import type { ViewQuality } from './agreement.ts'
import { readingOfNode, type TrustedReading, type ViewContext, type ViewField } from './believed.ts'
import type { NodeModel } from './model-types.ts'
import { SECTIONS } from './sections.ts'
import { maintenanceFactKey } from './since.ts'
import type { ClusterStatus, HaStatus, Member, NodeView, Resources, Updates } from './types.ts'

export type NodeSources = {
  readonly asked: ViewContext
  readonly believed: ClusterStatus | undefined
  readonly margin: QuorumMargin | undefined
  readonly ha: TrustedReading<HaStatus> | undefined
  /** The HA status in the cluster file system of the responding nodes. It stops changing when they lose quorum. */
  readonly lastHa: HaStatus | undefined
  readonly resources: TrustedReading<Resources> | undefined
}

/** Builds a model of every node that has an API endpoint or that any node lists as a cluster member. */
export function buildNodeModels(sources: NodeSources): readonly NodeModel[] {
  const { asked, believed } = sources
  const views = Object.values(asked.views.views)
  const names = new Set<string>([
    ...(believed?.members.map(({ name }) => name) ?? []),
    ...views.map(({ node }) => node),
    // If no node with quorum has responded recently, fall back to the last reported list of members.
    ...(believed === undefined
      ? views.flatMap(({ status }) => status?.value.members.map(({ name }) => name) ?? [])
      : []),
  ])
  return [...names].sort().map((name) => buildNodeModel(name, sources))
}

function buildNodeModel(name: string, sources: NodeSources): NodeModel {
  const { asked, believed, margin, ha, lastHa, resources } = sources
  const view = asked.views.views[name]
  const judged = asked.agreement.views[name]
  const member = believed?.members.find((each) => each.name === name) ?? lastKnownMember(asked, name)
  // A node that is missing from the trusted member list has been removed from the cluster.
  const online = believed?.members.some((each) => each.name === name && each.online)
  const row = online === true ? resources?.value.nodes.find(({ node }) => node === name) : undefined
  const lrm = ha?.value.lrms.find(({ node }) => node === name)
  const haState = ha?.value.nodeStates[name]
  const isThere = isNodePresent(name, asked)
  return {
    name,
    nodeId: member?.nodeId,
    ip: member?.ip,
    online,
    standing: judged?.standing ?? 'silent',
    asked: view !== undefined,
    endpoint: view?.endpoint,
    viewAgeMs: judged?.ageMs,
    costsQuorum: margin?.losingCosts[name],
    haState,
    lrm,
    inMaintenance: inMaintenance(name, lastHa, isThere),
    isThere,
    stopping: stopKindFromLrm(name, lastHa, isThere, isLeavingMaintenance(name, asked)),
    row,
    ...selfReportedFields(asked, view, online, row?.uptimeS),
    errors: view?.errors ?? {},
    ages: view === undefined ? {} : sectionAgesOf(asked, view),
  }
}

function isNodePresent(name: string, { views, agreement }: ViewContext): boolean | undefined {
  const newest = (standing: ViewQuality) =>
    Object.values(agreement.views)
      .filter((view) => view.node !== name && view.standing === standing)
      .sort((a, b) => (a.ageMs ?? 0) - (b.ageMs ?? 0))[0]
  const other = newest('fresh') ?? newest('no-quorum')
  if (other !== undefined) return other.sees.includes(name)
  const own = views.views[name]
  if (own?.status === undefined) return undefined
  const standing = agreement.views[name]?.standing
  if (own.errors.status === undefined && (standing === 'fresh' || standing === 'no-quorum')) return true
  // The node does not respond. Unless it is standalone, its presence is unknown, because it may still be connected to
  // other nodes that the watchdog cannot reach.
  return own.status.value.members.length === 1 ? false : undefined
}

/**
 * Reports whether a node is in HA maintenance mode. If it is unknown who requested it, an operator is assumed to have
 * done so.
 */
function inMaintenance(name: string, ha: HaStatus | undefined, isThere: boolean | undefined): boolean {
  if (ha === undefined) return false
  const { maintenanceWanted } = ha
  const is = ha.nodeStates[name] === 'maintenance' || /^maintenance/.test(lrmOf(name, ha)?.state ?? '')
  return maintenanceWanted?.includes(name) === true || (is && (maintenanceWanted === undefined || isThere === true))
}

/**
 * Infers from the mode of a node's local resource manager (LRM) whether the node is rebooting or shutting down. The LRM
 * records its mode before it stops, and the mode remains until the next start (pve-ha-manager, PVE/HA/LRM.pm,
 * `shutdown_request`). Journals are more reliable, because some policies record a reboot as a shutdown, and a package
 * update also sets restart mode. If the LRM enters maintenance mode without an operator's request, either kind of stop
 * may follow. That case is treated as a reboot, which has the shorter grace period.
 */
function stopKindFromLrm(
  name: string,
  ha: HaStatus | undefined,
  isThere: boolean | undefined,
  isLeaving: boolean,
): NodeModel['stopping'] {
  const lrm = ha && lrmOf(name, ha)
  if (lrm === undefined) return undefined
  const { mode, state } = lrm
  // Ignore the status text of an offline node, because it has not been updated since the node went down.
  const words = isThere === true && !lrm.dead ? `${state} ${lrm.words}` : ''
  if (mode === 'restart' || /\bre(?:start|boot) mode\b/.test(words)) return 'rebooting'
  if (mode === 'shutdown' || /\bshutdown (?:mode|request)\b/.test(words)) return 'shut-down'
  const wanted = ha?.maintenanceWanted
  if (wanted === undefined || wanted.includes(name) || isLeaving) return undefined
  return mode === 'maintenance' || state.startsWith('maintenance') ? 'rebooting' : undefined
}

/** An LRM needs about 20 s to notice that maintenance was withdrawn (`update_service_status` in PVE/HA/LRM.pm). */
const MAINTENANCE_EXIT_DELAY_MS = 60_000

function isLeavingMaintenance(name: string, { views, now }: ViewContext): boolean {
  return Object.values(views.views).some(({ ha }) => {
    const changedAt = ha?.since?.[maintenanceFactKey(name)]
    return changedAt !== undefined && elapsedMs(changedAt, now) < MAINTENANCE_EXIT_DELAY_MS
  })
}

function lrmOf(name: string, ha: HaStatus) {
  return ha.lrms.find(({ node }) => node === name)
}

/** Returns the fields that come from the node's own endpoint. */
function selfReportedFields(
  asked: ViewContext,
  view: NodeView | undefined,
  online: boolean | undefined,
  rowUptimeS: number | undefined,
) {
  const of = <F extends ViewField>(field: F) => (view === undefined ? undefined : readingOfNode(asked, view, field))
  const own = of('own')
  const status = own?.fresh === true ? own.value : undefined
  const updates = of('updates')
  return {
    own,
    uptimeS: status?.uptimeS ?? (online === true ? rowUptimeS : undefined),
    version: of('version')?.value.version ?? own?.value.pveVersion,
    kernel: own?.value.kernel,
    updates,
    rebootRequired: updates && rebootRequired(updates.value),
    certificates: of('certificates'),
    services: of('services'),
    clockOffsetS:
      status?.clockS === undefined || status.clockOursS === undefined ? undefined : status.clockS - status.clockOursS,
  }
}

/** Reports whether a newer kernel is installed. Returns undefined if the running kernel is not from Proxmox. */
function rebootRequired({ runningKernel, newestKernel }: Updates): boolean | undefined {
  if (runningKernel === undefined || newestKernel === undefined || !runningKernel.endsWith('-pve')) return undefined
  return runningKernel !== newestKernel
}

function lastKnownMember(asked: ViewContext, name: string): Member | undefined {
  const views = Object.values(asked.views.views)
  return views.flatMap(({ status }) => status?.value.members ?? []).find((member) => member.name === name)
}

function sectionAgesOf({ now }: ViewContext, view: NodeView): NodeModel['ages'] {
  const ages = SECTIONS.flatMap((section) => {
    const read = view[section === 'node' ? 'own' : section]
    return read === undefined ? [] : [[section, elapsedMs(read.at, now)] as const]
  })
  return Object.fromEntries(ages)
}
