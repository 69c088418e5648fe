import { z } from 'zod'
import { duration, entryName, secret } from '../values.ts'
import { section } from './section.ts'

const nonEmptyString = z.string().min(1)

const etcdEndpointSchema = z
  .string()
  .refine(
    (url) => /^https?:\/\/[^\s?#@/]+\/?$/.test(url) && URL.canParse(url),
    'an address such as https://192.168.1.11:2379 is expected, without login or path',
  )

const tls = section({
  caFile: nonEmptyString.optional().describe('PEM file with the CA that signed etcd’s certificates.'),
  certificateFile: nonEmptyString.optional().describe('PEM file with the client certificate, if etcd requires one.'),
  keyFile: nonEmptyString.optional().describe('PEM file with the unencrypted private key.'),
}).refine(
  ({ certificateFile, keyFile }) => (certificateFile === undefined) === (keyFile === undefined),
  '`certificateFile` and `keyFile` are expected together',
)

const login = section({
  username: nonEmptyString.describe('An etcd user that has `readwrite` permission on the key prefix.'),
  password: secret().describe('The password of the etcd user.'),
})

export const pair = section({
  endpoints: z
    .array(etcdEndpointSchema)
    .min(1)
    .max(9)
    .describe('The client addresses of etcd’s members, tried in this order.'),
  prefix: z
    .string()
    .regex(/^[\w./-]{1,200}$/, 'letters, digits, dots, dashes, underscores and slashes are expected')
    .default('/proxmox-watchdog')
    .describe('The key prefix in etcd. Instances with the same prefix share one leader.'),
  name: entryName().optional().describe('The name of this instance. Default: the name of the machine.'),
  observer: z
    .boolean()
    .default(false)
    .describe('This instance only reports its probe results and never becomes the leader.'),
  tls: tls
    .optional()
    .describe('Certificates for https endpoints. A relative path is resolved against the folder of this file.'),
  login: login.optional().describe('Credentials, if etcd has authentication enabled.'),
  leaseMs: duration(2_000, 300_000)
    .prefault('15s')
    .describe('How long the leader may fail to renew its lease before another instance takes over.'),
  timeoutMs: duration(100, 60_000).prefault('2s').describe('The timeout for a request to one etcd endpoint.'),
  witnesses: z
    .int()
    .min(0)
    .max(8)
    .default(1)
    .describe(
      'How many other watchdog instances must have probed a host before the host is power-cycled. If fewer have done so, the power cycle is delayed (see `aloneFor`).',
    ),
  aloneForMs: duration(0, 86_400_000)
    .prefault('15m')
    .describe('How long the power cycle of a dead host is delayed if too few other instances have probed it.'),
  whenAlone: z
    .enum(['act', 'hold'])
    .default('act')
    .describe(
      'After `aloneFor`, the leader either relies on its own probes (`act`) or keeps waiting for the other instances (`hold`).',
    ),
})
  .refine(({ timeoutMs, leaseMs }) => !(3 * timeoutMs > leaseMs), {
    path: ['timeout'],
    error:
      'at most a third of `lease` is expected, so that one hanging etcd member does not make the leader lose its lease',
  })
  .refine(({ tls, endpoints }) => tls === undefined || endpoints.every((url) => url.startsWith('https:')), {
    path: ['tls'],
    error: 'every endpoint must begin with https:// for certificates to be used',
  })
  .optional()
  .describe(
    'Runs several instances of the watchdog, of which only the elected leader takes action. Changing this section requires a restart. See docs/pair.md.',
  )
