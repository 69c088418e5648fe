import { listActiveHolds } from '../actions/holds.ts'
import { toRecordKey } from '../alert-catalog/names.ts'
import type { Hold } from '../codes.ts'
import { findQdeviceProvider } from '../dependencies/order.ts'
import { shellQuote } from '../escape.ts'
import { formatDurationText, formatList } from '../format.ts'
import { activeUpdateRun } from '../queries/active-update.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import type { HostFacts, HostProblem } from '../state/features/update-host.ts'
import type { BlockingAlert, ClusterStateForUpdate } from '../state/features/update-observation.ts'
import type { UpdatesPolicy } from '../state/features/updates.ts'
import type { State } from '../state/types.ts'
import { HOUR_MS, type Instant } from '../time.ts'
import { findTwoNodePeer, runningGuestsOnNode } from './cluster-state.ts'
import type { HostContext, InspectedHostContext } from './host-context.ts'

function temporaryBlockerIf(condition: boolean, code: string, sentence: string): Hold[] {
  return condition ? [{ code, sentence }] : []
}

export function permanentBlockerIf(condition: boolean, code: string, sentence: string): Hold[] {
  return condition ? [{ code, sentence, lasting: true }] : []
}

/**
 * Returns a blocking condition if a power failure is in progress. An update waits without a deadline until the power
 * failure is over.
 */
export function powerFailureBlocker(state: State, now: Instant): Hold | undefined {
  return listActiveHolds(state, 'update', {}, now, ['battery'])[0]
}

/** Returns the cluster conditions that block an update. They are checked again before every disruptive action. */
export function clusterBlockers(state: State, context: HostContext, now: Instant): Hold[] {
  const { clusterState, node } = context
  const { uncertaintyReason, ha, tasks } = clusterState
  const lockedGuests = runningGuestsOnNode(clusterState, node.node).filter((guest) => guest.locked)
  return [
    ...nodeBlockers(state, context),
    ...quorumBlockers(state, context),
    ...temporaryBlockerIf(uncertaintyReason !== undefined, 'split-brain-risk', uncertaintyReason ?? ''),
    ...temporaryBlockerIf(ha.busy !== undefined, 'ha-transition', ha.busy ?? ''),
    ...temporaryBlockerIf(
      ha.disarmed && !isDisarmedByUpdate(state),
      'ha-disarmed',
      'HA is disarmed and will ignore maintenance commands until it is re-armed.',
    ),
    ...tasks.map((sentence) => ({ code: 'task-running', sentence })),
    ...lockedGuests.map(({ name, lock }) => ({ code: 'guest-locked', sentence: `${name} is locked (${lock}).` })),
    ...cephBlockers(clusterState),
    ...listActiveHolds(state, 'update-take-out', {}, now, ['battery']),
  ]
}

function nodeBlockers(state: State, { clusterState, node: ownNode }: HostContext): Hold[] {
  const switchingTargets = Object.values(state.operations).map(({ target }) => target)
  return clusterState.nodes.flatMap(({ node, host = '', online, stopping, inMaintenance }) => {
    if (!online) return [{ code: 'node-offline', sentence: `${node} is offline.` }]
    return [
      // Corosync takes seconds to notice a failed node, so the probes may detect it first.
      ...temporaryBlockerIf(
        (state.liveHosts[host]?.failures ?? 0) > 0,
        'node-offline',
        `${node} is not responding to probes.`,
      ),
      ...temporaryBlockerIf(stopping, 'node-stopping', `${node} is shutting down, or is restarting its HA service.`),
      ...temporaryBlockerIf(
        switchingTargets.includes(host),
        'cycle-in-flight',
        `${node} is being turned on, turned off or power-cycled.`,
      ),
      ...temporaryBlockerIf(inMaintenance && node !== ownNode.node, 'maintenance', `${node} is in HA maintenance.`),
    ]
  })
}

function isDisarmedByUpdate(state: State): boolean {
  return activeUpdateRun(state)?.hosts.some(({ haRelease }) => haRelease?.method === 'disarm') === true
}

/** Reports whether the run has shut down the guest of the QDevice. Its vote cannot return until the run goes on. */
function hasStoppedQdevice(state: State, { dependencies, cluster }: ClusterStateForUpdate): boolean {
  const provider = findQdeviceProvider(dependencies, cluster)
  const moves = activeUpdateRun(state)?.hosts.find(({ host }) => host === provider?.host)?.guests ?? []
  const move = moves.find(({ guest }) => guest === provider?.guest?.id)
  return move?.handling === 'shut-down' && (move.step === 'leaving' || move.step === 'away')
}

/**
 * Checks that the cluster would still have quorum and a responding API endpoint while this node is down. Returns a
 * blocking condition if it would not. Single-node clusters are exempt.
 */
function quorumBlockers(state: State, { clusterState, node: { node } }: HostContext): Hold[] {
  const { margin, nodes, ha } = clusterState
  if (nodes.length === 1) return []
  const isTwoNodeCluster = findTwoNodePeer(clusterState, node) !== undefined
  if (isTwoNodeCluster && state.policy.updates?.twoNodes === 'disarm-ha') {
    const needsDisarm = ha.inUse || ha.nodesHoldingWatchdog.length > 0
    return permanentBlockerIf(
      needsDisarm && ha.disarmBlocker !== undefined,
      'privileges',
      `HA cannot be disarmed: ${ha.disarmBlocker}.`,
    )
  }
  if (margin.qdevice !== 'none' && margin.qdevice !== 'connected' && !hasStoppedQdevice(state, clusterState)) {
    const scopeSuffix = margin.withQdevice === undefined ? '' : ' on every node'
    return [{ code: 'qdevice', sentence: `The QDevice is not voting${scopeSuffix}; check \`pvecm status\`.` }]
  }
  if (margin.isQuorumCritical[node] === true) {
    const lasting = margin.missingVotes === 0
    const sentence = `Without ${node} the cluster would lose quorum: it currently has ${margin.presentVotes} votes and needs ${margin.neededVotes}.`
    const remedy = `Add a QDevice or a node${isTwoNodeCluster ? ', or set updates.twoNodes to disarm-ha' : ''}.`
    return [{ code: 'quorum-cost', sentence: lasting ? `${sentence} ${remedy}` : sentence, lasting }]
  }
  // The quorum margin assumes that the QDevice runs outside the cluster. If it runs on this node, the QDevice's votes
  // are lost together with the node's vote.
  if (clusterState.qdeviceNode === node && margin.presentVotes - 1 - margin.qdeviceVotes < margin.neededVotes) {
    const sentence = `${node} runs the cluster’s QDevice, so the cluster would lose quorum while the node is down. Move the QDevice to another machine.`
    return [{ code: 'quorum-cost', sentence, lasting: true }]
  }
  return temporaryBlockerIf(
    !nodes.some((other) => other.node !== node && other.isResponding),
    'single-endpoint',
    `Only ${node} responds to API calls, so the cluster could not be monitored while it reboots. Add more endpoints to the proxmox section of the configuration.`,
  )
}

export function cephBlockers({ ceph }: ClusterStateForUpdate): Hold[] {
  const healthIssues = ceph?.failingChecks ?? []
  return temporaryBlockerIf(healthIssues.length > 0, 'ceph', `Ceph is not healthy: ${formatList(healthIssues)}.`)
}

/** A UPS that never reports its charge counts as charged once it has been on mains power for this long. */
const RECHARGE_MS = 8 * HOUR_MS

/** Returns why a UPS cannot be relied on to have the charge that an update needs, if there is a reason. */
function findChargeDoubt(
  state: State,
  { minChargePercent }: UpdatesPolicy,
  ups: string,
  now: Instant,
): string | undefined {
  const chargePercent = state.liveUps[ups]?.heard?.chargePercent
  if (minChargePercent === 0 || (chargePercent ?? 0) >= minChargePercent) return undefined
  if (chargePercent !== undefined) return `UPS ${ups} has less than ${minChargePercent} % charge.`
  const { tells, restoredAt } = state.upsUnits[ups] ?? {}
  if (tells?.includes('charge'))
    return `The charge of UPS ${ups} is unknown. If it stays so, set updates.minCharge to 0.`
  if (restoredAt === undefined || elapsedSinceMs(state, restoredAt, now) >= RECHARGE_MS) return undefined
  return `UPS ${ups} does not report its charge, and was on battery less than ${formatDurationText(RECHARGE_MS)} ago.`
}

/**
 * Returns the conditions that block starting work on a host. They are not rechecked later, because the update itself
 * raises alerts and delays replication.
 */
export function updateStartBlockers(state: State, policy: UpdatesPolicy, context: HostContext, now: Instant): Hold[] {
  const { clusterState, node, alerts, isPatching } = context
  // Wait if one of the watchdog instances is unhealthy. The host to be updated may run a second instance, and etcd
  // could lose its majority if both are down.
  const isDegraded = state.alerts[toRecordKey('WatchdogPairDegraded')]?.raised?.holds === true
  const { missingPrivileges: missing, replication } = clusterState
  const staleJobs = replication.filter(({ isStale }) => isStale).map(({ job }) => job)
  const chargeDoubts = (state.policy.ups?.units ?? []).flatMap(
    ({ name }) => findChargeDoubt(state, policy, name, now) ?? [],
  )
  return [
    ...permanentBlockerIf(missing.length > 0, 'privileges', `The API token lacks ${formatList(missing)}.`),
    ...temporaryBlockerIf(node.inMaintenance, 'maintenance', `${node.node} is in HA maintenance.`),
    ...temporaryBlockerIf(
      staleJobs.length > 0,
      'replication',
      `Replication is failing or overdue: ${formatList(staleJobs)}.`,
    ),
    ...temporaryBlockerIf(chargeDoubts.length > 0, 'ups-charge', chargeDoubts.join(' ')),
    ...temporaryBlockerIf(isDegraded, 'pair-degraded', 'Not all watchdog instances are healthy.'),
    ...listActiveHolds(state, 'update-take-out', { patching: isPatching }, now, ['work']),
    ...alertBlockers(alerts),
  ]
}

function alertBlockers(alerts: readonly BlockingAlert[]): Hold[] {
  const [first] = alerts
  if (first === undefined) return []
  const names = alerts.map(({ name, node, host, isIgnored }) => {
    const place = node ?? host
    return `${name}${place === undefined ? '' : ` on ${place}`}${isIgnored ? ' (ignored, not silenced)' : ''}`
  })
  const matchers = Object.entries({ alertname: first.name, node: first.node, host: first.host, guest: first.guest })
    .flatMap(([label, value]) => (value === undefined ? [] : shellQuote(`${label}=${value}`)))
    .join(' ')
  const sentence = `A blocking alert is firing: ${formatList([...new Set(names)])}. If it is safe to go ahead, silence each one, as in \`proxmox-watchdog alerts silence ${matchers} --for 2h\`.`
  return [{ code: 'blocking-alert', sentence }]
}

export function packageManagerBlockers({ host, facts }: InspectedHostContext): Hold[] {
  return temporaryBlockerIf(facts.packagesBusy, 'packages-busy', `apt or dpkg is already running on ${host}.`)
}

export function serviceBlockers({ host, facts: { servicesDown } }: InspectedHostContext): Hold[] {
  return temporaryBlockerIf(
    servicesDown.length > 0,
    'services',
    `These services are not running on ${host}: ${formatList(servicesDown)}.`,
  )
}

export function hostProblemBlockers(problems: readonly HostProblem[], reboots: boolean): Hold[] {
  return problems.flatMap(({ code, sentence, blocks }) =>
    permanentBlockerIf(blocks === 'upgrade' || (reboots && blocks === 'reboot'), code, sentence),
  )
}

/**
 * Returns the reasons why the host needs a reboot. Proxmox does not write /run/reboot-required for a new kernel, so the
 * running kernel is compared with the kernel that would boot next.
 */
export function listRebootReasons({ boot, rebootReasons }: HostFacts): readonly string[] {
  return [...(boot.runningKernel === boot.nextKernel ? [] : [`kernel ${boot.nextKernel}`]), ...rebootReasons]
}
