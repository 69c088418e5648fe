import { join } from 'node:path'
import { parseSituation } from '../api/situation.ts'
import { SOCKET_NAME } from '../api/socket-name.ts'
import { lookUpDriver, REGISTRIES } from '../app/registry.ts'
import type { Configuration, PowerDeviceConfiguration } from '../config/configuration.ts'
import { toPolicy } from '../config/policy.ts'
import { type OutletFacts, outletConflicts, remedyFor } from '../core/power/outlet-conflicts.ts'
import { outletFaults } from '../core/power/outlet-faults.ts'
import { outletKey } from '../core/state/features/power.ts'
import { policyIndex } from '../core/state/policy-index.ts'
import type { PinnedDeviceIdentity } from '../core/state/types.ts'
import { outletsPoweringHosts, withUnlistedOutlets } from '../engine/unlisted-outlets.ts'
import type { DeviceIdentity, PowerDevice } from '../ports/power-device.ts'
import { openOffline } from '../store/offline.ts'
import { Client } from './client.ts'

const QUERY_TIMEOUT_MS = 20_000

export type OutletComparison = {
  readonly doubts: readonly { readonly code: string; readonly sentence: string; readonly remedy: string }[]
  /** One message for each device that could not be compared, with the reason. */
  readonly unheard: readonly string[]
}

/**
 * Compares the outlet names reported by the power devices with the configuration. Devices are contacted only if
 * `asksDevices` is set. Otherwise the names come from the watchdog's state.
 */
export async function compareOutlets(configuration: Configuration, asksDevices: boolean): Promise<OutletComparison> {
  const policy = toPolicy(configuration)
  const heard = await loadStoredOutletState(configuration.stateDirectory)
  const pins: Record<string, PinnedDeviceIdentity> = { ...heard.pins }
  const unheard: string[] = []
  const faults: OutletComparison['doubts'][number][] = []
  for (const device of configuration.powerDevices) {
    const feeding = outletsPoweringHosts(policy, device.name)
    if (feeding.length === 0) continue
    const asked = asksDevices ? await queryDevice(device, feeding) : undefined
    if (typeof asked === 'object') {
      pins[device.name] = asked.pin
      for (const reading of asked.outlets) {
        const ref = { device: device.name, outlet: reading.outlet }
        const [host] = policyIndex(policy).hostsOfOutlet(outletKey(ref))
        if (host !== undefined) faults.push(...outletFaults(ref, host.name, reading))
      }
    } else if (asked !== undefined) unheard.push(asked)
    else if (pins[device.name] === undefined && (await createDevice(device)).listsAll === true)
      unheard.push(notComparedMessage(device))
  }
  const facts: OutletFacts = { policy, pins, hosts: heard.hosts }
  const doubts = policy.hosts.flatMap((host) =>
    outletConflicts(facts, host).map(({ code, sentence }) => ({ code, sentence, remedy: remedyFor(code, host.name) })),
  )
  return { doubts: [...doubts, ...faults], unheard }
}

function createDevice({ name, driver, settings }: PowerDeviceConfiguration): Promise<PowerDevice> {
  return lookUpDriver(REGISTRIES.drivers, driver).create(name, settings)
}

function notComparedMessage({ name }: PowerDeviceConfiguration): string {
  return `The outlets configured for ${name} have not been checked against the device yet: run \`config check --devices\`. Kasa and Shelly outlets are numbered from 0.`
}

/**
 * Returns the recorded device identities and host states from the running watchdog, or else from its state file. Both
 * are empty if neither source can be read.
 */
async function loadStoredOutletState(directory: string): Promise<Pick<OutletFacts, 'pins' | 'hosts'>> {
  const reply = await new Client(join(directory, SOCKET_NAME)).call('export')
  const exported = reply.ok ? parseSituation(reply.value) : undefined
  if (exported?.ok === true) return exported.situation.state
  const opened = openOffline(directory)
  const loaded = opened.ok ? opened.state.load() : undefined
  if (opened.ok) opened.state.close()
  return loaded?.ok === true ? loaded.snapshot : { pins: {}, hosts: {} }
}

/** Queries a power device and returns its identity and outlets. On failure it returns the error message. */
async function queryDevice(configuration: PowerDeviceConfiguration, feeding: readonly string[]) {
  const device = await createDevice(configuration)
  const found = await device.identify(AbortSignal.timeout(QUERY_TIMEOUT_MS))
  const signal = AbortSignal.timeout(QUERY_TIMEOUT_MS + configuration.slowestCommandMs)
  const outlets = found.ok ? await withUnlistedOutlets(device, found.value.outlets, feeding, signal) : []
  await device.close()
  return found.ok
    ? { pin: toPinnedIdentity(device.name, found.value, device.listsAll === true), outlets }
    : found.error.sentence
}

function toPinnedIdentity(
  device: string,
  { deviceId, model, outlets }: DeviceIdentity,
  areAll: boolean,
): PinnedDeviceIdentity {
  const aliases = Object.fromEntries(
    outlets.flatMap(({ outlet, alias }) => (alias === undefined ? [] : [[outlet, alias]])),
  )
  const all = areAll ? { outlets: outlets.map(({ outlet }) => outlet) } : {}
  return { device, deviceId, model, at: { wallMs: 0, bootId: '', monoMs: 0 }, aliases, ...all }
}
