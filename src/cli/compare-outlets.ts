import { lookUpDriver, REGISTRIES } from '../app/registry.ts'
import type { Configuration, PowerDeviceConfiguration } from '../config/configuration.ts'
import { toPolicy } from '../config/policy.ts'
import { getConflictRemedy, listOutletConflicts, type OutletFacts } from '../core/power/outlet-conflicts.ts'
import { listOutletFaults } from '../core/power/outlet-faults.ts'
import { outletKey } from '../core/state/features/power.ts'
import { getPolicyIndex } from '../core/state/policy-index.ts'
import type { PinnedDeviceIdentity } from '../core/state/types.ts'
import { fillMissingOutletReadings, listHostOutletNames } from '../engine/unlisted-outlets.ts'
import type { DeviceIdentity, PowerDevice } from '../ports/power-device.ts'

const QUERY_TIMEOUT_MS = 20_000

export type OutletComparison = {
  readonly warnings: readonly { readonly code: string; readonly sentence: string; readonly remedy: string }[]
  /** One message for each device that could not be compared, with the reason. */
  readonly comparisonErrors: readonly string[]
}

/**
 * Compares the outlet names reported by the power devices with the configuration. Devices are contacted only if
 * `queryDevices` is set. Otherwise the names come from the watchdog's state.
 */
export async function compareOutlets(
  configuration: Configuration,
  storedState: Pick<OutletFacts, 'pins' | 'hosts'>,
  queryDevices: boolean,
): Promise<OutletComparison> {
  const policy = toPolicy(configuration)
  const pins: Record<string, PinnedDeviceIdentity> = { ...storedState.pins }
  const comparisonErrors: string[] = []
  const faults: OutletComparison['warnings'][number][] = []
  for (const device of configuration.powerDevices) {
    const hostOutlets = listHostOutletNames(policy, device.name)
    if (hostOutlets.length === 0) continue
    const queryResult = queryDevices ? await queryDevice(device, hostOutlets) : undefined
    if (typeof queryResult === 'object') {
      pins[device.name] = queryResult.pin
      for (const reading of queryResult.outlets) {
        const ref = { device: device.name, outlet: reading.outlet }
        const [host] = getPolicyIndex(policy).hostsOnOutlet(outletKey(ref))
        if (host !== undefined) faults.push(...listOutletFaults(ref, host.name, reading))
      }
    } else if (queryResult !== undefined) comparisonErrors.push(queryResult)
    else if (pins[device.name] === undefined && (await createDevice(device)).listsAllOutlets === true)
      comparisonErrors.push(formatUncheckedOutletsWarning(device))
  }
  const facts: OutletFacts = { policy, pins, hosts: storedState.hosts }
  const conflicts = policy.hosts.flatMap((host) =>
    listOutletConflicts(facts, host).map(({ code, sentence }) => ({
      code,
      sentence,
      remedy: getConflictRemedy(code, host.name, policy),
    })),
  )
  return { warnings: [...conflicts, ...faults], comparisonErrors }
}

function createDevice({ name, driver, settings }: PowerDeviceConfiguration): Promise<PowerDevice> {
  return lookUpDriver(REGISTRIES.drivers, driver).create(name, settings)
}

function formatUncheckedOutletsWarning({ name }: PowerDeviceConfiguration): string {
  return `The outlets configured for ${name} have not been checked against the device yet: run \`proxmox-watchdog config check --devices\`. Kasa and Shelly outlets are numbered from 0.`
}

/** Queries a power device and returns its identity and outlets. On failure it returns the error message. */
async function queryDevice(configuration: PowerDeviceConfiguration, hostOutlets: readonly string[]) {
  const device = await createDevice(configuration)
  const found = await device.identify(AbortSignal.timeout(QUERY_TIMEOUT_MS))
  const signal = AbortSignal.timeout(QUERY_TIMEOUT_MS + configuration.slowestCommandMs)
  const outlets = found.ok ? await fillMissingOutletReadings(device, found.value.outlets, hostOutlets, signal) : []
  await device.close()
  return found.ok
    ? { pin: toPinnedIdentity(device.name, found.value, device.listsAllOutlets === true), outlets }
    : found.error.sentence
}

function toPinnedIdentity(
  device: string,
  { deviceId, model, outlets }: DeviceIdentity,
  listsAllOutlets: boolean,
): PinnedDeviceIdentity {
  const aliases = Object.fromEntries(
    outlets.flatMap(({ outlet, alias }) => (alias === undefined ? [] : [[outlet, alias]])),
  )
  const outletList = listsAllOutlets ? { outlets: outlets.map(({ outlet }) => outlet) } : {}
  return { device, deviceId, model, at: { wallMs: 0, bootId: '', monoMs: 0 }, aliases, ...outletList }
}
