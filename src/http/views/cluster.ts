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
import { viewsAgree } from '../../core/cluster/agreement.ts'
import { clusterWideMargin } from '../../core/cluster/margin.ts'
import type { ClusterModel, GuestModel, NodeModel } from '../../core/cluster/model-types.ts'
import type { ReadError, Section } from '../../core/cluster/types.ts'
import { asClause, list } from '../../core/phrase.ts'
import { mapDefined, pastTimeFromWallMs } from './moments.ts'

/** Converts a cluster model for the API. Data that could not be read is omitted, and listed in `notRead`. */
export function clusterOf(model: ClusterModel): Cluster {
  const cluster = clusterDetailsOf(model)
  return { ...cluster, troubles: findClusterProblems(cluster, model) }
}

function clusterDetailsOf(model: ClusterModel): Omit<Cluster, 'troubles'> {
  const { agreement, at } = model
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
    storages: model.storages.map(({ active, ageMs: _, ...storage }) => ({ ...storage, active: active ?? null })),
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
  return {
    quorate: margin.quorate,
    votesPresent: margin.presentVotes,
    votesNeeded: margin.neededVotes,
    votesExpected: margin.expectedVotes,
    survivesFailures: margin.survivesFailures,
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

function readFailuresOf({ nodes, unreached }: ClusterModel): ClusterReadFailure[] {
  const endpoints = Object.entries(unreached).map(([endpoint, { code, sentence }]) => ({
    ...{ node: endpoint, code, sentence },
  }))
  const sections = nodes.flatMap((node) =>
    (Object.entries(node.errors) as [Section, ReadError][]).map(([section, { code, sentence }]) => ({
      ...{ node: node.name, section, code, sentence },
      lastReadAgeMs: node.ages[section],
    })),
  )
  return [...endpoints, ...sections]
}

export function guestsOf(model: ClusterModel): Guests {
  return { cluster: model.cluster, trusted: model.trusted, guests: model.guests.map((guest) => guestOf(guest, model)) }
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

/**
 * Reports whether a guest should be running. This depends on the requested HA state if HA manages the guest, and on its
 * `onboot` setting otherwise.
 */
function shouldRun({ template, ha, onboot }: GuestModel): boolean | undefined {
  if (template) return false
  if (ha !== undefined && ha.requestState !== 'ignored') return (ha.requestState ?? ha.state) === 'started'
  return onboot
}

export function guestCountSummaryOf({ guests, backups }: ClusterModel): GuestCountSummary {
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
    down: ids(machines.filter((guest) => guest.running === false && shouldRun(guest) === true)),
    locked: ids(machines.filter(({ lock }) => lock !== undefined)),
    notBackedUp: mapDefined(backups, () => machines.filter(({ backedUp }) => backedUp === false).length),
  }
}

const criticalProblem = (sentence: string): SiteProblem => ({ severity: 'critical', sentence })
const warningProblem = (sentence: string): SiteProblem => ({ severity: 'warning', sentence })

export const STORAGE_FULL_RATIO = 0.9
/** The maximum number of names listed in a message. The rest are only counted. */
const MAX_LISTED_NAMES = 4

/** Lists the problems of a cluster, with the most severe first. */
function findClusterProblems(cluster: Omit<Cluster, 'troubles'>, model: ClusterModel): SiteProblem[] {
  const all = [
    ...quorumProblems(cluster, model),
    ...offlineNodeProblems(cluster),
    ...disagreementProblems(model),
    ...haServiceProblems(cluster),
    ...stoppedGuestProblems(model),
    ...storageProblems(cluster),
    ...cephProblems(cluster),
    ...replicationProblems(cluster),
  ]
  return sortMostSevereFirst(all)
}

export function sortMostSevereFirst(all: readonly SiteProblem[]): SiteProblem[] {
  return [
    ...all.filter(({ severity }) => severity === 'critical'),
    ...all.filter(({ severity }) => severity === 'warning'),
  ]
}

function quorumProblems(
  { name, trusted, nodes, quorum }: Omit<Cluster, 'troubles'>,
  model: ClusterModel,
): SiteProblem[] {
  if (nodes.length === 0) return [warningProblem(`Cluster ${name} has not responded yet.`)]
  if (!trusted) {
    const without = nodes.filter(({ standing }) => standing === 'no-quorum').map((node) => node.name)
    if (without.length === 0)
      return [criticalProblem(`No node of cluster ${name} is responding. This is its last known state.`)]
    return [
      criticalProblem(
        `Cluster ${name} has no quorum according to ${abbreviateNames(without)}. This is its last known state.`,
      ),
    ]
  }
  if (quorum === undefined) return []
  const { survivesFailures, qdevice, qdeviceVotes } = quorum
  const costly = nodes.filter(({ losingCostsQuorum }) => losingCostsQuorum === true).map((node) => node.name)
  const whose = costly.length === 0 ? '' : `: losing ${costly.join(' or ')} would break quorum`
  return [
    // A single node can never survive a failure, so that is not worth a warning.
    ...(survivesFailures === 0 && nodes.length > 1
      ? [warningProblem(`Cluster ${name} cannot survive another failure${whose}.`)]
      : []),
    ...(qdevice === 'connected' && model.qdevice?.value.state === 'failed'
      ? [
          warningProblem(
            `${model.qdevice.node} has no connection to the QDevice, and would lose quorum before the other nodes.`,
          ),
        ]
      : []),
    ...(qdevice === 'failed'
      ? [
          warningProblem(
            `The QDevice of cluster ${name} is not connected: its ${qdeviceVotes === 1 ? 'vote is' : 'votes are'} missing.`,
          ),
        ]
      : []),
  ]
}

function offlineNodeProblems({ name, trusted, nodes }: Omit<Cluster, 'troubles'>): SiteProblem[] {
  if (!trusted) return []
  return nodes.flatMap(({ name: node, online, lrm }) => [
    ...(online === false ? [criticalProblem(`${node} is offline in cluster ${name}.`)] : []),
    ...(online === true && lrm?.dead === true
      ? [warningProblem(`${node}: its HA resource manager (LRM) has stopped reporting.`)]
      : []),
  ])
}

/**
 * Lists disagreements between the nodes about the cluster state. An isolated node disagrees about every other member,
 * so only its loss of quorum is reported.
 */
function disagreementProblems({ agreement: { splitBrain, differences } }: ClusterModel): SiteProblem[] {
  const isCutOff = differences.some(({ about }) => about === 'quorum')
  const shown = differences.filter(({ about }) => !isCutOff || about !== 'membership')
  return [...(splitBrain === undefined ? [] : [splitBrain]), ...shown.map(({ sentence }) => sentence)].map(
    criticalProblem,
  )
}

function haServiceProblems({ ha }: Omit<Cluster, 'troubles'>): SiteProblem[] {
  return (ha?.services ?? []).flatMap(({ sid, node, state, requested }) => {
    const wanted = requested === undefined ? '' : `, and should be ${requested}`
    return state === 'error' || state === 'fence'
      ? [criticalProblem(`${sid} is in HA state ${state} on ${node}${wanted}.`)]
      : []
  })
}

function stoppedGuestProblems({ guests }: ClusterModel): SiteProblem[] {
  const down = guests.filter((guest) => !guest.template && guest.running === false && shouldRun(guest) === true)
  if (down.length === 0) return []
  const names = down.map(({ id, name }) => (name === '' ? id : `${name} (${id})`))
  return [criticalProblem(`${abbreviateNames(names)} ${down.length === 1 ? 'is' : 'are'} down but should be running.`)]
}

function storageProblems({ storages }: Omit<Cluster, 'troubles'>): SiteProblem[] {
  const groups = Map.groupBy(storages, ({ storage, node, shared }) => (shared ? storage : `${storage} on ${node}`))
  return [...groups].flatMap(([name, those]) => {
    const away = those.filter(({ active }) => active === false).map(({ node }) => node)
    const ratio = Math.max(...those.map(({ usedBytes, totalBytes }) => (totalBytes > 0 ? usedBytes / totalBytes : 0)))
    return [
      ...(away.length === 0
        ? []
        : [criticalProblem(`Storage ${name} is inactive${those[0]?.shared ? ` on ${abbreviateNames(away)}` : ''}.`)]),
      ...(ratio > STORAGE_FULL_RATIO ? [warningProblem(`Storage ${name} is ${Math.floor(ratio * 100)} % full.`)] : []),
    ]
  })
}

function cephProblems({ name, ceph }: Omit<Cluster, 'troubles'>): SiteProblem[] {
  if (ceph === undefined || ceph.health === 'HEALTH_OK') return []
  const say = ceph.health === 'HEALTH_WARN' ? warningProblem : criticalProblem
  return [
    say(`Ceph is ${ceph.health} in cluster ${name}${ceph.checks.length === 0 ? '' : `: ${ceph.checks.join('; ')}`}.`),
  ]
}

function replicationProblems({ replication }: Omit<Cluster, 'troubles'>): SiteProblem[] {
  return replication.flatMap(({ id, source, target, failures, error, idle }) => {
    if (failures === 0 || idle !== undefined) return []
    const times = failures === 1 ? 'failed' : `failed ${failures} times in a row`
    return [
      warningProblem(
        `Replication ${id} from ${source} to ${target} ${times}${error === undefined ? '' : `: ${asClause(error)}`}.`,
      ),
    ]
  })
}

/** Joins names as `a, b and c`, or as `a, b, c, d and 3 more` if there are many. */
export function abbreviateNames(names: readonly string[]): string {
  if (names.length <= MAX_LISTED_NAMES + 1) return list(names)
  return `${names.slice(0, MAX_LISTED_NAMES).join(', ')} and ${names.length - MAX_LISTED_NAMES} more`
}
