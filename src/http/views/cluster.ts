import type {
  Cluster,
  ClusterNode,
  ClusterReadFailure,
  Guest,
  GuestCountSummary,
  Guests,
  Quorum,
} from '../../api/cluster.ts'
import type { SiteProblem } from '../../api/values.ts'
import { declaredBy } from '../../core/checks/catalog.ts'
import { standingFindings } from '../../core/checks/frame/judge.ts'
import { storageSubjectOf } from '../../core/checks/storage/storages.ts'
import { viewsAgree } from '../../core/cluster/agreement.ts'
import { guestTitle, shouldRun } from '../../core/cluster/guest-duty.ts'
import { clusterWideMargin } from '../../core/cluster/margin.ts'
import type { ClusterModel, GuestModel, NodeModel } from '../../core/cluster/model-types.ts'
import type { ReadError, Section } from '../../core/cluster/types.ts'
import { list } from '../../core/phrase.ts'
import { elapsedMs } from '../../core/time.ts'
import { checkedClusterOf } from './cluster-models.ts'
import { mapDefined, pastTimeFromWallMs } from './moments.ts'

/** Converts a cluster model for the API. Data that could not be read is omitted, and listed in `notRead`. */
export function clusterOf(model: ClusterModel): Cluster {
  const { agreement, at } = model
  const full = subjectsFailing(model, 'PveStorageFull')
  return {
    name: model.cluster,
    ownName: model.ownName,
    trusted: model.trusted,
    believed: agreement.believed,
    viewsAgree: viewsAgree(agreement) ?? null,
    differences: differencesOf(model),
    quorum: quorumOf(model),
    nodes: model.nodes.map((node) => nodeOf(node, model)),
    ha: haOf(model),
    guests: guestCountSummaryOf(model),
    storages: model.storages.map((each) => {
      const { active, ageMs: _, ...storage } = each
      return { ...storage, active: active ?? null, full: full.has(storageSubjectOf(each)) }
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
    notRead: readFailuresOf(model),
    troubles: findClusterProblems(model),
  }
}

function differencesOf({ agreement }: ClusterModel): string[] {
  const { splitBrain, differences } = agreement
  return [...(splitBrain === undefined ? [] : [splitBrain]), ...differences.map(({ sentence }) => sentence)]
}

function quorumOf(model: ClusterModel): Quorum | undefined {
  const { qdevice } = model
  const margin = clusterWideMargin(model)
  if (margin === undefined) return undefined
  const failing = subjectsFailing(model, 'PveHaUnrecoverable')
  const unrecoverable = failing.size === 0 ? [] : model.guests.filter(({ id }) => failing.has(id))
  return {
    quorate: margin.quorate,
    votesPresent: margin.presentVotes,
    votesNeeded: margin.neededVotes,
    votesExpected: margin.expectedVotes,
    survivesFailures: margin.survivesFailures,
    unrecoverableGuests: unrecoverable.length === 0 ? undefined : unrecoverable.map(guestTitle),
    qdevice: margin.qdevice,
    qdeviceVotes: margin.qdeviceVotes,
    qdeviceWords: qdevice?.value.state === 'none' ? undefined : qdevice?.value.words,
  }
}

function nodeOf(node: NodeModel, { agreement }: ClusterModel): ClusterNode {
  const others = Object.values(agreement.views).filter(
    ({ standing }) => standing === 'fresh' || standing === 'no-quorum',
  )
  const own = node.own?.fresh === true ? node.own.value : undefined
  return {
    name: node.name,
    online: node.online ?? null,
    standing: node.standing,
    viewAgeMs: node.viewAgeMs,
    sees: [...(agreement.views[node.name]?.sees ?? [])],
    seenBy: others.filter(({ sees }) => sees.includes(node.name)).map((view) => view.node),
    notSeenBy: others.filter(({ sees }) => !sees.includes(node.name)).map((view) => view.node),
    losingCostsQuorum: node.costsQuorum,
    uptimeS: node.uptimeS,
    version: node.version,
    kernel: node.kernel,
    cpuRatio: own?.cpuRatio ?? node.row?.cpuRatio,
    cpus: own?.cpus ?? node.row?.cpus,
    memoryBytes: own?.memoryBytes ?? node.row?.memoryBytes,
    memoryMaxBytes: own?.memoryMaxBytes ?? node.row?.memoryMaxBytes,
    rootUsedBytes: own?.rootUsedBytes ?? node.row?.diskBytes,
    rootTotalBytes: own?.rootTotalBytes ?? node.row?.diskMaxBytes,
    loads: own === undefined ? undefined : [...own.loads],
    haState: node.haState,
    lrm: mapDefined(node.lrm, ({ state, watchdog, dead }) => ({ state, watchdog, dead })),
    inMaintenance: node.inMaintenance,
    updatesPending: updatesPending(node),
    rebootRequired: node.rebootRequired,
    clockOffsetS: node.clockOffsetS,
  }
}

/**
 * Returns the number of pending updates, or undefined if the list could not be read. Zero would wrongly mean up to
 * date.
 */
function updatesPending({ updates }: NodeModel): number | undefined {
  return updates === undefined || updates.value.pendingUnknown === true ? undefined : updates.value.pending.length
}

function haOf({ ha }: ClusterModel): Cluster['ha'] {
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

function readFailuresOf(model: ClusterModel): ClusterReadFailure[] {
  const { nodes, unreached } = model
  const endpoints = Object.entries(unreached).map(([endpoint, { code, sentence }]) => ({
    ...{ node: endpoint, code, sentence },
  }))
  const sections = nodes.flatMap((node) =>
    (Object.entries(node.errors) as [Section, ReadError][]).map(([section, { code, sentence }]) => ({
      ...{ node: node.name, section, code, sentence },
      lastReadAgeMs: node.ages[section],
    })),
  )
  return [...endpoints, ...sections, ...failedReadingsOf(model)]
}

function failedReadingsOf(model: ClusterModel): ClusterReadFailure[] {
  const { checks, context } = checkedClusterOf(model)
  const online = model.nodes.filter((node) => node.online === true).map(({ name }) => name)
  return declaredBy(checks, ({ readings }) => readings).flatMap((reading) =>
    (reading.per === 'node' ? online : ['']).flatMap((node) => {
      const result = context.read(reading, node)
      if (result.state !== 'unknown' || result.error === undefined) return []
      const { code, sentence } = result.error
      const lastReadAgeMs = result.last && elapsedMs(result.last.at, model.at)
      return [{ node: node || model.cluster, section: reading.name, code, sentence, lastReadAgeMs }]
    }),
  )
}

export function guestsOf(model: ClusterModel): Guests {
  const down = subjectsFailing(model, 'PveGuestDown')
  const guests = model.guests.map((guest) => ({ ...guestOf(guest, model), down: down.has(guest.id) }))
  return { cluster: model.cluster, trusted: model.trusted, guests }
}

function guestOf(guest: GuestModel, { at }: ClusterModel): Guest {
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

export function guestCountSummaryOf(model: ClusterModel): GuestCountSummary {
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
    down: [...subjectsFailing(model, 'PveGuestDown')],
    locked: ids(machines.filter(({ lock }) => lock !== undefined)),
    notBackedUp: mapDefined(backups, () => machines.filter(({ backedUp }) => backedUp === false).length),
  }
}

/** The maximum number of names listed in a message. The rest are only counted. */
const MAX_LISTED_NAMES = 4
/** If an alert's delay is longer than this, its finding is often harmless and is not listed until the alert fires. */
const MAX_DELAY_FOR_EARLY_LISTING_MS = 300_000

/** Returns the subjects for which an alert's check has a finding that is not suppressed. */
function subjectsFailing(model: ClusterModel, alert: string): ReadonlySet<string> {
  const { alerts, context } = checkedClusterOf(model)
  const findings = alerts.flatMap((judged) => (judged.name === alert ? standingFindings(judged, context) : []))
  return new Set(findings.map(({ subject }) => subject))
}

/** Lists what the checks have found in a cluster, with the most severe first. */
function findClusterProblems(model: ClusterModel): SiteProblem[] {
  const { alerts, context } = checkedClusterOf(model)
  const all = alerts.flatMap((judged): SiteProblem[] => {
    if (judged.alert.severity === 'info') return []
    const severity = judged.alert.severity === 'warning' ? 'warning' : 'critical'
    const firing = new Set(context.open(judged.name).flatMap((each) => (each.firing ? [each.subject] : [])))
    const sentences = standingFindings(judged, context)
      .filter(({ subject }) => judged.alert.forMs <= MAX_DELAY_FOR_EARLY_LISTING_MS || firing.has(subject))
      .map(({ sentence }) => sentence)
    const more = sentences.length - MAX_LISTED_NAMES
    const shown =
      more > 1 ? [...sentences.slice(0, MAX_LISTED_NAMES), `${more} more have the same problem.`] : sentences
    return shown.map((sentence) => ({ severity, sentence }))
  })
  if (all.length > 0 || model.nodes.length > 0) return sortMostSevereFirst(all)
  return [{ severity: 'warning', sentence: `Cluster ${model.cluster} has not responded yet.` }]
}

function sortMostSevereFirst(all: readonly SiteProblem[]): SiteProblem[] {
  return [
    ...all.filter(({ severity }) => severity === 'critical'),
    ...all.filter(({ severity }) => severity === 'warning'),
  ]
}

/** Joins names as `a, b and c`, or as `a, b, c, d and 3 more` if there are many. */
export function abbreviateNames(names: readonly string[]): string {
  if (names.length <= MAX_LISTED_NAMES + 1) return list(names)
  return `${names.slice(0, MAX_LISTED_NAMES).join(', ')} and ${names.length - MAX_LISTED_NAMES} more`
}
