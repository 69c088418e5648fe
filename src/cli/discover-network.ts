import { networkInterfaces } from 'node:os'
import { REGISTRIES } from '../app/registry.ts'
import type { Result } from '../core/result.ts'
import type { DiscoveredPowerDevice, DiscoveryNetwork } from '../ports/power-device.ts'
import type { CliFailure } from './client.ts'
import { loadDriver } from './discover-device.ts'

type DiscoveredDevice = DiscoveredPowerDevice & { readonly driver: string }

export type NetworkDiscoveryResult = Result<
  { devices: readonly DiscoveredDevice[]; errors: readonly string[] },
  CliFailure
>

const MDNS = { address: '224.0.0.251', port: 5353 }
const SSDP = { address: '239.255.255.250', port: 1900 }

/**
 * Searches all networks in parallel with every driver, or just with the driver named by `only`. A failed search does
 * not stop the others.
 */
export async function discoverNetwork(
  networks: readonly DiscoveryNetwork[],
  only?: string,
): Promise<NetworkDiscoveryResult> {
  const loadedDriver = only === undefined ? undefined : await loadDriver(only)
  if (loadedDriver?.ok === false) return loadedDriver
  if (loadedDriver !== undefined && loadedDriver.setup.search === undefined) {
    return { ok: false, exit: 'usage', sentence: `The ${only} driver cannot search the network: specify an address.` }
  }
  const devices = new Map<string, DiscoveredDevice>()
  const errors = new Set<string>()
  const drivers = loadedDriver === undefined ? Object.values(REGISTRIES.drivers) : [loadedDriver.driver]
  const searches = drivers.flatMap(({ driver, setup }) =>
    networks.map(async (network) => {
      const found = await (await setup?.())?.search?.(network)
      if (found?.ok === false) errors.add(found.error.sentence)
      else for (const device of found?.value ?? []) devices.set(`${device.address} ${driver}`, { ...device, driver })
    }),
  )
  await Promise.all(searches)
  const sorted = [...devices].sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }))
  return { ok: true, devices: sorted.map(([, device]) => device), errors: [...errors] }
}

/** Returns every IPv4 network that this machine is connected to. */
export function listLocalNetworks(waitMs: number): DiscoveryNetwork[] {
  return Object.values(networkInterfaces()).flatMap((addresses) =>
    (addresses ?? [])
      .filter(({ family, internal }) => family === 'IPv4' && !internal)
      .map(({ address, netmask }) => {
        return {
          bindAddress: address,
          broadcastAddress: computeBroadcastAddress(address, netmask),
          mdns: MDNS,
          ssdp: SSDP,
          waitMs,
        }
      }),
  )
}

export function computeBroadcastAddress(address: string, netmask: string): string {
  const mask = netmask.split('.').map(Number)
  return address
    .split('.')
    .map((part, index) => Number(part) | (~(mask[index] ?? 255) & 255))
    .join('.')
}
