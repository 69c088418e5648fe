import { z } from 'zod'
import { tlsSchema } from '../../io/tls/pinning.ts'
import { duration, entryName, secret } from '../values.ts'
import { section } from './section.ts'

const MAX_SERVERS = 16

const backupServerSchema = section({
  name: entryName().default('pbs').describe('Name of the server in alerts and metrics.'),
  url: z
    .url({ protocol: /^https$/, error: 'expected a URL such as https://192.168.1.30:8007' })
    .refine((text) => !text.includes('@'), 'expected a URL without credentials')
    .describe('The URL of the server’s web interface. The port defaults to 8007.'),
  token: section({
    id: z
      .string()
      .regex(/^[^\s:/!]+@[\w.-]+![\w.-]+$/, 'expected a token ID such as watchdog@pbs!watchdog')
      .describe('The token ID, in the form `USER@REALM!NAME`.'),
    secret: secret('token').describe('The token secret.'),
  }).describe('A read-only API token; docs/backups.md has the commands that create it.'),
  tls: tlsSchema().optional(),
  mayBeOff: z
    .boolean()
    .default(false)
    .describe(
      'Set this if the server is sometimes switched off on purpose. No alert will fire while it is unreachable.',
    ),
  storages: z
    .array(entryName())
    .optional()
    .describe(
      'The Proxmox VE storages that point to this server. Default: all storages with this server’s address or fingerprint. Use `[]` for a server that only stores copies of backups.',
    ),
  timeoutMs: duration(500, 120_000).prefault('30s').describe('Timeout for each request.'),
})

export const pbsSchema = z
  .array(backupServerSchema)
  .max(MAX_SERVERS)
  .superRefine((servers, context) => {
    for (const [index, { name }] of servers.entries()) {
      if (servers.findIndex((other) => other.name === name) === index) continue
      context.addIssue({ code: 'custom', path: [index], message: `there is already a Backup Server named ${name}` })
    }
  })
  .prefault([])
  .describe('Proxmox Backup Servers whose snapshots, jobs and datastores are checked (docs/backups.md).')
