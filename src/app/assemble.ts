import type { Configuration, ProbeConfiguration } from '../config/configuration.ts'
import { toPolicy } from '../config/policy.ts'
import { standInProbe } from '../config/stand-in.ts'
import { REFERENCE } from '../core/evidence/observe.ts'
import type { Policy, ReferencePolicy } from '../core/policy.ts'
import { type Channel, ProbeRounds } from '../engine/probe-rounds.ts'
import type { Clock } from '../ports/clock.ts'
import { OFF_LEAVES_WITHIN_MS, type PowerDevice } from '../ports/power-device.ts'
import { ownAddresses } from './configuration/surroundings.ts'
import { defaultGateway } from './default-gateway.ts'
import { createPowerDevice, createProbes } from './registry/create.ts'

export type Assembly = {
  readonly policy: Policy
  readonly probing: ProbeRounds
  readonly devices: readonly PowerDevice[]
  readonly configuration: Configuration
}

/** Everything that a configuration asks for, created but not yet used. */
export function assemble(configuration: Configuration, clock: Clock): Assembly {
  const referenced = withGateway(configuration)
  const policy = paced(toPolicy(referenced, ownAddresses()), clock)
  const isConfigured = referenced === configuration
  return {
    policy: isConfigured ? policy : { ...policy, references: policy.references.map(standIn) },
    probing: new ProbeRounds({
      channels: channelsOf(referenced),
      probes: Object.fromEntries(createProbes(referenced)),
      clock,
      vantage: 'here',
    }),
    devices: configuration.powerDevices.map(createPowerDevice),
    configuration,
  }
}

/** The drivers work in real time: on a paced clock all that they do takes longer. */
function paced(policy: Policy, clock: Clock): Policy {
  const devices = policy.devices.map((device) => ({
    ...device,
    slowestCommandMs: device.slowestCommandMs * clock.pace,
  }))
  return { ...policy, devices, offLeavesWithinMs: OFF_LEAVES_WITHIN_MS * clock.pace }
}

function channelsOf({ hosts, references }: Configuration): Channel[] {
  return [
    ...hosts.flatMap(({ name, address, channels }) => channels.map((channel) => channelOf(name, address, channel))),
    ...references.flatMap(({ name, address, channels }) =>
      channels.map((channel) => channelOf(`${REFERENCE}${name}`, address, channel)),
    ),
  ]
}

function channelOf(of: string, address: string, channel: ProbeConfiguration): Channel {
  const { name, kind, settings, proves } = channel
  return { of, name, kind, address, settings, proves }
}

const standIn = (reference: ReferencePolicy): ReferencePolicy => ({ ...reference, standsIn: true })

/**
 * Where no reference target is configured, and a host is the only one or all others are off, nothing else could tell our
 * own trouble from its death: the default gateway serves then, by ICMP. A gateway that answers no ICMP makes us hold, never
 * act.
 */
export function withGateway(configuration: Configuration, gateway = defaultGateway()): Configuration {
  const icmp = standInProbe(configuration, gateway)
  if (gateway === undefined || icmp === undefined) return configuration
  return { ...configuration, references: [{ name: 'default gateway', address: gateway, channels: [icmp] }] }
}
