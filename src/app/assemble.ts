import { sendWakeOnLan } from '../clients/wake-on-lan/magic-packet.ts'
import { defaultGatewayProbe } from '../config/addresses.ts'
import type { Configuration, ProbeConfiguration } from '../config/configuration.ts'
import { toPolicy } from '../config/policy.ts'
import { REFERENCE_PREFIX } from '../core/evidence/own-network.ts'
import type { Result } from '../core/result.ts'
import type { Evidence } from '../core/state/features/evidence.ts'
import type { WakeOnLan } from '../core/state/features/starts.ts'
import type { Policy, ReferencePolicy } from '../core/state/policy.ts'
import { withAddressDoubts } from '../drivers/probes/address-doubts.ts'
import { RoundProber, type RoundTarget } from '../engine/probe-rounds.ts'
import { lacksSudo } from '../io/process/in-path.ts'
import type { Clock } from '../ports/clock.ts'
import { OFF_COMMAND_SEND_DEADLINE_MS, type PowerDevice } from '../ports/power-device.ts'
import type { Probe } from '../ports/probe.ts'
import { listLocalAddresses } from './configuration/machine-facts.ts'
import { defaultGateway, defaultIpv6Gateway } from './default-gateway.ts'
import { lookUpDriver, REGISTRIES } from './registry.ts'

export type DaemonComponents = {
  readonly policy: Policy
  readonly prober: RoundProber
  readonly devices: readonly PowerDevice[]
  /** Sends a Wake-on-LAN packet. */
  readonly wakeOnLan?: (target: WakeOnLan) => Promise<Result>
  readonly configuration: Configuration
}

/** Creates the policy, probes and power devices for a configuration. It does not contact any host or device. */
export async function createComponents(configuration: Configuration, clock: Clock): Promise<DaemonComponents> {
  const effectiveConfiguration = withGatewayReference(configuration)
  const policy = {
    ...scaleTimeouts(toPolicy(effectiveConfiguration, listLocalAddresses()), clock),
    lacksSudo: lacksSudo(),
  }
  const isUnchanged = effectiveConfiguration === configuration
  const targets = listProbeTargets(effectiveConfiguration)
  const [devices, probes] = await Promise.all([createDevices(configuration), createProbes(targets)])
  return {
    policy: isUnchanged ? policy : { ...policy, references: policy.references.map(markAsFallbackReference) },
    prober: new RoundProber({ targets, probes, clock, instanceName: 'here' }),
    devices,
    wakeOnLan: ({ mac, broadcast, port }) => sendWakeOnLan(mac, broadcast, port),
    configuration,
  }
}

/** Runs the probes of one configured host, outside the daemon. */
export async function probeHostOnce(
  configuration: Configuration,
  host: string,
  clock: Clock,
): Promise<readonly Evidence[]> {
  const targets = listProbeTargets(configuration).filter(({ owner }) => owner === host)
  const prober = new RoundProber({ targets, probes: await createProbes(targets), clock, instanceName: 'here' })
  try {
    return await prober.runRound(0, configuration.rounds.intervalMs, new AbortController().signal)
  } finally {
    await prober.close()
  }
}

function createDevices({ powerDevices }: Configuration): Promise<PowerDevice[]> {
  return Promise.all(
    powerDevices.map(({ name, driver, settings }) => lookUpDriver(REGISTRIES.drivers, driver).create(name, settings)),
  )
}

/** Creates one probe for each probe type (such as ICMP or TCP) that the targets use. */
async function createProbes(targets: readonly RoundTarget[]): Promise<Record<string, Probe>> {
  const kinds = new Set(targets.map(({ kind }) => kind))
  const probes = await Promise.all([...kinds].map((kind) => lookUpDriver(REGISTRIES.probes, kind).create()))
  return Object.fromEntries(probes.map((probe) => [probe.kind, withAddressDoubts(probe)]))
}

/**
 * A driver's pauses between retries are in real time, and would grow to many minutes on the lab's clock. Every ON waits
 * for the slowest command, so that command counts as no slower than on a real power strip.
 */
const MAX_SCALED_COMMAND_MS = 60_000

/** Converts the device timeouts to the time scale of `clock`. Drivers use real time, but `clock` may run faster. */
function scaleTimeouts(policy: Policy, clock: Clock): Policy {
  const scale = (ms: number) => Math.min(ms * clock.pace, Math.max(ms, MAX_SCALED_COMMAND_MS))
  const devices = policy.devices.map((device) => ({ ...device, slowestCommandMs: scale(device.slowestCommandMs) }))
  return { ...policy, devices, offLeavesWithinMs: OFF_COMMAND_SEND_DEADLINE_MS * clock.pace }
}

export function listProbeTargets({ hosts, references }: Configuration): RoundTarget[] {
  return [
    ...hosts.flatMap(({ name, address, channels }) => channels.map((probe) => toProbeTarget(name, address, probe))),
    ...references.flatMap(({ name, address, channels }) =>
      channels.map((probe) => toProbeTarget(`${REFERENCE_PREFIX}${name}`, address, probe)),
    ),
  ]
}

function toProbeTarget(owner: string, address: string, probe: ProbeConfiguration): RoundTarget {
  const { name, kind, settings, proves: livenessLevel } = probe
  return { owner, name, kind, address, settings, livenessLevel }
}

const markAsFallbackReference = (reference: ReferencePolicy): ReferencePolicy => ({ ...reference, standsIn: true })

/**
 * Adds the default gateway as a reference target if none is configured.
 *
 * The watchdog pings reference targets to verify its own network connection. If only one host is running, this is how
 * it distinguishes a local network fault from a dead host. A gateway that ignores pings can block a power cycle, but
 * can never cause one.
 */
export function withGatewayReference(
  configuration: Configuration,
  gateway = defaultGateway() ?? defaultIpv6Gateway(),
): Configuration {
  const icmp = defaultGatewayProbe(configuration, gateway)
  if (gateway === undefined || icmp === undefined) return configuration
  return { ...configuration, references: [{ name: 'default gateway', address: gateway, channels: [icmp] }] }
}
