import { z } from 'zod'
import { pinning } from '../../tls/pinning.ts'
import { duration, entryName, networkAddress, port, secret } from '../values.ts'
import { section } from './section.ts'

const MINUTE_MS = 60_000
const DAY_MS = 1440 * MINUTE_MS
const MAX = 64

const TOKEN_ID = /^[^\s@!=]+@[A-Za-z][\w.-]*![A-Za-z][\w.-]*$/
const USER = /^[^\s@!=]+@[A-Za-z][\w.-]*$/

const endpoint = section({
  url: z
    .url({ protocol: /^https$/, error: 'an address such as https://192.168.1.105:8006 is expected' })
    .describe('The API of one node: its own address, not one that several nodes share.'),
  node: entryName()
    .optional()
    .describe('The name that the node has in the cluster. If another node answers at this URL, that is reported.'),
  tls: pinning().optional(),
})

const ssh = section({
  user: z
    .string()
    .regex(/^[a-z_][a-z0-9_-]{0,31}$/, 'the name of a user is expected')
    .default('root')
    .describe('Who logs in.'),
  keyFile: z
    .string()
    .startsWith('/', 'an absolute path is expected')
    .describe('The private key, without a passphrase.'),
  port: port().default(22).describe('TCP port of sshd.'),
})
  .optional()
  .describe(
    'For what the API cannot show or do: the facts for `audit`, `nodes`, `node-watchdog disarm --for-good`, and `updates`.',
  )

const cluster = section({
  cluster: entryName()
    .default('default')
    .describe('Name of the cluster: the `cluster` of the hosts that are its nodes.'),
  endpoints: z
    .array(endpoint)
    .min(1, 'at least one endpoint is expected')
    .max(MAX)
    .describe('One for each node, so that each is asked for its own view.'),
  token: section({
    id: z
      .string()
      .regex(TOKEN_ID, 'a token such as watchdog@pve!watchdog is expected')
      .describe('User, realm and name of the token.'),
    secret: secret('token').describe('Its secret.'),
  })
    .optional()
    .describe('An API token; `proxmox-watchdog proxmox role` prints how to make it.'),
  login: section({
    username: z.string().regex(USER, 'a user such as watchdog@pve is expected').describe('User and realm.'),
    password: secret().describe('The password.'),
  })
    .optional()
    .describe('A user in place of a token.'),
  tls: pinning().optional(),
  pollMs: duration(5_000, 5 * MINUTE_MS)
    .prefault('15s')
    .describe('Time between two polls of what changes fast. What changes slowly is polled less often.'),
  timeoutMs: duration(500, MINUTE_MS).prefault('10s').describe('Longest wait for one answer.'),
  journals: z
    .boolean()
    .default(true)
    .describe(
      'Keep a copy of the end of every node’s journal here, so that its last lines survive it. Needs Sys.Syslog.',
    ),
  ssh,
}).refine((given) => (given.token === undefined) !== (given.login === undefined), {
  error: 'either a token or a login is expected',
  path: ['token'],
})

export const proxmox = z
  .array(cluster)
  .max(MAX)
  .prefault([])
  .describe('Proxmox clusters whose API is read: what the nodes see of each other, guests, storage, backups.')

export const guests = section({
  startMissed: z
    .boolean()
    .default(false)
    .describe(
      'Once per boot, start guests that should have started with their node and did not: in start order, once their ' +
        'storage is there, only where the cluster has quorum and HA does not manage them. Needs VM.PowerMgmt.',
    ),
  watchdogPrivileges: z
    .enum(['none', 'read', 'manage'])
    .default('none')
    .describe(
      'What `proxmox role` grants and `audit` expects for the watchdogs of VMs. `read`: read files in VMs. ' +
        '`manage`: also add the device and run commands in VMs (docs/guest-watchdogs.md).',
    ),
  recover: z
    .boolean()
    .default(false)
    .describe(
      'Reset a VM whose agent and probes have stopped answering and that has no disk or network activity, unless it ' +
        'has the tag `no-recover`. Needs VM.PowerMgmt.',
    ),
  recovery: section({
    afterMs: duration(2 * MINUTE_MS, DAY_MS)
      .prefault('5m')
      .describe('How long a VM must show no sign of life.'),
    bootGraceMs: duration(MINUTE_MS, DAY_MS)
      .prefault('10m')
      .describe('How long after a start or reset a VM is left alone.'),
    maxResetsPerOutage: z
      .int()
      .min(1)
      .max(100)
      .default(2)
      .describe('Resets of one VM in one outage; then it is left to a person.'),
    maxResetsPerDay: z.int().min(1).max(100).default(4).describe('Resets of one VM in any 24 hours.'),
    clearAfterHealthyMs: duration(MINUTE_MS, DAY_MS)
      .prefault('30m')
      .describe('An outage is over once the agent has answered for this long.'),
  })
    .prefault({})
    .describe('The timing and budget of `recover`.'),
})
  .prefault({})
  .describe('What is done about the guests of the Proxmox clusters.')

export const netconsole = section({
  listen: networkAddress().default('0.0.0.0').describe('Address to listen on.'),
  port: port().default(6666).describe('UDP port.'),
})
  .optional()
  .describe(
    'Receives the last kernel messages of the hosts over UDP (docs/reboots.md). Packets from other addresses are ignored.',
  )
