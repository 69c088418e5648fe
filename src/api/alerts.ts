import { z } from 'zod'
import { ALERT_SEVERITIES, ALERT_SOURCES, DELIVERY_STATES, type TimelineKind } from '../core/alert-catalog/types.ts'
import { codedErrorSchema } from './power.ts'
import type { Route } from './route.ts'
import {
  callerNameSchema,
  commentSchema,
  countsByNameSchema,
  durationMsSchema,
  futureTimeSchema,
  isoTimestampSchema,
  pastTimeSchema,
  singleLineString,
} from './values.ts'

export const deliverySchema = z.object({
  id: z.int(),
  channel: z.string(),
  receiver: z.string(),
  step: z.int().describe('the position in the receiver’s escalation chain, starting at 0'),
  severity: z.enum(ALERT_SEVERITIES),
  state: z
    .enum(DELIVERY_STATES)
    .describe(
      '`merged`: included in an earlier message to the same channel. `dropped`: delivered by the other relay, or no ' +
        'longer needed. `dead`: rejected permanently, or expired',
    ),
  created: pastTimeSchema,
  due: futureTimeSchema
    .optional()
    .describe('when the next delivery attempt is due; set only while the message is queued'),
  expires: futureTimeSchema.optional().describe('when the message will expire; set only while it is queued'),
  attempts: z.int(),
  plain: z.boolean().describe('whether the message is sent as plain text because the channel rejected its formatting'),
  digest: z.boolean(),
  delivered: pastTimeSchema.optional(),
  lastError: codedErrorSchema.optional(),
})
export type Delivery = z.infer<typeof deliverySchema>

export const deliveryListSchema = z.object({ deliveries: z.array(deliverySchema).describe('newest first') })

export const MAX_DELIVERIES = 1000

export const deliveriesQuery = z.strictObject({
  state: z
    .enum(DELIVERY_STATES)
    .optional()
    .describe('return only deliveries in this state; `dead` selects messages that expired or were rejected'),
  channel: z.string().max(255).optional().describe('return only deliveries to this channel'),
  alert: z.coerce.number().int().min(1).optional().describe('return only deliveries for this alert'),
  before: z.coerce
    .number()
    .int()
    .min(1)
    .optional()
    .describe('return only entries with an ID lower than this; used for pagination'),
  limit: z.coerce
    .number()
    .int()
    .min(1)
    .max(MAX_DELIVERIES)
    .default(100)
    .describe('the maximum number of entries to return'),
})

export const replayRequest = z
  .strictObject({
    by: callerNameSchema,
    ids: z
      .array(z.int().min(1))
      .min(1)
      .max(MAX_DELIVERIES)
      .optional()
      .describe('the IDs of the undelivered messages to resend'),
    channel: singleLineString(255)
      .optional()
      .describe(
        'resend only this channel’s undelivered messages; omit both `ids` and `channel` to resend all undelivered messages',
      ),
  })
  .refine(({ ids, channel }) => ids === undefined || channel === undefined, {
    path: ['channel'],
    message: 'specify either IDs or a channel, not both',
  })

const stringMapSchema = z.record(z.string(), z.string())
const TIMELINE_KINDS = [
  'fired',
  'changed',
  'escalated',
  'note',
  'filed',
  'muted',
  'unmuted',
  'acknowledged',
  'sent',
  'failed',
  'resolved',
] as const satisfies readonly TimelineKind[]

export const alertStatusSchema = z.enum(['firing', 'resolved', 'notice'])

export const alertSchema = z.object({
  id: z.int().describe('the ID of the alert, as used by `alerts show` and `alerts ack`'),
  status: alertStatusSchema.describe('a `notice` is a one-time event that is never resolved'),
  severity: z.enum(ALERT_SEVERITIES),
  name: z.string().describe('the value of the `alertname` label'),
  summary: z.string().describe('a one-line summary'),
  source: z.enum(ALERT_SOURCES).describe('the origin of the alert; `own` means that the watchdog raised it'),
  fingerprint: z.string().describe('a Prometheus-compatible hash of the alert’s labels'),
  labels: stringMapSchema,
  annotations: stringMapSchema,
  descriptionOnPage: z.string().optional().describe('the description for a reader of the web UI, if that differs'),
  link: z.string().optional().describe('the URL of a page with more information'),
  started: pastTimeSchema,
  ended: pastTimeSchema.optional(),
  updated: pastTimeSchema.describe('when the source last reported the alert'),
  notified: z.boolean().describe('whether at least one notification has been queued for the alert'),
  acknowledged: z.object({ by: z.string(), since: pastTimeSchema, comment: z.string() }).optional(),
  muted: z
    .object({
      by: z.enum(['silence', 'inhibition']),
      id: z.int(),
      since: pastTimeSchema,
      ignored: z.boolean().optional(),
    })
    .optional()
    .describe('the silence or inhibiting alert that suppresses notifications; `ignored` is set for an ignore rule'),
  ignorable: z.string().optional().describe('what the alert can be ignored for, such as `guest` or `disk`'),
  reminder: futureTimeSchema.optional().describe('when the next reminder will be sent if the alert is still firing'),
})
export type Alert = z.infer<typeof alertSchema>

export const alertListSchema = z.object({ alerts: z.array(alertSchema).describe('newest first') })

export const MAX_ALERTS = 1000

export const alertsQuery = z.strictObject({
  status: alertStatusSchema.optional().describe('return only alerts with this status'),
  before: z.coerce
    .number()
    .int()
    .min(1)
    .optional()
    .describe('return only entries with an ID lower than this; used for pagination'),
  limit: z.coerce
    .number()
    .int()
    .min(1)
    .max(MAX_ALERTS)
    .default(100)
    .describe('the maximum number of entries to return'),
})

export const timelineEntrySchema = z.object({
  at: isoTimestampSchema,
  kind: z.enum(TIMELINE_KINDS),
  sentence: z.string(),
})

export const alertReportSchema = z.object({
  alert: alertSchema,
  timeline: z.array(timelineEntrySchema).describe('the history of the alert, oldest first'),
  deliveries: z.array(deliverySchema).describe('the alert’s notifications and their delivery status'),
  inhibits: z.int().describe('the number of other alerts inhibited by this alert'),
  extra: z
    .record(z.string(), z.unknown())
    .optional()
    .describe('additional fields, exactly as received from the alert’s source'),
})
export type AlertReport = z.infer<typeof alertReportSchema>

export const acknowledgeRequest = z.strictObject({ by: callerNameSchema, comment: commentSchema })

export const unacknowledgeRequest = z.strictObject({ by: callerNameSchema })

/** The response to a request that changes an alert, a silence or a delivery. */
export const alertChangeResponse = z.object({ ok: z.boolean(), code: z.string(), sentence: z.string() })

export const silenceSchema = z.object({
  id: z.int(),
  matchers: z.array(z.string()).describe('label matchers; an alert is silenced if it matches all of them'),
  problem: z.string().optional().describe('the title of the problem that is silenced; such a silence has no matchers'),
  started: pastTimeSchema,
  ends: futureTimeSchema,
  by: z.string(),
  comment: z.string(),
})
export type Silence = z.infer<typeof silenceSchema>

const ignoreRuleSchema = silenceSchema.omit({ matchers: true, problem: true, ends: true }).extend({
  what: z.string(),
  risk: z.string().optional().describe('the ID of the risk that the rule accepts'),
})
export type IgnoreRule = z.infer<typeof ignoreRuleSchema>

export const silenceListSchema = z.object({
  silences: z.array(silenceSchema).describe('the active silences'),
  ignored: z.array(ignoreRuleSchema).optional().describe('the ignore rules, if there are any'),
})

export const silenceRequest = z.strictObject({
  by: callerNameSchema,
  matchers: z
    .array(singleLineString(1024))
    .min(1)
    .max(32)
    .describe(
      'Alertmanager-style label matchers, such as `host=pve2` or `host=~"pve.*"`; the operators are `=`, `!=`, `=~` and `!~`',
    ),
  forMs: durationMsSchema.describe('the duration of the silence in milliseconds'),
  comment: commentSchema,
})

export const problemSilenceRequest = silenceRequest.omit({ matchers: true })

export const silenceResponse = alertChangeResponse.extend({
  id: z.int().optional().describe('the ID of the new silence'),
})

export const endSilenceRequest = z.strictObject({ by: callerNameSchema })

export const notificationChannelSchema = z.object({
  name: z.string(),
  type: z.string(),
  local: z.boolean().describe('whether the channel works without an internet connection'),
  failing: z.object({ since: pastTimeSchema, error: codedErrorSchema.optional() }).optional(),
  queued: z.int().describe('the number of queued messages'),
  oldestQueued: pastTimeSchema.optional(),
  dead: z.int().describe('the number of messages that could not be delivered'),
  lastDelivered: pastTimeSchema.optional(),
  delivered: z.int().describe('the number of messages delivered since the process started'),
  failures: countsByNameSchema.describe('failed attempts since the process started, by error code'),
  servers: z
    .array(
      z.object({
        name: z.string(),
        away: z.object({ since: pastTimeSchema, error: codedErrorSchema.optional() }).optional(),
      }),
    )
    .optional()
    .describe(
      'the status of each server, if the channel has more than one; `away` is set if the last request to that server failed',
    ),
})
export type NotificationChannel = z.infer<typeof notificationChannelSchema>

export const drillChannelResultSchema = z.object({
  channel: z.string(),
  ok: z.boolean(),
  proof: z
    .enum(['accepted', 'read-back', 'returned'])
    .optional()
    .describe(
      'how delivery was verified. `accepted`: the service accepted the message. `read-back`: the message was read back from the channel. `returned`: Alertmanager sent it back through its webhook',
    ),
  latencyMs: z.number().optional(),
  sentence: z.string(),
  ring: z
    .object({ advice: z.string().describe('how to let the service through "Do Not Disturb"') })
    .optional()
    .describe('present only if the channel has accepted a test ring'),
})
export type DrillChannelResult = z.infer<typeof drillChannelResultSchema>

export const drillSchema = z.object({
  started: pastTimeSchema,
  ok: z.boolean(),
  legs: z.array(drillChannelResultSchema),
})
export type Drill = z.infer<typeof drillSchema>

export const outgoingHeartbeatSchema = z.object({
  name: z.string(),
  type: z.string(),
  last: pastTimeSchema.optional().describe('when the last heartbeat was sent'),
  ok: z.boolean().optional().describe('whether the last heartbeat was accepted'),
  sentence: z.string().optional(),
})

export const incomingHeartbeatSchema = z.object({
  name: z.string(),
  state: z
    .enum(['waiting', 'well', 'ill', 'missing'])
    .describe(
      '`waiting`: no heartbeat has been received yet; `well`: the sender is healthy; `ill`: the sender reports a problem',
    ),
  sentence: z.string(),
  last: pastTimeSchema.optional(),
  periodMs: z.number().optional().describe('the configured or learned interval between heartbeats'),
  due: futureTimeSchema.optional().describe('when the next heartbeat becomes overdue'),
})

export const alertingReportSchema = z.object({
  firing: countsByNameSchema.describe('the number of firing alerts, by severity'),
  inbox: z.int().describe('the number of received alerts and events that are waiting to be processed'),
  channels: z.array(notificationChannelSchema),
  drill: drillSchema.optional().describe('the most recent notification drill (end-to-end delivery test)'),
  drillWorked: pastTimeSchema.optional().describe('when the last fully successful notification drill started'),
  drillDue: futureTimeSchema.optional(),
  heartbeatsOut: z.array(outgoingHeartbeatSchema),
  heartbeatsIn: z.array(incomingHeartbeatSchema),
  hooks: z
    .record(z.string(), countsByNameSchema)
    .describe('the number of requests to each webhook since the process started, by result'),
})
export type AlertingReport = z.infer<typeof alertingReportSchema>

export const drillRequest = z.strictObject({
  channel: singleLineString(255).optional().describe('the channel to test; the default is all channels'),
})

export const channelTestRequest = drillRequest.extend({
  ring: z
    .boolean()
    .optional()
    .describe('whether to make the test as loud as a critical alert, on the channels that reach a phone'),
})

export const channelTestResponse = z.object({
  ok: z.boolean().describe('whether the test succeeded on every channel'),
  legs: z.array(drillChannelResultSchema),
})

/** The API routes for alerts and their delivery. */
export const ALERT_ROUTES = {
  alerts: {
    method: 'GET',
    path: '/api/v1/alerts',
    on: 'both',
    description: 'Lists firing and past alerts.',
    query: alertsQuery,
    response: alertListSchema,
  },
  alert: {
    method: 'GET',
    path: '/api/v1/alerts/:id',
    on: 'both',
    description: 'Returns one alert with its timeline and the delivery status of its notifications.',
    response: alertReportSchema,
  },
  alerting: {
    method: 'GET',
    path: '/api/v1/alerting',
    on: 'both',
    description:
      'Returns the status of the alerting system, including channels, queues, the last notification drill, heartbeats and webhooks.',
    response: alertingReportSchema,
  },
  silences: {
    method: 'GET',
    path: '/api/v1/silences',
    on: 'both',
    description: 'Lists active silences and what is ignored.',
    response: silenceListSchema,
  },
  deliveries: {
    method: 'GET',
    path: '/api/v1/deliveries',
    on: 'both',
    description: 'Lists notifications and their delivery status.',
    query: deliveriesQuery,
    response: deliveryListSchema,
  },
  acknowledge: {
    method: 'POST',
    path: '/api/v1/alerts/:id/ack',
    on: 'socket',
    description: 'Acknowledges an alert and the others of its problem, which stops reminders and escalation.',
    body: acknowledgeRequest,
    response: alertChangeResponse,
    refusalStatus: 409,
  },
  unacknowledge: {
    method: 'POST',
    path: '/api/v1/alerts/:id/unack',
    on: 'socket',
    description:
      'Takes back the acknowledgement of an alert and the others of its problem, so that reminders come again.',
    body: unacknowledgeRequest,
    response: alertChangeResponse,
    refusalStatus: 409,
  },
  silence: {
    method: 'POST',
    path: '/api/v1/silences',
    on: 'socket',
    description: 'Mutes matching alerts for a limited time. Muted alerts are still recorded.',
    body: silenceRequest,
    response: silenceResponse,
    refusalStatus: 409,
  },
  silenceProblem: {
    method: 'POST',
    path: '/api/v1/alerts/:id/silence',
    on: 'socket',
    description:
      'Silences the problem of an alert for a limited time: its subject for the whole time, and its consequences while the cause lasts.',
    body: problemSilenceRequest,
    response: silenceResponse,
    refusalStatus: 409,
  },
  ignore: {
    method: 'POST',
    path: '/api/v1/alerts/:id/ignore',
    on: 'socket',
    description:
      'Ignores an alert for its guest, disk, storage or node, until the rule is ended like a silence. With the ID of a risk, it accepts that risk.',
    body: acknowledgeRequest,
    response: silenceResponse,
    refusalStatus: 409,
  },
  endSilence: {
    method: 'POST',
    path: '/api/v1/silences/:id/end',
    on: 'socket',
    description:
      'Expires a silence or an ignore rule immediately. Notifications will be sent for alerts that are still firing.',
    body: endSilenceRequest,
    response: alertChangeResponse,
    refusalStatus: 409,
  },
  replay: {
    method: 'POST',
    path: '/api/v1/deliveries/replay',
    on: 'socket',
    description: 'Requeues undelivered messages that expired or were rejected.',
    body: replayRequest,
    response: alertChangeResponse,
    refusalStatus: 409,
  },
  testChannels: {
    method: 'POST',
    path: '/api/v1/alerting/test',
    on: 'socket',
    description: 'Sends a test message through one or all channels and waits for the results.',
    body: channelTestRequest,
    response: channelTestResponse,
  },
  drill: {
    method: 'POST',
    path: '/api/v1/alerting/drill',
    on: 'socket',
    description: 'Sends a test alert through one or all delivery paths and verifies that it arrives.',
    body: drillRequest,
    response: drillSchema,
  },
} as const satisfies Record<string, Route>
