import { z } from 'zod'
import { ALERT_SEVERITIES, ALERT_SOURCES, DELIVERY_STATES, type TimelineKind } from '../core/alert-catalog/types.ts'
import { problem } from './power.ts'
import type { Route } from './route.ts'
import { by, comment, forMs, future, instant, line, past } from './values.ts'

export const delivery = z.object({
  id: z.int(),
  channel: z.string(),
  receiver: z.string(),
  step: z.int().describe('of the receiver’s chain; 0 is the first'),
  severity: z.enum(ALERT_SEVERITIES),
  state: z
    .enum(DELIVERY_STATES)
    .describe(
      '`merged`: an earlier message of the channel said it, too. `dropped`: the other relay delivered it, or nobody ' +
        'needs it any more. `dead`: refused permanently, or expired',
    ),
  created: past,
  due: future.optional().describe('the next try, while it is queued'),
  expires: future.optional().describe('when it is given up, while it is queued'),
  attempts: z.int(),
  plain: z.boolean().describe('the channel refused the rich form'),
  digest: z.boolean(),
  delivered: past.optional(),
  lastError: problem.optional(),
})
export type Delivery = z.infer<typeof delivery>

export const deliveries = z.object({ deliveries: z.array(delivery).describe('newest first') })

export const MAX_DELIVERIES = 1000

export const deliveriesQuery = z.strictObject({
  state: z.enum(DELIVERY_STATES).optional().describe('only these: `dead` for the dead letters'),
  channel: z.string().max(255).optional().describe('only of this channel'),
  alert: z.coerce.number().int().min(1).optional().describe('only about this alert'),
  before: z.coerce.number().int().min(1).optional().describe('only with a smaller number: the next page'),
  limit: z.coerce.number().int().min(1).max(MAX_DELIVERIES).default(100).describe('at most this many'),
})

export const replayRequest = z
  .strictObject({
    by,
    ids: z.array(z.int().min(1)).min(1).max(MAX_DELIVERIES).optional().describe('these dead letters'),
    channel: line(255).optional().describe('all of this channel. Without either: all that there are'),
  })
  .refine(({ ids, channel }) => ids === undefined || channel === undefined, {
    path: ['channel'],
    message: 'numbers or a channel are expected, not both',
  })

const texts = z.record(z.string(), z.string())
const TIMELINE_KINDS = [
  'fired',
  'changed',
  'escalated',
  'note',
  'muted',
  'unmuted',
  'acknowledged',
  'sent',
  'failed',
  'resolved',
] as const satisfies readonly TimelineKind[]

export const alertStatus = z.enum(['firing', 'resolved', 'notice'])

export const alert = z.object({
  id: z.int().describe('its number, which `alerts show` and `alerts ack` take'),
  status: alertStatus.describe('`notice`: it happened and is over'),
  severity: z.enum(ALERT_SEVERITIES),
  name: z.string().describe('its label `alertname`'),
  summary: z.string().describe('one line for people'),
  source: z.enum(ALERT_SOURCES).describe('who decided it: `own` is the watchdog itself'),
  fingerprint: z.string().describe('over its labels, as Prometheus computes it'),
  labels: texts,
  annotations: texts,
  link: z.string().optional().describe('a page about it'),
  started: past,
  ended: past.optional(),
  updated: past.describe('when it was last heard of'),
  notified: z.boolean().describe('whether a notification about it was ever queued'),
  acknowledged: z.object({ by: z.string(), since: past, comment: z.string() }).optional(),
  muted: z
    .object({ by: z.enum(['silence', 'inhibition']), id: z.int(), since: past })
    .optional()
    .describe('nobody is notified, because of the silence or inhibiting alert with this ID'),
  reminder: future.optional().describe('when the next reminder is sent, if it is still firing'),
})
export type Alert = z.infer<typeof alert>

export const alerts = z.object({ alerts: z.array(alert).describe('newest first') })

export const MAX_ALERTS = 1000

export const alertsQuery = z.strictObject({
  status: alertStatus.optional().describe('only these'),
  before: z.coerce.number().int().min(1).optional().describe('only with a smaller number: the next page'),
  limit: z.coerce.number().int().min(1).max(MAX_ALERTS).default(100).describe('at most this many'),
})

export const timelineEntry = z.object({ at: instant, kind: z.enum(TIMELINE_KINDS), sentence: z.string() })

export const alertReport = z.object({
  alert,
  timeline: z.array(timelineEntry).describe('what happened, oldest first'),
  deliveries: z.array(delivery).describe('the messages about it'),
  inhibits: z.int().describe('how many alerts it inhibits'),
  extra: z.record(z.string(), z.unknown()).optional().describe('what else its source sent, as it was'),
})
export type AlertReport = z.infer<typeof alertReport>

export const acknowledgement = z.strictObject({ by, comment })

/** The response to a request that changes an alert, a silence or a delivery. */
export const alertAnswer = z.object({ ok: z.boolean(), code: z.string(), sentence: z.string() })

export const silence = z.object({
  id: z.int(),
  matchers: z.array(z.string()).describe('all of them must match'),
  started: past,
  ends: future,
  by: z.string(),
  comment: z.string(),
})
export type Silence = z.infer<typeof silence>

export const silences = z.object({ silences: z.array(silence).describe('those that have not ended') })

export const silenceRequest = z.strictObject({
  by,
  matchers: z
    .array(line(1024))
    .min(1)
    .max(32)
    .describe('as in Alertmanager: `host=pve2`, `alertname!=X`, `host=~"pve.*"`, `!~`'),
  forMs: forMs.describe('how long, in milliseconds; it ends by itself'),
  comment,
})

export const silenceAnswer = alertAnswer.extend({ id: z.int().optional().describe('of the new silence') })

export const silenceEnd = z.strictObject({ by })

const counts = z.record(z.string(), z.int())

export const notificationChannel = z.object({
  name: z.string(),
  type: z.string(),
  local: z.boolean().describe('it works without the site’s uplink'),
  failing: z.object({ since: past, error: problem.optional() }).optional(),
  queued: z.int().describe('messages that wait for it'),
  oldestQueued: past.optional(),
  dead: z.int().describe('messages that were given up'),
  lastDelivered: past.optional(),
  delivered: z.int().describe('since the process started'),
  failures: counts.describe('tries that failed since the process started, by code'),
  servers: z
    .array(z.object({ name: z.string(), away: z.object({ since: past, error: problem.optional() }).optional() }))
    .optional()
    .describe('of a channel whose servers all have to be notified; `away`: the last call to it failed'),
})
export type NotificationChannel = z.infer<typeof notificationChannel>

export const drillLeg = z.object({
  channel: z.string(),
  ok: z.boolean(),
  proof: z
    .enum(['accepted', 'read-back', 'returned'])
    .optional()
    .describe(
      '`accepted`: the channel confirmed it. `read-back`: found in the channel. `returned`: Alertmanager brought it back',
    ),
  latencyMs: z.number().optional(),
  sentence: z.string(),
})
export type DrillLeg = z.infer<typeof drillLeg>

export const drill = z.object({ started: past, ok: z.boolean(), legs: z.array(drillLeg) })
export type Drill = z.infer<typeof drill>

export const heartbeatOut = z.object({
  name: z.string(),
  type: z.string(),
  last: past.optional().describe('when one was last sent'),
  ok: z.boolean().optional().describe('whether it was accepted'),
  sentence: z.string().optional(),
})

export const heartbeatIn = z.object({
  name: z.string(),
  state: z
    .enum(['waiting', 'well', 'ill', 'missing'])
    .describe('`waiting`: none received yet; `well`: healthy; `ill`: the sender reports a problem'),
  sentence: z.string(),
  last: past.optional(),
  periodMs: z.number().optional().describe('configured, or as it was learned'),
  due: future.optional().describe('when the next one is late'),
})

export const alerting = z.object({
  firing: counts.describe('alerts that fire, by severity'),
  inbox: z.int().describe('what came in and is not dispatched yet'),
  channels: z.array(notificationChannel),
  drill: drill.optional().describe('the last one'),
  drillWorked: past.optional().describe('the last one in which every leg worked'),
  drillDue: future.optional(),
  heartbeatsOut: z.array(heartbeatOut),
  heartbeatsIn: z.array(heartbeatIn),
  hooks: z.record(z.string(), counts).describe('calls of each hook since the process started, by result'),
})
export type AlertingReport = z.infer<typeof alerting>

/** The summary of the alerting report that a health check includes. */
export const alertingBrief = z.object({
  firing: counts.describe('alerts that fire, by severity'),
  inbox: z.int(),
  queued: z.int().describe('messages that wait for a channel'),
  dead: z.int().describe('messages that were given up'),
  channels: z.int(),
  failing: z.array(z.object({ channel: z.string(), since: past })).describe('channels that are failing'),
  away: z
    .array(z.object({ channel: z.string(), server: z.string(), since: past }))
    .optional()
    .describe('failing servers of channels that still have a working one'),
  drill: z.object({ started: past, ok: z.boolean() }).optional().describe('the last one'),
})
export type AlertingBrief = z.infer<typeof alertingBrief>

export const proved = z.object({
  healthy: z.boolean(),
  reasons: z.array(z.string()).describe('why not'),
})

export const legsRequest = z.strictObject({ channel: line(255).optional().describe('without it: each of them') })

export const legsAnswer = z.object({ ok: z.boolean().describe('every one worked'), legs: z.array(drillLeg) })

/** The API routes for alerts and their delivery. */
export const ALERT_ROUTES = {
  alerts: {
    method: 'GET',
    path: '/api/v1/alerts',
    on: 'both',
    says: 'Firing and past alerts.',
    query: alertsQuery,
    answer: alerts,
  },
  alert: {
    method: 'GET',
    path: '/api/v1/alerts/:id',
    on: 'both',
    says: 'One alert: its timeline, and the delivery of its notifications.',
    answer: alertReport,
  },
  alerting: {
    method: 'GET',
    path: '/api/v1/alerting',
    on: 'both',
    says: 'The health of alerting: channels, queues, the last drill, heartbeats, hooks.',
    answer: alerting,
  },
  silences: { method: 'GET', path: '/api/v1/silences', on: 'both', says: 'Active silences.', answer: silences },
  deliveries: {
    method: 'GET',
    path: '/api/v1/deliveries',
    on: 'both',
    says: 'Messages to channels, and what became of them.',
    query: deliveriesQuery,
    answer: deliveries,
  },
  acknowledge: {
    method: 'POST',
    path: '/api/v1/alerts/:id/ack',
    on: 'socket',
    says: 'Acknowledges an alert, which stops reminders and escalation.',
    body: acknowledgement,
    answer: alertAnswer,
    noWith: 409,
  },
  silence: {
    method: 'POST',
    path: '/api/v1/silences',
    on: 'socket',
    says: 'Mutes matching alerts for a while; they are still recorded.',
    body: silenceRequest,
    answer: silenceAnswer,
    noWith: 409,
  },
  endSilence: {
    method: 'POST',
    path: '/api/v1/silences/:id/end',
    on: 'socket',
    says: 'Ends a silence now; alerts that are still firing are sent.',
    body: silenceEnd,
    answer: alertAnswer,
    noWith: 409,
  },
  replay: {
    method: 'POST',
    path: '/api/v1/deliveries/replay',
    on: 'socket',
    says: 'Puts dead letters back into the queue.',
    body: replayRequest,
    answer: alertAnswer,
    noWith: 409,
  },
  testChannels: {
    method: 'POST',
    path: '/api/v1/alerting/test',
    on: 'socket',
    says: 'Sends a test message through one channel or all, and waits for the results.',
    body: legsRequest,
    answer: legsAnswer,
  },
  drill: {
    method: 'POST',
    path: '/api/v1/alerting/drill',
    on: 'socket',
    says: 'Sends a test alert along one delivery path or all, and checks that it arrives.',
    body: legsRequest,
    answer: drill,
  },
} as const satisfies Record<string, Route>
