import { findHostPolicy } from '../power/arbiter.ts'
import { isBmc } from '../power/outlets.ts'
import { isIdle } from '../queries/plan-progress.ts'
import { activePowerOutage, findUpsHostPolicy } from '../queries/supply.ts'
import type { DeviceRef } from '../state/features/power.ts'
import type { OffCause } from '../state/features/starts.ts'
import type { HostPolicy } from '../state/policy.ts'
import { listHostOutlets } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import type { UpsHostPolicy } from '../state/ups-policy.ts'
import { getMacAddresses, listConfiguredDestinations, listDestinations } from './addresses.ts'

// This file says which means a host has, and which of them can be relied on.

export function findBmc(state: State, host: HostPolicy): DeviceRef | undefined {
  return listHostOutlets(host).find((ref) => isBmc(state, ref))
}

/** Returns what the firmware does when power returns, if the host's BMC reports that. */
export function findRestorePolicy(state: State, host: HostPolicy) {
  const bmc = findBmc(state, host)
  return bmc && state.liveDevices[bmc.device]?.readings[bmc.outlet]?.restorePolicy
}

/** Reports whether the firmware is known to leave a host off when it gets power. The BMC knows the current setting. */
export function doesFirmwareStayOff(state: State, host: HostPolicy, after: OffCause): boolean {
  const policy = findRestorePolicy(state, host)
  if (policy !== undefined) return policy === 'off' || (policy === 'last' && after === 'shutdown')
  return state.hosts[host.name]?.starts?.[after]?.failed.includes('firmware') === true
}

/** Reports whether a packet can be sent for the host at all. It may well not start it. */
export function canTryWaking(state: State, host: HostPolicy): boolean {
  return listDestinations(state, host).length > 0 || getMacAddresses(state, host)?.proxmox !== undefined
}

/** Reports whether the watchdog's own packets can be relied on. A learned address must have woken the host first. */
export function canWakeDirectly(state: State, host: HostPolicy): boolean {
  if (listConfiguredDestinations(state, host).length > 0) return true
  return getMacAddresses(state, host)?.hasWoken === true && listDestinations(state, host).length > 0
}

/** Returns whether Proxmox has an address for waking the host, or undefined if that is unknown. */
export function isWakeableByProxmox({ powerSites }: State, { name, cluster }: HostPolicy): boolean | undefined {
  return powerSites[cluster]?.nodes.find(({ host }) => host === name)?.wakeable
}

/** Reports whether another node of the host's cluster may be up and able to send the packet. */
export function mayBeWokenByPeer(state: State, host: HostPolicy): boolean {
  if (isWakeableByProxmox(state, host) === false) return false
  const mayBeUp = ({ name }: HostPolicy) => {
    const progress = activePowerOutage(state)?.hosts[name]
    return (progress === undefined || isIdle(progress)) && state.liveHosts[name]?.verdict !== 'down'
  }
  const nodes = state.powerSites[host.cluster]?.nodes ?? []
  return (
    state.policy.hosts.some((other) => other.cluster === host.cluster && other.name !== host.name && mayBeUp(other)) ||
    nodes.some((node) => node.host === undefined && node.online)
  )
}

/** Reports whether a host's packet may have to come from another node, and none is up yet. */
export function needsPeerToWake(state: State, { host: name, startBy }: UpsHostPolicy): boolean {
  const host = findHostPolicy(state, name)
  if (host === undefined || !startBy.includes('wake') || canWakeDirectly(state, host)) return false
  return isWakeableByProxmox(state, host) !== false && !mayBeWokenByPeer(state, host)
}

/** Reports whether the plan can do without a host's outlet. The restart also tries Wake-on-LAN if that is unknown. */
export function isKnownToBeWakeable(state: State, name: string): boolean {
  const host = findHostPolicy(state, name)
  if (host === undefined || findUpsHostPolicy(state.policy.ups, name)?.startBy.includes('wake') !== true) return false
  return canWakeDirectly(state, host) || isWakeableByProxmox(state, host) === true
}

/** Reports whether Wake-on-LAN is the only means that is expected to start a host after a shutdown. */
export function dependsOnWaking(state: State, name: string): boolean {
  const host = findHostPolicy(state, name)
  if (host === undefined || !isKnownToBeWakeable(state, name) || findBmc(state, host) !== undefined) return false
  return host.levels.length === 0 || doesFirmwareStayOff(state, host, 'shutdown')
}

/** Reports whether the owner has left a method out of the host's `startBy`. */
export function isRuledOut({ policy }: State, host: string, method: 'wake' | 'outlet'): boolean {
  const hostPlan = findUpsHostPolicy(policy.ups, host)
  return hostPlan?.hasOwnStartBy === true && !hostPlan.startBy.includes(method)
}

/** Adds Wake-on-LAN to the default methods of a host whose address was only learned. */
export function withLearnedMethods(state: State, hostPlan: UpsHostPolicy): UpsHostPolicy {
  const host = findHostPolicy(state, hostPlan.host)
  const isComplete = isRuledOut(state, hostPlan.host, 'wake') || hostPlan.startBy.includes('wake')
  if (isComplete || host === undefined || !canTryWaking(state, host)) return hostPlan
  return { ...hostPlan, startBy: hostPlan.startBy.toSpliced(1, 0, 'wake') }
}
