import { findHostPolicy } from '../power/arbiter.ts'
import { findFailedStart, hasFailedToBootInTest } from '../queries/proofs.ts'
import type { OffCause } from '../state/features/starts.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import type { UpsHostPolicy, UpsPolicy } from '../state/ups-policy.ts'
import { getMacAddresses, listConfiguredDestinations } from './addresses.ts'
import {
  canWakeDirectly,
  dependsOnWaking,
  doesFirmwareStayOff,
  findBmc,
  findRestorePolicy,
  isKnownToBeWakeable,
} from './means.ts'

// This file predicts how a host would be started.

/** Returns what would start a host after a power cycle, or why nothing may. */
export function predictStartAfterCut(
  state: State,
  host: HostPolicy,
): 'firmware' | 'bmc' | 'wake' | 'failed-test' | 'stayed-off' {
  if (hasFailedToBootInTest(state, host.name)) return 'failed-test'
  if (findFailedStart(state, host.name, 'cut') !== undefined) return 'stayed-off'
  if (!doesFirmwareStayOff(state, host, 'cut')) return 'firmware'
  return findBmc(state, host) === undefined ? 'wake' : 'bmc'
}

/** Returns what is known about the host's firmware when power returns. */
export function predictFirmware(state: State, host: HostPolicy, after: OffCause): 'boots' | 'stays-off' | 'untested' {
  if (doesFirmwareStayOff(state, host, after)) return 'stays-off'
  if (findRestorePolicy(state, host) !== undefined) return 'boots'
  if (state.hosts[host.name]?.starts?.[after]?.startedBy === 'firmware') return 'boots'
  // No setting of a firmware boots a host after a shutdown but not after a cut.
  return doesFirmwareStayOff(state, host, 'cut') ? 'stays-off' : 'untested'
}

/**
 * Reports whether a cut could leave a host that was shut down off for good. Firmware on "Last State" would not boot it,
 * and many network cards forget Wake-on-LAN without power.
 */
export function mayNeedStandbyPower(state: State, host: HostPolicy): boolean {
  const firmware = predictFirmware(state, host, 'shutdown')
  if (firmware === 'boots' || findBmc(state, host) !== undefined) return false
  return firmware === 'stays-off' || getMacAddresses(state, host)?.hasFailed !== true
}

/** Reports whether a host depends on Wake-on-LAN, or may do so because its owner has configured it. */
export function mayDependOnWaking(state: State, name: string): boolean {
  const host = findHostPolicy(state, name)
  if (host === undefined || !isKnownToBeWakeable(state, name)) return false
  return (
    dependsOnWaking(state, name) ||
    (listConfiguredDestinations(state, host).length > 0 && mayNeedStandbyPower(state, host))
  )
}

/** A host, with the facts that only a running watchdog has. */
type StartableHost = HostPolicy & {
  readonly canWakeDirectly?: boolean
  /** Whether the host stayed off when its outlet was last cycled after a shutdown. */
  readonly ignoresOutlet?: boolean
}

export function withExperience(state: State, host: HostPolicy): StartableHost {
  const ignoresOutlet = findFailedStart(state, host.name, 'shutdown')?.failed.includes('firmware')
  return { ...host, canWakeDirectly: canWakeDirectly(state, host), ignoresOutlet }
}

/** The cluster data needed to decide whether each node can be started by Wake-on-LAN. */
type WakeOnLanCluster = {
  readonly nodes: readonly {
    readonly node: string
    readonly host?: string
    readonly online?: boolean
    /** Whether Proxmox has the node's MAC address, or undefined if that is unknown. */
    readonly wakeable?: boolean
  }[]
}

/**
 * How a host is restarted after the power failure plan has shut it down. If there is no reliable method, `kind` is
 * `nothing` and `sentence` explains why.
 */
export type RestartMethod =
  | { readonly kind: 'outlet' | 'packet' | 'node' | 'itself' }
  | { readonly kind: 'nothing'; readonly sentence: string; readonly remedy: string }

const NO_START_METHOD_REMEDY =
  'Give it an outlet with `proxmox-watchdog setup power`, or a MAC address with `proxmox-watchdog setup ups --ups-wake HOST=MAC`.'

/**
 * Returns the restart method of each host that the plan shuts down. Stages restart in reverse order.
 *
 * Proxmox needs a running node and the target's MAC address to send a Wake-on-LAN packet
 * (`POST /nodes/{node}/wakeonlan`, PVE/API2/Nodes.pm in pve-manager 9.2). If all nodes are off, the watchdog must start
 * the first one directly, for example by sending the packet itself.
 */
export function computeRestartMethods(
  policy: UpsPolicy,
  hosts: readonly StartableHost[],
  sites: readonly WakeOnLanCluster[],
): ReadonlyMap<string, RestartMethod> {
  const found = new Map<string, RestartMethod>()
  const findStageIndex = (host: string) => policy.stages.findIndex((stage) => stage.hosts.includes(host))
  const runsHere = (host: string) => hosts.find(({ name }) => name === host)?.runsHere === true
  const runningHosts = new Set<string>()
  for (const { nodes } of sites) {
    for (const { node, host, online } of nodes) {
      const staysUp = host === undefined || findStageIndex(host) < 0 || runsHere(host)
      if (staysUp && online !== false) runningHosts.add(host ?? `node ${node}`)
    }
  }
  for (let stage = policy.stages.length - 1; stage >= 0; stage -= 1) {
    const stageHosts = policy.hosts.filter(({ host }) => findStageIndex(host) === stage)
    const independentMethods = stageHosts.map((hostPlan) => ({
      fed: hostPlan,
      by: independentStartMethod(hostPlan, hosts, runsHere(hostPlan.host)),
    }))
    for (const { fed: hostPlan, by: kind } of independentMethods) {
      if (kind === undefined) continue
      found.set(hostPlan.host, { kind })
      runningHosts.add(hostPlan.host)
    }
    const peerWakeMethods = independentMethods
      .filter(({ by }) => by === undefined)
      .map(({ fed: hostPlan }) => [hostPlan.host, resolvePeerWakeMethod(hostPlan, sites, runningHosts)] as const)
    for (const [host, restartMethod] of peerWakeMethods) {
      const hasStayedOff = restartMethod.kind === 'nothing' && hosts.find(({ name }) => name === host)?.ignoresOutlet
      found.set(host, hasStayedOff ? describeIgnoredOutlet(host) : restartMethod)
      if (restartMethod.kind === 'node') runningHosts.add(host)
    }
  }
  return found
}

function describeIgnoredOutlet(host: string): RestartMethod {
  return {
    kind: 'nothing',
    sentence: `${host} stayed off when its outlet was last cycled after a shutdown.`,
    remedy: `Set its firmware to "Power On" after AC loss. To check that, shut it down and run \`proxmox-watchdog outlets cycle ${host}\`.`,
  }
}

function independentStartMethod(
  { host, startBy, mac }: UpsHostPolicy,
  hosts: readonly StartableHost[],
  isWatchdogHost: boolean,
): 'itself' | 'packet' | 'outlet' | undefined {
  if (isWatchdogHost) return 'itself'
  const { wakeOnLan, canWakeDirectly, ignoresOutlet, levels = [] } = hosts.find(({ name }) => name === host) ?? {}
  if (startBy.includes('wake') && (canWakeDirectly || (mac ?? wakeOnLan) !== undefined)) return 'packet'
  const hasOutlet = levels.length > 0 && ignoresOutlet !== true
  return startBy.includes('outlet') && hasOutlet ? 'outlet' : undefined
}

function resolvePeerWakeMethod(
  { host, startBy }: UpsHostPolicy,
  sites: readonly WakeOnLanCluster[],
  runningHosts: ReadonlySet<string>,
): RestartMethod {
  const noMethod = (sentence: string): RestartMethod => ({ kind: 'nothing', sentence, remedy: NO_START_METHOD_REMEDY })
  if (!startBy.includes('wake')) {
    return noMethod(
      `${host} can only restart automatically if its power is cut and restored. It will stay off if mains returns before the battery is empty.`,
    )
  }
  const site = sites.find(({ nodes }) => nodes.some((node) => node.host === host))
  const hostNode = site?.nodes.find((node) => node.host === host)
  if (site === undefined || hostNode === undefined) {
    return noMethod(`${host} cannot be started by Wake-on-LAN: it is not a node of any known Proxmox cluster.`)
  }
  if (hostNode.wakeable === false) {
    return noMethod(
      `${host} cannot be started by Wake-on-LAN: Proxmox does not know its MAC address (to set it, run \`pvenode config set --wakeonlan ADDRESS\` on ${hostNode.node}).`,
    )
  }
  const hasRunningPeer = site.nodes.some(
    (node) => node !== hostNode && runningHosts.has(node.host ?? `node ${node.node}`),
  )
  if (hasRunningPeer) return { kind: 'node' }
  return noMethod(
    `${host} cannot be started by Wake-on-LAN: no other node in its cluster would be running to send the packet.`,
  )
}
