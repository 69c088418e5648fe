import type { QDevice } from '../state/features/update-observation.ts'
import { elapsedMs, type Instant } from '../time.ts'
import { compareViews, type ViewQuality } from './agreement.ts'
import { lastGoodBackups } from './backup-results.ts'
import { DEFAULT_POLL_MS, isFresh } from './freshness.ts'
import { buildGuestModels } from './guest-models.ts'
import type { Identities } from './identities.ts'
import type { ClusterModel, ReplicationModel, SectionState } from './model-types.ts'
import { buildNodeModels } from './node-models.ts'
import { mergeQdeviceReadings } from './qdevice.ts'
import { computeMarginWithPartialQdevice } from './quorum-margin.ts'
import { SECTIONS } from './sections.ts'
import { buildStorageModels } from './storage-models.ts'
import { mergeTaskLists } from './tasks.ts'
import {
  getNodeReading,
  newestTrustedReading,
  type TrustedReading,
  type TrustedViewContext,
  type ViewField,
  type ViewFieldValue,
} from './trusted-readings.ts'
import type { ClusterViews, HaStatus, Section } from './types.ts'

/**
 * Builds the cluster model by comparing and merging what each node reports. The UI, metrics, alerts and safety checks
 * all read this model.
 */
export function buildClusterModel(
  allViews: ClusterViews,
  now: Instant,
  pollMs = DEFAULT_POLL_MS,
  identities?: Identities,
): ClusterModel {
  const views = withoutRemovedNodes(allViews, now, pollMs)
  const viewComparison = compareViews(views, now, pollMs)
  const viewContext: TrustedViewContext = { views, viewComparison, now, pollMs }
  const trusted = viewComparison.trustedNode !== undefined
  const trustedStatus = views.views[viewComparison.trustedNode ?? '']?.status?.value
  const online = new Set(trustedStatus?.members.filter((member) => member.online).map(({ name }) => name))
  const isOnline = (node: string) => online.has(node)
  const ha = newestTrustedReading(viewContext, 'ha')
  const qdevices = listQdeviceReadings(viewContext, isOnline)
  const qdevice = mergeQdeviceReadings(qdevices) ?? newestTrustedReading(viewContext, 'qdevice')
  const resources = newestTrustedReading(viewContext, 'resources') ?? lastKnownReading(viewContext, 'resources')
  const backups = newestTrustedReading(viewContext, 'backups')
  const tasks = mergeTaskLists(viewContext, isOnline)
  const guests = buildGuestModels({
    viewContext,
    resources,
    isOnline,
    ha,
    backups,
    tasks,
    lastBackupTimes: lastGoodBackups(tasks),
    knownGuests: identities?.guests,
  })
  const votes = newestTrustedReading(viewContext, 'votes')?.value
  const connectedCount = qdevices.filter(({ value }) => value.state === 'connected').length
  const margin = trustedStatus && computeMarginWithPartialQdevice(trustedStatus, votes, qdevice?.value, connectedCount)
  return {
    cluster: views.cluster,
    ownName: views.ownName,
    authId: views.authId,
    at: now,
    pollMs,
    viewComparison,
    trusted,
    members: trustedStatus?.name === undefined ? undefined : trustedStatus.members,
    margin,
    votes,
    qdevice,
    ha,
    nodes: buildNodeModels({
      viewContext,
      trustedStatus,
      margin,
      ha,
      lastKnownHaStatus: lastKnownHaStatus(viewContext) ?? ha?.value,
      resources,
    }),
    guests,
    storages: buildStorageModels({ viewContext, resources, isOnline }),
    replication: mergeReplicationJobs(viewContext),
    backups,
    tasks,
    ceph: newestTrustedReading(viewContext, 'ceph'),
    sections: buildSectionStates(viewContext),
    unreachableEndpointErrors: views.unreached,
  }
}

/**
 * Applies the newest list of members from a node with quorum to the views that are stale and older than it. A node that
 * was shut down and then removed would otherwise live on in its own last view, and in that of any node that is off.
 */
function withoutRemovedNodes(all: ClusterViews, now: Instant, pollMs: number): ClusterViews {
  const [newest] = Object.values(all.views)
    .flatMap(({ status }) => (status?.value.quorate === true && status.value.name !== undefined ? status : []))
    .sort((a, b) => elapsedMs(a.at, b.at))
  if (newest === undefined) return all
  const memberNames = new Set(newest.value.members.map(({ name }) => name))
  const views = Object.entries(all.views).flatMap(([node, view]) => {
    const { status } = view
    if (status === undefined || isFresh('status', status, now, pollMs) || elapsedMs(status.at, newest.at) <= 0)
      return [[node, view] as const]
    const members = status.value.members.filter(({ name }) => memberNames.has(name))
    return memberNames.has(node)
      ? [[node, { ...view, status: { ...status, value: { ...status.value, members } } }] as const]
      : []
  })
  return { ...all, views: Object.fromEntries(views) }
}

/**
 * Returns the QDevice state that each online node reports. Offline nodes are ignored, because their last report may
 * show a QDevice daemon that was stopped for the shutdown.
 */
function listQdeviceReadings(
  context: TrustedViewContext,
  isOnline: (node: string) => boolean,
): readonly TrustedReading<QDevice>[] {
  return Object.values(context.views.views)
    .filter(({ node }) => isOnline(node) && context.viewComparison.views[node]?.viewQuality === 'fresh')
    .flatMap((view) => getNodeReading(context, view, 'qdevice') ?? [])
    .filter(({ fresh }) => fresh)
}

/**
 * Returns the newest HA status from a responding node. Nodes with quorum are preferred, because a node's copy of the HA
 * status stops being updated when the node loses quorum.
 */
function lastKnownHaStatus(context: TrustedViewContext): HaStatus | undefined {
  const findNewestReading = (quality: ViewQuality) =>
    Object.values(context.views.views)
      .filter(
        ({ node, errors }) =>
          context.viewComparison.views[node]?.viewQuality === quality && errors.status === undefined,
      )
      .flatMap((view) => getNodeReading(context, view, 'ha') ?? [])
      .filter(({ fresh }) => fresh)
      .sort((a, b) => a.ageMs - b.ageMs)[0]
  return (findNewestReading('fresh') ?? findNewestReading('no-quorum'))?.value
}

/** Returns the newest reading of `field` from any node. This provides the last known value when no node has quorum. */
function lastKnownReading<F extends ViewField>(
  context: TrustedViewContext,
  field: F,
): TrustedReading<ViewFieldValue<F>> | undefined {
  const readings = Object.values(context.views.views).flatMap((view) => getNodeReading(context, view, field) ?? [])
  return readings.sort((a, b) => a.ageMs - b.ageMs)[0]
}

/**
 * Merges the replication jobs of all nodes. Each job is reported by its source node, which changes when the guest
 * migrates. If several nodes report the same job, the newest report is used.
 */
function mergeReplicationJobs(context: TrustedViewContext): readonly ReplicationModel[] {
  const jobs = new Map<string, ReplicationModel>()
  for (const view of Object.values(context.views.views)) {
    const reading = getNodeReading(context, view, 'replication')
    if (reading === undefined) continue
    for (const job of reading.value) {
      const existing = jobs.get(job.id)
      if (existing === undefined || reading.ageMs < existing.ageMs) {
        jobs.set(job.id, { ...job, ageMs: reading.ageMs, fresh: reading.fresh })
      }
    }
  }
  return [...jobs.values()].sort((a, b) => (a.id < b.id ? -1 : 1))
}

function buildSectionStates(context: TrustedViewContext): ClusterModel['sections'] {
  const states = SECTIONS.flatMap((section: Section) => {
    const reading = newestTrustedReading(context, section === 'node' ? 'own' : section)
    const state: SectionState =
      reading === undefined ? { fresh: false } : { node: reading.node, ageMs: reading.ageMs, fresh: reading.fresh }
    return [[section, state] as const]
  })
  return Object.fromEntries(states)
}
