import { z } from 'zod'
import { DAY_MS, MINUTE_MS } from '../../core/time.ts'
import { tlsSchema } from '../../io/tls/pinning.ts'
import { duration, entryName, networkAddress, port, secret } from '../values.ts'
import { section } from './section.ts'

const MAX_ENTRIES = 64

const TOKEN_ID_PATTERN = /^[^\s@!=]+@[A-Za-z][\w.-]*![A-Za-z][\w.-]*$/
const USER_NAME_PATTERN = /^[^\s@!=]+@[A-Za-z][\w.-]*$/

const endpointSchema = section({
  url: z
    .url({ protocol: /^https$/, error: 'expected a URL such as https://192.168.1.105:8006' })
    .describe('The API URL of one node. Use the node’s own address, not one that several nodes share.'),
  node: entryName()
    .optional()
    .describe(
      'The node’s name in the cluster. The watchdog reports a problem if a different node responds at this URL.',
    ),
  tls: tlsSchema().optional(),
})

/** The keys that the SSH settings of a cluster and of a single host have in common. */
export const sshConnectionFields = {
  keyFile: z
    .string()
    .startsWith('/', 'expected an absolute path')
    .describe('Path to the SSH private key. The key must not have a passphrase.'),
  port: port().default(22).describe('TCP port of sshd.'),
}

const sshSchema = section({
  user: z
    .string()
    .regex(/^[a-z_][a-z0-9_-]{0,31}$/, 'expected a username')
    .default('root')
    .describe('The SSH user.'),
  ...sshConnectionFields,
})
  .optional()
  .describe(
    'SSH access to the nodes, for tasks that the API cannot do. It is used by `audit`, `nodes`, `node-watchdog disarm --for-good`, and `updates`.',
  )

const clusterSchema = section({
  cluster: entryName()
    .default('default')
    .describe('Name of the cluster. It must match the `cluster` key of each host in the cluster.'),
  endpoints: z
    .array(endpointSchema)
    .min(1, 'expected at least one endpoint')
    .max(MAX_ENTRIES)
    .describe('The API endpoints. List every node, so that the cluster status can be queried from each one.'),
  token: section({
    id: z
      .string()
      .regex(TOKEN_ID_PATTERN, 'expected a token ID such as watchdog@pve!watchdog')
      .describe('The token ID, in the form `USER@REALM!NAME`.'),
    secret: secret('token').describe('The token secret.'),
  })
    .optional()
    .describe('An API token; `proxmox-watchdog proxmox role` prints the commands that create it.'),
  login: section({
    username: z
      .string()
      .regex(USER_NAME_PATTERN, 'expected a user such as watchdog@pve')
      .describe('The username, in the form `USER@REALM`.'),
    password: secret().describe('The password.'),
  })
    .optional()
    .describe('A username and password to use instead of a token.'),
  tls: tlsSchema().optional(),
  pollMs: duration(5_000, 5 * MINUTE_MS)
    .prefault('15s')
    .describe('Polling interval for fast-changing data. Other data is polled less often.'),
  timeoutMs: duration(500, MINUTE_MS).prefault('10s').describe('Timeout for each request.'),
  journals: z
    .boolean()
    .default(true)
    .describe(
      'Keep a local copy of each node’s most recent journal entries, so that they survive a node crash. Requires Sys.Syslog.',
    ),
  removedDisks: z
    .array(z.string().min(1))
    .optional()
    .describe('The serial numbers of disks that you have removed without a replacement. Their alerts end.'),
  ssh: sshSchema,
}).refine((settings) => (settings.token === undefined) !== (settings.login === undefined), {
  error: 'expected either `token` or `login`',
  path: ['token'],
})

export const proxmoxSchema = z
  .array(clusterSchema)
  .max(MAX_ENTRIES)
  .prefault([])
  .describe('Proxmox clusters to monitor through their API, including membership, guests, storage and backups.')

export const guestsSchema = section({
  restart: z
    .boolean()
    .default(false)
    .describe(
      'Bring back guests that were running before a failure: after a node crash, a blackout, a failed start at boot, a ' +
        'storage outage or an out-of-memory kill. A guest that a person stopped stays off. Requires VM.PowerMgmt, and ' +
        'Sys.Console if HA can be in use.',
    ),
  startMissed: z
    .boolean()
    .default(false)
    .describe(
      'Start guests that were set to start at boot but did not. This is done in startup order, when their storage is ' +
        'available and the cluster has quorum. A failed start is retried five times. HA-managed guests are skipped. Requires VM.PowerMgmt.',
    ),
  agentPrivileges: z
    .boolean()
    .optional()
    .describe(
      'Whether `setup` and `proxmox role` grant access to guest agents, which report the disks and addresses of VMs. Before ' +
        'Proxmox VE 9 that takes VM.Monitor, which also allows running any command as root in those VMs. Default: true.',
    ),
  watchdogPrivileges: z
    .enum(['none', 'read', 'manage'])
    .default('none')
    .describe(
      'The privileges for VM watchdog devices. They are granted by `proxmox role` and checked by `audit`. `read` allows reading files in VMs. ' +
        '`manage` also allows adding the device and running commands in VMs (docs/guest-watchdogs.md).',
    ),
  recover: z
    .boolean()
    .default(false)
    .describe(
      'Reset a VM if its guest agent and probes stop responding and it has no disk or network activity, or if QEMU ' +
        'reports a panic, unless it has the tag `no-recover`. Requires VM.PowerMgmt.',
    ),
  recovery: section({
    afterMs: duration(2 * MINUTE_MS, DAY_MS)
      .prefault('5m')
      .describe('How long a VM must be unresponsive before it is reset. After a panic, it is reset at once.'),
    bootGraceMs: duration(MINUTE_MS, DAY_MS)
      .prefault('10m')
      .describe('How long a VM is given to boot. It will not be reset during this time.'),
    maxResetsPerOutage: z
      .int()
      .min(1)
      .max(100)
      .default(2)
      .describe('Maximum number of times a VM is reset per outage. After that, manual intervention is required.'),
    maxResetsPerDay: z
      .int()
      .min(1)
      .max(100)
      .default(4)
      .describe('Maximum number of times a VM is reset in any 24-hour period.'),
    clearAfterHealthyMs: duration(MINUTE_MS, DAY_MS)
      .prefault('30m')
      .describe(
        'A VM’s outage is considered over once its guest agent has been responding for this long. A VM without an agent has to run and be active for this long.',
      ),
  })
    .prefault({})
    .describe('Timing and limits for the automatic reset of unresponsive VMs (`recover`).'),
})
  .prefault({})
  .describe('Automatic actions for Proxmox guests.')

export const netconsoleSchema = section({
  listen: networkAddress().default('0.0.0.0').describe('Address to listen on.'),
  port: port().default(6666).describe('UDP port.'),
})
  .optional()
  .describe(
    'Receives the hosts’ last kernel messages over UDP (docs/reboots.md). Packets from other addresses are ignored.',
  )
