import { z } from 'zod'
import { NOT_A_NODE } from '../../core/state/policy.ts'
import type { ConfigFinding } from '../checks/finding.ts'
import type { Registries } from '../registry.ts'
import { entryName, macAddress, networkAddress, port } from '../values.ts'
import { outletIdSchema } from './power-devices.ts'
import { probeListSchema } from './probes.ts'
import { section } from './section.ts'
import { bootGraceSchema, powerOffTimeSchema, wedgedActionSchema } from './sections.ts'

export const DEFAULT_HOST_PROBES = ['icmp', 'https'] as const
export const DEFAULT_REFERENCE_PROBES = ['icmp'] as const
const MAX_POWER_SUPPLIES = 8

const outletListSchema = () =>
  z
    .array(
      section({
        device: z.string().min(1).describe('Name of a power device.'),
        outlet: outletIdSchema()
          .optional()
          .describe(
            'The outlet on the power device. Omit it if the device has no individual outlets (for example, a BMC).',
          ),
      }),
    )
    .max(MAX_POWER_SUPPLIES)
    .prefault([])

export function hostSchema(probes: Registries['probes']) {
  return section({
    name: entryName().describe('Name of the host, used in messages, metrics and commands.'),
    address: networkAddress().describe('Hostname or IP address to probe. An IP address keeps working if DNS fails.'),
    cluster: entryName()
      .default('default')
      .describe(
        'The cluster that the host belongs to. If too many hosts of one cluster stop responding at once, the watchdog assumes a common cause and does not power-cycle them right away.',
      ),
    node: entryName()
      .overwrite((node) => (node.toLowerCase() === NOT_A_NODE ? NOT_A_NODE : node))
      .optional()
      .describe(
        'The host’s node name in Proxmox, or `none` if the host is not a Proxmox node. Needed only if the node cannot be identified by the host’s name or address.',
      ),
    probes: probeListSchema(probes, DEFAULT_HOST_PROBES).describe(
      'The probes to run against the host, each specified by name or as a map of settings. A reply to any probe shows that the host is alive.',
    ),
    power: outletListSchema().describe(
      'The outlets that power the host, one entry per power supply. They are switched together. If none are listed, the host is only monitored.',
    ),
    fallback: outletListSchema().describe(
      'A fallback power device, such as the host’s BMC. It is used if the outlets under `power` cannot be switched.',
    ),
    wakeOnLan: section({
      mac: macAddress().describe('MAC address of the network card that wakes the host.'),
      broadcast: z
        .ipv4('expected an IPv4 address such as 192.168.1.255')
        .default('255.255.255.255')
        .describe(
          'Destination address for Wake-on-LAN packets. If you have several networks, use the broadcast address of the host’s network.',
        ),
      port: port().default(9).describe('UDP port for Wake-on-LAN packets.'),
    })
      .optional()
      .describe(
        'Wake-on-LAN settings for a host that does not boot by itself. Used whenever the watchdog starts the host.',
      ),
    runsHere: z
      .boolean()
      .default(false)
      .describe(
        'Set this if the watchdog runs on this host or in one of its guests. The host is then never power-cycled automatically.',
      ),
    mayBeOff: z
      .boolean()
      .optional()
      .describe(
        'Set this for a host that is often off or asleep, such as a spare. Its absence is not reported, and it is power-cycled only if its power meter or its journal shows that it has failed.',
      ),
    offHoldMs: powerOffTimeSchema().optional().describe('Overrides `recovery.offHold` for this host.'),
    bootGraceMs: bootGraceSchema().optional().describe('Overrides `recovery.bootGrace` for this host.'),
    onWedged: wedgedActionSchema.optional().describe('Overrides `recovery.onWedged` for this host.'),
  })
}

/** Reports an error if two hosts in the same cluster are mapped to the same Proxmox node. */
export function findDuplicateNodes(
  hosts: readonly { name: string; cluster: string; node?: string }[],
): ConfigFinding[] {
  const owners = new Map<string, string>()
  return hosts.flatMap(({ name, cluster, node }, index) => {
    if (node === undefined || node === NOT_A_NODE) return []
    const key = `${cluster}/${node.toLowerCase()}`
    const owner = owners.get(key)
    if (owner !== undefined) {
      return [
        {
          path: ['hosts', index, 'node'],
          message: `node ${node} is already assigned to host ${owner}; change \`node\` on one of the two hosts`,
        },
      ]
    }
    owners.set(key, name)
    return []
  })
}

export function referenceSchema(probes: Registries['probes']) {
  return section({
    name: entryName().describe('Name of the reference target, such as `gateway`.'),
    address: networkAddress().describe('Hostname or IP address to probe.'),
    probes: probeListSchema(probes, DEFAULT_REFERENCE_PROBES).describe('The probes to run against this address.'),
  })
}
