import { createHash } from 'node:crypto'
import type { DeviceRef } from '../core/state/features/power.ts'
import type { HostPolicy, OutletPolicy, Policy } from '../core/state/policy.ts'
import { isOwnAddress } from './addresses.ts'
import type { Configuration, PowerDeviceConfiguration, ProbeConfiguration } from './configuration.ts'
import { exactTypeChecker } from './exactly.ts'
import { findServiceRetryConsent, isNodeRetryingServices } from './nodes.ts'
import { DEFAULT_MAX_WATTS } from './schema/power-devices.ts'

/**
 * Builds the policy for the `core` layer from the configuration. `ownAddresses` lists the addresses of this machine. A
 * host with one of these addresses is treated as if `runsHere` were set. Such a host is never power-cycled, because
 * that would cut the watchdog's own power.
 */
export function toPolicy(configuration: Configuration, ownAddresses: readonly string[] = []): Policy {
  const { rounds, recovery, powerDevices, variables } = configuration
  const devices = new Map(powerDevices.map((device) => [device.name, device]))
  const refs = Map.groupBy(
    configuration.hosts.flatMap((host) => host.levels.flat()),
    ({ device }) => device,
  )
  const probeLists = new Map<string, HostPolicy['channels']>()
  const rescue = configuration.nodes?.networkRescue
  const rescueHosts = new Set(
    rescue?.enabled || configuration.nodes?.networkCards.reset ? configuration.nodes?.hosts : [],
  )
  // The section `guests` is the same for every cluster.
  const { restart = false, startMissed = false } = configuration.proxmox[0] ?? {}
  return exactTypeChecker<Policy>()({
    mode: configuration.mode,
    ...rounds,
    ...recovery,
    deviceCheckMs: configuration.deviceCheckMs,
    disabledAlerts: configuration.alerting.alerts.disable,
    ...((restart || startMissed) && { guests: { restart, startMissed } }),
    ...(variables && { variables }),
    ups: configuration.ups?.policy,
    updates: configuration.updates,
    hosts: configuration.hosts.map((host) => ({
      mappingHash: computeMappingHash(host.levels, devices),
      ...host,
      channels: probesWithoutSettings(host.channels, probeLists),
      runsHere: host.runsHere || isOwnAddress(host.address, ownAddresses),
      ...(rescueHosts.has(host.name) && { rescueWaitMs: rescue?.waitMs }),
      ...(isNodeRetryingServices(configuration, host.name) && { retriesServices: true }),
      mayRetryServices: findServiceRetryConsent(configuration, host.name),
    })),
    references: configuration.references.map((reference) => {
      return { ...reference, channels: reference.channels.map(({ name }) => name) }
    }),
    devices: powerDevices.map(({ endpoint, secretInClear, settings, outlets, ...device }) => {
      return { outlets: buildOutletPolicies(outlets, refs.get(device.name) ?? []), ...device }
    }),
  })
}

/**
 * Returns the probes without their settings. Hosts with the same probes share one list to save memory, since there may
 * be thousands of hosts.
 */
function probesWithoutSettings(probes: readonly ProbeConfiguration[], cache: Map<string, HostPolicy['channels']>) {
  const key = probes.map(({ name, proves }) => `${name} ${proves}`).join()
  return cache.getOrInsertComputed(key, () => probes.map(({ name, proves }) => ({ name, proves })))
}

/**
 * Returns the outlets listed in the file, plus any unlisted outlets that hosts are mapped to. Unlisted outlets get the
 * default power limit.
 */
function buildOutletPolicies(
  configuredOutlets: PowerDeviceConfiguration['outlets'],
  refs: readonly DeviceRef[],
): OutletPolicy[] {
  const outlets = new Map<string, OutletPolicy>(
    configuredOutlets.map((outlet) => [outlet.outlet, exactTypeChecker<OutletPolicy>()(outlet)]),
  )
  for (const ref of refs) {
    if (outlets.has(ref.outlet)) continue
    // Some devices, such as BMCs, control a single machine and have no outlet ID. No power limit applies to them.
    const limit = ref.outlet === '' ? {} : { maxWatts: DEFAULT_MAX_WATTS }
    outlets.set(ref.outlet, { outlet: ref.outlet, protected: false, ...limit })
  }
  return [...outlets.values()].sort((a, b) => a.outlet.localeCompare(b.outlet, 'en', { numeric: true }))
}

/**
 * Returns a hash of a host's outlet mapping. The hash covers each outlet's device, driver, endpoint and ID, and whether
 * the outlet is a fallback. It does not cover credentials, labels, limits or the order of the outlets.
 */
function computeMappingHash(
  levels: readonly (readonly DeviceRef[])[],
  devices: ReadonlyMap<string, PowerDeviceConfiguration>,
): string {
  const serializedLevels = levels.map((level) =>
    level
      .map(({ device, outlet }) => {
        const found = devices.get(device)
        return JSON.stringify([device, found?.driver ?? '', found?.endpoint ?? '', outlet])
      })
      .sort(),
  )
  return createHash('sha256').update(JSON.stringify(serializedLevels)).digest('hex').slice(0, 16)
}
