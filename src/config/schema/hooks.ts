import { z } from 'zod'
import { HOUR_MS } from '../../core/time.ts'
import { tlsSchema } from '../../io/tls/pinning.ts'
import { duration, secret } from '../values.ts'
import { section } from './section.ts'

const MEBIBYTE = 1024 * 1024

/** The webhooks that receive alerts from other systems. */
export const incomingWebhooksSchema = section({
  token: secret('token').optional().describe('Bearer token that callers must send (`Authorization: Bearer ...`).'),
  username: z.string().min(1).optional().describe('Username for callers that support only basic authentication.'),
  password: secret().optional().describe('The password for `username`.'),
  maxBodyBytes: z
    .int()
    .min(1024)
    .max(64 * MEBIBYTE)
    .default(4 * MEBIBYTE)
    .describe('Maximum size of a request body.'),
})
  .refine((settings) => settings.token !== undefined || settings.password !== undefined, {
    error: 'set a token, or a username and password, so that callers can authenticate',
  })
  .refine((settings) => (settings.username === undefined) === (settings.password === undefined), {
    path: ['username'],
    error: 'a username and a password must be set together',
  })
  .optional()
  .describe('Accepts alerts on the HTTP port: /hooks/alertmanager, /hooks/proxmox, /hooks/generic. See docs/hooks.md.')

export const relaySchema = section({
  token: secret('token').describe('The secret shared by the two watchdog instances that relay alerts.'),
  peer: z
    .url({ protocol: /^https?$/ })
    .describe('The URL of the other watchdog instance that relays alerts, such as `http://10.0.0.8:8000`.'),
  tls: tlsSchema().optional(),
  waitMs: duration(0, HOUR_MS)
    .prefault('0s')
    .describe(
      'How long to delay an incoming alert before checking whether the other watchdog instance has delivered it. Use `0s` on the first instance and about `30s` on the second.',
    ),
})
  .optional()
  .describe(
    'Pairs this watchdog with a second one that receives the same webhooks. One of them delivers the alerts, and the other takes over if delivery fails.',
  )
