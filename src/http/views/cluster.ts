import type {
  Cluster,
  ClusterNode,
  ClusterReadFailure,
  Guest,
  GuestCountSummary,
  GuestsResponse,
  Quorum,
} from '../../api/cluster.ts'
import type { SiteProblem } from '../../api/values.ts'
import type { CheckAlertName } from '../../core/alert-catalog/names.ts'
import { formatFinding } from '../../core/alert-catalog/text.ts'
import { collectDeclarations } from '../../core/checks/catalog.ts'
import type { ClusterContext } from '../../core/checks/frame/check.ts'
import { listActiveFindings } from '../../core/checks/frame/evaluate.ts'
import { storageAbsenceReason } from '../../core/checks/nodes/planned-downtime.ts'
import { toStorageSubject } from '../../core/checks/storage/storages.ts'
import { viewsAgree } from '../../core/cluster/agreement.ts'
import { shouldRun } from '../../core/cluster/guest-state.ts'
import type { ClusterModel, GuestModel, NodeModel } from '../../core/cluster/model-types.ts'
import { clusterWideMargin } from '../../core/cluster/quorum-margin.ts'
import type { ReadError, Section } from '../../core/cluster/types.ts'
import { formatGuestName } from '../../core/format.ts'
import { elapsedMs } from '../../core/time.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { getCheckContext, runClusterChecks } from './cluster-models.ts'
import { createGuestStateReader } from './guest-state.ts'
import { mapDefined, pastTimeFromWallMs } from './timestamps.ts'

/** Converts a cluster model for the API. Data that could not be read is omitted, and listed in `notRead`. */
export function toClusterView(model: ClusterModel): Cluster {
  const { viewComparison, at } = model
  const fullStorages = findFailingSubjects(model, 'PveStorageFull')
  return {
    name: model.cluster,
    ownName: model.ownName,
    trusted: model.trusted,
    believed: viewComparison.trustedNode,
    viewsAgree: viewsAgree(viewComparison) ?? null,
    differences: listNodeDisagreements(model),
    quorum: toQuorumView(model),
    nodes: model.nodes.map((node) => toNodeView(node, model)),
    ha: toHaView(model),
    guests: summarizeGuestCounts(model),
    storages: model.storages.map((storageModel) => {
      const { active, ageMs: _, lastActive: __, ...storage } = storageModel
      const isAway =
        active === false && storageAbsenceReason(storage.storage, runClusterChecks(model).context as ClusterContext)
      return {
        ...storage,
        active: active ?? null,
        ...(isAway && { away: true }),
        full: fullStorages.has(toStorageSubject(storageModel)),
      }
    }),
    replication: model.replication.map(
      ({ id, guest, source, target, lastSyncS, failures, durationS, error, idle }) => ({
        ...{ id, guest, source, target, failures, durationS, error, idle },
        lastSync: lastSyncS > 0 ? pastTimeFromWallMs(lastSyncS * 1000, at) : undefined,
      }),
    ),
    tasks: model.tasks
      .filter(({ endS }) => endS === undefined)
      .map(({ node, type, id, user, startS }) => ({
        node,
        type,
        id,
        user,
        started: pastTimeFromWallMs(startS * 1000, at),
      })),
    ceph: mapDefined(model.ceph, ({ value }) => ({ health: value.health, checks: [...value.checks] })),
    notRead: listReadFailures(model),
    troubles: findClusterProblems(model),
  }
}

function listNodeDisagreements({ viewComparison }: ClusterModel): string[] {
  const { splitBrainMessage, differences } = viewComparison
  return [
    ...(splitBrainMessage === undefined ? [] : [splitBrainMessage]),
    ...differences.map(({ sentence }) => sentence),
  ]
}

function toQuorumView(model: ClusterModel): Quorum | undefined {
  const { qdevice } = model
  const margin = clusterWideMargin(model, getCheckContext(model).evidence.qdeviceNode)
  if (margin === undefined) return undefined
  const failingIds = findFailingSubjects(model, 'PveHaUnrecoverable')
  const unrecoverable = failingIds.size === 0 ? [] : model.guests.filter(({ id }) => failingIds.has(id))
  return {
    quorate: margin.quorate,
    votesPresent: margin.presentVotes,
    votesNeeded: margin.neededVotes,
    votesExpected: margin.expectedVotes,
    survivesFailures: margin.survivesFailures,
    unrecoverableGuests: unrecoverable.length === 0 ? undefined : unrecoverable.map(formatGuestName),
    qdevice: margin.qdevice,
    qdeviceVotes: margin.qdeviceVotes,
    qdeviceWords: qdevice?.value.state === 'none' ? undefined : qdevice?.value.words,
  }
}

function toNodeView(node: NodeModel, model: ClusterModel): ClusterNode {
  const { viewComparison } = model
  const { qdeviceNode } = getCheckContext(model).evidence
  const currentViews = Object.values(viewComparison.views).filter(
    ({ viewQuality }) => viewQuality === 'fresh' || viewQuality === 'no-quorum',
  )
  const nodeStatus = node.own?.fresh === true ? node.own.value : undefined
  return {
    name: node.name,
    online: node.online ?? null,
    standing: node.viewQuality,
    viewAgeMs: node.viewAgeMs,
    sees: [...(viewComparison.views[node.name]?.visibleNodes ?? [])],
    seenBy: currentViews.filter(({ visibleNodes }) => visibleNodes.includes(node.name)).map((view) => view.node),
    notSeenBy: currentViews.filter(({ visibleNodes }) => !visibleNodes.includes(node.name)).map((view) => view.node),
    losingCostsQuorum:
      node.name === qdeviceNode ? clusterWideMargin(model, qdeviceNode)?.isQuorumCritical[node.name] : node.costsQuorum,
    uptimeS: node.uptimeS,
    version: node.version,
    kernel: node.kernel,
    cpuRatio: nodeStatus?.cpuRatio ?? node.resourceRow?.cpuRatio,
    cpus: nodeStatus?.cpus ?? node.resourceRow?.cpus,
    memoryBytes: nodeStatus?.memoryBytes ?? node.resourceRow?.memoryBytes,
    memoryMaxBytes: nodeStatus?.memoryMaxBytes ?? node.resourceRow?.memoryMaxBytes,
    rootUsedBytes: nodeStatus?.rootUsedBytes ?? node.resourceRow?.diskBytes,
    rootTotalBytes: nodeStatus?.rootTotalBytes ?? node.resourceRow?.diskMaxBytes,
    loads: nodeStatus === undefined ? undefined : [...nodeStatus.loads],
    haState: node.haState,
    lrm: mapDefined(node.lrm, ({ state, watchdog, dead }) => ({ state, watchdog, dead })),
    inMaintenance: node.inMaintenance,
    updatesPending: countPendingUpdates(node),
    rebootRequired: node.rebootRequired,
    clockOffsetS: node.clockOffsetS,
  }
}

/**
 * Returns the number of pending updates. If the update list could not be read, it returns undefined, because 0 would
 * suggest that the node is up to date.
 */
function countPendingUpdates({ updates }: NodeModel): number | undefined {
  return updates === undefined || updates.value.pendingUnknown === true ? undefined : updates.value.pending.length
}

function toHaView({ ha }: ClusterModel): Cluster['ha'] {
  return mapDefined(ha, ({ ageMs, value }) => ({
    ageMs,
    armed: value.armed,
    master: value.master?.node,
    services: value.services.map(({ sid, node, state, requestState }) => ({
      ...{ sid, node, state },
      requested: requestState,
    })),
  }))
}

function listReadFailures(model: ClusterModel): ClusterReadFailure[] {
  const { nodes, unreachableEndpointErrors } = model
  const endpoints = Object.entries(unreachableEndpointErrors).map(([endpoint, { code, sentence }]) => ({
    ...{ node: endpoint, code, sentence },
  }))
  const sections = nodes.flatMap((node) =>
    (Object.entries(node.errors) as [Section, ReadError][]).map(([section, { code, sentence }]) => ({
      ...{ node: node.name, section, code, sentence },
      lastReadAgeMs: node.sectionAgesMs[section],
    })),
  )
  return [...endpoints, ...sections, ...listFailedReadings(model)]
}

function listFailedReadings(model: ClusterModel): ClusterReadFailure[] {
  const { checks, context } = runClusterChecks(model)
  const onlineNodes = model.nodes.filter((node) => node.online === true).map(({ name }) => name)
  return collectDeclarations(checks, ({ readings }) => readings).flatMap((reading) =>
    (reading.scope === 'node' ? onlineNodes : ['']).flatMap((node) => {
      const result = context.read(reading, node)
      if (result.state !== 'unknown' || result.error === undefined) return []
      const { code, sentence } = result.error
      const lastReadAgeMs = result.last && elapsedMs(result.last.at, model.at)
      return [{ node: node || model.cluster, section: reading.name, code, sentence, lastReadAgeMs }]
    }),
  )
}

export function toGuestsView(daemon: Daemon, model: ClusterModel): GuestsResponse {
  const downGuestIds = findDownGuestIds(model)
  const readState = createGuestStateReader(daemon, model)
  const guests = model.guests.map((guest) => ({
    ...toGuestView(guest, model),
    state: readState(guest).state,
    down: downGuestIds.has(guest.id),
  }))
  return { cluster: model.cluster, trusted: model.trusted, guests }
}

function toGuestView(guest: GuestModel, { at }: ClusterModel): Omit<Guest, 'state' | 'down'> {
  const { row } = guest
  return {
    id: guest.id,
    vmid: guest.vmid,
    type: guest.type,
    name: guest.name,
    node: guest.node,
    running: guest.frozen === undefined ? (guest.running ?? null) : false,
    frozen: guest.frozen,
    shouldRun: shouldRun(guest) ?? null,
    template: guest.template,
    tags: [...guest.tags],
    lock: guest.lock,
    haState: guest.ha?.state,
    haRequested: guest.ha?.requestState,
    onboot: guest.onboot,
    order: guest.order,
    agent: guest.agent,
    watchdog: guest.watchdog,
    addresses: [...guest.addresses],
    task: guest.task?.type,
    uptimeS: row.uptimeS,
    cpuRatio: row.cpuRatio,
    cpus: row.cpus,
    memoryBytes: row.memoryBytes,
    memoryMaxBytes: row.memoryMaxBytes,
    backedUp: guest.backedUp,
    lastBackup: mapDefined(guest.lastGoodBackupS, (endS) => pastTimeFromWallMs(endS * 1000, at)),
    ageMs: guest.ageMs,
  }
}

export function summarizeGuestCounts(model: ClusterModel): GuestCountSummary {
  const { guests, backups } = model
  const machines = guests.filter(({ template }) => !template)
  const count = (running: boolean | undefined) => machines.filter((guest) => guest.running === running).length
  const frozen = machines.filter((guest) => guest.frozen !== undefined).length
  const ids = (matching: readonly GuestModel[]) => matching.map(({ id }) => id)
  return {
    total: machines.length,
    running: count(true) - frozen,
    frozen: frozen === 0 ? undefined : frozen,
    stopped: count(false),
    unknown: count(undefined),
    templates: guests.length - machines.length,
    down: [...findDownGuestIds(model)],
    locked: ids(machines.filter(({ lock }) => lock !== undefined)),
    notBackedUp: mapDefined(backups, () => machines.filter(({ backedUp }) => backedUp === false).length),
  }
}

/** The maximum number of names listed in a message. The remaining names are summarized as a count. */
const MAX_LISTED_NAMES = 4
/**
 * Controls when a check's findings appear as cluster problems. Normally they appear immediately. If the alert's `forMs`
 * delay exceeds this threshold, they appear only once the alert fires, because they are often harmless.
 */
const SHORT_ALERT_DELAY_THRESHOLD_MS = 300_000

/** Returns the subjects (such as nodes or guests) that fail the check for `alert`. Suppressed findings are ignored. */
export function findFailingSubjects(model: ClusterModel, alert: CheckAlertName): ReadonlySet<string> {
  const { alerts, context } = runClusterChecks(model)
  const findings = alerts.flatMap((evaluation) =>
    evaluation.name === alert ? listActiveFindings(evaluation, context) : [],
  )
  return new Set(findings.map(({ subject }) => subject))
}

/** Lists what the checks have found in a cluster, with the most severe first. */
function findClusterProblems(model: ClusterModel): SiteProblem[] {
  const { alerts, context } = runClusterChecks(model)
  const problems = alerts.flatMap((evaluation): SiteProblem[] => {
    if (evaluation.alert.severity === 'info') return []
    const severity = evaluation.alert.severity === 'warning' ? 'warning' : 'critical'
    const firing = new Set(
      context.open(evaluation.name).flatMap((openAlert) => (openAlert.firing ? [openAlert.subject] : [])),
    )
    const messages = listActiveFindings(evaluation, context)
      .filter(({ subject }) => evaluation.alert.forMs <= SHORT_ALERT_DELAY_THRESHOLD_MS || firing.has(subject))
      .map((finding) =>
        formatFinding({ ...finding, present: evaluation.alert.describePresent?.(finding.subject, context) }),
      )
    const omittedCount = messages.length - MAX_LISTED_NAMES
    const visibleMessages =
      omittedCount > 1
        ? [...messages.slice(0, MAX_LISTED_NAMES), `${omittedCount} similar problems are not shown.`]
        : messages
    return visibleMessages.map((sentence) => ({ severity, sentence }))
  })
  if (problems.length > 0 || model.nodes.length > 0) return sortMostSevereFirst(problems)
  return [{ severity: 'warning', sentence: `Cluster ${model.cluster} has not responded yet.` }]
}

function sortMostSevereFirst(problems: readonly SiteProblem[]): SiteProblem[] {
  return [
    ...problems.filter(({ severity }) => severity === 'critical'),
    ...problems.filter(({ severity }) => severity === 'warning'),
  ]
}

/** The field `down` follows these two alerts. `state` says more. */
function findDownGuestIds(model: ClusterModel): ReadonlySet<string> {
  return new Set([...findFailingSubjects(model, 'PveGuestDown'), ...findFailingSubjects(model, 'PveGuestLeftDown')])
}
