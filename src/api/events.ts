import { z } from 'zod'
import type { Route } from './route.ts'
import { isoTimestampSchema } from './values.ts'

export const eventSchema = z.object({
  id: z.int().optional().describe('an increasing event ID; missing if the event could not be stored'),
  at: isoTimestampSchema,
  code: z.string().describe('a stable code, listed in docs/codes.md'),
  severity: z.enum(['debug', 'info', 'warning', 'critical']),
  sentence: z.string(),
  host: z.string().optional(),
  device: z.string().optional(),
  outlet: z.string().optional(),
  operation: z.string().optional().describe('the ID of the related power operation'),
  guards: z.array(z.string()).optional().describe('codes of the safety guards that blocked the power cycle'),
})
export type Event = z.infer<typeof eventSchema>

export const eventListSchema = z.object({ events: z.array(eventSchema).describe('oldest first') })
export type EventsResponse = z.infer<typeof eventListSchema>

export const MAX_EVENTS = 1000

function explainRemovedParameter(issue: z.core.$ZodRawIssue): string | undefined {
  const hasIntent = issue.code === 'unrecognized_keys' && issue.keys.includes('intent')
  return hasIntent ? 'The parameter `intent` is now called `operation`' : undefined
}

export const eventsQuery = z.strictObject(
  {
    host: z
      .string()
      .max(255)
      .optional()
      .describe('return only events for this host and the guests that were on it at the time'),
    code: z.string().max(64).optional().describe('return only events with this code'),
    operation: z.string().max(64).optional().describe('return only events for this power operation'),
    since: isoTimestampSchema.optional().describe('return only events at or after this time'),
    after: z.coerce.number().int().min(0).optional().describe('return only events with an ID higher than this'),
    limit: z.coerce
      .number()
      .int()
      .min(1)
      .max(MAX_EVENTS)
      .default(100)
      .describe('the maximum number of events; the newest are returned, or the oldest if `after` is set'),
  },
  { error: explainRemovedParameter },
)

export const streamQuery = eventsQuery.pick({ host: true, code: true, operation: true, after: true })

export const EVENTS_ROUTE = {
  method: 'GET',
  path: '/api/v1/events',
  on: 'both',
  description: 'The event history.',
  query: eventsQuery,
  response: eventListSchema,
} as const satisfies Route
