import { z } from 'zod'
import { DAY_MS } from '../../core/time.ts'
import { duration, entryName, secret } from '../values.ts'
import { section } from './section.ts'

const nonEmptyString = z.string().min(1)

const etcdEndpointSchema = z
  .string()
  .refine(
    (url) => /^https?:\/\/[^\s?#@/]+\/?$/.test(url) && URL.canParse(url),
    'expected a URL such as https://192.168.1.11:2379, without credentials or a path',
  )

const etcdTlsSchema = section({
  caFile: nonEmptyString.optional().describe('PEM file with the CA that signed etcd’s certificates.'),
  certificateFile: nonEmptyString.optional().describe('PEM file with the client certificate, if etcd requires one.'),
  keyFile: nonEmptyString.optional().describe('PEM file with the unencrypted private key.'),
}).refine(
  ({ certificateFile, keyFile }) => (certificateFile === undefined) === (keyFile === undefined),
  '`certificateFile` and `keyFile` must be set together',
)

const etcdLoginSchema = section({
  username: nonEmptyString.describe('An etcd user that has `readwrite` permission on the key prefix.'),
  password: secret().describe('The etcd user’s password.'),
})

export const leaderElectionSchema = section({
  endpoints: z.array(etcdEndpointSchema).min(1).max(9).describe('The client URLs of the etcd members, tried in order.'),
  prefix: z
    .string()
    .regex(/^[\w./-]{1,200}$/, 'expected only letters, digits, dots, dashes, underscores and slashes')
    .default('/proxmox-watchdog')
    .describe('The key prefix in etcd. Instances with the same prefix share one leader.'),
  name: entryName().optional().describe('The name of this instance. Default: the machine’s hostname.'),
  observer: z
    .boolean()
    .default(false)
    .describe('If true, this instance only reports its probe results and never becomes the leader.'),
  tls: etcdTlsSchema
    .optional()
    .describe('Certificates for https endpoints. Relative paths are resolved from the configuration file’s directory.'),
  login: etcdLoginSchema.optional().describe('Credentials for etcd, if authentication is enabled.'),
  leaseMs: duration(2_000, 300_000)
    .prefault('15s')
    .describe(
      'Duration of the leader’s etcd lease. If the leader does not renew it within this time, another instance takes over.',
    ),
  timeoutMs: duration(100, 60_000).prefault('2s').describe('The timeout for a request to one etcd endpoint.'),
  witnesses: z
    .int()
    .min(0)
    .max(8)
    .default(1)
    .describe(
      'Number of other watchdog instances that must also probe a host before it is power-cycled. Without enough probe results, the power cycle is delayed (see `aloneFor`).',
    ),
  aloneForMs: duration(0, DAY_MS)
    .prefault('15m')
    .describe(
      'How long to wait for probe results from other instances (see `witnesses`) before power-cycling a dead host.',
    ),
  whenAlone: z
    .enum(['act', 'hold'])
    .default('act')
    .describe(
      'What the leader does when the `aloneFor` timeout expires: `act` relies on its own probes, and `hold` keeps waiting for the other instances.',
    ),
})
  .refine(({ timeoutMs, leaseMs }) => !(3 * timeoutMs > leaseMs), {
    path: ['timeout'],
    error:
      'must be at most a third of `lease`, so that one unresponsive etcd member cannot cause the leader to lose its lease',
  })
  .refine(({ tls, endpoints }) => tls === undefined || endpoints.every((url) => url.startsWith('https:')), {
    path: ['tls'],
    error: 'every endpoint must begin with https:// for certificates to be used',
  })
  .optional()
  .describe(
    'Runs several watchdog instances. Only the elected leader takes action. Changing this section requires a restart. See docs/pair.md.',
  )
