import { getUnmatchedReason } from '../cluster/host-matching.ts'
import { isCephHealthCause } from '../cluster/storage-problems.ts'
import { describeService, getDependencies, listLostServices, listServices } from '../dependencies/queries.ts'
import { formatDurationText, formatList } from '../format.ts'
import { getPresence, isTakenDown } from '../power/presence/presence.ts'
import { hasOwnHaMaintenance } from '../queries/active-update.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import type { Service } from '../state/features/dependencies.ts'
import type { RequestPurpose } from '../state/features/power.ts'
import { getClusterFeeds } from '../state/initial.ts'
import { NOT_A_NODE } from '../state/policy.ts'
import { getPolicyIndex, listHostOutlets } from '../state/policy-index.ts'
import { isSingleNode } from '../state/single-node.ts'
import type { ClusterPeerStatus, UnreachableVotes } from '../state/types.ts'
import { elapsedMs } from '../time.ts'
import { type Guard, type GuardContext, RECOVERY_ONLY } from './guard.ts'
import { findPossibleSelfFence, isLastNode } from './last-node.ts'
import { checkShutDown } from './shut-down.ts'

/** A node's report of the cluster status is ignored once it is older than this. */
export const MAX_CLUSTER_VIEW_AGE_MS = 60_000

/**
 * The kinds of request that can disrupt a running cluster by cutting power. The power failure plan (`ups`) is excluded,
 * because it only switches hosts that are confirmed to be off. The plan must be able to start those hosts even if the
 * cluster is degraded. The cluster cannot recover without them.
 */
export const DISRUPTIVE_PURPOSES: readonly RequestPurpose[] = ['recovery', 'update']

/** Guards based on what the cluster's members report. They do not apply if Proxmox is not configured. */
export const clusterGuards: readonly Guard[] = [
  { code: 'peers-unknown', purposes: ['recovery', 'update'], check: checkPeerReportsAvailable },
  // The power failure plan may cut power even if the cluster membership is unknown. However, the watchdog must know
  // which Proxmox node the host is. Otherwise it cannot check whether other nodes still see the host.
  { code: 'peers-unknown', purposes: ['ups'], check: ({ state, host }) => getUnmatchedReason(state, host.name) },
  { code: 'peers-see-it', purposes: ['recovery', 'update', 'ups'], check: withPeerView(checkPeersSeeHost) },
  { code: 'split-brain-risk', purposes: DISRUPTIVE_PURPOSES, check: withPeerView((view) => view.viewsDisagree) },
  {
    code: 'ha-transition',
    purposes: DISRUPTIVE_PURPOSES,
    check: withQuorateView((view, { host }) =>
      view.haBusy !== undefined && !view.fencedNodes.includes(host.name) ? view.haBusy : undefined,
    ),
  },
  { code: 'ha-transition', purposes: DISRUPTIVE_PURPOSES, check: checkPowerOnSurvives },
  {
    code: 'quorum-cost',
    purposes: DISRUPTIVE_PURPOSES,
    check: withQuorateView((view, { host }) =>
      // If no other node lists this node as a member, its vote is already lost, so cutting its power cannot affect
      // quorum.
      view.costsQuorum.includes(host.name) && view.words?.[host.name]?.seenBy.length !== 0
        ? `${host.name} may still be contributing a vote, and the cluster would lose quorum without it.`
        : undefined,
    ),
  },
  { code: 'storage-hold', purposes: RECOVERY_ONLY, check: withQuorateView(checkStorageHealth) },
  {
    code: 'task-running',
    purposes: DISRUPTIVE_PURPOSES,
    check: withPeerOrStandaloneView((view, { host }) => view.tasks[host.name]),
  },
  { code: 'rebooting', purposes: RECOVERY_ONLY, check: checkRebooting },
  { code: 'shut-down', purposes: RECOVERY_ONLY, check: checkShutDown },
  { code: 'boot-grace', purposes: RECOVERY_ONLY, check: checkBootingAfterSelfFence },
  { code: 'maintenance', purposes: RECOVERY_ONLY, check: withPeerOrStandaloneView(checkHaMaintenance) },
]

/** The HA maintenance of an update, drain or test is not an order. While that work wants the host, its request blocks. */
function checkHaMaintenance({ inMaintenance }: ClusterPeerStatus, { state, host }: GuardContext): string | undefined {
  if (!inMaintenance.includes(host.name) || hasOwnHaMaintenance(state, host.name)) return undefined
  return `${host.name} is in maintenance mode in Proxmox.`
}

function checkBootingAfterSelfFence(context: GuardContext): string | undefined {
  const { state, host, now } = context
  const silentAt = findPossibleSelfFence(context)
  const remainingMs = silentAt === undefined ? 0 : host.bootGraceMs - elapsedSinceMs(state, silentAt, now)
  return remainingMs > 0
    ? `${host.name} may have reset itself when the last other node left, and has another ${formatDurationText(remainingMs)} to boot.`
    : undefined
}

function checkRebooting({ host, now, presence: { rebootsUntil, firmwareUntil } }: GuardContext): string | undefined {
  if (rebootsUntil !== undefined)
    return `${host.name} is rebooting, and has another ${formatDurationText(elapsedMs(now, rebootsUntil))} to come back.`
  if (firmwareUntil === undefined) return undefined
  return `${host.name} may be updating its firmware after its reboot, and has another ${formatDurationText(elapsedMs(now, firmwareUntil))} to come back.`
}

type ViewCheck = (view: ClusterPeerStatus, context: GuardContext) => string | undefined

/**
 * The cluster information that is available for a host:
 * - `nobody`: the host is not a node of a monitored cluster.
 * - `alone`: the host is the only node, or all others are known to be off, so no other node can report on it.
 * - `unheard`: the reports from the other nodes are missing or unreliable.
 * - `peers`: the reports from the other nodes are usable.
 */
type PeerViewSource =
  | { readonly kind: 'nobody' }
  | { readonly kind: 'alone'; readonly view: ClusterPeerStatus | undefined }
  | { readonly kind: 'unheard'; readonly sentence: string }
  | { readonly kind: 'peers'; readonly view: ClusterPeerStatus; readonly quorate: boolean }

const NO_PEERS: PeerViewSource = { kind: 'nobody' }

function findPeerView(context: GuardContext): PeerViewSource {
  const { state, host, now } = context
  if (host.node === NOT_A_NODE) return NO_PEERS
  const unmatchedReason = getUnmatchedReason(state, host.name)
  if (unmatchedReason !== undefined) return { kind: 'unheard', sentence: unmatchedReason }
  const { peers, peersConfigured } = getClusterFeeds(state)
  const view = peers[host.cluster]
  if (view === undefined) {
    if (!peersConfigured.includes(host.cluster)) return NO_PEERS
    if (isSingleNode(state, host.cluster) || isLastNode(context)) return { kind: 'alone', view }
    return { kind: 'unheard', sentence: 'Proxmox is configured, but no node has reported the cluster status yet.' }
  }
  // A machine that is not a node of the cluster has no peers.
  if (!view.nodes.includes(host.name)) return NO_PEERS
  if (view.size === 1) return { kind: 'alone', view }
  const report = view.words?.[host.name] ?? { at: view.at, quorate: view.quorate, seenBy: [] }
  const ageMs = report.at === undefined ? undefined : elapsedMs(report.at, now)
  const isUnreported = ageMs === undefined || ageMs > MAX_CLUSTER_VIEW_AGE_MS
  if (isUnreported && isLastNode(context)) return { kind: 'alone', view }
  if (ageMs === undefined)
    return { kind: 'unheard', sentence: `No other node in ${host.name}’s cluster is responding.` }
  if (!report.quorate && report.elsewhere === undefined) {
    return { kind: 'unheard', sentence: 'None of the other responding nodes has quorum.' }
  }
  if (ageMs > MAX_CLUSTER_VIEW_AGE_MS)
    return { kind: 'unheard', sentence: `The latest cluster status is ${formatDurationText(ageMs)} old.` }
  const rivalNodes =
    report.elsewhere === undefined ? undefined : describePossibleQuoratePartition(context, report.elsewhere)
  if (rivalNodes === undefined) return { kind: 'peers', view, quorate: report.quorate }
  const sentence = `None of the other responding nodes has quorum. They may be cut off from ${rivalNodes}, which could have quorum without them.`
  return { kind: 'unheard', sentence }
}

/** Lists the unreachable nodes that could form a quorum of their own. Returns undefined if they have too few votes. */
function describePossibleQuoratePartition(
  { state, host }: GuardContext,
  unreachableVotes: UnreachableVotes,
): string | undefined {
  const { neededVotes, hosts, awayBefore, others } = unreachableVotes
  const isOff = (name: string) => {
    const other = getPolicyIndex(state.policy).host(name)
    if (name === host.name || other === undefined || state.liveHosts[name]?.verdict === 'up') return false
    return awayBefore.includes(name) || isTakenDown(getPresence(state, other))
  }
  const voters = [...Object.entries(hosts).filter(([name]) => !isOff(name)), ...Object.entries(others)]
  const votes = voters.reduce((sum, [, voterVotes]) => sum + voterVotes, 0)
  return votes < neededVotes ? undefined : formatList(voters.map(([name]) => name))
}

function checkPeerReportsAvailable(context: GuardContext): string | undefined {
  const source = findPeerView(context)
  return source.kind === 'unheard' ? source.sentence : undefined
}

function checkPeersSeeHost({ words, members }: ClusterPeerStatus, { host }: GuardContext): string | undefined {
  const seenByCount = words?.[host.name]?.seenBy.length ?? (members.includes(host.name) ? 1 : 0)
  return seenByCount > 0 ? `The other nodes still see ${host.name} as a member.` : undefined
}

/** Blocks a power cut if the watchdog, or a device that has to turn the power back on, is about to be reset by HA. */
export function checkPowerOnSurvives({ state, host }: Pick<GuardContext, 'state' | 'host'>): string | undefined {
  const fencing = Object.values(getClusterFeeds(state).peers).flatMap(({ selfFencing = [] }) => selfFencing)
  if (fencing.length === 0) return undefined
  const lost = listLostServices(getDependencies(state), (provider) => fencing.includes(provider.host ?? ''))
  const devices = listHostOutlets(host).map(({ device }) => device)
  const [service, cause] =
    [...lost].find(([{ kind, name }]) => kind === 'watchdog' || (kind === 'power-device' && devices.includes(name))) ??
    []
  if (service === undefined) return undefined
  return `${cause?.host} has lost quorum and is about to reset itself. That would stop ${describeService(service)}, and ${host.name} would stay off.`
}

/**
 * Blocks recovery while a storage is down that the host may use, because the storage failure may have caused the host
 * to hang. A problem of Ceph also concerns the nodes that run Ceph.
 *
 * The exception is a storage that failed after the host stopped responding. That storage is probably served by the host
 * itself. After a restart that order is unknown, so a storage that is known to need the host does not block either.
 */
function checkStorageHealth(
  { storageTrouble, storageTroubleSince, storageTroubleCauses, storageTroubleByHost, storageUses }: ClusterPeerStatus,
  { state, host, liveHostState }: GuardContext,
): string | undefined {
  const map = getDependencies(state)
  const needsHost = ({ cluster, providers }: Pick<Service, 'cluster' | 'providers'>) =>
    cluster === host.cluster && providers.some((provider) => provider.host === host.name)
  const isExplained = (cause: string) =>
    listServices(map, 'storage').some((storage) => storage.name === cause && needsHost(storage)) ||
    map.cephStorages?.some(
      (pool) => [pool.name, 'PG_AVAILABILITY'].includes(cause) && pool.spareCount <= 0 && needsHost(pool),
    )
  const pools = map.cephStorages?.filter(({ cluster }) => cluster === host.cluster) ?? []
  const mayRunCeph = pools.length === 0 || pools.some((pool) => pool.providers.length === 0 || needsHost(pool))
  const concernsHost = (cause: string) =>
    storageTroubleByHost?.[host.name]?.includes(cause) !== false ||
    storageUses?.some((use) => use.host === host.name && use.cause === cause) ||
    (mayRunCeph && (isCephHealthCause(cause) || pools.some(({ name }) => name === cause)))
  const isHarmless = (cause: string) =>
    !concernsHost(cause) || (liveHostState?.verdict === 'down' && isExplained(cause))
  if (storageTroubleCauses?.every(isHarmless) === true) return undefined
  const lastReplyAt = liveHostState?.lastLifeAt
  const failedAfterHost =
    liveHostState?.verdict === 'down' &&
    lastReplyAt !== undefined &&
    storageTroubleSince !== undefined &&
    elapsedMs(lastReplyAt, storageTroubleSince) > 0
  return failedAfterHost ? undefined : storageTrouble
}

/**
 * Wraps `check` so that it runs only if the other nodes have provided a usable report about the host. Missing or
 * unreliable reports are handled by the `peers-unknown` guard.
 */
function withPeerView(check: ViewCheck): Guard['check'] {
  return (context) => {
    const source = findPeerView(context)
    return source.kind === 'peers' ? check(source.view, context) : undefined
  }
}

/**
 * Wraps `check` so that it runs only if the other nodes have quorum. Without quorum, HA does not move any services, and
 * cutting a node's power cannot cause a loss of quorum.
 */
function withQuorateView(check: ViewCheck): Guard['check'] {
  return (context) => {
    const source = findPeerView(context)
    return source.kind === 'peers' && source.quorate ? check(source.view, context) : undefined
  }
}

/**
 * Like `withPeerView`, but also runs `check` for a lone node. Use it for checks that rely on what the host itself
 * reported before it stopped responding.
 */
function withPeerOrStandaloneView(check: ViewCheck): Guard['check'] {
  return (context) => {
    const source = findPeerView(context)
    if (source.kind !== 'peers' && source.kind !== 'alone') return undefined
    return source.view === undefined ? undefined : check(source.view, context)
  }
}
