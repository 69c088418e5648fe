import { z } from 'zod'
import { ALERT_SEVERITIES } from '../core/alert-catalog/types.ts'
import { PROBLEM_KINDS } from '../core/problems/types.ts'
import type { Route } from './route.ts'
import { futureTimeSchema, pastTimeSchema } from './values.ts'

const severity = z.enum(ALERT_SEVERITIES)

export const problemSchema = z.object({
  id: z.string().describe('stays the same while the problem lasts, such as `host/pve3`'),
  kind: z.enum(PROBLEM_KINDS),
  severity: severity.describe('how to present the problem; planned work is always `info`'),
  planned: z.boolean().describe('whether this is planned work that has neither failed nor overrun'),
  title: z.string(),
  detail: z.string().optional(),
  doing: z.string().optional().describe('what the watchdog is doing about it'),
  due: z
    .object({ what: z.string().describe('what happens then, such as `back` or `ends`'), at: futureTimeSchema })
    .optional()
    .describe('when the current action is expected to end'),
  needsPerson: z.boolean(),
  action: z.string().optional().describe('what the operator needs to know or do'),
  consequences: z.array(z.object({ sentence: z.string(), severity, alert: z.int().optional() })),
  since: pastTimeSchema,
  host: z.string().optional(),
  cluster: z.string().optional(),
  guest: z.string().optional(),
  storage: z.string().optional(),
  alerts: z.array(z.int()).describe('the IDs of its alerts; acknowledging the first acknowledges the problem'),
  acknowledgedBy: z.string().optional(),
  silenced: z.boolean().describe('whether all of its alerts are silenced'),
  runbook: z.string().optional().describe('the anchor of its section in the runbook'),
})
export type Problem = z.infer<typeof problemSchema>

export const PROBLEM_ROUTES = {
  problems: {
    method: 'GET',
    path: '/api/v1/problems',
    on: 'both',
    says: 'The current problems and planned work, most important first, each with its consequences.',
    answer: z.object({ problems: z.array(problemSchema) }),
  },
} as const satisfies Record<string, Route>
