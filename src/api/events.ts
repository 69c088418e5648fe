import { z } from 'zod'
import { isoTimestampSchema } from './values.ts'

export const event = z.object({
  id: z.int().optional().describe('increases with each event; missing if the event could not be stored'),
  at: isoTimestampSchema,
  code: z.string().describe('a stable code, listed in docs/codes.md'),
  severity: z.enum(['debug', 'info', 'warning', 'critical']),
  sentence: z.string(),
  host: z.string().optional(),
  device: z.string().optional(),
  outlet: z.string().optional(),
  operation: z.string().optional().describe('the ID of the related power operation'),
  guards: z.array(z.string()).optional().describe('codes of the guards that refused'),
})
export type Event = z.infer<typeof event>

export const events = z.object({ events: z.array(event).describe('oldest first') })
export type Events = z.infer<typeof events>

export const MAX_EVENTS = 1000

export const eventsQuery = z.strictObject({
  host: z.string().max(255).optional().describe('return only events for this host'),
  code: z.string().max(64).optional().describe('return only events with this code'),
  operation: z.string().max(64).optional().describe('return only events for this power operation'),
  intent: z.string().max(64).optional().describe('former name of `operation`'),
  since: isoTimestampSchema.optional().describe('return only events from this time on'),
  after: z.coerce.number().int().min(0).optional().describe('return only events with a greater ID'),
  limit: z.coerce
    .number()
    .int()
    .min(1)
    .max(MAX_EVENTS)
    .default(100)
    .describe('the maximum number of events; the newest are returned, or the oldest if `after` is set'),
})

export const streamQuery = eventsQuery.pick({ host: true, code: true, operation: true, intent: true, after: true })
