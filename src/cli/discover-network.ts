import { networkInterfaces } from 'node:os'
import { REGISTRIES } from '../app/registry.ts'
import type { Result } from '../core/result.ts'
import type { DiscoveryNetwork, FoundDevice } from '../ports/power-device.ts'
import type { CliFailure } from './client.ts'
import { loadDriver } from './discover-device.ts'

type DiscoveredDevice = FoundDevice & { readonly driver: string }

export type NetworkDiscovery = Result<{ devices: readonly DiscoveredDevice[]; troubles: readonly string[] }, CliFailure>

const MDNS = { address: '224.0.0.251', port: 5353 }
const SSDP = { address: '239.255.255.250', port: 1900 }

/**
 * Searches all networks in parallel with every driver, or just with the driver named by `only`. A failed search does
 * not stop the others.
 */
export async function discoverNetwork(networks: readonly DiscoveryNetwork[], only?: string): Promise<NetworkDiscovery> {
  const kind = only === undefined ? undefined : await loadDriver(only)
  if (kind?.ok === false) return kind
  if (kind !== undefined && kind.setup.search === undefined) {
    return { ok: false, exit: 'usage', sentence: `The ${only} driver cannot search the network: specify an address.` }
  }
  const devices = new Map<string, DiscoveredDevice>()
  const troubles = new Set<string>()
  const drivers = kind === undefined ? Object.values(REGISTRIES.drivers) : [kind.driver]
  const searches = drivers.flatMap(({ driver, setup }) =>
    networks.map(async (network) => {
      const found = await (await setup?.())?.search?.(network)
      if (found?.ok === false) troubles.add(found.error.sentence)
      else for (const device of found?.value ?? []) devices.set(`${device.address} ${driver}`, { ...device, driver })
    }),
  )
  await Promise.all(searches)
  const sorted = [...devices].sort(([one], [other]) => one.localeCompare(other, 'en', { numeric: true }))
  return { ok: true, devices: sorted.map(([, device]) => device), troubles: [...troubles] }
}

/** Returns every IPv4 network that this machine is connected to. */
export function localNetworks(waitMs: number): DiscoveryNetwork[] {
  return Object.values(networkInterfaces()).flatMap((addresses) =>
    (addresses ?? [])
      .filter(({ family, internal }) => family === 'IPv4' && !internal)
      .map(({ address, netmask }) => {
        return {
          bindAddress: address,
          broadcastAddress: broadcastAddressOf(address, netmask),
          mdns: MDNS,
          ssdp: SSDP,
          waitMs,
        }
      }),
  )
}

export function broadcastAddressOf(address: string, netmask: string): string {
  const mask = netmask.split('.').map(Number)
  return address
    .split('.')
    .map((part, index) => Number(part) | (~(mask[index] ?? 255) & 255))
    .join('.')
}
