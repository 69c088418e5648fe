import { isIP } from 'node:net'
import { z } from 'zod'
import { MINUTE_MS } from '../../core/time.ts'
import { duration, entryName, isNetworkAddress, networkAddress } from '../values.ts'
import { section } from './section.ts'

/**
 * The maximum number of services that a node can wait for at boot. The limit exists because each check starts one
 * process per service.
 */
const MAX_BOOT_GATE_TARGETS = 32

/**
 * Reports whether `text` is an HTTP or HTTPS URL without spaces or credentials. Spaces are not allowed because the
 * Proxmox node stores the URLs in a space-separated list. Credentials are not allowed because the node logs the URLs.
 */
const isPlainUrl = (text: string) => /^https?:\/\/[!-?A-~]+$/.test(text) && URL.canParse(text)

function isHostAndPort(text: string): boolean {
  const [, bracketed, unbracketed, port] = /^(?:\[(.+)\]|([^:]+)):([1-9]\d{0,4})$/.exec(text) ?? []
  return isNetworkAddress(bracketed ?? unbracketed ?? '') && Number(port) <= 65_535
}

const targetListSchema = (target: z.ZodString, description: string) =>
  z.array(target).max(MAX_BOOT_GATE_TARGETS).prefault([]).describe(description)

const bootGateSchema = section({
  storages: targetListSchema(entryName(), 'Proxmox storages that must be active before guests start.'),
  urls: targetListSchema(
    z.string().refine(isPlainUrl, 'expected an http:// or https:// URL without spaces or credentials'),
    'URLs that must respond with status 2xx, 401 or 403 before guests start.',
  ),
  truenas: targetListSchema(
    z
      .string()
      .refine(
        (text) => isNetworkAddress(text) || (isPlainUrl(text) && /^https?:\/\/[^/?#]+\/?$/.test(text)),
        'expected an address or a URL without a path, such as https://nas:444',
      ),
    'TrueNAS systems whose API must be up before guests start. Each entry is an address or a URL without a path.',
  ),
  nfs: targetListSchema(networkAddress(), 'NFS servers that must accept connections on port 2049 before guests start.'),
  iscsi: targetListSchema(
    networkAddress(),
    'iSCSI servers that must accept connections on port 3260 before guests start.',
  ),
  ports: targetListSchema(
    z.string().refine(isHostAndPort, 'expected an address with a port, such as nas:445'),
    'Other TCP ports that must be open before guests start, as `HOST:PORT`.',
  ),
  intervalMs: duration(1_000, MINUTE_MS).prefault('2s').describe('Delay between readiness checks.'),
  timeoutMs: duration(1_000, 60 * MINUTE_MS)
    .prefault('5m')
    .describe(
      'How long a booting node waits for its storage and services to be ready. After that, its guests start anyway and an alert fires.',
    ),
  except: z
    .array(entryName())
    .prefault([])
    .describe('Nodes that start their guests without waiting, such as the one that runs the NAS as a guest.'),
})

const networkRescueSchema = section({
  enabled: z
    .boolean()
    .default(true)
    .describe(
      'Lets the nodes repair their own network. With `mode: dry-run`, nodes that are not under `actInDryRun` only log what they would do.',
    ),
  ignore: z
    .array(z.string().regex(/^\w[\w.-]{0,14}$/, 'expected an interface name such as vmbr1'))
    .prefault([])
    .describe('Network bridges to exclude from automatic repair.'),
  intervalMs: duration(MINUTE_MS, 24 * 60 * MINUTE_MS)
    .prefault('3m')
    .describe('Minimum time between repair attempts.'),
  waitMs: duration(0, 60 * MINUTE_MS)
    .prefault('3m')
    .describe('How long an unreachable node is given to repair its network before the watchdog power-cycles it.'),
})

const ipAddressSchema = () =>
  z.string().refine((text) => isIP(text) !== 0 && !text.includes('%'), 'expected an IP address')

const networkCardsSchema = section({
  reset: z
    .boolean()
    .default(false)
    .describe(
      'Lets a node reset a physical network port if the kernel reports a hang and no peer is reachable through that port. With `mode: dry-run`, nodes that are not under `actInDryRun` only log what they would do. Not tested on hardware.',
    ),
  maxResets: z.int().min(1).max(20).default(3).describe('Maximum number of resets per port in 24 hours.'),
  peers: z
    .array(ipAddressSchema())
    .max(16)
    .prefault([])
    .describe(
      'IP addresses to use for connectivity checks, in addition to the other nodes, the default gateway and the watchdog.',
    ),
  offloadsOff: z
    .array(z.string().regex(/^\w[\w.-]{0,14}$/, 'expected a port or driver name, such as eno1 or e1000e'))
    .prefault([])
    .describe(
      'Keep TSO, GSO and GRO offloading disabled for these network ports or drivers, such as `eno1` or `e1000e`.',
    ),
})

export const nodesSchema = section({
  hosts: z
    .array(entryName())
    .min(1, 'expected at least one host')
    .optional()
    .describe('The hosts on which the node package is installed. By default, every host of a cluster under `proxmox`.'),
  actInDryRun: z
    .array(entryName())
    .optional()
    .describe(
      'The nodes that make their repairs even with `mode: dry-run`. `install.sh` lists its node here, because `setup act` cannot reach it without SSH.',
    ),
  bootGate: bootGateSchema
    .prefault({})
    .describe('Storage and services that must be ready before a node starts its guests at boot.'),
  networkRescue: networkRescueSchema.prefault({}).describe('Restores a network bridge’s IP address if it is lost.'),
  networkCards: networkCardsSchema
    .prefault({})
    .describe('Prevents network cards such as the e1000e from hanging, and resets them if they do.'),
  retryServices: z
    .boolean()
    .optional()
    .describe(
      'Lets the nodes start pve-cluster, pvedaemon and pveproxy after systemd has given up on them. By default, this follows `recovery.startFailedServices`.',
    ),
  rebootOnPanic: z
    .boolean()
    .optional()
    .describe(
      'Lets the nodes reboot 30 seconds after a kernel panic, unless `kernel.panic` has another value than 0. It is off by default. With `mode: dry-run`, it applies only to the nodes under `actInDryRun`.',
    ),
  pinInterfaces: z.boolean().default(false).describe('Pin the current network interface names to their MAC addresses.'),
  witnesses: z
    .boolean()
    .default(false)
    .describe(
      'Set up netconsole and pstore on the nodes to capture kernel crash messages, and receive the netconsole messages on this machine.',
    ),
  watchdogAddress: ipAddressSchema()
    .optional()
    .describe(
      'The address to which the nodes send netconsole messages. Default: `netconsole.listen`, falling back to the SSH connection’s source address.',
    ),
  textfileDirectory: z
    .string()
    .regex(/^\/\P{Cc}*$/u, 'expected an absolute path')
    .default('/var/lib/prometheus/node-exporter')
    .describe('The directory of node_exporter’s textfile collector on the nodes.'),
})
  .optional()
  .describe(
    'Settings for the package that `proxmox-watchdog nodes install` deploys to the nodes (docs/node-package.md).',
  )
