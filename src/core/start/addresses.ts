import { findHostSubnet, getDependencies, listServices } from '../dependencies/queries.ts'
import { findBroadcastAddress, ROUTED } from '../dependencies/subnets.ts'
import { findUpsHostPolicy } from '../queries/supply.ts'
import type { Draft } from '../state/draft.ts'
import type { MacAddresses, WakeOnLan } from '../state/features/starts.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'

const LIMITED_BROADCAST = '255.255.255.255'
const WAKE_ON_LAN_PORT = 9

/** Returns the MAC addresses that were read for a host, unless it has been given another address since. */
export function getMacAddresses(state: State, { name, address }: HostPolicy): MacAddresses | undefined {
  const macs = state.hosts[name]?.macs
  return macs?.address === address ? macs : undefined
}

/** Returns the destinations that the configuration names for a host's Wake-on-LAN packets. */
export function listConfiguredDestinations({ policy }: State, { name, wakeOnLan }: HostPolicy): readonly WakeOnLan[] {
  const mac = findUpsHostPolicy(policy.ups, name)?.mac
  const fromPlan = mac === undefined ? [] : [{ mac, broadcast: LIMITED_BROADCAST, port: WAKE_ON_LAN_PORT }]
  return wakeOnLan === undefined ? fromPlan : [wakeOnLan, ...fromPlan]
}

/** Returns every destination to which the watchdog itself can send a packet for the host, the configured ones first. */
export function listDestinations(state: State, host: HostPolicy): readonly WakeOnLan[] {
  const destinations = [...listConfiguredDestinations(state, host)]
  const { proxmox, learned } = getMacAddresses(state, host) ?? {}
  const subnet = (proxmox ?? learned) && findHostSubnet(getDependencies(state), host)
  if (subnet === undefined || subnet === ROUTED) return destinations
  // A limited broadcast leaves through the default route, which may not lead to the host's network.
  const broadcast = findBroadcastAddress(subnet) ?? LIMITED_BROADCAST
  for (const mac of [proxmox, learned]) {
    const isListed = destinations.some((other) => other.mac.toLowerCase().replaceAll('-', ':') === mac)
    if (mac !== undefined && !isListed) destinations.push({ mac, broadcast, port: WAKE_ON_LAN_PORT })
  }
  return destinations
}

/**
 * Returns the entries of an ARP table that belong to a single machine. A router or a wireless bridge that replies for
 * other machines (proxy ARP) appears under several IP addresses.
 */
export function withoutRouters(state: State, table: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const gateways = listServices(getDependencies(state), 'gateway')
  const entries = new Map<string, string>()
  for (const [mac, [entry, ...others]] of Map.groupBy(table, ([, mac]) => mac.toLowerCase())) {
    if (entry === undefined || others.length > 0) continue
    const [ip] = entry
    if (!gateways.some(({ addresses, macs }) => addresses.includes(ip) || macs?.includes(mac))) entries.set(ip, mac)
  }
  return entries
}

/** Stores a host's MAC addresses. A new network card may be in a new machine, so the results of earlier starts end. */
export function recordMacAddresses(draft: Draft, host: string, macs: MacAddresses): void {
  const { macs: before, starts } = draft.state.hosts[host] ?? {}
  const isReplaced = before?.learned !== undefined && before.learned !== macs.learned
  draft.updateHostRecord(host, {
    macs: isReplaced
      ? { ...macs, hasWoken: undefined, hasFailed: undefined }
      : { ...macs, hasWoken: before?.hasWoken, hasFailed: before?.hasFailed },
    starts: isReplaced ? undefined : starts,
  })
}
