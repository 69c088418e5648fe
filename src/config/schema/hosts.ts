import { z } from 'zod'
import { NO_NODE } from '../../core/state/policy.ts'
import type { Finding } from '../checks/finding.ts'
import type { Registries } from '../registry.ts'
import { entryName, macAddress, networkAddress, port } from '../values.ts'
import { outletNumber } from './power-devices.ts'
import { probeList } from './probes.ts'
import { section } from './section.ts'
import { bootGrace, offHold, onWedged } from './sections.ts'

export const DEFAULT_HOST_PROBES = ['icmp', 'https'] as const
export const DEFAULT_REFERENCE_PROBES = ['icmp'] as const
const MAX_SUPPLIES = 8

const powerRefs = () =>
  z
    .array(
      section({
        device: z.string().min(1).describe('Name of a power device.'),
        outlet: outletNumber()
          .optional()
          .describe('Its outlet. Left out for a device that is one switch, such as a BMC.'),
      }),
    )
    .max(MAX_SUPPLIES)
    .prefault([])

export function host(probes: Registries['probes']) {
  return section({
    name: entryName().describe('Name of the host: in messages, metrics and commands.'),
    address: networkAddress().describe('Host name or IP address that is probed. An address does not depend on DNS.'),
    cluster: entryName()
      .default('default')
      .describe(
        'Hosts of one cluster are judged together: when too many stop responding at once, the cause is rarely the hosts.',
      ),
    node: entryName()
      .optional()
      .describe(
        'Name of its Proxmox node, or `none` if it is not one. Needed only if neither its name nor its address identifies the node.',
      ),
    probes: probeList(probes, DEFAULT_HOST_PROBES).describe(
      'The probes of each round: names of kinds, or maps of a kind to its settings. Any reply counts as a sign of life.',
    ),
    power: powerRefs().describe(
      'The outlets that feed it. All of one list switch together: two supplies are two entries. None: only watched.',
    ),
    fallback: powerRefs().describe('What is tried where `power` cannot be switched, such as its BMC.'),
    wakeOnLan: section({
      mac: macAddress().describe('Hardware address of the network card that wakes the host.'),
      broadcast: z
        .ipv4('an IPv4 address such as 192.168.1.255 is expected')
        .default('255.255.255.255')
        .describe("Where the packets go. With several networks, the broadcast address of the host's."),
      port: port().default(9).describe('Their UDP port.'),
    })
      .optional()
      .describe('Starts a host that stays off: after the watchdog has turned its power on, and on `outlets on`.'),
    runsHere: z
      .boolean()
      .default(false)
      .describe('The watchdog itself runs on this host or on a guest of it: it is never cycled automatically.'),
    offHoldMs: offHold().optional().describe('Overrides `recovery.offHold` for this host.'),
    bootGraceMs: bootGrace().optional().describe('Overrides `recovery.bootGrace` for this host.'),
    onWedged: onWedged.optional().describe('Overrides `recovery.onWedged` for this host.'),
  })
}

/** Refuses two hosts of one cluster that name the same node. */
export function sharedNodeFindings(hosts: readonly { name: string; cluster: string; node?: string }[]): Finding[] {
  const owners = new Map<string, string>()
  return hosts.flatMap(({ name, cluster, node }, index) => {
    if (node === undefined || node === NO_NODE) return []
    const key = `${cluster}/${node.toLowerCase()}`
    const owner = owners.get(key)
    if (owner !== undefined) {
      return [
        { path: ['hosts', index, 'node'], message: `host ${owner} is already node ${node}; correct one of the two` },
      ]
    }
    owners.set(key, name)
    return []
  })
}

export function reference(probes: Registries['probes']) {
  return section({
    name: entryName().describe('Name of the reference, such as `gateway`.'),
    address: networkAddress().describe('Host name or IP address that is probed.'),
    probes: probeList(probes, DEFAULT_REFERENCE_PROBES).describe('The probes of each round.'),
  })
}
