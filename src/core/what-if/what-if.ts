import type { ClusterModel } from '../cluster/model-types.ts'
import { getDependencies, listLostServices } from '../dependencies/queries.ts'
import { formatList } from '../format.ts'
import { type CephPrediction, predictCephAfterNodeLoss } from '../placement/ceph.ts'
import { buildFailoverContext } from '../placement/failover-context.ts'
import type { DependencyMap } from '../state/features/dependencies.ts'
import { getClusterFeeds } from '../state/initial.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import type { HostPolicy } from '../state/policy.ts'
import {
  describeDependencies,
  describeStorageLoss,
  type FailureSpread,
  formatProviderName,
  predictServiceLoss,
} from './dependencies.ts'
import { describeGuests, formatTruncatedNames, type GuestPrediction, predictGuests } from './guests.ts'
import { listObstacles } from './obstacles.ts'
import { describeRecovery, predictRecovery } from './power.ts'
import {
  type PredictionLine,
  type SimulatedFailure,
  WHAT_IF_SEVERITIES,
  type WhatIfCluster,
  type WhatIfInput,
  type WhatIfResult,
} from './types.ts'

const getCachedFailoverContext = memoizeByIdentity((cluster: WhatIfCluster) => buildFailoverContext(cluster))
const severityRank = ({ severity }: Pick<PredictionLine, 'severity'>) => WHAT_IF_SEVERITIES.indexOf(severity)

export function sortWorstFirst(results: readonly WhatIfResult[]): readonly WhatIfResult[] {
  const lostCount = ({ guests }: WhatIfResult) => guests.filter(({ outcome }) => outcome !== 'restarts').length
  return results.toSorted((a, b) => severityRank(b) - severityRank(a) || lostCount(b) - lostCount(a))
}

const NO_SPREAD: FailureSpread = { guests: [], fencedNodes: [], blockedStorages: [] }

/** Works out what a host's failure would take down, and whether the host would be recovered. */
export function simulateHostFailure(input: WhatIfInput, host: HostPolicy) {
  const cluster = input.clusters.find(({ model }) => model.cluster === host.cluster)
  const node = findHostNodeName(input, host)
  const isDown = ['down', 'wedged'].includes(input.state.liveHosts[host.name]?.verdict ?? '')
  const prediction =
    cluster && node !== undefined && !isDown ? predictCluster(input, cluster, node, host.name) : undefined
  const spread = prediction ?? NO_SPREAD
  const stoppedGuests = [
    ...spread.guests.flatMap(({ guest, outcome }) => (outcome === 'restarts' ? [] : [guest])),
    ...(cluster?.model.guests.filter((guest) => spread.fencedNodes.includes(guest.node)) ?? []),
  ]
  const failure: SimulatedFailure = {
    ...predictServiceLoss(input, host, spread),
    membership:
      cluster && node !== undefined ? { cluster, node, keepsQuorum: prediction?.quorum !== 'lost' } : undefined,
    lostAddresses: new Set(stoppedGuests.flatMap(({ addresses }) => addresses)),
  }
  const recovery = predictRecovery(input, failure)
  const obstacles = isDown ? [] : listObstacles(input.state, failure, recovery.holds)
  return { cluster, node, isDown, prediction, failure, recovery, obstacles }
}

/** Predicts what would happen if a host hung or died now. It has no side effects. */
export function predictHostFailure(input: WhatIfInput, host: HostPolicy): WhatIfResult {
  const { cluster, node, isDown, prediction, failure, recovery, obstacles } = simulateHostFailure(input, host)
  const guests = prediction?.guests ?? []
  const statements = [
    describeRecovery(input, failure, recovery),
    ...(prediction?.predictionLines ?? []),
    ...(isDown ? [] : input.clusters.flatMap((otherCluster) => describeStorageLoss(otherCluster, failure, guests))),
    ...(isDown ? [] : describeDependencies(input, failure, obstacles)),
  ]
  const unseen = isDown ? [] : [...listHostCaveats(input, host, cluster, node), ...(prediction?.unseen ?? [])]
  const worstFirst = statements.toSorted((a, b) => severityRank(b) - severityRank(a))
  const summary = [...new Set(worstFirst.flatMap(({ brief }) => brief ?? []))].join('; ')
  const severity = worstFirst[0]?.severity ?? 'ok'
  return {
    host: host.name,
    severity: severity === 'ok' && unseen.length > 0 ? 'info' : severity,
    summary: `${summary}.`,
    lines: statements.map(({ brief: _, ...line }) => line),
    ...{ unseen, recovery, quorum: prediction?.quorum, ceph: prediction?.ceph },
    guests: guests.map(({ guest: _, failover: __, ...outcome }) => outcome),
  }
}

/** Returns the name of the host's Proxmox node, using the same mapping as the guards. */
export function findHostNodeName(
  { state }: Pick<WhatIfInput, 'state'>,
  { name, cluster }: HostPolicy,
): string | undefined {
  const view = getClusterFeeds(state).peers[cluster]
  return view?.nodes.includes(name) === true ? (view.nodeNames?.[name] ?? name) : undefined
}

function listHostCaveats(input: WhatIfInput, host: HostPolicy, cluster?: WhatIfCluster, node?: string): string[] {
  if (node !== undefined || host.node === 'none') return []
  const view = getClusterFeeds(input.state).peers[host.cluster]
  const prefix = `Quorum and guests were not checked, because`
  if (cluster === undefined) return [`${prefix} no Proxmox cluster is configured for ${host.name}.`]
  if (view === undefined) return [`${prefix} no node of cluster ${host.cluster} has responded yet.`]
  const unmatched = view.unmatched?.[host.name]
  return unmatched === undefined ? [] : [`${prefix} ${host.name} is not matched to a node. ${unmatched}`]
}

type ClusterPrediction = Pick<WhatIfResult, 'quorum' | 'ceph' | 'unseen'> &
  FailureSpread & {
    /** False if more nodes may reset themselves, or more services may hang with Ceph, than is known. */
    readonly isSpreadKnown: boolean
    readonly predictionLines: readonly PredictionLine[]
  }

function predictCluster(input: WhatIfInput, cluster: WhatIfCluster, node: string, host: string): ClusterPrediction {
  const { state, isGuestIgnored } = input
  const { model } = cluster
  const qdevice = predictQdeviceLoss(getDependencies(state), model, node, host)
  const costsQuorum = qdevice?.costsQuorum ?? model.margin?.isQuorumCritical[node]
  if (costsQuorum === undefined || model.sections.resources?.fresh !== true) {
    const reason =
      model.trusted && costsQuorum === undefined
        ? `${node} is not currently a cluster member`
        : 'no node with quorum has reported recently'
    const sentence = `The effect on the cluster is unknown, because ${reason}.`
    const predictionLines = [
      { topic: 'quorum', severity: 'warning', sentence, brief: 'effect on the cluster unknown' },
    ] as const
    return { ...NO_SPREAD, isSpreadKnown: false, quorum: 'unknown', predictionLines, unseen: [] }
  }
  const isSingleNode = model.nodes.length === 1
  const isDisarmed = ['disarmed', 'disarming'].includes(model.ha?.value.armed ?? '')
  const noHaReason = isSingleNode
    ? 'there is no other node'
    : costsQuorum
      ? 'the cluster has no quorum'
      : isDisarmed
        ? 'HA is disarmed'
        : undefined
  const guests = predictGuests(getCachedFailoverContext(cluster), node, noHaReason, cluster)
  const describedGuests = guests.filter(
    ({ id, failover }) => !(failover?.reason && isGuestIgnored?.(model.cluster, id)),
  )
  const ceph = isSingleNode ? undefined : predictCephAfterNodeLoss(cluster, node)
  const isQuorumLost = costsQuorum && !isSingleNode
  const fencedNodes = isQuorumLost ? selfFencingNodes(model).filter((name) => name !== node) : []
  return {
    guests,
    fencedNodes,
    blockedStorages: ceph?.outcome === 'blocked' ? listCephStorages(cluster, ceph.pools) : [],
    isSpreadKnown:
      (!isQuorumLost || model.ha?.fresh === true) &&
      (ceph?.outcome !== 'unknown' || !hasServiceOnCeph(getDependencies(state))),
    quorum: isSingleNode ? undefined : costsQuorum ? 'lost' : 'holds',
    ceph: ceph?.outcome,
    predictionLines: [
      ...(isSingleNode ? [] : describeQuorum(cluster, node, costsQuorum)),
      ...(qdevice === undefined ? [] : [qdevice.statement]),
      ...(ceph === undefined ? [] : [describeCeph(ceph)]),
      ...describeGuests(describedGuests, host),
    ],
    unseen: listClusterCaveats(cluster, guests),
  }
}

/** Lists the storages on these pools of the cluster's own Ceph, or on all of them. */
function listCephStorages({ settings }: WhatIfCluster, pools: readonly string[] | undefined): string[] {
  return [...(settings?.storages ?? [])].flatMap(([name, { cephPool }]) =>
    cephPool !== undefined && (pools?.includes(cephPool) ?? true) ? [name] : [],
  )
}

function hasServiceOnCeph({ services, cephStorages = [] }: DependencyMap): boolean {
  const storages = services.flatMap(({ providers }) => providers.flatMap(({ guest }) => guest?.storages ?? []))
  return cephStorages.some(({ name }) => storages.includes(name))
}

/**
 * Predicts the effect on quorum if the QDevice fails together with `node`. Returns undefined unless the QDevice server
 * runs on that node or in one of its guests. The regular quorum calculation (`model.margin`) misses this case, because
 * it assumes that the QDevice runs outside the cluster.
 */
function predictQdeviceLoss(map: DependencyMap, { cluster, margin, votes }: ClusterModel, node: string, host: string) {
  if (margin?.qdevice !== 'connected' || margin.isQuorumCritical[node] === undefined) return undefined
  const lost = listLostServices(map, (provider) => provider.host === host)
  const [, cause] = [...lost].find(([service]) => service.kind === 'qdevice' && service.cluster === cluster) ?? []
  if (cause === undefined) return undefined
  const lostVotes = (votes?.find((candidate) => candidate.node === node)?.votes ?? 1) + margin.qdeviceVotes
  const sentence = `${formatProviderName(cause)} runs the QDevice, so the QDevice vote would be lost too.`
  const statement: PredictionLine = { topic: 'quorum', severity: 'warning', sentence }
  return { costsQuorum: margin.presentVotes - lostVotes < margin.neededVotes, statement }
}

/**
 * Lists the nodes that would reset themselves if they lost quorum. These are the nodes whose local resource manager
 * (LRM) has an active watchdog. The HA manager also has a watchdog, but it cannot cause a reset here: the manager
 * closes it when quorum is lost.
 */
function selfFencingNodes({ nodes }: ClusterModel): readonly string[] {
  return nodes.filter(({ online, lrm }) => online === true && lrm?.watchdog === 'active').map(({ name }) => name)
}

const describeSelfFencing = (names: string, count: number) =>
  `${names} would reset ${count === 1 ? 'itself' : 'themselves'}`

function describeQuorum({ model, settings }: WhatIfCluster, node: string, costsQuorum: boolean): PredictionLine[] {
  const fencingNodes = selfFencingNodes(model)
  if (costsQuorum) {
    const rest = fencingNodes.filter((name) => name !== node)
    const resetText = `${formatList(rest)} ${rest.length === 1 ? 'resets itself' : 'reset themselves'}`
    const sentence =
      rest.length === 0
        ? 'Quorum would be lost. Guests on the other nodes would keep running, but none could be started or changed.'
        : `Quorum would be lost. After about a minute, ${describeSelfFencing(formatList(rest), rest.length)}, which would also stop the guests running there.`
    return [
      {
        topic: 'quorum',
        severity: 'critical',
        sentence,
        brief: rest.length === 0 ? 'quorum is lost' : `quorum is lost and ${resetText}`,
      },
    ]
  }
  const quorumKeptLine: PredictionLine = { topic: 'quorum', severity: 'ok', sentence: 'The cluster would keep quorum.' }
  if (settings?.corosyncLinks !== 1 || fencingNodes.length === 0) return [quorumKeptLine]
  const sentence = `Corosync has only one link. If the corosync network failed, ${describeSelfFencing(formatTruncatedNames(fencingNodes.map((name) => ({ name }))), fencingNodes.length)}.`
  return [quorumKeptLine, { topic: 'quorum', severity: 'info', sentence }]
}

function describeCeph({ outcome, reason }: CephPrediction): PredictionLine {
  if (outcome === 'writable') return { topic: 'ceph', severity: 'ok', sentence: 'Ceph would stay writable.' }
  if (outcome === 'unknown')
    return {
      topic: 'ceph',
      severity: 'warning',
      sentence: `Ceph may block I/O: ${reason}.`,
      brief: 'Ceph may block I/O',
    }
  const sentence = `Ceph would block I/O, and the guests that use it would hang on every node: ${reason}.`
  return { topic: 'ceph', severity: 'critical', sentence, brief: 'Ceph blocks I/O' }
}

function listClusterCaveats(cluster: WhatIfCluster, guests: readonly GuestPrediction[]): string[] {
  const { settings, model, ceph, grantCommand = '' } = cluster
  const movedGuests = guests.filter(({ outcome }) => outcome === 'restarts' || outcome === 'uncertain')
  const guestsWithoutConfig = guests.filter(({ guest }) => guest.startNeeds === undefined)
  const hasHiddenResources = guests.some(({ failover }) => failover?.isHidden)
  const unknownRulePools = model.ceph === undefined ? [] : (ceph?.pools.filter(({ rule }) => rule === undefined) ?? [])
  const caveats = [
    settings === undefined && 'The HA rules, corosync links and storage server addresses have not been fetched.',
    guestsWithoutConfig.length > 0 &&
      `The configuration of ${guestsWithoutConfig.length} of the node’s guests has not been fetched.`,
    hasHiddenResources &&
      `Bridges and mapped resources are visible only with the SDN.Audit and Mapping.Audit privileges. ${grantCommand}`.trim(),
    movedGuests.length > 0 &&
      settings !== undefined &&
      settings.scheduler !== 'basic' &&
      `HA uses the ${settings.scheduler} scheduler. Its choice of node cannot be predicted, so every allowed node was checked.`,
    unknownRulePools.length > 0 &&
      `Ceph’s placement rule for ${formatList(unknownRulePools.map(({ name }) => name))} could not be read. This prediction assumes that copies may share a host.`,
  ]
  return caveats.filter((sentence) => sentence !== false)
}
