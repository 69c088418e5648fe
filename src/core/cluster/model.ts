import type { QDevice } from '../state/features/update-observation.ts'
import type { At } from '../time.ts'
import { compareViews, type ViewQuality } from './agreement.ts'
import { lastGoodBackups } from './backup-results.ts'
import {
  newestTrustedReading,
  readingOfNode,
  type TrustedReading,
  type ViewContext,
  type ViewField,
  type ViewFieldValue,
} from './believed.ts'
import { DEFAULT_POLL_MS } from './freshness.ts'
import { buildGuestModels } from './judge-guests.ts'
import { buildNodeModels } from './judge-nodes.ts'
import { buildStorageModels } from './judge-storages.ts'
import { marginWithPartialQdevice } from './margin.ts'
import type { ClusterModel, ReplicationModel, SectionState } from './model-types.ts'
import { combinedQdevice } from './qdevice.ts'
import { SECTIONS } from './sections.ts'
import { mergeTaskLists } from './tasks.ts'
import type { ClusterViews, HaStatus, Section } from './types.ts'

/**
 * Compares and merges the views of a cluster's nodes into the model that the UI, metrics, alerts and safety checks use.
 */
export function buildClusterModel(views: ClusterViews, now: At, pollMs = DEFAULT_POLL_MS): ClusterModel {
  const agreement = compareViews(views, now, pollMs)
  const asked: ViewContext = { views, agreement, now, pollMs }
  const trusted = agreement.believed !== undefined
  const believed = views.views[agreement.believed ?? '']?.status?.value
  const online = new Set(believed?.members.filter((member) => member.online).map(({ name }) => name))
  const isOnline = (node: string) => online.has(node)
  const ha = newestTrustedReading(asked, 'ha')
  const qdevices = qdevicesOf(asked, isOnline)
  const qdevice = combinedQdevice(qdevices) ?? newestTrustedReading(asked, 'qdevice')
  const resources = newestTrustedReading(asked, 'resources') ?? lastKnownReading(asked, 'resources')
  const backups = newestTrustedReading(asked, 'backups')
  const tasks = mergeTaskLists(asked, isOnline)
  const guests = buildGuestModels({ asked, resources, isOnline, ha, backups, tasks, lastGood: lastGoodBackups(tasks) })
  const votes = newestTrustedReading(asked, 'votes')?.value
  const connected = qdevices.filter(({ value }) => value.state === 'connected').length
  const margin = believed && marginWithPartialQdevice(believed, votes, qdevice?.value, connected)
  return {
    cluster: views.cluster,
    ownName: views.ownName,
    at: now,
    pollMs,
    agreement,
    trusted,
    margin,
    votes,
    qdevice,
    ha,
    nodes: buildNodeModels({ asked, believed, margin, ha, lastHa: lastKnownHaStatus(asked) ?? ha?.value, resources }),
    guests,
    storages: buildStorageModels({ asked, resources, isOnline }),
    replication: mergeReplicationJobs(asked),
    backups,
    tasks,
    ceph: newestTrustedReading(asked, 'ceph'),
    sections: sectionStatesOf(asked),
    unreached: views.unreached,
  }
}

/**
 * Returns the QDevice state that each online node reports. Offline nodes are ignored, because their QDevice daemon was
 * already stopped when they were last polled.
 */
function qdevicesOf(asked: ViewContext, isOnline: (node: string) => boolean): readonly TrustedReading<QDevice>[] {
  return Object.values(asked.views.views)
    .filter(({ node }) => isOnline(node) && asked.agreement.views[node]?.standing === 'fresh')
    .flatMap((view) => readingOfNode(asked, view, 'qdevice') ?? [])
    .filter(({ fresh }) => fresh)
}

/**
 * Returns the HA status from a responding node. It prefers a node with quorum, because the data of the others no longer
 * changes.
 */
function lastKnownHaStatus(asked: ViewContext): HaStatus | undefined {
  const reported = (wanted: ViewQuality) =>
    Object.values(asked.views.views)
      .filter(({ node, errors }) => asked.agreement.views[node]?.standing === wanted && errors.status === undefined)
      .flatMap((view) => readingOfNode(asked, view, 'ha') ?? [])
      .filter(({ fresh }) => fresh)
      .sort((a, b) => a.ageMs - b.ageMs)[0]
  return (reported('fresh') ?? reported('no-quorum'))?.value
}

/** Returns the newest reading from any node. It is shown as the last known value when no node has quorum. */
function lastKnownReading<F extends ViewField>(
  asked: ViewContext,
  field: F,
): TrustedReading<ViewFieldValue<F>> | undefined {
  const reported = Object.values(asked.views.views).flatMap((view) => readingOfNode(asked, view, field) ?? [])
  return reported.sort((a, b) => a.ageMs - b.ageMs)[0]
}

/**
 * Merges the replication jobs of all nodes. A job is reported by its source node, which changes on migration, so the
 * newest report is used.
 */
function mergeReplicationJobs(asked: ViewContext): readonly ReplicationModel[] {
  const jobs = new Map<string, ReplicationModel>()
  for (const view of Object.values(asked.views.views)) {
    const reported = readingOfNode(asked, view, 'replication')
    if (reported === undefined) continue
    for (const job of reported.value) {
      const known = jobs.get(job.id)
      if (known === undefined || reported.ageMs < known.ageMs) {
        jobs.set(job.id, { ...job, ageMs: reported.ageMs, fresh: reported.fresh })
      }
    }
  }
  return [...jobs.values()].sort((a, b) => (a.id < b.id ? -1 : 1))
}

function sectionStatesOf(asked: ViewContext): ClusterModel['sections'] {
  const states = SECTIONS.flatMap((section: Section) => {
    const reported = newestTrustedReading(asked, section === 'node' ? 'own' : section)
    const state: SectionState =
      reported === undefined ? { fresh: false } : { node: reported.node, ageMs: reported.ageMs, fresh: reported.fresh }
    return [[section, state] as const]
  })
  return Object.fromEntries(states)
}
