import { whyUnmatched } from '../cluster/matching.ts'
import { durationText, list } from '../phrase.ts'
import { knownOffPredicate } from '../power/known-off.ts'
import type { Purpose } from '../state/features/power.ts'
import { feedsOf, metaOf } from '../state/initial.ts'
import { NO_NODE } from '../state/policy.ts'
import { policyIndex } from '../state/policy-index.ts'
import type { PeersView, UnseenVotes } from '../state/types.ts'
import { elapsedMs } from '../time.ts'
import { type Guard, type GuardContext, RECOVERY_ONLY } from './guard.ts'

/** The maximum age at which a node's report of the cluster status is still used. */
export const MAX_CLUSTER_VIEW_AGE_MS = 60_000

/**
 * The kinds of request whose power cuts can disturb a running cluster. The power failure plan is excluded: it only
 * switches hosts that are verified off, and the cluster is degraded precisely because they are down.
 */
const DISRUPTIVE_PURPOSES: readonly Purpose[] = ['recovery', 'update']

/** Guards based on what the cluster's members report. They do not apply if Proxmox is not configured. */
export const clusterGuards: readonly Guard[] = [
  { code: 'peers-unknown', purposes: ['recovery', 'update'], check: checkPeersUnknown },
  // The power failure plan may cut power without knowing the cluster's membership. The exception is a host that is not
  // matched to a Proxmox node, because the watchdog cannot check whether other nodes still see that host.
  { code: 'peers-unknown', purposes: ['ups'], check: ({ state, host }) => whyUnmatched(state, host.name) },
  { code: 'peers-see-it', purposes: ['recovery', 'update', 'ups'], check: withPeerView(checkPeersSeeHost) },
  { code: 'split-brain-risk', purposes: DISRUPTIVE_PURPOSES, check: withPeerView((view) => view.viewsDisagree) },
  {
    code: 'ha-transition',
    purposes: DISRUPTIVE_PURPOSES,
    check: withQuorateView((view, { host }) =>
      view.haBusy !== undefined && !view.fencedNodes.includes(host.name) ? view.haBusy : undefined,
    ),
  },
  {
    code: 'quorum-cost',
    purposes: DISRUPTIVE_PURPOSES,
    check: withQuorateView((view, { host }) =>
      // A node that no peer sees already contributes no vote, so cutting its power cannot cost quorum.
      view.costsQuorum.includes(host.name) && view.words?.[host.name]?.seenBy.length !== 0
        ? `${host.name} may still be contributing a vote, and the cluster would lose quorum without it.`
        : undefined,
    ),
  },
  { code: 'storage-hold', purposes: RECOVERY_ONLY, check: withQuorateView(checkStorageHealth) },
  {
    code: 'task-running',
    purposes: DISRUPTIVE_PURPOSES,
    check: withAnyView((view, { host }) => view.tasks[host.name]),
  },
  {
    code: 'rebooting',
    purposes: RECOVERY_ONLY,
    check: withAnyView((view, { host, now }) => {
      const stop = view.cleanStops[host.name]
      if (stop?.kind !== 'rebooting') return undefined
      const leftMs = host.bootGraceMs - elapsedMs(stop.at, now)
      return leftMs > 0 ? `${host.name} is rebooting, and has another ${durationText(leftMs)} to come back.` : undefined
    }),
  },
  {
    code: 'shut-down',
    purposes: RECOVERY_ONLY,
    check: withAnyView((view, { host }) =>
      view.cleanStops[host.name]?.kind === 'shut-down' ? `${host.name} was shut down cleanly.` : undefined,
    ),
  },
  {
    code: 'maintenance',
    purposes: RECOVERY_ONLY,
    check: withAnyView((view, { host }) =>
      view.inMaintenance.includes(host.name) ? `${host.name} is in maintenance mode in Proxmox.` : undefined,
    ),
  },
]

type ViewCheck = (view: PeersView, situation: GuardContext) => string | undefined

/**
 * The source of information about a host in its cluster. `alone` means that the host is the only node, so only its own
 * reports exist. `unheard` means that there are other nodes, but their reports are missing or unreliable.
 */
type PeerViewSource =
  | { readonly from: 'nobody' }
  | { readonly from: 'alone'; readonly view: PeersView | undefined }
  | { readonly from: 'unheard'; readonly sentence: string }
  | { readonly from: 'peers'; readonly view: PeersView; readonly quorate: boolean }

function findPeerView(situation: GuardContext): PeerViewSource {
  const { state, host, now } = situation
  if (host.node === NO_NODE) return { from: 'nobody' }
  const unmatched = whyUnmatched(state, host.name)
  if (unmatched !== undefined) return { from: 'unheard', sentence: unmatched }
  const { peers, peersConfigured } = feedsOf(state)
  const view = peers[host.cluster]
  if (view === undefined) {
    if (!peersConfigured.includes(host.cluster)) return { from: 'nobody' }
    if (isSingleNode(situation)) return { from: 'alone', view }
    return { from: 'unheard', sentence: 'Proxmox is configured, but no node has reported the cluster status yet.' }
  }
  // A machine that is not a node of the cluster has no peers.
  if (!view.nodes.includes(host.name)) return { from: 'nobody' }
  if (view.size === 1) return { from: 'alone', view }
  const word = view.words?.[host.name] ?? { at: view.at, quorate: view.quorate, seenBy: [] }
  const ageMs = word.at === undefined ? undefined : elapsedMs(word.at, now)
  if (ageMs === undefined)
    return { from: 'unheard', sentence: `No other node in ${host.name}’s cluster is responding.` }
  if (!word.quorate && word.elsewhere === undefined) {
    return { from: 'unheard', sentence: 'None of the other responding nodes has quorum.' }
  }
  if (ageMs > MAX_CLUSTER_VIEW_AGE_MS)
    return { from: 'unheard', sentence: `The latest cluster status is ${durationText(ageMs)} old.` }
  const rivals = word.elsewhere === undefined ? undefined : describeRivalPartition(situation, word.elsewhere)
  if (rivals === undefined) return { from: 'peers', view, quorate: word.quorate }
  const sentence = `None of the other responding nodes has quorum: they may be cut off from ${rivals}, which could have quorum without them.`
  return { from: 'unheard', sentence }
}

/**
 * Reports whether the host is a single node: no other node was ever reported, even before a restart, and none is
 * configured.
 */
function isSingleNode({ state, host: { cluster } }: GuardContext): boolean {
  const size = metaOf(state).clusterSizes?.[cluster]
  if (size !== undefined) return size === 1
  return policyIndex(state.policy).clusters.get(cluster)?.length === 1 && feedsOf(state).peersAsked?.[cluster] === 1
}

/** Lists the unreachable nodes that could form a quorum of their own. Returns undefined if they have too few votes. */
function describeRivalPartition({ state, host }: GuardContext, elsewhere: UnseenVotes): string | undefined {
  const { neededVotes, hosts, awayBefore, others } = elsewhere
  const isKnownOff = knownOffPredicate(state)
  const isOff = (name: string) => {
    const other = policyIndex(state.policy).host(name)
    if (name === host.name || other === undefined || state.hostsNow[name]?.verdict === 'up') return false
    return awayBefore.includes(name) || isKnownOff(other)
  }
  const voters = [...Object.entries(hosts).filter(([name]) => !isOff(name)), ...Object.entries(others)]
  const votes = voters.reduce((sum, [, each]) => sum + each, 0)
  return votes < neededVotes ? undefined : list(voters.map(([name]) => name))
}

function checkPeersUnknown(situation: GuardContext): string | undefined {
  const hearing = findPeerView(situation)
  return hearing.from === 'unheard' ? hearing.sentence : undefined
}

function checkPeersSeeHost({ words, members }: PeersView, { host }: GuardContext): string | undefined {
  const seen = words?.[host.name]?.seenBy.length ?? (members.includes(host.name) ? 1 : 0)
  return seen > 0 ? `The other nodes still see ${host.name} as a member.` : undefined
}

/**
 * Blocks recovery while a storage is down, because that may be why the host hangs. A storage that failed after the host
 * stopped responding is ignored, because that host probably serves it.
 */
function checkStorageHealth(
  { storageTrouble, storageTroubleSince }: PeersView,
  { hostNow }: GuardContext,
): string | undefined {
  const life = hostNow?.lastLifeAt
  const wentWithIt =
    hostNow?.verdict === 'down' &&
    life !== undefined &&
    storageTroubleSince !== undefined &&
    elapsedMs(life, storageTroubleSince) > 0
  return wentWithIt ? undefined : storageTrouble
}

/**
 * Runs the check only if the other nodes have reported on the host. Otherwise the `peers-unknown` guard blocks the
 * power cut.
 */
function withPeerView(ask: ViewCheck): Guard['check'] {
  return (situation) => {
    const hearing = findPeerView(situation)
    return hearing.from === 'peers' ? ask(hearing.view, situation) : undefined
  }
}

/**
 * Runs the check only if the peers have quorum. Without quorum, HA moves nothing and losing another node costs nothing.
 */
function withQuorateView(ask: ViewCheck): Guard['check'] {
  return (situation) => {
    const hearing = findPeerView(situation)
    return hearing.from === 'peers' && hearing.quorate ? ask(hearing.view, situation) : undefined
  }
}

/** Runs a check on what the host reported before it stopped responding. This also applies to a single node. */
function withAnyView(ask: ViewCheck): Guard['check'] {
  return (situation) => {
    const hearing = findPeerView(situation)
    if (hearing.from !== 'peers' && hearing.from !== 'alone') return undefined
    return hearing.view === undefined ? undefined : ask(hearing.view, situation)
  }
}
