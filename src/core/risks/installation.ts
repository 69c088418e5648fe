import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { describeUnmatchedRunsIn, getDependencies, isWatchdogGuest, runsWatchdog } from '../dependencies/queries.ts'
import { formatGuestName, formatShortList } from '../format.ts'
import { isExcludedFromRecovery } from '../guests/recover.ts'
import { findTimerProof, getTimerCommand } from '../queries/hardware-timer.ts'
import { arePrimaryOutletsProven, hasPassedLoadTest } from '../queries/proofs.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { findOnlyNodeHost, findSingleNodeCluster } from '../state/single-node.ts'
import type { State } from '../state/types.ts'
import { recommendOutletTest } from '../what-if/manual-cut.ts'

export function createNoPowerDeviceRisk(subjects: readonly string[]): Risk {
  const sentence = 'No host has a power device, so a hung host is reported but not restarted.'
  return createRisk('no-power-device', sentence, { subjects })
}

export function createUnmatchedRunsInRisk(runsIn: string | number): Risk {
  const { sentence, remedy } = describeUnmatchedRunsIn(runsIn)
  return createRisk('runs-in-unmatched', sentence, { remedy })
}

/** Returns a risk if there are hosts that neither an outlet nor a hardware timer would restart. */
export function listResetRisks(state: State): Risk[] {
  const { hosts } = state.policy
  const otherHosts = listOtherHosts(state)
  const { peers, peersConfigured } = getClusterFeeds(state)
  const bareNodes = hosts
    .filter(({ name, cluster, levels }) => levels.length === 0 && peers[cluster]?.nodes.includes(name))
    .flatMap(({ name }) => (findTimerProof(state, name) ? [] : name))
  const hasOneNode = (findSingleNodeCluster(state) ?? findOnlyNodeHost(hosts, peersConfigured)) !== undefined
  const usesTimers = hosts.some(({ name }) => state.hosts[name]?.timer) || (hasOneNode && bareNodes.length === 1)
  // A host that is not a node is listed only if no host has an outlet. Otherwise it was probably left out on purpose.
  if (otherHosts.length > 0 && hosts.every(({ levels }) => levels.length === 0) && !usesTimers)
    return [createNoPowerDeviceRisk([...new Set([...otherHosts.map(({ name }) => name), ...bareNodes])])]
  if (bareNodes[0] === undefined) return []
  const sentence = `Nothing restarts ${formatShortList(bareNodes)} after a hang, without an outlet or a proved hardware timer.`
  return [createRisk('no-reset', sentence, { subjects: bareNodes, command: getTimerCommand(state, bareNodes[0]) })]
}

export function listUnprovenOutletRisks(state: State): Risk[] {
  const { unverified = [], loadTested = [] } = Object.groupBy(
    listOtherHosts(state).filter((host) => host.levels.length > 0 && !arePrimaryOutletsProven(state, host)),
    (host) => (hasPassedLoadTest(state, host) ? 'loadTested' : 'unverified'),
  )
  const risks: Risk[] = []
  if (unverified[0] !== undefined) {
    const { sentence: remedy, command } = recommendOutletTest(state, unverified[0])
    const details = { subjects: unverified.map(({ name }) => name), remedy, command }
    risks.push(createRisk('outlet-unproven', `${formatOutletsOf(unverified)} not been verified.`, details))
  }
  if (loadTested[0] !== undefined) {
    const sentence = `${formatOutletsOf(loadTested)} passed the load test. Only a cut shows that a host boots again, and in act mode the test moves its guests away first.`
    const command = `outlets verify ${loadTested[0].name} --drain`
    const details = { subjects: loadTested.map(({ name }) => name), cause: 'boot', command }
    risks.push(createRisk('outlet-unproven', sentence, { ...details, severity: 'info', isLimit: true }))
  }
  return risks
}

/** The watchdog never power-cycles the host that it runs on, so that host needs no outlet. */
const listOtherHosts = (state: State) => state.policy.hosts.filter(({ name }) => runsWatchdog(state, name) !== 'yes')

/** Offers the repairs on which the owner has not decided, if a guest would benefit. */
export function listRepairRisks(state: State, clusters: readonly ClusterModel[], undecided: readonly string[]): Risk[] {
  const guests = listRepairableGuests(state, clusters)
  // A hang can be detected only in a VM with a guest agent, and few VMs have the device that reports a panic.
  const vms = guests.filter(({ agent, watchdog }) => agent && watchdog === undefined)
  const risks: Risk[] = []
  if (state.policy.guests?.restart !== true && guests.length > 0) {
    const sentence = 'Guests that Proxmox leaves down after a crash, a blackout or a storage outage are not restarted.'
    // An owner who has set `restart: false` has made the choice.
    const isAccepted = !undecided.includes('restart')
    risks.push(createRisk('no-guest-restart', sentence, { subjects: guests.map(formatGuestName), isAccepted }))
  }
  if (undecided.includes('recover') && vms.length > 0) {
    const sentence = 'A VM that hangs is not reset. A reset would bring it back, but loses its unsaved data.'
    risks.push(createRisk('no-vm-reset', sentence, { subjects: vms.map(formatGuestName) }))
  }
  return risks
}

/** Lists the running guests, except for those that a tag excludes and the watchdog's own, which it cannot repair. */
function listRepairableGuests(state: State, clusters: readonly ClusterModel[]): GuestModel[] {
  const dependencies = getDependencies(state)
  return clusters.flatMap(({ cluster, guests }) =>
    guests.filter(
      (guest) => guest.running && !isExcludedFromRecovery(guest) && !isWatchdogGuest(dependencies, cluster, guest.id),
    ),
  )
}

function formatOutletsOf(hosts: readonly HostPolicy[]): string {
  const names = formatShortList(hosts.map(({ name }) => name))
  return hosts.length === 1 ? `The outlet of ${names} has` : `The outlets of ${names} have`
}
