import { z } from 'zod'
import { ALERT_SEVERITIES } from '../core/alert-catalog/types.ts'
import { ADVISED_ORDER_KINDS } from '../core/guards/advice.ts'
import { PROBLEM_KINDS, PROBLEM_STATUSES } from '../core/problems/types.ts'
import type { Route } from './route.ts'
import { futureTimeSchema, pastTimeSchema } from './values.ts'

const severitySchema = z.enum(ALERT_SEVERITIES)

export const problemSchema = z.object({
  id: z.string().describe('an ID such as `host/pve3` that stays the same for as long as the problem persists'),
  kind: z.enum(PROBLEM_KINDS),
  severity: severitySchema.describe('the severity to display; planned work is always `info`'),
  planned: z.boolean().describe('true for planned work, unless it has failed or is overdue'),
  title: z.string(),
  detail: z.string().optional(),
  doing: z.string().optional().describe('what the watchdog is doing about the problem'),
  due: z
    .object({
      what: z.string().describe('a short label for what is expected to happen next, such as `back` or `ends`'),
      at: futureTimeSchema,
    })
    .optional()
    .describe('when the current action is expected to finish'),
  status: z.enum(PROBLEM_STATUSES).describe('whether the problem is being handled, needs you or is over'),
  needsPerson: z.boolean(),
  hasRingReason: z.boolean().describe('whether the problem has a reason to ring under `ring: when-needed`'),
  action: z.string().optional().describe('what the operator needs to know or do'),
  advice: z
    .object({
      text: z.string().describe('`action`, up to where it names the command'),
      order: z
        .object({ kind: z.enum(ADVISED_ORDER_KINDS), target: z.string().describe('the host, or `*` for all hosts') })
        .optional(),
    })
    .optional()
    .describe('set if `action` ends with a command for a host whose recovery is blocked'),
  onPage: z
    .object({ detail: z.string().optional(), action: z.string().optional() })
    .optional()
    .describe('the texts that differ for a reader of the web UI'),
  consequences: z.array(z.object({ sentence: z.string(), severity: severitySchema, alert: z.int().optional() })),
  since: pastTimeSchema,
  host: z.string().optional(),
  cluster: z.string().optional(),
  guest: z.string().optional(),
  downGuests: z.array(z.string()).optional().describe('the guests that it reports as down, such as `main/qemu/100`'),
  storage: z.string().optional(),
  alerts: z
    .array(z.int())
    .describe('the IDs of the related alerts; acknowledging one of them acknowledges the whole problem'),
  acknowledgedBy: z.string().optional(),
  silenced: z.boolean().describe('whether all of the problem’s alerts are silenced'),
  runbook: z.string().optional().describe('the anchor of the runbook section for this problem'),
})
export type Problem = z.infer<typeof problemSchema>

export const PROBLEM_ROUTES = {
  problems: {
    method: 'GET',
    path: '/api/v1/problems',
    on: 'both',
    description: 'Lists current problems and planned work with their consequences, most important first.',
    response: z.object({ problems: z.array(problemSchema) }),
  },
} as const satisfies Record<string, Route>
