import { z } from 'zod'

const stringMapSchema = z.record(z.string().min(1), z.string({ error: 'expected a string' }))
const httpUrlSchema = z.url({ protocol: /^https?$/, error: 'expected an HTTP or HTTPS URL' }).max(2048)
const timestampWithOffsetSchema = z.iso
  .datetime({ offset: true, error: 'expected a timestamp such as 2025-03-01T12:00:00Z' })
  .refine((text) => !Number.isNaN(Date.parse(text)), 'expected a timestamp such as 2025-03-01T12:00:00Z')

export const genericAlertSchema = z
  .strictObject({
    status: z
      .enum(['firing', 'resolved', 'notice'])
      .default('notice')
      .describe('a `notice` is sent once; a `firing` alert stays active until it is posted again as `resolved`'),
    title: z.string().min(1).max(255).optional().describe('the alert name, used if `labels` has no `alertname`'),
    labels: stringMapSchema.optional().describe('string labels that identify the alert and determine its routing'),
    severity: z
      .string()
      .optional()
      .describe('`info`, `warning`, `critical`, `emergency`, or a common synonym. Default: `warning`'),
    summary: z.string().optional().describe('a one-line summary. Default: the title'),
    description: z.string().optional(),
    annotations: stringMapSchema.optional().describe('additional strings that are stored with the alert'),
    runbookUrl: httpUrlSchema.optional(),
    link: httpUrlSchema.optional().describe('the URL of a page with more information'),
    startsAt: timestampWithOffsetSchema.optional().describe('when the alert started. Default: now'),
    endsAt: timestampWithOffsetSchema
      .optional()
      .describe('when the alert was resolved; allowed only if `status` is `resolved`. Default: now'),
  })
  .refine((alert) => alert.title !== undefined || (alert.labels?.alertname ?? '') !== '', {
    path: ['title'],
    error: 'either a title or an alertname label is required',
  })
  .refine((alert) => alert.endsAt === undefined || alert.status === 'resolved', {
    path: ['endsAt'],
    error: 'only a resolved alert can have an end time',
  })
export type GenericAlert = z.output<typeof genericAlertSchema>

/** The response of the webhooks that receive alerts. It is sent after the alerts have been written to disk. */
export const hookResponse = z.object({
  accepted: z.int().describe('the number of alerts that were stored'),
  rejected: z.int().describe('the number of alerts that could not be parsed and were forwarded as text'),
  reasons: z.array(z.string()).describe('validation errors, including those found in accepted alerts'),
})

/**
 * The request body of a heartbeat. Unknown fields are ignored, because the sender may run another version of the
 * watchdog that includes additional fields.
 */
export const heartbeatBody = z.object({
  status: z
    .enum(['ok', 'well', 'ill'])
    .default('ok')
    .describe('the sender’s health: `ok` (or its alias `well`) if healthy, `ill` if not'),
  reasons: z.array(z.string().max(2000)).max(100).default([]).describe('why the sender is unhealthy'),
  sender: z.string().max(255).optional().describe('the display name of the sender'),
})

export const heartbeatResponse = z.object({ ok: z.boolean(), code: z.string(), sentence: z.string() })

export const MAX_RELAY_KEYS = 1000

export const relayRequest = z.object({
  keys: z.array(z.string().min(1).max(512)).max(MAX_RELAY_KEYS).describe('the keys of the events to look up'),
})

export const relayResponse = z.object({
  states: z
    .record(z.string(), z.enum(['delivered', 'held', 'unknown']))
    .describe(
      'for each key, whether the event was delivered to a channel, is queued on this relay (`held`), or is unknown',
    ),
})

export type HookRoute = {
  readonly method: string
  readonly path: string
  readonly description: string
  readonly body?: z.ZodType
  readonly response: z.ZodType
}

/** The OpenAPI descriptions of the webhooks, which are served on the HTTP port and require a token. */
export const HOOK_ROUTES = {
  alertmanager: {
    method: 'POST',
    path: '/hooks/alertmanager',
    description:
      'Receives Alertmanager webhooks (version 4). Each alert is validated separately, and unknown fields are kept.',
    response: hookResponse,
  },
  proxmox: {
    method: 'POST',
    path: '/hooks/proxmox',
    description: 'Receives Proxmox notifications that use the template in docs/hooks.md.',
    response: hookResponse,
  },
  generic: {
    method: 'POST',
    path: '/hooks/generic',
    description:
      'Receives one alert from a script or program, in the watchdog’s own format. Any alert that has a name is accepted, and invalid fields are listed in the response.',
    body: genericAlertSchema,
    response: hookResponse,
  },
  heartbeats: {
    method: 'POST or GET',
    path: '/heartbeats/:name',
    description:
      'Receives a heartbeat from the named sender. The body is optional, and an invalid body still counts as a heartbeat.',
    body: heartbeatBody,
    response: heartbeatResponse,
  },
  relay: {
    method: 'POST',
    path: '/relay/states',
    description:
      'Lets the other alert relay query which notifications this relay has delivered. Requires the token shared by both relays.',
    body: relayRequest,
    response: relayResponse,
  },
} as const satisfies Record<string, HookRoute>
