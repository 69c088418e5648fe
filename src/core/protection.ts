import type { ClusterModel, GuestModel } from './cluster/model-types.ts'
import type { PROTECTION_GAP_CODES } from './codes.ts'
import { describeUnmatchedRunsIn, getDependencies, isWatchdogGuest, runsWatchdog } from './dependencies/queries.ts'
import { formatList, formatShortList } from './format.ts'
import { isExcludedFromRecovery } from './guests/recover.ts'
import { findTimerProof } from './queries/hardware-timer.ts'
import { arePrimaryOutletsProven, hasPassedLoadTest } from './queries/proofs.ts'
import { getClusterFeeds } from './state/initial.ts'
import type { HostPolicy } from './state/policy.ts'
import type { State } from './state/types.ts'
import { describeUnknownOwnHost, findEarlyStop } from './ups/return-outlook.ts'
import { listAlertPathRisks } from './ups/risks.ts'
import { listDependencyRisks } from './what-if/dependency-risks.ts'
import { recommendOutletTest } from './what-if/manual-cut.ts'
import type { UnprotectedHosts } from './what-if/unprotected-hosts.ts'

/** A part of the set-up that is still missing, with the command that completes it. */
export type ProtectionGap = {
  readonly code: (typeof PROTECTION_GAP_CODES)[number]
  readonly sentence: string
  readonly command: string
  /** Set if it takes more hardware, another layout or act mode to close the gap. */
  readonly isLimit?: true
}

/**
 * Information about the configuration and the running process. `listProtectionGaps` needs it in addition to `State`.
 */
export type ProtectionFacts = {
  readonly hasProxmox: boolean
  readonly channelCount: number
  readonly heartbeatCount: number
  /** The changed settings that take effect only after a restart. */
  readonly needsRestart: readonly string[]
  /** The hosts that would not be recovered, according to the latest predictions. */
  readonly unprotectedHosts?: readonly UnprotectedHosts[]
  /** The keys under `guests` that the owner has set neither to true nor to false. */
  readonly undecidedRepairs?: readonly ('restart' | 'recover')[]
  readonly clusters?: readonly ClusterModel[]
}

/** Lists the gaps in the set-up, in the order in which they should be fixed. */
export function listProtectionGaps(state: State, installation: ProtectionFacts): ProtectionGap[] {
  const { hasProxmox, channelCount, heartbeatCount, needsRestart, unprotectedHosts = [] } = installation
  const { mode, hosts, updates } = state.policy
  const gaps: ProtectionGap[] = []
  const add = (code: ProtectionGap['code'], sentence: string, command: string) =>
    gaps.push({ code, sentence, command: `sudo ${command}` })
  const addLimit = (code: ProtectionGap['code'], sentence: string, command: string) =>
    gaps.push({ code, sentence, command: `sudo ${command}`, isLimit: true })
  const setup = (step: string) => `proxmox-watchdog setup ${step}`

  if (needsRestart.length > 0) {
    const sentence = `Changes to ${formatList(needsRestart)} take effect only after a restart.`
    add('restart-needed', sentence, 'systemctl restart proxmox-watchdog')
  }
  if (!hasProxmox) add('no-proxmox', 'Guests, storage, quorum and backups are not monitored.', setup('proxmox'))
  if (channelCount === 0)
    add('no-channel', 'No notification channel is configured, so you will get no alerts.', setup('notifications'))
  if (heartbeatCount === 0) {
    add(
      'no-heartbeat',
      'No heartbeat is configured, so you will not be alerted if the watchdog stops.',
      setup('notifications'),
    )
  }
  // The watchdog never power-cycles the host that it runs on, so that host needs no outlet.
  const otherHosts = hosts.filter(({ name }) => runsWatchdog(state, name) !== 'yes')
  const switchableHosts = otherHosts.filter(({ levels }) => levels.length > 0)
  const { peers } = getClusterFeeds(state)
  const bareNodes = hosts
    .filter(({ name, cluster, levels }) => levels.length === 0 && peers[cluster]?.nodes.includes(name))
    .flatMap(({ name }) => (findTimerProof(state, name) ? [] : name))
  const usesTimers =
    hosts.some(({ name }) => state.hosts[name]?.timer) || (hosts.length === 1 && bareNodes.length === 1)
  // A host that is not a node is listed only if no host has an outlet. Otherwise it was probably left out on purpose.
  if (otherHosts.length > 0 && switchableHosts.length === 0 && !usesTimers) {
    addLimit(
      'no-power-device',
      'No host has a power device, so a hung host is reported but not restarted.',
      setup('power'),
    )
  } else if (bareNodes[0] !== undefined) {
    const sentence = `Nothing restarts ${formatShortList(bareNodes)} after a hang, without an outlet or a proved hardware timer.`
    const command = ['pending', 'active'].includes(state.hosts[bareNodes[0]]?.timer?.state ?? '') ? 'test' : 'hardware'
    addLimit(
      'no-reset',
      sentence,
      updates ? `proxmox-watchdog node-watchdog ${command} ${bareNodes[0]}` : setup('updates'),
    )
  }
  const { unverified = [], loadTested = [] } = Object.groupBy(
    switchableHosts.filter((host) => !arePrimaryOutletsProven(state, host)),
    (host) => (hasPassedLoadTest(state, host) ? 'loadTested' : 'unverified'),
  )
  if (unverified[0] !== undefined) {
    const { sentence, command } = recommendOutletTest(state, unverified[0])
    add(
      'outlet-unproven',
      `${formatOutletsOf(unverified)} not been verified. ${sentence}`,
      `proxmox-watchdog ${command}`,
    )
  }
  if (loadTested[0] !== undefined) {
    const sentence = `${formatOutletsOf(loadTested)} passed the load test. Only a cut shows that a host boots again, and in act mode the test moves its guests away first.`
    addLimit('outlet-unproven', sentence, `proxmox-watchdog outlets verify ${loadTested[0].name} --drain`)
  }
  const { unmatchedRunsIn } = getDependencies(state)
  if (unmatchedRunsIn !== undefined) {
    const { sentence, remedy } = describeUnmatchedRunsIn(unmatchedRunsIn)
    add('runs-in-unmatched', `${sentence} ${remedy}`, 'proxmox-watchdog config check')
  }
  for (const { sentence, hosts, isLimit } of unprotectedHosts) {
    const addGap = isLimit ? addLimit : add
    addGap('unrecoverable-host', sentence, `proxmox-watchdog what-if ${hosts[0]}`)
  }
  for (const {
    code,
    sentence,
    hosts: [host],
  } of listDependencyRisks(state)) {
    add(code, sentence, `proxmox-watchdog what-if${host === undefined ? '' : ` ${host}`}`)
  }
  // An owner who has set `stayUp: false` has made the choice.
  const earlyStop = state.policy.ups?.stayUp === false ? undefined : findEarlyStop(state)
  if (earlyStop?.isCuredByStayingUp) add('stays-off', earlyStop.sentence, setup('ups'))
  else if (earlyStop !== undefined) addLimit('stays-off', earlyStop.sentence, 'proxmox-watchdog ups plan')
  const unknownOwnHost = describeUnknownOwnHost(state)
  if (unknownOwnHost !== undefined) addLimit('stays-off', unknownOwnHost, 'proxmox-watchdog ups plan')
  for (const { sentence } of listAlertPathRisks(state)) addLimit('no-alert-path', sentence, 'proxmox-watchdog ups plan')
  const { undecidedRepairs = [], clusters = [] } = installation
  const guests = listRepairableGuests(state, clusters)
  if (undecidedRepairs.includes('restart') && guests.length > 0) {
    const sentence = 'Guests that Proxmox leaves down after a crash, a blackout or a storage outage are not restarted.'
    add('no-guest-restart', sentence, setup('proxmox --restart-guests'))
  }
  // A hang can be detected only in a VM with a guest agent, and few VMs have the device that reports a panic.
  if (undecidedRepairs.includes('recover') && guests.some(({ agent, watchdog }) => agent && watchdog === undefined)) {
    const sentence = 'A VM that hangs is not reset. A reset would bring it back, but loses its unsaved data.'
    add('no-vm-reset', sentence, setup('proxmox --reset-hung-vms'))
  }
  if (mode === 'dry-run')
    add('dry-run', 'The watchdog is in dry-run mode, so it only reports what it would do.', setup('act'))
  return gaps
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
