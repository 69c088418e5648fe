import { guestTitle } from '../cluster/guest-duty.ts'
import type { ClusterModel } from '../cluster/model-types.ts'
import { list } from '../phrase.ts'
import { type CephOutlook, cephWithout } from '../placement/ceph.ts'
import { asServer, failoverSiteOf, runsQdevice } from '../placement/site.ts'
import { memoized } from '../state/derived.ts'
import { feedsOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { type Casualty, describeDependencies, describeServedStorages } from './dependencies.ts'
import { describeGuests, type GuestPrediction, namesOf, predictGuests } from './guests.ts'
import { describeRecovery, type Failure, predictRecovery } from './power.ts'
import { type Statement, WHAT_IF_SEVERITIES, type WhatIf, type WhatIfCluster, type WhatIfInput } from './types.ts'

const siteOf = memoized((cluster: WhatIfCluster) => failoverSiteOf(cluster))
const rankOf = ({ severity }: Pick<Statement, 'severity'>) => WHAT_IF_SEVERITIES.indexOf(severity)

/** Predicts the failure of each host separately. The results are sorted with the most severe first. */
export function whatIfEachFails(input: WhatIfInput): readonly WhatIf[] {
  const lostCount = ({ guests }: WhatIf) => guests.filter(({ outcome }) => outcome !== 'restarts').length
  const all = input.state.policy.hosts.map((host) => whatIf(input, host))
  return all.sort((a, b) => rankOf(b) - rankOf(a) || lostCount(b) - lostCount(a))
}

/** Predicts what would happen if a host hung or died now. It has no side effects. */
export function whatIf(input: WhatIfInput, host: HostPolicy): WhatIf {
  const cluster = input.clusters.find(({ model }) => model.cluster === host.cluster)
  const node = nodeOf(input, host)
  const isDown = ['down', 'wedged'].includes(input.state.hostsNow[host.name]?.verdict ?? '')
  const outlook = cluster && node !== undefined && !isDown ? predictCluster(cluster, node, host.name) : undefined
  const ip = cluster?.model.nodes.find(({ name }) => name === node)?.ip
  const machine = { name: node ?? host.name, title: host.name, addresses: [host.address, ip ?? ''], comesBack: false }
  const guests = outlook?.guests ?? []
  const casualties: Casualty[] = isDown ? [] : [machine, ...guests.map(casualtyOf)]
  const home = host.runsHere ? undefined : casualties.slice(1).find(({ addresses }) => isOwn(input, addresses))
  const lost = new Set(casualties.flatMap(({ addresses, comesBack }) => (comesBack ? [] : addresses)))
  const failure: Failure = {
    host,
    place: cluster && node !== undefined ? { cluster, node, keepsQuorum: outlook?.quorum !== 'lost' } : undefined,
    isLost: (address) => lost.has(address),
    movesWatchdog: home?.comesBack === true,
  }
  const recovery = predictRecovery(input, failure)
  const statements = [
    describeRecovery(input, failure, recovery),
    ...(outlook?.statements ?? []),
    ...input.clusters.flatMap((each) => describeServedStorages(each, casualties)),
    ...describeDependencies(input, casualties, host.runsHere ? machine : home),
  ]
  const unseen = isDown ? [] : [...unseenOfHost(input, host, cluster, node), ...(outlook?.unseen ?? [])]
  const worstFirst = statements.toSorted((a, b) => rankOf(b) - rankOf(a))
  const summary = [...new Set(worstFirst.flatMap(({ brief }) => brief ?? []))].join('; ')
  const severity = worstFirst[0]?.severity ?? 'ok'
  return {
    host: host.name,
    severity: severity === 'ok' && unseen.length > 0 ? 'info' : severity,
    summary: `${summary}.`,
    lines: statements.map(({ brief: _, ...line }) => line),
    ...{ unseen, recovery, quorum: outlook?.quorum, ceph: outlook?.ceph },
    guests: guests.map(({ guest: _, failover: __, ...outcome }) => outcome),
  }
}

/** Returns the name of the host's Proxmox node, using the same mapping as the guards. */
export function nodeOf({ state }: Pick<WhatIfInput, 'state'>, { name, cluster }: HostPolicy): string | undefined {
  const view = feedsOf(state).peers[cluster]
  return view?.nodes.includes(name) === true ? (view.nodeNames?.[name] ?? name) : undefined
}

function casualtyOf({ guest, id, name, outcome }: GuestPrediction): Casualty {
  return { id, name: guest.name, title: name, addresses: guest.addresses, comesBack: outcome === 'restarts' }
}

function isOwn({ path }: WhatIfInput, addresses: readonly string[]): boolean {
  return addresses.some((address) => path.ownAddresses.includes(address))
}

function unseenOfHost(input: WhatIfInput, host: HostPolicy, cluster?: WhatIfCluster, node?: string): string[] {
  if (node !== undefined || host.node === 'none') return []
  const view = feedsOf(input.state).peers[host.cluster]
  const start = `Quorum and guests were not checked, because`
  if (cluster === undefined) return [`${start} no Proxmox cluster is configured for ${host.name}.`]
  if (view === undefined) return [`${start} no node of cluster ${host.cluster} has responded yet.`]
  const unmatched = view.unmatched?.[host.name]
  return unmatched === undefined ? [] : [`${start} ${host.name} is not matched to a node. ${unmatched}`]
}

type ClusterOutlook = Pick<WhatIf, 'quorum' | 'ceph' | 'unseen'> & {
  readonly guests: readonly GuestPrediction[]
  readonly statements: readonly Statement[]
}

function predictCluster(cluster: WhatIfCluster, node: string, host: string): ClusterOutlook {
  const { model } = cluster
  const qdevice = qdeviceLostWith(model, node)
  const costsQuorum = qdevice?.costsQuorum ?? model.margin?.losingCosts[node]
  if (costsQuorum === undefined || model.sections.resources?.fresh !== true) {
    const why =
      model.trusted && costsQuorum === undefined
        ? `${node} is not currently a cluster member`
        : 'no node with quorum has reported recently'
    const sentence = `The effect on the cluster is unknown, because ${why}.`
    const statements = [
      { topic: 'quorum', severity: 'warning', sentence, brief: 'effect on the cluster unknown' },
    ] as const
    return { quorum: 'unknown', guests: [], statements, unseen: [] }
  }
  const isAlone = model.nodes.length === 1
  const isDisarmed = ['disarmed', 'disarming'].includes(model.ha?.value.armed ?? '')
  const whyNoHa = isAlone
    ? 'there is no other node'
    : costsQuorum
      ? 'the cluster has no quorum'
      : isDisarmed
        ? 'HA is disarmed'
        : undefined
  const guests = predictGuests(siteOf(cluster), node, whyNoHa)
  const ceph = isAlone ? undefined : cephWithout(cluster, node)
  return {
    guests,
    quorum: isAlone ? undefined : costsQuorum ? 'lost' : 'holds',
    ceph: ceph?.outcome,
    statements: [
      ...(isAlone ? [] : describeQuorum(cluster, node, costsQuorum)),
      ...(qdevice === undefined ? [] : [qdevice.statement]),
      ...(ceph === undefined ? [] : [describeCeph(ceph)]),
      ...describeGuests(guests, host),
    ],
    unseen: unseenOfCluster(cluster, guests),
  }
}

/**
 * Returns the effect on quorum if the QDevice server runs on `node` or in one of its guests, and undefined otherwise.
 * The quorum margin does not cover this case, because it treats the QDevice as independent of the nodes.
 */
function qdeviceLostWith(model: ClusterModel, node: string) {
  const { margin, votes, nodes, guests } = model
  if (margin?.qdevice !== 'connected' || margin.losingCosts[node] === undefined) return undefined
  const guest = guests.find((each) => each.node === node && each.running !== false && runsQdevice(model, each))
  if (guest === undefined && !nodes.some((each) => each.name === node && runsQdevice(model, asServer(each))))
    return undefined
  const lostVotes = (votes?.find((each) => each.node === node)?.votes ?? 1) + margin.qdeviceVotes
  const sentence = `${guest === undefined ? node : guestTitle(guest)} runs the QDevice, so the QDevice vote would be lost too.`
  const statement: Statement = { topic: 'quorum', severity: 'warning', sentence }
  return { costsQuorum: margin.presentVotes - lostVotes < margin.neededVotes, statement }
}

/**
 * Lists the nodes that would reset themselves if they lost quorum. Being the HA manager is not enough, because the
 * manager closes its watchdog when it loses quorum.
 */
function selfFencingNodes({ nodes }: ClusterModel): readonly string[] {
  return nodes.filter(({ online, lrm }) => online === true && lrm?.watchdog === 'active').map(({ name }) => name)
}

const wouldReset = (names: string, count: number) => `${names} would reset ${count === 1 ? 'itself' : 'themselves'}`

function describeQuorum({ model, settings }: WhatIfCluster, node: string, costsQuorum: boolean): Statement[] {
  const fencing = selfFencingNodes(model)
  if (costsQuorum) {
    const rest = fencing.filter((name) => name !== node)
    const resets = `${list(rest)} ${rest.length === 1 ? 'resets itself' : 'reset themselves'}`
    const sentence =
      rest.length === 0
        ? 'Quorum would be lost. Guests on the other nodes would keep running, but none could be started or changed.'
        : `Quorum would be lost. After about a minute, ${wouldReset(list(rest), rest.length)}, which would stop the guests there too.`
    return [
      {
        topic: 'quorum',
        severity: 'critical',
        sentence,
        brief: rest.length === 0 ? 'quorum is lost' : `quorum is lost and ${resets}`,
      },
    ]
  }
  const holds: Statement = { topic: 'quorum', severity: 'ok', sentence: 'The cluster would keep quorum.' }
  if (settings?.corosyncLinks !== 1 || fencing.length === 0) return [holds]
  const sentence = `Corosync has only one link. If that network failed instead, ${wouldReset(namesOf(fencing.map((name) => ({ name }))), fencing.length)}.`
  return [holds, { topic: 'quorum', severity: 'info', sentence }]
}

function describeCeph({ outcome, reason }: CephOutlook): Statement {
  if (outcome === 'writable') return { topic: 'ceph', severity: 'ok', sentence: 'Ceph would stay writable.' }
  if (outcome === 'unknown')
    return { topic: 'ceph', severity: 'warning', sentence: `Ceph may block I/O: ${reason}.`, brief: 'Ceph may block' }
  const sentence = `Ceph would block I/O, and the guests that use it would hang on every node: ${reason}.`
  return { topic: 'ceph', severity: 'critical', sentence, brief: 'Ceph blocks' }
}

function unseenOfCluster(cluster: WhatIfCluster, guests: readonly GuestPrediction[]): string[] {
  const { settings, model, ceph, grantCommand = '' } = cluster
  const moved = guests.filter(({ outcome }) => outcome === 'restarts' || outcome === 'uncertain')
  const unread = guests.filter(({ guest }) => guest.startNeeds === undefined)
  const isHidden = guests.some(({ reason }) => reason?.includes('the watchdog cannot see') === true)
  const custom = model.ceph === undefined ? [] : (ceph?.pools.filter(({ hasCustomRule }) => hasCustomRule) ?? [])
  const sentences = [
    settings === undefined && 'The HA rules, corosync links and storage server addresses have not been fetched.',
    unread.length > 0 && `The configuration of ${unread.length} of the node’s guests has not been fetched.`,
    isHidden &&
      `Bridges and mapped resources are visible only with SDN.Audit and Mapping.Audit. ${grantCommand}`.trim(),
    moved.length > 0 &&
      settings !== undefined &&
      settings.scheduler !== 'basic' &&
      `HA uses the ${settings.scheduler} scheduler. Its choice of node cannot be predicted, so every allowed node was checked.`,
    custom.length > 0 &&
      `Ceph’s placement rule for ${list(custom.map(({ name }) => name))} is not the default. This prediction assumes one copy per host.`,
  ]
  return sentences.filter((sentence) => sentence !== false)
}
